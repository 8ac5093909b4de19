# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The directory ``raft/`` of a node, which operators also give a disk of its own, as a mount or as a link."""

from __future__ import annotations

import os
import re
import shutil
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from ...base.disk.directories import Directory

NAME = "raft"
ENTRIES = ("peers.json", "snapshots", "wal", "raft.db")
"""The server's own entries. A disk also has lost+found."""


def clear(data_directory: Directory) -> None:
    """Remove the Raft state, but keep the directories with their owners, modes, mounts and links. Raises OSError."""
    if not data_directory.contains(NAME):
        return
    with _open(data_directory) as log:
        log.remove("peers.json")
        for name in filter(log.contains, ("snapshots", "wal")):
            with log.open_subdirectory(name) as directory:
                for entry in directory.names():
                    directory.remove(entry)
        if log.contains("raft.db"):
            # Without this file, Vault 2.3 would change to raft_wal, which the log archive cannot read.
            with os.fdopen(log.open_file("raft.db", os.O_WRONLY), "wb") as file:
                file.truncate()
                os.fsync(file.fileno())
        os.fsync(log.handle)


def read_own_space(data_path: str) -> int | None:
    """Return the free bytes of ``raft/`` if it is on another mount than the database, or else None."""
    log_path = os.path.join(data_path, NAME)
    with suppress(OSError):
        if _read_mount_id(log_path) != _read_mount_id(data_path):
            return shutil.disk_usage(log_path).free
    return None


@contextmanager
def _open(data_directory: Directory) -> Iterator[Directory]:
    path, owner = os.path.join(data_directory.path, NAME), data_directory.status.st_uid
    # Not through base/: the server's user controls this link, so its target must belong to that user.
    handle = os.open(NAME, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC, dir_fd=data_directory.handle)
    try:
        log = Directory(handle, path)
        entry = os.stat(NAME, dir_fd=data_directory.handle, follow_symlinks=False)
        is_link = not os.path.samestat(entry, log.status)
        is_own_target = log.status.st_uid == owner and owner != 0
        if is_link and not is_own_target and not data_directory.is_private():
            raise PermissionError(0, f"{path} is a link to a directory of another user")
        yield log
    finally:
        os.close(handle)


def _read_mount_id(path: str) -> list[str]:
    """A bind mount has the device of its source. Source: proc_pid_fdinfo(5)."""
    # Not through base/: this reads and changes nothing.
    handle = os.open(path, os.O_PATH)
    try:
        return re.findall(r"mnt_id:\s*(\d+)", Path(f"/proc/self/fdinfo/{handle}").read_text(encoding="ascii"))
    finally:
        os.close(handle)
