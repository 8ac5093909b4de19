# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A loopback address that refuses connections."""

from __future__ import annotations

import atexit
import socket

# The socket is bound and never listens, so no other program can take the port while the tests run.
_socket = socket.socket()
_socket.bind(("127.0.0.1", 0))
atexit.register(_socket.close)

CLOSED: str = f"127.0.0.1:{_socket.getsockname()[1]}"
