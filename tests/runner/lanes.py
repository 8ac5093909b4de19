# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the steps of a layer, and the lanes of a command side by side."""

from __future__ import annotations

import shlex
import threading
import time
from contextlib import suppress
from dataclasses import dataclass, field
from typing import TextIO

from lab.processes import LabError

from .memory import Memory
from .model import ROOT, Lane, Layer, Step, Tests
from .processes import NICE, Processes, StoppedError
from .results import HEADER, LOGS, Outcome, count_tests, format_progress, format_result, format_total

PROGRESS_SECONDS = 20
_NO_TESTS = 5
"""The exit code of pytest if all tests are deselected."""


@dataclass
class Runner:
    """One run of some layers.

    Attributes:
        job: if it is not empty, only the tests of this job run.
        memory: if there is one, what has passed before does not run again.
        may_skip: a step that cannot run on this machine is skipped. Otherwise it starts, and reports its own error.
    """

    job: str = ""
    memory: Memory | None = None
    may_skip: bool = False
    processes: Processes = field(default_factory=Processes)

    def run_layer(self, layer: Layer, outcome: Outcome, ports: int, log: TextIO | None = None) -> None:
        """Run the steps of a layer, from the port range with this number on. Raises StoppedError.

        With a `log`, the output goes there and into `outcome`, and not to the terminal.
        """
        started = time.monotonic()
        outcome.result = "running"
        steps = self._list_steps(layer)
        skipped = 0
        for step in steps:
            if missing := step.list_missing() if self.may_skip else []:
                skipped += 1
                outcome.counts["skipped"] += 1
                for need in missing:
                    _write(outcome, f"Skipping check {step.name}: {need}", log)
            else:
                self._run_step(layer, step, outcome, ports, log)
        outcome.seconds = time.monotonic() - started
        outcome.result = "failed" if outcome.failures else "skipped" if skipped == len(steps) else "ok"

    def run_lanes(self, lanes: list[Lane], failure_lines: int) -> bool:
        """Run the lanes side by side, and print the result of each layer when it ends. Return True if all passed."""
        started = time.monotonic()
        lanes = [[layer for layer in lane if self._list_steps(layer)] for lane in lanes]
        outcomes = {layer.name: Outcome(layer.name) for lane in lanes for layer in lane}

        def run_lane(lane: Lane, ports: int) -> None:
            with suppress(StoppedError):
                for layer in lane:
                    outcome = outcomes[layer.name]
                    with (ROOT / outcome.log).open("w", encoding="utf-8") as log:
                        self.run_layer(layer, outcome, ports, log)
                    _show(format_result(outcome, failure_lines))

        (ROOT / LOGS).mkdir(parents=True, exist_ok=True)
        _show(f"Running {len(outcomes)} layers. Their output goes to {LOGS}.\n{HEADER}")
        threads, ports = [], 0
        for lane in lanes:
            threads.append(threading.Thread(target=run_lane, args=(lane, ports), daemon=True))
            threads[-1].start()
            ports += max((layer.count_port_ranges() for layer in lane), default=0)
        for thread in threads:
            while thread.is_alive():
                # The pauses grow, so that a slow machine does not print many more lines.
                thread.join(max(PROGRESS_SECONDS, (time.monotonic() - started) / 8))
                if thread.is_alive():
                    _show(format_progress(list(outcomes.values()), time.monotonic() - started))
        _show(format_total(list(outcomes.values()), time.monotonic() - started))
        return not any(outcome.has_failed for outcome in outcomes.values())

    def _list_steps(self, layer: Layer) -> list[Step]:
        return [step for step in layer.steps if step.build_command(self.job)]

    def _run_step(self, layer: Layer, step: Step, outcome: Outcome, ports: int, log: TextIO | None) -> None:
        name, command = layer.name_step(step), step.build_command(self.job)
        is_pytest = isinstance(step, Tests)
        if is_pytest:
            command += [f"--step={name}", *([f"--memory={self.memory.path}"] if self.memory else [])]
        elif self.memory and self.memory.find_finished(name, [""]):
            _write(outcome, f"{name} has passed before", log)
            return
        first_line = len(outcome.output)
        _write(outcome, "+ " + shlex.join(command).replace(f"{ROOT}/", ""), log)
        code = self._execute([*NICE, *command] if log and layer.is_low_priority else command, step, outcome, ports, log)
        output = outcome.output[first_line:]
        outcome.counts += count_tests(output)
        # The memory or the choice of a job can leave no test.
        has_passed = code == 0 or (is_pytest and code == _NO_TESTS and bool(self.memory or self.job))
        if not has_passed:
            _write(outcome, f"exit code {code}: {name}", log)
            outcome.failures.append(outcome.output[first_line:])
        if self.memory and not is_pytest:
            was_skipped = any(line.startswith("Skipping scenario ") for line in output)
            self.memory.record(name, "", "failed" if not has_passed else "skipped" if was_skipped else "passed")

    def _execute(self, command: list[str], step: Step, outcome: Outcome, ports: int, log: TextIO | None) -> int:
        try:
            variables = {"LAB_PORT_RANGE": str(ports), **step.build_environment()}
        except LabError as error:
            _write(outcome, str(error), log)
            return 1
        code, cpu = self.processes.run(command, variables, (lambda line: _write(outcome, line, log)) if log else None)
        outcome.cpu += cpu
        return code


def _write(outcome: Outcome, line: str, log: TextIO | None) -> None:
    outcome.output.append(line)
    print(line, file=log, flush=True)


def _show(text: str) -> None:
    """Print with one write, because several threads print."""
    print(f"{text}\n", end="", flush=True)
