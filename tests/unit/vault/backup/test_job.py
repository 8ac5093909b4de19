# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test complete backup runs with a simulated Vault and stores in memory, including all kinds of failures."""

from __future__ import annotations

import fcntl
import hashlib
import json
import os
import threading
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError, RefusedError
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Note
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import settings, take
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.download import Source
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.job import Report
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.servers import server_files
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.copies import (
    list_store,
    sort_newest_first,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.fetch import fetch
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.kit_record import (
    describe_kit,
    write_kit_record,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import NEWEST, Request
from lab import archives
from lab.stores import open_store
from unit.vault.backup.world import NOW, World
from unit.vault_api.fake import HEALTH, OTHER, URL, Answer, FakeVault, Stream, errors, node, reset

API = "sys/storage/raft/snapshot"
VALID_ARCHIVE = archives.archive()
STATE = b"".join(archives.encode_entry(*entry) for entry in archives.SMALL)
KEY_COUNT = len(list(archives.SMALL))
LASTING_KEYS = sum(not key.startswith("sys/") for key, _value in archives.SMALL)
NAME = "prod-20261124T020000Z.snap"
DAY = timedelta(days=1)
RETENTION = {"max_age_days": 30, "min_count": 2}
PRUNED_STORES = [{"type": "filesystem", "path": destination, "retention": RETENTION} for destination in ("a", "b")]


def serve(vault: FakeVault, *pieces: bytes | BaseException) -> None:
    body = pieces or tuple(VALID_ARCHIVE[start : start + 1000] for start in range(0, len(VALID_ARCHIVE), 1000))
    vault.clear("GET", API).on("GET", API, call=lambda _request: Answer(200, Stream(body)))


@pytest.fixture
def world(vault: FakeVault, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> World:
    node(vault, URL, 200)
    vault.on("GET", "sys/storage/raft/autopilot/state", errors(), 404)
    vault.on("POST", "auth/approle/login", {"auth": {"client_token": "hvs.login"}})
    vault.on("POST", "auth/token/revoke-self", status=204)
    serve(vault)
    world = World(vault, tmp_path)
    monkeypatch.setattr(settings, "open_store", world.open_store)
    monkeypatch.setattr(take, "sleep", world.sleep)
    return world


def add_nightly_snapshots(world: World, *labels: str, count: int = 40) -> None:
    """Add a valid snapshot for each of the previous `count` nights."""
    for label in labels:
        for day in range(1, count + 1):
            world.store(label).add(NOW - day * DAY)


class TestSuccess:
    def test_every_destination_has_a_verified_copy(self, world: World) -> None:
        report = world.run(seal_key_id="alias/vault")
        assert (report.outcome.is_success, report.result, report.problem, report.remarks) == (True, "success", None, [])
        for store in (world.store("a"), world.store("b")):
            assert store.data == {NAME: VALID_ARCHIVE}
            assert store.changes() == ["clean", "write", "manifest"]
            manifest = store.manifests[NAME]
            assert manifest == report.snapshot
        assert (manifest["flagged"], manifest["index"], manifest["seal_key_id"]) == (None, 4711, "alias/vault")
        assert [destination["verification_method"] for destination in report.destinations] == ["checksum"] * 2
        assert len(world.vault.sent("GET", API)) == 1

    def test_connects_again_if_a_service_leads_to_a_sealed_pod(self, world: World) -> None:
        sealed = [Answer(503, {**HEALTH, "sealed": True})] * 2
        login = Answer(200, {"auth": {"client_token": "hvs.login"}})
        vault = world.vault.clear("GET", "sys/health", URL).clear("POST", "auth/approle/login")
        vault.on("GET", "sys/health", at=URL, call=lambda _request: sealed.pop() if sealed else Answer(200, HEALTH))
        vault.on("POST", "auth/approle/login", call=lambda _request: Answer(503, errors("sealed")) if sealed else login)
        assert world.run(only_on_leader=False).outcome.is_success

    def test_revokes_the_token_of_its_login(self, world: World) -> None:
        world.run()
        assert [request.token for request in world.vault.sent("POST", "auth/token/revoke-self")] == ["hvs.login"]

    def test_report_is_json_without_secrets(self, world: World) -> None:
        text = json.dumps(world.run().to_dict())
        assert json.loads(text)["ok"] is True
        assert "theSecretId" not in text
        assert "hvs.login" not in text

    def test_rounds_the_time_of_the_answer_up(self, world: World, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setattr("time.time", lambda: NOW.timestamp() + 0.1231)
        world.run()
        assert world.store("a").manifests[NAME]["answered_at"] == "2026-11-24T02:00:00.124Z"

    def test_writes_the_metrics(self, world: World) -> None:
        world.run()
        assert world.metrics.stat().st_mode & 0o777 == 0o644
        assert world.metric("last_success_timestamp_seconds") == NOW.timestamp()
        assert world.metric("last_run_timestamp_seconds") == NOW.timestamp()
        assert world.metric("last_run_result", '{result="success"}') == 1
        assert world.metric("last_run_result", '{result="failed"}') == 0
        assert (world.metric("size_bytes"), world.metric("index")) == (len(VALID_ARCHIVE), 4711)
        assert world.metric("keys") == KEY_COUNT
        assert world.metric("duration_seconds") == 1
        for label in "ab":
            for name in ("verified", "destination_success", "kept"):
                assert world.metric(name, f'{{destination="{label}"}}') == 1

    def test_deletes_old_snapshots_at_the_end(self, world: World) -> None:
        add_nightly_snapshots(world, "a", "b")
        report = world.run(destinations=PRUNED_STORES)
        assert len(report.destinations[0]["pruned"]) == 10
        for store in (world.store("a"), world.store("b")):
            assert store.changes() == ["clean", "write", "manifest", *["delete"] * 10]
            assert len(store.data) == 31
        assert world.metric("kept", '{destination="a"}') == 31
        assert world.metric("pruned", '{destination="a"}') == 10

    def test_deletes_nothing_without_a_retention(self, world: World) -> None:
        add_nightly_snapshots(world, "a")
        world.run()
        assert "delete" not in world.store("a").changes()

    def test_does_not_overwrite_a_snapshot_with_the_same_timestamp(self, world: World) -> None:
        world.store("b").add(NOW)
        report = world.run()
        assert report.snapshot is not None
        assert report.snapshot["name"] == "prod-20261124T020001Z.snap"
        assert world.store("b").data[NAME] == b"old"

    def test_failed_deletion_in_an_optional_destination_is_a_note(self, world: World) -> None:
        add_nightly_snapshots(world, "a")
        world.store("a").errors["delete"] = FileError("the lock holds it")
        report = world.run(destinations=[{**PRUNED_STORES[0], "required": False}, *PRUNED_STORES[1:]])
        assert report.outcome.is_success
        assert "the lock holds it" in report.remarks[0].text

    def test_failed_deletion_is_an_open_point(self, world: World) -> None:
        add_nightly_snapshots(world, "a")
        world.store("a").errors["delete"] = FileError("the lock holds it")
        report = world.run(destinations=PRUNED_STORES)
        assert report.result == "success"
        assert "the lock holds it" in report.outcome.open_points[0].text
        assert world.metric("destination_success", '{destination="a"}') == 0
        assert world.metric("verified", '{destination="a"}') == 1


class TestPermanentRefusals:
    def test_archived_copy_is_verified_by_its_checksum(self, world: World) -> None:
        add_nightly_snapshots(world, "a")
        world.store("a").errors["reader"] = RefusedError("403 InvalidObjectState")
        report = world.run(destinations=PRUNED_STORES, read_back_every=1)
        assert [destination["verification_method"] for destination in report.destinations] == ["checksum", "read back"]
        assert report.remarks == [Note("The copy in a was verified only by its checksum. 403 InvalidObjectState")]
        assert len(report.destinations[0]["pruned"]) == 10

    @pytest.mark.parametrize(("error", "checksum"), [(RefusedError, None), (RefusedError, False), (FileError, True)])
    def test_unreadable_copy_fails_the_run_unless_the_read_was_refused_and_the_checksum_matches(
        self, world: World, error: Any, checksum: bool | None
    ) -> None:
        world.store("a").errors["reader"] = error("unreadable")
        world.store("a").checksum = lambda: checksum
        assert world.run(read_back_every=1).result == "failed"


class TestVerification:
    def test_copy_without_the_requested_protection_gets_no_manifest(self, world: World) -> None:
        world.store("a").errors["check_protection"] = FileError("not locked")
        assert world.run().result == "failed"
        assert world.store("a").manifests == {}

    def test_reads_back_the_copy_if_the_store_has_no_checksum(self, world: World) -> None:
        world.store("a").checksum = lambda: None
        report = world.run()
        assert [destination["verification_method"] for destination in report.destinations] == ["read back", "checksum"]
        assert world.store("a").changes() == ["clean", "write", "read", "manifest"]

    def test_reads_back_every_copy_in_every_nth_run(self, world: World) -> None:
        methods = []
        for day in range(5):
            world.now = NOW + day * DAY
            methods.append(world.run(read_back_every=2).destinations[1]["verification_method"])
        assert methods == ["checksum", "read back", "checksum", "read back", "checksum"]

    def test_read_back_can_be_disabled(self, world: World) -> None:
        assert {world.run(read_back_every=0).destinations[0]["verification_method"] for _unused in range(3)} == {
            "checksum"
        }

    @pytest.mark.parametrize("checksum", [False, None])
    def test_mismatched_copy_fails_and_gets_no_manifest(self, world: World, checksum: bool | None) -> None:
        add_nightly_snapshots(world, "a", "b")
        store = world.store("a")

        def damage() -> bool | None:
            store.data[NAME] = VALID_ARCHIVE[:-1]
            return checksum

        store.checksum = damage
        report = world.run(destinations=PRUNED_STORES)
        assert (report.result, report.destinations[0]["verified"]) == ("failed", False)
        assert f"The copy {NAME} in a is different from the data that was sent" in (report.problem or "")
        assert NAME not in store.manifests
        assert world.store("b").manifests[NAME]
        assert "delete" not in [*store.changes(), *world.store("b").changes()]

    def test_detects_a_copy_that_is_another_valid_snapshot(self, world: World) -> None:
        store = world.store("a")

        def replace_copy() -> None:
            store.data[NAME] = archives.archive(archives.members(STATE, archives.meta_json(len(STATE), Index=5)))

        store.checksum = replace_copy  # type: ignore[assignment]
        assert world.run().result == "failed"


class TestFailedDestination:
    @pytest.mark.parametrize("step", ["list_snapshots", "writer", "write", "commit", "checksum", "write_manifest"])
    def test_required_destination_fails_the_run(self, world: World, step: str) -> None:
        add_nightly_snapshots(world, "a", "b")
        world.store("a").errors[step] = FileError("503 Slow Down")
        report = world.run(destinations=PRUNED_STORES)
        assert (report.outcome.is_success, report.result) == (False, "failed")
        assert report.problem is not None
        assert "[a] 503 Slow Down" in report.problem
        assert (
            "No old snapshot was deleted. Destinations with a verified copy of the new snapshot: b." in report.problem
        )
        assert NAME not in world.store("a").manifests
        assert world.store("b").manifests[NAME]["flagged"] is None
        assert "delete" not in [*world.store("a").changes(), *world.store("b").changes()]
        assert world.metric("last_run_result", '{result="failed"}') == 1
        assert world.metric("verified", '{destination="a"}') == 0
        assert world.metric("verified", '{destination="b"}') == 1
        assert world.metric("last_success_timestamp_seconds") is None

    def test_optional_destination_is_a_warning(self, world: World) -> None:
        add_nightly_snapshots(world, "a", "b")
        world.store("a").errors["write"] = FileError("503 Slow Down")
        report = world.run(destinations=[{**PRUNED_STORES[0], "required": False}, PRUNED_STORES[1]])
        assert (report.outcome.is_success, report.problem) == (True, None)
        assert report.remarks == [Note("The optional destination a failed: 503 Slow Down")]
        assert "delete" not in world.store("a").changes()
        assert "delete" in world.store("b").changes()

    def test_run_fails_if_all_optional_destinations_fail(self, world: World) -> None:
        world.store("a").errors["write"] = FileError("503 Slow Down")
        assert world.run(destinations=[{"type": "filesystem", "path": "a", "required": False}]).result == "failed"

    def test_stops_the_download_if_all_destinations_fail(self, world: World) -> None:
        for store in (world.store("a"), world.store("b")):
            store.errors["writer"] = FileError("no room")
        pieces = [VALID_ARCHIVE[start : start + 1] for start in range(len(VALID_ARCHIVE))]
        body = Stream(pieces)
        world.vault.clear("GET", API).on("GET", API, body)
        report = world.run()
        assert (report.result, report.snapshot) == ("failed", None)
        assert "[a] no room [b] no room" in (report.problem or "")
        assert body.read() != b"", "the download was not stopped"

    def test_does_not_download_without_an_available_destination(self, world: World) -> None:
        for store in (world.store("a"), world.store("b")):
            store.errors["list_snapshots"] = FileError("no route")
        report = world.run()
        assert "Cannot take a snapshot: all destinations have failed" in (report.problem or "")
        assert world.vault.sent("GET", API) == []

    @pytest.mark.slow
    def test_slow_destination_does_not_affect_the_others(self, world: World) -> None:
        gate = threading.Event()
        store = world.store("a")

        def hang() -> None:
            gate.wait(0.5)
            raise FileError("no answer for 0.5 s")

        store.on_write = hang
        serve(world.vault, *[VALID_ARCHIVE[start : start + 10] for start in range(0, len(VALID_ARCHIVE), 10)])
        report = world.run()
        assert "no answer for 0.5 s" in (report.problem or "")
        assert world.store("b").data == {NAME: VALID_ARCHIVE}

    def test_unexpected_exception_is_raised_after_the_other_copies_are_complete(self, world: World) -> None:
        world.store("a").errors["write"] = KeyError("a bug")
        with pytest.raises(KeyError):
            world.run()
        assert world.store("b").manifests[NAME]
        assert world.metric("last_run_result", '{result="failed"}') == 1

    def test_failed_cleanup_is_a_warning(self, world: World) -> None:
        world.store("a").errors["clean"] = FileError("may not list uploads")
        report = world.run()
        assert report.outcome.is_success
        assert "may not list uploads" in report.remarks[0].text


class TestFailedDownload:
    @pytest.mark.parametrize(
        "pieces",
        [
            (VALID_ARCHIVE[:-1],),
            (VALID_ARCHIVE[:500], reset()),
            (VALID_ARCHIVE[:700], b"x" * 100, VALID_ARCHIVE[800:]),
            (b"",),
            (VALID_ARCHIVE, b"x"),
        ],
        ids=["cut", "broken off", "damaged", "empty", "more"],
    )
    def test_no_destination_keeps_an_incomplete_snapshot(self, world: World, pieces: Any) -> None:
        add_nightly_snapshots(world, "a", "b")
        serve(world.vault, *pieces)
        report = world.run(destinations=PRUNED_STORES)
        assert report.result == "failed"
        assert URL in (report.problem or "")
        assert report.snapshot is None
        for store in (world.store("a"), world.store("b")):
            assert store.changes() == ["clean"]
            assert len(store.data) == 40

    def test_reports_a_refused_login(self, world: World) -> None:
        world.vault.clear("POST", "auth/approle/login")
        world.vault.on("POST", "auth/approle/login", errors("invalid role or secret ID"), 400)
        report = world.run()
        assert "Login with auth_method approle" in (report.problem or "")
        assert "theSecretId" not in json.dumps(report.to_dict())

    def test_metrics_keep_the_time_of_the_last_success(self, world: World) -> None:
        world.run()
        serve(world.vault, VALID_ARCHIVE[:-1])
        world.now = NOW + DAY
        world.run()
        assert world.metric("last_success_timestamp_seconds") == NOW.timestamp()
        assert world.metric("last_run_timestamp_seconds") == world.now.timestamp()
        assert world.metric("last_run_result", '{result="failed"}') == 1
        assert world.metric("index") == 4711


class TestFlagged:
    def flagged(self, world: World, **last_manifest: Any) -> Any:
        add_nightly_snapshots(world, "a", "b")
        world.store("b").add(NOW - timedelta(hours=1), **{"index": 4000, **last_manifest})
        return world.run(destinations=PRUNED_STORES)

    @pytest.mark.parametrize(
        ("last", "expected"),
        [
            ({"index": 9000}, "its Raft index is lower than before (4711, was 9000)"),
            ({"key_counts": {"core": 3, "logical": 900}}, "keys, down from 903"),
        ],
    )
    def test_stores_the_snapshot_and_deletes_nothing(self, world: World, last: dict[str, Any], expected: str) -> None:
        report = self.flagged(world, **last)
        assert (report.outcome.is_success, report.result) == (False, "flagged")
        assert expected in (report.problem or "")
        assert "accept_flagged" in (report.problem or "")
        for store in (world.store("a"), world.store("b")):
            assert expected in store.manifests[NAME]["flagged"]
            assert "delete" not in store.changes()
        assert world.metric("last_run_result", '{result="flagged"}') == 1
        assert world.metric("last_success_timestamp_seconds") is None

    def test_reports_a_change_of_the_cluster(self, world: World) -> None:
        report = self.flagged(world, index=9000, cluster_id="another")
        assert "it is from another cluster (45c5a04b-1d4e-4bd6-a2f8-d9d0a1c1ddbc, was another)" in (
            report.problem or ""
        )

    def test_change_of_the_cluster_alone_is_a_warning(self, world: World) -> None:
        report = self.flagged(world, cluster_id="another")
        assert report.outcome.is_success
        assert "is from the cluster another" in report.remarks[0].text

    def test_accepts_key_loss_up_to_the_configured_limit(self, world: World) -> None:
        add_nightly_snapshots(world, "a", count=1)
        world.store("a").add(NOW - timedelta(hours=1), key_counts={"core": 2 * LASTING_KEYS})
        assert world.run(max_key_loss_percent=50).result == "success"
        world.now = NOW + DAY
        world.store("a").add(NOW + timedelta(hours=1), key_counts={"core": 2 * LASTING_KEYS + 1})
        assert world.run(max_key_loss_percent=50).result == "flagged"

    def test_compares_with_the_last_valid_snapshot_not_with_a_flagged_one(self, world: World) -> None:
        self.flagged(world, index=9000)
        world.now = NOW + DAY
        report = world.run(destinations=PRUNED_STORES)
        assert report.result == "flagged"
        assert "9000" in (report.problem or "")

    def test_operator_can_accept_the_change(self, world: World) -> None:
        self.flagged(world, index=9000)
        world.now = NOW + DAY
        report = world.run(destinations=PRUNED_STORES, accept_flagged=True)
        assert report.outcome.is_success
        assert "Accepted" in report.remarks[0].text
        assert world.store("a").manifests["prod-20261125T020000Z.snap"]["flagged"] is None
        world.now = NOW + 2 * DAY
        assert world.run(destinations=PRUNED_STORES).remarks == []

    def test_remembers_the_last_valid_snapshot_of_an_unavailable_destination(self, world: World) -> None:
        world.run(destinations=[PRUNED_STORES[0]])
        serve(world.vault, archives.archive(archives.members(STATE, archives.meta_json(len(STATE), Index=5))))
        world.store("a").errors["list_snapshots"] = FileError("no route")
        world.now = NOW + DAY
        report = world.run(destinations=[{**PRUNED_STORES[0], "required": False}, PRUNED_STORES[1]])
        assert report.result == "flagged"
        assert "lower than before (5, was 4711)" in (report.problem or "")

    def test_reports_flags_and_failed_destinations_together(self, world: World) -> None:
        world.store("a").errors["write"] = FileError("503 Slow Down")
        world.store("b").add(NOW - DAY, index=9000)
        report = world.run()
        assert report.result == "flagged"
        assert "9000" in (report.problem or "")
        assert "503 Slow Down" in (report.problem or "")

    def test_skips_a_damaged_manifest_in_the_comparison(self, world: World) -> None:
        store = world.store("a")
        store.add(NOW - 2 * DAY, index=9000)
        damaged = store.add(NOW - DAY)
        original = store.read_manifest

        def read(name: str) -> dict[str, Any] | None:
            if name == damaged:
                raise FileError("damaged")
            return original(name)

        store.read_manifest = read  # type: ignore[method-assign]
        assert world.run().result == "flagged"


class TestClock:
    def test_clock_that_went_back_deletes_nothing_and_causes_a_warning(self, world: World) -> None:
        add_nightly_snapshots(world, "a", "b")
        world.now = NOW - 100 * DAY
        report = world.run(destinations=PRUNED_STORES)
        assert report.outcome.is_success
        assert "40 snapshots in a are dated in the future" in report.remarks[0].text
        assert len(world.store("a").data) == 41

    def test_does_not_compare_with_a_future_snapshot_with_a_lower_index(self, world: World) -> None:
        store = world.store("a")
        store.add(NOW + 1000 * DAY, index=9)
        store.add(NOW - DAY, index=9000)
        assert world.run().result == "flagged"

    def test_compares_with_a_future_snapshot_with_the_highest_index(self, world: World) -> None:
        store = world.store("a")
        store.add(NOW + 1000 * DAY, index=9000)
        store.add(NOW - DAY, index=9)
        assert world.run().result == "flagged"

    def test_an_accepted_snapshot_follows_a_future_one_with_a_higher_index(self, world: World) -> None:
        store = world.store("a")
        future = store.add(NOW + DAY, index=9000)
        world.run(accept_flagged=True)
        assert [copy.entry.name for copy in sort_newest_first(list_store(store), NOW)] == [NAME, future]


class TestConcurrentRuns:
    def test_error_names_the_process_of_the_other_run(self, world: World) -> None:
        world.run()
        before = world.metrics.read_text()
        with (world.directory / "state" / "run.lock").open("r+") as file:
            assert file.read() == f"{os.getpid()}\n"
            fcntl.flock(file, fcntl.LOCK_EX)
            world.now = NOW + DAY
            report = world.run()
        assert (report.result, report.outcome.is_success) == ("failed", False)
        assert f"process id {os.getpid()}" in (report.problem or "")
        assert world.metrics.read_text() == before
        assert len(world.store("a").data) == 1
        assert world.run().outcome.is_success


class TestOnlyOnLeader:
    def test_standby_skips_the_run(self, world: World) -> None:
        node(world.vault, URL, 429, leader=OTHER)
        report = world.run(only_on_leader=True)
        assert (report.result, report.outcome.is_success) == ("skipped", True)
        assert report.skipped == f"{URL} is not the leader: {OTHER} is"
        assert world.stores["a"].changes() == []
        assert world.metric("last_run_result", '{result="skipped"}') == 1
        assert world.vault.sent("GET", API) == []
        assert len(world.vault.sent("POST", "auth/token/revoke-self")) == 1

    @pytest.mark.parametrize("cause", ["no route", "invalid secret id"])
    def test_standby_fails_if_it_could_not_take_a_snapshot(self, world: World, cause: str) -> None:
        node(world.vault, URL, 429, leader=OTHER)
        if cause == "no route":
            world.store("b").errors["list_snapshots"] = FileError(cause)
        else:
            world.vault.clear("POST", "auth/approle/login").on("POST", "auth/approle/login", errors(cause), 400)
        report = world.run(only_on_leader=True)
        assert (report.result, cause in report.problem, bool(report.skipped)) == ("failed", True, True)
        assert world.metric("last_run_result", '{result="failed"}') == 1

    def test_standby_needs_no_optional_store(self, world: World) -> None:
        node(world.vault, URL, 429, leader=OTHER)
        world.store("b").errors["list_snapshots"] = FileError("no route")
        stores = [{"type": "filesystem", "path": name, "required": name == "a"} for name in "ab"]
        assert world.run(only_on_leader=True, destinations=stores).result == "skipped"

    def test_leader_takes_the_snapshot(self, world: World) -> None:
        assert world.run(only_on_leader=True).result == "success"

    def test_takes_no_second_snapshot_after_a_change_of_leader(self, world: World) -> None:
        world.store("a").add(NOW - timedelta(hours=1))
        assert world.run(min_interval=7200).result == "success"
        world.now = NOW + timedelta(hours=1)
        report = world.run(min_interval=7200)
        assert report.skipped == "every required destination has a valid snapshot that is at most 3600 s old"
        world.now = NOW + timedelta(hours=2)
        assert world.run(min_interval=7200).result == "success"


class TestCheckMode:
    def test_changes_nothing(self, world: World) -> None:
        report = world.run(check=True)
        assert report.outcome.is_success
        assert (world.stores["a"].operations, list(world.directory.iterdir())) == ([], [])
        assert world.vault.sent("GET", API) == []

    def test_reports_unavailable_stores_and_a_missing_leader(self, world: World) -> None:
        world.store("a").errors["list_snapshots"] = FileError("no route")
        assert "no route" in (world.run(check=True).problem or "")
        world.vault.clear("GET", "sys/leader", URL).on("GET", "sys/leader", {"is_self": False, "leader_address": ""})
        assert "reports no leader" in (world.run(check=True).problem or "")


class TestConfig:
    @pytest.mark.parametrize(
        ("changed", "expected"),
        [
            ({"destinations": []}, "has no destination"),
            ({"destinations": [PRUNED_STORES[0], PRUNED_STORES[0]]}, "the destination a twice"),
            ({"state_directory": None}, "needs state_directory"),
            ({"retain": 3}, "Unknown configuration option 'retain'"),
            ({"only_on_leader": "false"}, "'only_on_leader' is 'false' but must be true or false"),
            ({"read_back_every": -1}, "'read_back_every' is -1"),
            ({"max_key_loss_percent": "50"}, "'max_key_loss_percent' is '50'"),
            ({"vault": {"url": "vault-1"}}, "not the address of a Vault server"),
            (
                {"destinations": [{**PRUNED_STORES[0], "retention": {"max_age_days": 3}}]},
                "Missing retention option 'min_count'",
            ),
        ],
    )
    def test_invalid_configuration_fails_the_run(self, world: World, changed: dict[str, Any], expected: str) -> None:
        report = world.run(**changed)
        assert (report.outcome.is_success, report.result) == (False, "failed")
        assert expected in (report.problem or "")
        assert world.metric("last_run_result", '{result="failed"}') == 1

    def test_configuration_takes_precedence_over_the_environment(self, world: World) -> None:
        ca_file = world.directory / "ca.pem"
        ca_file.touch()
        environ = {"VAULT_ADDR": "https://other:8200", "VAULT_CACERT": str(ca_file), "VAULT_NAMESPACE": "team"}
        for vault_options, url in (({"url": URL}, URL), ({}, "https://other:8200")):
            connection = settings.Settings.from_config(world.config(vault=vault_options), environ).connection
            assert (connection.url, connection.ca_cert, connection.namespace) == (url, str(ca_file), "team")

    def test_invalid_configuration_keeps_the_time_of_the_last_success(self, world: World) -> None:
        world.run()
        world.now = NOW + DAY
        world.run(retain=3)
        assert world.metric("last_success_timestamp_seconds") == NOW.timestamp()
        assert world.metric("last_run_timestamp_seconds") == world.now.timestamp()

    def test_resets_a_damaged_state_file(self, world: World) -> None:
        world.run()
        (world.directory / "state" / "state.json").write_text("{")
        report = world.run()
        assert report.outcome.is_success
        assert "The state was reset" in report.remarks[0].text

    def test_failed_run_has_metrics_if_the_last_manifest_has_no_key_counts(self, world: World) -> None:
        world.run()
        path = world.directory / "state" / "state.json"
        state = json.loads(path.read_text())
        del state["last_snapshot"]["key_counts"]
        path.write_text(json.dumps(state))
        serve(world.vault, b"not a snapshot")
        assert world.run().result == "failed"
        assert world.metric("last_run_result", '{result="failed"}') == 1

    def test_uploads_if_the_state_directory_cannot_be_created(self, world: World) -> None:
        (world.directory / "state").write_text("a file")
        report = world.run()
        assert "Set state_directory to a directory" in report.outcome.open_points[0].text
        assert NAME in world.store("a").data

    def test_unwritable_metrics_are_an_open_point(self, world: World) -> None:
        report = world.run(metrics_file=str(world.directory / "missing" / "x.prom"))
        assert report.result == "success"
        assert "Cannot write the metrics of this run" in report.outcome.open_points[0].text


class TestKeyGenerations:
    def run_nights(self, world: World, keys: str, **retention: int) -> Report:
        """Run one backup per letter, with that letter as the encrypted key. Return the last report."""
        rule = {"max_age_days": 0, "min_count": 1, **retention} if retention else None
        for key in keys:
            world.now += DAY
            state = archives.encode_entry("core/recovery-key", key.encode())
            serve(world.vault, archives.archive(archives.members(state)))
            report = world.run(destinations=[{"type": "filesystem", "path": "a", "retention": rule}])
        return report

    def test_reports_a_key_generation_that_a_restore_replaced(self, world: World) -> None:
        [note] = self.run_nights(world, "AABBBAA").remarks
        assert "prod-20261127T020000Z.snap to prod-20261129T020000Z.snap" in note.text

    @pytest.mark.parametrize(("keep", "days"), [(False, ["30"]), (True, ["26", "28", "30"])])
    def test_retention_keeps_the_newest_snapshot_of_each_key_generation(
        self, world: World, keep: bool, days: list[str]
    ) -> None:
        report = self.run_nights(world, "AABBCC", keep_key_generations=keep)
        assert [name[11:13] for name in world.store("a").data] == days
        assert len(report.remarks) == len(days) - 1

    def test_other_manifests_do_not_affect_a_generation(self, world: World) -> None:
        self.run_nights(world, "AB")
        world.store("a").add(world.now + DAY / 2, cluster_id=None, key_counts={})
        self.run_nights(world, "B", keep_key_generations=True)
        assert [name[11:13] for name in world.store("a").data] == ["25", "26", "27"]

    def test_fetch_reports_when_the_rekey_happened(self, world: World) -> None:
        self.run_nights(world, "AAABBC")
        fetched = fetch(
            [world.store("a")], Request.parse("prod-20261125T020000Z.snap"), world.directory, 1, world.now, check=True
        )
        assert "between 2026-11-27 02:00:00 UTC and 2026-11-28 02:00:00 UTC" in str(fetched.rekey)
        assert fetch([world.store("a")], NEWEST, world.directory, 1, world.now).rekey is None


@pytest.mark.parametrize("devices", [{"a/": 1}, {"a/": {}}, [1], {"a/": {"type": "http", "options": {"uri": "//["}}}])
def test_unexpected_audit_response_does_not_fail_the_backup(world: World, devices: object) -> None:
    world.vault.on("GET", "sys/audit", {"data": devices})
    report = world.run()
    assert report.outcome.is_success
    assert "audit_devices" in report.snapshot["dependencies"]["unreadable"]


@pytest.mark.parametrize(
    "rule", [{"min_count": 3}, {"min_count": 1, "daily": 3}, {"min_count": 1, "monthly": 3}], ids=str
)
@pytest.mark.slow
def test_forged_manifests_do_not_displace_the_snapshots_of_this_host(world: World, rule: dict[str, int]) -> None:
    destinations = [{"type": "filesystem", "path": "a", "retention": {"max_age_days": 0, **rule}}]
    store, names = world.store("a"), []
    for month in range(4):
        world.now = NOW + 31 * month * DAY
        report = world.run(destinations=destinations, min_interval=0)
        assert report.snapshot is not None
        assert report.result == "success", report.problem
        names.append(report.snapshot["name"])
        for hour in (1, 2, 3):
            store.add(world.now + timedelta(hours=hour), index=1, key_counts={})
    assert [name for name in names if name in store.data] == names[1:]
    world.now += DAY
    world.run(destinations=destinations, min_interval=0)
    kept = [name for name in names if name in store.data]
    assert read_own_snapshots(world)["a"][:-1] == kept, "a deleted snapshot is forgotten"


def read_own_snapshots(world: World) -> dict[str, list[str]]:
    names: dict[str, list[str]] = json.loads((world.directory / "state" / "state.json").read_text())["own_snapshots"]
    return names


def test_forged_manifest_does_not_hide_a_loss_of_data(world: World) -> None:
    assert world.run().result == "success"
    world.store("b").add(NOW + timedelta(hours=1), index=None, key_counts=None)
    world.now += DAY
    serve(world.vault, archives.archive(archives.members(archives.encode_entry(*next(iter(archives.SMALL))))))
    assert world.run().result == "flagged"
    assert read_own_snapshots(world) == {"a": [NAME], "b": [NAME]}


def test_snapshot_that_only_a_forged_manifest_flags_stays_protected(world: World) -> None:
    assert world.run().result == "success"
    world.store("b").add(NOW + timedelta(hours=1), index=10**9)
    world.now += DAY
    assert world.run().result == "flagged"
    assert len(read_own_snapshots(world)["a"]) == 2


def test_unexpected_exception_of_an_optional_store_is_a_warning(world: World) -> None:
    world.store("b").errors["checksum"] = KeyError("ContentLength")
    destinations = [{"type": "filesystem", "path": "a"}, {"type": "filesystem", "path": "b", "required": False}]
    report = world.run(destinations=destinations)
    assert report.outcome.is_success
    assert any("KeyError" in one.text for one in report.remarks)


def test_a_snapshot_is_not_dated_later_than_its_request(world, monkeypatch):
    """Its name needs the next second. A recovery promises all writes until the time of the snapshot."""
    world.store("a").add(NOW)
    world.now = NOW + timedelta(seconds=0.25)
    requested_at, download = [], Source.download

    def record_request(source, timeout):
        requested_at.append(world.now)
        return download(source, timeout)

    monkeypatch.setattr(Source, "download", record_request)
    taken_at = datetime.fromisoformat(world.run().snapshot["taken_at"])
    assert [taken_at] == requested_at == [NOW + timedelta(seconds=1)]


def test_files_in_an_optional_store_do_not_change_the_date(world: World) -> None:
    for seconds in range(60):
        world.store("b").add(NOW + timedelta(seconds=seconds), none=True)
    destinations = [{"type": "filesystem", "path": "a"}, {"type": "filesystem", "path": "b", "required": False}]
    assert world.run(destinations=destinations).snapshot["taken_at"] == (NOW + timedelta(seconds=5)).isoformat()


@pytest.mark.parametrize("min_interval", [0, 7200], ids=["snapshot", "skipped run"])
@pytest.mark.parametrize(("version", "metric"), [(None, 0), ("0.9.0", 1)])
def test_reports_an_outdated_kit(world, version, metric, min_interval):
    first = world.run().snapshot
    assert world.metric("kit_outdated") is None
    record = describe_kit(first["cluster_id"], [version or first["vault_version"]], {}, "", True)
    write_kit_record(world.store("b"), record, 1)
    world.now += timedelta(hours=1)
    assert world.run(min_interval=min_interval).outcome.is_success
    assert world.metric("kit_outdated") == metric


@pytest.mark.parametrize("has_program", [True, False])
def test_each_backup_replaces_a_lost_program_or_reports_the_kit(world, monkeypatch, tmp_path_factory, has_program):
    program, folder = tmp_path_factory.mktemp("bin") / "vault", tmp_path_factory.mktemp("server-files")
    program.write_bytes(b"program" if has_program else b"another version")
    sha256 = hashlib.sha256(b"program").hexdigest()
    monkeypatch.setattr(server_files, "open_store", lambda _options: open_store({"path": str(folder)}))
    first = world.run().snapshot
    write_kit_record(world.store("b"), describe_kit(first["cluster_id"], [], {}, "", True, [sha256]), 1)
    world.now += timedelta(minutes=1)
    report = world.run(program=str(program))
    assert (report.outcome.is_success, report.kit_outdated) == (True, not has_program)
    assert [file.read_bytes() for file in folder.glob("*.snap")] == [b"program"] * has_program
    skipped = world.run(min_interval=7200)
    assert (skipped.result, skipped.kit_outdated) == ("skipped", not has_program)
