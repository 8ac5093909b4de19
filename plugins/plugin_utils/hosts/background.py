# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Work on a host while the play goes on. Such work only saves time, so nothing may depend on its success."""

from __future__ import annotations

import fcntl
import hashlib
import os
import signal
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import TypeVar

from ansible import constants

from ..ansible_core import without_verbosity

Prepared = TypeVar("Prepared")

_MAX_SECONDS = 300


def locate_permit(host: str) -> Path:
    """Return the file through which the tasks of a run control the work on a host."""
    return Path(constants.DEFAULT_LOCAL_TMP, f"custodes-permit-{hashlib.sha256(os.fsencode(host)).hexdigest()}")


def list_permits() -> list[Path]:
    """Return the permits of all hosts."""
    return list(Path(constants.DEFAULT_LOCAL_TMP).glob("custodes-permit-*"))


def start(permit: Path, prepare: Callable[[], Prepared], work: Callable[[Prepared], object]) -> None:
    """Call both functions in a copy of this worker, after `release`. Only `work` may use the host. Raises OSError."""
    playbook = os.getppid()
    # Not through base/: the directory is private to this run.
    permit.touch()
    if os.fork():
        return
    try:
        os.nice(19)
        signal.signal(signal.SIGALRM, signal.SIG_DFL)
        signal.alarm(_MAX_SECONDS)
        # A reader of the playbook's output must not wait for this process.
        # Not through base/: this opens the null device.
        null = os.open(os.devnull, os.O_RDWR)
        for stream in range(3):
            os.dup2(null, stream)
        while not permit.stat().st_size:
            # This raises an error if the playbook was killed.
            os.kill(playbook, 0)
            time.sleep(0.1)
        prepared = prepare()
        with permit.open("rb") as lock, without_verbosity():
            fcntl.flock(lock, fcntl.LOCK_EX)
            os.kill(playbook, 0)
            if permit.exists():
                work(prepared)
    finally:
        # The copy must not report a second result of the task.
        os._exit(0)


def release(permit: Path) -> None:
    """Let the work begin, if there is any."""
    with suppress(FileNotFoundError):
        # Not through base/: the directory is private to this run.
        os.truncate(permit, 1)


def settle(permit: Path) -> None:
    """Wait for the work if it has begun, and cancel it otherwise."""
    with suppress(FileNotFoundError), permit.open("rb") as lock:
        # Not through base/: the directory is private to this run.
        permit.unlink()
        fcntl.flock(lock, fcntl.LOCK_EX)
