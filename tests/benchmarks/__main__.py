# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run each benchmark in its own process, and print a table of all results.

    python -m benchmarks [NAME ...]     # by default, the rows of HEADLINES; `all` runs every benchmark in full

If a benchmark fails, the others still run. The exit status is 1 after a missed goal or a failure, and 130 after an
interrupt.
"""

from __future__ import annotations

import json
import os
import platform
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path

from benchmarks._measure import HEADER, RESULTS, Row, read_row

DIRECTORY = Path(__file__).parent
HEADLINES = {
    "recover": ["--server=openbao-2.7", "--core=2.19", "--mebibytes=0"],
    "rebuild": ["--repeats=1"],
    "failover": ["--server=openbao", "--case=killed", "--repeats=1"],
    "backup": ["--headline"],
    "fleet": ["--only=ratios"],
}
"""The arguments for the figures in the README, and for the three ratios of a fleet."""
STOP_GRACE_SECONDS = 15.0
"""Time in seconds that an interrupted benchmark is given to stop its servers."""


@dataclass
class Result:
    """The results of one benchmark."""

    name: str
    rows: list[Row] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    failure: str = ""

    @property
    def problems(self) -> list[str]:
        """Return a line for each missed goal, and one for the failure."""
        missed = [f"{self.name}: MISSED: {row.line()}" for row in self.rows if not row.met]
        return missed + ([f"{self.name}: FAILED: {self.failure.strip()}"] if self.failure else [])


def execute(name: str, options: Sequence[str], results: Path) -> Result:
    """Run one benchmark, and print its output. On KeyboardInterrupt, stop it first."""
    print(f"\n+ python -m benchmarks.{name}", *options, flush=True)
    start_time = time.monotonic()
    process = subprocess.Popen(
        [sys.executable, "-m", f"benchmarks.{name}", *options],
        env={**os.environ, RESULTS: str(results)},
        stdin=subprocess.DEVNULL,
        start_new_session=True,
    )
    try:
        code = process.wait()
    except KeyboardInterrupt:
        # The benchmark stops its servers.
        os.killpg(process.pid, signal.SIGINT)
        try:
            process.wait(STOP_GRACE_SECONDS)
        except subprocess.TimeoutExpired:
            os.killpg(process.pid, signal.SIGKILL)
        raise
    result = read(name, results)
    if code not in (0, 1) or (code == 1 and not result.problems) or not (result.rows or result.failure):
        seconds = time.monotonic() - start_time
        result.failure = f"it ended with exit status {code} after {seconds:.0f} s; the reason is in its output above"
    return result


def read(name: str, results: Path) -> Result:
    """Return the recorded results of a benchmark."""
    result = Result(name)
    for line in results.read_text().splitlines() if results.exists() else []:
        recorded = json.loads(line)
        if "row" in recorded:
            result.rows.append(read_row(recorded["row"]))
        elif "note" in recorded:
            result.notes.append(recorded["note"])
        else:
            result.failure = recorded["failure"]
    return result


def format_table(results: Sequence[Result]) -> str:
    """Return a Markdown table of all rows."""
    lines = [HEADER, *(row.cells() for result in results for row in result.rows)]
    widths = [max(len(line[column]) for line in lines) for column in range(len(HEADER))]
    table_lines = [
        "| " + " | ".join(cell.ljust(width) for cell, width in zip(line, widths, strict=True)) + " |" for line in lines
    ]
    return "\n".join([table_lines[0], "|" + "|".join("-" * (width + 2) for width in widths) + "|", *table_lines[1:]])


def describe_conditions(load_before: float) -> str:
    """Return the hardware, the Python version and the load during the measurements."""
    return (
        f"{os.cpu_count()} cores, {platform.system()} {platform.machine()}, Python {platform.python_version()}; load "
        f"average of the last minute {load_before:.1f} before and {os.getloadavg()[0]:.1f} after"
    )


def main(arguments: Sequence[str]) -> int:
    available = sorted(path.stem for path in DIRECTORY.glob("[!_]*.py"))
    names = available if list(arguments) == ["all"] else arguments
    selected = {name: [] for name in names} or HEADLINES
    unknown = [name for name in selected if name not in available]
    if unknown:
        print(f"unknown: {', '.join(unknown)}. The benchmarks are: {', '.join(available)}", file=sys.stderr)
        return 2
    load, results, interrupted = os.getloadavg()[0], [], False
    with tempfile.TemporaryDirectory(prefix="custodes-benchmarks-") as directory:
        for name, options in selected.items():
            try:
                results.append(execute(name, options, Path(directory, f"{name}.json")))
            except KeyboardInterrupt:
                print(f"interrupted in {name}", file=sys.stderr, flush=True)
                interrupted = True
                break
    notes = [text for result in results for text in result.notes]
    print(f"\n{format_table(results)}\n\n{describe_conditions(load)}", *dict.fromkeys(notes), sep="\n")
    problems = [problem for result in results for problem in result.problems]
    rows = [row for result in results for row in result.rows if row.goal is not None]
    print(
        f"{sum(row.met for row in rows)} of {len(rows)} goals met, "
        f"{sum(bool(result.failure) for result in results)} of {len(results)} benchmarks failed",
        *problems,
        sep="\n",
        flush=True,
    )
    if interrupted:
        return 130
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
