# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Prevent simultaneous runs of the same kind on a host."""

from __future__ import annotations

import fcntl
import os
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from ..errors import BusyError, FileError
from .files import Name, explain
from .paths import make_directory, open_file

LOCK = "run.lock"


@contextmanager
def locked(directory: Name, run_kind: str) -> Iterator[None]:
    """Hold the lock during the block. The kernel releases it when the process ends, for whatever reason.

    Args:
        directory: state directory of this kind of run; created if missing.
        run_kind: kind of run for the message, such as "snapshot run".

    Raises:
        BusyError: another run is in progress. The message contains its process ID.
        FileError: the directory cannot be created or written.
    """
    path = os.path.join(directory, LOCK)
    try:
        make_directory(directory)
        handle = open_file(path, os.O_RDWR | os.O_CREAT, own=True)
    except OSError as error:
        raise FileError(
            f"Cannot write {path}: {explain(error)}. Set state_directory to a directory that this user can write to."
        ) from error
    with os.fdopen(handle, "r+b", buffering=0) as file:
        try:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            pid = file.read(32).decode("ascii", "replace").strip() or "unknown"
            raise BusyError(
                f"Another {run_kind} is in progress, process id {pid} ({path}). Wait until it ends, or stop it if it "
                "hangs. The next run cleans up after a stopped run."
            ) from None
        # Ignore a failed write: only the error message needs the process ID. The kernel enforces the lock.
        with suppress(OSError):
            file.truncate()
            # The file is unbuffered. Otherwise, on a full disk, closing the file would retry the write and fail.
            file.write(b"%d\n" % os.getpid())
        yield
