# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a download gets its final name only after it was verified."""

from __future__ import annotations

import errno
import gzip
import os
from collections.abc import Iterator
from datetime import datetime, timedelta, timezone
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    FileError,
    SnapshotCorruptError,
    VaultPermissionError,
    VaultUnreachableError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import download as downloads
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.download import (
    SNAPSHOT_API,
    SnapshotFile,
    file_name,
    find_recent,
    take_snapshot,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.archive import verify_file
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.manifest import (
    Origin,
    manifest_path,
    read_manifest,
    write_manifest,
)
from lab import archives
from unit.vault_api.fake import OTHER, URL, FakeVault, Stream, errors, node, redact, reset, silent

VALID_ARCHIVE = archives.archive()
NOW = datetime(2026, 11, 24, 5, 30, tzinfo=timezone.utc)


def split_into_chunks(data: bytes = VALID_ARCHIVE, size: int = 1000) -> list[bytes | BaseException]:
    return [data[start : start + size] for start in range(0, len(data), size)]


@pytest.fixture
def cluster(vault: FakeVault) -> FakeVault:
    node(vault, URL, 429, leader=OTHER)
    node(vault, OTHER, 200)
    vault.on("GET", "sys/storage/raft/autopilot/state", errors(), 404)
    return vault


@pytest.fixture
def dest(tmp_path: Path) -> Iterator[Path]:
    """Return a directory, and verify at the end that it has no partial files."""
    directory = tmp_path / "backups"
    directory.mkdir()
    yield directory
    assert not [path for path in directory.iterdir() if "partial" in path.name]


def download(vault: FakeVault, dest: Path, *body: Any) -> SnapshotFile:
    vault.on("GET", SNAPSHOT_API, Stream(body or split_into_chunks()), at=OTHER)
    return take_snapshot(
        vault.client(token="hvs.t"), dest, 600.0, now=lambda: NOW, monotonic=iter([10.0, 12.5]).__next__
    )


class TestTakeSnapshot:
    def test_downloads_from_the_leader_and_writes_a_manifest(self, cluster: FakeVault, dest: Path) -> None:
        snapshot = download(cluster, dest)
        assert snapshot.path == dest / "prod-20261124T053000Z.snap"
        assert snapshot.path.read_bytes() == VALID_ARCHIVE
        assert snapshot.path.stat().st_mode & 0o777 == 0o600
        assert (snapshot.info.index, snapshot.duration, snapshot.reused, snapshot.taken_at) == (4711, 2.5, False, NOW)
        assert snapshot.manifest == read_manifest(snapshot.path)
        assert snapshot.manifest["node"] == OTHER
        assert snapshot.manifest["seal_type"] == "shamir"
        (request,) = cluster.sent("GET", SNAPSHOT_API)
        assert (request.node, request.options["timeout"][1]) == (OTHER, 600.0)

    def test_decompresses_the_response_of_a_proxy(self, cluster: FakeVault, dest: Path) -> None:
        body = Stream(split_into_chunks(gzip.compress(VALID_ARCHIVE)))
        cluster.on("GET", SNAPSHOT_API, body, at=OTHER, headers={"Content-Encoding": "gzip"})
        assert (
            take_snapshot(cluster.client(token="hvs.t"), dest, 600.0, now=lambda: NOW).path.read_bytes()
            == VALID_ARCHIVE
        )

    def test_seal_type_is_null_if_an_old_vault_does_not_report_it(self, cluster: FakeVault, dest: Path) -> None:
        node(cluster, OTHER, 200, recovery_seal=True)
        assert download(cluster, dest).manifest["seal_type"] is None

    def test_reads_a_redacted_version_from_autopilot(self, cluster: FakeVault, dest: Path) -> None:
        servers = {"vault-2": {"id": "vault-2", "version": "1.21.0"}, "vault-1": {"id": "vault-1", "version": "1.20.0"}}
        state = {"data": {"healthy": True, "leader": "vault-2", "servers": servers}}
        cluster.clear("GET", "sys/storage/raft/autopilot/state").on("GET", "sys/storage/raft/autopilot/state", state)
        redact(cluster, URL, OTHER)
        redact(cluster, OTHER, None)
        manifest = download(cluster, dest).manifest
        assert (manifest["vault_version"], manifest["cluster_name"]) == ("1.21.0", None)

    def test_writes_to_a_given_file(self, cluster: FakeVault, dest: Path) -> None:
        assert download(cluster, dest / "x.snap").path == dest / "x.snap"
        assert verify_file(dest / "x.snap").index == 4711

    def test_is_not_visible_in_the_directory_before_the_verification(self, cluster: FakeVault, dest: Path) -> None:
        visible_files: list[list[str]] = []

        class ObservedBody(Stream):
            def read(self, _size: int = -1) -> bytes:
                visible_files.append([path.name for path in dest.iterdir() if not path.name.startswith(".")])
                return super().read()

        cluster.on("GET", SNAPSHOT_API, ObservedBody(split_into_chunks()), at=OTHER)
        take_snapshot(cluster.client(token="hvs.t"), dest, 1.0)
        assert len(visible_files) > 2
        assert not any(visible_files)

    @pytest.mark.parametrize(
        ("cluster_name", "expected"),
        [
            ("prod", "prod"),
            (None, "vault"),
            ("", "vault"),
            ("../etc/a b", "---etc-a-b"),
            ("vault-cluster_1", "vault-cluster_1"),
        ],
    )
    def test_file_name_has_cluster_and_time(self, cluster_name: str | None, expected: str) -> None:
        assert file_name(Origin(cluster_name), NOW) == f"{expected}-20261124T053000Z.snap"


INCOMPLETE_DOWNLOADS: dict[str, tuple[list[Any], type[Exception], str]] = {
    "truncated with a 200": (split_into_chunks(VALID_ARCHIVE[:-500]), SnapshotCorruptError, "is incomplete or damaged"),
    "empty": ([b""], SnapshotCorruptError, "is incomplete or damaged"),
    "one byte too many": ([VALID_ARCHIVE, b"x"], SnapshotCorruptError, "is incomplete or damaged"),
    "a page": ([b"<html>"], SnapshotCorruptError, "is incomplete or damaged"),
    "broken off": ([VALID_ARCHIVE[:2000], reset()], VaultUnreachableError, "the connection was lost"),
    "gone silent": ([VALID_ARCHIVE[:2000], silent()], VaultUnreachableError, "no response within 600 s"),
}


@pytest.mark.parametrize("existing", [True, False])
@pytest.mark.parametrize(
    ("body", "kind", "expected"), list(INCOMPLETE_DOWNLOADS.values()), ids=list(INCOMPLETE_DOWNLOADS)
)
def test_incomplete_download_leaves_no_files(
    cluster: FakeVault, dest: Path, body: list[Any], kind: type[Exception], expected: str, existing: bool
) -> None:
    path = dest / "x.snap"
    if existing:
        path.write_bytes(b"yesterday")
        manifest_path(path).write_text("{}")
    with pytest.raises(kind, match=expected) as caught:
        download(cluster, path, *body)
    assert OTHER in str(caught.value)
    remaining_files = {file.name: file.read_bytes() for file in dest.iterdir()}
    assert remaining_files == ({"x.snap": b"yesterday", "x.snap.json": b"{}"} if existing else {})


@pytest.mark.parametrize("existing", [{}, {"x.snap": b"yesterday", "x.snap.json": b"{}"}])
def test_full_disk_keeps_the_existing_snapshot(
    cluster: FakeVault, dest: Path, monkeypatch: pytest.MonkeyPatch, existing: dict[str, bytes]
) -> None:
    for name, data in existing.items():
        (dest / name).write_bytes(data)

    def raise_disk_full(_handle: int) -> None:
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    monkeypatch.setattr(os, "fsync", raise_disk_full)
    with pytest.raises(FileError, match="No space left"):
        download(cluster, dest / "x.snap")
    assert {file.name: file.read_bytes() for file in dest.iterdir()} == existing


def test_killed_run_does_not_leave_the_manifest_of_the_previous_snapshot(
    cluster: FakeVault, dest: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    path = dest / "x.snap"
    path.write_bytes(b"yesterday")
    manifest_path(path).write_text("{}")

    def interrupt(*_arguments: object) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr(downloads, "write_manifest", interrupt)
    with pytest.raises(KeyboardInterrupt):
        download(cluster, path)
    assert verify_file(path).index == 4711
    assert read_manifest(path) is None


def test_error_says_that_the_snapshot_is_complete_if_the_manifest_cannot_be_written(
    cluster: FakeVault, dest: Path
) -> None:
    manifest_path(dest / "x.snap").mkdir()
    with pytest.raises(FileError, match="was written and verified, but its manifest could not be written"):
        download(cluster, dest / "x.snap")
    assert verify_file(dest / "x.snap").index == 4711


def test_refused_request_writes_nothing(cluster: FakeVault, dest: Path) -> None:
    cluster.on("GET", SNAPSHOT_API, errors("permission denied"), 403, at=OTHER)
    with pytest.raises(VaultPermissionError):
        take_snapshot(cluster.client(token="hvs.t"), dest, 1.0)
    assert list(dest.iterdir()) == []


class TestExisting:
    def put(self, dest: Path, age: int, data: bytes | None = None) -> Path:
        path = dest / f"prod-{NOW - timedelta(seconds=age):%Y%m%dT%H%M%SZ}.snap"
        path.write_bytes(archives.dated(NOW.timestamp() - age) if data is None else data)
        return path

    def find(self, dest: Path) -> SnapshotFile | None:
        return find_recent(dest, timedelta(seconds=3600), NOW)

    @pytest.mark.parametrize(("age", "reused"), [(0, True), (3600, True), (3601, False)])
    def test_reuses_a_snapshot_up_to_the_maximum_age(self, dest: Path, age: int, reused: bool) -> None:
        path = self.put(dest, age)
        for location in (dest, path):
            snapshot = self.find(location)
            assert (snapshot is not None) is reused
            if snapshot is not None:
                assert (snapshot.path, snapshot.reused, snapshot.manifest, snapshot.info.index) == (
                    path,
                    True,
                    {},
                    4711,
                )

    def test_returns_the_manifest(self, dest: Path) -> None:
        path = self.put(dest, 0)
        manifest = write_manifest(path, verify_file(path), Origin("prod"), NOW)
        snapshot = self.find(dest)
        assert snapshot is not None
        assert snapshot.manifest == manifest

    def test_does_not_reuse_anything_if_the_newest_is_damaged(self, dest: Path) -> None:
        self.put(dest, 60)
        self.put(dest, 0, archives.dated(NOW.timestamp())[:-1])
        assert self.find(dest) is None

    @pytest.mark.parametrize("manifest", ['{"sha256": "of another one"}', "{"])
    def test_does_not_reuse_a_snapshot_with_an_invalid_manifest(self, dest: Path, manifest: str) -> None:
        manifest_path(self.put(dest, 0)).write_text(manifest)
        assert self.find(dest) is None

    def test_returns_none_without_snapshots(self, dest: Path) -> None:
        assert self.find(dest) is None
        assert self.find(dest / "none") is None
