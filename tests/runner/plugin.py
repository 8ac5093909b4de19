# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The plugin of pytest that keeps the tests of one step, and records their results for `make test-all`.

The runner passes the options. They are no environment variables, because some tests run pytest themselves.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from .memory import Memory
from .model import Tests


class Selection:
    """Deselect the tests of other steps, and those that have passed before."""

    def __init__(self, name: str, step: Tests, memory: Memory | None) -> None:
        self._name, self._step, self._memory = name, step, memory

    # The hooks of the conftest.py files may still add markers.
    @pytest.hookimpl(trylast=True)
    def pytest_collection_modifyitems(self, config: pytest.Config, items: list[pytest.Item]) -> None:
        tests = [item.nodeid for item in items if self._step.selects(item.nodeid, list_markers(item))]
        kept = set(tests)
        if self._memory:
            kept -= self._memory.find_finished(self._name, tests, is_independent=self._step.is_independent)
        config.hook.pytest_deselected(items=[item for item in items if item.nodeid not in kept])
        items[:] = [item for item in items if item.nodeid in kept]


class Recorder:
    """Record the result of each test when its teardown has ended."""

    def __init__(self, name: str, memory: Memory) -> None:
        self._name, self._memory = name, memory
        self._outcomes: dict[str, set[str]] = {}

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        outcomes = self._outcomes.setdefault(report.nodeid, set())
        # An expected failure is what its test asserts.
        outcomes.add("passed" if report.skipped and hasattr(report, "wasxfail") else report.outcome)
        # A failure counts immediately, because the run may be killed before the teardown ends.
        if report.when == "teardown" or report.failed:
            result = next(one for one in ("failed", "skipped", "passed") if one in outcomes)
            self._memory.record(self._name, report.nodeid, result)


def list_markers(item: pytest.Item) -> set[str]:
    return {marker.name for marker in item.iter_markers()}


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--step", help="run only the tests of this step of runner/declared.py, as LAYER:STEP")
    parser.addoption("--memory", help="leave out the tests that have passed according to this file, and add to it")


def pytest_configure(config: pytest.Config) -> None:
    from .declared import STEPS

    name, path = config.getoption("step"), config.getoption("memory")
    memory = Memory(Path(path)) if path else None
    config.pluginmanager.register(Selection(name, STEPS[name], memory))
    # The workers of xdist send their reports to the main process.
    if memory and not hasattr(config, "workerinput"):
        config.pluginmanager.register(Recorder(name, memory))
