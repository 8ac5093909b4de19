# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A task that sets the responses of the lab's webhooks and takes lab servers up or down.

    lab_control:
      first: {status: 500}          # passed to Receiver.answer
      switch/loki: {state: down}

This action plugin runs in the controller process. The uri module would start Python for every request.
"""

from __future__ import annotations

from typing import Any

from ansible.plugins.action import ActionBase

from lab.receiver import control


class ActionModule(ActionBase):  # type: ignore[misc]
    """Send each argument to the receiver at lab_control."""

    def run(self, tmp: Any = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Return a changed result. The task fails if the receiver rejects a request."""
        super().run(tmp, task_vars)
        for name, body in self._task.args.items():
            control((task_vars or {})["lab_control"], "PUT", name, body)
        return {"changed": True}
