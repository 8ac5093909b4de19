# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Tell the listeners of Vault servers apart by their TLS sessions. Empty nodes have no ID, and answer alike.

A listener encrypts its session tickets (RFC 8446, 4.6.1) with a random key, so only that listener resumes them. This
says nothing about the nodes if a proxy ends TLS: it may have several instances, or serve several nodes.
Observed with Vault 1.21.4 and OpenBao 2.6.2.
"""

from __future__ import annotations

import http.client
import ssl
from collections.abc import Iterable
from contextlib import closing
from typing import NamedTuple
from urllib.parse import urlsplit

from ...base.errors import VaultUnreachableError
from ...net.tls import create_library_context, prepare_client_file
from ...net.transport import Deadline, TimedSocket
from ..connection import Connection
from ..route import open_socket

_GO_TICKET_LIFETIME = 7 * 24 * 3600
"""Seconds. Go cannot be configured to use another lifetime, and OpenSSL uses two hours."""

Target = tuple[str, int]


class Handshake(NamedTuple):
    """The result of one connection. `ticket` is None unless Go's TLS library has issued one."""

    is_resumed: bool
    ticket: ssl.SSLSession | None


def has_own_headers(names: Iterable[str]) -> bool:
    """Return whether a response ends its headers as Vault does. A reverse proxy in Go sorts them by name."""
    return list(names)[-2:] == ["Date", "Content-Length"]


def make_context(connection: Connection) -> ssl.SSLContext:
    """Return the TLS settings of a connection. A ticket works only with the context that got it. Raises OSError."""
    context = create_library_context(str(connection.verify), connection.further_trust)
    if connection.client_cert:
        certificate, key = connection.client_cert
        context.load_cert_chain(prepare_client_file(certificate), prepare_client_file(key, is_key=True))
    return context


def shake_hands(
    connection: Connection, context: ssl.SSLContext, target: Target, ticket: ssl.SSLSession | None = None
) -> Handshake:
    """Connect to the target, and offer the ticket. Sends no credentials. Raises VaultUnreachableError."""
    url = urlsplit(connection.url)
    name = connection.tls_server_name or (url.hostname or "").rstrip(".")
    try:
        with (
            open_socket(target, connection.connect_timeout) as plain,
            context.wrap_socket(plain, server_hostname=name, session=ticket) as sock,
        ):
            # The server sends its ticket after the handshake, so the client gets it only with a response.
            client = http.client.HTTPConnection(url.netloc)
            client.sock = TimedSocket(sock, Deadline(connection.timeout, connection.timeout))
            client.request("GET", f"{url.path.rstrip('/')}/v1/sys/health")
            with closing(client.getresponse()):
                session = sock.session
            is_from_go = session is not None and session.ticket_lifetime_hint == _GO_TICKET_LIFETIME
            return Handshake(bool(sock.session_reused), session if is_from_go else None)
    except (OSError, ValueError, http.client.HTTPException) as error:
        raise VaultUnreachableError(f"Cannot connect to {connection.url}: {type(error).__name__}.") from error
