# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep the lock and the state of an unattended job, which must also work while its disk is full or read-only.

The job's unit has a spare directory in memory (RuntimeDirectory in systemd.exec(5)). The state is there for as long
as the disk refuses it, so that the job neither repeats nor forgets an alert. A state in the spare directory is
therefore always the newest. If that directory fails too, the job runs without a lock and without a record.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress

from ..errors import BusyError, FileError
from .files import Name, new_file
from .paths import remove_file
from .run_lock import locked

STATE = "state.json"
RUN = "/run"
"""Tests replace the parent of the spare directories."""


def name_spare(directory: Name) -> str:
    """Return the unit's RuntimeDirectory for a state directory. The templates of the roles build the same name."""
    return "custodes-spare" + os.fspath(directory).rstrip("/").replace("/", "-")


class JobState:
    """The state file of one job.

    Attributes:
        spare: the directory in memory. Only systemd creates it.
        problem: why the state directory cannot be written, or "". It is set by `lock` and `save`.
    """

    def __init__(self, directory: Name) -> None:
        self._directory = os.fspath(directory)
        self.spare = os.path.join(RUN, name_spare(directory))
        self._disk_file, self._spare_file = os.path.join(directory, STATE), os.path.join(self.spare, STATE)
        self.problem = ""

    @property
    def is_in_memory(self) -> bool:
        """Whether the last save has gone to the spare directory. A reboot brings back the older state of the disk."""
        return os.path.lexists(self._spare_file)

    @property
    def path(self) -> str:
        """The file with the newest state."""
        return self._spare_file if self.is_in_memory else self._disk_file

    @contextmanager
    def lock(self, run_kind: str) -> Iterator[None]:
        """Hold the lock during a run, and set `problem`, so that this run can report its disk. Raises BusyError."""
        with ExitStack() as stack:
            if os.path.isdir(self.spare):
                # A run that cannot lock the disk and a run that can must still exclude each other.
                _try_lock(stack, self.spare, run_kind)
            self.problem = _try_lock(stack, self._directory, run_kind) or self._test_disk()
            if self.problem and not os.path.lexists(self._directory):
                # The service cannot create the directory, and the kernel then blames a read-only file system.
                self.problem = f"{self._directory} is missing. Run the playbook that installs this job again."
            yield

    def save(self, write: Callable[[str], None]) -> bool:
        """Save the state, and return whether the next run will find it.

        Args:
            write: replaces the file at a path, or raises FileError.
        """
        try:
            write(self._disk_file)
        except FileError as error:
            self.problem = self.problem or str(error)
            with suppress(FileError):
                write(self._spare_file)
                return True
            return False
        with suppress(OSError):
            remove_file(self._spare_file)
        return True

    def _test_disk(self) -> str:
        """Return why the disk would refuse the state, or "". A full disk still accepts the lock."""
        probe, size = f"{self._disk_file}.probe", 1
        with suppress(OSError):
            size = os.lstat(self._spare_file).st_size
        try:
            with new_file(probe, sync=False) as file:
                file.write(bytes(size))
        except FileError as error:
            return str(error)
        with suppress(OSError):
            remove_file(probe)
        return ""


def _try_lock(stack: ExitStack, directory: str, run_kind: str) -> str:
    try:
        stack.enter_context(locked(directory, run_kind))
    except BusyError:
        raise
    except FileError as error:
        return str(error)
    return ""
