# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare the first run of protect_vault on three nodes with a shell script that works on all nodes in parallel.

    python -m benchmarks.protect --repeats 1

Each side gets a new cluster of OpenBao with a Shamir seal, and an empty store. Neither has key shares, so neither
unseals a restored snapshot. The script assesses nothing, tests no permission of the store, and cannot roll back.
"""

import argparse
import os
import statistics
import sys
import tempfile
import time
from pathlib import Path

from benchmarks._measure import BenchmarkError, Cost, Row, main, note, run
from lab.binaries import server
from lab.sites import BUCKET, KIT_PASSWORD
from lab.total_loss import World, start_world

GOAL, GOAL_OF_REPEAT = 3, 1 / 3
SIZE = 3
SCRIPT = Path(__file__).with_name("protect.sh")


def run_script(world):
    directory = Path(tempfile.mkdtemp(prefix="run-", dir=world.lab.directory))
    (directory / "vault").symlink_to(server().path)
    environment = {
        "PATH": f"{directory}{os.pathsep}{os.environ['PATH']}",
        "HOME": str(directory),
        "no_proxy": "*",
        "NAMES": " ".join(host.name for host in world.hosts),
        "ADDRESSES": " ".join(host.address for host in world.hosts),
        "SSH_CONFIG": str(world.ssh_config),
        "BUCKET": f"{world.s3.endpoint}/{BUCKET}",
        "BUCKET_KEY": f"{world.s3.access_key}:{world.s3.secret_key}",
        "KIT_PASSWORD": KIT_PASSWORD,
        **{name: world.environment[name] for name in ("VAULT_ADDR", "VAULT_CACERT", "VAULT_TOKEN")},
    }
    run(["bash", str(SCRIPT)], environment, name="the shell script protect.sh", timeout=300)


def measure_side(side, runs=1):
    with start_world("openbao", SIZE) as world:
        seconds = []
        for _run in range(runs):
            started = time.monotonic()
            side(world)
            seconds.append(time.monotonic() - started)
        if not world.list_snapshots():
            raise BenchmarkError(f"{side.__name__} has stored no snapshot.")
    return seconds


def measure(repeats):
    ours, again, theirs = [], [], []
    for _repeat in range(repeats):
        theirs += measure_side(run_script)
        first, second = measure_side(World.protect, runs=2)
        ours.append(first)
        again.append(second)
        note(f"protect: {ours[-1]:.1f} s, and {theirs[-1]:.1f} s for the script")
    ratio = statistics.median(one / other for one, other in zip(ours, theirs, strict=True))
    costs = {"ours": Cost(statistics.median(ours)), "theirs": Cost(statistics.median(theirs))}
    yield Row("protect_vault on three nodes, vs a shell script", ratio, "x", GOAL, **costs)
    ratio = statistics.median(one / other for one, other in zip(again, ours, strict=True))
    costs = {"ours": Cost(statistics.median(again)), "theirs": costs["ours"]}
    yield Row("protect_vault without a change, vs its first run", ratio, "x", GOAL_OF_REPEAT, **costs)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--repeats", type=int, default=3)
    parsed = parser.parse_args()
    sys.exit(main(lambda: measure(parsed.repeats)))
