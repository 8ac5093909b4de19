# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ask for the key shares of a stored snapshot, for a playbook that needs them in several tasks."""

from __future__ import annotations

from typing import Any

from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.escrows import locate_escrow
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.expected_shares import (
    find_expected_shares,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action, to_plain
from ansible_collections.custodes.security_dr.plugins.plugin_utils.terminal.share_questions import ask_key_shares

SPEC: dict[str, dict[str, Any]] = {
    "stores": {"type": "list", "elements": "dict", "required": True},
    "snapshot": {"type": "str", "required": True},
}


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        args = to_plain(self.validate_argument_spec(argument_spec=SPEC)[1])
        if not self._task.no_log:
            return {"failed": True, "msg": "Cannot prompt: the result would show the key shares. Set no_log: true."}
        stores = args["stores"]
        try:
            expected = find_expected_shares(stores, Request.parse(args["snapshot"]), [*map(locate_escrow, stores)])
            return {"changed": False, "key_shares": ask_key_shares(expected)}
        except CustodesError as error:
            # no_log hides the message of the result.
            Display().error(str(error))
            return {"failed": True, "msg": str(error)}
