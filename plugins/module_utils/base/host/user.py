# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Look up the users of this host."""

from __future__ import annotations

import getpass
import os
import pwd


def user_name() -> str:
    """Return the name of the user, or the user ID if the user has no name (for example, in a container)."""
    try:
        return getpass.getuser()
    # KeyError up to Python 3.12, OSError in later versions.
    except (KeyError, OSError):
        return str(os.getuid())


def find_user(name: str) -> pwd.struct_passwd | None:
    """Return the account, or None if this host has none of that name."""
    try:
        return pwd.getpwnam(name)
    except KeyError:
        return None
