# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a recovery chooses after two ordinary events. The server is simulated; tests/histories has real ones."""

from __future__ import annotations

from datetime import datetime, timezone
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.files import write_json
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import MixedClustersError, SnapshotError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import format_exact_time
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.log_status import find_opened_time
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.take import Upload
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.escrows import Escrow
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.listing import summarize_stores
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.state import without_seal
from lab.archives import WRITTEN_AT
from unit.vault.catalog.test_roll_forward import Cluster, cluster, make_context, make_downloads  # noqa: F401

# ruff: noqa: F811


def amend(cluster, name, **fields):
    manifest = {**cluster.store.read_manifest(name), **fields}
    write_json(cluster.path / f"{name}.json", manifest)


def test_a_delayed_backup_gives_way_to_the_earlier_snapshot_and_its_log(cluster):
    started = cluster.time + 20
    cluster.ship()
    cluster.time = started - 60
    cluster.back_up()
    assert cluster.has(cluster.fetch(format_exact_time(started + 30)), 103)


@pytest.mark.parametrize("check", [False, True])
def test_without_a_log_the_header_shows_a_delayed_backup(tmp_path, check):
    cluster = Cluster(tmp_path / "store", WRITTEN_AT - 100)
    cluster.back_up(named=False)
    with pytest.raises(SnapshotError, match="after the requested time"):
        cluster.fetch(format_exact_time(WRITTEN_AT - 1), check=check)


def test_a_time_after_a_flagged_restore_is_refused(cluster):
    cluster.back_up()
    cluster.index = 101
    name = cluster.back_up(named=False, flagged="its index is lower")
    with pytest.raises(SnapshotError, match=f"flagged snapshot {name}"):
        cluster.fetch(format_exact_time(cluster.time + 5))
    assert cluster.has(cluster.fetch(cluster.times[2]), 103)


def test_an_undone_history_does_not_replace_a_damaged_snapshot(cluster):
    name = cluster.back_up(named=False)
    amend(cluster, name, restored_at=cluster.time - 5)
    (cluster.path / name).write_bytes(b"damaged")
    with pytest.raises(SnapshotError, match="that the recovery has undone"):
        cluster.fetch()
    assert cluster.has(cluster.fetch(cluster.times[2]), 103)


def test_an_upgrade_within_the_log_is_the_version_of_the_result(cluster):
    cluster.ship(cluster.put("core/versions/2.7.0"))
    assert cluster.fetch().manifest["vault_version"] == "2.7.0"
    assert cluster.fetch(cluster.times[2]).manifest["vault_version"] is None


def test_a_copy_that_has_outlived_the_log_of_the_original_is_in_doubt(cluster):
    copy = Cluster(cluster.path, cluster.time)
    for _write in range(9):
        copy.apply(copy.put("logical/staging"))
    copy.back_up()
    copy.chain.details["earlier_until"] = cluster.time
    cluster.ship()
    cluster.ship()
    copy.time = cluster.time
    copy.ship()
    name = copy.back_up()
    assert name in cluster.fetch().possible_copy


def test_the_log_shows_a_copy_with_the_same_name_and_nodes(cluster):
    copy = Cluster(cluster.path, cluster.time)
    for _write in range(9):
        copy.apply(copy.put("logical/staging"))
    name = copy.back_up()
    copy.chain.details["earlier_until"] = cluster.time
    copy.chain.append([], copy.time + 1)
    cluster.ship()
    cluster.ship()
    with pytest.raises(MixedClustersError, match=f"Two clusters with one name .* {name}"):
        cluster.fetch()

    cluster.back_up()
    end = cluster.ship()
    found = cluster.fetch()
    assert (cluster.has(found, 106), format_exact_time(found.moment)) == (True, end)


@pytest.mark.parametrize(
    "fields", [{"cluster_id": "other"}, {"cluster_name": "original", "passport": {"nodes": ["s"]}}]
)
def test_a_newcomer_does_not_replace_a_cluster_that_has_only_flagged_snapshots(tmp_path, fields):
    cluster = Cluster(tmp_path / "store")
    amend(cluster, cluster.back_up(named=False, flagged="it has fewer keys"), **fields)
    cluster.back_up(named=False)
    with pytest.raises(MixedClustersError):
        cluster.fetch()


def test_the_flagged_snapshot_of_an_emptied_cluster_is_no_rival_after_the_recovery(cluster):
    amend(cluster, cluster.back_up(named=False, flagged="it has fewer keys"), cluster_id="other")
    recovered = cluster.back_up()
    amend(cluster, cluster.first, passport={"nodes": ["lost"]})
    assert cluster.fetch().copy.entry.name == recovered


def test_the_listing_promises_no_period_that_a_recovery_refuses(cluster):
    amend(cluster, cluster.back_up(named=False), cluster_id="other")
    with pytest.raises(MixedClustersError):
        cluster.fetch(cluster.ship())
    summary = summarize_stores([cluster.store], 5, datetime.now(timezone.utc))
    assert "different clusters" in summary["periods"][0]["refusal"]
    assert "Recoverable" not in " ".join(summary["table"])


@pytest.mark.parametrize("check", [False, True])
@pytest.mark.parametrize("has_later_snapshot", [False, True])
def test_an_escrow_opens_the_log_up_to_a_new_root_key(cluster, check, has_later_snapshot):
    keyring, escrow = cluster.data["core/keyring"], cluster.fetch(cluster.first)
    cluster.ship(cluster.put("core/keyring"))
    if has_later_snapshot:
        cluster.back_up()
    cluster.ship()
    candidate = SimpleNamespace(escrow=Escrow(escrow.copy, escrow.manifest), taken_at=escrow.moment, keys=escrow.info)
    usable = without_seal.Usable(candidate, lambda keys: keys.entries[b"core/keyring"].endswith(keyring))
    downloads = make_downloads(cluster, check_mode=check)
    wanted = cluster.fetch(check=check)

    found, used = without_seal._choose_with_log(downloads, wanted, [usable])

    assert (found.info.state_sha256, used) == (cluster.sha256(103), usable)
    assert format_exact_time(found.moment) == cluster.times[2]
    assert find_opened_time(escrow.copy, usable.opens, cluster.time) == found.moment.timestamp()


def test_retention_spares_the_snapshot_before_the_kept_days(cluster):
    base, inside = cluster.back_up(), cluster.time + 1
    upload = SimpleNamespace(store=cluster.store, destination=SimpleNamespace(log_days=2))
    # The clock is not in doubt.
    upload._confirm_days = lambda _now, days: days
    upload.entries = cluster.store.list_snapshots()
    now = datetime.fromtimestamp(inside + 2 * 86400, timezone.utc)
    assert {entry.name for entry in upload.entries} == {cluster.first, base}
    assert [entry.name for entry in Upload._spare_bases(upload, upload.entries, now)] == [cluster.first]
