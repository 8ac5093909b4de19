# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run work in a thread, and abandon the thread if it blocks in the kernel, where no signal handler can interrupt it."""

from __future__ import annotations

import _thread
from collections.abc import Callable
from typing import Optional, TypeVar

TICK_SECONDS = 0.1
MAX_STALLED_TICKS = 30
"""A legitimate process can block a read for a second or two, for example while it forks with much memory."""

Result = TypeVar("Result")


def run_watched(work: Callable[[], Result], seconds: float, get_pending: Callable[[], str] = str) -> Optional[Result]:
    """Return the result of `work`, or None if it was abandoned. An abandoned thread may continue later.

    Args:
        work: must not raise an exception.
        seconds: time limit for the whole work.
        get_pending: returns the name of the system call that is in progress, or "". The work is also abandoned after
            MAX_STALLED_TICKS ticks in which this name stayed the same.
    """
    results: list[Result] = []
    running = _thread.allocate_lock()

    def run() -> None:
        try:
            results.append(work())
        finally:
            running.release()

    running.acquire()
    try:
        _thread.start_new_thread(run, ())
    except RuntimeError:
        return work()  # An overloaded host may have no free thread.
    previous, stalled = "", 0
    # Counting ticks instead of time excludes the periods in which this whole process gets no CPU.
    for _tick in range(int(seconds / TICK_SECONDS)):
        if running.acquire(timeout=TICK_SECONDS):
            return results[0] if results else None
        pending = get_pending()
        stalled += bool(pending) and pending == previous
        if stalled >= MAX_STALLED_TICKS:
            break
        previous = pending
    return None
