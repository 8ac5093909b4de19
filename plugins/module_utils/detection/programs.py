# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Scan listeners and processes in a child process, while this process scans files."""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Optional

from ..proc.procfs import MAX_BLOCKED, Proc
from .findings import Scan, one_line
from .limits.child import Child
from .limits.stalls import run_watched
from .scanners import listeners, processes

if TYPE_CHECKING:
    from .settings import Settings

MAX_SECONDS = 60.0
"""Maximum duration of the child process in seconds."""
MAX_ATTEMPT_SECONDS = 20.0
"""After this time, a scanner starts again without the reads that a process can delay."""

_Results = Iterator[tuple[str, Scan]]


class BackgroundScan:
    """The running process and listener scans. Use it as a context manager to stop the child process on exit."""

    def __init__(self, work: Callable[[], _Results], *, forks: bool = True) -> None:
        self._work = work
        self._deadline = time.monotonic() + MAX_SECONDS
        self._child: Optional[Child] = None
        with suppress(OSError):
            self._child = Child(work, MAX_SECONDS) if forks else None

    def __enter__(self) -> BackgroundScan:
        return self

    def __exit__(self, *_exception: object) -> None:
        if self._child is not None:
            self._child.stop()

    def finish(self) -> dict[str, Scan]:
        """Return the scans by name. If no child process could be started, run them in this process. Call this once.

        A scan that the child process did not finish is not repeated, because this process could run out of memory too.
        """
        if self._child is None:
            return dict(self._work())
        scans = {name: Scan.from_json(scan) for name, scan in self._child.results()}
        problem = "failed: its process was killed, or its result was too large"
        if time.monotonic() >= self._deadline:
            problem = f"did not finish within {MAX_SECONDS:.0f} seconds: a read from /proc may be hanging"
        names = ("processes", "listeners")
        return {name: scans.get(name) or Scan([], [f"The scan of {name} {problem}."]) for name in names}


def start(
    settings: Settings, root: str = "/", known_listeners: Collection[str] = (), suspects: Sequence[int] = ()
) -> BackgroundScan:
    """Start the scans in a child process. This process must have no other thread.

    Args:
        known_listeners: the listeners in the baseline.
        suspects: process IDs that were hidden during the last sweep.
    """

    def work() -> _Results:
        proc = Proc(os.path.join(root, "proc"))
        yield _run("processes", lambda view: processes.scan(view, settings.processes, suspects, settings.idle), proc)
        yield _run("listeners", lambda view: listeners.scan(view, settings.listeners, known_listeners, root), proc)

    return BackgroundScan(work, forks=settings.idle is None)


def _run(name: str, scanner: Callable[[Proc], Scan], proc: Proc) -> tuple[str, Scan]:
    """Run a scanner. If a process blocks a read, for example with memory on a FUSE mount, start again without it."""
    deadline = time.monotonic() + MAX_ATTEMPT_SECONDS
    for _attempt in range(MAX_BLOCKED + 1):
        # The abandoned thread keeps its own view, so that it cannot disturb the next attempt.
        view = proc.copy()
        seconds = MAX_ATTEMPT_SECONDS if proc.reads_no_memory else deadline - time.monotonic()
        scan = run_watched(lambda view=view: run_guarded(name, lambda: scanner(view)), seconds, view.get_pending)  # type: ignore[misc]
        if scan is not None:
            blocked = [one_line(f"A process blocks reads of its memory: {text}") for text in proc.describe_blocked()]
            return name, Scan(scan.findings, [*scan.blind_spots, *(blocked if name == "processes" else ())])
        if proc.reads_no_memory:
            break
        proc.block(view.get_pending(), everything=time.monotonic() >= deadline - 1)
    return name, Scan([], [f"The scan of {name} did not finish: a read from /proc is hanging."])


def run_guarded(name: str, work: Callable[[], Scan]) -> Scan:
    """Return the scan, or a blind spot if it fails, so that a bug in one scanner does not stop the others."""
    try:
        return work()
    except Exception as error:  # noqa: BLE001 - see above
        return Scan([], [f"The {name} scanner failed because of a bug: {type(error).__name__}: {error}"])
