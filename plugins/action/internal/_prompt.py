# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Prompt for a visible answer. Under ansible-runner, ansible.builtin.pause would wait until the job times out."""

from __future__ import annotations

from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ProtectionError
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action
from ansible_collections.custodes.security_dr.plugins.plugin_utils.prompts import ask

SPEC = {"prompt": {"type": "str", "required": True}}


class ActionModule(Action):
    """See the module of the same name for documentation."""

    BYPASS_HOST_LOOP = True
    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        prompt = self.validate_argument_spec(argument_spec=SPEC)[1]["prompt"]
        try:
            answer = ask(f"[{self._task.get_name()}]\n{prompt}", is_secret=False)
        except ProtectionError as error:
            return {"failed": True, "msg": str(error)}
        return {"changed": False, "user_input": (answer or "").strip("\n")}
