# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the client CAs that a TLS server names in its CertificateRequest. Only handshakes are sent.

Sources: RFC 5246, section 7.4.4; RFC 8446, sections 4.2.4 and 4.3.2.
"""

from __future__ import annotations

import socket
from contextlib import suppress
from dataclasses import dataclass
from typing import Optional

from .distinguished_names import Name, normalize_name
from .endpoints import Endpoint, describe_failure, is_ended_by_server, shake_hands

# Callers check chain.IMPORT_ERROR for missing libraries.
with suppress(ImportError):
    from OpenSSL import SSL, crypto


@dataclass(frozen=True)
class Handshake:
    """The messages of a server in one handshake.

    Attributes:
        protocol: the version, such as ``TLSv1.3``.
        client_cas: the named CAs, which may be none; None if the server did not ask for a client certificate.
        chain: the server's own certificates in PEM, unverified.
    """

    protocol: str
    client_cas: Optional[frozenset[Name]]
    chain: tuple[str, ...]


@dataclass(frozen=True)
class Observation:
    """The handshakes of an endpoint. `problem` is a sentence if a handshake could not be read."""

    endpoint: Endpoint
    handshakes: tuple[Handshake, ...]
    problem: str = ""


def observe(endpoint: Endpoint, timeout: float) -> Observation:
    """Read a handshake with the server's newest protocol. If that is TLS 1.3, also read one with TLS 1.2.

    Naming the CAs is optional, and each protocol has its own field for them. `timeout` is in seconds.
    """
    handshakes = []
    try:
        handshakes.append(_read_handshake(endpoint, timeout, SSL.TLS1_3_VERSION))
        if handshakes[0].protocol == "TLSv1.3":
            handshakes.append(_read_handshake(endpoint, timeout, SSL.TLS1_2_VERSION))
    except (SSL.Error, OSError, ValueError) as error:
        refuses_tls_1_2 = bool(handshakes) and isinstance(error, SSL.Error) and is_ended_by_server(error)
        if not refuses_tls_1_2:
            return Observation(endpoint, tuple(handshakes), describe_failure(endpoint, timeout, error))
    return Observation(endpoint, tuple(handshakes))


def _read_handshake(endpoint: Endpoint, timeout: float, newest_protocol: int) -> Handshake:
    is_asked = False

    # The list of names is empty both without a request and for a request without names. Only the states differ.
    def notice_request(connection: SSL.Connection, _where: int, _code: int) -> None:
        nonlocal is_asked
        if b"certificate request" in connection.get_state_string():
            is_asked = True

    context = SSL.Context(SSL.TLS_CLIENT_METHOD)
    context.set_verify(SSL.VERIFY_NONE)
    context.set_max_proto_version(newest_protocol)
    context.set_info_callback(notice_request)
    with socket.create_connection((endpoint.host, endpoint.port), timeout) as sock:
        connection = SSL.Connection(context, sock)
        try:
            shake_hands(connection, sock, endpoint, timeout)
        except SSL.Error:
            # A TLS 1.2 server that requires a client certificate ends the handshake after its request.
            if not is_asked:
                raise
        names = frozenset(normalize_name(name.der()) for name in connection.get_client_ca_list())
        certificates = connection.get_peer_cert_chain() or ()
        chain = tuple(crypto.dump_certificate(crypto.FILETYPE_PEM, entry).decode() for entry in certificates)
        return Handshake(connection.get_protocol_version_name(), names if is_asked else None, chain)
