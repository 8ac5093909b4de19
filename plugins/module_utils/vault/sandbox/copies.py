# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Copies of the files that a sandbox's server, which is root, can only read with CAP_DAC_OVERRIDE.

Ubuntu's AppArmor profile bwrap-userns-restrict denies all capabilities to the children of bwrap. bwrap itself makes
the copies, in a tmpfs of the sandbox's mount namespace. They reach no disk, and end with the server.
"""

from __future__ import annotations

import os
import stat
from contextlib import ExitStack
from pathlib import Path

from ...base.disk.input_files import open_input


def is_closed(path: Path) -> bool:
    """Return whether root needs a capability to read, run or search a path. Raises OSError."""
    status = path.stat()
    granted = status.st_mode >> 6 if status.st_uid == 0 else status.st_mode
    needed = stat.S_IROTH | stat.S_IXOTH if status.st_mode & 0o111 else stat.S_IROTH
    return granted & needed != needed


class Copies:
    """The arguments of bwrap that cover closed paths, and the descriptors that they name, for one start."""

    def __init__(self, stack: ExitStack) -> None:
        self._stack = stack
        self.mounts: list[str] = []
        self.handles: list[int] = []

    def add(self, source: Path, target: Path, *, is_mounted: bool) -> None:
        """Show `source`, which is no link, at `target`. `is_mounted` means that it is already there. Raises OSError."""
        needs_copy = is_closed(source)
        if needs_copy and source.is_dir():
            self.mounts += ["--tmpfs", str(target)]
        elif needs_copy and source.is_file():
            handle = open_input(source)
            self._stack.callback(os.close, handle)
            self.handles.append(handle)
            self.mounts += ["--perms", "0500", "--ro-bind-data", str(handle), str(target)]
        elif not is_mounted:
            self.mounts += ["--ro-bind", str(source), str(target)]
        if not source.is_dir():
            return
        for entry in source.iterdir():
            if not entry.is_symlink():
                self.add(entry, target / entry.name, is_mounted=not needs_copy)
            elif needs_copy:
                self.mounts += ["--symlink", os.readlink(entry), str(target / entry.name)]
