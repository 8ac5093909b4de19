# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The part of a drill that is running: its settings, its state in the journal, and the modules that it calls."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, Optional, Protocol

from ..base.errors import DrillError
from ..base.hiding.command_output import hide_in_output
from ..report.model import Remark
from .part import Result, merge, result_from_failure
from .procedure import Code, Progress, Step
from .settings import Json, Settings

_MAX_SUBJECT_REASON = 2000


class Calls(Protocol):
    """The work of a step outside of its own process. Each method also returns the result of a failure.

    The work runs on the step's host if the step's tasks are ``on_host``, and else on the controller.
    """

    def call(self, function: str, arguments: Json, check_mode: bool) -> Json:
        """Call a function that is marked with `on_host`."""

    def run_module(self, name: str, options: Json, check_mode: bool) -> Json:
        """Run one of the collection's modules for users."""

    def search_logs(self, options: Json) -> Json:
        """Search log backends for a marker, always from the controller."""


@dataclass
class RunningPart:
    """The input of a step. The step changes `progress` and `result`, and both are saved even if it fails."""

    name: str
    settings: Settings
    progress: Progress
    result: Result
    calls: Calls
    clock: Callable[[], float] = time.time
    sleep: Callable[[float], None] = time.sleep
    is_check_mode: bool = False
    report: Callable[[Remark], None] = lambda _remark: None

    @property
    def must_end(self) -> bool:
        """Whether the stop condition or a failed rollback forbids any further step."""
        return "stop_reason" in self.result or "rollback_failure" in self.result

    def attempt(self, module: str, *, check_mode: bool = False, **options: Any) -> Json:
        """Return the result of a module, even if it fails."""
        return self.calls.run_module(module, options, check_mode)

    def run_module(self, module: str, **options: Any) -> Json:
        """Return the result of a module. Raises DrillError if it fails."""
        return require_success(self.attempt(module, **options))

    def call(self, function: str, **arguments: Any) -> Json:
        """Return the result of a function on the step's host. Raises DrillError if it fails."""
        return require_success(self.calls.call(function, arguments, False))

    def record(self, values: Mapping[str, Any]) -> None:
        """Add values to the result of the part."""
        self.result = merge(self.result, values)

    def add_finding(self, finding: Remark) -> None:
        """Add a finding to the record, and to the result of the run. An open point fails the run, but not the part."""
        self.record({"findings": [finding.text]})
        self.report(finding)

    def measure(self, seconds: float) -> None:
        """Add the time of one subject. The slowest one counts."""
        self.record({"measured": max(seconds, self.result.get("measured") or 0)})

    def note(self, subject: str, evidence: str) -> None:
        """Add to the evidence for the verdict of a host, an endpoint or a server."""
        self.progress.notes.setdefault(subject, []).append(evidence)

    def add_result(self, subject: str, result: Result) -> None:
        """Add the time and the evidence of a subject, from a function of results.py."""
        self.measure(result["measured"])
        for evidence in result["evidence"]:
            self.note(subject, evidence.removeprefix(f"{subject}: "))

    def fail(self, subject: str, reason: str) -> None:
        """Let a subject fail. Its first reason stays."""
        self.progress.failures.setdefault(subject, f"{reason:.{_MAX_SUBJECT_REASON}}")

    def describe_failure(self, subject: str) -> str:
        """Return the reason of a subject that has failed, with its name."""
        return f"{subject}: {self.progress.failures[subject]}"


StepTable = dict[Code, Callable[[RunningPart, Step, Json], Optional[Json]]]
"""The function of each step. It gets the result of the step's task on the host, and raises DrillError."""


def require_exit_zero(subject: str, step: Step, outcome: Json, options: Json) -> None:
    """Raise DrillError unless the command of a step has succeeded. `options` has the secrets to hide."""
    if outcome.get("rc") != 0:
        output = hide_in_output(str(outcome.get("stderr") or outcome.get("msg")), options)
        raise DrillError(f"{subject} failed on {step.host} with status {outcome.get('rc', 'none')}: {output}")


def require_success(result: Json) -> Json:
    """Return the result of a module. Raises DrillError with its message if the module has failed."""
    if result.get("failed"):
        raise DrillError(result_from_failure(result)["failure_reason"])
    return result
