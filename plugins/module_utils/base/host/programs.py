# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find a program that an administrator has installed."""

from __future__ import annotations

import shutil

_LOCAL_PATH = "/usr/local/sbin:/usr/local/bin"


def find_installed(name: str, path: str | None = None) -> str | None:
    """Search `path` or PATH, and then the directories that systemd's services have, but RHEL's sudo removes."""
    return shutil.which(name, path=path) or shutil.which(name, path=_LOCAL_PATH)
