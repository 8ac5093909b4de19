# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Measure the account of a period against a plain export from OpenSearch, and its memory with ten times the lines.

    python -m benchmarks.account [LINES] [--repeats N] [--only time|memory]

The local copy is generated. The backend of the memory rows is simulated, so their times say nothing about a server.

The account parses and hashes each line twice: in the local copy, and from the backend. The export parses it once.
The server collects the next page meanwhile, so the ratio rises if no core is free for the server.
"""

from __future__ import annotations

import argparse
import json
import sys
import tempfile
import time
import uuid
from collections.abc import Iterator
from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.logs.account.period import SECOND
from benchmarks._account import CASES, Lines, make_document, write_local_copy
from benchmarks._measure import BenchmarkError, Cost, Row, Run, main, note, ratio, run
from lab.processes import LabError
from lab.search import SearchServer, distribution

MAX_RATIO, MAX_REFILL_RATIO, MAX_MIB = 1.5, 2.5, 150
MAX_GROWTH = 1.02
"""The peaks of two equal runs differ by up to 2 %."""
BULK_LINES = 10_000
TIMEOUT = 3600


def run_side(side: str, directory: Path, lines: Lines, case: str, url: str = "") -> Run:
    """Run the account or the export, and check its result. Raises BenchmarkError."""
    arguments = [side, str(directory), str(lines.total), str(lines.end), case, url]
    result = run([sys.executable, "-m", "benchmarks._account", *arguments], timeout=TIMEOUT)
    missing = len(lines.list_missing(case))
    expected = {"arrived": lines.total - missing}
    if side != "export":
        expected["missing"] = missing
    actual = json.loads(result.output.splitlines()[-1])
    if any(actual[name] != count for name, count in expected.items()):
        raise BenchmarkError(f"The {side} has returned {result.output:.500} instead of {expected}.")
    return result


def load(server: SearchServer, lines: Lines, case: str) -> None:
    """Create the index `case` with the default mapping, and without the missing lines."""
    missing = lines.list_missing(case)
    for first in range(0, lines.total, BULK_LINES):
        rows = []
        for number in range(first, min(first + BULK_LINES, lines.total)):
            if number not in missing:
                rows.append(json.dumps({"create": {"_id": str(uuid.uuid4())}}))
                rows.append(json.dumps(make_document(lines, number)))
        response = server.request("POST", f"/{case}/_bulk?filter_path=errors", "\n".join(rows) + "\n")
        if response["errors"]:
            raise BenchmarkError(f"OpenSearch has refused lines for the index {case}.")
    server.request("POST", f"/{case}/_flush")
    server.request("POST", f"/{case}/_refresh")


def measure_time(lines: Lines, repeats: int) -> Iterator[Row]:
    try:
        distribution("opensearch")
    except LabError as error:
        note(f"The account's comparison with an export was skipped, because OpenSearch is unavailable. {error}")
        yield Row("account vs export: skipped", 0, "lines")
        return
    with tempfile.TemporaryDirectory(prefix="custodes-account-") as name:
        directory = Path(name)
        write_local_copy(directory, lines)
        (directory / "server").mkdir()
        server = SearchServer(directory / "server")
        try:
            server.start()
            for case in CASES:
                yield from measure_case(server, directory, lines, case, repeats)
        finally:
            server.kill()


def measure_case(server: SearchServer, directory: Path, lines: Lines, case: str, repeats: int) -> Iterator[Row]:
    load(server, lines, case)
    # The first search warms the server's caches, which would favor the side that runs second.
    run_side("export", directory, lines, case, server.url)
    pairs = []
    for _repeat in range(repeats):
        ours = run_side("account", directory, lines, case, server.url)
        theirs = run_side("export", directory, lines, case, server.url)
        pairs.append((ours, theirs))
    what = f"account of {lines.total} lines, {CASES[case]}"
    yield ratio(f"{what}, vs an export from OpenSearch", pairs, MAX_RATIO)
    yield Row(f"{what}, memory", max(ours.peak_mib for ours, _theirs in pairs), "MiB", MAX_MIB)
    if case == "gaps":
        pairs = [(run_side("refill", directory, lines, case, server.url), theirs) for _ours, theirs in pairs]
        yield ratio(f"{what}, with a refill and its check, vs an export", pairs, MAX_REFILL_RATIO)
    server.request("DELETE", f"/{case}")


def measure_memory(lines: Lines) -> Iterator[Row]:
    peaks = []
    for generated in (lines, lines._replace(total=10 * lines.total)):
        with tempfile.TemporaryDirectory(prefix="custodes-account-") as name:
            write_local_copy(Path(name), generated)
            result = run_side("account", Path(name), generated, "scattered")
        peaks.append(result.peak_mib)
        what = f"account of {generated.total} lines, simulated backend, memory"
        yield Row(what, result.peak_mib, "MiB", MAX_MIB, ours=Cost.of([result]))
    yield Row("account, memory with ten times the lines", peaks[1] / peaks[0], "x", MAX_GROWTH)


def measure(options: argparse.Namespace) -> Iterator[Row]:
    lines = Lines(options.lines, int(time.time()) * SECOND)
    if options.only != "memory":
        yield from measure_time(lines, options.repeats)
    if options.only != "time":
        yield from measure_memory(lines)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("lines", nargs="?", type=int, default=1_000_000, help="lines in the period")
    parser.add_argument("--repeats", type=int, default=3, help="pairs of runs for each case")
    parser.add_argument("--only", choices=("time", "memory"), help="measure only these rows")
    sys.exit(main(lambda: measure(parser.parse_args())))
