# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep the agents' settings in the kit, because a disaster takes both the hosts and the user's inventory."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import asdict, dataclass, field, replace
from typing import Any

from ..backup.recovery_kit import drop_backup_options
from ..stores.credentials import has_credentials
from . import agents, cronjob, storage
from .agent_settings import PREFIX, Agent
from .nodes import Host
from .placement import ON_NODES
from .site import KIT_KEY, Site
from .storage import Options
from .work import HostPlan

AGENT, HEARTBEAT = "vault_protect_agent", "vault_protect_heartbeat"
"""The variables of the kit. Only the second one has a secret."""

_OF_INVENTORY = (
    "vault_protect_save_program",
    *(PREFIX + name for name in ("name", "on_calendar", "randomized_delay", "timeout", "io_class", "read_back_every")),
    *(PREFIX + name for name in ("first_byte_timeout", "bound_cidrs", "secret_id_ttl")),
    *(f"vault_restore_test_{name}" for name in ("state", "canaries", "max_key_loss_percent", "timeout", "io_class")),
    *(f"vault_restore_test_{name}" for name in ("memory_max", "metrics_directory")),
)
_OF_CONFIG = ("max_key_loss_percent", "state_directory", "metrics_directory")


@dataclass(frozen=True)
class SavedAgent:
    """The content of AGENT. It has no credential.

    Attributes:
        variables: those that the user has set.
        config: the variables that an installed agent remembers.
        stores: the options that only a backup uses, such as the retention, by the label of the store.
        has_key: whether the agent has credentials for the first store, instead of its host's role.
    """

    variables: Options = field(default_factory=dict)
    config: Options = field(default_factory=dict)
    stores: dict[str, Options] = field(default_factory=dict)
    has_key: bool = True

    @classmethod
    def from_kit(cls, kit: Mapping[str, Any]) -> SavedAgent:
        """Return the settings, which are empty for a kit without them."""
        saved = kit.get(AGENT, {})
        return cls(**{name: saved.get(name, default) for name, default in asdict(cls()).items()})

    def complete(self, store: Options) -> Options:
        """Return a store of the kit as the agent has used it."""
        return {**store, **self.stores.get(storage.get_label(store), {})}


def save(site: Site, plans: Mapping[str, HostPlan], first_store: Options) -> Options:
    """Return the variables of the kit for the first agent. Raises CustodesError."""
    host = site.agents[0]
    plan, peers = plans[host.name], [peer.facts for peer in site.agents]
    agent = Agent(host.name, plan.snapshot or {}, host.facts, peers, planned_at=plan.planned_at)
    given = {**site.settings, **host.variables}
    saved = SavedAgent(
        variables={name: given[name] for name in (*_OF_INVENTORY, ON_NODES) if name in given},
        config={PREFIX + name: getattr(agent.settings, name) for name in _OF_CONFIG},
        stores={storage.get_label(store): _select_backup_options(store) for store in agent.plan.destinations},
        has_key=has_credentials(first_store),
    )
    if agent.plan.log_rpo:
        saved.config[f"{PREFIX}log_keep_days"] = agent.settings.log_keep_days
    heartbeat = agents.resolve(replace(host, variables=plan.snapshot or {}), agent.settings.heartbeat)
    # This file is lost with the host.
    heartbeat.pop("ca_cert", None)
    return {AGENT: asdict(saved), HEARTBEAT: heartbeat}


def save_cronjob(site: Site, first_store: Options) -> Options:
    """Return the variables of the kit for a cluster in Kubernetes."""
    names = [f"{PREFIX}kubernetes_{name}" for name in cronjob.VARIABLES if name != "manifest"]
    variables = {name: site.settings[name] for name in names if name in site.settings}
    return {AGENT: asdict(SavedAgent(variables, has_key=has_credentials(first_store)))}


def _select_backup_options(store: Mapping[str, Any]) -> Options:
    """Without an empty retention, a store that keeps everything would get the default rules."""
    skipped = {*drop_backup_options(storage.for_recovery(store)), "age_identity"}
    return {"retention": {}, **{name: value for name, value in store.items() if name not in skipped}}


def recall(site: Site, kit: Mapping[str, Any]) -> Site:
    """Return the input of a run inside the kit, where the saved settings replace the user's inventory."""
    saved = SavedAgent.from_kit(kit)
    settings = {"vault_rpo": kit.get("vault_recovery_rpo", site.rpo), **saved.variables, **site.settings}
    if settings.get(KIT_KEY) == kit.get(KIT_KEY):
        # Ansible has read this variable from the kit. It is no answer for another store.
        settings.pop(KIT_KEY, None)
    variables, credentials = dict(saved.variables), {}
    if not site.has_installed_agent:
        variables.update(saved.config)
        if heartbeat := dict(kit.get(HEARTBEAT, {})):
            credentials[agents.HEARTBEAT_URL] = heartbeat.pop("url", "")
            variables[f"{PREFIX}heartbeat"] = {**heartbeat, "url_credential": agents.HEARTBEAT_URL}

    def complete(host: Host) -> Host:
        facts = host.facts.copy()
        facts["credentials"] = {**facts["credentials"], **credentials}
        return Host(host.name, {**variables, **host.variables}, facts)

    return replace(site, settings=settings, nodes=[*map(complete, site.nodes)], agents=[*map(complete, site.agents)])
