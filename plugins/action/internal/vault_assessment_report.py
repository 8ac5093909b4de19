# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Show the result of vault_assessment_info."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment import report
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action
from ansible_collections.custodes.security_dr.plugins.plugin_utils.terminal.reports import conclude

SPEC: dict[str, dict[str, Any]] = {
    "assessment": {"type": "dict", "required": True},
    "directory": {"type": "path", "required": True},
    "fail_on": {"type": "str", "choices": report.SCALE.fail_on_choices, "default": "never"},
}


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        options = self.validate_argument_spec(argument_spec=SPEC)[1]
        assessment, stem = options["assessment"], Path(options["directory"]).absolute() / report.NAME
        built = report.build_report(assessment)
        try:
            return conclude(built, assessment, stem, options["fail_on"], check_mode=self._task.check_mode)
        except FileError as error:
            return {"failed": True, "msg": str(error), "error_type": type(error).__name__}
