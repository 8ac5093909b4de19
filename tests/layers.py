# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the layers of a command side by side, or the named layers in sequence. runner/declared.py declares them.

    python tests/layers.py lint                       # one layer, with its output unchanged
    python tests/layers.py hosts:drills               # one step of a layer
    python tests/layers.py --make ci                  # the layers of `make ci`, with a row and a log for each
    python tests/layers.py --make test-all --job pki  # only the tests of one job

A row has the wall time and the CPU time of its layer. With --make, a step that cannot run on this machine is skipped,
and the last lines say what it needs.

The exit code is 0 when every layer passed or was skipped, 1 when one failed, 130 when interrupted.
"""

from __future__ import annotations

import argparse
import os
import signal
import sys
from collections import Counter
from dataclasses import replace

from runner.declared import COMMANDS, LAYERS, STEPS
from runner.jobs import JOBS
from runner.lanes import Runner
from runner.memory import Memory, hash_tree
from runner.model import ROOT
from runner.results import Outcome

QUICK_FAILURE_LINES, FAILURE_LINES = 50, 600
"""Lines that `make test` and the other commands show of a failed step. A CI server may not keep the logs."""


def run_named(runner: Runner, names: list[str]) -> bool:
    """Run the layers or steps in this order until one fails. Return True if all passed."""
    for name in names:
        layer = LAYERS[name.partition(":")[0]]
        if name in STEPS:
            layer = replace(layer, steps=[STEPS[name]])
        outcome = Outcome(layer.name)
        runner.run_layer(layer, outcome, int(os.environ.get("LAB_PORT_RANGE", "10")))
        if outcome.has_failed:
            return False
    return True


def run_all(runner: Runner) -> bool:
    """Run what has not yet passed of `make test-all` on this tree. Return True if all passed."""
    # Its imports would delay the other commands.
    from tools.checkout import files

    runner.memory = memory = Memory(ROOT / "build" / "test-all" / f"{hash_tree(ROOT, files(), os.environ)}.jsonl")
    print(f"The results of this tree are kept in {memory.path.relative_to(ROOT)}. Delete it to run all again.")
    passed = runner.run_lanes(COMMANDS["test-all"], FAILURE_LINES)
    counts = Counter(memory.read().values())
    print(
        "On this tree, with the earlier runs:",
        ", ".join(f"{counts[one]} {one}" for one in ("passed", "skipped", "failed")),
    )
    return passed


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    chosen = parser.add_mutually_exclusive_group(required=True)
    chosen.add_argument("names", nargs="*", default=[], metavar="LAYER[:STEP]", help=", ".join(LAYERS))
    chosen.add_argument("--make", choices=COMMANDS, help="run the layers of this command")
    parser.add_argument("--job", choices=JOBS, default="", help="run only the tests of this job")
    options = parser.parse_args()
    if unknown := [name for name in options.names if name not in LAYERS and name not in STEPS]:
        parser.error(f"unknown layer: {', '.join(unknown)}. The layers and their steps are: {' '.join(STEPS)}")
    # CI stops a job with SIGTERM, which has to work like Ctrl-C. A background job of a shell ignores SIGINT, and its
    # children would inherit that. Tests could then not be interrupted, and would not stop their servers.
    for number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(number, signal.default_int_handler)
    runner = Runner(job=options.job, may_skip=bool(options.make))
    try:
        if options.make == "test-all":
            passed = run_all(runner)
        elif options.make:
            failure_lines = QUICK_FAILURE_LINES if options.make == "test" else FAILURE_LINES
            passed = runner.run_lanes(COMMANDS[options.make], failure_lines)
        else:
            passed = run_named(runner, options.names)
    except KeyboardInterrupt:
        print("\nstopping all layers ...", file=sys.stderr, flush=True)
        runner.processes.stop()
        return 130
    return 0 if passed else 1


if __name__ == "__main__":
    sys.exit(main())
