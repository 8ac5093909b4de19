# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let a task state a risk, an open point or a note, and end a job or a role."""

from __future__ import annotations

from ...module_utils.base.door.marks import on_controller
from ...module_utils.report.model import Note, OpenPoint
from ...module_utils.report.outcome import Outcome
from ...module_utils.report.risks import Risk
from .. import run_state
from ..ansible_core import Result, name_host
from ..door.task import Task
from .reports import conclude_without_report


@on_controller
def note(task: Task, text: str) -> None:
    """Add a note to the result of the job, unless it is empty."""
    if text:
        run_state.report(Note(text), host=_name_host(task))


@on_controller
def open_point(task: Task, text: str) -> None:
    """Add a part of the job that is not done, unless the text is empty. The job fails at its end."""
    if text:
        run_state.report(OpenPoint(text), host=_name_host(task))


@on_controller
def confirm(task: Task, name: str, text: str) -> None:
    """Stop unless the operator accepts a risk of the catalog."""
    task.open_consent(task.variables, _name_host(task)).require(Risk(name, text))


@on_controller
def end_job() -> Result:
    """Show the open points and the notes of the run, and fail if a point is open."""
    return conclude_without_report()


@on_controller
def end_role(task: Task) -> Result:
    """Fail for the open points of a host, unless a playbook of the collection will do that later."""
    outcome = Outcome([] if run_state.is_in_job() else run_state.take_open_points(_name_host(task)))
    return {} if outcome.is_success else {"failed": True, "msg": outcome.explain()}


def _name_host(task: Task) -> str:
    return "" if task.definition.run_once else name_host(task.variables)
