# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run one part of a drill for the role's part.yml. Between two tasks, the state of the part is in the journal."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import asdict, dataclass
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleError

from ...module_utils.base.door.marks import EMPTY, FilePath, on_controller
from ...module_utils.base.errors import INTERRUPTED
from ...module_utils.drill import steps, subjects
from ...module_utils.drill.faults.fault_options import fault_options
from ...module_utils.drill.history.record import Drill
from ...module_utils.drill.part import judge, list_obstacles, merge, result_from_failure
from ...module_utils.drill.procedure import Code, Progress, Step, decide, describe
from ...module_utils.drill.running_part import RunningPart
from ...module_utils.drill.settings import Json
from ...module_utils.report.commands import COLLECTION
from .. import run_state
from ..ansible_core import Result
from ..door.task import Task
from ..logs.searches import search_marker_here
from ..sandbox.proof import prove_for_drill
from .records import WholeDays
from .settings import reading_settings


@dataclass
class _TaskCalls:
    """The `Calls` of one task. An unreachable host fails only its own steps."""

    task: Task
    has_changed: bool = False

    def call(self, function: str, arguments: Json, check_mode: bool) -> Json:
        return self._attempt(self.task.call, function, arguments, check_mode)

    def run_module(self, name: str, options: Json, check_mode: bool) -> Json:
        return self._attempt(self.task.run_module, f"{COLLECTION}.{name}", options, check_mode)

    def search_logs(self, options: Json) -> Json:
        return search_marker_here(options)

    def _attempt(self, run: Callable[..., Result], name: str, options: Json, check_mode: bool) -> Json:
        given = {key: value for key, value in options.items() if value is not None}
        try:
            result = run(name, given, check_mode=check_mode)
        except AnsibleError as error:
            return {"failed": True, "msg": f"Cannot run a module on the host: {error}"}
        if result.get("changed") and not check_mode:
            self.has_changed = True
        return result


@contextmanager
def _resume(calls: _TaskCalls, name: str) -> Iterator[RunningPart]:
    """Read the part from the journal, and save it again even if the block fails."""
    task = calls.task
    with reading_settings(task) as settings:
        drill = Drill(Path(settings.records), task.check_mode)
        drill_id, result = drill.read_part()
        is_dry_run = settings.mode != "drill" or task.check_mode
        progress = Progress(**result.get("progress", {"drill_id": drill_id, "dry_run": is_dry_run}))
        part = RunningPart(
            name, settings, progress, result, calls, is_check_mode=task.check_mode, report=run_state.report
        )
        try:
            yield part
        finally:
            if task.check_mode:
                # There will be no record from which the conclusion could read them.
                run_state.report(*list_obstacles(part.result))
            drill.update_part(lambda _previous: {**part.result, "progress": asdict(part.progress)})


def _list_steps(part: RunningPart) -> list[Json]:
    return [
        {**step._asdict(), "code": step.code.name, "name": step.code.value, "dry_run": part.progress.dry_run}
        for step in decide(part.name, part.settings, part.progress)
    ]


@on_controller
def start(task: Task, part: str) -> Result:
    """Record the start of a part, and return its ``steps``. A part that must not run has none."""
    with _resume(_TaskCalls(task), part) as running:
        steps.observe(running)
        title, description = describe(part, running.settings)
        maximum = float(running.settings.objective(part))
        drill = Drill(Path(running.settings.records), task.check_mode)
        now = datetime.now(timezone.utc)
        drill.start_part(part, title, {"description": description, "maximum": maximum, "unit": "s"}, now)
        return {"steps": _list_steps(running)}


@on_controller
def run_step(task: Task, part: str, step: Json, outcome: Mapping[str, Any] = EMPTY) -> Result:
    """Run an item of ``steps``. `outcome` has the results of the tasks that the role has run for it."""
    fields = {name: step[name] for name in Step._fields if name in step}
    fields["code"] = Code[step["code"]]
    calls = _TaskCalls(task)
    with _resume(calls, part) as running:
        values = steps.run(running, Step(**fields), dict(outcome))
        return {"changed": calls.has_changed, **values, "unfit_hosts": running.progress.unfit_hosts}


@on_controller
def ensure_fault(task: Task, part: str, state: str) -> Result:
    """Bring the fault of a part into a state on the task's host."""
    with reading_settings(task) as settings:
        options = fault_options(part, settings, injects=state == "injected" and not task.check_mode)
        return task.call("drill.faults.fault_tasks.ensure_fault", {**options, "state": state})


@on_controller
def prove(task: Task, directory: FilePath) -> Result:
    """Restore the newest snapshot on one isolated node. Once the restore starts, even a killed drill gets a record."""
    drill = Drill(Path(directory), task.check_mode)
    return prove_for_drill(task, lambda: drill.update_part(lambda result: {**result, "is_restoring": True}))


@on_controller
def record_failure(task: Task, directory: FilePath, failed_task: Json) -> Result:
    """Add the messages of a failed task to the ``result`` of the running part."""
    drill = Drill(Path(directory), task.check_mode)
    result = drill.update_part(lambda previous: merge(previous, result_from_failure(failed_task)))
    return {"changed": not task.check_mode, "result": result}


@on_controller
def plan_cleanup(task: Task, part: str) -> Result:
    """Give each subject of the part its verdict, and return the ``steps`` of the cleanup."""
    with _resume(_TaskCalls(task), part) as running:
        running.progress.ended = True
        if not running.progress.skipped:
            subjects.record_verdicts(running)
        return {"steps": _list_steps(running)}


@on_controller
def finish(
    task: Task,
    directory: FilePath,
    part: str,
    finding_owner: str | None = None,
    finding_days: WholeDays | None = None,
    stop_on_failure: bool = False,
) -> Result:
    """Record the verdict of a part. Return its ``summary``, and any ``abort_reason`` of the drill."""
    if task.check_mode:
        return {"summary": f"{part}: no verdict in check mode; -v shows the results of its tasks", "abort_reason": ""}
    drill = Drill(Path(directory))
    if drill.is_canceled():
        return {"summary": f"{part}: not started", "abort_reason": INTERRUPTED}
    _drill_id, result = drill.read_part()
    result = merge(result, {"owner": finding_owner, "due_days": finding_days})
    finished = drill.finish_part(part, result, datetime.now(timezone.utc))["part"]
    return {"changed": True, **judge(finished, result, stop_on_failure)}
