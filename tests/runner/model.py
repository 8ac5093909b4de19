# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The types that declare a layer: its steps, and the tests that each step selects."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field
from pathlib import Path

from lab.binaries import PRODUCTS, Program, binary, missing_vault
from lab.memory import memory_tmpdir

from .jobs import find_job

ROOT = Path(__file__).resolve().parents[2]


@dataclass(frozen=True, kw_only=True)
class Step:
    """One process of a layer.

    Attributes:
        name: distinguishes the steps of a layer, in messages and in the memory of `make test-all`.
        server: the value of LAB_SERVER, see `lab.binaries.server`. If it is empty, the tests choose.
        env: further environment variables. An empty value removes the variable.
        needs: functions that return what this machine lacks for the step, or "".
    """

    name: str
    server: str = ""
    env: Mapping[str, str] = field(default_factory=dict)
    needs: tuple[Callable[[], str], ...] = ()

    def list_missing(self) -> list[str]:
        """Return what this machine lacks for the step."""
        needs = [*self.needs, missing_vault] if self.server == "vault" else self.needs
        return [missing for find in needs if (missing := find())]

    def build_environment(self) -> dict[str, str]:
        """Return the variables that the step sets. Raises LabError if its server cannot be installed."""
        return {**({"LAB_SERVER": self.server} if self.server else {}), **self.env}

    def build_command(self, job: str) -> list[str]:
        """Return the command line for one job, or for all if `job` is empty. It is empty if the job has no part."""
        raise NotImplementedError


@dataclass(frozen=True, kw_only=True)
class Run(Step):
    """A program that passes or fails as a whole.

    Attributes:
        command: the program and its arguments.
        job: the job that it tests, see `jobs.JOBS`.
    """

    command: tuple[str, ...]
    job: str = "common"

    def build_command(self, job: str) -> list[str]:
        return list(self.command) if job in ("", self.job) else []


@dataclass(frozen=True, kw_only=True)
class Tests(Step):
    """A run of pytest. `plugin.py` keeps only the tests that `selects` accepts.

    Attributes:
        paths: directories, files or single tests, below tests/.
        ignored: directories or files within them that are left out.
        marked: if it is not empty, a test needs one of these markers.
        unmarked: a test with one of these markers is left out.
        program: a version of the server, in place of the lab's default for `server`.
        workers: number of processes. Each one runs whole files, because of their fixtures.
        is_independent: no test relies on an earlier one, so `make test-all` can continue in the middle of a file.
        options: further options of pytest.
    """

    __test__ = False

    paths: tuple[str, ...]
    ignored: tuple[str, ...] = ()
    marked: tuple[str, ...] = ()
    unmarked: tuple[str, ...] = ()
    program: Program | None = None
    workers: int = 1
    is_independent: bool = False
    options: tuple[str, ...] = ("--verbose",)

    def selects(self, test: str, markers: Collection[str]) -> bool:
        """Return whether this step runs the test with this node ID and these markers."""
        other_products = set(PRODUCTS) - {self.server} if self.server else set()
        if any(marker in markers for marker in (*self.unmarked, *other_products)):
            return False
        if self.marked and not any(marker in markers for marker in self.marked):
            return False
        is_ignored = any(_is_within(test, path) for path in self.ignored)
        return not is_ignored and any(_is_within(test, path) for path in self.paths)

    def build_environment(self) -> dict[str, str]:
        environment = {**memory_tmpdir(), **super().build_environment()}
        if self.program:
            environment["VAULT_BIN" if self.server == "vault" else "BAO_BIN"] = str(binary(self.program))
        return environment

    def build_command(self, job: str) -> list[str]:
        paths = [f"tests/{path}" for path in self.paths]
        if job:
            paths = [path for path in self._list_files() if find_job(path) == job]
        if not paths:
            return []
        options = [*self.options, *(f"--ignore=tests/{path}" for path in self.ignored)]
        if self.workers > 1:
            # Without the last option, xdist starts the file with the fewest tests last, and that one can take longest.
            distribution = "load" if self.is_independent else "loadfile"
            options += [f"--numprocesses={self.workers}", f"--dist={distribution}", "--no-loadscope-reorder"]
        return [sys.executable, "-m", "pytest", "-p", "runner.plugin", *options, *paths]

    def _list_files(self) -> list[str]:
        """Return `paths` relative to the checkout, with each directory replaced by its test files."""
        files = []
        for path in self.paths:
            found = sorted((ROOT / "tests" / path).rglob("test_*.py"))
            files += [os.path.relpath(file, ROOT) for file in found] or [f"tests/{path}"]
        return [file for file in files if not any(_is_within(file, path) for path in self.ignored)]


def _is_within(test: str, path: str) -> bool:
    """Return whether a node ID is this path below tests/, or a part of it."""
    prefix = f"tests/{path}"
    return test == prefix or test.startswith((f"{prefix}/", f"{prefix}::", f"{prefix}["))


@dataclass(frozen=True)
class Layer:
    """A group of steps with one row and one log. All steps run, even if one of them fails.

    Attributes:
        is_low_priority: the layer needs only CPU time, so it yields to the layers with servers and timeouts.
        port_ranges: the ranges of ports that its programs take, see `lab.processes`. Each worker of pytest takes one.
    """

    name: str
    steps: list[Step]
    is_low_priority: bool = False
    port_ranges: int = 1

    def count_port_ranges(self) -> int:
        return max([self.port_ranges, *(step.workers for step in self.steps if isinstance(step, Tests))])

    def name_step(self, step: Step) -> str:
        """Return a name for the step that is unique among all layers."""
        return f"{self.name}:{step.name}"


Lane = list[Layer]
"""Layers that run one after the other. The lanes of a command run side by side."""
