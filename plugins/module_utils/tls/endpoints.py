# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Verify TLS endpoints (in parallel) and certificate files."""

from __future__ import annotations

import ipaddress
import select
import socket
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, Optional

from ..host.deadline import disconnect_after
from ..host.files import read_regular
from ..host.untrusted import MAX_BYTES
from .chain import Bundle, ChainVerdict, parse_certificates, verify_chain
from .errors import TlsError

# Callers check chain.IMPORT_ERROR for missing libraries.
with suppress(ImportError):
    from cryptography import x509
    from OpenSSL import SSL


@dataclass(frozen=True)
class Endpoint:
    """A TLS endpoint.

    Attributes:
        host: DNS name or address.
        port: TCP port.
        server_name: name for SNI and for the verification, if it is not the host.
    """

    host: str
    port: int
    server_name: Optional[str] = None

    @property
    def name(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"


@dataclass(frozen=True)
class EndpointResult:
    """Result of one endpoint or file.

    Attributes:
        name: name of the endpoint, or path of the file.
        verdict: result of the verification; None if no certificate could be read.
        problem: the reason if no certificate could be read.
    """

    name: str
    verdict: Optional[ChainVerdict]
    problem: str = ""

    def to_dict(self, min_days: float) -> dict[str, Any]:
        """Return `name`, `valid`, `reason` and all fields of the verdict as plain values.

        Args:
            min_days: minimum remaining validity in days.
        """
        if self.verdict is None:
            return {"name": self.name, "valid": False, "reason": self.problem}
        fields, reason = self.verdict.to_dict(), self.verdict.reason
        if not reason and self.verdict.days_left < min_days:
            reason = (
                f"The certificate expires in {self.verdict.days_left:g} days, less than the required {min_days:g}. "
                "Renew it."
            )
        return {**fields, "name": self.name, "valid": not reason, "reason": reason}


ChainFetcher = Callable[[Endpoint, float], Sequence[Any]]
"""Function that returns the certificates of an endpoint. The second argument is the timeout in seconds."""


def fetch_peer_chain(endpoint: Endpoint, timeout: float) -> list[x509.Certificate]:
    """Return the chain that the server presents, without verifying it. Only a handshake is sent.

    Raises OSError, or SSL.Error if the handshake fails before the server proves that it has the private key.
    """
    deadline = time.monotonic() + timeout
    with socket.create_connection((endpoint.host, endpoint.port), timeout) as sock:
        context = SSL.Context(SSL.TLS_CLIENT_METHOD)
        context.set_verify(SSL.VERIFY_NONE)
        connection = SSL.Connection(context, sock)
        name = endpoint.server_name or endpoint.host
        if not _is_address(name):
            connection.set_tlsext_host_name(name.encode("idna"))
        connection.set_connect_state()
        sock.setblocking(False)
        handshake_error = None
        try:
            with disconnect_after(sock, deadline):
                _handshake(connection, sock, deadline)
        except SSL.Error as error:
            # A TLS 1.2 server sends its certificate before it rejects a client without a client certificate, so the
            # chain is still usable. If the local OpenSSL ended the handshake (for example, because of weak
            # parameters), clients would fail too, so raise the error.
            if not (_is_ended_by_server(error) and _has_proven_key(connection)):
                raise
            handshake_error = error
        chain = [certificate.to_cryptography() for certificate in connection.get_peer_cert_chain() or ()]
        if handshake_error and not chain:
            raise handshake_error
        return chain


def verify_endpoints(
    endpoints: Sequence[Endpoint],
    files: Sequence[str],
    bundle: Bundle,
    timeout: float = 10.0,
    parallel: int = 64,
    fetch_chain: ChainFetcher = fetch_peer_chain,
) -> list[EndpointResult]:
    """Verify all endpoints in the given order, then all files.

    Args:
        timeout: timeout for one endpoint in seconds.
        parallel: maximum number of simultaneous connections.
    """
    with ThreadPoolExecutor(max_workers=max(1, min(parallel, len(endpoints) or 1))) as pool:
        results = list(pool.map(lambda endpoint: _verify_endpoint(endpoint, bundle, timeout, fetch_chain), endpoints))
    return results + [_verify_file(path, bundle) for path in files]


def _verify_endpoint(endpoint: Endpoint, bundle: Bundle, timeout: float, fetch_chain: ChainFetcher) -> EndpointResult:
    try:
        chain = fetch_chain(endpoint, timeout)
    except TimeoutError:
        return EndpointResult(endpoint.name, None, f"{endpoint.name} did not respond within {timeout:g} s.")
    except SSL.Error as error:
        return EndpointResult(
            endpoint.name, None, f"{endpoint.name} did not complete a TLS handshake: {_error_text(error)}."
        )
    except (OSError, UnicodeError) as error:
        reason = getattr(error, "strerror", None) or str(error) or type(error).__name__
        return EndpointResult(endpoint.name, None, f"{endpoint.name} cannot be reached: {reason}.")
    except (ValueError, x509.InvalidVersion) as error:
        return _report_unparsable(endpoint.name, error)
    if not chain:
        return EndpointResult(endpoint.name, None, f"{endpoint.name} presented no certificate.")
    return _verify_chain(endpoint.name, chain, bundle, endpoint.server_name or endpoint.host)


def _verify_chain(name: str, chain: Sequence[Any], bundle: Bundle, host: Optional[str] = None) -> EndpointResult:
    try:
        return EndpointResult(name, verify_chain(chain, bundle, host))
    except Exception as error:  # noqa: BLE001 - cryptography parses fields on first use, and raises unrelated types
        return _report_unparsable(name, error)


def _report_unparsable(name: str, error: Exception) -> EndpointResult:
    return EndpointResult(name, None, f"A certificate of {name} cannot be parsed: {type(error).__name__}: {error}.")


def _verify_file(path: str, bundle: Bundle) -> EndpointResult:
    try:
        chain = parse_certificates(read_regular(path, MAX_BYTES), path)
    except OSError as error:
        return EndpointResult(path, None, f"{path} cannot be read: {error.strerror}.")
    except TlsError as error:
        return EndpointResult(path, None, str(error))
    if not chain:
        return EndpointResult(path, None, f"{path} contains no PEM certificate.")
    return _verify_chain(path, chain, bundle)


def _is_address(host: str) -> bool:
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return False
    return True


def _handshake(connection: SSL.Connection, sock: socket.socket, deadline: float) -> None:
    """Complete the handshake before the deadline, as pyOpenSSL has no timeout. Raises TimeoutError and SSL.Error."""
    while True:
        try:
            connection.do_handshake()
            return
        except SSL.WantReadError:
            event = select.POLLIN
        except SSL.WantWriteError:
            event = select.POLLOUT
        # Use poll(), because select() does not support file descriptors above 1023.
        poll = select.poll()
        poll.register(sock, event)
        if not poll.poll(max(deadline - time.monotonic(), 0) * 1000):
            raise TimeoutError


def _is_ended_by_server(error: Exception) -> bool:
    """Return whether the server ended the handshake, with an alert or by closing the connection."""
    text = _error_text(error).lower()
    return isinstance(error, SSL.SysCallError) or "alert" in text or "eof" in text


def _has_proven_key(connection: SSL.Connection) -> bool:
    """Return whether the server signed an unfinished handshake. Anybody can send a copy of a certificate.

    The client sends Finished only after it has verified the signature. An RSA key exchange has no signature.
    """
    cipher = connection.get_cipher_name() or ""
    return bool(connection.get_finished()) and cipher.startswith(("ECDHE-", "DHE-", "TLS_"))


def _error_text(error: Exception) -> str:
    """Return the last error message from OpenSSL."""
    fields = error.args[0] if error.args else ""
    if isinstance(fields, list) and fields:
        return str(fields[-1][-1])
    return str(error.args[-1]) if error.args else "the connection was closed"
