# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Make many connections to a pod through one port-forward."""

from __future__ import annotations

import socket
import threading
from collections.abc import Callable
from contextlib import suppress

from .kubectl import PortForward

_MAX_CONNECTIONS = 1000
"""kubectl prints a line for each connection, and would block on a full pipe."""


class Tunnel:
    """Calls `start` whenever it needs a new port-forward. Threads may share it."""

    def __init__(self, start: Callable[[], PortForward]) -> None:
        self._start = start
        self._lock = threading.Lock()
        self._port = self._remaining = 0

    def connect(self, timeout: float) -> socket.socket:
        """Return a new connection. Raises KubectlError and OSError."""
        with self._lock:
            if self._remaining:
                self._remaining -= 1
                # kubectl exits when it loses the pod.
                with suppress(OSError):
                    return socket.create_connection(("127.0.0.1", self._port), timeout)
            self._remaining = 0
            self._port = self._start().port
            self._remaining = _MAX_CONNECTIONS
            return socket.create_connection(("127.0.0.1", self._port), timeout)
