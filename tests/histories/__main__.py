# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Play the regression histories and then the generated ones, several at a time."""

import argparse
import multiprocessing
import os
import sys
import time
from concurrent.futures import ProcessPoolExecutor, as_completed

from .generator import LENGTH, REGRESSIONS, generate, parse, shrink


def take_ports(ranges):
    os.environ["LAB_PORT_RANGE"] = str(ranges.get())


def judge(history, runs):
    """Print the result, and return whether the history has passed."""
    # The lab reads its range of ports when it is imported.
    from .play import play

    started = time.monotonic()
    violation = play(history)
    result = "FAILED" if violation else "ok"
    print(f"{result:6} {time.monotonic() - started:4.0f} s  {history}\n{violation}".strip(), flush=True)
    if violation:
        rule = violation.partition(":")[0]
        shortest = shrink(history, lambda shorter: play(shorter).startswith(rule), runs)
        print(f'The shortest known history that violates "{rule}": python -m histories --only "{shortest}"', flush=True)
    return not violation


def main():
    parser = argparse.ArgumentParser(prog="histories", description=__doc__)
    parser.add_argument("--only", help="names of regression histories, or texts of histories, separated by commas")
    parser.add_argument("--part", help="play only a part of the generated histories, such as 1/4 for the first quarter")
    parser.add_argument("--seed", default=os.environ.get("SEED") or "1")
    parser.add_argument("--shrink", type=int, default=LENGTH, help="the most runs that shorten a failed history")
    parser.add_argument("--jobs", type=int, default=5, choices=range(1, 9))
    options = parser.parse_args()
    if options.only:
        names = options.only.split(",")
    elif options.part:
        part, parts = map(int, options.part.split("/"))
        names = list(generate(options.seed))[part - 1 :: parts]
    else:
        names = [*REGRESSIONS, *generate(options.seed)]
    histories = [REGRESSIONS.get(name.strip(), name) for name in names]
    try:
        for history in histories:
            parse(history)
    except ValueError as error:
        parser.error(str(error))
    print(f"{len(histories)} histories, seed {options.seed}. S3 and the agent's clock step are simulated.", flush=True)
    # Another start method cannot import the functions of a package's __main__.
    context = multiprocessing.get_context("fork")
    started, ranges = time.monotonic(), context.SimpleQueue()
    for number in range(options.jobs):
        ranges.put(int(os.environ.get("LAB_PORT_RANGE", "0")) + number)
    with ProcessPoolExecutor(options.jobs, context, initializer=take_ports, initargs=(ranges,)) as pool:
        jobs = [pool.submit(judge, history, options.shrink) for history in histories]
        passed = sum(job.result() for job in as_completed(jobs))
    print(f"{passed} of {len(histories)} histories passed in {time.monotonic() - started:.0f} s.")
    return int(passed < len(histories))


if __name__ == "__main__":
    sys.exit(main())
