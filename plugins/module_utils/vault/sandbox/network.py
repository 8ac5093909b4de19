# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A network namespace with only a loopback interface, and the ways in and out that this process provides.

A socket stays in the namespace in which it was created. A small process in the namespace creates sockets and passes
them to this process, which uses them to reach the node and to accept its connections. The namespace has no route.
Sources: network_namespaces(7), netdevice(7).
"""

from __future__ import annotations

import base64
import fcntl
import ipaddress
import os
import re
import socket
import struct
import subprocess
import sys
import threading
from collections.abc import Callable
from contextlib import ExitStack, suppress
from http.client import HTTPConnection
from typing import Optional
from urllib.parse import unquote, urlsplit

from ...base.errors import RestoredNodeError
from ...base.text import shorten_output

NO_NAMESPACES = "Nothing was started. Run this as root on Linux, with util-linux and bubblewrap installed."
CONNECT_SECONDS = 10.0

_SOCKET_FACTORY = """
import socket
channel = socket.socket(fileno=0)
while request := channel.recv(2):
    with socket.socket(*request) as new:
        socket.send_fds(channel, [b"."], [new.fileno()])
"""
_SET_FLAGS, _SET_ADDRESS, _SET_NETMASK, _UP = 0x8914, 0x8916, 0x891C, 1
_LOOPBACK_INDEX, _FREEBIND = 1, 15

Address = tuple[str, int]


def parse_address(text: str) -> Optional[Address]:
    """Return the host and the port of ``NAME:PORT`` or ``IPV4:PORT``, or None."""
    match = re.fullmatch(r"([A-Za-z0-9][A-Za-z0-9._-]{0,252}):([0-9]{1,5})", text)
    return (match[1].lower(), int(match[2])) if match and 0 < int(match[2]) < 65536 else None


class Network:
    """The namespace. It ends with `stack`, or when this process is killed.

    Attributes:
        enter: the beginning of a command that runs in the namespace.
        hosts: the address in the namespace of each host name.

    Raises:
        RestoredNodeError: this host or this user cannot create the namespace.
    """

    def __init__(self, stack: ExitStack) -> None:
        self._stack, self._lock = stack, threading.Lock()
        self._local_addresses: set[str] = set()
        self.hosts = {"localhost": "127.0.0.1"}
        self._channel, other_end = socket.socketpair()
        is_root = os.geteuid() == 0
        command = ["unshare", "--net", *([] if is_root else ["--user", "--map-current-user"])]
        try:
            with other_end:
                # pylint: disable-next=ansible-bad-function
                factory = subprocess.Popen(
                    [*command, sys.executable, "-I", "-S", "-c", _SOCKET_FACTORY],
                    stdin=other_end.fileno(),
                    stdout=subprocess.DEVNULL,
                    stderr=subprocess.PIPE,
                    start_new_session=True,
                )
        except OSError as error:
            self._channel.close()
            raise RestoredNodeError(f"Cannot run unshare: {error.strerror}. {NO_NAMESPACES}") from error
        stack.enter_context(factory)
        stack.enter_context(self._channel)
        user = [] if is_root else ["--user", "--preserve-credentials"]
        self.enter = ["nsenter", f"--target={factory.pid}", "--net", *user]
        try:
            with self.create_socket() as probe:
                fcntl.ioctl(probe, _SET_FLAGS, struct.pack("16sh22x", b"lo", _UP))
        except OSError as error:
            factory.kill()
            reason = shorten_output(os.fsdecode(factory.communicate()[1])) or error.strerror
            raise RestoredNodeError(f"Cannot create a network namespace: {reason}. {NO_NAMESPACES}") from error

    def create_socket(self, kind: int = socket.SOCK_STREAM, family: int = socket.AF_INET) -> socket.socket:
        """Return a new socket in the namespace. Raises OSError."""
        # A family that the kernel lacks must fail here, because it would end the process in the namespace.
        socket.socket(family, kind).close()
        with self._lock:
            self._channel.sendall(bytes([family, kind]))
            handles = socket.recv_fds(self._channel, 1, 1, socket.MSG_CMSG_CLOEXEC)[1]
        if not handles:
            raise ConnectionResetError(0, "the network namespace has ended")
        os.set_inheritable(handles[0], False)
        return socket.socket(fileno=handles[0])

    def allow(self, address: Address, proxy: str = "") -> None:
        """Forward the node's connections to this address to the real host. TLS stays between the two ends.

        The node itself must not know the HTTP proxy, through which it could reach every host.
        """
        serve(self._stack, self._bind(address, socket.SOCK_STREAM), lambda inner: _forward(inner, address, proxy))

    def discard(self, address: Address, kind: int) -> None:
        """Accept and discard what the node sends to this address. Raises OSError."""
        serve(self._stack, self._bind(address, kind), drain)

    def resolve(self, host: str) -> ipaddress.IPv4Address:
        """Return the address of a host in the namespace. A new name gets an address in `hosts`."""
        try:
            return ipaddress.IPv4Address(host)
        except ValueError:
            return ipaddress.IPv4Address(self.hosts.setdefault(host, f"127.1.0.{len(self.hosts)}"))

    def _bind_ipv6(self, address: Address, kind: int) -> socket.socket:
        listener = self._stack.enter_context(self.create_socket(kind, socket.AF_INET6))
        packed = socket.inet_pton(socket.AF_INET6, address[0])
        with suppress(FileExistsError):
            fcntl.ioctl(listener, _SET_ADDRESS, struct.pack("16sIi", packed, 128, _LOOPBACK_INDEX))
        # A new address is tentative for a moment.
        listener.setsockopt(socket.IPPROTO_IP, _FREEBIND, 1)
        listener.bind(address)
        return listener

    def _bind(self, address: Address, kind: int) -> socket.socket:
        host, port = address
        if ":" in host:
            return self._bind_ipv6(address, kind)
        local = self.resolve(host)
        listener = self._stack.enter_context(self.create_socket(kind))
        if not local.is_loopback and host not in self._local_addresses:
            self._local_addresses.add(host)
            label = b"lo:%d" % len(self._local_addresses)
            # On loopback, the whole subnet of an address is local.
            for request, value in ((_SET_ADDRESS, local.packed), (_SET_NETMASK, b"\xff" * 4)):
                fcntl.ioctl(listener, request, struct.pack("16sH2x4s16x", label, socket.AF_INET, value))
        listener.bind((str(local), port))
        return listener


def serve(stack: ExitStack, listener: socket.socket, handle: Callable[[socket.socket], None]) -> None:
    """Handle each connection of a bound socket in a thread until `stack` ends. A datagram socket is handled once."""

    def run(connection: socket.socket) -> None:
        with connection, suppress(OSError):
            handle(connection)

    def accept() -> None:
        with suppress(OSError):
            while True:
                threading.Thread(target=run, args=(listener.accept()[0],), daemon=True).start()

    if listener.type != socket.SOCK_DGRAM:
        listener.listen()
        threading.Thread(target=accept, daemon=True).start()
    else:
        threading.Thread(target=run, args=(listener.dup(),), daemon=True).start()
    stack.callback(_shut_down, listener)


def drain(connection: socket.socket) -> None:
    """Read and discard all data."""
    while connection.recv(65536):
        pass


def _shut_down(connection: socket.socket) -> None:
    with suppress(OSError):
        connection.shutdown(socket.SHUT_RDWR)


def _connect(address: Address, proxy: str) -> socket.socket:
    if not proxy:
        return socket.create_connection(address, CONNECT_SECONDS)
    url = urlsplit(proxy if "://" in proxy else f"http://{proxy}")
    login = base64.b64encode(unquote(f"{url.username}:{url.password}").encode()).decode()
    tunnel = HTTPConnection(url.hostname or "", url.port or 80, CONNECT_SECONDS)
    tunnel.set_tunnel(*address, headers={"Proxy-Authorization": f"Basic {login}"} if url.username else {})
    tunnel.connect()
    return tunnel.sock


def _forward(inner: socket.socket, address: Address, proxy: str) -> None:
    def copy(source: socket.socket, target: socket.socket) -> None:
        with suppress(OSError):
            while data := source.recv(65536):
                target.sendall(data)
        _shut_down(target)

    with _connect(address, proxy) as outer:
        outer.settimeout(None)
        upstream = threading.Thread(target=copy, args=(inner, outer), daemon=True)
        upstream.start()
        copy(outer, inner)
        upstream.join()
