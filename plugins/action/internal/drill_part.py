# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Record one part of a drill. The plugin runs on the controller, like drill_record."""

from __future__ import annotations

from datetime import datetime, timezone
from pathlib import Path
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import WHOLE_DAYS
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.drill import part
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.record import Drill
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action

SPEC: dict[str, dict[str, Any]] = {
    "directory": {"type": "path", "required": True},
    "name": {"type": "str", "required": True},
    "state": {"type": "str", "choices": ["started", "running", "finished"], "default": "running"},
    "title": {"type": "str"},
    "objective": {
        "type": "dict",
        "options": {
            "description": {"type": "str", "required": True},
            "maximum": {"type": "float", "required": True},
            "unit": {"type": "str", "default": "s"},
        },
    },
    "window_end": {"type": "str"},
    "firing": {"type": "dict", "default": {}},
    "result": {
        "type": "dict",
        "options": {
            "measured": {"type": "float"},
            "measurements": {"type": "dict", "default": {}},
            "evidence": {"type": "list", "elements": "str", "default": []},
            "deviations": {"type": "list", "elements": "str", "default": []},
            "findings": {"type": "list", "elements": "str", "default": []},
            "failure_reason": {"type": "str"},
            "owner": {"type": "str"},
            "due_days": {"type": WHOLE_DAYS},
        },
    },
    "failed_task": {"type": "dict"},
    "fault_task": {"type": "dict"},
    "stop_on_failure": {"type": "bool", "default": False},
}


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        options = self.validate_argument_spec(SPEC, required_if=[("state", "started", ["title", "objective"])])[1]
        drill = Drill(Path(options["directory"]).absolute(), check_mode=self._task.check_mode)
        try:
            return {"changed": not drill.check_mode, **_record(drill, options, datetime.now(timezone.utc))}
        except CustodesError as error:
            return {"failed": True, "msg": str(error), "error_type": type(error).__name__}


def _record(drill: Drill, options: dict[str, Any], now: datetime) -> dict[str, Any]:
    if options["state"] == "started":
        drill.start_part(options["name"], options["title"], options["objective"], now)
        reason = part.skip_reason(options["window_end"], options["firing"], now)
        drill.update_part(lambda _previous: {"skip_reason": reason})
        return {"should_run": not reason}

    def update(result: part.Result) -> part.Result:
        if options["failed_task"] is not None:
            result = part.merge(result, part.result_from_failure(options["failed_task"]))
        if options["fault_task"] is not None:
            result = part.merge_fault(result, options["fault_task"])
        return part.merge(result, options["result"] or {})

    result = drill.update_part(update)
    if options["state"] == "running":
        return {"result": result}
    finished = drill.finish_part(options["name"], result, now).get("part")
    if finished is None:
        return {
            "summary": (f"{options['name']}: no verdict in check mode; -v shows the results of its tasks"),
            "abort_reason": "",
            "record_state": "finished",
        }
    outcome = part.outcome(finished, result, options["stop_on_failure"])
    return {**outcome, "record_state": "aborted" if outcome["abort_reason"] else "finished"}
