# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide what the playbook reports after it has written the record of a drill."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import NamedTuple

from ..base.text import escape_line
from ..report.model import Fix, OpenPoint, Remark
from ..report.outcome import Outcome
from .history.coverage import format_title, format_verdict, name_limit
from .history.fields import ACCEPTED, Part
from .history.record import FAILED, PASSED, describe_missed_rpo
from .part import NOT_ROLLED_BACK, list_obstacles
from .parts.data_loss import UNKNOWN, judge_loss
from .settings import Json, Settings

MAX_FAILED_LINES = 10
_FAILED_SUBJECT = f"{FAILED}: "
"""The beginning of a line of evidence about a host, an endpoint or another subject that has failed."""


class Conclusion(NamedTuple):
    """The lines about the parts and the record, the end of the job, and whether its mode's heartbeat gets a ping."""

    summary: list[str]
    outcome: Outcome
    is_ping_due: bool


def conclude(settings: Settings, results: Json, remarks: Sequence[Remark], check_mode: bool) -> Conclusion:
    """Return the end of the playbook.

    Args:
        results: those of the tasks that wrote the ``record``, the ``signatures`` and the ``report``, and the
            ``summaries`` of this run's parts by name. Check mode has only the reason of the ``last_failure``.
        remarks: those of all earlier tasks.
    """
    has_heartbeat = settings.mode in settings.heartbeats
    if check_mode:
        return Conclusion(["Check mode writes no record."], Outcome(remarks, results["last_failure"]), has_heartbeat)
    if results["record"].get("is_canceled"):
        return Conclusion([], Outcome(remarks, "The drill was canceled before it began, so it has no record."), False)
    record, file = results["record"]["record"], results["record"]["record_file"]
    note = [] if settings.mode == "drill" else ["This rehearsal has checked only the prerequisites of each part."]
    summary = [*note]
    for part in record["parts"]:
        summary += _summarize_part(part, settings.mode)
    if loss := judge_loss(record):
        summary.append(f"{loss.verdict}: Lose at most {loss.objective:g} s of data (vault_rpo)")
    summary += [_describe_not_drilled(name, needs) for name, needs in settings.not_drilled.items()]
    if results["report"].get("changed"):
        summary.append(f"Report: {settings.records}/report.html")
    summary += [f"Hash for the ticket: {record['sha256']}", file]
    open_points = [point for part in record["parts"] for point in list_obstacles(part)]
    if missed := describe_missed_rpo(record):
        open_points.append(OpenPoint(missed, Fix("Find out why the backups lag, with assess_vault.")))
    if loss and loss.verdict == UNKNOWN and record["verdict"] == PASSED:
        advice = "Repeat the drill in the recovery kit, on a controller that reaches the API of the group vault."
        open_points.append(OpenPoint(f"The loss of data is not known (vault_rpo). {loss.basis}", Fix(advice)))
    failure = "" if record["verdict"] == PASSED else _explain(record, results["summaries"], file)
    outcome = Outcome([*open_points, *remarks, *_list_missing_outputs(results)], failure)
    # A run that --tags limits to some parts must not hide that the other parts are overdue.
    has_all_parts = set(settings.wanted_parts) <= set(settings.scope)
    return Conclusion(summary, outcome, has_heartbeat and (has_all_parts or not outcome.is_success))


def _list_missing_outputs(results: Json) -> list[Remark]:
    sign = Fix("Sign an unsigned record with the drill_signature module (docs/guides/drills.md#records).")
    repeat = Fix("The next drill writes the report and the metrics again.")
    errors = [(task.get("msg"), sign) for task in results["signatures"].get("results", [])]
    errors += [(results["report"].get("msg"), repeat), (results["record"].get("metrics_problem"), repeat)]
    return [OpenPoint(error, fix) for error, fix in errors if error]


def _summarize_part(part: Part, mode: str) -> list[str]:
    failures = _list_failed_subjects(part)
    is_rehearsed = mode != "drill" and part["verdict"] == PASSED
    verdict = "prerequisites checked" if is_rehearsed else format_verdict(part)
    if verdict == ACCEPTED:
        return [f"{name_limit(part)}: {format_title(part)}"]
    lines = [f"{verdict}: {format_title(part)}"]
    lines += [f"  {escape_line(line)}" for line in failures[:MAX_FAILED_LINES]]
    if len(failures) > MAX_FAILED_LINES:
        lines.append(f"  and {len(failures) - MAX_FAILED_LINES} more in the record")
    return lines


def _list_failed_subjects(part: Part) -> list[str]:
    return [line for line in part.get("evidence", ()) if line.startswith(_FAILED_SUBJECT)]


def _describe_not_drilled(name: str, needs: list[str]) -> str:
    if not needs:
        return f"not found: {name}"
    return f"not drilled: {name} needs {', '.join(needs)}"


def _report_rollback(record: Json) -> str:
    """Return the sentences with which an error begins after a failed rollback, or an empty string."""
    reason = record["abort_reason"] or ""
    if not reason.startswith(NOT_ROLLED_BACK):
        return ""
    return f"A service may still be down, because {_end_sentence(escape_line(reason))} "


def _explain(record: Json, summaries: Json, file: str) -> str:
    """The open findings cannot explain this run, because they include those of earlier runs."""
    failed = [part for part in record["parts"] if part["verdict"] == FAILED]
    causes = [_omit_failed_subjects(summaries[part["name"]], [part]) for part in failed]
    if any(map(_list_failed_subjects, failed)):
        causes.append("The summary above has the details.")
    reason = [f"Reason: {_omit_failed_subjects(record['abort_reason'], failed)}"] if record["abort_reason"] else []
    first = f"The {record['mode']} {'was aborted' if reason else 'completed'} and has not passed."
    if rollback := _report_rollback(record):
        first, reason = rollback + first, []
    return " ".join([first, *causes, *reason, f"The record is {file}."])


def _omit_failed_subjects(text: str, parts: list[Part]) -> str:
    """Return a sentence without the lines that the summary shows. Every other error in the text remains."""
    lines = [line for part in parts for line in _list_failed_subjects(part)]
    # A shorter line can be the end of a longer one.
    for line in sorted(lines, key=len, reverse=True):
        failure = line.removeprefix(_FAILED_SUBJECT).rstrip(".")
        is_only_a_name = " " not in failure
        if is_only_a_name:
            continue
        for spelling in (failure, escape_line(failure)):
            text = re.sub(rf" (?:(?<=[.:;] ){_FAILED_SUBJECT})?{re.escape(spelling)}[.;]?(?= |$)", "", text)
    return _end_sentence(text.removesuffix(":"))


def _end_sentence(text: str) -> str:
    return text if text.endswith((".", "?", "!")) else f"{text}."
