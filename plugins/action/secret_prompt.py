# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Prompt for a secret, and read all lines of a paste.

ansible.builtin.pause stops at the first line break. The other lines then answer the next prompt, or reach the shell.
"""

from __future__ import annotations

from typing import Any

from ansible.errors import AnsiblePromptInterrupt, AnsiblePromptNoninteractive
from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import INTERRUPTED
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login.key_shares import collect_shares
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action
from ansible_collections.custodes.security_dr.plugins.plugin_utils.terminal.prompts import read_answer

SPEC = {"prompt": {"type": "str", "required": True}, "key_threshold": {"type": "int", "default": 0}}


def _ask(prompt: str) -> str:
    text = f"{prompt} (input is hidden, end with Enter):"
    return read_answer(text, is_secret=True)


class ActionModule(Action):
    """See the module of the same name for documentation."""

    BYPASS_HOST_LOOP = True
    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        options = self.validate_argument_spec(argument_spec=SPEC)[1]
        if not self._task.no_log:
            return {"failed": True, "msg": "Cannot prompt: the result would show the secret. Set no_log: true."}
        display = Display()
        prompt = f"[{self._task.get_name()}]\n{options['prompt']}"
        answer = ""
        try:
            if options["key_threshold"]:
                answer = "\n".join(collect_shares(_ask, prompt, options["key_threshold"]))
            elif (typed := _ask(prompt)).strip():
                answer = typed.strip("\n")
        except AnsiblePromptNoninteractive:
            display.display("No operator can answer, so the answer is empty.")
        except AnsiblePromptInterrupt:
            # no_log hides the message of the result.
            display.error(INTERRUPTED)
            return {"failed": True, "msg": INTERRUPTED}
        return {"changed": False, "user_input": answer}
