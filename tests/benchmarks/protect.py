# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare the first run of protect_vault on three nodes with that of a commit that sent the code for each call.

    python -m benchmarks.protect --repeats 1

Each side gets a new cluster of OpenBao, an empty store, and a new copy of its collection.
"""

import argparse
import statistics
import sys
import time
from functools import partial

from benchmarks._measure import BenchmarkError, Cost, Row, main, note
from lab.total_loss import start_world
from tools import dist

GOAL = 0.7
SIZE = 3
BASELINE = "32a75d5d"


def measure_side(export):
    with start_world("openbao", SIZE) as world:
        collections = world.home / ".ansible" / "collections"
        # This link leads to the checkout.
        collections.unlink()
        namespace = collections / "ansible_collections" / "custodes"
        namespace.mkdir(parents=True)
        export(namespace / "security_dr")
        started = time.monotonic()
        world.protect()
        seconds = time.monotonic() - started
        if not world.list_snapshots():
            raise BenchmarkError("protect_vault has stored no snapshot.")
    return seconds


def measure(repeats):
    ours, theirs = [], []
    for _repeat in range(repeats):
        theirs.append(measure_side(partial(dist.export_commit, commit=BASELINE)))
        ours.append(measure_side(dist.copy_checkout))
        note(f"protect: {ours[-1]:.1f} s, and {theirs[-1]:.1f} s at {BASELINE}")
    ratio = statistics.median(one / other for one, other in zip(ours, theirs, strict=True))
    costs = {"ours": Cost(statistics.median(ours)), "theirs": Cost(statistics.median(theirs))}
    yield Row(f"protect_vault on three nodes, vs the commit {BASELINE}", ratio, "x", GOAL, **costs)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--repeats", type=int, default=3)
    parsed = parser.parse_args()
    sys.exit(main(lambda: measure(parsed.repeats)))
