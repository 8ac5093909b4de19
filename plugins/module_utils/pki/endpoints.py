# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Verify TLS endpoints (in parallel) and certificate files."""

from __future__ import annotations

import select
import socket
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any, Optional

from ..base.disk.files import read_regular
from ..base.errors import TlsError
from ..base.text_files import decode_text
from ..base.untrusted import MAX_BYTES
from ..net.addresses import format_host_port, is_address, normalize_server_name
from ..net.deadline import disconnect_after
from .chain import Bundle, ChainVerdict, parse_certificates, verify_chain

# Callers check chain.IMPORT_ERROR for missing libraries.
with suppress(ImportError):
    from cryptography import x509
    from cryptography.exceptions import UnsupportedAlgorithm
    from cryptography.hazmat.primitives.asymmetric import rsa
    from OpenSSL import SSL

ENDPOINT_SPEC: dict[str, Any] = {
    "host": {"type": "str", "required": True},
    "port": {"type": "int", "default": 443},
    "server_name": {"type": "str"},
}
"""The suboptions of a module's option `endpoints`."""


@dataclass(frozen=True)
class Endpoint:
    """A TLS endpoint.

    Attributes:
        host: DNS name or address.
        port: TCP port.
        server_name: name for SNI and for the verification, if it is not the host.
        key_type: ``RSA`` or ``ECDSA`` to ask for the certificate with that key, or empty to let the server choose.
    """

    host: str
    port: int
    server_name: Optional[str] = None
    key_type: str = ""

    @property
    def name(self) -> str:
        address = format_host_port(self.host, self.port)
        return f"{address} ({self.key_type})" if self.key_type else address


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


def fetch_peer_chain(
    endpoint: Endpoint, timeout: float, connect: Optional[Callable[..., socket.socket]] = None
) -> list[x509.Certificate]:
    """Return the chain that the server presents, without verifying it. Only a handshake is sent.

    Raises OSError, or SSL.Error if the handshake fails before the server proves that it has the private key.
    """
    with (connect or socket.create_connection)((endpoint.host, endpoint.port), timeout) as sock:
        context = SSL.Context(SSL.TLS_CLIENT_METHOD)
        context.set_verify(SSL.VERIFY_NONE)
        if endpoint.key_type:
            # In TLS 1.3, the signature algorithms select the certificate, and pyOpenSSL cannot set them.
            context.set_max_proto_version(SSL.TLS1_2_VERSION)
            context.set_cipher_list(f"a{endpoint.key_type}".encode())
        connection = SSL.Connection(context, sock)
        handshake_error = None
        try:
            shake_hands(connection, sock, endpoint, timeout)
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


def shake_hands(connection: SSL.Connection, sock: socket.socket, endpoint: Endpoint, timeout: float) -> None:
    """Run a client's handshake within `timeout` seconds. Raises OSError, UnicodeError and SSL.Error."""
    deadline = time.monotonic() + timeout
    name = normalize_server_name(endpoint.server_name or endpoint.host)
    if not is_address(name):
        connection.set_tlsext_host_name(name.encode("idna"))
    connection.set_connect_state()
    sock.setblocking(False)
    with disconnect_after(sock, deadline):
        call_in_time(connection.do_handshake, sock, deadline)


def _describe_failure(endpoint: Endpoint, timeout: float, error: Exception) -> str:
    """Return a sentence for an error of the connection or of `shake_hands`."""
    if isinstance(error, TimeoutError):
        return f"{endpoint.name} did not respond within {timeout:g} s."
    if isinstance(error, SSL.Error):
        return f"{endpoint.name} did not complete a TLS handshake: {_error_text(error)}."
    reason = getattr(error, "strerror", None) or str(error) or type(error).__name__
    return f"{endpoint.name} cannot be reached: {reason}."


def verify_endpoints(
    endpoints: Sequence[Endpoint],
    files: Sequence[str],
    bundle: Bundle,
    timeout: float = 10.0,
    parallel: int = 64,
    fetch_chain: ChainFetcher = fetch_peer_chain,
) -> list[EndpointResult]:
    """Verify all endpoints in the given order, then all files, then the second certificates of the endpoints.

    A server can have an RSA and an ECDSA certificate from different roots. Each client gets only one of them.

    Args:
        timeout: timeout for one endpoint in seconds.
        parallel: maximum number of simultaneous connections.
    """
    with ThreadPoolExecutor(max_workers=max(1, min(parallel, len(endpoints) or 1))) as pool:
        results = list(pool.map(lambda endpoint: _verify_endpoint(endpoint, bundle, timeout, fetch_chain), endpoints))
    others = [other for _first, *rest in results for other in rest]
    return [*(first for first, *_rest in results), *(_verify_file(path, bundle) for path in files), *others]


def _verify_endpoint(
    endpoint: Endpoint, bundle: Bundle, timeout: float, fetch_chain: ChainFetcher
) -> list[EndpointResult]:
    host = normalize_server_name(endpoint.server_name or endpoint.host)
    chain, problem = _try_fetch(endpoint, timeout, fetch_chain)
    if not chain:
        return [EndpointResult(endpoint.name, None, problem)]
    results = [_verify_chain(endpoint.name, chain, bundle, host)]
    other = replace(endpoint, key_type="ECDSA" if _has_rsa_key(chain[0]) else "RSA")
    other_chain, problem = _try_fetch(other, timeout, fetch_chain)
    if other_chain and other_chain != chain:
        results.append(_verify_chain(other.name, other_chain, bundle, host))
    elif problem and not other_chain:
        results.append(EndpointResult(other.name, None, problem))
    return results


def _has_rsa_key(certificate: x509.Certificate) -> bool:
    with suppress(UnsupportedAlgorithm, ValueError):
        return isinstance(certificate.public_key(), rsa.RSAPublicKey)
    return False


def _try_fetch(
    endpoint: Endpoint, timeout: float, fetch_chain: ChainFetcher, retries: int = 2
) -> tuple[Sequence[Any], str]:
    """Return the chain, and the problem to report if it is empty."""
    try:
        return fetch_chain(endpoint, timeout), f"{endpoint.name} presented no certificate."
    except SSL.Error as error:
        # A server without a certificate of the requested key type refuses the handshake. Some servers only close the
        # connection, but so does a server that is busy.
        if endpoint.key_type and retries and "alert" not in _error_text(error).lower():
            return _try_fetch(endpoint, timeout, fetch_chain, retries - 1)
        return [], "" if endpoint.key_type else _describe_failure(endpoint, timeout, error)
    except (OSError, UnicodeError) as error:
        return [], _describe_failure(endpoint, timeout, error)
    except (ValueError, x509.InvalidVersion) as error:
        return [], f"A certificate cannot be parsed: {type(error).__name__}: {error}."


def _verify_chain(name: str, chain: Sequence[Any], bundle: Bundle, host: Optional[str] = None) -> EndpointResult:
    try:
        return EndpointResult(name, verify_chain(chain, bundle, host))
    except TlsError as error:
        return EndpointResult(name, None, str(error))


def _verify_file(path: str, bundle: Bundle) -> EndpointResult:
    try:
        chain = parse_certificates(decode_text(read_regular(path, MAX_BYTES), "replace").encode(), path)
    except OSError as error:
        return EndpointResult(path, None, f"{path} cannot be read: {error.strerror}.")
    except TlsError as error:
        return EndpointResult(path, None, str(error))
    if not chain:
        return EndpointResult(path, None, f"{path} contains no PEM certificate.")
    return _verify_chain(path, chain, bundle)


def call_in_time(operation: Callable[[], Any], sock: socket.socket, deadline: float) -> Any:
    """Complete an operation before the deadline, as pyOpenSSL has no timeout. Raises TimeoutError and SSL.Error."""
    while True:
        try:
            return operation()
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
