# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a command and report the CPU time of all processes that it started, including servers and containers.

    python tests/runner/cpu_time.py DESCRIPTOR COMMAND [ARGUMENT ...]

If the parent of a process ends, as with servers and containers, the process becomes a child of this one
(PR_SET_CHILD_SUBREAPER of Linux). So the kernel includes its CPU time. The total in seconds is written to the file
descriptor. The exit status is that of the command.
"""

from __future__ import annotations

import ctypes
import os
import resource
import signal
import subprocess
import sys
from types import FrameType

_PR_SET_CHILD_SUBREAPER = 36


def main(descriptor: int, command: list[str]) -> int:
    """Run the command. Return its exit status, 127 if it cannot be started, or 128 plus the number of a signal."""
    ctypes.CDLL(None).prctl(_PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    try:
        # Keep the reference, because Popen's destructor would reap the child. The child does not inherit the
        # descriptor, so the reader of the descriptor sees end of file when this process ends.
        child = subprocess.Popen(command)
    except OSError as error:
        sys.stderr.write(f"cannot start {command[0]}: {error}\n")
        return 127

    def forward(number: int, _frame: FrameType | None) -> None:
        os.kill(child.pid, number)

    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, forward)
    while True:
        pid, status = os.wait()
        if pid == child.pid:
            break
    _reap_orphans()
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    os.write(descriptor, f"{usage.ru_utime + usage.ru_stime:.1f}".encode())
    code = os.waitstatus_to_exitcode(status)
    return code if code >= 0 else 128 - code


def _reap_orphans() -> None:
    """Reap all ended processes without waiting for running ones."""
    try:
        while os.waitpid(-1, os.WNOHANG)[0]:
            pass
    except ChildProcessError:
        pass


if __name__ == "__main__":
    sys.exit(main(int(sys.argv[1]), sys.argv[2:]))
