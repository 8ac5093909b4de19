# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check which TCP ports accept a connection from this host."""

from __future__ import annotations

import socket
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any


def probe_ports(
    addresses: Sequence[tuple[str, int]], timeout: float, connect: Callable[..., Any] = socket.create_connection
) -> list[bool]:
    """Return whether each (host, port) pair accepts a connection. The connections are opened simultaneously.

    Args:
        timeout: connection timeout in seconds.
    """

    def is_reachable(address: tuple[str, int]) -> bool:
        try:
            connect(address, timeout=timeout).close()
        except OSError:
            return False
        return True

    with ThreadPoolExecutor(max_workers=max(1, min(16, len(addresses)))) as pool:
        return list(pool.map(is_reachable, addresses))
