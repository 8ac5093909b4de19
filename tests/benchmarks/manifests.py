# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Count the requests for manifests with the snapshots of a day and of 90 days in a directory.

    python -m benchmarks.manifests

Each run starts without state, like a new leader or a pod. The retention keeps all but the oldest snapshot.
Sizes repeat in both stores, so both need the search for copies of older snapshots.
"""

from __future__ import annotations

import json
import sys
import tempfile
import time
from collections.abc import Iterator
from datetime import datetime, timedelta, timezone
from pathlib import Path
from typing import Any
from unittest.mock import patch

from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.job import run_job
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.fetch import fetch
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.listing import summarize_stores
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import NEWEST
from benchmarks._measure import BenchmarkError, Cost, Row, main, note, vault_version
from lab import Lab
from lab.stores import open_store
from lab.vault import VaultCluster

SIZES = (96, 8640)
LIST = "the list of all"
QUARTER = timedelta(minutes=15)


def back_up(lab: Lab, cluster: VaultCluster, store: dict[str, Any], now: datetime) -> dict[str, Any]:
    """Run a backup, and return its manifest."""
    config = {
        "vault": {"url": cluster.leader().address, "ca_cert": str(cluster.ca_file), "token": cluster.root_token},
        "destinations": [store],
        "state_directory": tempfile.mkdtemp(dir=lab.directory),
    }
    report = run_job(config, {}, now=lambda: now)
    if report.result != "success" or len(report.destinations[0]["pruned"]) != ("retention" in store):
        raise BenchmarkError(f"the backup failed: {report}")
    return dict(report.snapshot or {})


def put_snapshots(directory: Path, count: int, manifest: dict[str, Any], now: datetime) -> None:
    """Store a snapshot for every quarter of an hour, with copies of a real manifest."""
    directory.mkdir(0o700)
    for number in range(1, count + 1):
        taken_at = now - number * QUARTER
        name = f"{manifest['name'].rpartition('-')[0]}-{taken_at:%Y%m%dT%H%M%SZ}.snap"
        fields = {"name": name, "taken_at": taken_at.isoformat(), "sha256": f"{number:064x}"}
        (directory / name).write_bytes(b"x" * (1 + number % 50))
        (directory / f"{name}.json").write_text(json.dumps({**manifest, **fields}))


def measure_size(lab: Lab, cluster: VaultCluster, count: int) -> Iterator[tuple[str, int, Cost]]:
    """Yield the number of requests for manifests, and the cost, of a backup, of ``latest`` and of a full list."""
    directory, now = lab.directory / f"snapshots-{count}", datetime.now(timezone.utc).replace(microsecond=0)
    options = {"type": "filesystem", "path": str(directory)}
    put_snapshots(directory, count, back_up(lab, cluster, {**options, "path": f"{directory}-first"}, now), now)
    store, retention = open_store(options), {"max_age_days": (count - 0.5) / 96, "min_count": 7}
    for title, step in (
        ("a backup", lambda: back_up(lab, cluster, {**options, "retention": retention}, now)),
        ("latest", lambda: fetch([store], NEWEST, lab.directory / f"{count}.snap", 3, now)),
        (LIST, lambda: summarize_stores([store], count, now)),
    ):
        with patch.object(type(store), "read_manifest", autospec=True, side_effect=type(store).read_manifest) as read:
            start, cpu = time.perf_counter(), time.process_time()
            step()
            yield title, read.call_count, Cost(time.perf_counter() - start, time.process_time() - cpu)


def measure() -> Iterator[Row]:
    with Lab() as lab:
        note(vault_version())
        cluster = lab.cluster(nodes=1)
        cluster.initialize()
        small, large = (list(measure_size(lab, cluster, count)) for count in SIZES)
    for (title, few, small_cost), (_title, many, cost) in zip(small, large, strict=True):
        yield Row(f"manifests for {title}, {SIZES[0]} snapshots", few, "requests", ours=small_cost)
        goal = few + SIZES[1] - SIZES[0] if title == LIST else few
        yield Row(f"manifests for {title}, {SIZES[1]} snapshots", many, "requests", goal, ours=cost)


if __name__ == "__main__":
    sys.exit(main(measure))
