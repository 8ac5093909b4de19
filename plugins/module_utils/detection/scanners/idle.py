# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let a resident process skip the harmless processes that have not run, and the files that have not changed."""

from __future__ import annotations

import time
from typing import Any

MAX_SKIPPED_SCANS = 12
"""A debugger or a new mode of a directory can change the verdict on an idle process, so the memory expires."""


class IdleProcesses:
    """A process that has used no CPU time cannot have changed its name, arguments, environment or open files.

    Attributes:
        previous, current: CPU time, executable and network namespace of each harmless process, by process ID.
        files: see Reader.known_files.
    """

    def __init__(self) -> None:
        self.previous: dict[str, tuple[int, str, str]] = {}
        self.current: dict[str, tuple[int, str, str]] = {}
        self.files: dict[str, Any] = {}
        self._count, self._options = 0, object()

    def start_scan(self, options: object) -> None:
        """Keep the processes of the last scan, unless the options of the process scanner have changed."""
        self._count = (self._count + 1) % MAX_SKIPPED_SCANS
        self.previous = self.current if self._count and options == self._options else {}
        self.files = self.files if self._count else {}
        self.current, self._options = {}, options


def read_cpu_time(pid: str) -> int:
    """Return the CPU time of a process in nanoseconds, or -1. The clock ID is that of clock_getcpuclockid(3)."""
    try:
        return time.clock_gettime_ns(~int(pid) << 3 | 2)
    except (OSError, ValueError):
        return -1
