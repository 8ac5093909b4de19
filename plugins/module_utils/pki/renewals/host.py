# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the files of the host that is searched. All paths are those that the host's own programs see."""

from __future__ import annotations

import glob
import os
from contextlib import suppress
from itertools import islice

from ...base.errors import CaError
from ...base.host.commands import Runner
from ...base.host.systemd import Systemd
from ..users.files import read_bytes

SYSTEM_DIRECTORIES = ("/usr/sbin", "/usr/bin", "/sbin", "/bin")

_PROGRAM_DIRECTORIES = ("/usr/local/sbin", "/usr/local/bin", *SYSTEM_DIRECTORIES, "/snap/bin")
_MAX_BYTES, _MAX_MATCHES = 256 * 1024, 500


class Host:
    """The host at the time `now`. `root` is the directory to use as "/"."""

    def __init__(self, run: Runner, now: float, root: str = "") -> None:
        self.run, self.now = run, now
        self.systemd = Systemd(run, CaError)
        self.root = os.path.realpath(root) if root else ""
        self.root_uid = os.stat(self.root or "/").st_uid
        self.is_debian = self.stat("/etc/debian_version") is not None

    def resolve(self, path: str) -> str:
        """Return a path without links."""
        return os.path.realpath(self.root + path).removeprefix(self.root)

    def read(self, path: str) -> str:
        """Return the text of a small regular file, or "" for anything else."""
        with suppress(OSError):
            data = read_bytes(self.root + self.resolve(path), _MAX_BYTES)
            return "" if b"\0" in data else data.decode(errors="replace")
        return ""

    def glob(self, pattern: str) -> list[str]:
        """Return the paths that match a pattern."""
        matches = islice(glob.iglob(glob.escape(self.root) + pattern), _MAX_MATCHES)
        return sorted(path.removeprefix(self.root) for path in matches)

    def stat(self, path: str) -> os.stat_result | None:
        """Return the status of a file, or None if it does not exist."""
        with suppress(OSError):
            return os.stat(self.root + path)
        return None

    def is_directory(self, path: str) -> bool:
        """Return whether a path leads to a directory."""
        return os.path.isdir(self.root + path)

    def is_executable(self, path: str) -> bool:
        """Return whether a path leads to a file that root can run."""
        status = self.stat(path)
        return status is not None and bool(status.st_mode & 0o111) and not self.is_directory(path)

    def find_program(self, name: str, search_path: str = "") -> str:
        """Return the path of a program in `search_path` or in the usual directories, or ""."""
        directories = [*filter(os.path.isabs, search_path.split(":")), *_PROGRAM_DIRECTORIES]
        paths = [os.path.join(directory, name) for directory in directories]
        return next(filter(self.stat, paths), "")
