# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The input of one run of protect_vault, and its ways to reach the user and the kit."""

from __future__ import annotations

import os
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Any

from ...report.model import Remark
from ...report.risks import Consent, Risk
from ...settings.declaration import Basis, Kept, Options, Variables
from ..backup.objective import Objective
from ..stores.spec import StoreSpec
from .destinations.exposure import ACCEPTED, describe_acceptance
from .for_kit import saved_agent
from .hosts.installed import InstalledAgent, read_test_settings
from .merge import Installed, merge, select_kept
from .nodes import Host
from .second_site import SecondSite
from .settings import DEFAULT_RPO, HostSettings, PodSettings, RestoreTestSettings, RunSettings, read_given_stores

CONFIRM = "vault_protect_confirm"
_IN_KIT = Kept.KIT | Kept.KIT_ALWAYS


@dataclass(frozen=True, repr=False)
class Run:
    """One run. Its properties and methods apply the order of merge.py, and raise CustodesError.

    Attributes:
        variables: those of the whole cluster that are set.
        admin: the options with which the controller logs in.
        ask: takes a question and whether its answer is secret. Returns None without a terminal.
        read_kit: takes a password or None, and the ID of the cluster. Returns ``exists`` and ``variables``.
        write_kit: takes the password, and the other options of `write_kit` without the path.
        nodes: the hosts with a running server, of both sites.
        agents, testers: the hosts that take the snapshots, and those of the group vault_restore_test.
        kit: the variables of the existing kit. Until the run has its password, these are only the agents' settings.
        unreachable: the hosts that a change of the keys leaves out, because it must not wait for them.
            Each has its variables in the kit.
        kit_hosts: the names of the hosts in that kit.
        is_in_kit: the run has the variables of the kit instead of the user's, and they may be outdated.
        adds_services: False if a node without a restore test gets none.
        read_manifest: returns the objects in a file of the controller, or [].
        locate: returns the absolute path of a file that the user has named.
        consent: also takes the remarks of the run.
    """

    variables: Variables
    admin: Options
    ask: Callable[[str, bool], str | None]
    say: Callable[[str], None]
    read_kit: Callable[[str | None, str], Mapping[str, Any]]
    write_kit: Callable[[str, Options], object]
    nodes: Sequence[Host] = ()
    agents: Sequence[Host] = ()
    testers: Sequence[Host] = ()
    check_mode: bool = False
    second: SecondSite | None = None
    kit: Mapping[str, Any] = field(default_factory=dict)
    kit_hosts: Sequence[str] = ()
    unreachable: Mapping[str, Options] = field(default_factory=dict)
    is_in_kit: bool = False
    adds_services: bool = True
    read_manifest: Callable[[str], list[Options]] = lambda _path: []
    locate: Callable[[str], str] = os.path.abspath
    consent: Consent = field(default_factory=Consent)

    def require(self, *risks: Risk) -> None:
        """Return if the operator accepts the risks. vault_protect_confirm may belong only to the group vault."""

        def read(name: str) -> object:
            return self.settings.confirm if name == CONFIRM else self.consent.read(name)

        replace(self.consent, read=read).require(*risks)

    def has_accepted(self, name: str, stores: Sequence[StoreSpec]) -> bool:
        """Return whether a variable or the kit accepts a risk of exposure.py."""
        return describe_acceptance(name, stores) in self.kit.get(ACCEPTED, ()) or self.consent.is_accepted(
            Risk(name, "")
        )

    def report(self, *remarks: Remark) -> None:
        """Add remarks to the result of the run."""
        for remark in remarks:
            self.consent.report(remark)

    @property
    def host_names(self) -> list[str]:
        """The hosts that may have an agent, also those that were not inspected."""
        inspected = [host.name for host in (*self.nodes, *self.agents)]
        return inspected + list(self.second.hosts if self.second else ())

    @property
    def is_in_pods(self) -> bool:
        """Whether Vault runs in Kubernetes."""
        return bool(self.admin.get("kubernetes"))

    @property
    def installed_agents(self) -> list[InstalledAgent]:
        """The agents that the hosts already have."""
        return [host.agent for host in self.agents if host.agent.config]

    @cached_property
    def _saved(self) -> Options:
        return saved_agent.read_variables(self.kit)

    @cached_property
    def merged(self) -> Options:
        """The variables of `settings`, as the user has written them."""
        objectives = [agent.objective for agent in self.installed_agents if agent.objective.seconds]
        # A run without the variable must not turn the log archive off.
        strictest = min((objective.seconds or 0 for objective in objectives), default=0)
        installed = Installed({"rpo": f"{strictest:.10g}s"}, {"rpo": DEFAULT_RPO}) if strictest else Installed()
        return {"vault_rpo": DEFAULT_RPO} | merge(RunSettings, self.variables, installed, self._saved)

    @cached_property
    def settings(self) -> RunSettings:
        """The settings of the whole cluster."""
        return RunSettings.read(Basis(self.merged))

    @property
    def objective(self) -> Objective:
        """The meaning of vault_rpo."""
        return Objective.read(self.settings.rpo)

    def find_model(self, host: Host) -> InstalledAgent:
        """Return the host's agent. A new or a reinstalled node must do what the other nodes do."""
        is_node = host in self.nodes or (self.second and host in self.second.stopped)
        if host.agent.config or not is_node:
            return host.agent
        models = [node.agent for node in self.nodes if node in self.agents and node.agent.config]
        return models[0].lend_to(host.agent) if models else host.agent

    def merge_agent(self, host: Host) -> Options:
        """Return the variables of a host's snapshot agent."""
        kit = select_kept(HostSettings, self._saved, _IN_KIT)
        merged = merge(HostSettings, host.variables, self.find_model(host).read_settings(), kit)
        return merged | {"vault_rpo": self.settings.rpo}

    def merge_restore_test(self, host: Host) -> Options:
        """Return the variables of a host's restore test."""
        return merge(RestoreTestSettings, host.variables, read_test_settings(host.facts), self._saved)

    def read_restore_test(self, host: Host, presets: Options | None = None) -> RestoreTestSettings:
        """Return the settings of a host's restore test."""
        return RestoreTestSettings.read(Basis(self.merge_restore_test(host)), presets)

    def merge_cronjob(self, installed: Mapping[str, Any] | None = None) -> Options:
        """Return the variables of the CronJob. `installed` has those of the CronJob in the cluster."""
        merged = merge(PodSettings, self.variables, Installed(), dict(installed or {}) | self._saved)
        return merged | {"vault_rpo": self.settings.rpo}

    def merge_agents(self) -> list[Options]:
        """Return the variables of each snapshot agent, or of the CronJob."""
        return [self.merge_cronjob()] if self.is_in_pods else [self.merge_agent(host) for host in self.agents]

    def list_own_destinations(self) -> list[StoreSpec]:
        """Return the stores that the user has chosen for the whole cluster without vault_store."""
        variables = self.merge_cronjob() if self.is_in_pods else self.variables
        return read_given_stores(variables, "vault_snapshot_destinations")
