# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Change files as root in directories owned by another user, who can replace any entry with a link at any time.

To prevent symlink attacks, each entry is opened relative to an open directory, and links that
another user controls are not followed.
If a function refuses an entry, it raises an OSError that states the reason.
"""

from __future__ import annotations

import errno
import os
import stat
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import IO

from .files import Name

_DIRECTORY_FLAGS = os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW | os.O_CLOEXEC
_MAX_LINKS = 40


class Directory:
    """An open directory. The object refers to the same directory even if its path is renamed or replaced.

    Attributes:
        handle: its file descriptor.
        path: the path that was opened, for messages.
        status: the owner and mode of the directory at the time it was opened.
    """

    def __init__(self, handle: int, path: str) -> None:
        self.handle, self.path, self.status = handle, path, os.fstat(handle)

    def names(self) -> list[str]:
        """Return the names of all entries, sorted."""
        return sorted(os.listdir(self.handle))

    def mode(self, name: str) -> int:
        """Return the type and permissions of an entry. A link is not followed."""
        return os.stat(name, dir_fd=self.handle, follow_symlinks=False).st_mode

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
        os.mkdir(name, 0o700, dir_fd=self.handle)
        with self.open_subdirectory(name) as subdirectory:
            if subdirectory.status.st_uid != os.geteuid():
                raise _make_permission_error(subdirectory.path, "was replaced by another directory")
            yield subdirectory

    def read(self, name: str) -> IO[bytes]:
        """Open a regular file for reading. Fail without blocking for other file types, such as a FIFO."""
        handle = self.open(name, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_CLOEXEC)
        if not stat.S_ISREG(os.fstat(handle).st_mode):
            os.close(handle)
            raise _make_permission_error(os.path.join(self.path, name), "is not a regular file")
        return os.fdopen(handle, "rb")

    def write(self, name: str) -> IO[bytes]:
        """Create a file with mode 0600 and open it for writing. Fails if the file exists."""
        flags = os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC
        return os.fdopen(os.open(name, flags, 0o600, dir_fd=self.handle), "wb")

    def replace(self, name: str, content: bytes) -> None:
        """Atomically create or replace a file, with mode 0600 and the owner of the directory."""
        partial = f".{name}.partial"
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
        os.rename(name, new_name, src_dir_fd=self.handle, dst_dir_fd=destination.handle)

    def remove(self, name: str) -> None:
        """Remove a file, a link or a directory with its content, if it exists. A link is not followed."""
        with suppress(FileNotFoundError):
            if not stat.S_ISDIR(self.mode(name)):
                os.unlink(name, dir_fd=self.handle)
                return
            with self._enter(name) as directory:
                for entry in directory.names():
                    directory.remove(entry)
            os.rmdir(name, dir_fd=self.handle)

    @contextmanager
    def _enter(self, name: str) -> Iterator[Directory]:
        directory = Directory(self.open(name, _DIRECTORY_FLAGS), os.path.join(self.path, name))
        try:
            yield directory
        finally:
            os.close(directory.handle)

    def open(self, name: str, flags: int) -> int:
        """Open an entry and return its file descriptor. The flags must include O_NOFOLLOW."""
        try:
            return os.open(name, flags, dir_fd=self.handle)
        except OSError as error:
            # If O_DIRECTORY is set, a link is reported as "Not a directory".
            if error.errno in (errno.ELOOP, errno.ENOTDIR) and stat.S_ISLNK(self.mode(name)):
                raise _make_permission_error(
                    os.path.join(self.path, name), "is a link, which is not followed"
                ) from error
            raise


@contextmanager
def open_directory(path: Name) -> Iterator[Directory]:
    """Open a directory by its path.

    A link in the path is followed only if root or the current user created the link and no other user can replace it.
    A directory that belongs to another user is opened only if root or the current user owns its parent. Subdirectories
    of that directory must belong to the same user, to root or to the current user.
    """
    current, remaining_parts, links = (
        Directory(os.open("/", _DIRECTORY_FLAGS), "/"),
        _split_path(os.path.abspath(path)),
        0,
    )
    try:
        while remaining_parts:
            name = remaining_parts.pop(0)
            target = _read_trusted_link(current, name)
            if target is not None:
                links += 1
                if links > _MAX_LINKS:
                    raise OSError(errno.ELOOP, os.strerror(errno.ELOOP), os.fspath(path))
                remaining_parts = [*_split_path(target), *remaining_parts]
                if target.startswith("/"):
                    current = _close_and_switch(current, Directory(os.open("/", _DIRECTORY_FLAGS), "/"))
                continue
            child = Directory(current.open(name, _DIRECTORY_FLAGS), os.path.join(current.path, name))
            owners = {0, os.geteuid(), current.status.st_uid}
            foreign = child.status.st_uid not in owners and not _is_trusted(current)
            current = _close_and_switch(current, child)
            if foreign:
                raise _make_owner_error(child)
        yield current
    finally:
        os.close(current.handle)


def copy_owner_and_mode(status: os.stat_result, handle: int) -> None:
    """Copy the owner and permissions from `status` to an open file or directory."""
    os.fchown(handle, status.st_uid, status.st_gid)
    os.fchmod(handle, stat.S_IMODE(status.st_mode) & 0o777)


def _split_path(path: str) -> list[str]:
    return [part for part in path.split("/") if part not in ("", ".")]


def _close_and_switch(old: Directory, new: Directory) -> Directory:
    os.close(old.handle)
    return new


def _is_trusted(directory: Directory) -> bool:
    """Return whether root or the current user owns the directory, and it is not world-writable."""
    return directory.status.st_uid in (0, os.geteuid()) and not directory.status.st_mode & stat.S_IWOTH


def _read_trusted_link(directory: Directory, name: str) -> str | None:
    """Return the target of a link that no other user controls, or None for any other entry."""
    status = os.stat(name, dir_fd=directory.handle, follow_symlinks=False)
    # In a sticky directory, such as /tmp, no other user can replace the link.
    is_protected = _is_trusted(directory) or (directory.status.st_uid == 0 and directory.status.st_mode & stat.S_ISVTX)
    if not stat.S_ISLNK(status.st_mode) or status.st_uid not in (0, os.geteuid()) or not is_protected:
        return None
    return os.readlink(name, dir_fd=directory.handle)


def _make_owner_error(directory: Directory) -> OSError:
    return _make_permission_error(directory.path, f"belongs to another user (ID {directory.status.st_uid})")


def _make_permission_error(path: str, reason: str) -> OSError:
    return PermissionError(errno.EPERM, f"{path} {reason}")
