# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Stay in memory, and run the scans that client.py asks for. This saves the start of Python and its imports.

The resident process is only a shortcut. It exits whenever something is unusual, and the client then scans by itself,
with a child process for each scanner. The next run of the timer starts the resident process again.
"""

from __future__ import annotations

import fcntl
import gc
import os
import signal
import socket
import sys
from collections.abc import Callable
from contextlib import suppress

from ..base.disk.paths import remove_file
from ..base.waiting import poll

MAX_SCANS = 288
"""A new process takes over after a day, so that it uses updated libraries."""
_THREAD_EXIT_SECONDS = 0.5


def serve(path: str, config: str, scan: Callable[[], tuple[int, str]]) -> None:
    """Answer requests until the agent is replaced, or a scan fails or leaves a blocked thread. Raises OSError.

    Args:
        path: the socket. Only root may have access to its directory.
        config: the only configuration that this process scans with.
        scan: returns the exit code and the report.
    """
    agent = _identify_agent()
    signal.signal(signal.SIGIO, lambda *_signal: os._exit(0))
    with suppress(FileNotFoundError):
        remove_file(path)
    with socket.socket(socket.AF_UNIX) as server:
        server.bind(path)
        server.listen()
        for _number in range(MAX_SCANS):
            with server.accept()[0] as connection:
                if connection.recv(4096) != os.fsencode(config) or _identify_agent() != agent:
                    return
                # If systemd stops the client, or the client gives up, the scan must end too.
                fcntl.fcntl(connection, fcntl.F_SETOWN, os.getpid())
                fcntl.fcntl(connection, fcntl.F_SETFL, os.O_ASYNC)
                code, report = scan()
                fcntl.fcntl(connection, fcntl.F_SETFL, 0)
                with suppress(ConnectionError):
                    connection.sendall(b"%d%s\0" % (code, report.encode(errors="replace")))
            # A failure can be due to the mounts of this process, for example if the state directory was recreated.
            if code or _has_other_threads():
                return
            gc.collect()
            gc.freeze()  # The modules are most of the objects, and the next collection need not visit them again.


def _has_other_threads() -> bool:
    return not poll(lambda: len(os.listdir("/proc/self/task")) == 1, _THREAD_EXIT_SECONDS, 0.001)


def _identify_agent() -> list[tuple[int, int]]:
    return [(status.st_ino, status.st_ctime_ns) for status in map(os.stat, (sys.argv[0], sys.executable))]
