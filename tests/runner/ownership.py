# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Fail if a test, a Molecule scenario or a row of the matrix belongs to none of the three commands.

    python -m runner.ownership

It collects all tests, and asks the steps of the commands, with the function that selects the tests in a real run.
"""

from __future__ import annotations

import io
import shlex
import sys
from collections.abc import Collection, Iterable, Mapping
from contextlib import redirect_stdout

import pytest
from matrix.rows import ROWS, Row

from .declared import COMMANDS
from .model import ROOT, Run, Step, Tests
from .plugin import list_markers


def find_orphans(
    steps: Iterable[Step], tests: Mapping[str, Collection[str]], scenarios: Iterable[str], rows: Mapping[str, Row]
) -> list[str]:
    """Return the tests, scenarios and rows that none of the steps runs. `tests` has the markers by node ID."""
    steps = list(steps)
    selections = [step for step in steps if isinstance(step, Tests)]
    commands = [list(step.command) for step in steps if isinstance(step, Run)]
    run_rows = _list_arguments(commands, "-m", "matrix")
    for name in run_rows:
        row_commands = [shlex.split(line) for line in rows[name].steps.values()]
        commands += row_commands
        # A command with options might leave some tests out, so it does not count.
        plain = [command for command in row_commands if not any(word.startswith("-") for word in command)]
        paths = [path.removeprefix("tests/") for program, *paths in plain if program == "pytest" for path in paths]
        selections.append(Tests(name=name, paths=tuple(paths), server=rows[name].server))
    run_scenarios = _list_arguments(commands, "-m", "lab.molecule", "test")
    return [
        *(test for test, markers in tests.items() if not any(one.selects(test, markers) for one in selections)),
        *(f"the Molecule scenario {name}" for name in scenarios if name not in run_scenarios),
        *(f"the row {name} of the matrix" for name in rows if name not in run_rows),
    ]


def _list_arguments(commands: list[list[str]], *start: str) -> list[str]:
    """Return the further arguments of the commands whose arguments begin with `start`."""
    end = len(start) + 1
    return [argument for command in commands if tuple(command[1:end]) == start for argument in command[end:]]


class _Collector:
    def __init__(self) -> None:
        self.tests: dict[str, set[str]] = {}

    def pytest_collection_finish(self, session: pytest.Session) -> None:
        self.tests = {item.nodeid: list_markers(item) for item in session.items}


def main() -> int:
    collector = _Collector()
    with redirect_stdout(io.StringIO()) as output:
        code = pytest.main(["--collect-only", "-qq", "--disable-warnings", str(ROOT / "tests")], plugins=[collector])
    if code:
        print(output.getvalue())
        return code
    steps = [step for lanes in COMMANDS.values() for lane in lanes for layer in lane for step in layer.steps]
    scenarios = sorted(path.parent.name for path in ROOT.glob("molecule/*/molecule.yml"))
    if orphans := find_orphans(steps, collector.tests, scenarios, ROWS):
        print("No command runs these. Add them to a layer in tests/runner/declared.py:", *orphans, sep="\n  ")
        return 1
    print(f"The commands run all {len(collector.tests)} tests, {len(scenarios)} scenarios and {len(ROWS)} rows.")
    return 0


if __name__ == "__main__":
    sys.exit(main())
