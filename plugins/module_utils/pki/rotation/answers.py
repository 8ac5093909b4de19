# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Send one harmless request with a client certificate, and compare a server's answers to several certificates.

A finished handshake proves nothing: nginx answers 400 afterward, and TLS 1.3 rejects a client only at its first read.
"""

from __future__ import annotations

import re
import socket
import time
from contextlib import suppress
from enum import Enum, auto
from functools import partial
from typing import NamedTuple, Optional

from ...net.addresses import format_host
from ..endpoints import Endpoint, call_in_time, shake_hands
from ..users.handshake import Connect
from .trial_certificates import NAME, Credential

# The action checks chain.IMPORT_ERROR for missing libraries.
with suppress(ImportError):
    from OpenSSL import SSL

REFUSAL, CLOSED, SILENCE, NOT_HTTP = "a refusal in TLS", "a closed connection", "silence", "another protocol than HTTP"
TIMEOUT = 5.0
REFUSAL_SECONDS = 1.0
"""The wait for a refusal before the request. An unread request resets the connection, which can lose the alert."""

_MAX_BYTES = 8192
_STATUS = re.compile(rb"HTTP/1\.[01] (\d{3})")
_REFUSALS = (REFUSAL, "HTTP 400", "HTTP 495", "HTTP 496")


class Answers(NamedTuple):
    """A server's answers to a certificate of the old root, if there is one, of the new root, and of no CA."""

    old: Optional[str]
    new: str
    stranger: str


class Comparison(Enum):
    """The meaning of the answers."""

    DIFFERS = auto()
    """It treats the clients of the new root worse than those of the old root."""
    REFUSES_ALL = auto()
    SAME = auto()
    ONLY_NEW = auto()
    """It accepts the clients of the new root, and rejects those of the old root."""
    UNCOMPARED = auto()
    """It accepts the clients of the new root. The old CA gave no certificate."""
    INCONCLUSIVE = auto()


def ask(connect: Connect, endpoint: Endpoint, credential: Credential) -> str:
    """Return the kind of the server's answer to ``HEAD /``. Raises OSError if there is no connection."""
    context, request = _create_context(credential), _format_request("HEAD /", endpoint)
    with connect() as sock:
        connection = SSL.Connection(context, sock)
        try:
            shake_hands(connection, sock, endpoint, TIMEOUT)
            with suppress(TimeoutError):
                call_in_time(partial(connection.recv, 1), sock, time.monotonic() + REFUSAL_SECONDS)
                return NOT_HTTP
        except TimeoutError:
            return SILENCE
        except (SSL.Error, OSError):
            return REFUSAL
        return _request(connection, sock, request)


def reaches_vault(connect: Connect, endpoint: Endpoint, credential: Credential, cluster_id: str) -> bool:
    """Return whether a client with this certificate gets an answer from the API of this Vault cluster."""
    context, request = _create_context(credential), _format_request("GET /v1/sys/seal-status", endpoint)
    answer = b""
    # The end of the answer is an exception too.
    with suppress(SSL.Error, OSError), connect() as sock:
        connection = SSL.Connection(context, sock)
        shake_hands(connection, sock, endpoint, TIMEOUT)
        deadline = time.monotonic() + TIMEOUT
        call_in_time(partial(connection.send, request), sock, deadline)
        while len(answer) < _MAX_BYTES and time.monotonic() < deadline:
            answer += call_in_time(partial(connection.recv, _MAX_BYTES), sock, deadline)
    return cluster_id.encode() in answer


def _create_context(credential: Credential) -> SSL.Context:
    context = SSL.Context(SSL.TLS_CLIENT_METHOD)
    context.use_certificate(credential.chain[0])
    context.use_privatekey(credential.key)
    for intermediate in credential.chain[1:]:
        context.add_extra_chain_cert(intermediate)
    return context


def _format_request(target: str, endpoint: Endpoint) -> bytes:
    """http.client cannot use a connection of pyOpenSSL, which alone takes a key from memory instead of a file."""
    host = endpoint.server_name or format_host(endpoint.host)
    return f"{target} HTTP/1.1\r\nHost: {host}\r\nUser-Agent: {NAME}\r\nConnection: close\r\n\r\n".encode()


def _request(connection: SSL.Connection, sock: socket.socket, request: bytes) -> str:
    deadline = time.monotonic() + TIMEOUT
    try:
        # A server that has closed the connection meanwhile may have sent an alert.
        with suppress(SSL.SysCallError):
            call_in_time(partial(connection.send, request), sock, deadline)
        status = _STATUS.match(call_in_time(partial(connection.recv, 64), sock, deadline))
    except TimeoutError:
        return SILENCE
    except (SSL.Error, OSError) as error:
        return REFUSAL if "alert" in str(error).lower() else CLOSED
    return f"HTTP {status[1].decode()}" if status else NOT_HTTP


def compare(answers: Answers) -> Comparison:
    """Return what the answers show. Only an answer in HTTP that a stranger does not get counts as an acceptance."""
    old, new, stranger = answers
    is_accepted = new.startswith("HTTP") and new != stranger
    if is_accepted and old is None:
        return Comparison.UNCOMPARED
    if is_accepted and old in (new, stranger):
        return Comparison.SAME if old == new else Comparison.ONLY_NEW
    if old is not None and old not in (new, stranger):
        return Comparison.DIFFERS
    return Comparison.REFUSES_ALL if new == stranger and new in _REFUSALS else Comparison.INCONCLUSIVE
