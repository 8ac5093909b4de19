# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Summarize a rollout batch inside the ansible-playbook process, which holds the hosts' registered results."""

from __future__ import annotations

from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.detection.fleet.rollout import Batch
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action, to_plain
from ansible_collections.custodes.security_dr.plugins.plugin_utils.detection.rollouts import (
    RESULT,
    read_results,
    summarize,
)


class ActionModule(Action):
    """Documented in the module of the same name."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        options = self.validate_argument_spec(
            argument_spec={
                "directory": {"type": "path", "required": True},
                "register": {"type": "str", "default": RESULT},
            }
        )[1]
        variables = task_vars or {}
        hosts = [str(host) for host in variables["ansible_play_batch"]]
        all_hosts = [str(host) for host in variables["ansible_play_hosts_all"]]
        plan = to_plain(variables.get("__host_detection_plan", {}))
        tried = [*all_hosts[: all_hosts.index(hosts[-1]) + 1], *plan.get("settled", ())]
        batch = Batch(hosts, all_hosts, read_results(variables, tried, options["register"]), plan.get("broken", ()))
        result = summarize(variables, options["directory"], batch, check_mode=self._task.check_mode)
        return {"changed": False, "table": result["table"], "reasons": result["reasons"]}
