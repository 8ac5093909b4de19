# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Recover three nodes from a snapshot with a flood of real AppRole logins, with and without their leases.

python -m benchmarks.flood [LOGINS]
"""

from __future__ import annotations

import argparse
import json
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from dataclasses import asdict, replace
from http.client import HTTPSConnection
from ssl import create_default_context

from benchmarks._measure import BenchmarkError, Row, main, note, read_memory, vault_version
from benchmarks.recover import allow_long_uploads, reset_cluster, run_playbook
from lab import Lab
from lab.playbook import Origin, make_origin, take_snapshot
from lab.processes import wait_for

PATH = "auth/approle/login"
THREADS = 64


def flood(lab: Lab, logins: int) -> Origin:
    """Log in on a single node, which is faster. Return its snapshot, with three other nodes for the recovery."""
    origin = make_origin(lab, nodes=1, database=False, stabilization="10s")
    cluster, body = origin.cluster, json.dumps(asdict(origin.seed.snapshot))
    cluster.client().write("auth/approle/role/snapshot", token_ttl="768h")
    address, context = cluster.addresses[0].removeprefix("https://"), create_default_context(cafile=cluster.ca_file)

    def log_in(first: int) -> None:
        with closing(HTTPSConnection(address, context=context)) as connection:
            for _number in range(first, logins, THREADS):
                connection.request("POST", f"/v1/{PATH}", body)
                response = connection.getresponse()
                answer = response.read()
                if response.status != 200:
                    raise BenchmarkError(f"{PATH} returned {response.status}: {answer!r}")

    with ThreadPoolExecutor(THREADS) as pool:
        list(pool.map(log_in, range(THREADS)))
    snapshot = take_snapshot(cluster, lab.directory / "flooded")
    cluster.destroy()
    target = lab.cluster("target")
    allow_long_uploads(target)
    return replace(origin, snapshot=snapshot, cluster=target, inventory=lab.inventory(target))


def recover(lab: Lab, origin: Origin, case: str, paths: list[str]) -> Iterator[Row]:
    timing = run_playbook(origin, reset_cluster(lab, origin), vault_recovery_drop_leases=paths)
    end_time, leader = time.monotonic(), origin.cluster.leader()

    def has_loaded_leases() -> bool:
        return "lease restore complete" in leader.log_file.read_text().rpartition("restoring leases")[2]

    wait_for("the active node has loaded its leases", has_loaded_leases, 900)
    yield Row(f"{case}, until three nodes return the canaries", timing.canaries, "s")
    yield Row("the same until it has ended and the leases are loaded", timing.total + time.monotonic() - end_time, "s")
    yield Row("the same, memory of the active node without mapped files", read_memory(leader.pid, "RssAnon"), "MiB")
    yield Row("the same, peak memory of the largest process of Ansible", timing.peak_mib, "MiB")


def measure(logins: int) -> Iterator[Row]:
    with Lab() as lab:
        origin = flood(lab, logins)
        note(f"{vault_version()}; the snapshot has {origin.snapshot.stat().st_size / 2**20:.0f} MiB")
        yield from recover(lab, origin, f"recovery with the leases of {logins} logins", [])
        yield from recover(lab, origin, "recovery without these leases", [PATH])


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("logins", nargs="?", type=int, default=250_000)
    sys.exit(main(lambda: measure(parser.parse_args().logins)))
