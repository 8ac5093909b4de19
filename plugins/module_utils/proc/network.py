# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the socket tables in /proc/net, and find the processes that own the sockets."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import NamedTuple, Union

from ..base.host.budgets import Budget
from .sockets import Socket, format_address, parse_incoming, parse_packet, parse_tcp, parse_udp

MAX_USER_SOCKETS = 20_000
"""Maximum number of listeners and pool connections to keep for each user other than root; each takes 300 bytes."""
MAX_OPEN_FILES = 500_000
"""Maximum number of open files to check when searching for the processes that own sockets."""
_EPHEMERAL = (32768, 60999)
_PROTOCOLS = ("tcp", "tcp6", "udp", "udp6", "raw", "raw6", "packet")
_TCP_TABLES = ("/proc/net/tcp", "/proc/net/tcp6")


class Owners(NamedTuple):
    """Processes that own sockets.

    Attributes:
        pid_by_inode: for each socket inode, the lowest ID among the processes that have the socket open.
        permission_denied: the open files of some processes cannot be listed.
        truncated: more than MAX_OPEN_FILES files were open; the rest was not checked.
    """

    pid_by_inode: dict[int, str]
    permission_denied: bool
    truncated: bool


class Network:
    """The sockets for a single scan. `root` is the path of /proc. The tables of listeners are read only once."""

    def __init__(self, root: str) -> None:
        self.root = root
        self._listeners: dict[str, list[Socket]] = {}
        self._listener_links: dict[str, set[str]] = {}
        self._socket_budget = Budget(MAX_USER_SOCKETS, 0)
        self._socket_problems: list[str] = []

    def _read(self, name: str) -> bytes:
        return b"".join(read_chunks(f"{self.root}/{name}"))

    def ephemeral_ports(self) -> tuple[int, int]:
        """Return the first and last port of the range from which the kernel assigns ports to clients."""
        try:
            first, last = self._read("sys/net/ipv4/ip_local_port_range").split()
            return int(first), int(last)
        except (OSError, ValueError):
            return _EPHEMERAL

    def list_listeners(self) -> tuple[list[Socket], list[str]]:
        """Return the listening TCP, UDP, raw and packet sockets of this network namespace, and any read errors."""
        sockets, problems = [], []
        for protocol in _PROTOCOLS:
            try:
                if protocol not in self._listeners:
                    self._listeners[protocol] = self._read_table(protocol, frozenset(), "net")[0]
                sockets += self._listeners[protocol]
            except (OSError, ValueError) as error:
                problems.append(self._format_read_error(f"net/{protocol}", error))
        return sockets, problems + self._socket_problems

    def list_listeners_in(self, directory: str, protocols: Iterable[str] = _PROTOCOLS) -> list[Socket]:
        """Return the listeners of the network namespace in "PID/net". There are none if that process has ended."""
        listeners: list[Socket] = []
        for protocol in protocols:
            with suppress(OSError, ValueError):
                listeners += self._read_table(protocol, frozenset(), directory)[0]
        return listeners

    def list_tcp_listener_links(self, namespace: str, directory: str) -> set[str]:
        """Return the TCP listeners of a network namespace as "socket:[INODE]". For `directory` see list_connections."""
        if namespace not in self._listener_links:
            listeners = self.list_listeners_in(directory, ("tcp", "tcp6"))
            self._listener_links[namespace] = {f"socket:[{socket.inode}]" for socket in listeners}
        return self._listener_links[namespace]

    def list_connections(self, ports: frozenset[int], directory: str = "net") -> tuple[list[Socket], list[str]]:
        """Return established or pending TCP connections to the remote `ports`, and any read errors.

        `directory` is "net" for this network namespace, or "PID/net" for the namespace of another process. Reading
        "net" also caches the listeners.
        """
        sockets, problems = [], []
        for protocol in ("tcp", "tcp6"):
            try:
                listeners, connections = self._read_table(protocol, ports, directory)
            except (OSError, ValueError) as error:
                problems.append(self._format_read_error(f"{directory}/{protocol}", error))
                continue
            sockets += connections
            if directory == "net":
                self._listeners[protocol] = listeners
        return sockets, problems + self._socket_problems

    def _admit_socket(self, socket: Socket) -> bool:
        if not socket.uid or self._socket_budget.take(socket.uid, 1):
            return True
        self._socket_problems = ["A user has too many sockets; the rest were not scanned."]
        return False

    def may_have_connections(self, directory: str) -> bool:
        """Return whether a network namespace may have TCP connections. Reads only its counter CurrEstab (RFC 4022)."""
        try:
            match = re.search(rb"^Tcp:(?: -?\d+){8} (\d+)", self._read(f"{directory}/snmp"), re.MULTILINE)
        except OSError:
            return True
        return match is None or int(match.group(1)) > 0

    def _read_table(self, protocol: str, ports: frozenset[int], directory: str) -> tuple[list[Socket], list[Socket]]:
        # Do not read an empty table. The kernel would still walk the connections of all namespaces, which takes
        # milliseconds.
        if self._is_table_empty(protocol, directory):
            return [], []
        try:
            chunks = read_chunks(f"{self.root}/{directory}/{protocol}")
            if protocol == "packet":
                return parse_packet(chunks, self._admit_socket), []
            if protocol.startswith(("udp", "raw")):
                return parse_udp(chunks, self._admit_socket, protocol[:3]), []
            return parse_tcp(chunks, ports, self._admit_socket)
        except FileNotFoundError:
            # A kernel can be built without the other protocols.
            if protocol not in ("tcp", "udp"):
                return [], []
            raise

    def _is_table_empty(self, protocol: str, directory: str) -> bool:
        suffix = "6" if protocol.endswith("6") else ""
        try:
            counts = self._read(f"{directory}/sockstat{suffix}")
        except OSError:
            return False
        return [b"%s:" % protocol.upper().encode(), b"inuse", b"0"] in [
            line.split()[:3] for line in counts.splitlines()
        ]

    def _format_read_error(self, name: str, error: Union[OSError, ValueError]) -> str:
        reason = error.strerror if isinstance(error, OSError) else "it is not in the expected format"
        return f"{self.root}/{name} cannot be read: {reason}."

    def find_socket_owners(self, inodes: Iterable[int]) -> Owners:
        """Find the processes that have sockets open. Sockets without a process belong to the kernel."""
        inode_by_link = {f"socket:[{inode}]": inode for inode in inodes if inode}
        pid_by_inode: dict[int, str] = {}
        permission_denied, budget = False, MAX_OPEN_FILES
        for pid in sorted(filter(str.isdigit, os.listdir(self.root)), key=int) if inode_by_link else ():
            directory = f"{self.root}/{pid}/fd"
            try:
                names = os.listdir(directory)
            except PermissionError:
                permission_denied = True
                continue
            except OSError:
                continue
            for name in names[:budget]:
                try:
                    inode = inode_by_link.pop(os.readlink(f"{directory}/{name}"), None)
                except OSError:
                    continue
                if inode is not None:
                    pid_by_inode[inode] = pid
            budget -= len(names)
            if not inode_by_link or budget <= 0:
                break
        return Owners(pid_by_inode, permission_denied, bool(inode_by_link) and budget <= 0)


def list_tcp_sockets(pids: Iterable[int | str] | None = None) -> list[Socket]:
    """Return the TCP listeners of this network namespace, or of these processes. Unlike a scan, this has no limits."""
    tables = filter(os.path.exists, _TCP_TABLES)
    listeners = [one for table in tables for one in parse_tcp(read_chunks(table), frozenset())[0]]
    if pids is None:
        return listeners
    links = {link for pid in pids for link in read_handles(pid).values()}
    return [one for one in listeners if f"socket:[{one.inode}]" in links]


def list_tcp_peers(port: int) -> list[str]:
    """Return the IP addresses that are connected to a port of this network namespace."""
    tables = filter(os.path.exists, _TCP_TABLES)
    return sorted({format_address(one.peer) for table in tables for one in parse_incoming(read_chunks(table), port)})


def read_handles(pid: int | str) -> dict[str, str]:
    """Return the target of each link in /proc/PID/fd by the link's path, such as a file or ``socket:[INODE]``."""
    targets = {}
    # A process can end or close a file at any time, or belong to another user.
    with suppress(OSError), os.scandir(f"/proc/{pid}/fd") as entries:
        for entry in entries:
            with suppress(OSError):
                targets[entry.path] = os.readlink(entry.path)
    return targets


def read_chunks(path: str) -> Iterator[bytes]:
    """Yield a file in chunks that end on line boundaries."""
    fd = os.open(path, os.O_RDONLY | os.O_CLOEXEC | os.O_NONBLOCK)
    try:
        rest = b""
        while chunk := os.read(fd, 65536):
            complete_lines, newline, after = chunk.rpartition(b"\n")
            if newline:
                yield rest + complete_lines + newline
                rest = after
            else:
                rest += chunk
        if rest:
            yield rest
    finally:
        os.close(fd)
