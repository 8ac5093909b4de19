# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Resolve paths on the scanned host, and record which users can influence where a path leads."""

from __future__ import annotations

import errno
import os
import re
import stat
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from ...base.host.budgets import LimitExceededError, TextBudget
from .hashing import CHUNK_BYTES

MAX_SYMLINKS = 40
"""Maximum number of symbolic links in one path, as in Linux (path_resolution(7))."""
MAX_ROUTE_USERS = 8
"""Maximum number of users in one route. Each one slows every step, and a user can have thousands of subordinate IDs."""
ANY_UID = 2**32 - 1
"""Represents the users who can replace entries in a directory that they do not own. No account has this ID."""
OPEN_FLAGS = os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_CLOEXEC | os.O_NOCTTY

_MAX_MOUNTINFO_BYTES = 4 * 2**20
_NETWORK_FILE_SYSTEMS = frozenset(
    ("9p", "afs", "autofs", "beegfs", "ceph", "cifs", "coda", "glusterfs", "gpfs", "lustre", "ncpfs")
)
_NETWORK_FILE_SYSTEMS |= {"nfs", "nfs4", "orangefs", "smb3", "smbfs"}
"""File systems whose server may be unavailable. FUSE is treated the same way, because any user may run the server."""
_KERNEL_FILE_SYSTEMS = frozenset(
    ("bpf", "cgroup", "cgroup2", "configfs", "debugfs", "efivarfs", "nfsd", "proc", "securityfs", "sysfs", "tracefs")
)
"""File systems in which a read can have side effects. For example, a read of /proc/kmsg removes the messages."""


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

    def __init__(self, root: str, skip: Sequence[str], budget: TextBudget) -> None:
        self._root, self._budget = root, budget
        mounts = _read_mounts(root)
        network_mounts = {path: kind for path, kind in mounts.items() if kind not in _KERNEL_FILE_SYSTEMS}
        self.skipped_directories = {**network_mounts, **{path.rstrip("/"): "" for path in skip}}
        self.kernel_directories = ("/proc/", "/sys/", *(f"{path}/" for path in mounts.keys() - network_mounts.keys()))
        self.public_directories: set[str] = set()
        """Root's directories in which every user can create entries, such as "/tmp/", among the resolved paths."""
        self._components: dict[str, tuple[str, Route]] = {}
        self._results: dict[str, tuple[str, Route]] = {}
        self._last_route = Route()

    def resolve(self, path: str) -> tuple[str, Route]:
        """Return the path without symbolic links, and its route. Raises OSError, with ELOOP for too many links."""
        if path not in self._results:
            self._results[path] = self._resolve(path)
        return self._results[path]

    def find_users(self, path: str) -> tuple[int, ...]:
        """Return the users other than root who control a path, as far as it can be resolved."""
        try:
            return self.resolve(path)[1].users
        except OSError:
            return self._last_route.users

    def _resolve(self, path: str) -> tuple[str, Route]:
        resolved, links, route = "", 0, Route()
        self._last_route = route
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
            component = self._components.get(current_path)
            if component is None:
                component = self._inspect(current_path, route)
            target, step = component
            self._last_route = route = route.join(step)
            if len(route.users) > MAX_ROUTE_USERS:
                raise LimitExceededError("A path leads through the files of too many users; it was not scanned.")
            if not target:
                resolved = current_path
                continue
            links += 1
            if links > MAX_SYMLINKS:
                raise OSError(errno.ELOOP, os.strerror(errno.ELOOP), path)
            if route.users:
                self._budget.spend(route.payer, target)
                route = Route(route.users, frozenset(route.users))
            if target.startswith("/"):
                resolved = ""
            remaining_parts.extend(reversed(target.split("/")))
        return resolved or "/", route

    def _inspect(self, path: str, route: Route) -> tuple[str, Route]:
        """Return the target of a link ("" if the path is not a link), and the users who control this component."""
        kind = self.skipped_directories.get(path)
        if kind is not None:
            raise SkippedError(path, kind)
        status = os.lstat(self._root + path)
        target = os.readlink(self._root + path) if stat.S_ISLNK(status.st_mode) else ""
        if route.users:
            self._budget.spend(route.payer, path + target)
        is_shared = stat.S_ISDIR(status.st_mode) and status.st_mode & 0o022 and not status.st_mode & stat.S_ISVTX
        if stat.S_ISDIR(status.st_mode) and status.st_mode & stat.S_IWOTH and not status.st_uid:
            self.public_directories.add(f"{path}/")
        uid = status.st_uid or (ANY_UID if is_shared else 0)
        self._components[path] = target, Route((uid,) if uid else ())
        return self._components[path]


def is_permitted(users: Iterable[int], owner: int, mode: int, bits: int) -> bool:
    """Return whether all users certainly have access.

    The users' groups are unknown, so `bits` must contain the permission bits for both group and others.
    """
    return mode & bits == bits or all(uid == owner for uid in users)


def open_parent(root: str, real_path: str, linkers: Iterable[int] = ()) -> tuple[int, str]:
    """Return a descriptor of a path's directory, which the caller must close, and the last component of the path.

    Each directory is opened by descriptor, because a user can replace it with a link after it was resolved.
    Raises OSError, also if one of the `linkers` may be unable to enter a directory.
    """
    *directories, name = real_path.split("/")[1:]
    flags = os.O_PATH | os.O_DIRECTORY | os.O_CLOEXEC
    # Not through base/: O_PATH changes nothing, and the scan must enter the directories of other users.
    handle = os.open(root or "/", flags)
    try:
        for directory in directories:
            parent, handle = handle, os.open(directory, flags | os.O_NOFOLLOW, dir_fd=handle)
            os.close(parent)
            if linkers:
                status = os.fstat(handle)
                _require(is_permitted(linkers, status.st_uid, status.st_mode, 0o011), real_path)
    except OSError:
        os.close(handle)
        raise
    return handle, name or "."


def read_regular_file(root: str, real_path: str, route: Route, limit: int) -> Iterator[bytes]:
    """Yield at most `limit` bytes of a regular file in chunks. Raises OSError."""
    parent, name = open_parent(root, real_path) if route.users else (None, root + real_path)
    try:
        # Opening a device can have side effects, so only regular files are opened.
        if not stat.S_ISREG(os.lstat(name, dir_fd=parent).st_mode):
            raise OSError(errno.ENOENT, "is not a regular file", real_path)
        handle = os.open(name, OPEN_FLAGS, dir_fd=parent)
    finally:
        if parent is not None:
            os.close(parent)
    try:
        while limit > 0 and (part := os.read(handle, min(CHUNK_BYTES, limit))):
            yield part
            limit -= len(part)
    finally:
        os.close(handle)


def read_as(root: str, real_path: str, route: Route, limit: int) -> bytes:
    """Return the start of a regular file. Raises OSError, also if a user who cannot read it may have linked to it."""
    parent, name = open_parent(root, real_path, route.linkers)
    try:
        # Opening a device can have side effects, so only regular files are opened.
        _require(stat.S_ISREG(os.lstat(name, dir_fd=parent).st_mode), real_path)
        handle = os.open(name, OPEN_FLAGS, dir_fd=parent)
    finally:
        os.close(parent)
    try:
        status = os.fstat(handle)
        # If the file has several hard links, any user who controls the path may have created one, so check them all.
        users = route.users if status.st_nlink != 1 else route.linkers
        _require(stat.S_ISREG(status.st_mode) and is_permitted(users, status.st_uid, status.st_mode, 0o044), real_path)
        with open(handle, "rb", closefd=False) as file:
            return file.read(limit) or b""
    finally:
        os.close(handle)


def _require(is_allowed: bool, path: str) -> None:
    if not is_allowed:
        raise OSError(errno.EACCES, os.strerror(errno.EACCES), path)


def _read_mounts(root: str) -> dict[str, str]:
    """Return mount points and types of the network, FUSE and kernel file systems, except for the root file system."""
    return {
        path: kind
        for path, kind in _iter_mounts(root)
        if path != "/" and (kind in _NETWORK_FILE_SYSTEMS or kind in _KERNEL_FILE_SYSTEMS or kind.startswith("fuse"))
    }


def list_mounts(root: str) -> list[str]:
    """Return the mount points of this process."""
    return list(dict(_iter_mounts(root)))


def _iter_mounts(root: str) -> Iterator[tuple[str, str]]:
    """Yield the path and the type of each mount. Format reference: proc_pid_mountinfo(5)."""
    try:
        with open(f"{root}/proc/self/mountinfo", "rb") as file:
            lines = os.fsdecode(file.read(_MAX_MOUNTINFO_BYTES)).split("\n")
    except OSError:
        return
    for line in lines:
        before, separator, after = line.partition(" - ")
        if separator:
            path = before.split(" ")[4]
            yield re.sub(r"\\([0-7]{3})", lambda octal: chr(int(octal[1], 8)), path), after.partition(" ")[0]
