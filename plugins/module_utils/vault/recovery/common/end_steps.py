# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps that end a run: write the record, and release the locks."""

from __future__ import annotations

from datetime import datetime, timezone
from typing import Any

from ....report.terminal import render_outcome
from ..engine.context import Context
from ..report.builder import RunResult
from ..report.files import require_canary_step, write_metrics, write_record
from ..report.record import RECOVERED
from ..report.summary import result_lines
from .lock_steps import unlock
from .newer_command import build_command
from .one_plan import OnePlan
from .result import build_outcome


def finish(context: Context) -> None:
    """Write and show the record of a successful recovery."""
    require_canary_step(context.journal)
    result = end_run(context, RECOVERED)
    context.outcome["record"] = result["record"]
    if context.terminal.is_verbose:
        context.say(result_lines(result["record"]))
    context.show(render_outcome(build_outcome(context, context.clean(result["record"]))))
    context.say([f"Record: {result['record_files'][-1]} (also .json and .md)"])


def discard(context: Context) -> None:
    """End a run that had nothing to do, or that only shows the plan."""
    unlock(context)
    context.journal.discard()
    context.outcome["ended"] = True


def end_run(context: Context, status: str, problem: str | None = None, title: str | None = None) -> dict[str, Any]:
    """Write the record and the metrics, and return the result of `write_record`. `title` names the failed step."""
    settings = context.settings
    now = datetime.now(timezone.utc)
    command = build_command(context) if status == RECOVERED else ""
    plan = context.journal.get(OnePlan).list_lines()
    run_result = RunResult(
        status, settings.rto, settings.rpo, problem, title, settings.versions, command, settings.variable_warnings, plan
    )
    result = write_record(context.journal, run_result, now)
    if not context.run.check_mode:
        result = write_metrics(settings.metrics_file, result, now)
    for warning in result.get("warnings", ()):
        context.warn(warning)
    context.outcome.update(ended=True, record_files=result.get("record_files", []))
    if status == RECOVERED or not context.keeps_locks:
        unlock(context)
    return result
