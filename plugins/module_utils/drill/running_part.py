# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The part of a drill that is running: its settings, its state in the journal, and the modules that it calls."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

from ..base.errors import DrillError
from .part import Result, merge, result_from_failure
from .procedure import Progress
from .settings import Json, Settings

RunModule = Callable[[str, Json, bool], Json]
"""Run a module of the collection on the controller, with its options and optionally in check mode."""


@dataclass
class RunningPart:
    """The input of a step. The step changes `progress` and `result`, and both are saved even if it fails."""

    name: str
    settings: Settings
    progress: Progress
    result: Result
    run_module: RunModule
    clock: Callable[[], float] = time.time
    sleep: Callable[[float], None] = time.sleep

    def attempt(self, module: str, *, check_mode: bool = False, **options: Any) -> Json:
        """Return the result of a module, even if it fails."""
        return self.run_module(module, options, check_mode)

    def call(self, module: str, **options: Any) -> Json:
        """Return the result of a module. Raises DrillError if it fails."""
        return require_success(self.attempt(module, **options))

    def record(self, values: Mapping[str, Any]) -> None:
        """Add values to the result of the part."""
        self.result = merge(self.result, values)


def require_success(result: Json) -> Json:
    """Return the result of a module. Raises DrillError with its message if the module has failed."""
    if result.get("failed"):
        raise DrillError(result_from_failure(result)["failure_reason"])
    return result
