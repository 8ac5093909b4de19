# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the IP addresses of this host to which a secret ID can be bound. Source: proc_net(5)."""

from __future__ import annotations

import ipaddress
import re
import socket
from contextlib import suppress
from pathlib import Path


def list_own_addresses() -> list[str]:
    """Return each address of this host that is also the source of a connection to it. A secondary address is not."""
    ipv4 = re.findall(r"([0-9.]+)\n\s*/32 host LOCAL", _read("fib_trie"))
    ipv6 = [str(ipaddress.IPv6Address(int(line[:32], 16))) for line in _read("if_inet6").splitlines()]
    return sorted(filter(_is_own_source, {*ipv4, *ipv6}))


def _read(name: str) -> str:
    with suppress(OSError):
        return Path("/proc/net", name).read_text(encoding="ascii")
    return ""


def _is_own_source(address: str) -> bool:
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    with suppress(OSError), socket.socket(family, socket.SOCK_DGRAM) as probe:
        # Connecting a UDP socket selects the source address, but sends nothing.
        probe.connect((address, 8200))
        return bool(probe.getsockname()[0] == address)
    return False
