# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A task that waits until a lab webhook has accepted all of the given alerts.

lab_arrived:
  webhook: second
  patterns: [{status: firing, labels: {alertname: PrometheusDown}}]    # passed to Receiver.wait
  since: 1767225600.0           # Unix time; default: 0
  within: 60                    # timeout in seconds, counted from `since` or, if that is not set, from now
"""

from __future__ import annotations

import time
from typing import Any

from ansible.plugins.action import ActionBase

from lab.receiver import control


class ActionModule(ActionBase):  # type: ignore[misc]
    """Query the receiver at lab_control."""

    def run(self, tmp: Any = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Return the duration in seconds. Fail if an alert is missing or late."""
        super().run(tmp, task_vars)
        args = self._task.args
        webhook, within = args["webhook"], float(args["within"])
        since = float(args.get("since", 0))
        deadline = (since or time.time()) + within
        query = {"patterns": args["patterns"], "since": since, "seconds": max(deadline - time.time(), 0)}
        response = control((task_vars or {})["lab_control"], "POST", webhook, query)
        if response["missing"] or response["time"] > deadline:
            late_message = (
                f"the last alert arrived {response['time'] - deadline:.1f} s too late"
                if not response["missing"]
                else ""
            )
            return {"failed": True, "msg": f"{webhook}, within {within:g} s: {response['missing'] or late_message}"}
        seconds = round(response["time"] - since, 1) if since else None
        return {"changed": False, "seconds": seconds, "msg": f"{webhook} received all alerts after {seconds} s"}
