# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Measure the proof of an upgrade against one restore test.

python -m benchmarks.proof [SECRETS]
"""

from __future__ import annotations

import sys
import time
from collections.abc import Iterator

from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof import restore_test
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.node_options import NodeOptions
from benchmarks._measure import BenchmarkError, Row, main, note
from benchmarks.restored import send
from lab import Lab
from lab.playbook import make_origin, take_snapshot
from lab.proof import read_configs, run_proof
from lab.restored import node_options
from lab.stores import open_store


def measure() -> Iterator[Row]:
    """Both programs are the same one, and the seal is Shamir."""
    count = int(sys.argv[1]) if sys.argv[1:] else 10_000
    with Lab() as lab:
        origin = make_origin(lab, "many", nodes=1, database=False, awskms=False)
        cluster, directory = origin.cluster, lab.directory / "many"
        note(f"writing {count} secrets")
        send(cluster, "POST", [f"secret/data/many/{number % 100}/{number}" for number in range(count)], 32)
        store = {"type": "filesystem", "path": str(take_snapshot(cluster, directory / "store").parent)}
        request = {"key_shares": origin.keys, "configs": read_configs(cluster)}
        cluster.stop()
        node = NodeOptions(**node_options(lab, cluster, directory / "work"), key_shares=origin.keys)
        settings = restore_test.Settings([open_store(store)], node, [origin.seed.canary], 50, directory / "state", None)
        started = time.monotonic()
        problem = restore_test.run(settings, {})["problem"]
        test_seconds = time.monotonic() - started
        record = run_proof(lab, cluster, store, directory, new_program=node.vault_binary, **request)[0]
        proof_seconds = time.monotonic() - started - test_seconds
        if problem or record["upgrade"]["verdict"] != "safe":
            raise BenchmarkError(problem or str(record["upgrade"]))
    note(f"proof: {proof_seconds:.1f} s, restore test: {test_seconds:.1f} s")
    yield Row(f"proof of an upgrade with {count} secrets vs one restore test", proof_seconds / test_seconds, "x", 2.5)


if __name__ == "__main__":
    sys.exit(main(measure))
