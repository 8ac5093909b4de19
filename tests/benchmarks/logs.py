# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Measure the catch-up after an outage for each type of output, and the cost of our Fluent Bit configuration.

    python -m benchmarks.logs [LINES]

The cost is compared with a configuration that has one input, one Loki output and Fluent Bit's defaults. The backends
share the machine with Fluent Bit. Both backends of the comparison are simulated. A backlog's row says whether its
backend is simulated; its speed then says nothing about a real server.
"""

from __future__ import annotations

import argparse
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.logs.config import formats
from benchmarks._measure import Cost, Row, main, note
from lab.fluent_bit import WHERE_FROM, fluent_bit_binary
from lab.local_pipeline import LocalPipeline
from lab.log_backends import TYPES, HttpBackend, simulated_types
from lab.log_backlog import DELIVERED, number_lines, run_backlog
from lab.processes import wait_for

RATE, SECONDS = 5000, 30


def measure_cost(directory: Path, *, plain: bool) -> Cost:
    """Return Fluent Bit's CPU time and memory for SECONDS at RATE lines per second."""
    first, second = HttpBackend("loki"), HttpBackend("loki", "127.0.0.2")
    pipeline = LocalPipeline(directory, secondary=second.options["primary"], **first.options)
    if plain:
        sections = {
            "service": {"http_server": "on", "http_listen": "127.0.0.1", "http_port": pipeline.params["metrics_port"]},
            "inputs": [{"name": "tail", "path": str(pipeline.log), "read_from_head": "on"}],
            "outputs": [{"name": "loki", "alias": "primary", "match": "*", "host": "127.0.0.1", "port": first.port}],
        }
        pipeline.config.write_text(formats.render_yaml({**sections, "parsers": [], "filters": []}))
    with ExitStack() as stack:
        for backend in (first, second):
            stack.callback(backend.kill)
            backend.start()
        fluent_bit = stack.enter_context(pipeline).fluent_bit
        start_time, step = time.monotonic(), RATE // 10
        for number in range(0, RATE * SECONDS, step):
            time.sleep(max(0, start_time + number / RATE - time.monotonic()))
            pipeline.append(*number_lines(number, number + step))
        wait_for("all lines", lambda: fluent_bit.count(DELIVERED, "primary") >= RATE * SECONDS)
        return Cost(cpu=fluent_bit.cpu_seconds(), mib=fluent_bit.peak_mib())


def measure(lines: int) -> Iterator[Row]:
    if fluent_bit_binary() is None:
        note(f"The log benchmark was skipped, because Fluent Bit is not installed. {WHERE_FROM}")
        yield Row("logs: skipped", 0, "lines")
        return
    for kind in TYPES:
        with tempfile.TemporaryDirectory(prefix="custodes-logs-") as directory:
            result = run_backlog(kind, Path(directory), lines)
        cost = Cost(result.seconds, mib=result.peak_mib)
        backend = f"{kind} (simulated)" if kind in simulated_types() else kind
        yield Row(f"backlog of {lines} lines, {backend}", lines / result.seconds, "lines/s", ours=cost)
        yield Row(f"backlog, {backend}, lost", result.lost, "lines", 0)
        yield Row(f"backlog, {backend}, duplicated", result.duplicates, "lines", 0)
    with tempfile.TemporaryDirectory(prefix="custodes-logs-") as directory:
        ours, theirs = (measure_cost(Path(directory, str(plain)), plain=plain) for plain in (False, True))
    what = f"Fluent Bit at {RATE} lines/s for {SECONDS} s, CPU vs one output with defaults"
    yield Row(what, (ours.cpu or 0) / (theirs.cpu or 1), "x", ours=ours, theirs=theirs)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("lines", nargs="?", type=int, default=1_000_000, help="size of each backlog")
    sys.exit(main(lambda: measure(parser.parse_args().lines)))
