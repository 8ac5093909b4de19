# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ask for the key shares of a new login, until the server accepts them."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from ansible_collections.custodes.security_dr.plugins.action import _call
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.expected_shares import ExpectedShares
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import check_version
from ansible_collections.custodes.security_dr.plugins.plugin_utils.terminal.share_questions import run_with_key_shares


class ActionModule(_call.ActionModule):
    """See the module of the same name for documentation."""

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        check_version()
        given, run_module = self._task.args, super().run
        if not given.get("key_threshold"):
            return run_module(tmp, task_vars)

        def run_with(shares: Sequence[str]) -> dict[str, Any]:
            self._task.args = {**given, "key_shares": list(shares)}
            return run_module(tmp, task_vars)

        try:
            return dict(run_with_key_shares(ExpectedShares(int(given["key_threshold"])), run_with))
        except CustodesError as error:
            return {"failed": True, "msg": str(error), "error_type": type(error).__name__}
        finally:
            self._task.args = given
