# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a module that takes key shares. meta/runtime.yml names these modules."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from ansible.plugins.action import normal
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Fix
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Risk
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import check_version, name_host
from ansible_collections.custodes.security_dr.plugins.plugin_utils.door.pipe import NoPipeError, PipingAction


class ActionModule(PipingAction, normal.ActionModule):  # type: ignore[misc]
    """Ansible's action for ordinary modules, which also supports async."""

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        check_version()
        given = self._task.args
        try:
            self._task.args = self._choose_options(given, task_vars or {})
            return super().run(tmp, task_vars)
        except CustodesError as error:
            return {"failed": True, "msg": str(error), "error_type": type(error).__name__}
        finally:
            # With `until`, the same task runs again.
            self._task.args = given

    def _choose_options(self, given: dict[str, Any], variables: dict[str, Any]) -> dict[str, Any]:
        """A user's task can accept any connection. Our own tasks run on the controller, which never falls back."""
        try:
            return self.pipe_options(given)
        except NoPipeError as error:
            is_plain_controller = self._connection.transport == "local" and not self.becomes_other_user()
            if is_plain_controller:
                raise
            risk = Risk(
                "key_shares_on_disk",
                f"Ansible may write the key shares to a temporary file, because no pipe can take them: {error.reason}.",
                Fix("Run the task on the controller without become."),
            )
            consent = self.open_consent(variables, name_host(variables, self._task.delegate_to))
            # Ansible writes that file in check mode too.
            replace(consent, is_plan=False).require(risk)
            return given
