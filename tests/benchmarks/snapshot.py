# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare the speed of vault_raft_snapshot with curl to /dev/null, and measure its memory.

    python -m benchmarks.snapshot [MEBIBYTES]

curl only downloads. The module also finds the leader, verifies the snapshot and writes it to disk. Its time includes
the start of Python.
"""

from __future__ import annotations

import argparse
import json
import sys
from collections.abc import Iterator
from pathlib import Path

from benchmarks._measure import BenchmarkError, Row, Run, cpu_ratio, main, note, ratio, run, vault_version
from lab import Lab
from lab.seed import fill, seed
from lab.vault import VaultCluster

RATIO_GOAL = 1.15
RSS_GOAL = 96.0
SMALL_MIB = 64
RUNS = 3
MODULE = "ansible_collections.custodes.security_dr.plugins.modules.vault_raft_snapshot"


def run_module(cluster: VaultCluster, directory: Path) -> Run:
    """Take a snapshot with the module, started like Ansible does on a host."""
    arguments = directory / "arguments.json"
    arguments.touch(mode=0o600)
    options = {
        "url": cluster.leader().address,
        "ca_cert": str(cluster.ca_file),
        "token": cluster.root_token,
        "dest": str(directory / "vault.snap"),
    }
    arguments.write_text(json.dumps({"ANSIBLE_MODULE_ARGS": options}))
    result = run([sys.executable, "-m", MODULE, str(arguments)])
    if not json.loads(result.output)["verified"]:
        raise BenchmarkError(f"the snapshot was not verified: {result.output}")
    return result


def run_curl(cluster: VaultCluster, directory: Path) -> Run:
    """Download a snapshot with curl. The token is in a file, so it is not in the process list."""
    header = directory / "header"
    header.touch(mode=0o600)
    header.write_text(f"X-Vault-Token: {cluster.root_token}\n")
    url = f"{cluster.leader().address}/v1/sys/storage/raft/snapshot"
    return run(["curl", "-sSf", "--cacert", str(cluster.ca_file), "-H", f"@{header}", "-o", "/dev/null", url])


def compare(cluster: VaultCluster, directory: Path) -> list[tuple[Run, Run]]:
    """Run both alternately."""
    return [(run_module(cluster, directory), run_curl(cluster, directory)) for _unused in range(RUNS)]


def measure(mebibytes: int) -> Iterator[Row]:
    with Lab() as lab:
        note(vault_version())
        cluster = lab.cluster(nodes=1)
        cluster.initialize()
        seed(cluster)
        fill(cluster, SMALL_MIB)
        small = compare(cluster, lab.directory)
        fill(cluster, mebibytes)
        large = compare(cluster, lab.directory)
    row = ratio(f"vault_raft_snapshot of {mebibytes} MiB, verified, vs curl to /dev/null", large, RATIO_GOAL)
    yield row
    yield cpu_ratio(row)
    peak = max(run.peak_mib for run, _curl in [*small, *large])
    yield Row(f"vault_raft_snapshot, peak memory at {SMALL_MIB} and {mebibytes} MiB", peak, "MiB", RSS_GOAL)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("mebibytes", nargs="?", type=int, default=512)
    sys.exit(main(lambda: measure(parser.parse_args().mebibytes)))
