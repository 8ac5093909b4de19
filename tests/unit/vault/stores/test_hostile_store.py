# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test snapshot selection and retention in a store that a hostile user can write to."""

from __future__ import annotations

import json
import os
from datetime import datetime
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import RecoveryError, S3Error
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.retention import Retention
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.settings import Destination
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.take import Upload
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.fetch import fetch, find
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.listing import summarize_stores
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import NEWEST, Request
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof.escrow import _find_existing
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.cluster_lock import lock_store
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.authentication import NO_KEYS
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.filesystem import FilesystemStore
from unit.test_untrusted import hostile
from unit.vault.backup.world import LINE, NOW, MemoryStore
from unit.vault.catalog.test_fetch import DAY, add


def name_at(when: datetime) -> str:
    return f"prod-{when:%Y%m%dT%H%M%SZ}.snap"


OLD, GOOD, NEW = name_at(NOW - 9 * DAY), name_at(NOW - 5 * DAY), name_at(NOW - DAY)


@pytest.fixture
def directory(tmp_path: Path) -> Path:
    """Return a directory with the snapshots OLD and GOOD."""
    memory, path = MemoryStore("a"), tmp_path / "store"
    path.mkdir(mode=0o700)
    for name in (add(memory, NOW - 9 * DAY, 10), add(memory, NOW - 5 * DAY, 20)):
        (path / name).write_bytes(memory.data[name])
        (path / f"{name}.json").write_text(json.dumps(memory.manifests[name]))
    return path


def copy_old(directory: Path, target: str, **changes: Any) -> None:
    (directory / target).write_bytes((directory / OLD).read_bytes())
    os.utime(directory / target, (NOW.timestamp(), NOW.timestamp()))
    manifest = json.loads((directory / f"{OLD}.json").read_text())
    (directory / f"{target}.json").write_text(json.dumps({**manifest, **changes}))


def run_retention(store: Any) -> Upload:
    upload = Upload(Destination(store, retention=Retention(0, 1)))
    upload.scan(NOW, clean=False)
    upload.prune(NOW, LINE, {entry.name for entry in upload.entries})
    return upload


EDITED = {"name": NEW, "taken_at": (NOW - DAY).isoformat()}


@pytest.mark.parametrize("changes", [{}, {"name": NEW}, {"taken_at": None}, EDITED, dict.fromkeys([*EDITED, "index"])])
def test_old_snapshot_under_a_newer_name(directory: Path, tmp_path: Path, changes: dict[str, Any]) -> None:
    copy_old(directory, NEW, **changes)
    store = FilesystemStore(str(directory))
    for result in (fetch([store], NEWEST, tmp_path, 1, NOW), find(directory, 1, NOW)):
        assert result.copy.entry.name == GOOD
        assert [(entry["name"], "older snapshot" in entry["problem"]) for entry in result.rejected] == [(NEW, True)]
    assert "is flagged" in fetch([store], Request.parse(NEW), tmp_path, 1, NOW).doubts[0]
    summary = summarize_stores([store], 5, NOW)
    assert summary["latest"]["name"] == GOOD
    assert [line.split()[0] for line in summary["table"] if "  flagged" in line] == [NEW]
    upload = run_retention(store)
    assert upload.pruned == [OLD]
    assert NEW in upload.remarks[0].text


def test_old_snapshot_under_a_name_without_a_timestamp(directory: Path, tmp_path: Path) -> None:
    copy_old(directory, "z.snap", name="z.snap")
    store = FilesystemStore(str(directory))
    assert fetch([store], NEWEST, tmp_path, 1, NOW).copy.entry.name == GOOD
    single = find(directory / "z.snap", 1, NOW)
    assert (single.copy.entry.taken_at, (single.manifest or {})["flagged"]) == (NOW - 9 * DAY, None)
    assert run_retention(store).pruned == [OLD, "z.snap"]


def test_forged_index_is_rejected(directory: Path, tmp_path: Path) -> None:
    copy_old(directory, NEW, **EDITED, index=30)
    result = fetch([FilesystemStore(str(directory))], NEWEST, tmp_path, 3, NOW)
    assert result.copy.entry.name == GOOD
    assert "its Raft index is 10, but its manifest has 30" in result.rejected[0]["problem"]


def test_renamed_old_snapshot_causes_only_a_warning_if_the_original_is_deleted(directory: Path, tmp_path: Path) -> None:
    copy_old(directory, NEW, **EDITED)
    (directory / OLD).unlink()
    result = fetch([FilesystemStore(str(directory))], NEWEST, tmp_path, 3, NOW)
    assert result.copy.entry.name == NEW
    assert f"lower Raft index than the older snapshot {GOOD}" in result.doubts[0]


def test_many_damaged_manifests_hide_nothing(directory: Path, tmp_path: Path) -> None:
    for day in range(1, 5):
        (directory / name_at(NOW - day * DAY)).write_bytes(b"x")
        (directory / f"{name_at(NOW - day * DAY)}.json").write_text("[" * 200_000)
    store = FilesystemStore(str(directory))
    assert fetch([store], NEWEST, tmp_path, 3, NOW).copy.entry.name == GOOD
    assert summarize_stores([store], 5, NOW)["latest"]["name"] == GOOD
    assert _find_existing(store, "0" * 64, NO_KEYS) is None
    upload = run_retention(store)
    assert (upload.problem, upload.prune_problem, upload.pruned, len(upload.remarks)) == (None, None, [OLD], 4)


@pytest.mark.slow
def test_wrong_value_in_each_manifest_field(directory: Path, tmp_path: Path) -> None:
    copy_old(directory, NEW)
    store, path = FilesystemStore(str(directory)), directory / f"{NEW}.json"
    optional = {"vault_version": "1.21.0", "seal_type": "shamir", "passport": {"key_generation": "a"}, "escrow_of": {}}
    for body in hostile({**json.loads(path.read_text()), **optional}):
        path.write_bytes(body)
        assert summarize_stores([store], 5, NOW)["latest"]
        assert fetch([store], NEWEST, tmp_path, 3, NOW, check=True)


def test_refused_deletions_do_not_stop_retention() -> None:
    class LockedStore(MemoryStore):
        def delete(self, name: str) -> None:
            if name < GOOD:
                raise S3Error("locked", "AccessDenied", 403)
            super().delete(name)

    store = LockedStore("a")
    for day in (9, 8, 7, 6, 5, 1):
        store.add(NOW - day * DAY)
    upload = run_retention(store)
    assert (upload.pruned, upload.prune_problem, upload.kept) == ([GOOD], "locked", 5)


@pytest.mark.parametrize("changes", [{"cluster_id": "other"}, {"escrow_of": {"index": 1}}, {"index": 30}])
def test_edited_manifest_does_not_hide_a_copy(directory: Path, tmp_path: Path, changes: dict[str, Any]) -> None:
    copy_old(directory, NEW, **EDITED, **changes)
    for result in (fetch([FilesystemStore(str(directory))], NEWEST, tmp_path, 3, NOW), find(directory, 3, NOW)):
        assert (result.copy.entry.name, [entry["name"] for entry in result.rejected]) == (GOOD, [NEW])


def test_forged_index_is_rejected_if_the_file_was_already_downloaded(directory: Path, tmp_path: Path) -> None:
    copy_old(directory, NEW, **EDITED, index=30)
    store, dest = FilesystemStore(str(directory)), tmp_path / "vault.snap"
    fetch([store], Request.parse(OLD), dest, 1, NOW)
    assert fetch([store], NEWEST, dest, 3, NOW).copy.entry.name == GOOD


def test_copy_without_a_manifest_in_a_directory(directory: Path) -> None:
    (directory / NEW).write_bytes((directory / OLD).read_bytes())
    assert find(directory, 3, NOW).copy.entry.name == GOOD


@pytest.mark.parametrize("has_original", [True, False])
def test_decoy_does_not_hide_a_higher_index(directory: Path, tmp_path: Path, has_original: bool) -> None:
    copy_old(directory, NEW, **EDITED)
    copy_old(directory, name_at(NOW - 2 * DAY), name=None, taken_at=None, sha256="0" * 64, index=1)
    if not has_original:
        (directory / OLD).unlink()
    for result in (fetch([FilesystemStore(str(directory))], NEWEST, tmp_path, 3, NOW), find(directory, 3, NOW)):
        if has_original:
            assert result.copy.entry.name == GOOD
        else:
            assert f"lower Raft index than the older snapshot {GOOD}" in result.doubts[0]


def test_flag_reason_is_one_short_line(directory: Path, tmp_path: Path) -> None:
    copy_old(directory, NEW, flagged="x\nPLAY RECAP" + "y" * 100_000)
    for result in (
        fetch([FilesystemStore(str(directory))], Request.parse(NEW), tmp_path, 1, NOW),
        find(directory / NEW, 1, NOW),
    ):
        [warning] = result.doubts
        assert warning.isprintable()
        assert len(warning) < 2000


def plant_lock(directory: Path, **fields: Any) -> FilesystemStore:
    store = FilesystemStore(str(directory))
    store.write_manifest(f"recovery-lock-{fields['id']}.snap", {"since": NOW.isoformat(), "nodes": ["n"], **fields})
    return store


@pytest.mark.parametrize("lock_id", [5, "", None])
def test_lock_that_cannot_be_forced_is_ignored(directory: Path, lock_id: object) -> None:
    lock_store(plant_lock(directory, id=lock_id), {"id": "mine"}, ["n"], "other", NOW, writes=False)


def test_lock_cannot_add_lines_to_the_message(directory: Path) -> None:
    store = plant_lock(directory, id="a", user="x\nPLAY RECAP" + "y" * 100_000)
    with pytest.raises(RecoveryError) as caught:
        lock_store(store, {"id": "mine"}, ["n"], "", NOW, writes=False)
    assert str(caught.value).isprintable()
    assert len(str(caught.value)) < 2000


@pytest.mark.parametrize(("failing_days", "pruned_days"), [(set(), (9, 8, 7, 6, 5)), ({1, 5, 6, 7, 8, 9}, ())])
def test_one_unavailable_manifest_does_not_block_retention(failing_days: set[int], pruned_days: tuple[int]) -> None:
    failing = {name_at(NOW - day * DAY) for day in failing_days} | {name_at(NOW - DAY / 2)}

    class DegradedStore(MemoryStore):
        def read_manifest(self, name: str) -> dict[str, Any] | None:
            if name in failing:
                raise S3Error("unavailable", "SlowDownRead", 503)
            return super().read_manifest(name)

    store = DegradedStore("a")
    for day in (9, 8, 7, 6, 5, 1, 0.5):
        store.add(NOW - day * DAY)
    upload = Upload(Destination(store, retention=Retention(0, 1)))
    upload.prune(NOW, LINE, set(store.data))
    assert upload.pruned == [name_at(NOW - day * DAY) for day in pruned_days]
    assert upload.prune_problem == (None if pruned_days else "unavailable")


def test_snapshot_that_the_listing_omits_can_be_fetched_by_name(directory: Path, tmp_path: Path) -> None:
    class ForgetfulStore(FilesystemStore):
        def list_snapshots(self) -> list[Any]:
            return [entry for entry in super().list_snapshots() if entry.name != GOOD]

    assert fetch([ForgetfulStore(str(directory))], Request.parse(GOOD), tmp_path, 1, NOW).copy.entry.name == GOOD
