# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Measure the time and memory that the report of 40 drills needs, from the records to the HTML page.

    python -m benchmarks.report

The comparison is a minimal script, which reads the same records and writes them as indented JSON.
"""

from __future__ import annotations

import json
import statistics
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from benchmarks._measure import Cost, Row, main, run
from lab.drill_records import sample_records

GOAL = 1.0  # seconds
DRILLS, RUNS = 40, 5
_REPORT_SCRIPT = """
import sys, time
from pathlib import Path
began = time.perf_counter()
from ansible_collections.custodes.security_dr.plugins.module_utils.drill import chain
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.report import render_html
records = chain.read_records(Path(sys.argv[1]))
Path(sys.argv[2]).write_text(render_html(records, chain.find_problems(records), "2026-12-01"))
print(time.perf_counter() - began)
"""
_BASELINE_SCRIPT = """
import sys, time
from pathlib import Path
began = time.perf_counter()
import json
text = "\\n".join(json.dumps(json.loads(one.read_text()), indent=2) for one in sorted(Path(sys.argv[1]).glob("*.json")))
Path(sys.argv[2]).write_text(text)
print(time.perf_counter() - began)
"""


def measure() -> Iterator[Row]:
    with tempfile.TemporaryDirectory(prefix="custodes-bench-") as name:
        directory = Path(name, "records")
        directory.mkdir()
        for file, record in sample_records(DRILLS):
            (directory / file).write_text(json.dumps(record))
        report_runs, baseline_runs = [], []
        for _turn in range(RUNS):
            report_runs.append(
                run([sys.executable, "-c", _REPORT_SCRIPT, str(directory), str(Path(name, "report.html"))])
            )
            baseline_runs.append(run([sys.executable, "-c", _BASELINE_SCRIPT, str(directory), str(Path(name, "text"))]))
    # Excludes the start of Python, which is the same on both sides.
    seconds, baseline_seconds = (
        statistics.median(float(result.output) for result in side) for side in (report_runs, baseline_runs)
    )
    yield Row(
        f"report of {DRILLS} drills, without the start of Python, beside printing them as JSON",
        seconds,
        "s",
        GOAL,
        ours=Cost(seconds, mib=Cost.of(report_runs).mib),
        theirs=Cost(baseline_seconds, mib=Cost.of(baseline_runs).mib),
    )


if __name__ == "__main__":
    sys.exit(main(measure))
