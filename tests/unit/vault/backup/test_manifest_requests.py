# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Count the requests for manifests in small and large stores, with a simulated Vault and stores in memory."""

from __future__ import annotations

import shutil
from datetime import timedelta

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import pruning
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.retention import Retention
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.copies import list_store
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.fetch import fetch
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.generations import (
    MAX_READ,
    estimate_generations,
    read_generations,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import NEWEST
from hypothesis import given
from hypothesis import strategies as st
from lab import archives
from unit.vault.backup.test_job import DAY, serve, world  # noqa: F401 - fixture
from unit.vault.backup.world import LINE, NOW, MemoryStore

QUARTER = timedelta(minutes=15)
TIERS = {"max_age_days": 1, "min_count": 7, "hourly": 24, "daily": 7}


class CountingStore(MemoryStore):
    def __init__(self, count=0, **manifest):
        super().__init__("a")
        self.reads = []
        self.names = [self.add(NOW - (number + 1) * QUARTER, **manifest) for number in range(count)]

    def read_manifest(self, name):
        self.reads.append(name)
        return super().read_manifest(name)


def select(store, own_names=(), now=NOW, **rule):
    entries = store.list_snapshots()
    found = pruning.select_expired(store, entries, now, Retention(**rule), LINE, own_names, lambda *_: None)
    return {entry.name for entry in found}


@pytest.mark.parametrize(
    ("rule", "manifest"),
    [
        (None, {}),
        ({"max_age_days": 91, "min_count": 7, "keep_key_generations": True}, {}),
        (TIERS, {}),
        (TIERS, {"cluster_id": "before the reinitialization"}),
    ],
)
def test_a_host_without_state_reads_no_more_in_a_larger_store(world, tmp_path, rule, manifest):  # noqa: F811
    serve(world.vault, archives.archive(archives.members(archives.encode_entry("core/recovery-key", b"A"))))
    passport = world.run().snapshot["passport"]
    counts = []
    for size in (864, 8640):
        shutil.rmtree(tmp_path / "state")
        store = world.stores["a"] = CountingStore(size, passport=passport, key_counts={}, index=0, **manifest)
        report = world.run(destinations=[{"type": "filesystem", "path": "a", "retention": rule}])
        assert report.result == "success"
        assert bool(report.destinations[0]["pruned"]) == (rule is TIERS and not manifest)
        backup = len(store.reads)
        assert fetch([store], NEWEST, tmp_path, 3, NOW).copy.entry.name == report.snapshot["name"]
        counts.append((backup, len(store.reads) - backup))
    (small, small_latest), (large, large_latest) = counts
    # The order of a backlog changes with each run, and with it the hits in the cache of 64 manifests.
    assert large <= small + (64 if rule is TIERS else 0)
    assert large < (800 if rule is TIERS else 45)
    assert large_latest == small_latest


def test_a_cluster_that_shares_the_store_does_not_stop_the_retention():
    store = CountingStore(600)
    for name in store.names:
        other = name.replace("prod", "test")
        store.data[other], store.manifests[other] = b"x", {**store.manifests[name], "name": other, "cluster_id": "b"}
    expired = select(store, store.names[:1], max_age_days=0, min_count=1, hourly=140)
    assert expired == set(store.names) - set(store.names[:560:4])


def test_later_runs_delete_a_backlog_behind_snapshots_that_must_stay():
    store = CountingStore(700)
    for name in store.names[1:101]:
        store.manifests[name]["cluster_id"] = "other"
    for number in range(200):
        for name in select(store, store.names[:1], NOW + number * QUARTER, max_age_days=0, min_count=1):
            store.delete(name)
        if len(store.data) == 101:
            break
    assert set(store.data) == set(store.names[:101])


def test_keeps_what_a_rule_might_need_behind_many_flagged_snapshots():
    store = CountingStore(300, flagged="lost data")
    valid = [store.add(NOW - days * DAY) for days in (0, 5, 6)]
    expired = select(store, valid[:1], max_age_days=0, min_count=3)
    assert expired
    assert not expired & set(valid)


@given(st.text("ABC", min_size=1, max_size=40), st.sets(st.integers(0, 39)))
def test_the_last_snapshot_of_each_generation_stays(keys, own):
    store = CountingStore(len(keys))
    for name, key in zip(store.names, keys, strict=True):
        store.manifests[name]["passport"] = {"key_generation": key}
    own_names = [name for number, name in enumerate(store.names) if number in own or not number]
    expired = select(store, own_names, max_age_days=0.1, min_count=1, keep_key_generations=True)
    for names in (store.names, own_names):
        last = {store.manifests[name]["passport"]["key_generation"]: name for name in reversed(names)}
        assert not expired & set(last.values())


def test_keeping_generations_reads_only_around_the_expired_snapshots():
    store = CountingStore(8640, passport={"key_generation": "A"})
    assert select(store, store.names[:1], max_age_days=89.99, min_count=1, keep_key_generations=True) == {
        store.names[-1]
    }
    assert len(store.reads) < 30


def test_distant_snapshots_of_the_same_size_are_not_read():
    store = CountingStore(8640, sha256="0" * 64)
    store.data = {name: b"x" * (number % 400) for number, name in enumerate(store.names)}
    assert select(store, store.names[:1], max_age_days=89.99, min_count=7) == {store.names[-1]}
    assert len(store.reads) < 30


def test_a_sample_finds_the_exact_limits_of_generations():
    store = CountingStore(8640)
    for number, name in enumerate(store.names):
        key = "brief" if 100 <= number < 103 else "old" if number > 5000 else "short" if number == 5000 else "new"
        store.manifests[name]["passport"] = {"key_generation": key}
    copies = list_store(store)
    estimate = estimate_generations(copies, LINE, [store.names[100]])
    assert len(store.reads) <= MAX_READ
    assert estimate == read_generations(copies, LINE)
