# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write drill records. The plugin runs on the controller, in the ansible-playbook process that holds the lock."""

from __future__ import annotations

from datetime import datetime, timezone
from pathlib import Path
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.agent.version import VERSION
from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import WHOLE_DAYS
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import DrillError, FileError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host import textfile
from ansible_collections.custodes.security_dr.plugins.module_utils.base.renamed import deprecated_aliases
from ansible_collections.custodes.security_dr.plugins.module_utils.base.text import escape_line
from ansible_collections.custodes.security_dr.plugins.module_utils.drill import chain, earlier
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.coverage import History
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.findings import Assignment
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.record import Drill, render_metrics
from ansible_collections.custodes.security_dr.plugins.plugin_utils import earlier_drill
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action

STATES = ["started", "finished", "aborted", "verified", *earlier_drill.STATES]
SPEC: dict[str, dict[str, Any]] = {
    "directory": {"type": "path", "required": True, **deprecated_aliases("folder")},
    "state": {"type": "str", "choices": STATES, "required": True},
    "drill": {
        **deprecated_aliases("about"),
        "type": "dict",
        "options": {
            "mode": {"type": "str", "choices": ["drill", "rehearsal"], "required": True},
            "scope": {"type": "list", "elements": "str", "required": True},
            "operator": {"type": "str", "required": True},
            "approver": {"type": "str", "default": ""},
            "participants": {"type": "list", "elements": "str", "default": []},
            "not_drilled": {"type": "dict", "default": {}},
            "reason": {"type": "str", "default": ""},
            "versions": {"type": "dict", "default": {}},
            "environment": {"type": "str", "default": ""},
            "window": {"type": "str", "default": ""},
        },
    },
    "closed_findings": {
        **deprecated_aliases("closed"),
        "type": "list",
        "elements": "dict",
        "default": [],
        "options": {name: {"type": "str", "required": True} for name in ("id", "by", "text")},
    },
    "abort_reason": {"type": "str", **deprecated_aliases("problem")},
    "known_sha256": {"type": "str", **deprecated_aliases("head")},
    "metrics_file": {"type": "path"},
    "finding_owner": {"type": "str"},
    "finding_days": {"type": WHOLE_DAYS},
    **earlier_drill.SPEC,
}
REQUIRED_IF = [
    ("state", "started", ["drill"]),
    ("state", "aborted", ["abort_reason"]),
    *earlier_drill.REQUIRED_IF,
]


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        options = self.validate_argument_spec(argument_spec=SPEC, required_if=REQUIRED_IF)[1]
        uses_earlier_names = earlier_drill.warn_about_earlier_names(SPEC, self._task.args)
        try:
            return earlier_drill.add_earlier_results(self._run(options, datetime.now(timezone.utc)), uses_earlier_names)
        except (DrillError, FileError) as error:
            return {"failed": True, "msg": str(error), "error_type": type(error).__name__}

    def _run(self, options: dict[str, Any], now: datetime) -> dict[str, Any]:
        directory, state = Path(options["directory"]).absolute(), options["state"]
        drill = Drill(directory, check_mode=self._task.check_mode)
        if state == "verified":
            return _verify(directory, options["known_sha256"], now)
        if state in ("phase_begun", "phase_ended"):
            return earlier_drill.record_phase(drill, options, now)
        if state in ("started", "begun"):
            details = {**options["drill"], "versions": {"collection": VERSION, **options["drill"]["versions"]}}
            return drill.start(details, options["closed_findings"], now)
        abort_reason = options["abort_reason"] if state == "aborted" else None
        result = drill.finish(abort_reason, now, Assignment(options["finding_owner"], options["finding_days"]))
        if options["metrics_file"] and not self._task.check_mode:
            try:
                textfile.write(options["metrics_file"], render_metrics(chain.read_records(directory)))
            except (DrillError, FileError) as error:
                result["metrics_problem"] = str(error)
            except Exception as error:  # noqa: BLE001 - the record is written, and the next task must still sign it
                result["metrics_problem"] = f"Cannot compute the metrics from the records in {directory}: {error!r}."
        return result


def _verify(directory: Path, known_sha256: str | None, now: datetime) -> dict[str, Any]:
    records = chain.read_records(directory)
    problems = chain.find_problems(records, known_sha256)
    newest = records[-1][1].get("sha256") if records else None
    if problems:
        raise DrillError(f"The records in {directory} were tampered with: {' '.join(problems)}")
    not_checked = chain.list_unchecked(records, known_sha256)
    try:
        history = History([earlier.upgrade_record(record) for _name, record in records])
        quarters = history.list_quarters(now.isoformat())
        coverage = [escape_line(f"{quarter.title}: {quarter.describe()}") for quarter in quarters]
    except (LookupError, TypeError, ValueError, AttributeError):
        # The signatures of a forged record must still be checked.
        coverage = ["The coverage of the quarters is not known, because a record has invalid fields."]
    return {
        "changed": False,
        "records": len(records),
        "newest_sha256": newest,
        "not_checked": not_checked,
        "coverage": coverage,
    }
