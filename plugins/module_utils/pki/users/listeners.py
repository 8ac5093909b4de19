# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the TLS listeners of this host. Only its own sockets are contacted."""

from __future__ import annotations

import re
import socket
from collections.abc import Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from fnmatch import fnmatchcase
from functools import partial
from typing import NamedTuple

from ...formats.pem import to_der, to_pem
from ...proc.procfs import Proc
from ...proc.sockets import Socket, format_address
from . import starttls
from .found import Gaps, Listener
from .handshake import read_handshake

NOT_TLS = frozenset({22, 23, 53, 80, 111, 139, 179, 445, 514, 601, 2049, 5355})
"""Ports whose protocols have no TLS."""
MAX_LISTENERS, MAX_NAMES, TIMEOUT = 200, 20, 3.0

_VAULT_CLUSTER_PORT = 8201
"""Vault has a CA of its own for it."""
_PARALLEL = 32
_ALT_NAMES = b"\x06\x03\x55\x1d\x11"
_DNS_NAME = re.compile(rb"\x82([\x01-\x7f])(?=([\w*.-]+))")


class Port(NamedTuple):
    """A listening socket. `pid` is empty if its process is unknown."""

    address: str
    number: int
    pid: str


def list_ports(proc: Proc, left_out: Sequence[str], gaps: Gaps) -> list[Port]:
    """Return the sockets that may speak TLS. `left_out` has patterns of port numbers."""
    sockets, problems = proc.network.list_listeners()
    if problems:
        gaps["listeners"] = " ".join(problems)
    unique: dict[tuple[bytes, int], Socket] = {}
    for sock in sockets:
        is_skipped = sock.port in NOT_TLS or sock.port == _VAULT_CLUSTER_PORT
        is_left_out = any(fnmatchcase(str(sock.port), pattern) for pattern in left_out)
        if sock.protocol == "tcp" and not is_skipped and not is_left_out:
            # A server usually listens on all addresses of both IP versions.
            unique.setdefault((sock.address if any(sock.address) else b"", sock.port), sock)
    selected = sorted(unique.values(), key=lambda sock: sock.port)
    if len(selected) > MAX_LISTENERS:
        gaps["further listeners"] = f"only the first {MAX_LISTENERS} of {len(selected)} were contacted"
    del selected[MAX_LISTENERS:]
    owners = proc.network.find_socket_owners(sock.inode for sock in selected).pid_by_inode
    return [Port(_choose_address(sock.address), sock.port, owners.get(sock.inode, "")) for sock in selected]


def _choose_address(bound: bytes) -> str:
    if any(bound):
        return format_address(bound)
    return "127.0.0.1" if len(bound) == 4 else "::1"


def contact(ports: Mapping[Port, str], certificates: Mapping[str, Iterable[str]], gaps: Gaps) -> list[Listener]:
    """Return the listeners that speak TLS.

    Args:
        ports: the service of each port.
        certificates: those in the files of each service. Their names may select virtual hosts.
    """

    def contact_one(port: Port) -> list[Listener]:
        try:
            default = _read(port, ports[port], "")
        except (TimeoutError, socket.timeout):
            gaps[str(port.number)] = f"the port did not answer a TLS handshake within {TIMEOUT:g} s"
            return []
        except OSError as error:
            # A server without a default certificate answers with an alert.
            if "ALERT" not in str(error) and "UNRECOGNIZED_NAME" not in str(error):
                return []
            default = None
        return _add_virtual_hosts(port, ports[port], default, certificates.get(ports[port], ()))

    with ThreadPoolExecutor(_PARALLEL) as pool:
        return [listener for listeners in pool.map(contact_one, ports) for listener in listeners]


def _add_virtual_hosts(port: Port, service: str, default: Listener | None, pems: Iterable[str]) -> list[Listener]:
    listeners = [default] if default else []
    names = list(dict.fromkeys(name for pem in pems for name in list_dns_names(pem)))
    # With one name, the service has no other virtual host.
    for name in names[:MAX_NAMES] if len(names) > len(listeners) else ():
        with suppress(OSError, ValueError):
            listener = _read(port, service, name.replace("*", "custodes-test"))
            if all((one.chain, one.asks_clients) != (listener.chain, listener.asks_clients) for one in listeners):
                listeners.append(listener)
    return listeners


def _read(port: Port, service: str, server_name: str) -> Listener:
    connect = partial(starttls.connect, port.address, port.number, TIMEOUT)
    handshake = read_handshake(connect, server_name, TIMEOUT)
    chain = [to_pem(der) for der in handshake.chain]
    # The test of a server that verifies clients cannot speak these protocols.
    asks_clients = handshake.client_cas is not None and port.number not in starttls.PORTS
    return Listener(port.address, port.number, service, server_name, chain, asks_clients)


def list_dns_names(pem: str) -> list[str]:
    """Return the DNS names among the alternative names of a certificate. They are only candidates for a handshake."""
    after_identifier = to_der(pem).partition(_ALT_NAMES)[2]
    matches = [(length[0], text) for length, text in _DNS_NAME.findall(after_identifier)]
    return [text[:length].decode() for length, text in matches if 3 < length <= len(text)]
