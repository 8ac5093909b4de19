# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide whether a drill may start, and report its end."""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime, timezone

from ...module_utils.base.errors import CustodesError, DrillError
from ...module_utils.base.text import escape_line
from ...module_utils.door.marks import Private, on_controller
from ...module_utils.drill import conclusion, preflight
from ...module_utils.drill.history.kit_key import provide_key
from ...module_utils.drill.settings import Json, Settings
from ...module_utils.report.model import Fix, OpenPoint
from ...module_utils.report.terminal import Line, render_remarks
from ...module_utils.vault.kit.location import find_kit
from .. import run_state
from ..ansible_core import Result
from ..door.task import Task
from ..inputs.paths import operator_path
from ..logs.searches import explain_missing_search
from ..terminal.reports import to_result
from .settings import read_drill_settings


@on_controller
def check(task: Task, settings: Private[Json]) -> Result:
    """Return the values of `preflight.check`, and the ``signature`` options if the kit's key signs the record."""
    drill = read_drill_settings(settings, task.variables["hostvars"])
    missing = [alias for alias in ("primary", "secondary") if not getattr(drill, f"logs_{alias}")]
    if "logs" in drill.scope and missing:
        problem = explain_missing_search(missing, drill.logs_hosts, settings.get("plan") or {}, task.variables)
        drill = replace(drill, logs_problem=problem)
    checked = preflight.check(drill, datetime.now(timezone.utc), task.consent)
    return {**checked, "signature": _provide_kit_key(task, drill)}


def _provide_kit_key(task: Task, settings: Settings) -> Json:
    kit = find_kit(task.variables.get("ansible_inventory_sources", ()))
    if not kit or settings.has_signature or task.check_mode:
        return {}
    try:
        return provide_key(kit)
    except CustodesError as error:
        advice = "Repair that, or set dr_drill_signature."
        if "__kit_entry_point" in task.variables:
            raise DrillError(f"{error} The drill was not started. {advice}") from error
        # A scheduled rehearsal may use a kit that it cannot write to.
        run_state.report(OpenPoint(f"{error} The record is not signed.", Fix(advice)))
        return {}


@on_controller
def conclude(task: Task, settings: Private[Json], results: Json) -> Result:
    """Show the verdicts, ping the heartbeat and end the job. `conclusion.conclude` describes the `results`."""
    drill = read_drill_settings(settings, task.variables["hostvars"])
    summary, outcome, is_ping_due = conclusion.conclude(drill, results, run_state.end_job(), task.check_mode)
    if is_ping_due:
        heartbeat = operator_path(drill.heartbeats[drill.mode], variables=task.variables)
        options = {"heartbeat": heartbeat, "success": outcome.is_success}
        pinged = task.run_module("custodes.security_dr.heartbeat_ping", options)
        if pinged.get("failed"):
            run_state.report(OpenPoint(str(pinged.get("msg"))))
        outcome = replace(outcome, remarks=[*outcome.remarks, *run_state.end_job()])
    run_state.show_lines(Line(escape_line(line)) for line in summary)
    run_state.show_lines(render_remarks(outcome.remarks))
    return {**to_result(outcome), "failure": outcome.explain()}
