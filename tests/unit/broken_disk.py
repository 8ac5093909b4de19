# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Simulate a full or read-only file system below a directory, also for root."""

from __future__ import annotations

import errno
import os
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk import job_state

FAULTS = ("full", "read-only")


class Disk:
    """The disk at `path`, and a /run next to it. `fault` is one of FAULTS, or ""."""

    def __init__(self, directory: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        self.path, self.run = directory.resolve() / "disk", directory.resolve() / "run"
        self.path.mkdir()
        self.fault = ""
        self._open = os.open
        monkeypatch.setattr(job_state, "RUN", str(self.run))
        monkeypatch.setattr(os, "open", self._open_or_fail)

    def create_spare(self, state_directory: Path | str) -> Path:
        """Do what RuntimeDirectory does in the job's unit."""
        spare = Path(job_state.JobState(state_directory).spare)
        spare.mkdir(mode=0o700, parents=True)
        return spare

    def _open_or_fail(self, path, flags, mode=0o777, *, dir_fd=None):
        if self.fault and flags & (os.O_WRONLY | os.O_RDWR):
            target = Path("" if dir_fd is None else Path(f"/proc/self/fd/{dir_fd}").readlink(), os.fsdecode(path))
            if target.is_relative_to(self.path) and (self.fault == "read-only" or not target.exists()):
                number = errno.EROFS if self.fault == "read-only" else errno.ENOSPC
                raise OSError(number, os.strerror(number), path)
        return self._open(path, flags, mode, dir_fd=dir_fd)
