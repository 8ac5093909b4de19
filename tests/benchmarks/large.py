# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Back up three large nodes to a real S3 server, test the snapshot, and recover three empty nodes from it.

    python -m benchmarks.large [MEBIBYTES]

The collection has its default settings, and the listeners have the http_read_timeout of the role vault_server.
"""

from __future__ import annotations

import argparse
import json
import os
import shutil
import sys
from collections.abc import Iterator
from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.agent import zipapp
from benchmarks._measure import BenchmarkError, Row, main, note, run, vault_version
from benchmarks.recover import allow_long_uploads, reset_cluster, run_playbook
from lab import Lab
from lab.pki import write_private
from lab.playbook import Origin, make_origin
from lab.restored import create_login, node_options
from lab.seed import fill

COPIES = 10
"""The disk space, in sizes of the data: each node has a database and a log, and the snapshot has several copies."""
COPIES_IN_MEMORY = 8
"""Each of the two joining servers needs almost four times the size of the data."""
TIMEOUT = 7200.0
RSS_GOAL = 150.0


def start_origin(lab: Lab) -> Origin:
    """Start three nodes with the default election timeout, because the lab's is too short for this load."""
    origin = make_origin(lab, database=False, wait_voters=True, stabilization="10s")
    allow_long_uploads(origin.cluster)
    for node in origin.cluster.nodes:
        config = json.loads(node.config_file.read_text())
        del config["storage"]["raft"]["performance_multiplier"]
        node.config_file.write_text(json.dumps(config))
    origin.cluster.restart()
    return origin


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
    if os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") < COPIES_IN_MEMORY * mebibytes * 2**20:
        raise BenchmarkError(f"The servers need {COPIES_IN_MEMORY * mebibytes} MiB of memory. Pass a smaller size.")
    note(vault_version())
    origin, store = start_origin(lab), create_store(lab)
    cluster = origin.cluster
    node = {**node_options(lab, cluster, lab.directory / "work"), **create_login(cluster, "custodes-restore-test")}
    del node["restore_timeout"]
    fill(cluster, mebibytes)

    vault = {"url": cluster.leader().address, "ca_cert": str(cluster.ca_file), "token": cluster.root_token}
    backup = {"vault": vault, "destinations": [store]}
    yield from measure_agent(lab, f"backup of {mebibytes} MiB to S3", ["snapshot", "--once"], backup)
    cluster.destroy()

    test = {"stores": [store], "node": node, "canaries": [origin.seed.canary]}
    yield from measure_agent(lab, f"restore test of {mebibytes} MiB from S3", ["restore-test", "--run"], test)

    variables = {"vault_recovery_store": store, "vault_recovery_snapshot": "latest"}
    timing = run_playbook(origin, reset_cluster(lab, origin), timeout=TIMEOUT, **variables)
    yield Row(f"recovery of {mebibytes} MiB from S3, until three nodes return the canaries", timing.canaries, "s")
    yield Row("the same until it has ended", timing.total, "s")
    yield Row("the same, peak memory of the largest process of Ansible", timing.peak_mib, "MiB", RSS_GOAL)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("mebibytes", nargs="?", type=int, default=5120)
    size = parser.parse_args().mebibytes
    with Lab() as servers:
        sys.exit(main(lambda: measure(servers, size)))
