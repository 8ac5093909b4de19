# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The input of protect_vault, and its ways to reach the user and the kit."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from ..backup.objective import Objective
from . import cronjob
from .nodes import Host
from .second_site import SecondSite
from .storage import Options

DEFAULT_RPO = "30m"
KIT_KEY = "vault_kit_store_credentials"
"""The variable for the kit's own key. The kit keeps it, so that it stays and is never given to an agent."""
SETTINGS = (
    *("vault_store", "vault_store_credentials", "vault_rpo", "vault_failover_command"),
    *("vault_protect_save_program", "vault_kit_directory", "vault_kit_password", "vault_kit_store_credentials"),
    *("vault_protect_key_shares", "vault_protect_prove_again", "vault_protect_test_on_nodes", "vault_protect_confirm"),
    *(f"vault_snapshot_{name}" for name in ("on_calendar", "vault", "destinations", "recovery_role", "heartbeat")),
    cronjob.APPLY,
    *(f"vault_snapshot_kubernetes_{name}" for name in cronjob.VARIABLES),
)
"""The variables that apply to the whole cluster."""


@dataclass(frozen=True, repr=False)
class Site:
    """One run.

    Attributes:
        settings: those of SETTINGS that are set, and ``vault_escrow_stores``.
        admin: the options with which the controller logs in.
        ask: takes a question and whether its answer is secret. Returns None without a terminal.
        read_kit: takes a password or None, and the ID of the cluster. Returns the result of vault_recovery_kit_info.
        write_kit: takes the password, and the other options of vault_recovery_kit without the path.
        nodes: the hosts with a running server, of both sites.
        agents, testers: the hosts that take the snapshots, and those of the group vault_restore_test.
        extra: variables of the CronJob from -e, which nothing can override.
        kit_hosts: the names of the hosts in the existing kit.
        is_in_kit: the run has the variables of the kit instead of the user's, and they may be outdated.
        adds_services: False if a node without a restore test gets none.
    """

    settings: Mapping[str, Any]
    admin: Options
    ask: Callable[[str, bool], str | None]
    say: Callable[[str], None]
    read_kit: Callable[[str | None, str], Mapping[str, Any]]
    write_kit: Callable[[str, Options], object]
    nodes: Sequence[Host] = ()
    agents: Sequence[Host] = ()
    testers: Sequence[Host] = ()
    extra: Mapping[str, Any] = field(default_factory=dict)
    check_mode: bool = False
    second: SecondSite | None = None
    kit_hosts: Sequence[str] = ()
    is_in_kit: bool = False
    adds_services: bool = True

    @property
    def host_names(self) -> list[str]:
        """The hosts that may have an agent, also those that were not inspected."""
        inspected = [host.name for host in (*self.nodes, *self.agents)]
        return [*inspected, *(self.second.hosts if self.second else ())]

    @property
    def has_installed_agent(self) -> bool:
        """Whether a host remembers the settings of the last run."""
        return any(host.facts["configs"]["snapshot"] for host in self.agents)

    @property
    def rpo(self) -> Any:
        """The objective as the user has given it. A run without the variable must not turn the log archive off."""
        return self.settings.get("vault_rpo", self.installed_log_rpo or DEFAULT_RPO)

    @property
    def objective(self) -> Objective:
        """The meaning of `rpo`. Raises ConfigError."""
        return Objective.read(self.rpo)

    @property
    def installed_log_rpo(self) -> str:
        """The objective with which an agent archives the Raft log, or ""."""
        objectives = (Objective.from_config(host.facts["configs"]["snapshot"]) for host in self.agents)
        return next((f"{objective.log:g}s" for objective in objectives if objective.log), "")

    @property
    def kit_directory(self) -> str:
        """The directory of the kit."""
        return self.settings.get("vault_kit_directory") or "vault-kit"

    @property
    def is_in_pods(self) -> bool:
        """Whether Vault runs in Kubernetes."""
        return bool(self.admin.get("kubernetes"))
