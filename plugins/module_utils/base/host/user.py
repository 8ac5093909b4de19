# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Return the name of the user that runs this process."""

from __future__ import annotations

import getpass
import os


def user_name() -> str:
    """Return the name of the user, or the user ID if the user has no name (for example, in a container)."""
    try:
        return getpass.getuser()
    # KeyError up to Python 3.12, OSError in later versions.
    except (KeyError, OSError):
        return str(os.getuid())
