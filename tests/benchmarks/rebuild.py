# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare a recovery onto three blank hosts with a shell script that works on all hosts in parallel.

    python -m benchmarks.rebuild --repeats 1 [--script-only]

The lost cluster is OpenBao with a Shamir seal, its own PKI and the default timings. Each side gets new hosts and the
same store, and ends when three voters serve the canary with certificates of that PKI, and a new snapshot is stored.

The script gets its configuration files ready for the new hosts, has the root token, and makes the keys on the
controller. Its backup is `snapshot save` and `curl`. It checks nothing beforehand, cannot resume, and updates no kit.
As in recover.py, the ratio counts the mean wait for the script's first election. The playbook has no such wait.

Neither side can end earlier than 20 seconds after the first leader, because autopilot needs that long to give the
other nodes their votes. Only the playbook installs the backup agents, and saves the new servers' files.
"""

import argparse
import hashlib
import os
import statistics
import sys
import tempfile
import time
from pathlib import Path

from benchmarks._measure import BenchmarkError, Cost, Row, main, note, run
from benchmarks.recover import MEAN_ELECTION_SECONDS, TIMEOUT, parse_election_seconds, print_steps
from lab import handmade
from lab.binaries import server
from lab.sites import BUCKET, check
from lab.total_loss import RECOVER, start_world

GOAL = 1.0
SIZE = 3
SCRIPT = Path(__file__).with_name("rebuild.sh")


def run_playbook(world):
    started = time.time()
    finished = check(world.start(*RECOVER, vault_recovery_takeover=True, **world.answers).finish(TIMEOUT))
    seconds = time.time() - started
    print_steps(finished.record["steps"], started)
    return seconds


def run_script(world):
    directory = Path(tempfile.mkdtemp(prefix="run-", dir=world.lab.directory))
    for host in world.hosts:
        files = {**world.list_server_files(host), handmade.CA: world.ca_file.read_text()}
        for name, text in files.items():
            file = directory / f"{host.name}{name}"
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(text)
    (directory / "vault").symlink_to(server().path)
    environment = {
        "PATH": f"{directory}{os.pathsep}{os.environ['PATH']}",
        "HOME": str(directory),
        "no_proxy": "*",
        "NO_PROXY": "*",
        "NAMES": " ".join(host.name for host in world.hosts),
        "ADDRESSES": " ".join(host.address for host in world.hosts),
        "SSH_CONFIG": str(world.ssh_config),
        "SET_UP": handmade.SET_UP,
        "BUCKET": f"{world.s3.endpoint}/{BUCKET}",
        "BUCKET_KEY": f"{world.s3.access_key}:{world.s3.secret_key}",
        "SNAPSHOT": max(world.list_snapshots()),
        "CHECKSUM": hashlib.sha256(server().path.read_bytes()).hexdigest(),
        "SHARES": " ".join(world.shares),
        "TOKEN": world.token,
    }
    return run(["bash", str(SCRIPT)], environment, name="the shell script rebuild.sh", timeout=TIMEOUT).seconds


def measure_side(world, side):
    """Return the seconds of one side, after the same verification for both."""
    world.reset()
    world.blank(SIZE)
    snapshots = world.list_snapshots()
    seconds = side(world)
    outcome = {
        "voters": len(world.list_voters()) == SIZE,
        "secret": all(world.ask(host, "apps/first").get("value") for host in world.hosts),
        "snapshot": world.list_snapshots() > snapshots,
    }
    if not all(outcome.values()):
        raise BenchmarkError(f"{side.__name__} has not completed the recovery: {outcome}")
    if side is run_playbook:
        return seconds
    election = parse_election_seconds(
        world.run(host, f"journalctl -o cat -u {handmade.SERVICE}") for host in world.hosts
    )
    note(f"rebuild: {side.__name__} took {seconds:.1f} s, with {election:.1f} s for the first election")
    return seconds - election + MEAN_ELECTION_SECONDS


def measure(arguments):
    ours, theirs = [], []
    with start_world("openbao", 1, quick=False) as world:
        world.protect()
        world.s3.s3().upload_file(str(server().path), BUCKET, "script/program")
        world.lose()
        for _repeat in range(arguments.repeats):
            theirs.append(measure_side(world, run_script))
            if not arguments.script_only:
                ours.append(measure_side(world, run_playbook))
    case = f"{server()} from three blank hosts to running backups"
    if arguments.script_only:
        yield Row(f"{case}, with a shell script", statistics.median(theirs), "s")
        return
    ratio = statistics.median(one / other for one, other in zip(ours, theirs, strict=True))
    costs = {"ours": Cost(statistics.median(ours)), "theirs": Cost(statistics.median(theirs))}
    yield Row(f"{case}, vs a shell script", ratio, "x", GOAL, **costs)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--repeats", type=int, default=3)
    parser.add_argument("--script-only", action="store_true")
    parsed = parser.parse_args()
    sys.exit(main(lambda: measure(parsed)))
