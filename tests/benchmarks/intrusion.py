# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Measure the lists of an intrusion against the reading of one secret from the same snapshot.

python -m benchmarks.intrusion [SECRETS]
"""

from __future__ import annotations

import sys
import time
from collections.abc import Iterator

from ansible_collections.custodes.security_dr.plugins.module_utils.vault.intrusion.rows import Period
from benchmarks._measure import BenchmarkError, Row, main, note, ratio
from benchmarks.restored import RUNS, rescue, run_playbook, send
from lab import Lab
from lab.playbook import make_origin, take_snapshot


def measure() -> Iterator[Row]:
    count = int(sys.argv[1]) if sys.argv[1:] else 100_000
    with Lab() as lab:
        origin, directory = make_origin(lab, "many", nodes=1, awskms=False, database=False), lab.directory / "many"
        cluster, paths = origin.cluster, [f"secret/data/many/{number % 100}/{number}" for number in range(count)]
        note(f"writing {count} secrets")
        send(cluster, "POST", paths, 32)
        times = []
        for changed in ([], paths[:100], paths[100:200]):
            send(cluster, "POST", changed)
            # The names of snapshots have whole seconds.
            time.sleep(2)
            times.append(int(time.time()))
            take_snapshot(cluster, directory / "store")
        cluster.stop()
        variables = {"vault_store": {"type": "filesystem", "path": str(directory / "store")}}
        variables |= {
            "vault_key_shares": origin.keys,
            "vault_secrets_node": {"work_directory": str(directory / "work")},
        }
        one = {**variables, "vault_secrets_paths": "secret/many/0/0", "vault_secrets_to": "rescued.json"}
        lists = {**variables, "vault_diff_intrusion": str(Period(times[1] - 1, times[1]))}
        name = "playbooks/diff_vault_snapshots.yml"
        pairs = [(run_playbook(directory, name, lists, 2), rescue(directory, one)) for _number in range(RUNS)]
    if "Still open" not in pairs[0][0].output:
        raise BenchmarkError(pairs[0][0].output)
    yield ratio(f"the lists for {count} secrets vs the reading of one", pairs, 3)
    yield Row("the same, peak memory of the largest process", max(ours.peak_mib for ours, _one in pairs), "MiB", 200)


if __name__ == "__main__":
    sys.exit(main(measure))
