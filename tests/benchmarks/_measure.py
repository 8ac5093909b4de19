# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Measure commands, and report the results of a benchmark as rows of one table."""

from __future__ import annotations

import contextlib
import json
import os
import resource
import signal
import statistics
import subprocess
import sys
import threading
import time
import traceback
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Any

from lab.binaries import vault_binary
from lab.processes import LabError

RESULTS = "BENCHMARK_RESULTS"
"""Environment variable with the file that `python -m benchmarks` reads the results from, one JSON object per line."""
TIMEOUT = 600.0
"""Seconds after which a command is killed."""
OUTPUT_TAIL_LINES = 40
"""Number of output lines to show in the error message for a failed command."""


class BenchmarkError(Exception):
    """A measured command failed or did not end. The message names the command and shows the end of its output."""


@dataclass(frozen=True)
class Cost:
    """Time and memory of a measurement. None means not measured.

    Attributes:
        seconds: wall time.
        cpu: CPU seconds, user and system, including those of child processes.
        mib: resident memory at its peak.
    """

    seconds: float | None = None
    cpu: float | None = None
    mib: float | None = None

    @classmethod
    def of(cls, runs: Sequence[Run]) -> Cost:
        """Return the median times and the highest peak memory of several runs."""
        return cls(
            statistics.median(run.seconds for run in runs),
            statistics.median(run.cpu for run in runs),
            max(run.peak_mib for run in runs) or None,
        )

    def __str__(self) -> str:
        measurements = ((self.seconds, "s"), (self.cpu, "s of CPU"), (self.mib, "MiB"))
        return ", ".join(f"{_format_number(value)} {unit}" for value, unit in measurements if value is not None)


@dataclass(frozen=True)
class Run:
    """Time, memory and output of one run of a command.

    Attributes:
        seconds: wall time.
        cpu: CPU seconds, user and system, including those of child processes.
        peak_mib: resident memory of the process itself at its peak, 0 where it was not measured.
        output: standard output and standard error.
    """

    seconds: float
    cpu: float
    peak_mib: float
    output: str


@dataclass(frozen=True)
class Row:
    """One line of the table.

    Attributes:
        what: the subject and, for a ratio, the alternative that it is compared with.
        value: the result.
        unit: "x" for a ratio, "s", "s of CPU", "MiB" or "MiB/s".
        goal: the limit, None if the value is only informative.
        least: the goal is a lower bound instead of an upper one.
        ours, theirs: the cost with and without the collection, None if not measured.
    """

    what: str
    value: float
    unit: str
    goal: float | None = None
    least: bool = False
    ours: Cost | None = None
    theirs: Cost | None = None

    @property
    def met(self) -> bool:
        """True if the goal is met, or if there is no goal."""
        return self.goal is None or (self.value >= self.goal if self.least else self.value <= self.goal)

    def cells(self) -> list[str]:
        """Return the cells of the row, in the order of HEADER."""
        goal = "" if self.goal is None else f"{'≥' if self.least else '≤'} {self.goal:g} {self.unit}"
        verdict = "" if self.goal is None else "met" if self.met else "MISSED"
        costs = [str(cost) if cost else "" for cost in (self.ours, self.theirs)]
        return [self.what, f"{_format_number(self.value)} {self.unit}", goal, verdict, *costs]

    def line(self) -> str:
        """Return the row as one line of text."""
        what, result, goal, verdict, ours, theirs = self.cells()
        comparison = f" ({ours}{' against ' if theirs else ''}{theirs})" if ours or theirs else ""
        return f"{what}: {result}{f' (goal {goal}: {verdict})' if goal else ''}{comparison}"


HEADER = ["what", "result", "goal", "", "ours", "without the collection"]


def ratio(what: str, pairs: Iterable[tuple[Run, Run]], goal: float | None) -> Row:
    """Return a row with the median ratio of the wall times of alternating runs."""
    pairs = list(pairs)
    value = statistics.median(ours.seconds / theirs.seconds for ours, theirs in pairs)
    return Row(
        what, value, "x", goal, ours=Cost.of([pair[0] for pair in pairs]), theirs=Cost.of([pair[1] for pair in pairs])
    )


def cpu_ratio(row: Row) -> Row:
    """Return a row with the ratio of the CPU times, which depends less on other load. It has no goal."""
    ours, theirs = row.ours, row.theirs
    if ours is None or theirs is None or not ours.cpu or not theirs.cpu:
        raise BenchmarkError(f"{row.what}: no CPU seconds were measured")
    return replace(row, what="the same in CPU", value=ours.cpu / theirs.cpu, goal=None, ours=None, theirs=None)


def run(
    command: Sequence[str], env: Mapping[str, str] | None = None, *, name: str = "", timeout: float = TIMEOUT
) -> Run:
    """Run a command to completion.

    Args:
        command: program and arguments.
        env: variables that are added to the environment.
        name: the name of the command in error messages, by default the command line.
        timeout: seconds after which its process group is killed.

    Raises:
        BenchmarkError: the command failed or timed out.
    """
    name = name or " ".join(command)[:200]
    before, start = resource.getrusage(resource.RUSAGE_CHILDREN), time.perf_counter()
    process = subprocess.Popen(
        command,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        errors="replace",
        env={**os.environ, **(env or {})},
        start_new_session=True,
    )
    peak = [0.0]
    watcher = threading.Thread(target=_track_peak_memory, args=(process, peak))
    watcher.start()
    try:
        output, timed_out = process.communicate(timeout=timeout)[0], False
    except subprocess.TimeoutExpired:
        _kill(process)
        output, timed_out = process.communicate()[0], True
    except BaseException:
        _kill(process)
        raise
    seconds, after = time.perf_counter() - start, resource.getrusage(resource.RUSAGE_CHILDREN)
    watcher.join()
    if timed_out or process.returncode != 0:
        reason = f"was killed after {timeout:g} s" if timed_out else f"ended with exit status {process.returncode}"
        raise BenchmarkError(failure(name, reason, seconds, output))
    cpu = after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
    return Run(seconds, cpu, peak[0], output)


def failure(name: str, how: str, seconds: float, output: str) -> str:
    """Return the error message for a failed command, with its duration and the end of its output."""
    lines = output.splitlines()[-OUTPUT_TAIL_LINES:] or ["(none)"]
    return f"{name} {how} ({seconds:.1f} s). The end of its output:\n" + "".join(f"  {line}\n" for line in lines)


def _kill(process: subprocess.Popen[str]) -> None:
    with contextlib.suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)


def _track_peak_memory(process: subprocess.Popen[str], peak: list[float]) -> None:
    # ru_maxrss of the child is unsuitable: it includes the memory of the parent at the fork.
    while process.poll() is None:
        peak[0] = max(peak[0], read_memory(process.pid, "VmHWM"))
        time.sleep(0.02)


def read_memory(pid: int | None, field: str) -> float:
    """Return a field of /proc/PID/status in MiB, or 0 if the process has ended."""
    with contextlib.suppress(OSError):
        for line in Path(f"/proc/{pid}/status").read_text().splitlines():
            if line.startswith(field):
                return int(line.split()[1]) / 1024
    return 0.0


def note(text: str) -> None:
    """Print a condition of the measurement, and record it for the notes below the table."""
    print(text, flush=True)
    _record({"note": text})


def main(measure: Callable[[], Iterable[Row]]) -> int:
    """Run one benchmark. Print and record each row immediately. Return the exit status.

    If an error occurs, the rows recorded before the error are kept.
    """
    met = True
    try:
        for row in measure():
            print(row.line(), flush=True)
            _record({"row": asdict(row)})
            met = met and row.met
    except KeyboardInterrupt:
        print("interrupted", file=sys.stderr, flush=True)
        return 130
    except Exception as error:  # noqa: BLE001 - the table reports every error
        if not isinstance(error, (BenchmarkError, LabError)):
            traceback.print_exc()
        print(f"FAILED: {error}", file=sys.stderr, flush=True)
        _record({"failure": str(error) or type(error).__name__})
        return 1
    return 0 if met else 1


def _record(result: Mapping[str, Any]) -> None:
    file = os.environ.get(RESULTS)
    if file:
        with Path(file).open("a") as results:
            results.write(json.dumps(result) + "\n")


def vault_version() -> str:
    """Return the product and version of the Vault server that the lab runs."""
    return subprocess.run([vault_binary(), "version"], check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


def read_row(fields: Mapping[str, Any]) -> Row:
    """Return a row from its recorded fields."""
    costs = {side: Cost(**fields[side]) if fields[side] else None for side in ("ours", "theirs")}
    return Row(**{**fields, **costs})


def _format_number(value: float) -> str:
    """Return a number with at least two significant digits."""
    if not value:
        return "0"
    digits = next((digits for digits, threshold in enumerate((99.5, 9.95, 0.0995)) if value >= threshold), 3)
    return f"{value:.{digits}f}"
