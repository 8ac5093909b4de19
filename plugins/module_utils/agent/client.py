# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ask the resident process for a scan. This runs before all other imports, which take longer than a scan."""

from __future__ import annotations

import os
import sys

SOCKET_VARIABLE = "CUSTODES_SOCKET"
"""Environment variable with the path of the resident process's socket."""
TIMEOUT_SECONDS = 60


def delegate() -> None:
    """Exit with the result of the resident process. If that process does not answer, return to scan in this process.

    The request is the path of the configuration. The response is one digit for the exit code, the report, and NUL.
    """
    path, argv = os.environ.get(SOCKET_VARIABLE), sys.argv[1:]
    if not path or len(argv) != 4 or argv[:3] != ["detect", "--run", "--config"]:
        return
    import _socket  # noqa: PLC0415 - unlike socket, it imports nothing

    connection, response = _socket.socket(_socket.AF_UNIX), b""
    try:
        connection.settimeout(TIMEOUT_SECONDS)
        connection.connect(path)
        connection.sendall(os.fsencode(argv[3]))
        while chunk := connection.recv(65536):
            response += chunk
        if response.endswith(b"\0"):
            os.write(1, response[1:-1])
            os._exit(int(response[:1]))
    except _socket.timeout:
        os.write(2, b"custodes-resident.service does not answer, so this process scans by itself.\n")
    except OSError:
        pass
    connection.close()
