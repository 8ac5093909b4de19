# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""State a risk, an open point or a note in a task, or end a job or a role."""

from __future__ import annotations

from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Note, OpenPoint
from ansible_collections.custodes.security_dr.plugins.module_utils.report.outcome import Outcome
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Risk, Setting
from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action, name_host, to_plain
from ansible_collections.custodes.security_dr.plugins.plugin_utils.terminal.reports import conclude_without_report

SPEC: dict[str, dict[str, Any]] = {
    "note": {"type": "str"},
    "open_point": {"type": "str"},
    "risk": {
        "type": "dict",
        "options": {
            "name": {"type": "str", "required": True},
            "text": {"type": "str", "required": True},
            "variable": {"type": "str"},
            "value": {"type": "str", "default": "true"},
            "is_purpose": {"type": "bool", "default": False},
        },
    },
    "end": {"type": "str", "choices": ["job", "role"]},
}


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        options = to_plain(self.validate_argument_spec(argument_spec=SPEC)[1])
        variables = task_vars or {}
        host = "" if self._task.run_once else name_host(variables)
        if options["note"]:
            run_state.report(Note(options["note"]), host=host)
        if options["open_point"]:
            run_state.report(OpenPoint(options["open_point"]), host=host)
        if risk := options["risk"]:
            setting = Setting(risk["variable"], risk["value"]) if risk["variable"] else None
            try:
                consent = self.open_consent(variables, host)
                consent.require(Risk(risk["name"], risk["text"], setting=setting, is_purpose=risk["is_purpose"]))
            except CustodesError as error:
                return {"failed": True, "msg": str(error)}
        if options["end"] == "job":
            return conclude_without_report()
        if options["end"] == "role" and not run_state.is_in_job():
            outcome = Outcome(run_state.take_open_points(host))
            if not outcome.is_success:
                return {"failed": True, "msg": outcome.explain()}
        return {"changed": False}
