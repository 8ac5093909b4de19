# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Back up a large node to a real S3 server, test the snapshot, and recover three empty nodes from it.

    python -m benchmarks.large [MEBIBYTES]

The collection has its default settings.
"""

from __future__ import annotations

import argparse
import json
import shutil
import sys
from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.agent import zipapp
from benchmarks._filler import grow
from benchmarks._measure import BenchmarkError, Row, main, note, run, vault_version
from benchmarks.recover import RSS_GOAL, reset_cluster, run_playbook
from lab import Lab
from lab.pki import write_private
from lab.playbook import make_origin, take_snapshot
from lab.restored import create_login, node_options

COPIES = 10
"""The disk space, in sizes of the data: each node has a database and an upload, and the snapshot has more copies."""
ENTRY_BYTES = 400_000
SECONDS_GOAL = 300.0
TIMEOUT = 7200.0


def create_store(lab: Lab) -> dict[str, Any]:
    s3 = lab.seaweedfs
    return {
        "type": "s3",
        "bucket": s3.create_bucket("large"),
        "region": s3.region,
        "endpoint_url": s3.endpoint,
        "access_key": s3.access_key,
        "secret_key": s3.secret_key,
        "server_side_encryption": "AES256",
    }


def measure_agent(lab: Lab, label: str, arguments: list[str], config: dict[str, Any]) -> Iterator[Row]:
    agent, file = lab.directory / "custodes", lab.directory / "agent.json"
    state = lab.directory / arguments[0]
    state.mkdir(mode=0o700, exist_ok=True)
    write_private(agent, zipapp.build(sys.executable))
    write_private(file, json.dumps({**config, "state_directory": str(state)}).encode())
    result = run([sys.executable, str(agent), *arguments, f"--config={file}"], timeout=TIMEOUT)
    print(result.output)
    yield Row(label, result.seconds, "s")
    yield Row("the same, peak memory without the server", result.peak_mib, "MiB", RSS_GOAL)


def measure(lab: Lab, mebibytes: int) -> Iterator[Row]:
    if shutil.disk_usage(lab.directory).free < COPIES * mebibytes * 2**20:
        raise BenchmarkError(f"{lab.directory} has less than {COPIES * mebibytes} MiB of free space. Set TMPDIR.")
    note(vault_version())
    origin, store = make_origin(lab, database=False, stabilization="10s"), create_store(lab)
    cluster = origin.cluster
    node = {**node_options(lab, cluster, lab.directory / "work"), **create_login(cluster, "custodes-restore-test")}
    del node["restore_timeout"]
    origin = replace(origin, snapshot=take_snapshot(cluster, cluster.directory / "with-login"))
    grow(origin, mebibytes, ENTRY_BYTES)

    vault = {"url": cluster.leader().address, "ca_cert": str(cluster.ca_file), "token": cluster.root_token}
    backup = {"vault": vault, "destinations": [store]}
    yield from measure_agent(lab, f"backup of {mebibytes} MiB to S3", ["snapshot", "--once"], backup)
    cluster.destroy()

    test = {"stores": [store], "node": node, "canaries": [origin.seed.canary]}
    yield from measure_agent(lab, f"restore test of {mebibytes} MiB from S3", ["restore-test", "--run"], test)

    variables = {"vault_recovery_store": store, "vault_recovery_snapshot": "latest"}
    timing = run_playbook(origin, reset_cluster(lab, origin), timeout=TIMEOUT, **variables)
    yield Row(f"recovery of {mebibytes} MiB from S3, until three nodes return the canaries", timing.canaries, "s")
    yield Row("the same until it has ended", timing.total, "s", SECONDS_GOAL)
    yield Row("the same, peak memory of the largest process of Ansible", timing.peak_mib, "MiB", RSS_GOAL)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("mebibytes", nargs="?", type=int, default=5120)
    size = parser.parse_args().mebibytes
    with Lab() as servers:
        sys.exit(main(lambda: measure(servers, size)))
