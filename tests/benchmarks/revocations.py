# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Measure how the restore of a CA grows with the number of its revocations.

python -m benchmarks.revocations [FEW [MANY]]
"""

from __future__ import annotations

import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext

from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import NEWEST
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.engines import pki
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.engines.sides import (
    Mounts,
    OpenStorage,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.secrets_compare import (
    THREADS,
    Selection,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.secrets_objects import (
    Cluster,
    Collection,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.single_secrets import Job
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.node_options import NodeOptions
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from benchmarks._measure import BenchmarkError, Row, main, note
from cryptography import x509
from lab import Lab
from lab.playbook import make_origin, take_snapshot
from lab.restored import node_options
from lab.stores import open_store

ALLOWANCE = 1.5
"""The factor by which the time may grow faster than the number of revocations."""


def fill(live: Cluster, mount: str, count: int) -> None:
    """Create a CA with `count` revoked certificates. In the end, it has the default of no ``auto_rebuild``."""

    def revoke_new(_number: int) -> None:
        issued = live.write(f"{mount}/issue/web", {"common_name": "localhost", "ttl": "24h"})
        live.write(f"{mount}/revoke", {"serial_number": issued["serial_number"]})

    live.write(f"sys/mounts/{mount}", {"type": "pki"})
    live.write(f"{mount}/root/generate/internal", {"common_name": "Root", "key_type": "ec", "ttl": "700h"})
    live.write(f"{mount}/roles/web", {"allow_localhost": True, "key_type": "ec"})
    live.write(f"{mount}/config/crl", {"auto_rebuild": True})
    with ThreadPoolExecutor(THREADS) as pool:
        list(pool.map(revoke_new, range(count)))
    live.write(f"{mount}/config/crl", {"auto_rebuild": False})


def time_restore(snapshot: OpenStorage, live: Cluster, mount: str, count: int) -> float:
    """Return the seconds for the comparison and the restore of a CA into an empty mount."""
    source = Collection("pki", f"{mount}/", snapshot.read_mounts()[f"sys/mounts/{mount}"]["uuid"], "pki")
    target = source._replace(path=f"{mount}-empty/")
    live.write(f"sys/mounts/{mount}-empty", {"type": "pki"})
    mounts = Mounts(snapshot, source, live, target)
    started = time.monotonic()
    for result in list(pki.compare(mounts, Selection(["*"]))):
        pki.restore(mounts, result.path.removeprefix(target.path))
    seconds = time.monotonic() - started
    crl = x509.load_pem_x509_crl(mounts.read_live("issuer/default/crl")["crl"].encode())
    if len(crl) != count:
        raise BenchmarkError(f"the restored CRL lists {len(crl)} of {count} revocations")
    return seconds


def measure() -> Iterator[Row]:
    few, many = (*map(int, sys.argv[1:]), *(1000, 10_000)[len(sys.argv) - 1 :])
    with Lab() as lab:
        origin = make_origin(lab, "revocations", nodes=1, awskms=False, database=False)
        cluster, directory = origin.cluster, lab.directory / "revocations"
        client = VaultClient(Connection(cluster.addresses[0], str(cluster.ca_file), proxies={}), origin.root_token)
        note(f"revoking {few} and {many} certificates")
        fill(Cluster(client), "few", few)
        fill(Cluster(client), "many", many)
        store = {"type": "filesystem", "path": str(take_snapshot(cluster, directory / "store").parent)}
        node = node_options(lab, cluster, directory / "work") | {"key_shares": list(origin.keys)}
        job = Job(lambda: nullcontext(client), [open_store(store)], NodeOptions.from_options(node), directory, 0, {})
        with job.open_sides(NEWEST, lambda _snapshot: None) as sides:
            if not isinstance(sides.snapshot, OpenStorage):
                raise BenchmarkError("the restored node does not show its keys")
            short = time_restore(sides.snapshot, sides.live, "few", few)
            yield Row(f"restore of a CA with {few} revocations", short, "s")
            long = time_restore(sides.snapshot, sides.live, "many", many)
    yield Row(f"restore of a CA with {many} revocations", long, "s")
    yield Row(f"the same vs {few} revocations", long / short, "x", ALLOWANCE * many / few)


if __name__ == "__main__":
    sys.exit(main(measure))
