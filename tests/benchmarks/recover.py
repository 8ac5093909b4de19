# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare recover-vault.yml on three nodes with a shell script that does the same steps with the vault CLI.

    python -m benchmarks.recover

Both start with running, empty servers. The comparison ends when the canaries are readable at all three nodes. Until
then, the playbook does more than the script (lock, journal, preflight, free space). The playbook's total time also
includes the later steps (redundancy check, recovery record).

A node can miss the change of keys during a restore. The ratio excludes rounds in which this caused a restart of Vault.
Dynamic canaries are disabled, because a Vault built with `-tags minimal` has no database engine.
"""

from __future__ import annotations

import os
import statistics
import sys
import time
from collections.abc import Iterator
from datetime import datetime
from pathlib import Path

from benchmarks._measure import BenchmarkError, Row, Run, failure, main, note, ratio, run, vault_version
from lab import Lab
from lab.binaries import vault_binary
from lab.pki import write_private
from lab.playbook import RESTART, Origin, make_origin

RATIO_GOAL = 1.3
SECONDS_GOAL = 60.0
RUNS, MAX_ROUNDS = 3, 8
TIMEOUT = 300.0
SCRIPT = Path(__file__).with_name("recover.sh")


def run_playbook(origin: Origin, directory: Path) -> tuple[Run, float, bool]:
    """Recover with the playbook.

    Returns: the run until the canaries are readable, the total seconds, and True if Vault was not restarted.
    """
    playbook = origin.playbook(directory, login=origin.seed.recovery, vault_recovery_dynamic_canaries=[])
    start_time, before = time.time(), os.times()
    finished = playbook.run(timeout=TIMEOUT)
    total, after = time.time() - start_time, os.times()
    if finished.rc != 0:
        reason = f"ended with exit status {finished.rc}"
        raise BenchmarkError(failure("recover-vault.yml", reason, total, finished.output))
    steps = {step["name"]: step for step in finished.record["steps"]}
    canary_step = steps["Read the canaries on every node"]
    end_time = datetime.fromisoformat(canary_step["started_at"]).timestamp() + canary_step["seconds"]
    cpu = after.children_user + after.children_system - before.children_user - before.children_system
    return Run(end_time - start_time, cpu, 0.0, finished.output), total, RESTART not in steps


def run_script(origin: Origin, directory: Path) -> Run:
    """Recover with the script. It reads the secret ID from a file."""
    secret_id = directory / "secret-id"
    write_private(secret_id, origin.seed.recovery.secret_id.encode())
    binary = directory / "bin" / "vault"
    binary.parent.mkdir()
    binary.symlink_to(vault_binary())
    nodes = origin.cluster.nodes
    environment = {
        "PATH": f"{binary.parent}{os.pathsep}{os.environ['PATH']}",
        "HOME": str(directory),
        "VAULT_CACERT": str(origin.cluster.ca_file),
        "NODES": " ".join(origin.cluster.addresses),
        "SNAPSHOT": str(origin.snapshot),
        "ROLE_ID": origin.seed.recovery.role_id,
        "SECRET_ID_FILE": str(secret_id),
        "CANARIES": f"{origin.seed.canary} {origin.seed.canary_v1}",
        "STOP": "\n".join(origin.cluster.command(node, "stop") for node in nodes),
        "START": "\n".join(origin.cluster.command(node, "start") for node in nodes),
    }
    return run(["bash", str(SCRIPT)], environment, name="the shell script recover.sh", timeout=TIMEOUT)


def reset_cluster(lab: Lab, origin: Origin, name: str) -> Path:
    """Delete the data of all nodes, start them, and return a private directory."""
    origin.cluster.wipe_and_start()
    directory = lab.directory / name
    directory.mkdir(mode=0o700)
    return directory


def measure() -> Iterator[Row]:
    pairs: list[tuple[Run, Run]] = []
    totals: list[float] = []
    restarts = {"recover-vault.yml": 0}
    with Lab() as lab:
        note(vault_version())
        origin = make_origin(lab, database=False, stabilization="10s")
        while len(pairs) < RUNS and len(totals) < MAX_ROUNDS:
            number = len(totals)
            playbook_run, total, clean = run_playbook(origin, reset_cluster(lab, origin, f"ours-{number}"))
            script_run = run_script(origin, reset_cluster(lab, origin, f"script-{number}"))
            totals.append(total)
            restarts["recover-vault.yml"] += not clean
            if clean:
                pairs.append((playbook_run, script_run))
    for side, count in restarts.items():
        note(
            f"recover: {side} had to restart Vault in {count} of {len(totals)} runs (a node missed the change of keys)"
        )
    label = "recover-vault.yml until it has ended, redundant and recorded"
    yield Row(f"{label}, the slowest of {len(totals)}", max(totals), "s", SECONDS_GOAL)
    yield Row(f"{label}, median", statistics.median(totals), "s")
    if len(pairs) < RUNS:
        raise BenchmarkError(f"only {len(pairs)} of {len(totals)} rounds went without a restart of Vault on both sides")
    label = "recover-vault.yml, 3 nodes, until every node answers the canaries"
    yield ratio(f"{label}, vs a shell script", pairs, RATIO_GOAL)


if __name__ == "__main__":
    sys.exit(main(measure))
