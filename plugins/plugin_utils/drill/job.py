# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide whether a drill may start, and report its end."""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime, timezone
from pathlib import Path

from ...module_utils.base.door.marks import FilePath, on_controller
from ...module_utils.base.errors import CustodesError, DrillError
from ...module_utils.base.text import escape_line
from ...module_utils.drill import conclusion, preflight
from ...module_utils.drill.history import kit_key, signature
from ...module_utils.drill.settings import Json, Settings
from ...module_utils.report.model import Fix, OpenPoint
from ...module_utils.report.terminal import Line, render_remarks
from ...module_utils.vault.kit.location import find_kit
from .. import run_state
from ..ansible_core import Result
from ..door.task import Task
from ..inputs.paths import operator_path
from ..kit.current_kit import CurrentKit
from ..logs.searches import explain_missing_search
from ..terminal.reports import to_result
from .settings import reading_settings


@on_controller
def check(task: Task) -> Result:
    """Return the values of `preflight.check`, and the ``signing_kit`` whose key signs the record, or ""."""
    with reading_settings(task) as drill:
        missing = [alias for alias in ("primary", "secondary") if not getattr(drill, f"logs_{alias}")]
        problem = ""
        if "logs" in drill.scope and missing:
            problem = explain_missing_search(missing, drill.logs_hosts, drill.plan, task.variables)
        checked = preflight.check(replace(drill, logs_problem=problem), datetime.now(timezone.utc), task.consent)
        return {**checked, "signing_kit": _provide_kit_key(task, drill)}


def _provide_kit_key(task: Task, settings: Settings) -> str:
    kit = find_kit(task.variables.get("ansible_inventory_sources", ()))
    if not kit or settings.has_signature or task.check_mode:
        return ""
    passwords = _list_passwords(task, str(kit))
    try:
        kit_key.provide_key(kit, passwords)
    except CustodesError as error:
        advice = "Repair that, or set dr_drill_signature."
        if "__kit_entry_point" in task.variables:
            raise DrillError(f"{error} The drill was not started. {advice}") from error
        # A scheduled rehearsal may use a kit that it cannot write to.
        run_state.report(OpenPoint(f"{error} The record is not signed.", Fix(advice)))
        return ""
    try:
        kit_key.protect_key(kit, passwords)
    except DrillError as error:
        # Anyone with a copy of the kit may be able to sign a forged record.
        run_state.report(OpenPoint(str(error), Fix("Update the kit with protect_vault, and run dr-drill.yml in it.")))
    return str(kit)


def _list_passwords(task: Task, kit: str) -> list[str]:
    return CurrentKit(task.templar, task.variables, kit).list_known_passwords()


@on_controller
def sign_with_kit(task: Task, kit: FilePath, path: FilePath, sha256: str) -> Result:
    """Sign a record with the kit's key. Unlike an option of a module, the password stays in this process."""
    signer = kit_key.open_signer(Path(kit), _list_passwords(task, kit))
    return {"changed": signature.sign(Path(path), signer, sha256=sha256)}


@on_controller
def conclude(task: Task, results: Json) -> Result:
    """Show the verdicts, ping the heartbeat and end the job. `conclusion.conclude` describes the `results`."""
    with reading_settings(task) as drill:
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
    return to_result(outcome)
