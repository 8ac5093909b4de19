# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find privileged files: those that have the setuid or setgid bit, or capabilities."""

from __future__ import annotations

import os
import stat
from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from itertools import islice
from typing import Optional

from ..changes.hashing import read_capabilities
from ..changes.inventory import Inventory, Reader

SETUID = "persistence.setuid"
# fmt: off
SETUID_DIRECTORIES = (
    "/bin", "/sbin", "/usr/bin", "/usr/sbin", "/usr/local/bin", "/usr/local/sbin", "/usr/lib/openssh",
    "/usr/lib/dbus-1.0", "/usr/lib/polkit-1", "/usr/libexec", "/tmp", "/var/tmp", "/dev/shm",  # noqa: S108 - scanned
)
"""Directories that each scan searches, with their direct subdirectories. All of /usr/lib would be too large."""
MAX_DIRECTORIES = 1_000
"""Maximum number of subdirectories to scan in each setuid directory."""
DATA_DIRECTORIES = (
    "/tmp", "/var/tmp", "/dev", "/run", "/var/www", "/var/spool", "/var/log", "/lost+found", "/root", "/home",  # noqa: S108
)
"""Directories of which each scan searches MAX_DATA_ENTRIES entries, top level first. The sweep searches everything."""
# fmt: on
MAX_DATA_ENTRIES = 1000
CONTAINER_DIRECTORIES = frozenset(
    f"{parent}/{name}"
    for parent in ("/var/lib", "/run")
    for name in ("containerd", "containers", "docker", "incus", "k3s", "kubelet", "lxc", "lxd", "machines", "rancher")
) | {"/snap", "/var/lib/snapd/snap", "/.snapshots"}
"""Directories that only root can create, and that hold the file systems of other systems."""


def scan(reader: Reader, inventory: Inventory, directories: Sequence[str]) -> None:
    """Add the privileged files in the directories and in their direct subdirectories."""
    visited: set[tuple[str, int]] = set()
    # If one configured directory is inside another, scan the inner one first. Otherwise, the scan of the outer
    # directory would mark the inner one as visited, and the inner one's subdirectories would be skipped.
    for path in sorted(directories, key=lambda directory: _contains_other_directory(directory, directories)):
        _scan_setuid(reader, inventory, path, visited)


def add_files(reader: Reader, inventory: Inventory, paths: Iterable[str]) -> None:
    """Add those of the files that are still privileged."""
    for path in sorted(paths):
        status = reader.get_status(path)
        if status and stat.S_ISREG(status.st_mode) and _is_privileged(reader.root + path, status):
            reader.add_file(inventory, path, SETUID, follow=False)


def walk(reader: Reader, top: str, limit: Optional[int] = None) -> Iterator[str]:
    """Yield the files below `top` that give the privileges of root or of a system account. Examine `limit` entries.

    A user can replace a directory during the walk, so pass the paths to the reader, which checks them again.
    """
    for path, entry in islice(_list_tree(reader, top), limit):
        with suppress(OSError):
            status = entry.stat(follow_symlinks=False) if entry.is_file(follow_symlinks=False) else None
            # The images of rootless containers have many privileged files, which belong to ordinary users.
            if status and _is_privileged(entry.path, status, reader.since) and min(status.st_uid, status.st_gid) < 1000:
                yield path


def _list_tree(reader: Reader, top: str) -> Iterator[tuple[str, os.DirEntry[str]]]:
    directories = deque([top.rstrip("/")])
    while directories:
        directory = directories.popleft()
        if directory in CONTAINER_DIRECTORIES or reader.is_skipped(directory):
            continue
        with suppress(OSError), os.scandir(f"{reader.root}{directory}/") as entries:
            for entry in entries:
                yield f"{directory}/{entry.name}", entry
                if entry.is_dir(follow_symlinks=False):
                    # Without a limit, the order is depth first, so that the queue stays short.
                    (directories.append if top != "/" else directories.appendleft)(f"{directory}/{entry.name}")


def _is_privileged(path: str, status: os.stat_result, since: float = 0) -> bool:
    """Return whether a file is privileged. Only read the capabilities of files that changed after `since`."""
    may_have_capabilities = status.st_mode & 0o111 and status.st_ctime > since
    return bool(status.st_mode & (stat.S_ISUID | stat.S_ISGID) or (may_have_capabilities and read_capabilities(path)))


def _contains_other_directory(directory: str, directories: Sequence[str]) -> bool:
    return any(
        path.startswith(f"{directory.rstrip('/')}/") and path.rstrip("/") != directory.rstrip("/")
        for path in directories
    )


def _scan_setuid(
    reader: Reader, inventory: Inventory, path: str, visited: set[tuple[str, int]], *, recurse: bool = True
) -> None:
    """Add the privileged files of a directory and of its direct subdirectories."""
    is_program_directory = path.startswith(("/usr/", "/bin", "/sbin"))

    def select(entry: os.DirEntry[str]) -> bool:
        if entry.is_file(follow_symlinks=False):
            status = entry.stat(follow_symlinks=False)
            if status.st_mode & 0o111 and is_program_directory:
                reader.change_times[entry.path[len(reader.root) :]] = status.st_ctime
            return _is_privileged(entry.path, status, reader.since)
        return recurse and entry.is_dir(follow_symlinks=False)

    directory, entries = reader.list_directory(inventory, path, visited, select=select)
    subdirectory_count = 0
    for entry in entries:
        if entry.is_file(follow_symlinks=False):
            reader.add_entry(inventory, f"{directory}/{entry.name}", entry, SETUID)
        # An AppImage mounts itself in /tmp. The mounts of users ignore privileges, so they are no blind spot.
        elif not (entry.name.startswith(".mount_") and reader.is_skipped(f"{directory}/{entry.name}")):
            subdirectory_count += 1
            if subdirectory_count <= MAX_DIRECTORIES:
                _scan_setuid(reader, inventory, f"{directory}/{entry.name}", visited, recurse=False)
    if subdirectory_count > MAX_DIRECTORIES:
        inventory.add_blind_spot(
            directory, f"{directory} contains more than {MAX_DIRECTORIES} directories; the rest were not scanned."
        )
