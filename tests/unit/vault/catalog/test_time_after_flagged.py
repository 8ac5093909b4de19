# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A request for a time gets the last snapshot before it, even a flagged one. The server is simulated."""

import json

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import SnapshotError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import format_exact_time
from unit.vault.catalog.test_roll_forward import Cluster


@pytest.fixture
def cluster(tmp_path):
    cluster = Cluster(tmp_path / "store")
    cluster.first = cluster.back_up(named=False)
    return cluster


def flag(cluster):
    cluster.apply(cluster.put(f"logical/b/{cluster.index}"))
    return cluster.back_up(named=False, flagged="it has fewer keys")


def fetch_afterwards(cluster):
    return cluster.fetch(format_exact_time(cluster.time + 5))


def test_a_time_gets_the_last_flagged_snapshot_before_it_and_latest_gets_none(cluster):
    earlier, between = flag(cluster), format_exact_time(cluster.time + 5)
    later = flag(cluster)
    found = fetch_afterwards(cluster)
    assert (found.copy.entry.name, found.describe_skipped()) == (later, [])
    assert "flagged" in found.doubts[0]
    assert cluster.fetch(between).copy.entry.name == earlier
    assert cluster.fetch().copy.entry.name == cluster.first


def test_a_damaged_flagged_snapshot_is_passed_over(cluster):
    earlier, later = flag(cluster), flag(cluster)
    (cluster.path / later).write_bytes(b"damaged")
    found = fetch_afterwards(cluster)
    assert (found.copy.entry.name, [one.name for one in found.choice.passed_over]) == (earlier, [later])


@pytest.mark.parametrize("fields", [{"name": "prod-20200101T000000Z.snap"}, {"cluster_id": "other"}])
def test_a_renamed_or_foreign_flagged_snapshot_is_not_chosen(cluster, fields):
    manifest = cluster.path / f"{flag(cluster)}.json"
    manifest.write_text(json.dumps(json.loads(manifest.read_text()) | fields))
    assert fetch_afterwards(cluster).copy.entry.name == cluster.first


def test_an_index_below_that_of_an_earlier_flagged_snapshot_is_refused(cluster):
    flag(cluster)
    flag(cluster)
    cluster.index -= 1
    name = cluster.back_up(named=False, flagged="it has fewer keys")
    with pytest.raises(SnapshotError, match=name):
        fetch_afterwards(cluster)


def test_a_log_that_ends_before_a_flagged_snapshot_does_not_replace_it(cluster):
    cluster.back_up()
    cluster.ship()
    cluster.ship()
    cluster.index -= 1
    name = cluster.back_up(named=False, flagged="it has fewer keys")
    found = fetch_afterwards(cluster)
    assert (found.copy.entry.name, cluster.has(found, cluster.index)) == (name, True)
