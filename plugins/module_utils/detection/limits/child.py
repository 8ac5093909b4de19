# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a function concurrently in a child process. This suits work that blocks or has slow imports."""

from __future__ import annotations

import json
import os
import signal
import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import Any, NoReturn, Optional

from ...base.untrusted import load_json
from ...base.waiting import poll

MAX_RESULT_BYTES = 4 * 1024 * 1024
"""Maximum size of the JSON-encoded results in bytes."""
_WRITE_SECONDS = 5
_EXIT_SECONDS = 5


class Child:
    """A function that runs in a child process. Use it as a context manager to stop the process on exit.

    The child process inherits no locks, and no open files except the standard streams. It exits after `timeout` seconds
    even if its parent has died.

    Args:
        work: yields JSON values. Its exceptions are printed to standard error.
        timeout: maximum duration in seconds.

    Raises OSError if no process can be started. Create a Child only while this process has a single thread.
    """

    def __init__(self, work: Callable[[], Iterable[Any]], timeout: float) -> None:
        self._deadline = time.monotonic() + timeout
        self._source, write_fd = os.pipe()
        try:
            self._pid: Optional[int] = os.fork()
        except OSError:
            os.close(self._source)
            os.close(write_fd)
            raise
        if self._pid == 0:
            _run_child(work, timeout, write_fd)
        os.close(write_fd)

    def __enter__(self) -> Child:
        return self

    def __exit__(self, *_exception: object) -> None:
        self.stop()

    def results(self) -> list[Any]:
        """Wait for the child process, and return the values that it yielded before it ended or timed out."""
        values = []
        with suppress(ValueError):
            for line in self._read().split(b"\n")[:-1]:
                values.append(load_json(line, surrogates=True))  # noqa: PERF401 - keeps the values before an error
        return values

    def stop(self) -> None:
        """Kill and reap the child process if it still exists.

        Abandon a process that does not exit. Even SIGKILL does not end a request that a FUSE server never answers.
        """
        pid, self._pid = self._pid, None
        if pid is not None:
            os.close(self._source)
            with suppress(ProcessLookupError, ChildProcessError):
                os.kill(pid, signal.SIGKILL)  # safe: the process ID is not reused until waitpid() returns
                poll(lambda: os.waitpid(pid, os.WNOHANG)[0], _EXIT_SECONDS, 0.001)

    def _read(self) -> bytes:
        """Return the output of the child process up to its end, the deadline or the size limit."""
        import select  # noqa: PLC0415 - only needed in some processes that import this module

        data = b""
        while len(data) <= MAX_RESULT_BYTES:
            # This process may have been busy until after the deadline. A child that has begun a line completes it.
            remaining = max(self._deadline - time.monotonic(), _WRITE_SECONDS if data[-1:] not in b"\n" else 0)
            if not select.select([self._source], [], [], remaining)[0]:
                break
            chunk = os.read(self._source, 65536)
            if not chunk:
                break
            data += chunk
        return data[:MAX_RESULT_BYTES]


def _run_child(work: Callable[[], Iterable[Any]], timeout: float, write_fd: int) -> NoReturn:
    code = 1
    try:
        # Reset the inherited signal handlers, because they may raise exceptions and clean up the parent's resources.
        for number in (signal.SIGALRM, signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
            signal.signal(number, signal.SIG_DFL)
        signal.pthread_sigmask(signal.SIG_SETMASK, [])
        signal.setitimer(signal.ITIMER_REAL, timeout)
        # Close the inherited files, because a lock on a file is held until every process has closed that file.
        for handle in map(int, os.listdir("/proc/self/fd")):
            if handle > 2 and handle != write_fd:
                with suppress(OSError):
                    os.close(handle)
        # After an exception, the pipe stays open, so that the parent waits for the traceback.
        with os.fdopen(write_fd, "wb", closefd=False) as file:
            for value in work():
                # A long result waits for the parent. If the parent has died, the write fails.
                remaining = signal.setitimer(signal.ITIMER_REAL, 0)[0]
                file.write(json.dumps(value).encode() + b"\n")
                file.flush()
                signal.setitimer(signal.ITIMER_REAL, remaining)
        os.close(write_fd)  # The exit would not close it while an abandoned thread is blocked.
        code = 0
    except Exception:
        import traceback  # noqa: PLC0415 - for bugs only

        os.write(2, traceback.format_exc().encode("utf-8", "backslashreplace"))
        raise
    finally:
        # Do not run the parent's exit handlers, and do not flush its buffers.
        os._exit(code)
