# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the chain of a TLS server and the client CAs that it names. Only handshakes are sent, and nothing is verified.

Sources: RFC 5246, section 7.4.4; RFC 8446, sections 4.2.4 and 4.3.2.
"""

from __future__ import annotations

import socket
import ssl
import time
from collections.abc import Callable
from contextlib import suppress
from typing import NamedTuple, Optional

from ...base.untrusted import replace_private
from ...net.deadline import disconnect_after
from ...net.peer_chain import split_certificates

Connect = Callable[[], socket.socket]
"""Function that opens a connection to the server. It raises OSError."""

_HANDSHAKE, _CERTIFICATE, _CERTIFICATE_REQUEST = 22, 11, 13
_CERTIFICATE_AUTHORITIES = b"\x00\x2f"
_HEADER_BYTES = 4


class Handshake(NamedTuple):
    """The messages of a server, in DER.

    Attributes:
        client_cas: the subjects that it names, which may be none; None if it did not ask for a client certificate.
    """

    chain: list[bytes]
    client_cas: Optional[list[bytes]]


def read_handshake(connect: Connect, server_name: str, timeout: float) -> Handshake:
    """Return the server's messages. `server_name` may be empty, and `timeout` is in seconds. Raises OSError."""
    handshake = _shake_hands(connect, server_name, timeout, ssl.TLSVersion.MAXIMUM_SUPPORTED)
    if handshake.client_cas == []:
        # Naming the CAs is optional, and some servers do it only with the field of the older protocol.
        with suppress(OSError):
            older = _shake_hands(connect, server_name, timeout, ssl.TLSVersion.TLSv1_2)
            return handshake._replace(client_cas=older.client_cas or [])
    return handshake


def try_tls_12(connect: Connect, server_name: str, timeout: float) -> None:
    """Raise OSError unless the server speaks TLS 1.2, whose ciphers depend on the type of its key."""
    _shake_hands(connect, server_name, timeout, ssl.TLSVersion.TLSv1_2)


def _shake_hands(connect: Connect, server_name: str, timeout: float, newest: ssl.TLSVersion) -> Handshake:
    chain: list[bytes] = []
    requests: list[list[bytes]] = []

    def record(_sock: object, direction: str, version: int, content: int, kind: int, data: bytes) -> None:
        if (direction, content) != ("read", _HANDSHAKE):
            return
        is_tls13 = version == ssl.TLSVersion.TLSv1_3
        if kind == _CERTIFICATE:
            chain.extend(split_certificates(data, is_tls13=is_tls13))
        elif kind == _CERTIFICATE_REQUEST:
            requests.append(_list_names(data[_HEADER_BYTES:], is_tls13=is_tls13))

    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    context.maximum_version = newest
    # Python has no public way to see a certificate request.
    replace_private(context, "_msg_callback", record)
    with connect() as sock, disconnect_after(sock, time.monotonic() + timeout):
        sock.settimeout(timeout)
        with context.wrap_socket(sock, server_hostname=server_name or None, do_handshake_on_connect=False) as tls:
            try:
                tls.do_handshake()
            except OSError:
                # A TLS 1.2 server that requires a client certificate ends the handshake after its request.
                if not requests:
                    raise
            else:
                # A compressed chain is another message.
                chain = chain or list(filter(None, [tls.getpeercert(binary_form=True)]))
    return Handshake(chain, requests[0] if requests else None)


def _list_names(request: bytes, *, is_tls13: bool) -> list[bytes]:
    _context_or_types, rest = _split_vector(request, 1)
    extensions_or_algorithms, rest = _split_vector(rest, 2)
    field = _find_extension(extensions_or_algorithms) if is_tls13 else rest
    remaining, names = _split_vector(field, 2)[0], []
    while remaining:
        name, remaining = _split_vector(remaining, 2)
        names.append(name)
    return names


def _find_extension(extensions: bytes) -> bytes:
    while extensions:
        kind = extensions[:2]
        content, extensions = _split_vector(extensions[2:], 2)
        if kind == _CERTIFICATE_AUTHORITIES:
            return content
    return b""


def _split_vector(data: bytes, length_bytes: int) -> tuple[bytes, bytes]:
    """Return the content of the vector at the start, and the data after it."""
    end = length_bytes + int.from_bytes(data[:length_bytes], "big")
    return data[length_bytes:end], data[end:]
