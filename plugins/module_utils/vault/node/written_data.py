# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Give an empty, stopped node the database of a snapshot, and take it back while no server has used it."""

from __future__ import annotations

import fcntl
import os
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from ...base.disk.directories import Directory, copy_owner_and_mode, open_directory
from ...base.disk.files import explain
from ...base.errors import FileError, RecoveryError
from ...base.untrusted import DataError
from ..snapshot.database import Member, Written, is_empty, read_written, write_database
from . import log_directory
from .raft_data import BACKUP_PREFIX, DATABASE, PARTIAL_SUFFIX, is_in_use, move_entries

_PARTIAL = f".{DATABASE}{PARTIAL_SUFFIX}"


def write(path: Path, snapshot: Path, sha256: str, members: Sequence[Member]) -> None:
    """Replace the empty database in a data directory. The new one appears whole or not at all. Raises CustodesError."""
    with _open_alone(path) as directory:
        _check_empty(directory)
        directory.remove(_PARTIAL)
        try:
            with directory.read(DATABASE) as empty, directory.write(_PARTIAL) as file:
                write_database(snapshot, sha256, members, file)
                file.flush()
                copy_owner_and_mode(empty.fileno(), file.fileno())
                os.fsync(file.fileno())
            # A large file takes minutes, in which someone may have started the server.
            _check_empty(directory)
            # A node that was interrupted while it joined has Raft state, but no data.
            log_directory.clear(directory)
            directory.rename(_PARTIAL, directory, DATABASE)
            os.fsync(directory.handle)
        finally:
            directory.remove(_PARTIAL)


def inspect(path: Path) -> Written | None:
    """Return the origin of the database, or None if `write` has not created it. Raises FileError."""
    with _open_alone(path) as directory:
        return _read_origin(directory)


def withdraw(path: Path, timestamp: str | None) -> Path | None:
    """Remove a written database that no server has used. Any other data stays. Raises CustodesError.

    Args:
        timestamp: names a subdirectory that gets the database. Without it, the database is deleted.

    Returns:
        That subdirectory, if it has got the database.
    """
    with _open_alone(path) as directory:
        directory.remove(_PARTIAL)
        origin = _read_origin(directory)
        if origin is None or not origin.is_unused:
            return None
        if is_in_use(path / DATABASE):
            raise RecoveryError(f"Cannot remove {path / DATABASE}: a server has the file open. Stop that server.")
        # The database goes last, so that a killed run leaves no log without it.
        log_directory.clear(directory)
        if timestamp is None:
            directory.remove(DATABASE)
            return None
        move_entries(directory, BACKUP_PREFIX + timestamp, [DATABASE])
    return path / (BACKUP_PREFIX + timestamp)


@contextmanager
def _open_alone(path: Path) -> Iterator[Directory]:
    """The task of a killed run goes on, so the next run waits for it."""
    try:
        with open_directory(path) as directory:
            fcntl.flock(directory.handle, fcntl.LOCK_EX)
            yield directory
    except OSError as error:
        raise FileError(f"Cannot use the data directory {path}: {explain(error)}.") from error
    except DataError as error:
        raise FileError(f"Cannot read {path / DATABASE}: {error}.") from error


def _read_origin(directory: Directory) -> Written | None:
    if not directory.contains(DATABASE):
        return None
    with directory.read(DATABASE) as file:
        return read_written(file.fileno())


def _check_empty(directory: Directory) -> None:
    database = Path(directory.path, DATABASE)
    if is_in_use(database):
        raise RecoveryError(f"Cannot replace {database}: a server has the file open. Its data was not changed.")
    with directory.read(DATABASE) as file:
        if not is_empty(file.fileno()):
            raise RecoveryError(
                f"Cannot replace {database}: the node was empty during the preflight, but now has data. It has joined "
                "a running cluster, or someone has initialized it. Its data was not changed. Find out which cluster "
                "the node belongs to. If that cluster works, it needs no recovery."
            )
