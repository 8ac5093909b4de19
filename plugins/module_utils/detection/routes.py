# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Resolve paths on the scanned host, and record which users can influence where a path leads."""

from __future__ import annotations

import errno
import os
import re
import stat
from collections.abc import Iterable, Sequence
from contextlib import ExitStack
from typing import NamedTuple

MAX_SYMLINKS = 40
"""Maximum number of symbolic links in one path, as in Linux (path_resolution(7))."""
ANY_UID = 2**32 - 1
"""Represents the users who can replace entries in a directory that they do not own. No account has this ID."""
OPEN_FLAGS = os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_CLOEXEC | os.O_NOCTTY

_MAX_MOUNTINFO_BYTES = 4 * 2**20
_NETWORK_FILE_SYSTEMS = frozenset(
    ("9p", "afs", "autofs", "beegfs", "ceph", "cifs", "coda", "glusterfs", "gpfs", "lustre", "ncpfs")
)
_NETWORK_FILE_SYSTEMS |= {"nfs", "nfs4", "orangefs", "smb3", "smbfs"}
"""File systems whose server may be unavailable. FUSE is treated the same way, because any user may run the server."""


class Route(NamedTuple):
    """The users other than root who influence a path.

    Attributes:
        users: the users who control a component of the path, in the order of the components.
        linkers: the users who could have chosen the target of a link in the path.
    """

    users: tuple[int, ...] = ()
    linkers: frozenset[int] = frozenset()

    @property
    def payer(self) -> int:
        """The user whose budget applies: the first of `users`, who controls the rest of the path. Defaults to root."""
        return self.users[0] if self.users else 0

    def join(self, rest: Route) -> Route:
        """Return this route, continued by another one."""
        if not rest.users:
            return self
        return Route(tuple(dict.fromkeys(self.users + rest.users)), self.linkers | rest.linkers)


class SkippedError(OSError):
    """A path is in a skipped directory or on a network file system (`directory`, `kind`)."""

    def __init__(self, directory: str, kind: str) -> None:
        super().__init__(f"{directory} is skipped")
        self.directory, self.kind = directory, kind


class Resolver:
    """Resolves links within `root` and caches the results. It never enters a skipped directory or a network mount."""

    def __init__(self, root: str, skip: Sequence[str]) -> None:
        self._root = root
        self.skipped_directories = {**_find_network_mounts(root), **{path.rstrip("/"): "" for path in skip}}
        self._components: dict[str, tuple[str, Route]] = {}
        self._results: dict[str, tuple[str, Route]] = {}

    def resolve(self, path: str) -> tuple[str, Route]:
        """Return the path without symbolic links, and its route. Raises OSError, with ELOOP for too many links."""
        if path not in self._results:
            self._results[path] = self._resolve(path)
        return self._results[path]

    def _resolve(self, path: str) -> tuple[str, Route]:
        resolved, links, route = "", 0, Route()
        remaining_parts = path.split("/")
        remaining_parts.reverse()
        while remaining_parts:
            name = remaining_parts.pop()
            if name in ("", "."):
                continue
            if name == "..":
                resolved = resolved.rpartition("/")[0]
                continue
            current_path = f"{resolved}/{name}"
            target, step = self._components.get(current_path) or self._inspect(current_path)
            route = route.join(step)
            if not target:
                resolved = current_path
                continue
            links += 1
            if links > MAX_SYMLINKS:
                raise OSError(errno.ELOOP, os.strerror(errno.ELOOP), path)
            if route.users:
                route = Route(route.users, frozenset(route.users))
            if target.startswith("/"):
                resolved = ""
            remaining_parts.extend(reversed(target.split("/")))
        return resolved or "/", route

    def _inspect(self, path: str) -> tuple[str, Route]:
        """Return the target of a link ("" if the path is not a link), and the users who control this component."""
        kind = self.skipped_directories.get(path)
        if kind is not None:
            raise SkippedError(path, kind)
        status = os.lstat(self._root + path)
        target = os.readlink(self._root + path) if stat.S_ISLNK(status.st_mode) else ""
        is_shared = stat.S_ISDIR(status.st_mode) and status.st_mode & 0o022 and not status.st_mode & stat.S_ISVTX
        uid = status.st_uid or (ANY_UID if is_shared else 0)
        self._components[path] = target, Route((uid,) if uid else ())
        return self._components[path]


def is_permitted(users: Iterable[int], owner: int, mode: int, bits: int) -> bool:
    """Return whether all users certainly have access.

    The users' groups are unknown, so `bits` must contain the permission bits for both group and others.
    """
    return mode & bits == bits or all(uid == owner for uid in users)


def read_as(root: str, real_path: str, route: Route, limit: int) -> bytes:
    """Return the start of a regular file. Refuse if a user who cannot read the file may have linked to it.

    Each directory is opened by descriptor, because a user can replace it with a link after it was resolved.
    Raises OSError.
    """
    *directories, name = real_path.split("/")[1:]
    denied = OSError(errno.EACCES, os.strerror(errno.EACCES), real_path)
    with ExitStack() as stack:
        parent = os.open(root or "/", os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
        stack.callback(os.close, parent)
        for directory in directories:
            parent = os.open(directory, OPEN_FLAGS | os.O_DIRECTORY, dir_fd=parent)
            stack.callback(os.close, parent)
            status = os.fstat(parent)
            if not is_permitted(route.linkers, status.st_uid, status.st_mode, 0o011):
                raise denied
        # Opening a device can have side effects, so only regular files are opened.
        if not stat.S_ISREG(os.lstat(name, dir_fd=parent).st_mode):
            raise denied
        handle = os.open(name, OPEN_FLAGS, dir_fd=parent)
        stack.callback(os.close, handle)
        status = os.fstat(handle)
        # If the file has several hard links, any user who controls the path may have created one, so check them all.
        users = route.users if status.st_nlink != 1 else route.linkers
        if not stat.S_ISREG(status.st_mode) or not is_permitted(users, status.st_uid, status.st_mode, 0o044):
            raise denied
        with open(handle, "rb", closefd=False) as file:
            return file.read(limit) or b""


def _find_network_mounts(root: str) -> dict[str, str]:
    """Return mount points and types of file systems that may not respond, except for the root file system.

    Format reference: proc_pid_mountinfo(5).
    """
    try:
        with open(f"{root}/proc/self/mountinfo", "rb") as file:
            lines = os.fsdecode(file.read(_MAX_MOUNTINFO_BYTES)).split("\n")
    except OSError:
        return {}
    mounts: dict[str, str] = {}
    for line in lines:
        before, _separator, after = line.partition(" - ")
        kind = after.partition(" ")[0]
        if kind in _NETWORK_FILE_SYSTEMS or kind.startswith("fuse"):
            fields = before.split(" ")
            mounts[re.sub(r"\\([0-7]{3})", lambda octal: chr(int(octal.group(1), 8)), fields[4])] = kind
    mounts.pop("/", None)
    return mounts
