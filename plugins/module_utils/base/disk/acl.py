# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Detect, copy and remove POSIX ACLs. With an ACL, the group bits of a mode limit the users and groups in the ACL."""

from __future__ import annotations

import errno
import os

_ATTRIBUTE = "system.posix_acl_access"
_DEFAULT_ATTRIBUTE = "system.posix_acl_default"


def has_acl(handle: int) -> bool:
    """Return whether an open file or directory has an access ACL, or may have one that cannot be read."""
    if not hasattr(os, "getxattr"):
        return False
    try:
        # Linux reads the attributes of an O_PATH descriptor only through /proc.
        os.getxattr(f"/proc/self/fd/{handle}", _ATTRIBUTE)
    except OSError as error:
        return error.errno not in (errno.ENODATA, errno.ENOTSUP)
    return True


def read_acl(handle: int) -> bytes:
    """Return the access ACL of an open file or directory in the kernel's format, or b"". Raises OSError."""
    return os.getxattr(handle, _ATTRIBUTE) if _ATTRIBUTE in _list_acls(handle) else b""


def write_acl(handle: int, acl: bytes) -> None:
    """Set an access ACL that `read_acl` returned. b"" changes nothing. Raises OSError."""
    if acl:
        os.setxattr(handle, _ATTRIBUTE, acl)


def remove_acl(handle: int) -> None:
    """Remove the ACLs of an open file or directory, so that only its mode grants access. Raises OSError."""
    for name in _list_acls(handle):
        os.removexattr(handle, name)


def remove_foreign_acl(handle: int, parent: int) -> None:
    """Remove the ACLs that a new entry has inherited, if another user may have set them. Raises OSError.

    The owner of a directory can set a default ACL, which every new entry below that directory inherits. A later chmod
    would then give that owner the permissions of the group.

    Args:
        handle: descriptor of the new entry.
        parent: descriptor of its directory.
    """
    if _list_acls(handle) and _has_foreign_ancestor(parent):
        remove_acl(handle)


def _list_acls(handle: int) -> list[str]:
    try:
        names = os.listxattr(handle) if hasattr(os, "listxattr") else []
    except OSError as error:
        if error.errno not in (errno.ENOTSUP, errno.ENOSYS):
            raise
        return []
    return [name for name in names if name in (_ATTRIBUTE, _DEFAULT_ATTRIBUTE)]


def _has_foreign_ancestor(directory: int) -> bool:
    """Return whether another user owns the directory or one of its parents."""
    path, status = "..", os.fstat(directory)
    while status.st_uid in (0, os.geteuid()):
        try:
            parent = os.stat(path, dir_fd=directory)
        except PermissionError:
            return True
        if os.path.samestat(parent, status):
            return False
        path, status = f"{path}/..", parent
    return True
