# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the description of a snapshot file that the modules return."""

from __future__ import annotations

from datetime import datetime, timezone
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.description import describe
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.archive import verify_file
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.manifest import (
    Origin,
    manifest_path,
    write_manifest,
)
from lab import archives

VALID_ARCHIVE = archives.archive()
TAKEN_AT = datetime(2026, 11, 24, 2, 0, 30, tzinfo=timezone.utc)


def write_snapshot(directory: Path, day: int, data: bytes = VALID_ARCHIVE) -> Path:
    path = directory / f"prod-202611{day:02d}T020000Z.snap"
    path.write_bytes(data)
    return path


class TestDescribe:
    def test_valid_snapshot(self, tmp_path: Path) -> None:
        path = write_snapshot(tmp_path, 24)
        result = describe(path)
        info = verify_file(path)
        assert (result["path"], result["verified"], result["problem"], result["manifest"]) == (
            str(path),
            True,
            None,
            None,
        )
        assert result["taken_at"] == "2025-11-24T16:00:00+00:00"
        for name in ("index", "term", "size", "state_size", "sha256", "key_counts"):
            assert result[name] == getattr(info, name)

    def test_takes_the_time_from_the_manifest(self, tmp_path: Path) -> None:
        path = write_snapshot(tmp_path, 24)
        manifest = write_manifest(path, verify_file(path), Origin("prod"), TAKEN_AT)
        result = describe(path)
        assert (result["taken_at"], result["manifest"]) == ("2026-11-24T02:00:30+00:00", manifest)

    def test_reports_a_damaged_snapshot(self, tmp_path: Path) -> None:
        path = write_snapshot(tmp_path, 24, VALID_ARCHIVE[:-1])
        result = describe(path)
        assert (result["path"], result["verified"]) == (str(path), False)
        assert "is not a valid snapshot" in result["problem"]
        assert "index" not in result

    def test_reports_a_manifest_of_another_snapshot(self, tmp_path: Path) -> None:
        path = write_snapshot(tmp_path, 24)
        manifest_path(path).write_text('{"sha256": "of another one"}')
        result = describe(path)
        assert result["verified"] is False
        assert "describes a different snapshot" in result["problem"]

    @pytest.mark.parametrize(("name", "expected"), [("none.snap", "No such file"), ("", "Not a regular file")])
    def test_raises_without_a_regular_file(self, tmp_path: Path, name: str, expected: str) -> None:
        with pytest.raises(FileError, match=f"Cannot read the snapshot {tmp_path / name}: {expected}"):
            describe(tmp_path / name)
