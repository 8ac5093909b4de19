# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of the logs part: find each host's line, hold the outage, and wait for the backlog.

By default, Fluent Bit 5.1.1 waits up to 11, 21 and 41 seconds before its first three retries, and keeps doubling that
limit. A pipeline drops a line only after its last retry, so a shorter outage would not show the loss.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Optional

from ..base.errors import DrillError
from . import results
from .procedure import Code, Step
from .running_part import RunningPart
from .settings import Json

_ROLLBACK_SECONDS = 20
"""Time for the drill's own rollback, which must come before that of the timer."""
_BACKOFF_FACTOR = 3
"""The next retry of a pipeline that loses nothing can be this many times as far away as the outage was long."""


def _find_line(part: RunningPart, step: Step, outcome: Json) -> None:
    settings, progress = part.settings, part.progress
    if outcome.get("changed") and "marker" not in outcome:
        # In check mode, the host responds without logging a line.
        return
    if "marker" not in outcome:
        raise DrillError(
            f"Cannot log a line on {step.host}: the host is unreachable. Repair the host, or remove it from "
            "dr_drill_logs_hosts."
        )
    if lossy := outcome.get("lossy_outputs"):
        # The output may send to another backend than the primary one, so only the outage decides the verdict.
        finding = (
            f"Fluent Bit on {step.host} drops lines after at most three retries of these outputs: "
            f"{', '.join(lossy):.500}. Set their retry_limit to no_limits."
        )
        part.record({"findings": [finding]})
    # The line was logged after the end of the previous step.
    line = {"item": step.host, "marker": outcome["marker"], "since": max(progress.done.values(), default=None)}
    backends = [settings.logs_secondary, *([settings.logs_primary] if progress.dry_run else [])]
    found = _search_logs(part, line, backends, settings.logs_objective)
    progress.lines.append(line)
    if not progress.dry_run:
        result = results.logs_result([line], [found], settings.logs_secondary["name"])
        slowest = max(result["measured"], part.result.get("measured") or 0)
        part.record({**result, "measured": slowest})


def _hold_fault(part: RunningPart, _step: Step, _outcome: Json) -> None:
    settings, progress = part.settings, part.progress
    # The timer starts after the first step of the part.
    elapsed = part.clock() - min(progress.done.values(), default=part.clock())
    available = max(0, settings.rollback_after - _ROLLBACK_SECONDS - elapsed)
    seconds = min(settings.logs_outage, available)
    if seconds < settings.logs_outage:
        finding = (
            "The rollback timer leaves less time than dr_drill_logs_outage, so the drill may miss a pipeline that "
            "loses lines. Raise dr_drill_rollback_after."
        )
        part.record({"findings": [finding]})
    if not progress.dry_run:
        part.sleep(seconds)
        part.record({"evidence": [f"the rollback was requested {seconds:.0f} s after the last line"]})


def _await_backlog(part: RunningPart, _step: Step, _outcome: Json) -> None:
    settings, lines = part.settings, part.progress.lines
    wait = settings.logs_backlog_wait + _BACKOFF_FACTOR * settings.logs_outage
    found = []
    for line in lines:
        try:
            found.append(_search_logs(part, line, [settings.logs_primary], wait))
        except DrillError as error:
            raise DrillError(
                f"Cannot find the line that {line['item']} logged during the outage: {error} Check the shipper's "
                "retries. Fluent Bit drops lines after one retry, unless its output sets retry_limit to no_limits."
            ) from error
    result = results.logs_result(lines, found, settings.logs_primary["name"])
    part.record({"measurements": {"backlog_seconds": result["measured"]}, "evidence": result["evidence"]})


def _search_logs(part: RunningPart, line: Json, backends: list[Json], wait: int) -> Json:
    return part.call("log_marker_info", marker=line["marker"], since=line["since"], backends=backends, wait=wait)


STEPS: dict[Code, Callable[[RunningPart, Step, Json], Optional[Json]]] = {
    Code.LOG_LINE: _find_line,
    Code.HOLD_FAULT: _hold_fault,
    Code.AWAIT_BACKLOG: _await_backlog,
}
