# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test which snapshot is selected from several stores."""

from __future__ import annotations

import errno
import hashlib
import json
from contextlib import contextmanager
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError, SnapshotError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog import fetch as fetch_module
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.fetch import FetchResult, fetch
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.listing import summarize_stores
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import NEWEST, Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.filesystem import FilesystemStore
from lab import archives
from unit.vault.backup.world import NOW, MemoryStore

DAY = timedelta(days=1)
STATE = b"".join(archives.encode_entry(*entry) for entry in archives.SMALL)


def make_snapshot(index: int) -> bytes:
    return archives.archive(archives.members(STATE, archives.meta_json(len(STATE), Index=index)))


def add(store: MemoryStore, when: datetime, index: int = 1, **manifest: Any) -> str:
    data = make_snapshot(index)
    return store.add(when, data, **{"index": index, "sha256": hashlib.sha256(data).hexdigest(), **manifest})


@pytest.fixture
def store() -> MemoryStore:
    return MemoryStore("a")


def run_fetch(
    dest: Path, *stores: MemoryStore, name: str = "latest", candidates: int = 3, check: bool = False
) -> FetchResult:
    return fetch(stores, Request.parse(name), dest, candidates, NOW, check)


class TestLatest:
    def test_writes_snapshot_and_manifest(self, store: MemoryStore, tmp_path: Path) -> None:
        add(store, NOW - 2 * DAY, 1)
        name = add(store, NOW - DAY, 2)
        fetched = run_fetch(tmp_path, store)
        path = tmp_path / name
        assert (fetched.path, fetched.changed, fetched.rejected, fetched.doubts) == (path, True, [], [])
        assert path.read_bytes() == make_snapshot(2)
        assert path.stat().st_mode & 0o777 == 0o600
        assert json.loads((tmp_path / f"{name}.json").read_text()) == store.manifests[name]
        assert sorted(file.name for file in tmp_path.iterdir()) == [name, f"{name}.json"]

    def test_check_mode_returns_the_path_in_a_future_directory(self, store: MemoryStore, tmp_path: Path) -> None:
        name = add(store, NOW)
        assert run_fetch(tmp_path / "recovery", store, check=True).path == tmp_path / "recovery" / name

    def test_keeps_an_existing_valid_copy(self, store: MemoryStore, tmp_path: Path) -> None:
        add(store, NOW)
        path = tmp_path / "x.snap"
        assert run_fetch(path, store, check=True).changed is True
        assert not path.exists()
        assert [run_fetch(path, store, check=check).changed for check in (False, True, False)] == [True, False, False]
        path.write_bytes(b"damaged")
        assert run_fetch(path, store).changed is True
        Path(f"{path}.json").unlink()
        assert [run_fetch(path, store).changed, run_fetch(path, store).changed] == [True, False]

    @pytest.mark.parametrize("damage", ["cut", "replaced", "gone", "manifest"])
    def test_falls_back_to_the_previous_snapshot(self, store: MemoryStore, tmp_path: Path, damage: str) -> None:
        old, new = add(store, NOW - DAY, 1), add(store, NOW, 2)
        if damage == "cut":
            store.data[new] = store.data[new][:-1]
        elif damage == "replaced":
            store.data[new] = make_snapshot(3)
        elif damage == "manifest":
            store.manifests[new]["sha256"] = None
        else:
            _make_unreadable(store, new)
        fetched = run_fetch(tmp_path / "x.snap", store)
        assert fetched.copy.entry.name == old
        assert [(rejection["name"], rejection["store"]) for rejection in fetched.rejected] == [(new, "a")]
        assert fetched.rejected[0]["problem"]
        assert (tmp_path / "x.snap").read_bytes() == make_snapshot(1)

    @pytest.mark.parametrize("foreign_object", ["long name", "deep", "version", "seal"])
    def test_skips_objects_that_are_not_from_a_backup(self, tmp_path: Path, foreign_object: str) -> None:
        directory, dest = tmp_path / "store", tmp_path / "dest"
        directory.mkdir()
        dest.mkdir()
        data = make_snapshot(1)
        sha256 = hashlib.sha256(data).hexdigest()
        manifests = {
            "long name": json.dumps({"sha256": sha256}),
            "deep": '{"a": ' + "[" * 10**5,
            "version": json.dumps({"sha256": sha256, "vault_version": 5}),
            "seal": json.dumps({"sha256": sha256, "seal_type": ["awskms"]}),
        }
        new = f"{'x' * (226 if foreign_object == 'long name' else 1)}-{NOW:%Y%m%dT%H%M%SZ}.snap"
        old = f"x-{NOW - DAY:%Y%m%dT%H%M%SZ}.snap"
        for name, manifest in ((old, manifests["long name"]), (new, manifests[foreign_object])):
            (directory / name).write_bytes(data)
            (directory / f"{name}.json").write_text(manifest)
        fetched = fetch([FilesystemStore(str(directory))], NEWEST, dest, 3, NOW)
        assert fetched.copy.entry.name == old
        ((problem, name),) = ((rejection["problem"], rejection["name"]) for rejection in fetched.rejected)
        assert name == new
        assert "too long for a snapshot name" in problem if foreign_object == "long name" else "is damaged" in problem

    def test_prefers_another_copy_to_an_older_snapshot(self, store: MemoryStore, tmp_path: Path) -> None:
        other = MemoryStore("b")
        for target in (store, other):
            add(target, NOW - DAY, 1)
            new = add(target, NOW, 2)
        store.data[new] = b""
        fetched = run_fetch(tmp_path, store, other)
        assert (fetched.copy.entry.name, fetched.copy.store.label) == (new, "b")
        assert [rejection["store"] for rejection in fetched.rejected] == ["a"]

    def test_previous_selects_the_second_newest_valid_snapshot(self, store: MemoryStore, tmp_path: Path) -> None:
        other = MemoryStore("b")
        names = [add(store, NOW - day * DAY, 10 - day) for day in range(4)]
        add(other, NOW - DAY, 9)
        store.manifests[names[0]]["flagged"] = "it is empty"
        assert run_fetch(tmp_path, store, other, name="previous").copy.entry.name == names[2]

    def test_never_selects_flagged_or_unverified_snapshots(self, store: MemoryStore, tmp_path: Path) -> None:
        valid_name = add(store, NOW - 9 * DAY)
        for day in range(1, 9):
            add(store, NOW - day * DAY, flagged="it is empty")
        store.add(NOW, archives.dated(NOW.timestamp()), none=True)
        fetched = run_fetch(tmp_path, store, candidates=1)
        assert fetched.copy.entry.name == valid_name
        *flagged, unverified = (rejection["problem"] for rejection in fetched.rejected)
        assert flagged == ["it is flagged: it is empty"] * 8
        assert "it has no manifest" in unverified

    def test_stops_after_the_given_number_of_candidates(self, store: MemoryStore, tmp_path: Path) -> None:
        old = add(store, NOW - 2 * DAY)
        for day in range(2):
            store.data[add(store, NOW - day * DAY)] = b""
        with pytest.raises(SnapshotError, match=f"it is empty.*Not tried: {old}; you can request any of them by name"):
            run_fetch(tmp_path, store, candidates=2)
        assert list(tmp_path.iterdir()) == []
        assert run_fetch(tmp_path, store).copy.entry.name == old

    def test_reports_an_unreachable_store(self, store: MemoryStore, tmp_path: Path) -> None:
        other = MemoryStore("b")
        store.errors["list_snapshots"] = FileError("no route")
        name = add(other, NOW)
        fetched = run_fetch(tmp_path, store, other)
        assert (fetched.copy.entry.name, fetched.unreachable) == (name, [{"store": "a", "problem": "no route"}])
        other.errors["list_snapshots"] = FileError("no key")
        with pytest.raises(FileError, match=r"\[a\] no route \[b\] no key"):
            run_fetch(tmp_path, store, other)

    def test_fails_without_snapshots(self, store: MemoryStore, tmp_path: Path) -> None:
        with pytest.raises(SnapshotError, match="Cannot find a valid snapshot for 'latest': there is no snapshot"):
            run_fetch(tmp_path, store)

    def test_does_not_try_other_copies_if_the_local_disk_is_full(
        self, store: MemoryStore, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        add(store, NOW - DAY)
        add(store, NOW)
        original = fetch_module.new_file

        @contextmanager
        def open_on_full_disk(path: Path) -> Any:
            with original(path) as file:

                class FullDiskFile:
                    def write(self, _data: bytes) -> None:
                        raise OSError(errno.ENOSPC, "No space left on device")

                yield FullDiskFile()
                file.flush()

        monkeypatch.setattr(fetch_module, "new_file", open_on_full_disk)
        with pytest.raises(FileError, match="No space left on device"):
            run_fetch(tmp_path, store)
        assert store.changes().count("read") == 1
        assert list(tmp_path.iterdir()) == []


def _make_unreadable(store: MemoryStore, name: str) -> None:
    original = store.reader

    @contextmanager
    def reader(requested_name: str) -> Any:
        if requested_name == name:
            raise FileError("it is in an archive")
        with original(requested_name) as chunks:
            yield chunks

    store.reader = reader  # type: ignore[method-assign]


class TestByName:
    def test_returns_a_flagged_snapshot_with_a_warning(self, store: MemoryStore, tmp_path: Path) -> None:
        name = add(store, NOW, flagged="its index went back")
        assert "is flagged: its index went back" in run_fetch(tmp_path, store, name=name).doubts[0]

    def test_returns_an_unverified_snapshot_with_a_warning(self, store: MemoryStore, tmp_path: Path) -> None:
        name = add(store, NOW, none=True)
        fetched = run_fetch(tmp_path, store, name=name)
        assert "has no manifest" in fetched.doubts[0]
        assert [file.name for file in tmp_path.iterdir()] == [name]

    def test_does_not_fall_back_to_another_snapshot(self, store: MemoryStore, tmp_path: Path) -> None:
        add(store, NOW - DAY)
        name = add(store, NOW)
        store.data[name] = b""
        with pytest.raises(SnapshotError, match="it is empty"):
            run_fetch(tmp_path, store, name=name)


class TestByTime:
    @pytest.mark.parametrize("name", ["2026-11-23T02:00:00Z", "2026-11-23T04:00:00+02:00"])
    def test_returns_the_newest_snapshot_before_that_time(self, store: MemoryStore, tmp_path: Path, name: str) -> None:
        names = [add(store, NOW - day * DAY, 10 - day) for day in range(3)]
        assert run_fetch(tmp_path, store, name=name).copy.entry.name == names[1]

    def test_refuses_a_time_without_a_time_zone(self, store: MemoryStore, tmp_path: Path) -> None:
        """If a local time east of Greenwich were read as UTC, the selected snapshot would be too new."""
        add(store, NOW)
        with pytest.raises(SnapshotError, match="has no time zone"):
            run_fetch(tmp_path, store, name="2026-11-23 15:00")

    def test_refuses_an_invalid_time(self, store: MemoryStore, tmp_path: Path) -> None:
        with pytest.raises(SnapshotError, match="'yesterday' is not a valid snapshot"):
            run_fetch(tmp_path, store, name="yesterday")


class TestClock:
    @pytest.mark.parametrize("flagged", [None, "its index jumped"])
    def test_warns_of_a_higher_index_unless_that_snapshot_is_flagged(
        self, store: MemoryStore, tmp_path: Path, flagged: str | None
    ) -> None:
        add(store, NOW - DAY, 900, flagged=flagged)
        add(store, NOW, 20)
        assert ("lower Raft index" in str(run_fetch(tmp_path, store).doubts)) is (flagged is None)

    def test_ignores_a_future_snapshot_with_a_lower_index(self, store: MemoryStore, tmp_path: Path) -> None:
        add(store, NOW + 400 * DAY, 5)
        name = add(store, NOW - DAY, 9)
        assert run_fetch(tmp_path, store).copy.entry.name == name

    def test_prefers_the_highest_index_if_the_clock_went_back(self, store: MemoryStore, tmp_path: Path) -> None:
        newest = add(store, NOW + 7 * DAY, 9)
        add(store, NOW + 6 * DAY, 8)
        add(store, NOW - DAY, 5)
        assert run_fetch(tmp_path, store).copy.entry.name == newest

    def test_compares_names_if_all_snapshots_are_from_the_future(self, store: MemoryStore, tmp_path: Path) -> None:
        newest = add(store, NOW + 7 * DAY, 9)
        add(store, NOW + 6 * DAY, 8)
        assert run_fetch(tmp_path, store).copy.entry.name == newest


class TestOverview:
    def test_lists_valid_snapshots_first(self, store: MemoryStore) -> None:
        names = [
            add(store, NOW - 3 * DAY),
            add(store, NOW - 2 * DAY),
            add(store, NOW - DAY, flagged="it is empty"),
            add(store, NOW, none=True),
        ]
        result = summarize_stores([store], 20, NOW)
        assert [entry["name"] for entry in result["snapshots"]] == [names[1], names[0], names[2], names[3]]
        assert [entry["verified"] for entry in result["snapshots"]] == [True, True, True, False]
        assert result["latest"]["name"] == names[1]
        (state,) = result["stores"]
        assert (state["count"], state["unverified"], state["warnings"]) == (4, 1, ["a has no versioning."])

    def test_limits_the_number_of_snapshots(self, store: MemoryStore) -> None:
        for day in range(50):
            add(store, NOW - day * DAY)
        assert len(summarize_stores([store], 3, NOW)["snapshots"]) == 3

    def test_reports_a_damaged_manifest(self, store: MemoryStore) -> None:
        add(store, NOW)
        store.errors["read_manifest"] = FileError("damaged")
        (entry,) = summarize_stores([store], 3, NOW)["snapshots"]
        assert (entry["verified"], entry["problem"]) == (False, "damaged")

    def test_reports_an_unreachable_store(self, store: MemoryStore) -> None:
        store.errors["list_snapshots"] = FileError("no route")
        result = summarize_stores([store, MemoryStore("b")], 3, NOW)
        assert [entry["problem"] for entry in result["stores"]] == ["no route", None]
        assert result["latest"] is None
