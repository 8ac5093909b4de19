# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Recognize an Ansible project, such as a recovery kit, in a directory that every user can write to."""

from __future__ import annotations

import itertools
import os
import shlex
import stat
from pathlib import Path


def is_open_project(directory: Path) -> bool:
    """Return whether the directory has an ansible.cfg that Ansible does not read by default."""
    return os.path.isfile(directory / "ansible.cfg") and bool(directory.stat().st_mode & stat.S_IWOTH)


def advise_private_copy(directory: Path) -> str:
    """Return the way out. On a stick or a Windows drive, chmod has no effect, and each new directory is open too."""
    home = Path(os.path.expanduser("~"))
    candidates = (home / f"vault-kit-{number}" for number in itertools.count(1))
    unused = next(path for path in candidates if not os.path.lexists(path))
    source, copy = shlex.quote(str(directory)), shlex.quote(str(unused))
    return f"Run this, and then your command again:\n\n    (umask 077 && cp -R {source} {copy}) && cd {copy}\n"
