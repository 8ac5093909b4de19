# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A task that scans a host once, like the timer, and checks the events that were logged and sent since the last check.

    lab_check_events:
      expected: [{rule: schedule.cron, technique: T1053.003, mentions: /etc/cron.d/x}]    # default: none
      state: new                    # or resolved
      allowed_rules: [infrastructure.*]  # other rules that may fire; default: the log store and webhook rules
      delivered: once               # later, resolved_later or never: see lab.event_check
      scan: true                    # false: only check the result of an earlier scan

The scenario runs this task many times, so it is an action plugin that does not start Python on the host.
"""

from __future__ import annotations

from pathlib import Path
from typing import Any

from ansible.plugins.action import ActionBase

from lab.event_check import check_new_events
from lab.receiver import control

_SCAN = "systemctl start custodes-detection.service"
_READ = "cat /var/log/security/alerts.log"


class ActionModule(ActionBase):  # type: ignore[misc]
    """Check a host in the host_detection scenario."""

    def run(self, tmp: Any = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Return an unchanged result. Fail with one sentence for each problem."""
        super().run(tmp, task_vars)
        args, variables = self._task.args, task_vars or {}
        should_scan = args.get("scan", True)
        result = self._low_level_execute_command(f"{_SCAN} && {_READ}" if should_scan else _READ)
        if result["rc"] != 0:
            return {"failed": True, "msg": f"Cannot scan the host: {result['stderr'] or result['stdout']}"}
        case = {
            "host": variables["inventory_hostname"],
            "log": result["stdout"],
            "webhooks": {
                name: control(variables["lab_control"], "GET", name) for name in variables["lab_webhook_names"]
            },
            "expected": args.get("expected", []),
            "state": args.get("state", "new"),
            "allowed_rules": args.get("allowed_rules", ["infrastructure.*", "delivery.rejected"]),
            "delivered": args.get("delivered", "once"),
        }
        errors = check_new_events(Path(variables["lab_directory"]), case)
        return {"failed": bool(errors), "msg": "\n".join(errors), "changed": False}
