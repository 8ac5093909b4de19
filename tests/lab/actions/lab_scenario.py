# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A task that starts or stops the hosts and servers of the current Molecule scenario.

    lab_scenario:
      state: up                     # or down

This task runs first and reports a missing requirement, so it imports no library except Ansible.
"""

from __future__ import annotations

import os
import subprocess
import sys
from typing import Any

from ansible.plugins.action import ActionBase

from lab.installation import ROOT, link_checkout, missing_packages


class ActionModule(ActionBase):  # type: ignore[misc]
    """Run lab.molecule."""

    def run(self, tmp: Any = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Return a changed result, unless the scenario is already in that state."""
        super().run(tmp, task_vars)
        state = self._task.args["state"]
        scenario = os.environ["MOLECULE_SCENARIO_NAME"]
        directory = ROOT / "build" / f"molecule-{scenario}"
        if state == "up" and (directory / "inventory.json").exists():
            return {"changed": False}
        if state == "down" and not directory.exists():
            return {"changed": False}
        if missing := missing_packages():
            return {"failed": True, "msg": missing}
        link_checkout()
        command = [sys.executable, "-m", "lab.molecule", state, scenario]
        result = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        if result.returncode != 0:
            return {"failed": True, "msg": result.stderr.strip()}
        return {"changed": True}
