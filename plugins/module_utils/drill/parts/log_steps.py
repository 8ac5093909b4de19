# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of the logs part: find each host's line, hold the outage, and wait for the backlog.

By default, Fluent Bit 5.1.1 waits up to 11, 21 and 41 seconds before its first three retries, and keeps doubling that
limit. A pipeline drops a line only after its last retry, so a shorter outage would not show the loss.

The fault lasts long enough for a shipper with few retries to drop the line. The primary backend must lack the line
during the fault, which shows that the fault was real, and must have it afterward. On the active node of Vault, a new
audit entry must reach both backends too.

The part also fails for a Fluent Bit that would not start after a reboot.
"""

from __future__ import annotations

from ...base.errors import DrillError
from ...report.model import Note, OpenPoint
from .. import results
from ..procedure import Code, Step
from ..running_part import RunningPart, StepTable, require_success
from ..settings import Json
from .audit_entry import cause_audit_entry, judge_audit_log

_ROLLBACK_SECONDS = 20
"""Time for the drill's own rollback, which must come before that of the timer."""
_BACKOFF_FACTOR = 3
"""The next retry of a pipeline that loses nothing can be this many times as far away as the outage was long."""


def _log_line(part: RunningPart, step: Step, _outcome: Json) -> None:
    settings, called_at = part.settings, part.clock()
    logged = part.call("logs.tasks.write_marker", file=settings.logs_marker_file or None)
    _judge_inputs(part, step.host, logged.get("inputs", []))
    if logged.get("is_disabled"):
        raise DrillError("Fluent Bit does not start after a reboot. Run: systemctl enable fluent-bit.service")
    if "marker" not in logged:
        # In check mode, the host responds without logging a line.
        return
    # The host's clock may be wrong, but it has logged the line during the call.
    since = min(max(logged["time"], called_at), part.clock())
    if lossy := logged.get("lossy_outputs"):
        # The output may send to another backend than the primary one, so only the outage decides the part's verdict.
        finding = (
            f"Fluent Bit on {step.host} drops lines after at most three retries of these outputs: "
            f"{', '.join(lossy):.500}. Set their retry_limit to no_limits."
        )
        part.add_finding(OpenPoint(finding))
    line = part.progress.lines[step.host] = {"item": step.host, "marker": logged["marker"], "since": since}
    if part.progress.dry_run:
        backends = [settings.logs_secondary, settings.logs_primary]
        _search_logs(part, line, backends, settings.logs_objective)
        part.note(step.subject, f"{line['marker']} is in both backends")
    else:
        backends = [settings.logs_secondary]
        found = _search_logs(part, line, backends, settings.logs_objective)
        part.add_result(step.subject, results.logs_result([line], [found], settings.logs_secondary["name"]))
    if step.host in settings.production_hosts:
        line.update(cause_audit_entry(part, step.host))
        _find_audit_entry(part, step, backends, settings.logs_objective)


def _find_audit_entry(part: RunningPart, step: Step, backends: list[Json], wait: int) -> None:
    line = part.progress.lines[step.host]
    if not (request_id := line.get("request_id")):
        return
    try:
        _search_logs(part, {**line, "marker": request_id}, backends, wait)
    except DrillError as error:
        raise DrillError(
            f"Vault has written a new audit entry, but it has not arrived: {error} Check that an input in "
            "fluent_bit_inputs reads the audit file, and that no filter drops its lines."
        ) from error
    names = " and ".join(backend["name"] for backend in backends)
    part.note(step.subject, f"Vault's audit entry {request_id} is in {names}")


def _judge_inputs(part: RunningPart, host: str, rows: list[Json]) -> None:
    """The marker takes one input, so it would arrive although another input reads nothing."""
    errors = []
    for row in rows:
        if row["is_wrong"]:
            errors.append(row["problem"])
        elif row["problem"]:
            # A healthy host can have an input whose files do not exist yet.
            part.add_finding(Note(f"Fluent Bit on {host} may miss lines. {row['problem']:.500}"))
    if errors:
        raise DrillError(" ".join(errors))


def _hold_fault(part: RunningPart, _step: Step, _outcome: Json) -> None:
    settings, progress = part.settings, part.progress
    judge_audit_log(part)
    # The timer starts after the first step of the part.
    elapsed = part.clock() - min(progress.done.values(), default=part.clock())
    available = max(0, settings.rollback_after - _ROLLBACK_SECONDS - elapsed)
    seconds = min(settings.logs_outage, available)
    if seconds < settings.logs_outage:
        finding = (
            "The rollback timer leaves less time than dr_drill_logs_outage, so the drill may miss a pipeline that "
            "loses lines. Raise dr_drill_rollback_after."
        )
        part.add_finding(OpenPoint(finding))
    if not progress.dry_run:
        part.sleep(seconds)
        part.record({"evidence": [f"the rollback was requested {seconds:.0f} s after the last line"]})


def _check_outage(part: RunningPart, step: Step, _outcome: Json) -> None:
    line, primary = part.progress.lines[step.host], part.settings.logs_primary
    options = {"marker": line["marker"], "since": line["since"], "backends": [primary], "wait": 0, "required": False}
    if require_success(part.calls.search_logs(options))["backends"][primary["name"]]["found"]:
        raise DrillError(
            f"The fault is not real: {primary['name']} has received the line during the outage. The host reaches that "
            "backend in a way that the fault does not affect. Correct dr_drill_logs_fault, or rehearse again."
        )


def _await_backlog(part: RunningPart, step: Step, _outcome: Json) -> None:
    settings, line = part.settings, part.progress.lines[step.host]
    limit = settings.logs_backlog_wait + _BACKOFF_FACTOR * settings.logs_outage
    # All hosts have been catching up since the rollback.
    wait = max(0, limit - (part.clock() - part.progress.done[Code.ROLL_BACK.name]))
    try:
        found = _search_logs(part, line, [settings.logs_primary], round(wait))
    except DrillError as error:
        raise DrillError(
            f"Cannot find the line that {step.host} logged during the outage: {error} Check the shipper's "
            "retries. Fluent Bit drops lines after one retry, unless its output sets retry_limit to no_limits."
        ) from error
    result = results.logs_result([line], [found], settings.logs_primary["name"])
    slowest = max(result["measured"], part.result.get("measurements", {}).get("backlog_seconds", 0))
    part.record({"measurements": {"backlog_seconds": slowest}})
    part.note(step.subject, f"in {settings.logs_primary['name']} after {result['measured']:g} s")
    # The entry can be in another chunk, which has its own retries.
    _find_audit_entry(part, step, [settings.logs_primary], max(round(wait), settings.logs_objective))


def _search_logs(part: RunningPart, line: Json, backends: list[Json], wait: int) -> Json:
    options = {"marker": line["marker"], "since": line["since"], "backends": backends, "wait": wait}
    return require_success(part.calls.search_logs(options))


STEPS: StepTable = {
    Code.LOG_LINE: _log_line,
    Code.HOLD_FAULT: _hold_fault,
    Code.CHECK_OUTAGE: _check_outage,
    Code.AWAIT_BACKLOG: _await_backlog,
}
