# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Send one harmless request with a client certificate, and compare a server's answers to several certificates.

A finished handshake proves nothing: nginx answers 400 afterward, and TLS 1.3 rejects a client only at its first read.
"""

from __future__ import annotations

import re
import time
from contextlib import suppress
from enum import Enum, auto
from functools import partial
from typing import NamedTuple, Optional

from ..endpoints import Endpoint, call_in_time, shake_hands
from ..users.handshake import Connect
from .trial_certificates import NAME, Credential

# The action checks chain.IMPORT_ERROR for missing libraries.
with suppress(ImportError):
    from OpenSSL import SSL

ALERT, CLOSED, SILENCE, NOT_HTTP = "a TLS alert", "a closed connection", "silence", "another protocol than HTTP"
TIMEOUT = 5.0

_STATUS = re.compile(rb"HTTP/1\.[01] (\d{3})")
_REFUSALS = (ALERT, "HTTP 400", "HTTP 495", "HTTP 496")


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
    context = SSL.Context(SSL.TLS_CLIENT_METHOD)
    context.use_certificate(credential.chain[0])
    context.use_privatekey(credential.key)
    for intermediate in credential.chain[1:]:
        context.add_extra_chain_cert(intermediate)
    host = endpoint.server_name or (f"[{endpoint.host}]" if ":" in endpoint.host else endpoint.host)
    request = f"HEAD / HTTP/1.1\r\nHost: {host}\r\nUser-Agent: {NAME}\r\nConnection: close\r\n\r\n".encode()
    with connect() as sock:
        connection, deadline = SSL.Connection(context, sock), time.monotonic() + TIMEOUT
        try:
            shake_hands(connection, sock, endpoint, TIMEOUT)
            call_in_time(partial(connection.send, request), sock, deadline)
            status = _STATUS.match(call_in_time(partial(connection.recv, 64), sock, deadline))
        except TimeoutError:
            return SILENCE
        except (SSL.Error, OSError) as error:
            return ALERT if "alert" in str(error).lower() else CLOSED
    return f"HTTP {status[1].decode()}" if status else NOT_HTTP


def compare(answers: Answers) -> Comparison:
    """Return what the answers show. Only an answer in HTTP that a stranger does not get counts as an acceptance."""
    old, new, stranger = (_merge_refusals(answer, answers) for answer in answers)
    is_accepted = new.startswith("HTTP") and new != stranger
    if is_accepted and answers.old is None:
        return Comparison.UNCOMPARED
    if is_accepted and old in (new, stranger):
        return Comparison.SAME if old == new else Comparison.ONLY_NEW
    if answers.old is not None and old not in (new, stranger):
        return Comparison.DIFFERS
    return Comparison.REFUSES_ALL if new == stranger and new in _REFUSALS else Comparison.INCONCLUSIVE


def _merge_refusals(answer: str | None, answers: Answers) -> str:
    """A reset of the connection can overtake the alert, so the two mean the same for a server that sends alerts."""
    return ALERT if answer == CLOSED and ALERT in answers else answer or ""
