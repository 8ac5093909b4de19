# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a module from the code that the host keeps during a run, or remove that code."""

from __future__ import annotations

from typing import Any

from ansible_collections.custodes.security_dr.plugins.plugin_utils.bundle import BundleAction
from ansible_collections.custodes.security_dr.plugins.plugin_utils.hosts import background

SPEC: dict[str, dict[str, Any]] = {"module_name": {"type": "str"}, "module_options": {"type": "dict", "default": {}}}


class ActionModule(BundleAction):
    """See the module of the same name for documentation."""

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        args = self.validate_argument_spec(argument_spec=SPEC)[1]
        # The takeover begins with this action, and must find the packages either complete or missing.
        background.settle(self.locate_permit(task_vars or {}))
        if args["module_name"]:
            return self.call_module(args["module_name"], args["module_options"], task_vars or {})
        self.remove_code(task_vars or {})
        return {"changed": False}
