# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a module that takes key shares. meta/runtime.yml names these modules."""

from __future__ import annotations

from typing import Any

from ansible.plugins.action import normal
from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import check_version
from ansible_collections.custodes.security_dr.plugins.plugin_utils.piped_options import NoPipeError, PipingAction


class ActionModule(PipingAction, normal.ActionModule):  # type: ignore[misc]
    """Ansible's action for ordinary modules, which also supports async."""

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        check_version()
        given = self._task.args
        try:
            self._task.args = self._choose_options(given)
            return super().run(tmp, task_vars)
        finally:
            # With `until`, the same task runs again.
            self._task.args = given

    def _choose_options(self, given: dict[str, Any]) -> dict[str, Any]:
        """A user's task must work with any connection. Our own tasks run on the controller, which never falls back."""
        try:
            return self.pipe_options(given)
        except NoPipeError as error:
            is_plain_controller = self._connection.transport == "local" and not self.becomes_other_user()
            if is_plain_controller:
                raise
            Display().warning(
                f"Ansible may write the key shares to a temporary file, because no pipe can take them: {error.reason}. "
                "To avoid that, run the task on the controller without become."
            )
            return given
