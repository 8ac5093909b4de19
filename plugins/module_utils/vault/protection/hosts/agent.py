# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Specify the snapshot agent of one host, for the role vault_snapshot and for protect_vault."""

from __future__ import annotations

import json
import os
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime

from ....base.errors import ConfigError
from ....services.needs import check_credential_support
from ....settings.declaration import Basis, Options
from ....vault_api.own_objects import AUTH_MOUNT, RECOVERY, SNAPSHOT, get_policy_name, get_role_path
from ...backup.objective import derive_plan, explain_refusal
from ...node.agent.jobs import ADDED_STORES, ADDED_STORES_FORMAT, SECRET_ID, SPARE_SECRET_ID
from ...snapshot.authentication import KEY_OPTION
from ...stores.credentials import CREDENTIALS
from ...stores.spec import StoreSpec
from ..access import Login
from ..destinations import storage
from ..destinations.storage import Attachments
from ..host import find_log_obstacle
from ..merge import merge
from ..nodes import Host
from ..settings import HostSettings
from .installed import InstalledAgent

_OWN_ACCESS = [f"vault_snapshot_{name}" for name in ("admin", "policy", "approle", "approle_mount")]
_OUR_ACCESS = {"policy": get_policy_name(SNAPSHOT), "approle": SNAPSHOT, "approle_mount": AUTH_MOUNT}
_OUR_RECOVERY_ROLE = {"recovery_role": get_role_path(RECOVERY)}
_KEY_OPTIONS = [name + suffix for name in CREDENTIALS for suffix in ("", "_credential")]


@dataclass(frozen=True, repr=False)
class HostAgent:
    """The specification of an agent. Each of its destinations has its retention.

    Attributes:
        data_directory: that of the server, if the agent archives the Raft log.
        logins_since: the Unix time of the kit's logins. The agent's own one is replaced whenever those are.
    """

    settings: HostSettings
    data_directory: str = ""
    notes: list[str] = field(default_factory=list)
    logins_since: int = 0

    @property
    def lacks_login(self) -> bool:
        """Whether the agent uses an AppRole that this run must create."""
        return not _has_login(self.settings.vault)

    @property
    def has_own_login(self) -> bool:
        """Whether the login is the user's, and not from this collection."""
        return not self.lacks_login and SPARE_SECRET_ID not in self.settings.credentials


def _has_login(vault: Options) -> bool:
    return "role_id" in vault or vault.get("auth_method", "approle") != "approle"


def specify_for_role(host: Host, peers: Sequence[InstalledAgent], now: datetime) -> HostAgent:
    """Return the agent for a run of the role. What protect_vault has set stays. Raises CustodesError."""
    if host.agent.is_protected:
        return complete(host, _keep_protection(host), peers, now)
    return complete(host, HostSettings.read(Basis(host.variables, host.agent.deployed)), peers, now)


def _keep_protection(host: Host) -> HostSettings:
    installed = host.agent
    variables = merge(HostSettings, host.variables, installed.read_settings(), {})
    variables.setdefault("vault_rpo", installed.objective.seconds)
    presets = _OUR_RECOVERY_ROLE if installed.uses_our_login else {}
    settings = HostSettings.read(Basis(variables, installed.deployed), presets)
    vault = settings.vault
    if not (_has_login(vault) or settings.admin):
        vault = installed.login | vault
    own = host.list_own_stores(installed)
    added = [store for store in installed.added_stores if not store.find_in(own)]
    settings = replace(settings, vault=vault, destinations=own + added)
    return _add_credentials(settings, Attachments(secrets=host.list_credentials(installed)))


def _add_credentials(settings: HostSettings, attachments: Attachments) -> HostSettings:
    config = [settings.vault, settings.destinations, settings.heartbeat]
    return replace(settings, credentials=attachments.select_secrets(config, settings.credentials))


@dataclass(repr=False)
class ProtectedAgent:
    """Combines the settings of one host with the login and the stores of protect_vault.

    Attributes:
        model: the host's agent, or that of another node.
        connection: the options with which the controller reaches this host's node.
    """

    host: Host
    model: InstalledAgent
    connection: Options
    attachments: Attachments
    presets: Options

    def plan_login(self, admin: Options) -> Options:
        """Return the agent's connection, with its login unless the installation creates one as `admin`."""
        given, installed = self.host.variables.get("vault_snapshot_vault"), self.model.login
        is_ours = installed.get("mount_point") == AUTH_MOUNT
        vault = dict(given or ({} if is_ours else installed))
        vault = vault or self.attachments.add_connection(self.connection)
        if any(name in self.host.variables for name in _OWN_ACCESS):
            # The role manages a policy and an AppRole with the user's names or with its default names.
            self.presets["admin"] = admin
            if not given and vault.get("secret_id_credential") == SECRET_ID:
                vault.pop("role_id", None)
                del vault["secret_id_credential"]
            return vault
        if _has_login(vault):
            return vault
        if installed.get("role_id") and not is_ours:
            return installed | vault
        self.presets.update(_OUR_ACCESS | _OUR_RECOVERY_ROLE, admin=admin)
        return vault

    def reuse_login(self, spare: Login, *, is_own_too_new: bool) -> Options:
        """Return the agent's connection and login for a run that can create no login."""
        needs_spare = not self.model.login or (is_own_too_new and self.model.uses_our_login)
        login = dict(spare if needs_spare else self.model.login)
        if needs_spare:
            self.attachments.secrets[SPARE_SECRET_ID] = login.pop("secret_id")
            login["secret_id_credential"] = SPARE_SECRET_ID
        if login.get("mount_point") == AUTH_MOUNT:
            self.presets.update(_OUR_RECOVERY_ROLE)
        login.pop("ca_cert", None)
        login.pop("tls_server_name", None)
        return login | self.attachments.add_connection(self.connection)

    def specify(self, variables: Options, vault: Options, stores: Sequence[StoreSpec]) -> HostSettings:
        """Return the settings. `variables` are the merged ones. Raises CustodesError."""
        settings = HostSettings.read(Basis(variables, self.host.agent.deployed), self.presets)
        settings = replace(settings, vault=vault, destinations=self._plan_destinations(stores))
        return _add_credentials(settings, self.attachments)

    def _plan_destinations(self, stores: Sequence[StoreSpec]) -> list[StoreSpec]:
        destinations, added = self.host.list_own_stores(self.model), []
        for store in stores:
            if own := store.find_in(destinations):
                destinations[destinations.index(own)] = self._update_own(own, store)
            else:
                installed = store.find_in(self.model.destinations)
                destinations.append(self._convert(store, installed or StoreSpec({})))
                added.append(store.label)
        self.attachments.files[ADDED_STORES] = json.dumps({"format": ADDED_STORES_FORMAT, "stores": added}) + "\n"
        return destinations

    def _update_own(self, own: StoreSpec, store: StoreSpec) -> StoreSpec:
        """A destination of the inventory gets only the log_key."""
        resolved = StoreSpec(storage.resolve(own, self.host.list_credentials(self.model)))
        is_in_inventory = "vault_snapshot_destinations" in self.host.variables
        if not is_in_inventory and resolved.merge(store) != resolved:
            return self._convert(store, own)
        has_same_key = resolved.get(KEY_OPTION) == store.get(KEY_OPTION)
        return own if has_same_key else self.attachments.add_key(own, store)

    def _convert(self, store: StoreSpec, installed: StoreSpec) -> StoreSpec:
        return installed.without(_KEY_OPTIONS).merge(self.attachments.add_store(store))


def complete(
    host: Host, settings: HostSettings, peers: Sequence[InstalledAgent], now: datetime, data_path: str = ""
) -> HostAgent:
    """Return the agent with the retention of its stores. Raises CustodesError if the host cannot run it.

    Args:
        peers: the agents of the other hosts, which share the stores.
        now: one time for all hosts, before which a new retention deletes nothing.
        data_path: the data directory of a server that is stopped.
    """
    if problem := _find_problem(settings):
        raise ConfigError(f"{problem} Nothing was changed.")
    if settings.credentials or not _has_login(settings.vault):
        check_credential_support(host.facts.get("systemd_version"), host.name)
    if settings.only_on_leader:
        settings = replace(settings, randomized_delay="0")
    deployed = [agent.deployed for agent in (host.agent, *peers)]
    plan = derive_plan(settings.rpo, now, settings.destinations, deployed, settings.randomized_delay)
    settings = replace(settings, destinations=list(plan.destinations))
    data_directory = _find_data_directory(host, settings, data_path) if plan.log_rpo else ""
    return HostAgent(settings, data_directory, list(map(str, plan.remarks)))


def _find_problem(settings: HostSettings) -> str:
    url = str(settings.vault.get("url") or "")
    if not url:
        return (
            "The Vault address is not set. Set the url option in vault_snapshot_vault, or set vault_api_addr for each "
            "host."
        )
    if "@" in url:
        return (
            "The Vault address contains credentials. Use https://HOST:PORT, and set the credentials in the options of "
            "the auth method."
        )
    if not (settings.admin or _has_login(settings.vault)):
        return (
            "The agent has no Vault credentials. Set the role_id option in vault_snapshot_vault, or set "
            "vault_snapshot_admin to credentials that can create an AppRole."
        )
    if not settings.destinations:
        return "vault_snapshot_destinations is empty. Add a destination."
    if any(store.is_directory and not os.path.isabs(store["path"]) for store in settings.destinations):
        return (
            "The path of a filesystem destination does not begin with a slash. For a network share, mount it and set "
            "the mount point."
        )
    return ""


def _find_data_directory(host: Host, settings: HostSettings, known_path: str) -> str:
    archive = host.agent.config.get("raft_log") or {}
    server = host.facts["server"] or {"data_path": known_path or archive.get("data_directory", "")}
    obstacle = find_log_obstacle(host.name, server)
    if not settings.only_on_leader:
        obstacle = f"the agent on {host.name} must run on a node, with vault_snapshot_only_on_leader"
    if not (obstacle or any(map(storage.select_log_key, settings.destinations))):
        obstacle = "no destination has a log_key. Run protect_vault, which gives one to the nodes and to the kit"
    if obstacle:
        raise ConfigError(explain_refusal(obstacle))
    return server["data_path"]
