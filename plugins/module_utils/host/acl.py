# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Detect POSIX ACLs. With an ACL, the group bits of a mode also apply to the users and groups that the ACL names."""

from __future__ import annotations

import errno
import os

_ATTRIBUTE = "system.posix_acl_access"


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
