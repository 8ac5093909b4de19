# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read and change paths that an operator configured, in directories that may belong to a service.

A link is followed only if no other user could have created or renamed it. Each operation opens the directory again
and works on descriptors, so a link that appears after an earlier check is refused as well.
"""

from __future__ import annotations

import errno
import grp
import os
import pwd
import stat
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import NamedTuple, Optional

from ..errors import FileError
from ..playbooks.open_project import advise_private_copy, is_open_project
from . import owned_files
from .directories import MAX_LINKS, Directory, open_directory, open_path, read_trusted_link
from .files import explain
from .owned_files import Content
from .paths import make_directory, set_permissions

_DIRECTORY_FLAGS = os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW | os.O_CLOEXEC


class Permissions(NamedTuple):
    """The mode, user ID and group ID of a directory. An ID of -1 keeps the existing owner or group."""

    mode: int
    uid: int = -1
    gid: int = -1

    def matches(self, status: os.stat_result) -> bool:
        """Return whether an entry already has these permissions."""
        has_owner = self.uid in (-1, status.st_uid) and self.gid in (-1, status.st_gid)
        return has_owner and stat.S_IMODE(status.st_mode) == self.mode


def parse_permissions(mode: str, owner: Optional[str], group: Optional[str]) -> Permissions:
    """Parse an octal mode and optional names. Raises KeyError for an unknown name, and FileError for a bad mode."""
    try:
        bits = int(mode, 8)
    except ValueError as error:
        raise FileError(f"The mode {mode!r:.40} is not an octal number. Use a mode such as '0755'.") from error
    return Permissions(bits, pwd.getpwnam(owner).pw_uid if owner else -1, grp.getgrnam(group).gr_gid if group else -1)


def resolve(path: str) -> str:
    """Return the absolute path without links. The path need not exist.

    Raises:
        FileError: the path contains a link that another user controls, or a directory cannot be opened.
    """
    return _trace(path)[-1]


def _trace(path: str) -> list[str]:
    """Return the location of each link that the path contains, and finally the path without links."""
    resolved, links = "/", []
    remaining = (path if os.path.isabs(path) else os.path.join(os.getcwd(), path)).split("/")
    with _report_errors("use", path):
        while remaining:
            name = remaining.pop(0)
            target = None if name in ("", ".", "..") else _read_link(resolved, name)
            if target is None:
                resolved = os.path.normpath(os.path.join(resolved, name))
                continue
            links.append(os.path.join(resolved, name))
            if len(links) > MAX_LINKS:
                raise OSError(errno.ELOOP, os.strerror(errno.ELOOP))
            remaining = [*target.split("/"), *remaining]
            resolved = "/" if os.path.isabs(target) else resolved
    return [*links, resolved]


def is_exposed(path: str, trusted: str = "/") -> bool:
    """Return whether another user can replace the path or one of its parent directories. Raises FileError.

    The directory `trusted`, an absolute path without links, and its parents are not checked.
    """
    with _report_errors("use", path):
        return any(_is_replaceable(location, trusted) for location in _trace(path))


def _is_replaceable(location: str, trusted: str) -> bool:
    while location != "/":
        location, name = os.path.split(location)
        if location == trusted != "/":
            break
        with suppress(FileNotFoundError), open_path(location, search_only=True) as directory:
            status = _stat_entry(directory, name)
            if directory.is_shared() and not (status and directory.protects(status)):
                return True
    return False


def make_work_directory(path: Path, *, check_mode: bool = False) -> None:
    """Create the directory of a recovery or a drill on the controller with mode 0700, if it is missing.

    Tasks use this directory by name and act on its files, so no other user may control it. The parents are checked only
    below the directory in which ansible-playbook was started, because its writers already control ansible.cfg.

    In check mode, run the same checks, but create nothing.

    Raises:
        FileError: the directory cannot be created, or another user can change it.
    """
    current = os.getcwd()
    is_shared = False
    try:
        if not check_mode:
            make_directory(path)
        with suppress(FileNotFoundError), open_directory(path) as directory:
            is_shared = directory.is_shared()
    except OSError as error:
        advice = "If another user started a run in it, continue as that user. " if os.path.isdir(path) else ""
        advice += "Otherwise, choose another directory." if advice else "Choose another directory."
        raise FileError(f"Cannot create {path}: {explain(error)}. {advice}") from error
    if is_shared or (resolve(str(path)) != current and is_exposed(str(path), current)):
        project = Path(current)
        advice = "Use a directory that only you can write to."
        if is_open_project(project) and path.absolute().is_relative_to(project):
            advice = advise_private_copy(project)
        raise FileError(
            f"Cannot use {path}: another user can write to it or to one of its parent directories, and could forge its "
            f"files. No file was written. {advice}"
        )


def read(path: str, max_bytes: int) -> Optional[Content]:
    """Return the data, mode and owner of a regular file, all from one descriptor. None if the file does not exist.

    Raises:
        FileError: the file is unreadable, exceeds `max_bytes` bytes, or may be a link that another user created.
    """
    return owned_files.read(resolve(path), max_bytes)


def put(path: str, content: Optional[Content]) -> None:
    """Replace the file atomically, or delete it if the content is None. Raises FileError.

    If the last part of the path is a link, the link itself is replaced or deleted.
    """
    parent, name = os.path.split(path)
    owned_files.put(os.path.join(resolve(parent), name), content)


def ensure_directory(path: str, permissions: Permissions, check_mode: bool = False) -> bool:
    """Create a directory or correct its permissions, but not those of its content. Return whether anything changes.

    Missing parent directories belong to the current user and get mode 0755, so that the owner of the new directory
    cannot replace it or its siblings.

    Raises:
        FileError: the path is not a directory, or another user controls a link in it or may have prepared or
            renamed the directory.
    """
    resolved = resolve(path)
    parent, name = os.path.split(resolved)
    if not os.path.lexists(parent):
        if check_mode:
            return True
        ensure_directory(parent, Permissions(0o755))
    with _report_errors("set up the directory", path), open_directory(parent) as directory:
        status = _stat_entry(directory, name)
        if status:
            _check_directory(directory, status, permissions)
            # Root cannot open a private directory on an NFS share with root_squash, so compare before opening.
            if permissions.matches(status):
                return False
        if check_mode:
            return True
        if status is None:
            # Hosts that share a file system can create the directory simultaneously.
            with suppress(FileExistsError):
                os.mkdir(name, 0o700, dir_fd=directory.handle)
        handle = directory.open(name, _DIRECTORY_FLAGS)
        try:
            child = Directory(handle, resolved)
            _check_directory(directory, child.status, permissions)
            set_permissions(directory, child, *permissions)
        finally:
            os.close(handle)
    return True


def _check_directory(parent: Directory, status: os.stat_result, permissions: Permissions) -> None:
    if not stat.S_ISDIR(status.st_mode):
        raise OSError(0, "it exists and is not a directory")
    owners = (0, os.geteuid(), parent.status.st_uid, permissions.uid)
    if parent.status.st_mode & stat.S_IWOTH and status.st_uid not in owners:
        raise OSError(0, f"it belongs to another user (ID {status.st_uid}), and every user can write to {parent.path}")


def _read_link(parent: str, name: str) -> Optional[str]:
    """Return the target of a link, or None for any other entry. Raises FileError if another user controls the link."""
    # If a link appears after this test, the caller refuses the link when it opens the path.
    if not os.path.islink(os.path.join(parent, name)):
        return None
    with suppress(FileNotFoundError), open_directory(parent) as directory:
        status = _stat_entry(directory, name)
        if status is None or not stat.S_ISLNK(status.st_mode):
            return None
        target = read_trusted_link(directory, name)
        if target is None:
            raise FileError(
                f"Cannot use {os.path.join(parent, name)}: it is a link that another user could have created or "
                "renamed. The link was not followed. If you expect this link, configure the path of its target "
                "instead. Otherwise, find out who created the link, and remove it."
            )
        return target
    return None


def _stat_entry(directory: Directory, name: str) -> Optional[os.stat_result]:
    with suppress(FileNotFoundError):
        return os.stat(name, dir_fd=directory.handle, follow_symlinks=False)
    return None


@contextmanager
def _report_errors(verb: str, path: str) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise FileError(f"Cannot {verb} {path}: {explain(error)}.") from error
