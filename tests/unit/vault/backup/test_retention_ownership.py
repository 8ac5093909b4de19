# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that retention deletes only this cluster's snapshots, with a simulated Vault and stores in memory."""

from __future__ import annotations

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.retention import Retention
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.settings import Destination
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.take import Upload
from unit.vault.backup.test_job import DAY, NAME, world  # noqa: F401 - fixture
from unit.vault.backup.world import CLUSTER_ID, LINE, NOW, MemoryStore


@pytest.fixture(autouse=True)
def _confirm_the_time(monkeypatch):
    """These histories skip months. Simulate a store whose clock confirms every time."""
    monkeypatch.setattr(MemoryStore, "clock_offset", 10**9, raising=False)


def prune(store, own_names, min_count=1):
    upload = Upload(Destination(store, retention=Retention(30, min_count)))
    upload.prune(NOW, LINE, own_names)
    assert upload.prune_problem is None
    return upload.pruned


@pytest.mark.parametrize("manifest", [{"none": True}, {"cluster_id": "other"}, {"cluster_id": None}])
def test_foreign_snapshot_stays(manifest):
    store = MemoryStore("a")
    store.add(NOW - 90 * DAY, **manifest)
    store.data["vault-20260422-020000.snap"] = b"cron"
    old = store.add(NOW - 80 * DAY)
    assert prune(store, [store.add(NOW)]) == [old]


def test_previous_cluster_of_this_host_neither_counts_nor_expires():
    store = MemoryStore("a")
    own = [store.add(NOW - days * DAY) for days in (90, 80, 0)]
    others = [store.add(NOW - days * DAY, cluster_id="other") for days in (99, 2, 1)]
    assert prune(store, own + others, min_count=2) == own[:1]


def test_own_snapshot_that_lost_its_manifest_expires():
    store = MemoryStore("a")
    own = [store.add(NOW - 90 * DAY, none=True), store.add(NOW)]
    assert prune(store, own) == own[:1]


def test_age_comes_from_the_manifest():
    store = MemoryStore("a")
    store.add(NOW - 90 * DAY, taken_at=(NOW - DAY).isoformat())
    for name, days in (("old.snap", 40), ("recent.snap", 2)):
        store.data[name] = b"x"
        store.manifests[name] = {"cluster_id": CLUSTER_ID, "taken_at": (NOW - days * DAY).isoformat()}
    assert prune(store, [store.add(NOW)]) == ["old.snap"]


def test_backup_reports_an_old_upload_without_a_manifest(world):  # noqa: F811
    orphan = world.store("a").add(NOW - 90 * DAY, none=True)
    report = world.run(
        destinations=[{"type": "filesystem", "path": "a", "retention": {"max_age_days": 30, "min_count": 1}}]
    )
    assert set(world.store("a").data) == {orphan, NAME}
    assert [orphan in one.text for one in report.remarks] == [True]
