# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Parse the tables tcp, udp, raw and packet in /proc/net. Format reference: the kernel's proc_net_tcp.rst.

A table may have 100,000 lines with only a few relevant ones, so a single regular expression selects the lines.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Callable, Iterable, Iterator
from typing import NamedTuple

from ..base.host.budgets import UNKNOWN_UID

_LISTEN = re.compile(rb":0000 0A ")
_UNCONNECTED = re.compile(rb":0000 07 ")
_IPV4_MAPPED_PREFIX = bytes(10) + b"\xff\xff"


class Socket(NamedTuple):
    """One line of a table.

    Attributes:
        protocol: "tcp", "udp", "raw" or "packet". For the last two, `port` is the number of the protocol.
        address, peer: 4 or 16 bytes in network order. An IPv4 address in IPv6 notation has 4 bytes.
        port, peer_port: local and remote port numbers.
        uid: user ID of the process that opened the socket, or UNKNOWN_UID.
        inode: the socket's inode, as shown in the link /proc/PID/fd/N.
    """

    protocol: str
    address: bytes
    port: int
    peer: bytes
    peer_port: int
    uid: int
    inode: int

    @property
    def loopback(self) -> bool:
        """Whether only this host can reach the socket."""
        return is_loopback(self.address)


def parse_tcp(
    chunks: Iterable[bytes], ports: frozenset[int], admit: Callable[[Socket], bool] = bool
) -> tuple[list[Socket], list[Socket]]:
    """Return a table's listeners and its established or pending outgoing connections to any of the ports.

    Incoming connections are ignored. If `ports` is empty, reading stops after the listeners. Only the sockets
    that `admit` accepts are kept.
    """
    port_pattern = b"|".join(b"%04X" % port for port in sorted(ports))
    pattern = re.compile(rb":(?:0000 0A|(?:" + port_pattern + rb") 0[12]) ") if ports else _LISTEN
    listeners: dict[int, list[Socket]] = {}
    endpoints: set[tuple[bytes, int]] = set()
    connections = []
    for chunk in chunks:
        for socket in filter(admit, _parse_matching_lines(chunk, pattern, "tcp")):
            # The kernel lists all listeners first, in the same table as their incoming connections. A connection is
            # therefore incoming if its local address and port are those of a known listener.
            if socket.peer_port == 0:
                listeners.setdefault(socket.port, []).append(socket)
                endpoints.add((socket.address if any(socket.address) else b"", socket.port))
            elif endpoints.isdisjoint(((socket.address, socket.port), (b"", socket.port))):
                connections.append(socket)
        if not ports and chunk[chunk.rfind(b"\n", 0, -1) + 1 :].split()[3:4] not in ([b"0A"], [b"st"]):
            break
    return [listener for group in listeners.values() for listener in group], connections


def parse_incoming(chunks: Iterable[bytes], port: int) -> list[Socket]:
    """Return the established TCP connections to a local port."""
    # The port ends the local address. The peer and the state follow, as in ":2009 010200C0:9C40 01 ".
    pattern = re.compile(rb":%04X \w+:\w{4} 01 " % port)
    return [socket for chunk in chunks for socket in _parse_matching_lines(chunk, pattern, "tcp")]


def parse_udp(chunks: Iterable[bytes], admit: Callable[[Socket], bool] = bool, protocol: str = "udp") -> list[Socket]:
    """Return the bound sockets that accept packets from any sender. The table of raw sockets has the same format."""
    return [sock for chunk in chunks for sock in _parse_matching_lines(chunk, _UNCONNECTED, protocol) if admit(sock)]


def parse_packet(chunks: Iterable[bytes], admit: Callable[[Socket], bool] = bool) -> list[Socket]:
    """Return the packet sockets. The columns are sk, RefCnt, Type, Proto, Iface, R, Rmem, User and Inode."""
    rows = (line.split() for chunk in chunks for line in chunk.splitlines() if not line.startswith(b"sk"))
    sockets = (Socket("packet", bytes(4), int(row[3], 16), bytes(4), 0, int(row[7]), int(row[8])) for row in rows)
    return list(filter(admit, sockets))


def _parse_matching_lines(chunk: bytes, pattern: re.Pattern[bytes], protocol: str) -> Iterator[Socket]:
    for match in pattern.finditer(chunk):
        start = chunk.rfind(b"\n", 0, match.start()) + 1
        end = chunk.find(b"\n", match.end())
        fields = chunk[start : end if end >= 0 else len(chunk)].split()
        if len(fields) < 10:
            continue
        (address, port), (peer, peer_port) = (field.split(b":") for field in fields[1:3])
        uid, inode = int(fields[7]), int(fields[9])
        if not uid and not inode and int(peer_port, 16):
            uid = UNKNOWN_UID  # Some kernels show root as the owner of a connection that is not accepted yet.
        yield Socket(
            protocol,
            parse_address(address),
            int(port, 16),
            parse_address(peer),
            int(peer_port, 16),
            uid,
            inode,
        )


def parse_address(text: bytes, little_endian: bool = sys.byteorder == "little") -> bytes:
    """Convert an address from the kernel's format, 32-bit words in the machine's byte order, to 4 or 16 bytes.

    Raises ValueError if the text is not an address.
    """
    raw = bytes.fromhex(text.decode("ascii"))
    if little_endian:
        raw = b"".join(raw[offset : offset + 4][::-1] for offset in range(0, len(raw), 4))
    return raw[12:] if raw.startswith(_IPV4_MAPPED_PREFIX) else raw


def format_address(address: bytes) -> str:
    """Format an address for display."""
    if len(address) == 4:
        return "{}.{}.{}.{}".format(*address)
    import ipaddress  # noqa: PLC0415 - only needed for IPv6

    return str(ipaddress.IPv6Address(address))


def format_endpoint(address: bytes, port: int) -> str:
    """Format an address and port for display."""
    return f"{format_address(address)}:{port}" if len(address) == 4 else f"[{format_address(address)}]:{port}"


def is_loopback(address: bytes) -> bool:
    """Return whether the address is in 127.0.0.0/8, or ::1."""
    return address[0] == 127 if len(address) == 4 else address == bytes(15) + b"\x01"


def is_private(address: bytes) -> bool:
    """Return whether the address is not public: RFC 1918, 6598 and 3927, and IPv6 unique local and link-local."""
    if len(address) == 16:
        return address[0] & 0xFE == 0xFC or (address[0] == 0xFE and address[1] & 0xC0 == 0x80)
    first, second = address[0], address[1]
    return (
        first == 10
        or (first == 172 and 16 <= second < 32)
        or (first, second) in ((192, 168), (169, 254))
        or (first == 100 and 64 <= second < 128)
    )
