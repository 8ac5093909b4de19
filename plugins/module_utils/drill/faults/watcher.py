# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The background process that checks the stop condition on the host of a fault.

The process is a fork of the module, so the credentials of Alertmanager stay in memory. It depends neither on the
task that the playbook is running nor on the controller.
"""

from __future__ import annotations

import gc
import os
import signal
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any

from .rollback_timer import read_start_time


def start(watch: Callable[[], None]) -> dict[str, Any]:
    """Call `watch` in a detached process. Return the values that `stop` needs. Raises OSError."""
    pid = os.fork()
    if pid:
        return {"watcher_pid": pid, "watcher_started": read_start_time(pid)}
    try:
        os.setsid()
        # Otherwise, the garbage collector could close an inherited descriptor whose number is in use again.
        gc.freeze()
        # Ansible waits until every process has closed the output of the module.
        # Not through base/: the null device is not a file that another user can replace.
        null = os.open(os.devnull, os.O_RDWR)
        for descriptor in (0, 1, 2):
            os.dup2(null, descriptor)
        for name in os.listdir("/proc/self/fd"):
            if int(name) > 2:
                with suppress(OSError):
                    os.close(int(name))
        watch()
    finally:
        os._exit(0)


def stop(state: Mapping[str, Any]) -> bool:
    """End the process, and return whether it was running. A rollback command that it has started continues."""
    pid, started = state.get("watcher_pid"), state.get("watcher_started")
    if not (pid and started and read_start_time(pid) == started):
        return False
    with suppress(ProcessLookupError):
        os.kill(pid, signal.SIGKILL)
    return True
