# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Create, open, rename and remove entries by path, without following a link that another user controls.

Each function reaches the entry's directory with `directories.open_directory`, and then works on the descriptor.
The functions raise OSError. If the path is refused, the error is a PermissionError that states the reason.
"""

from __future__ import annotations

import errno
import os
import stat
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import IO

from .acl import remove_acl, remove_foreign_acl
from .directories import MAX_LINKS, Directory, PathName, RefusedPathError, open_directory, open_path, read_trusted_link


def split(path: PathName) -> tuple[str, str]:
    """Return the directory of a path, which is "." for a bare name, and the last name in the path."""
    directory, name = os.path.split(os.fspath(path).rstrip("/") or "/")
    return directory or ".", name or "."


def open_file(path: PathName, flags: int, mode: int = 0o600, *, own: bool = False) -> int:
    """Open a regular file and return its descriptor. See `Directory.open_file` for the arguments."""
    parent, name = split(path)
    with open_directory(parent) as directory:
        return directory.open_file(name, flags, mode, own=own)


def open_for_reading(path: PathName, *, own: bool = False) -> IO[bytes]:
    """Open a regular file for reading. The file itself may be a link if no other user controls that link."""
    for _attempt in range(MAX_LINKS):
        parent, name = split(path)
        with open_directory(parent) as directory:
            target = read_trusted_link(directory, name)
            if target is None:
                return os.fdopen(directory.open_file(name, os.O_RDONLY, own=own), "rb")
        path = os.path.join(parent, target)
    raise OSError(errno.ELOOP, os.strerror(errno.ELOOP), os.fspath(path))


def make_directory(path: PathName, mode: int = 0o700) -> None:
    """Create a directory and its parents (mode 0755) if they are missing. The umask applies."""
    with open_path(path, create_mode=mode):
        pass


@contextmanager
def open_or_create_directory(path: PathName, mode: int = 0o700) -> Iterator[Directory]:
    """Open a directory that is not itself a link, and create it if it is missing. Its parent must exist."""
    parent, name = split(path)
    with open_directory(parent) as directory, directory.open_or_create(name, mode) as child:
        yield child


def set_up_directory(path: PathName, mode: int, uid: int = -1, gid: int = -1) -> None:
    """Create a directory and its parents if they are missing, then set its mode and owner. -1 keeps an ID.

    New parents get mode 0755 regardless of the umask, because other services must pass through them.
    """
    parent, name = split(path)
    if not os.path.lexists(parent):
        set_up_directory(parent, 0o755)
    with open_path(parent) as directory, directory.open_or_create(name, 0o700) as child:
        set_permissions(directory, child, mode, uid, gid)


def set_permissions(parent: Directory, child: Directory, mode: int, uid: int, gid: int) -> None:
    """Set the mode and owner of an open subdirectory. -1 keeps an ID.

    A user who can write to the parent could rename a private subdirectory to the expected name, and would then get
    access to it. Therefore, refuse to widen the access to a directory with content that this user cannot read yet.
    """
    old = child.status
    is_parents_owner = old.st_uid == parent.status.st_uid != 0
    is_shared_with_group = old.st_gid == parent.status.st_gid != 0 and old.st_mode & 0o050 == 0o050
    is_readable = is_parents_owner or is_shared_with_group or old.st_mode & 0o005 == 0o005
    has_new_group = gid not in (-1, 0, old.st_gid) and mode & 0o070
    is_widened = uid not in (-1, 0, old.st_uid) or has_new_group or mode & ~old.st_mode & 0o077
    if is_widened and not is_readable and not parent.protects(old) and child.names():
        raise RefusedPathError(
            errno.EPERM,
            f"{child.path} is private and not empty, and another user could have renamed it. If its content is as "
            "you expect, set its owner and mode manually",
        )
    if old.st_uid == os.geteuid() and not child.names():
        remove_foreign_acl(child.handle, parent.handle)
    if (uid, gid) != (-1, -1):
        os.fchown(child.handle, uid, gid)
    if old.st_uid not in (0, os.geteuid()) and uid not in (-1, old.st_uid):
        # Through a default ACL, the previous owner could keep access to every new file.
        remove_acl(child.handle)
    os.fchmod(child.handle, mode)


def set_owner(file: IO[bytes], uid: int) -> None:
    """Give an open file to a user."""
    os.fchown(file.fileno(), uid, -1)


def make_temporary_directory(parent: PathName, prefix: str) -> str:
    """Create a directory with mode 0700 and a random name, and return its absolute path.

    No other user can redirect the path, so it is safe to use by name and to pass to another program.
    """
    name, parent = f"{prefix}{os.urandom(6).hex()}", os.path.abspath(parent)
    with open_path(parent, protected=True) as directory, directory.create(name):
        return os.path.join(parent, name)


@contextmanager
def open_private_directory(path: PathName, *, create: bool = False) -> Iterator[Directory]:
    """Open a directory that no other user can write to or replace, so that its content can be trusted.

    If `create` is true, a missing directory is created with mode 0700.
    """
    with open_path(path, create_mode=0o700 if create else None, protected=True) as directory:
        if not directory.is_private():
            mode = stat.S_IMODE(directory.status.st_mode)
            raise RefusedPathError(errno.EPERM, f"{directory.path} is writable by other users (mode {mode:04o})")
        yield directory


def rename(path: PathName, new_name: str) -> None:
    """Give an entry another name in the same directory."""
    parent, name = split(path)
    with open_directory(parent) as directory:
        directory.rename(name, directory, new_name)


def remove_file(path: PathName) -> None:
    """Remove a file or a link if it exists."""
    parent, name = split(path)
    with suppress(FileNotFoundError), open_directory(parent) as directory:
        os.unlink(name, dir_fd=directory.handle)


def remove_empty_directory(path: PathName) -> None:
    """Remove a directory. Fail if it is missing or not empty."""
    parent, name = split(path)
    with open_directory(parent) as directory:
        os.rmdir(name, dir_fd=directory.handle)


def remove_tree(path: PathName) -> None:
    """Remove an entry with all its content, if it exists. Links in the content are removed, not followed."""
    parent, name = split(path)
    with suppress(FileNotFoundError), open_directory(parent) as directory:
        directory.remove(name)


def discard_tree(path: PathName) -> None:
    """Remove a temporary directory as `remove_tree` does, but ignore errors."""
    with suppress(OSError):
        remove_tree(path)


def is_masked(path: PathName) -> bool:
    """Return whether the path is a link to /dev/null, which is how systemd masks a unit. Raises no error."""
    with suppress(OSError):
        return os.readlink(path) == os.devnull
    return False
