# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Change files as root in directories owned by another user, who can replace any entry with a link at any time.

Each entry is opened relative to an open directory, and links that another user controls are not followed.
If a function refuses an entry, it raises an OSError that states the reason.
"""

from __future__ import annotations

import errno
import os
import stat
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import IO, Union

from .acl import has_acl, read_acl, remove_acl, write_acl

PathName = Union[str, "os.PathLike[str]"]
"""A path. Host scans avoid pathlib, because importing it takes 3 ms."""

_DIRECTORY_FLAGS = os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW | os.O_CLOEXEC
# With O_PATH, which only Linux has, the parents of a directory need only the search permission.
SEARCH_FLAGS = _DIRECTORY_FLAGS | getattr(os, "O_PATH", 0)
MAX_LINKS = 40
MAX_DEPTH = 32
"""Maximum number of levels of subdirectories that a recursive operation enters."""


class RefusedPathError(PermissionError):
    """This package, and not the system, refused a path. `strerror` states the path and the reason."""


class Directory:
    """An open directory. The object refers to the same directory even if its path is renamed or replaced.

    Attributes:
        handle: its file descriptor.
        path: the path that was opened, for messages.
        status: the owner and mode of the directory at the time it was opened.
    """

    def __init__(self, handle: int, path: str) -> None:
        self.handle, self.path, self.status = handle, path, os.fstat(handle)
        self.is_writable_by_acl = bool(self.status.st_mode & stat.S_IWGRP) and has_acl(handle)

    def names(self) -> list[str]:
        """Return the names of all entries, sorted."""
        return sorted(os.listdir(self.handle))

    def contains(self, name: str) -> bool:
        """Return whether an entry exists. A link is not followed."""
        try:
            self.mode(name)
        except FileNotFoundError:
            return False
        return True

    def is_private(self) -> bool:
        """Return whether only root and the current user can add or replace entries. No group is trusted."""
        return self.status.st_uid in (0, os.geteuid()) and not self.status.st_mode & 0o022

    def is_shared(self) -> bool:
        """Return whether an untrusted user can add entries. Root, the current user and their groups are trusted."""
        return not _is_trusted(self) or self.is_writable_by_acl or _is_writable_by_other_group(self)

    def protects(self, entry: os.stat_result) -> bool:
        """Return whether only trusted users can replace the entry. A sticky bit, as on /tmp, is taken into account."""
        is_sticky = bool(self.status.st_mode & stat.S_ISVTX)
        return not self.is_shared() or (is_sticky and {self.status.st_uid, entry.st_uid} <= {0, os.geteuid()})

    def mode(self, name: str) -> int:
        """Return the type and permissions of an entry. A link is not followed."""
        return os.stat(self._check_name(name), dir_fd=self.handle, follow_symlinks=False).st_mode

    @contextmanager
    def open_subdirectory(self, name: str) -> Iterator[Directory]:
        """Open a subdirectory. Its owner must be the current user or the owner of this directory."""
        with self._enter(name) as directory:
            if directory.status.st_uid not in (os.geteuid(), self.status.st_uid):
                raise _make_owner_error(directory)
            yield directory

    @contextmanager
    def create(self, name: str) -> Iterator[Directory]:
        """Create a subdirectory that only the current user can open, and open it."""
        os.mkdir(self._check_name(name), 0o700, dir_fd=self.handle)
        with self.open_subdirectory(name) as subdirectory:
            if subdirectory.status.st_uid != os.geteuid() or subdirectory.names():
                raise _make_permission_error(subdirectory.path, "was replaced by another directory")
            yield subdirectory

    @contextmanager
    def open_or_create(self, name: str, mode: int) -> Iterator[Directory]:
        """Open a subdirectory, and create it if it is missing. `open_directory` describes the accepted owners."""
        with suppress(FileExistsError):
            os.mkdir(self._check_name(name), mode, dir_fd=self.handle)
        with self._enter(name) as directory:
            _check_owner(self, directory)
            yield directory

    def read(self, name: str) -> IO[bytes]:
        """Open a regular file for reading. Fail without blocking for other file types, such as a FIFO."""
        return os.fdopen(self.open_file(name, os.O_RDONLY), "rb")

    def open_file(self, name: str, flags: int, mode: int = 0o600, *, own: bool = False) -> int:
        """Open a regular file and return its descriptor. Refuse a link that another user could have planted.

        In a world-writable directory, the file must belong to root, the current user or the owner of the directory.

        Args:
            flags: flags for os.open. They must not include O_TRUNC, which would act before the checks.
            mode: permissions of the file if it is created.
            own: apply this owner check in every directory that another user can write to, not only world-writable ones.
        """
        handle = self.open(name, flags | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_CLOEXEC, mode)
        try:
            self._check_file(name, os.fstat(handle), own=own)
        except OSError:
            os.close(handle)
            raise
        return handle

    def _check_file(self, name: str, status: os.stat_result, *, own: bool) -> None:
        path = os.path.join(self.path, name)
        if not stat.S_ISREG(status.st_mode):
            raise _make_permission_error(path, "is not a regular file")
        if self.is_private():
            return
        is_foreign = status.st_uid not in (0, os.geteuid(), self.status.st_uid)
        if is_foreign and (own or self.status.st_mode & stat.S_IWOTH):
            raise _make_permission_error(path, f"belongs to another user (ID {status.st_uid})")
        self.check_hard_link(name, status)

    def check_hard_link(self, name: str, status: os.stat_result) -> None:
        """Raise RefusedPathError if another writer of this directory may have linked the open file to `name`."""
        # Skip the hard link check if only the file's owner can write to the directory. That user already has the file.
        if status.st_uid == self.status.st_uid and not self.status.st_mode & 0o022:
            return
        # Count the links by name, because an attacker can remove the planted name after the file is open.
        entry = os.stat(name, dir_fd=self.handle, follow_symlinks=False)
        if entry.st_nlink != 1 or not os.path.samestat(entry, status):
            path = os.path.join(self.path, name)
            raise _make_permission_error(path, "is a hard link or was replaced while it was opened")

    def check_private(self, name: str) -> None:
        """Raise PermissionError unless the entry is a regular file that only root or the current user can change."""
        with self.read(name) as file:
            status = os.fstat(file.fileno())
        if status.st_uid not in (0, os.geteuid()) or status.st_mode & 0o022:
            raise _make_permission_error(
                os.path.join(self.path, name),
                f"is writable by another user (owner ID {status.st_uid}, mode {stat.S_IMODE(status.st_mode):04o})",
            )

    def write(self, name: str) -> IO[bytes]:
        """Create a file with mode 0600 and open it for writing. Fails if the file exists."""
        flags = os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC
        return os.fdopen(os.open(self._check_name(name), flags, 0o600, dir_fd=self.handle), "wb")

    def replace(self, name: str, content: bytes) -> None:
        """Atomically create or replace a file, with mode 0600 and the owner of the directory."""
        partial = f".{self._check_name(name)}.partial"
        with suppress(FileNotFoundError):
            os.unlink(partial, dir_fd=self.handle)
        try:
            with self.write(partial) as file:
                file.write(content)
                file.flush()
                os.fchown(file.fileno(), self.status.st_uid, self.status.st_gid)
                os.fsync(file.fileno())
            self.rename(partial, self, name)
            os.fsync(self.handle)
        finally:
            with suppress(FileNotFoundError):
                os.unlink(partial, dir_fd=self.handle)

    def rename(self, name: str, destination: Directory, new_name: str) -> None:
        """Move an entry to another open directory on the same file system. A link is moved, not followed."""
        names = self._check_name(name), self._check_name(new_name)
        os.replace(*names, src_dir_fd=self.handle, dst_dir_fd=destination.handle)

    def remove(self, name: str, levels: int = MAX_DEPTH) -> None:
        """Remove a file, a link or a directory with its content, if it exists. A link is not followed."""
        if name in (".", ".."):
            raise _make_permission_error(os.path.join(self.path, name), "is not the name of an entry")
        if levels < 0:
            raise OSError(0, f"it has more than {MAX_DEPTH} levels of subdirectories")
        with suppress(FileNotFoundError):
            if not stat.S_ISDIR(self.mode(name)):
                os.unlink(name, dir_fd=self.handle)
                return
            with self._enter(name) as directory:
                for entry in directory.names():
                    directory.remove(entry, levels - 1)
            os.rmdir(name, dir_fd=self.handle)

    def _check_name(self, name: str) -> str:
        # The kernel would follow links and ".." in a name with a slash.
        if "/" in name:
            raise _make_permission_error(self.path, f"cannot have an entry named {name!r:.100}")
        return name

    @contextmanager
    def _enter(self, name: str) -> Iterator[Directory]:
        directory = Directory(self.open(name, _DIRECTORY_FLAGS), os.path.join(self.path, name))
        try:
            yield directory
        finally:
            os.close(directory.handle)

    def open(self, name: str, flags: int, mode: int = 0o600) -> int:
        """Open an entry and return its file descriptor. The flags must include O_NOFOLLOW."""
        try:
            return os.open(self._check_name(name), flags, mode, dir_fd=self.handle)
        except OSError as error:
            # If O_DIRECTORY is set, a link is reported as "Not a directory".
            if error.errno in (errno.ELOOP, errno.ENOTDIR) and stat.S_ISLNK(self.mode(name)):
                path = os.path.join(self.path, name)
                raise _make_permission_error(path, "is a link, which is not followed") from error
            raise


@contextmanager
def open_directory(path: PathName) -> Iterator[Directory]:
    """Open a directory by its path.

    A link in the path is followed only if root or the current user created the link and no other user can replace it.
    A directory that belongs to another user is opened only if root or the current user owns its parent. Subdirectories
    of that directory must belong to the same user, to root or to the current user.
    """
    with open_path(path) as directory:
        yield directory


@contextmanager
def open_path(
    path: PathName, *, create_mode: int | None = None, protected: bool = False, search_only: bool = False
) -> Iterator[Directory]:
    """Open a directory as `open_directory` does.

    Args:
        create_mode: if set, create a missing directory with this mode, and missing parents with mode 0755. The missing
            target of a link is not created, because it may be on a file system that is not mounted.
        protected: whether to refuse a path in which another user can replace an entry.
        search_only: need no read permission. The entries can then be inspected, but not listed.
    """
    path = os.path.join(os.getcwd(), path) if protected and not os.path.isabs(path) else os.fspath(path)
    current = open_start("/" if path.startswith("/") else ".")
    remaining_parts, links = [(name, create_mode) for name in split_path(path)], 0
    try:
        while remaining_parts:
            name, mode = remaining_parts.pop(0)
            if mode is not None and not current.contains(name):
                with suppress(FileExistsError):
                    os.mkdir(name, 0o755 if remaining_parts else mode, dir_fd=current.handle)
            target = read_trusted_link(current, name)
            if target is not None:
                links += 1
                if links > MAX_LINKS:
                    raise OSError(errno.ELOOP, os.strerror(errno.ELOOP), path)
                remaining_parts = [*((part, None) for part in split_path(target)), *remaining_parts]
                if target.startswith("/"):
                    current = close_and_switch(current, open_start("/"))
                continue
            parent = current
            current = close_and_switch(
                parent, Directory(parent.open(name, SEARCH_FLAGS), os.path.join(parent.path, name))
            )
            _check_owner(parent, current)
            if protected:
                _check_protected(current)
        if not search_only:
            current = close_and_switch(current, Directory(current.open(".", _DIRECTORY_FLAGS), current.path))
        yield current
    finally:
        os.close(current.handle)


def copy_owner_and_mode(source: int, handle: int) -> None:
    """Give a new file or directory the owner, mode and ACL of `source`, and no inherited ACL. Both are descriptors."""
    status = os.fstat(source)
    remove_acl(handle)
    os.fchown(handle, status.st_uid, status.st_gid)
    write_acl(handle, read_acl(source))
    os.fchmod(handle, stat.S_IMODE(status.st_mode) & 0o777)


def split_path(path: str) -> list[str]:
    """Return the names in a path."""
    return [part for part in path.split("/") if part not in ("", ".")]


def open_start(path: str) -> Directory:
    """Open the directory in which a path begins, "/" or ".". The caller closes it."""
    return Directory(os.open(path, SEARCH_FLAGS), path)


def _check_owner(parent: Directory, child: Directory) -> None:
    if child.status.st_uid not in (0, os.geteuid(), parent.status.st_uid) and not _is_trusted(parent):
        raise _make_owner_error(child)


def _check_protected(directory: Directory) -> None:
    """Raise PermissionError if another user can replace the current user's entries in the directory."""
    status = directory.status
    if status.st_uid not in (0, os.geteuid()):
        raise _make_owner_error(directory)
    # Allow write access for root's or the user's group: many systems give each user a private group and the umask 002.
    write_bits = stat.S_IWOTH if status.st_gid in (0, os.getegid()) else stat.S_IWOTH | stat.S_IWGRP
    if (status.st_mode & write_bits or directory.is_writable_by_acl) and not status.st_mode & stat.S_ISVTX:
        mode = f"{stat.S_IMODE(status.st_mode):04o}{' with an ACL' if directory.is_writable_by_acl else ''}"
        raise _make_permission_error(directory.path, f"is writable by other users (mode {mode})")


def close_and_switch(old: Directory, new: Directory) -> Directory:
    """Close `old` and return `new`."""
    os.close(old.handle)
    return new


def _is_trusted(directory: Directory) -> bool:
    """Return whether root or the current user owns the directory, and it is not world-writable."""
    return directory.status.st_uid in (0, os.geteuid()) and not directory.status.st_mode & stat.S_IWOTH


def _is_writable_by_other_group(directory: Directory) -> bool:
    """Return whether a group that the current user does not trust can write to the directory.

    Such a group can rename root's links. `_check_owner` still accepts a parent that such a group can write to, because
    a service's directory may be in /var/log. On Ubuntu, the syslog group can write to /var/log.
    """
    # Operators often share a project directory through a supplementary group. Root trusts no such group.
    trusted_groups = (0, os.getegid(), *(os.getgroups() if os.geteuid() else ()))
    return bool(directory.status.st_mode & stat.S_IWGRP) and directory.status.st_gid not in trusted_groups


def read_trusted_link(directory: Directory, name: str) -> str | None:
    """Return the target of a link that no other user controls, or None for any other entry."""
    status = os.stat(name, dir_fd=directory.handle, follow_symlinks=False)
    if not stat.S_ISLNK(status.st_mode) or status.st_uid not in (0, os.geteuid()) or not directory.protects(status):
        return None
    # In a sticky directory, another user can add a hard link to one of root's links.
    if directory.is_shared() and status.st_nlink != 1:
        return None
    return os.readlink(name, dir_fd=directory.handle)


def _make_owner_error(directory: Directory) -> OSError:
    return _make_permission_error(directory.path, f"belongs to another user (ID {directory.status.st_uid})")


def _make_permission_error(path: str, reason: str) -> OSError:
    return RefusedPathError(errno.EPERM, f"{path} {reason}")
