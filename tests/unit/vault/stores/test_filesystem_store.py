# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the snapshot store in a directory."""

from __future__ import annotations

import os
import stat
from datetime import datetime, timedelta, timezone
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.archive import open_archive
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.raft_log.chain import Member
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores import filesystem
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.base import StoredSnapshot
from lab.stores import open_store

OLD_NAME, NEW_NAME = "vault-20261123T053000Z.snap", "vault-20261124T053000Z.snap"
DAY = timedelta(days=1)


@pytest.fixture
def directory(tmp_path: Path) -> Path:
    return tmp_path / "snapshots"


@pytest.fixture
def store(directory: Path) -> filesystem.FilesystemStore:
    return filesystem.FilesystemStore(str(directory))


def put(store: filesystem.FilesystemStore, name: str, data: bytes = b"snapshot") -> None:
    with store.writer(name) as writer:
        writer.write(data[:3])
        writer.write(data[3:])


def test_looks_up_only_regular_files(tmp_path: Path) -> None:
    store = open_store({"type": "filesystem", "path": str(tmp_path)})
    (tmp_path / NEW_NAME).write_bytes(b"data")
    (tmp_path / OLD_NAME).symlink_to(NEW_NAME)
    assert [store.look_up(NEW_NAME)] == store.list_snapshots()
    with pytest.raises(FileError, match="not a regular file"):
        store.look_up(OLD_NAME)


def test_written_files_are_readable_only_by_their_owner(store: filesystem.FilesystemStore, directory: Path) -> None:
    put(store, NEW_NAME)
    store.write_manifest(NEW_NAME, {"index": 7})

    with store.reader(NEW_NAME) as chunks:
        assert b"".join(chunks) == b"snapshot"
    assert store.read_manifest(NEW_NAME) == {"index": 7}
    assert store.checksum_matches(NEW_NAME, "0" * 64) is None
    assert stat.S_IMODE(directory.stat().st_mode) == 0o700
    assert {stat.S_IMODE(file.stat().st_mode) for file in directory.iterdir()} == {0o600}


def test_lists_the_newest_first_and_whether_a_manifest_exists(store: filesystem.FilesystemStore) -> None:
    put(store, OLD_NAME)
    store.write_manifest(OLD_NAME, {})
    put(store, NEW_NAME)

    assert store.list_snapshots() == [
        StoredSnapshot(NEW_NAME, datetime(2026, 11, 24, 5, 30, tzinfo=timezone.utc), 8, has_manifest=False),
        StoredSnapshot(OLD_NAME, datetime(2026, 11, 23, 5, 30, tzinfo=timezone.utc), 8, has_manifest=True),
    ]


def test_does_not_list_other_files(store: filesystem.FilesystemStore, directory: Path) -> None:
    put(store, NEW_NAME)
    (directory / ".hidden.snap").touch()
    (directory / "notes.txt").touch()
    (directory / "directory.snap").mkdir()
    (directory / "latest.snap").symlink_to(NEW_NAME)

    assert [stored.name for stored in store.list_snapshots()] == [NEW_NAME]


def test_lists_the_others_if_a_snapshot_is_deleted_meanwhile(
    store: filesystem.FilesystemStore, directory: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    names = [f"prod-2026112{day}T030000Z.snap" for day in range(3)]
    for name in names:
        put(store, name)

    def scan_and_delete(scan, _limit):
        yield from scan
        for name in names[1:]:
            (directory / name).unlink()

    monkeypatch.setattr(filesystem, "islice", scan_and_delete)
    assert len(store.list_snapshots()) == 1


def test_missing_directory_counts_as_empty(store: filesystem.FilesystemStore, directory: Path) -> None:
    assert store.list_snapshots() == []
    assert store.list_weaknesses() == []
    assert store.clean(DAY) == []
    assert not directory.exists()


def test_does_not_create_the_directory_without_its_mount_point(tmp_path: Path) -> None:
    store = filesystem.FilesystemStore(str(tmp_path / "mount" / "snapshots"))

    with pytest.raises(FileError, match="mount does not exist"):
        put(store, NEW_NAME)
    with pytest.raises(FileError, match="mount does not exist"):
        store.list_snapshots()
    assert list(tmp_path.iterdir()) == []


def test_interrupted_write_leaves_no_files(store: filesystem.FilesystemStore, directory: Path) -> None:
    def fail() -> None:
        with store.writer(NEW_NAME) as writer:
            writer.write(b"half")
            raise ZeroDivisionError

    with pytest.raises(ZeroDivisionError):
        fail()

    assert list(directory.iterdir()) == []


@pytest.mark.skipif(not Path("/dev/full").exists(), reason="needs /dev/full")
def test_reports_a_full_disk_during_the_write(store: filesystem.FilesystemStore) -> None:
    with Path("/dev/full").open("wb", buffering=0) as full_device:
        writer = filesystem._FileWriter(full_device, Path("/backup/x.snap"))
        with pytest.raises(FileError, match=r"Cannot write /backup/x\.snap: No space left on device"):
            writer.write(b"data")


def test_removes_partial_files_of_killed_runs_only(store: filesystem.FilesystemStore, directory: Path) -> None:
    put(store, OLD_NAME)
    partial_file = directory / f".{OLD_NAME}.0123456789abcdef.partial"
    partial_file.write_bytes(b"half")
    (foreign := directory / ".cron.snap.partial").write_bytes(b"half")

    with store.writer(NEW_NAME) as writer:
        writer.write(b"half of another")
        assert store.clean(timedelta(0)) == [f"unfinished file {partial_file}"]
        writer.write(b" and the rest")
    foreign.unlink()

    assert sorted(file.name for file in directory.iterdir()) == [OLD_NAME, NEW_NAME]


def test_deletes_the_manifest_before_the_snapshot(
    store: filesystem.FilesystemStore, directory: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    put(store, NEW_NAME)
    store.write_manifest(NEW_NAME, {})
    deleted: list[str] = []
    unlink = os.unlink
    monkeypatch.setattr(os, "unlink", lambda name, **options: (deleted.append(name), unlink(name, **options)))

    store.delete(NEW_NAME)
    store.delete(NEW_NAME)

    assert deleted[:2] == [f"{NEW_NAME}.json", NEW_NAME]
    assert list(directory.iterdir()) == []


def test_reports_a_missing_snapshot(store: filesystem.FilesystemStore) -> None:
    put(store, OLD_NAME)

    assert store.read_manifest(NEW_NAME) is None
    with pytest.raises(FileError, match=f"{NEW_NAME} does not exist"), store.reader(NEW_NAME):
        pass


@pytest.mark.parametrize("name", ["../vault.snap", ".vault.snap", "vault.txt", "a/b.snap", "a\nb.snap", ""])
def test_refuses_names_outside_the_directory(store: filesystem.FilesystemStore, name: str) -> None:
    with pytest.raises(FileError, match="is not a valid snapshot name"):
        put(store, name)
    with pytest.raises(FileError, match="is not a valid snapshot name"):
        store.delete(name)


def test_warns_of_open_permissions_and_low_free_space(
    store: filesystem.FilesystemStore, directory: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    put(store, NEW_NAME)
    assert store.list_weaknesses() == []

    directory.chmod(0o755)
    monkeypatch.setattr(filesystem.shutil, "disk_usage", lambda _path: type("Usage", (), {"free": 15}))

    mode, free = store.list_weaknesses()
    assert "mode 0755" in mode
    assert "15 bytes free" in free


def test_opens_a_store_from_its_options() -> None:
    store = open_store({"type": "filesystem", "path": "/var/backups/vault", "required": False, "retention": {}})

    assert store.label == "/var/backups/vault"


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"prefix": "backup"}, "type must be one of"),
        ({"type": "ftp", "path": "/backup"}, "not 'ftp'"),
        ({"type": "filesystem"}, "is missing path"),
        ({"type": "filesystem", "path": ""}, "is missing path"),
        ({"type": "filesystem", "path": "/backup", "pth": 1, "bucket": "x"}, "Unknown option 'bucket', 'pth'"),
        ({"type": "filesystem", "path": "backup"}, "is not an absolute path"),
        ({"type": "filesystem", "path": 5}, "path of the filesystem destination must be of type str, not int"),
    ],
)
def test_error_names_invalid_options(options: dict[str, object], message: str) -> None:
    with pytest.raises(FileError, match=message):
        open_store(options)


def test_listing_has_a_limit(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(filesystem, "MAX_ENTRIES", 1)
    store = filesystem.FilesystemStore(str(tmp_path))
    put(store, OLD_NAME)
    assert len(store.list_snapshots()) == 1
    put(store, NEW_NAME)
    with pytest.raises(FileError, match="more than 1 entries"):
        store.list_snapshots()


def test_a_segment_with_a_high_raft_index_is_read(tmp_path):
    store = open_store({"type": "filesystem", "path": str(tmp_path / "store"), "log_key": "5c" * 32})
    archive = open_archive(store)
    archive.begin(Member("prod-20270104T194600Z.snap", "ab" * 32, 10**6, 1799091960), 3, 10)
    assert archive.read_head().index == 10**6
    [segment] = archive.iter_backward(archive.read_head().name, 0)
    assert store.look_up(segment.name).stored_at
