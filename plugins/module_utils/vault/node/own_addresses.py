# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the IP addresses of this host to which a secret ID can be bound. Source: proc_net(5)."""

from __future__ import annotations

import ipaddress
import re
import socket
import sys
from contextlib import suppress
from pathlib import Path
from urllib.parse import urlsplit

_IPV6_SUBNET = 64
"""DHCPv6 gives a host a single address of such a subnet."""


def list_own_addresses() -> list[str]:
    """Return each address of this host that is also the source of a connection to it. A secondary address is not."""
    return sorted(address for address in _list_addresses() if find_source(address) == address)


def is_own(address: str) -> bool:
    """Return whether this host has the IP address."""
    return ipaddress.ip_address(address).is_loopback or find_source(address) == address


def list_source_networks(url: str) -> list[str]:
    """Return the subnets of this host if the name in `url` means only this host, or else [].

    Unlike an address, a subnet outlasts a new lease from DHCP. All of them count, because a local proxy or the port
    of a container lets the server see another address of this host.
    """
    own = _list_addresses()
    try:
        targets = [str(row[4][0]) for row in socket.getaddrinfo(urlsplit(url).hostname or "", None)]
    except (OSError, ValueError):
        return []
    if not all(target in own or ipaddress.ip_address(target).is_loopback for target in targets):
        return []
    lasting = (address for address in own if not ipaddress.ip_address(address).is_link_local)
    return sorted(set(map(_find_subnet, lasting)))


def _list_addresses() -> set[str]:
    ipv4 = re.findall(r"([0-9.]+)\n\s*/32 host LOCAL", _read("fib_trie"))
    ipv6 = [str(ipaddress.IPv6Address(int(line[:32], 16))) for line in _read("if_inet6").splitlines()]
    return {*ipv4, *ipv6}


def _find_subnet(text: str) -> str:
    address = ipaddress.ip_address(text)
    if address.is_loopback:
        return text
    if address.version == 6:
        return str(ipaddress.ip_network((text, _IPV6_SUBNET), strict=False))
    rows = (line.split() for line in _read("route").splitlines()[1:])
    direct = [_parse_route(row[1], row[7]) for row in rows if not int(row[2], 16) and int(row[7], 16)]
    containing = [subnet for subnet in direct if address in subnet]
    return str(max(containing, key=lambda subnet: subnet.prefixlen, default=text))


def _parse_route(destination: str, mask: str) -> ipaddress.IPv4Network:
    packed = int(destination, 16).to_bytes(4, sys.byteorder)
    return ipaddress.IPv4Network((packed, f"{int(mask, 16):b}".count("1")), strict=False)


def _read(name: str) -> str:
    with suppress(OSError):
        return Path("/proc/net", name).read_text(encoding="ascii")
    return ""


def find_source(address: str) -> str:
    """Return the address from which this host sends to an IP address, or "" if it has no route."""
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    with suppress(OSError), socket.socket(family, socket.SOCK_DGRAM) as probe:
        # Connecting a UDP socket selects the source address, but sends nothing.
        probe.connect((address, 8200))
        return str(probe.getsockname()[0])
    return ""
