# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Summarize a rollout batch inside the ansible-playbook process, which holds the hosts' registered results."""

from __future__ import annotations

from datetime import datetime, timezone
from pathlib import Path
from typing import Any

from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.fleet import rollout as summary
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action
from ansible_collections.custodes.security_dr.plugins.plugin_utils.variables import repeat_warnings


class ActionModule(Action):
    """Documented in the module of the same name."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        options = self.validate_argument_spec(
            argument_spec={
                "directory": {"type": "path", "required": True},
                "register": {"type": "str", "default": "__host_detection_result"},
            }
        )[1]
        variables = task_vars or {}
        hosts = [str(host) for host in variables["ansible_play_batch"]]
        all_hosts = [str(host) for host in variables["ansible_play_hosts_all"]]
        if self._task.check_mode:
            # No file has the earlier batches.
            hosts = all_hosts[: all_hosts.index(hosts[-1]) + 1]
        unreachable = variables.get("__host_detection_plan", {}).get("unreachable_hosts", {})
        results = {host: variables["hostvars"][host].get(options["register"]) for host in hosts}
        batch = summary.Batch(hosts, all_hosts, results, unreachable)
        directory = Path(options["directory"]).absolute()
        result = summary.add_batch(directory, batch, datetime.now(timezone.utc), write=not self._task.check_mode)
        if result["progress"]:
            Display().display(result["progress"])
        else:
            Display().display("\n".join(result["table"]))
            repeat_warnings(variables)
        return {"changed": False, "table": result["table"], "reasons": result["reasons"]}
