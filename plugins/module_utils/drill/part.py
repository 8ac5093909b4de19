# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide whether a part of a drill runs, collect the results of its tasks, and decide whether the drill continues."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime
from typing import Any, Optional, cast

from ..base.errors import INTERRUPTED
from ..base.hiding.command_output import hide_in_output
from ..base.hiding.redaction import Redactor
from ..base.text import escape_line, shorten_output
from ..base.times import format_exact_time, parse_exact_time
from ..report.model import Fix, OpenPoint, Remark
from .history.coverage import format_verdict
from .history.fields import Part

Result = dict[str, Any]
"""The result of a drill part so far, in the format that `Drill.finish_part` expects."""

WOULD_ABORT = "A drill would abort now: "
"""The beginning of a deviation of a rehearsal. The rehearsal checks its other prerequisites, and does not pass."""

NOT_ROLLED_BACK = "the rollback failed in the part "
"""The beginning of the abort reason of a drill that has left a service down."""

_MAX_REASON_LENGTH = 10_000
_EARLY_ROLLBACK_MESSAGES = {
    "timer": "The rollback timer rolled the fault back before the part was finished. The measured value is invalid.",
    "other": (
        "The service was healthy again before the drill rolled the fault back. Another tool may have restarted the "
        "service. The measured value is invalid."
    ),
}


def skip_reason(window_end: Optional[str], firing: Mapping[str, Any], now: datetime) -> str:
    """Return the reason to skip a drill part, or an empty string.

    Args:
        window_end: end of the maintenance window, such as ``2026-11-27T22:00Z``. None if production is not affected.
        firing: result of the alertmanager_alert_info module. If that module failed, the drill part is skipped, because
            a real alert may be firing.
    """
    if window_end is None:
        return ""
    prefix_length = len("2026-11-27T22:00")
    end = parse_exact_time(window_end)
    if format_exact_time(now)[:prefix_length] >= (format_exact_time(end) if end else window_end)[:prefix_length]:
        return f"the maintenance window ended at {window_end}"
    return describe_real_alerts(firing)


def describe_real_alerts(firing: Mapping[str, Any]) -> str:
    """Return the reason to skip a part for a result of alertmanager_alert_info, or an empty string."""
    if "alerts" not in firing:
        return str(firing.get("msg") or "Alertmanager was not queried")
    names = dict.fromkeys(alert["labels"].get("alertname", "unnamed") for alert in firing["alerts"])
    # The size of a record is limited, and Alertmanager chooses the names.
    return f"a real alert is firing: {', '.join(names):.1000}" if names else ""


def list_obstacles(result: Mapping[str, Any]) -> list[Remark]:
    """Return an open point for each reason why a drill would abort in this part."""
    fix = Fix("Resolve that before the drill. To accept an alert, silence it, or add it to dr_drill_abort_ignore.")
    reasons = [text for text in result.get("deviations", ()) if text.startswith(WOULD_ABORT)]
    return [OpenPoint(f"{reason.removesuffix('.')}.", fix) for reason in reasons]


def merge(result: Result, updates: Mapping[str, Any]) -> Result:
    """Merge additional values into the result. Lists, measurements and failure reasons accumulate."""
    merged = dict(result)
    for name, value in updates.items():
        if name == "failure_reason" and value:
            existing = result.get(name, "")
            reason = value if existing in value else existing if value in existing else f"{existing} {value}"
            # The reason becomes a finding, which every later record repeats while it is open.
            merged[name] = reason if len(reason) <= _MAX_REASON_LENGTH else shorten_output(reason, _MAX_REASON_LENGTH)
        elif isinstance(value, list):
            merged[name] = [*result.get(name, []), *value]
        elif name == "measurements":
            merged[name] = {**result.get(name, {}), **value}
        elif value not in (None, ""):
            merged[name] = value
    return merged


def merge_fault(result: Result, task: Mapping[str, Any]) -> Result:
    """Merge the result of `ensure_fault` into the result, including the reason of a stop."""
    reason = task.get("stop_reason") or (task.get("msg") if task.get("stopped") else "")
    if reason and "stop_reason" not in result:
        # The tasks of the part did not know that the fault had ended, so their results prove nothing.
        earlier = [f"Possibly caused by the stop: {result['failure_reason']}"] if result.get("failure_reason") else []
        failure = f"The drill was stopped during the fault: {reason}." if "stop_reason" in task else reason
        stop = {"stop_reason": reason, "failure_reason": failure, "measured": None}
        result = {**merge(result, {"deviations": earlier}), **stop}
    updates = result_from_fault(task, result.get("fault"))
    if is_failed_rollback(task, result.get("fault")):
        # A service may still be down. That is more urgent than any earlier failure, and can be its cause.
        failure = updates["failure_reason"]
        earlier_failures = result.get("failure_reason", "").replace(failure, "").strip()
        result = {**result, "failure_reason": failure, "rollback_failure": failure}
        return merge(result, {"failure_reason": earlier_failures})
    if task.get("fault"):
        result = {name: value for name, value in result.items() if name != "rollback_failure"}
    return merge(result, updates)


def is_failed_rollback(task: Mapping[str, Any], recorded_fault: Optional[Mapping[str, Any]]) -> bool:
    """Return whether a result of `ensure_fault` leaves a fault that is not known to be rolled back."""
    if "fault" in task:
        return False
    is_injected = bool(recorded_fault and not recorded_fault["rolled_back_at"])
    return is_injected or bool(task.get("rollback_failed"))


def result_from_failure(task: Mapping[str, Any]) -> Result:
    """Return the failure reason from the result of a failed task. The task may have used a loop."""
    failed_items = [item for item in task.get("results", [task]) if item.get("failed")]
    texts = dict.fromkeys(
        # No module has redacted the output of a command or an error of Ansible, and a record cannot be changed later.
        hide_in_output(str(item[key])) if key == "stderr" else Redactor(None).text(str(item[key]))
        for key in ("msg", "problem", "stderr")
        for item in failed_items
        if item.get(key)
    )
    return {"failure_reason": " ".join(texts) or "The part failed without an error message."}


def result_from_fault(task: Mapping[str, Any], recorded_fault: Optional[Mapping[str, Any]]) -> Result:
    """Return the fault and any rollback problems.

    Args:
        task: result of `ensure_fault`, with its ``host`` and the requested ``state``.
        recorded_fault: the fault as it was recorded before.
    """
    if "fault" not in task:
        return {"failure_reason": task.get("msg") or "Cannot roll back the fault: its host is unreachable."}
    fault = recorded_fault
    if task["fault"]:
        fault = dict(task["fault"])
        fault["description"] += f" on {task['host']}"
    if not fault or task["state"] == "injected":
        return {"fault": fault}
    if fault["rolled_back_at"]:
        return {"fault": fault, "failure_reason": _EARLY_ROLLBACK_MESSAGES.get(fault["rolled_back_by"])}
    lost_message = (
        "The host has lost the state of the fault, for example after a reboot. Check that this fault is rolled back"
    )
    return {"fault": fault, "failure_reason": f"{lost_message}: {fault['description']}."}


def is_interrupted(result: Result) -> bool:
    """Return whether the operator has pressed Ctrl-C at a prompt of the part."""
    return INTERRUPTED in result.get("failure_reason", "")


def judge(part: Mapping[str, Any], result: Result, stop_on_failure: bool) -> dict[str, str]:
    """Return the ``summary`` of a finished drill part, and the ``abort_reason`` (empty if the drill continues)."""
    reason = result.get("failure_reason") or result.get("skip_reason") or ""
    measured = "" if part["measured"] is None else f", {part['measured']:.1f} s of {part['objective']['maximum']:g}"
    abort_reason = result.get("skip_reason") or ""
    if (stop_on_failure or is_interrupted(result)) and part["verdict"] == "failed":
        abort_reason = f"the part {part['name']} failed: {reason or 'it missed its objective'}"
    if result.get("stop_reason"):
        abort_reason = f"the part {part['name']} was stopped: {result['stop_reason']}"
    if result.get("rollback_failure"):
        abort_reason = f"{NOT_ROLLED_BACK}{part['name']}: {result['rollback_failure']}"
    details = reason or " ".join(f"Finding: {text}" for text in result.get("findings") or [])
    entry: Part = cast("Part", part)
    headline = f"{part['name']}: {format_verdict(entry)}{measured}"
    summary = escape_line(f"{headline}. {details.strip()}" if details else headline)
    return {"summary": summary, "abort_reason": abort_reason}
