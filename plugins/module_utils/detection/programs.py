# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Scan processes and listeners in a child process, while this process scans files."""

from __future__ import annotations

import os
import time
from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING, Optional

from .child import Child
from .findings import Scan
from .procfs import Proc
from .scanners import listeners, processes

if TYPE_CHECKING:
    from .settings import Settings

MAX_SECONDS = 60.0
"""Maximum duration of the child process in seconds."""


class BackgroundScan:
    """The running process and listener scans. Use it as a context manager to stop the child process on exit."""

    def __init__(self, work: Callable[[], dict[str, Scan]]) -> None:
        self._work = work
        self._deadline = time.monotonic() + MAX_SECONDS
        self._child: Optional[Child] = None
        with suppress(OSError):
            self._child = Child(work, MAX_SECONDS)

    def __enter__(self) -> BackgroundScan:
        return self

    def __exit__(self, *_exception: object) -> None:
        if self._child is not None:
            self._child.stop()

    def finish(self) -> dict[str, Scan]:
        """Return the scans by name. If no child process could be started, run them in this process. Call this once.

        If the child process failed, the scan is not repeated, because this process could hang or run out of memory as
        well. Reading a command line blocks forever if the process's memory is on a file system that does not respond.
        """
        if self._child is None:
            return self._work()
        result = self._child.result()
        if result is not None:
            return {name: Scan.from_json(scan) for name, scan in result.items()}
        problem = "failed: its process was killed, or its result was too large"
        if time.monotonic() >= self._deadline:
            problem = f"did not finish within {MAX_SECONDS:.0f} seconds: a read from /proc may be hanging"
        return {name: Scan([], [f"The scan of {name} {problem}."]) for name in ("processes", "listeners")}


def start(settings: Settings, root: str = "/") -> BackgroundScan:
    """Start the scans in a child process. This process must have no other thread."""

    def work() -> dict[str, Scan]:
        proc = Proc(os.path.join(root, "proc"))
        return {
            "processes": run_guarded("processes", lambda: processes.scan(proc, settings.processes)),
            "listeners": run_guarded("listeners", lambda: listeners.scan(proc, settings.listeners)),
        }

    return BackgroundScan(work)


def run_guarded(name: str, work: Callable[[], Scan]) -> Scan:
    """Return the scan, or a blind spot if it fails, so that a bug in one scanner does not stop the others."""
    try:
        return work()
    except Exception as error:  # noqa: BLE001 - see above
        return Scan([], [f"The {name} scanner failed because of a bug: {type(error).__name__}: {error}"])
