# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Give http.client a socket with a deadline and a size limit for the headers of the response."""

from __future__ import annotations

import errno
import io
import time
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    import socket

MAX_HEADER_BYTES = 32 * 1024
"""Size limit of the status line and the headers. The time that http.client needs to parse them can be quadratic."""


class TimedSocket:
    """A socket for http.client whose calls all share one deadline. Set `in_body` after reading the headers."""

    def __init__(self, sock: socket.socket, deadline: float) -> None:
        self._sock = sock
        self._deadline = deadline
        self._received = 0
        self.in_body = False

    def sendall(self, data: bytes) -> None:
        unsent = memoryview(data)
        while unsent:
            self._set_timeout()
            unsent = unsent[self._sock.send(unsent) :]

    def receive(self, buffer: Any) -> int:
        if self._received >= MAX_HEADER_BYTES and not self.in_body:
            raise OSError(errno.EPROTO, "HeadersTooLong")
        self._set_timeout()
        size = self._sock.recv_into(memoryview(buffer)[: None if self.in_body else MAX_HEADER_BYTES - self._received])
        self._received += size
        return size

    def makefile(self, *_arguments: Any) -> io.BufferedReader:
        return io.BufferedReader(_Reader(self))

    def close(self) -> None:
        """Do nothing. http.client closes the socket before reading the body; the caller closes it later."""

    def _set_timeout(self) -> None:
        self._sock.settimeout(get_time_left(self._deadline))


class _Reader(io.RawIOBase):
    def __init__(self, sock: TimedSocket) -> None:
        super().__init__()
        self._timed = sock

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        return self._timed.receive(buffer)


def get_time_left(deadline: float) -> float:
    """Return the seconds until a value of `time.monotonic`. Raises socket.timeout if no time is left."""
    import socket  # noqa: PLC0415

    remaining = deadline - time.monotonic()
    if remaining <= 0:
        raise socket.timeout("timed out")
    return remaining
