# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The results that the role vault_snapshot and protect_vault register while they install the agent.

The actions read them from the variables, because a callback can log the options of a task, and some have secrets.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from enum import Enum
from typing import Any

from ...module_utils.vault.assessment.facts import MISSING, RUNNING
from ...module_utils.vault.assessment.hosts import Host, describe_host
from ...module_utils.vault_api.sites.record import GROUPS
from ..inputs.variables import read_set


class Registered(Enum):
    """The variable of each step."""

    INSPECTION = "__vault_snapshot_inspection"
    LOGIN = "__vault_protect_login"
    CHECK = "__vault_snapshot_check"
    GRANT = "__vault_snapshot_grant"
    INSTALL = "__vault_snapshot_install"
    VERIFY = "__vault_snapshot_verify"
    TAKEOVER = "__vault_takeover_prepared"
    SERVERS = "__save_servers_written"

    def read(self, task_vars: Mapping[str, Any], host: str) -> Mapping[str, Any]:
        """Return the result of a host, or {} if the host has not run the step."""
        return task_vars["hostvars"][host].get(self.value) or {}


def collect_free_bytes(task_vars: Mapping[str, Any], variable: str) -> dict[str, int | None]:
    """Return the free disk space of each Vault node, or None. `variable` has the inspection of a host."""
    nodes = [host for group in GROUPS.values() for host in task_vars["groups"].get(group, ())]
    inspections = {node: task_vars["hostvars"][node].get(variable) or {} for node in nodes}
    return {node: result.get("host", {}).get("data_free_bytes") for node, result in inspections.items()}


def collect_hosts(task_vars: Mapping[str, Any], variable: str) -> list[Host]:
    """Return the Vault nodes, and the other hosts that were inspected. `variable` has the inspection of a host."""
    groups = task_vars["groups"]
    nodes = {name for group in GROUPS.values() for name in groups.get(group, ())}
    hosts = []
    for name in groups["all"]:
        variables = task_vars["hostvars"][name]
        facts = (variables.get(variable) or {}).get("host", {})
        if facts or name in nodes:
            url = read_set(variables, ["vault_api_addr"]).get("vault_api_addr", "")
            hosts.append(replace(describe_host(name, str(url), facts), is_node=name in nodes))
    return hosts


def collect_protected_hosts(task_vars: Mapping[str, Any]) -> list[Host]:
    """Return the hosts at the end of protect_vault, which has inspected them before it started their agents."""
    plans = task_vars.get("__vault_protect_prepared", {}).get("hosts", {})
    hosts = collect_hosts(task_vars, Registered.INSPECTION.value)
    return [_add_agent(host, plans.get(host.name, {}).get("agent")) for host in hosts]


def _add_agent(host: Host, agent: Mapping[str, Any] | None) -> Host:
    if not agent:
        return host
    archiver = RUNNING if agent["data_directory"] else MISSING
    return replace(host, timer=RUNNING, archiver=archiver, is_leader_only=agent["settings"]["only_on_leader"])
