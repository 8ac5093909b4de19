# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The results that the role vault_snapshot and protect_vault register while they install the agent.

The actions read them from the variables, because a callback can log the options of a task, and some have secrets.
"""

from __future__ import annotations

from collections.abc import Mapping
from enum import Enum
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sites import GROUPS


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
