# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lock on a node, which prevents a simultaneous recovery of the same cluster from another controller.

The lock is a directory with one file. The file is named after the ID of the recovery that holds the lock. To acquire
the lock, a recovery creates a temporary directory with this file, and renames the directory to the lock path. The
rename fails if the lock exists, so the operation is atomic and only one recovery succeeds. To release the lock, a
recovery removes the file with its own ID, so it never removes the lock of another recovery.
"""

from __future__ import annotations

import errno
import json
import os
import shutil
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

from ...base.disk.directories import Directory, open_directory
from ...base.disk.files import explain, read_json
from ...base.disk.paths import split
from ...base.errors import FileError
from ...base.formats import check_format

FORMAT = 1
RECOVERY_LOCK = "/run/vault-recovery.lock"
RACE_GRACE_PERIOD = 15.0
"""Seconds allowed for a recovery that lost the race on one node to release its locks on the other nodes."""

_MAX_LOCK_BYTES = 64 * 1024


def lock_node(path: str, holder: Mapping[str, Any], force_unlock: str, data_path: Path, writes: bool) -> dict[str, Any]:
    """Lock this host and read its free space. A lock that cannot be created is a ``problem`` in the result."""
    other_holder, problem, changed = None, "", False
    try:
        current_holder = find(path)
        if current_holder is None or current_holder["id"] != holder["id"]:
            other_holder = acquire(path, holder, force_unlock) if writes else current_holder
            if other_holder is not None and other_holder["id"] == force_unlock:
                other_holder = None
            changed = other_holder is None
    except FileError as error:
        problem = str(error)
    return {
        "changed": changed,
        "path": path,
        "locked": other_holder is None and not problem,
        "other_holder": other_holder,
        "problem": problem,
        "free_bytes": _read_free_bytes(data_path),
    }


def _read_free_bytes(path: Path) -> int:
    try:
        return shutil.disk_usage(next(directory for directory in (path, *path.parents) if directory.is_dir())).free
    except (OSError, StopIteration):
        return -1


def acquire(path: str, holder: Mapping[str, Any], force_unlock: str = "") -> dict[str, Any] | None:
    """Lock this host for a recovery. A recovery can acquire its own lock again.

    If two recoveries start simultaneously, each may lock some of the nodes. The recovery with the higher ID fails
    immediately and removes its locks. The other recovery waits until those locks are removed.

    Args:
        path: path of the lock, in a directory that other users cannot write to.
        holder: the recovery, with its ``id``.
        force_unlock: ID of another recovery that is no longer running. Its lock is removed first.

    Returns:
        The other recovery that holds the lock, or None if this recovery holds it.

    Raises:
        FileError: this host cannot be locked.
    """
    deadline = time.monotonic() + RACE_GRACE_PERIOD
    with _open_parent_directory(path) as directory:
        name = os.path.basename(path)
        if force_unlock:
            _remove(directory, name, force_unlock)
        while not _create(directory, name, holder):
            other = _read(directory, path)
            if other is None:  # The lock was removed a moment ago.
                continue
            if other["id"] == holder["id"]:
                return None
            if (
                other["id"] < holder["id"]
                or _get_lock_age(directory, name) > RACE_GRACE_PERIOD
                or time.monotonic() > deadline
            ):
                return other
            time.sleep(0.05)
    return None


def find(path: str) -> dict[str, Any] | None:
    """Return the recovery that holds the lock, None if it is free. Raises FileError if this host cannot be locked."""
    with _open_parent_directory(path) as directory:
        return _read(directory, path)


@contextmanager
def _open_parent_directory(path: str) -> Iterator[Directory]:
    """Open the directory of the lock. Converts any OSError raised in the block to a FileError."""
    parent = os.path.dirname(path)
    try:
        grandparent, name = split(parent)
        with open_directory(grandparent) as outer, outer.open_subdirectory(name) as directory:
            if not directory.is_private():
                raise FileError(f"Cannot lock {path}: other users can write to {parent}.")
            yield directory
    except OSError as error:
        raise FileError(f"Cannot lock {path}: {explain(error)}.") from error


def _create(directory: Directory, name: str, holder: Mapping[str, Any]) -> bool:
    partial = f".{name}.{holder['id']}"
    directory.remove(partial)  # A killed run may have left this directory behind.
    with directory.create(partial) as lock, lock.write(str(holder["id"])) as file:
        file.write(json.dumps({**holder, "format": FORMAT}).encode())
    try:
        directory.rename(partial, directory, name)
    except OSError as error:
        directory.remove(partial)
        if error.errno in (errno.ENOTEMPTY, errno.EEXIST):
            return False
        raise
    return True


def _remove(directory: Directory, name: str, identity: str) -> None:
    """Remove the lock if it has this ID. The ID may be user input."""
    with suppress(FileNotFoundError), directory.open_subdirectory(name) as lock:
        if identity in lock.names():
            os.unlink(identity, dir_fd=lock.handle)
            with suppress(OSError):  # Another recovery may have acquired the lock in the meantime.
                os.rmdir(name, dir_fd=directory.handle)


def _read(directory: Directory, path: str) -> dict[str, Any] | None:
    try:
        with directory.open_subdirectory(os.path.basename(path)) as lock:
            lock_ids = lock.names()
    except FileNotFoundError:
        return None
    if not lock_ids:
        return None
    # The host counts as locked even if the lock file is damaged, or a later release wrote it.
    with suppress(FileError, FileNotFoundError):
        holder = read_json(f"{path}/{lock_ids[0]}", _MAX_LOCK_BYTES)
        check_format(holder, path, FORMAT)
        holder.pop("format", None)
        return {**holder, "id": lock_ids[0]}
    return {"id": lock_ids[0]}


def _get_lock_age(directory: Directory, name: str) -> float:
    """Return the seconds since the lock was created."""
    with suppress(FileNotFoundError):
        return time.time() - os.stat(name, dir_fd=directory.handle).st_mtime
    return 0
