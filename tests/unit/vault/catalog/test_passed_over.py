# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A choice names every newer state, and the request of such a state restores it. The server is simulated."""

import shutil
from datetime import datetime, timezone
from unittest import mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import SnapshotError, StoreError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import format_exact_time
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.log_status import observe_log
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.fetch import preview
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.listing import summarize_stores
from lab.archives import WRITTEN_AT
from lab.stores import open_store
from unit.vault.catalog.test_roll_forward import SECRETS, Cluster, cluster  # noqa: F401
from unit.vault.catalog.test_two_events import amend
from unit.vault.raft_log.simulated_server import delete

# ruff: noqa: F811

FEWER = "it has fewer keys"
UUID = "0a1b2c3d-0000-4000-8000-000000000000"
MOUNTS = [{"path": "old/", "uuid": UUID}, {"path": "secret/", "uuid": UUID.replace("0a", "ff")}]


def list_passed(found):
    return found.to_dict().get("passed_over", [])


def list_reasons(found):
    return [one["reason"] for one in list_passed(found)]


def has_everything_on_request(cluster, **options):
    offered = next(one for one in list_passed(cluster.fetch(**options)) if one["request"])
    return cluster.has(cluster.fetch(offered["request"], **options), cluster.index)


def test_the_newest_state_passes_over_nothing(cluster):
    cluster.back_up()
    cluster.ship()
    assert list_passed(cluster.fetch()) == []


@pytest.mark.parametrize("check", [False, True])
def test_flagged_snapshots_are_named_with_their_time_and_their_missing_mounts(tmp_path, check):
    cluster = Cluster(tmp_path / "store")
    amend(cluster, cluster.back_up(named=False), dependencies={"mounts": MOUNTS})
    cluster.apply(*map(delete, SECRETS))
    names = [cluster.back_up(named=False, flagged=FEWER) for _ in range(2)]
    amend(cluster, names[1], dependencies={"mounts": MOUNTS[1:]})
    newest, other = list_passed(cluster.fetch(check=check))
    assert (newest["request"], newest["until"], other["name"]) == (names[1], format_exact_time(cluster.time), names[0])
    assert ("old/" in newest["detail"], "secret/" in newest["detail"], "old/" in other["detail"]) == (
        True,
        False,
        False,
    )
    assert has_everything_on_request(cluster)


def test_a_deletion_in_the_log_names_its_mount(cluster):
    amend(cluster, cluster.first, dependencies={"mounts": MOUNTS})
    keys = [f"logical/{UUID}/{number}" for number in range(200)]
    cluster.ship(*map(cluster.put, keys))
    cluster.ship(*map(delete, keys))
    cluster.ship()
    [newer] = list_passed(cluster.fetch())
    assert (newer["reason"], "old/" in newer["detail"], "secret/" in newer["detail"]) == ("mass_deletion", True, False)
    assert has_everything_on_request(cluster)


@pytest.mark.parametrize("gap", [None, "new chain", "damaged segment"])
def test_the_log_after_a_flagged_snapshot_is_offered(cluster, gap):
    cluster.ship(*map(delete, SECRETS))
    if gap == "new chain":
        cluster.chain = None
    if gap == "damaged segment":
        cluster.get_segment(102).write_bytes(b"damaged")
    cluster.back_up(flagged=FEWER)
    cluster.ship()
    assert has_everything_on_request(cluster)


def test_a_snapshot_that_is_ahead_of_the_log_in_its_last_second_is_offered_first(cluster):
    cluster.ship(*map(delete, SECRETS))
    cluster.chain.append([], cluster.time + 60.5)
    cluster.apply(cluster.put("logical/b/last"))
    cluster.back_up(named=False, flagged=FEWER)
    assert has_everything_on_request(cluster)


def test_a_flagged_snapshot_in_another_store_is_offered_with_its_log(cluster, tmp_path):
    staged = shutil.copytree(cluster.path, tmp_path / "staged", ignore=shutil.ignore_patterns("log"))
    cluster.apply(*map(delete, SECRETS))
    cluster.chain = None
    cluster.back_up(flagged=FEWER)
    cluster.ship()
    assert has_everything_on_request(cluster, others=[open_store(str(staged))])


@pytest.mark.parametrize(
    "fields", [{"cluster_id": "other"}, {"flagged": None, "taken_at": "2020-01-01T00:00:00+00:00"}]
)
def test_another_cluster_and_a_renamed_old_snapshot_are_not_offered(cluster, fields):
    amend(cluster, cluster.back_up(named=False, flagged=FEWER), **fields)
    assert [(one["reason"], one["request"]) for one in list_passed(cluster.fetch())] == [("flagged", "")]


def test_a_damaged_snapshot_is_passed_over_until_the_log_includes_it(cluster):
    cluster.apply(cluster.put("logical/b/late"))
    (cluster.path / cluster.back_up(named=False)).write_bytes(b"damaged")
    assert list_reasons(cluster.fetch()) == ["damaged"]
    cluster.ship()
    found = cluster.fetch()
    assert (list_passed(found), len(found.describe_skipped())) == ([], 1)


def test_check_mode_does_not_plan_a_damaged_snapshot_that_it_has_read(cluster):
    (cluster.path / cluster.back_up()).write_bytes(b"damaged")
    cluster.ship()
    assert cluster.fetch(check=True).info == cluster.fetch().info


def test_a_log_that_has_lost_its_snapshot_is_named(cluster):
    cluster.apply(cluster.put("logical/b/gap"))
    cluster.chain = None
    name = cluster.back_up()
    end = cluster.ship()
    for file in cluster.path.glob(f"{name}*"):
        file.unlink()
    assert [(one["reason"], one["until"]) for one in list_passed(cluster.fetch())] == [("log_unusable", end)]


def test_a_missing_segment_and_a_missing_key_are_named(cluster):
    cluster.get_segment(102).unlink()
    assert [(one["reason"], one["until"]) for one in list_passed(cluster.fetch())] == [
        ("log_unusable", cluster.times[2])
    ]
    cluster.store.log_key = None
    assert list_reasons(cluster.fetch()) == ["log_unauthenticated"]


def test_an_unreadable_store_is_named(cluster, tmp_path):
    other = open_store(str(tmp_path / "other"))
    with mock.patch.object(other, "list_files", side_effect=StoreError("simulated")):
        assert list_reasons(cluster.fetch(others=[other])) == ["unreachable"]


def test_a_request_for_an_earlier_state_names_only_the_newest_one(cluster):
    second = cluster.back_up()
    end = cluster.ship()
    for request in ("previous", cluster.first, second, cluster.times[1]):
        found = cluster.fetch(request)
        assert [(one["reason"], one["until"]) for one in list_passed(found)] == [("not_requested", end)], request
        assert found.describe_skipped() == []


@pytest.mark.parametrize("is_large", [False, True])
def test_the_assessment_counts_the_writes_after_a_mass_deletion_as_at_risk(cluster, is_large):
    before = cluster.time
    cluster.ship(*map(delete, SECRETS))
    if is_large:
        cluster.back_up(flagged=FEWER)
    cluster.ship()
    found = preview([cluster.store], 3, datetime.now(timezone.utc), 0 if is_large else 2**20)
    log = observe_log(cluster.store, found, cluster.index, lambda: cluster.time)
    assert log.seconds_at_risk >= cluster.time - before
    assert log.problem


def damage(file):
    content = bytearray(file.read_bytes())
    content[len(content) // 2] ^= 0xFF
    file.write_bytes(content)


def test_a_damaged_base_of_the_log_gives_way_to_the_one_before(cluster):
    damage(cluster.path / cluster.back_up())
    cluster.ship()
    cluster.back_up(named=False)
    cluster.ship()
    found = cluster.fetch()
    assert (cluster.has(found, cluster.index), list_reasons(found)) == (True, [])


def test_the_assessment_counts_a_log_that_cannot_be_replayed_as_at_risk(cluster):
    damage(cluster.path / cluster.first)
    cluster.back_up(named=False)
    taken_at = cluster.time
    cluster.ship()
    found = preview([cluster.store], 3, datetime.now(timezone.utc), 2**20)
    log = observe_log(cluster.store, found, cluster.index, lambda: cluster.time)
    assert log.seconds_at_risk == cluster.time - taken_at
    assert cluster.first in log.problem


def test_the_listing_shows_the_choice(cluster):
    name = cluster.back_up(flagged=FEWER)
    summary = summarize_stores([cluster.store], 5, datetime.now(timezone.utc))
    assert (summary["latest"]["name"], f"request {name}" in " ".join(summary["table"])) == (cluster.first, True)


class TestTheSecondOfASnapshot:
    """Every simulated snapshot has WRITTEN_AT in its header, to which the server rounds."""

    def back_up(self, tmp_path, *, named=False):
        cluster = Cluster(tmp_path / "store", WRITTEN_AT - 61)
        return cluster, cluster.back_up(named=named)

    @pytest.mark.parametrize("offset", [-0.3, 0.3])
    def test_the_answer_of_the_leader_bounds_the_last_entry(self, tmp_path, offset):
        cluster, name = self.back_up(tmp_path)
        amend(cluster, name, answered_at=format_exact_time(WRITTEN_AT + offset))
        assert cluster.fetch(format_exact_time(WRITTEN_AT + offset + 0.1)).rejected == []
        with pytest.raises(SnapshotError):
            cluster.fetch(format_exact_time(WRITTEN_AT + offset - 0.1))

    def test_a_clock_that_contradicts_the_server_does_not_count(self, tmp_path):
        cluster, name = self.back_up(tmp_path)
        amend(cluster, name, answered_at=format_exact_time(WRITTEN_AT - 0.9))
        with pytest.raises(SnapshotError):
            cluster.fetch(format_exact_time(WRITTEN_AT - 0.8))

    def test_the_next_entry_of_the_log_bounds_it_too(self, tmp_path):
        cluster, _name = self.back_up(tmp_path, named=True)
        cluster.time = WRITTEN_AT - 0.4
        cluster.apply(cluster.put("logical/b/wanted"))
        cluster.ship()
        assert cluster.has(cluster.fetch(format_exact_time(WRITTEN_AT - 0.2)), 101)


def test_the_empty_file_of_a_failed_job_is_named_but_not_offered(tmp_path):
    cluster = Cluster(tmp_path / "store")
    cluster.back_up(named=False)
    later = datetime.fromtimestamp(cluster.time + 5, timezone.utc)
    empty = tmp_path / "store" / f"prod-{later:%Y%m%dT%H%M%SZ}.snap"
    empty.touch()
    [passed] = list_passed(cluster.fetch())
    assert (passed["name"], passed["request"], passed["until"]) == (empty.name, "", None)
