# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that two runs of the same kind never overlap."""

from __future__ import annotations

import os
import resource
import stat
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.run_lock import LOCK, locked
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import BusyError, FileError


def test_error_names_the_process_that_holds_the_lock(tmp_path: Path) -> None:
    with (
        locked(tmp_path / "a" / "b", "scan"),
        pytest.raises(BusyError, match=f"Another scan is in progress, process id {os.getpid()} "),
        locked(tmp_path / "a" / "b", "scan"),
    ):
        pass
    with locked(tmp_path / "a" / "b", "scan"):
        assert stat.S_IMODE((tmp_path / "a" / "b").stat().st_mode) == 0o700


def test_stale_file_of_a_killed_run_does_not_block_the_lock(tmp_path: Path) -> None:
    (tmp_path / LOCK).write_text("1234567890\n")
    with locked(tmp_path, "scan"):
        assert (tmp_path / LOCK).read_text() == f"{os.getpid()}\n"


def test_lock_works_on_a_full_disk(tmp_path: Path) -> None:
    """The process ID in the file is only informational."""
    before = resource.getrlimit(resource.RLIMIT_FSIZE)
    try:
        with locked(tmp_path, "scan"):
            pass
        resource.setrlimit(resource.RLIMIT_FSIZE, (0, before[1]))
        with locked(tmp_path, "scan"):
            pass
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, before)


def test_directory_that_cannot_be_created(tmp_path: Path) -> None:
    (tmp_path / "file").touch()
    with (
        pytest.raises(FileError, match=r"Cannot write .*run\.lock: Not a directory"),
        locked(tmp_path / "file" / "b", "scan"),
    ):
        pass
