# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test which snapshot file of a directory is selected for a restore."""

from __future__ import annotations

import json
import os
from datetime import datetime, timezone
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import SnapshotError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog import fetch
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.fetch import FetchResult, find
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.archive import SnapshotInfo
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.names import taken_at
from lab import archives

# 2026-11-24 05:30 UTC
WRITTEN_AT = 1795498200
NOW = datetime(2026, 11, 25, tzinfo=timezone.utc)


def write_snapshot(directory: Path, name: str, written_at: int = WRITTEN_AT, cut: int | None = None) -> str:
    path = directory / name
    path.write_bytes(archives.dated(written_at)[:cut])
    # The oldest snapshot has the newest modification time.
    os.utime(path, (2 * WRITTEN_AT - written_at,) * 2)
    return str(path)


def choose(path: object, candidates: int = 1) -> FetchResult:
    return find(Path(str(path)), candidates, NOW)


def get_error(path: object, candidates: int = 1) -> str:
    with pytest.raises(SnapshotError) as caught:
        choose(path, candidates)
    return str(caught.value)


class TestFile:
    def test_accepts_any_file_name(self, tmp_path: Path) -> None:
        path = write_snapshot(tmp_path, ".old.backup")
        result = choose(path)
        assert (str(result.path), result.info and result.info.index, result.rejected) == (path, 4711, [])
        assert result.copy.entry.taken_at == datetime(2026, 11, 24, 5, 30, tzinfo=timezone.utc)

    def test_refuses_a_damaged_file(self, tmp_path: Path) -> None:
        path = write_snapshot(tmp_path, "vault.snap", cut=-1)
        error = get_error(path, 9)
        assert error.startswith(f"Cannot find a valid snapshot for '{path}': vault.snap in {tmp_path}: {path} is not")

    def test_refuses_a_missing_file(self, tmp_path: Path) -> None:
        assert (
            get_error(tmp_path / "x.snap")
            == f"{tmp_path}/x.snap does not exist. Specify a snapshot file or its directory."
        )


class TestDirectory:
    def test_selects_the_newest_by_its_tar_header(self, tmp_path: Path) -> None:
        write_snapshot(tmp_path, "b.snap", WRITTEN_AT)
        newest = write_snapshot(tmp_path, "a.snap", WRITTEN_AT + 1)
        write_snapshot(tmp_path, "c.snap", WRITTEN_AT - 1)
        assert str(choose(tmp_path).path) == newest

    def test_selects_the_last_name_if_the_times_are_equal(self, tmp_path: Path) -> None:
        write_snapshot(tmp_path, "a.snap")
        newest = write_snapshot(tmp_path, "b.snap")
        assert str(choose(tmp_path).path) == newest

    def test_ignores_other_files(self, tmp_path: Path) -> None:
        valid_path = write_snapshot(tmp_path, "vault.snap", WRITTEN_AT)
        for name in (".vault.snap", "vault.snap.partial", "vault.snap.json", "vault.tar"):
            write_snapshot(tmp_path, name, WRITTEN_AT + 60)
        (tmp_path / "vault.snap.json").unlink()
        (tmp_path / "directory.snap").mkdir()
        (tmp_path / "gone.snap").symlink_to("nowhere")
        result = choose(tmp_path, 9)
        assert (str(result.path), [entry["name"] for entry in result.rejected]) == (valid_path, [".vault.snap"])

    def test_selects_the_newest_valid_snapshot(self, tmp_path: Path) -> None:
        write_snapshot(tmp_path, "1.snap", WRITTEN_AT + 1)
        valid_path = write_snapshot(tmp_path, "2.snap", WRITTEN_AT + 2)
        broken = write_snapshot(tmp_path, "3.snap", WRITTEN_AT + 3, -1)
        result = choose(tmp_path, 2)
        assert str(result.path) == valid_path
        assert [(one["name"], broken in one["problem"]) for one in result.rejected] == [("3.snap", True)]

    def test_stops_after_the_given_number_of_candidates(self, tmp_path: Path) -> None:
        write_snapshot(tmp_path, "1.snap", WRITTEN_AT + 1)
        for number in (2, 3):
            write_snapshot(tmp_path, f"{number}.snap", WRITTEN_AT + number, -1)
        error = get_error(tmp_path, 2)
        assert "3.snap in" in error
        assert "2.snap in" in error
        assert error.endswith("Not tried: 1.snap; you can request any of them by name.")

    def test_does_not_verify_older_snapshots(self, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        write_snapshot(tmp_path, "1.snap", WRITTEN_AT + 1)
        newest = write_snapshot(tmp_path, "2.snap", WRITTEN_AT + 2)
        verified_paths = []
        original = fetch.verify

        def verify(path: Path) -> SnapshotInfo:
            verified_paths.append(str(path))
            return original(path)

        monkeypatch.setattr(fetch, "verify", verify)
        choose(tmp_path, 2)
        assert verified_paths == [newest]

    def test_skips_an_unreadable_snapshot(self, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        valid_path = write_snapshot(tmp_path, "1.snap", WRITTEN_AT + 1)
        locked = write_snapshot(tmp_path, "2.snap", WRITTEN_AT + 2)
        original = fetch.verify

        def verify(path: Path) -> SnapshotInfo:
            if str(path) == locked:
                raise PermissionError(13, "Permission denied", str(path))
            return original(path)

        monkeypatch.setattr(fetch, "verify", verify)
        result = choose(tmp_path, 2)
        assert str(result.path) == valid_path
        assert [rejection["problem"] for rejection in result.rejected] == [
            f"{locked} cannot be read: Permission denied"
        ]

    @pytest.mark.parametrize("manifest", ["{", '{"sha256": "of another one"}'])
    def test_skips_a_snapshot_with_an_invalid_manifest(self, tmp_path: Path, manifest: str) -> None:
        valid_path = write_snapshot(tmp_path, "1.snap", WRITTEN_AT + 1)
        write_snapshot(tmp_path, "2.snap", WRITTEN_AT + 2)
        (tmp_path / "2.snap.json").write_text(manifest)
        result = choose(tmp_path, 2)
        assert str(result.path) == valid_path
        assert [rejection["name"] for rejection in result.rejected] == ["2.snap"]

    def test_selects_only_snapshots_with_the_seal_type(self, tmp_path: Path) -> None:
        sealed = write_snapshot(tmp_path, "1.snap", WRITTEN_AT + 1)
        write_snapshot(tmp_path, "2.snap", WRITTEN_AT + 2)
        info = choose(sealed).info
        assert info
        (tmp_path / "1.snap.json").write_text(json.dumps({"sha256": info.sha256, "seal_type": "shamir"}))
        assert str(find(tmp_path, 1, NOW, "shamir").path) == sealed
        with pytest.raises(SnapshotError, match=r"2 more in .*: the seal type is not transit"):
            find(tmp_path, 1, NOW, "transit")

    def test_fails_in_an_empty_directory(self, tmp_path: Path) -> None:
        assert get_error(tmp_path) == f"Cannot find a valid snapshot for '{tmp_path}': there is no snapshot."


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("20261124T053000Z.snap", "2026-11-24T05:30:00+00:00"),
        ("prod-2026-11-24T05:30:00Z-2.snap", "2026-11-24T05:30:00+00:00"),
        ("20261324T053000Z.snap", "1970-01-01T00:00:00+00:00"),
        ("20261124T053000.snap", "1970-01-01T00:00:00+00:00"),
        ("vault.snap", "1970-01-01T00:00:00+00:00"),
    ],
)
def test_reads_the_time_from_the_file_name(name: str, expected: str) -> None:
    assert taken_at(name).isoformat() == expected
