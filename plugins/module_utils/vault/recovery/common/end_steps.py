# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps that end a run: write the record, and release the locks."""

from __future__ import annotations

from datetime import datetime, timezone
from pathlib import Path
from typing import Any

from ....report.model import Fix
from ....report.outcome import OPEN_POINTS, Outcome, judge
from ....report.terminal import render_brief, render_lines, render_remarks
from ..engine.context import Context
from ..engine.procedure_options import FailoverOptions
from ..report.builder import RunResult
from ..report.files import require_canary_step, write_metrics, write_record
from ..report.next_steps import Situation
from ..report.record import RECOVERED
from ..report.result import build_later_report, build_report
from ..report.watchers import advise_on_watchers
from .leftovers import remove_leftovers
from .lock_steps import unlock
from .newer_command import build_command
from .one_plan import OnePlan


def finish(context: Context) -> None:
    """Write and show the record of a successful recovery."""
    require_canary_step(context.journal)
    remove_leftovers(context)
    show_result(context, end_run(context, RECOVERED), is_takeover=bool(context.takes_over))


def show_result(context: Context, result: dict[str, Any], *, is_takeover: bool, is_later: bool = False) -> None:
    """End the run with the result of `write_record`. A run that `is_later` has only completed that record."""
    context.outcome.update(record=result["record"], record_files=result["record_files"], is_takeover=is_takeover)
    build = build_later_report if is_later else build_report
    report = build(context.clean(result["record"]))
    if context.terminal.is_verbose:
        context.show(render_lines(report))
    context.show(render_brief(report))
    context.say([f"Record: {result['record_files'][-1]} (also .json and .md)"])
    conclude(context, judge(report))


def conclude(context: Context, outcome: Outcome) -> None:
    """End a run that has shown its remarks. An open point fails it, unless a drill judges the record."""
    context.outcome["ended"] = True
    if not (outcome.is_success or context.settings.is_part_of_drill):
        context.outcome.update(failed=True, msg=outcome.summarize(), error_type=OPEN_POINTS)


def discard(context: Context) -> None:
    """End a run that had nothing to do, or that only shows the plan."""
    if not context.journal.may_have_changed_nodes():
        remove_leftovers(context)
    unlock(context)
    context.journal.discard()
    remarks = context.end_job()
    context.show(render_remarks(remarks))
    conclude(context, Outcome(remarks))


def describe_situation(context: Context) -> Situation:
    """Return what the commands of the next steps depend on."""
    settings = context.settings
    has_current_kit = settings.is_in_kit and context.takes_over and not context.state.get("has_incomplete_takeover")
    has_new_machines = "rebuild" in context.state and context.takes_over
    machines = "pods" if context.run.kubernetes else "hosts"
    is_usual_directory = context.directory in (Path.cwd() / "vault-recovery", Path.cwd() / "vault-failover")
    has_locked_nodes = context.keeps_locks and any(lock.get("locked") for lock in context.run.locks)
    return Situation(
        is_in_kit=settings.is_in_kit,
        inventories=() if has_current_kit else settings.inventories,
        is_copy=context.takes_over is False,
        new_machines=machines if has_new_machines else "",
        moves_clients=settings.is_failover and bool(settings.get(FailoverOptions).command),
        directory="" if is_usual_directory else str(context.directory),
        resume_directory=str(context.directory) if context.keeps_locks else "",
        lock_id=context.run.holder["id"] if has_locked_nodes else "",
        is_quorum=settings.is_quorum,
        watchers=_list_watchers(context) if has_new_machines and context.run.hosts else (),
        needs_backups=bool(context.takes_over) and not (context.inventory.kit is None and "rebuild" in context.state),
    )


def _list_watchers(context: Context) -> list[Fix]:
    """Only the newest backup knows what was installed after the kit was written."""
    of_backup = (context.state.get("chosen", {}).get("manifest") or {}).get("companions")
    units = [*context.state["rebuild"].get("companions", ()), *(of_backup if isinstance(of_backup, list) else ())]
    return advise_on_watchers(units, list(context.run.hosts.values()), context.inventory.kit)


def end_run(context: Context, status: str, problem: str | None = None, title: str | None = None) -> dict[str, Any]:
    """Write the record and the metrics, and return the result of `write_record`. `title` names the failed step."""
    settings = context.settings
    now = datetime.now(timezone.utc)
    command = build_command(context) if status == RECOVERED else ""
    plan = context.journal.get(OnePlan).list_lines()
    run_result = RunResult(
        status,
        settings.rto,
        settings.rpo,
        problem,
        title,
        settings.versions,
        command,
        context.end_job(),
        plan,
        describe_situation(context),
    )
    result = write_record(context.journal, run_result, now)
    if not context.run.check_mode:
        result = write_metrics(settings.metrics_file, result, now)
    for problem in result.get("unwritten", ()):
        context.note(problem)
    context.outcome.update(ended=True, record_files=result.get("record_files", []))
    if status == RECOVERED or not context.keeps_locks:
        unlock(context)
    return result
