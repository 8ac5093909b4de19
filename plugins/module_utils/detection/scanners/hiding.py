# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find processes that imitate kernel threads, and processes that a listing of /proc omits."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable
from contextlib import suppress
from typing import Optional

from ...proc.procfs import Proc
from ..findings import Finding, create_finding
from .locations import SYSTEM_DIRECTORIES
from .signs import Process

RECENT_PIDS = 1000
"""Each scan probes this many of the most recent process IDs. The sweep probes all of them."""

_CORE_THREADS = ("kthreadd", "kworker", "ksoftirqd", "kswapd", "migration/")
"""Every kernel has these threads, but a scan in a container cannot see them."""


class KernelThreads:
    """Recognizes the names of kernel threads by the threads that this host runs."""

    def __init__(self, proc: Proc) -> None:
        self._proc = proc
        self._stems: Optional[dict[str, str]] = None

    def find_imitated_name(self, process: Process, title: str) -> str:
        """Return the name or the title of a process if ps would show a kernel thread that way, or ""."""
        for text in (process.name.strip(), title.strip()):
            # Celery's titles are in brackets too, but contain a space. The kernel truncates a name to 15 bytes.
            if text.startswith("[") and re.fullmatch(r"\[\S+\]|\[\S{14}", text):
                return text
            is_own_name = process.exe.startswith(SYSTEM_DIRECTORIES) and text in process.exe
            if text.startswith(_CORE_THREADS) or (not is_own_name and self._is_kernel_name(text)):
                return text
        return ""

    def _is_kernel_name(self, name: str) -> bool:
        pid = self._get_stems().get(_get_stem(name))
        if pid is None:
            return False
        # Process 2 is also the parent of installed programs that the kernel starts, such as modprobe.
        try:
            return self._proc.is_kernel_thread(pid) or self._proc.is_kernel_program(pid)
        except (OSError, IndexError):
            return False

    def _get_stems(self) -> dict[str, str]:
        """Return the oldest child of process 2 for each name without its number."""
        if self._stems is None:
            self._stems = {}
            with suppress(OSError):
                # In a container, process 2 is an ordinary program.
                for pid in self._proc.list_children("2") if self._proc.is_kernel_thread("2") else ():
                    with suppress(OSError):
                        self._stems.setdefault(_get_stem(self._proc.read_name(pid)), pid)
            for stem in ("", "md", "netns", "none", "perf", "watchdog", "writeback"):
                self._stems.pop(stem, None)  # Ordinary programs use these too.
        return self._stems


def _get_stem(name: str) -> str:
    return name.partition("/")[0].rstrip("0123456789")


def list_recent_pids(proc: Proc) -> range:
    """Return the process IDs that the kernel has assigned last. Source: proc_loadavg(5)."""
    with suppress(OSError, ValueError, IndexError):
        last = int(proc.read("loadavg").split()[4])
        return range(max(1, last - RECENT_PIDS), last + 1)
    return range(0)


def find_unlisted(proc: Proc, candidates: Iterable[int], listed: Iterable[str]) -> list[str]:
    """Return the candidates that are processes, although /proc does not list them. Raises OSError."""
    known = set(listed)
    suspects = [pid for pid in map(str, candidates) if pid not in known and os.access(f"{proc.root}/{pid}", os.F_OK)]
    suspects = list(filter(proc.is_process, suspects))
    # A process may have started after the first listing, or may end before the second one.
    known = set(proc.pids()) if suspects else known
    return [pid for pid in suspects if pid not in known and proc.is_process(pid)]


def find_covering_mounts(proc: Proc) -> list[Finding]:
    """Find mounts that cover a process's directory in /proc and thereby hide the process. Raises OSError."""
    points: dict[str, list[str]] = {}
    for point, source in proc.list_pid_mounts():
        points.setdefault(source, []).append(point)
    summary = "A mount over the process's directory in /proc hides the process."
    return [
        create_finding(
            "process.hidden", f"{source} on {paths[0]}", summary, {"mounted": source, "mount_points": paths}, [source]
        )
        for source, paths in points.items()
    ]
