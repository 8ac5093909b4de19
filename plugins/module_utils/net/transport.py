# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Send one HTTP request with a strict deadline, and follow no redirect.

Messages never contain the path of a URL, because the path of a webhook may be a secret. get(), post() and fetch() serve
unattended jobs: they ignore the environment variables for proxies, CA bundles and TLS key logs.
"""

from __future__ import annotations

import errno
import io
import re
import socket
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import closing, contextmanager, nullcontext, suppress
from typing import TYPE_CHECKING, Any, NamedTuple, Optional

from ..base.errors import ConfigError, CustodesError
from ..base.hiding.secret_values import clean_secret
from ..base.times import parse_retry_after
from ..base.untrusted import read_response
from .addresses import format_host_port, normalize_server_name
from .peer_chain import ChainReader, PeerChain

if TYPE_CHECKING:
    import http.client
    import ssl

MAX_HEADER_BYTES = 32 * 1024
"""Size limit of the status line and the headers. The time that http.client needs to parse them can be quadratic."""
MAX_BODY = 4096
"""Maximum bytes to read from a POST response. Callers need only its beginning."""
MAX_FETCH_BYTES = 1024 * 1024
"""Maximum bytes to read from a fetch() response."""
MAX_PEM = 4 * 1024 * 1024
"""Maximum PEM file size in bytes. A system CA bundle is about a tenth of this size."""

_URL = re.compile(r"(https?)://(\[[0-9A-Fa-f:.]{2,45}\]|[A-Za-z0-9._-]{1,253})(?::([0-9]{1,5}))?((?:[/?][!\"$-~]*)?)")
_EXPIRED = 10
"""OpenSSL's X509_V_ERR_CERT_HAS_EXPIRED."""


class Deadline:
    """The time for a whole exchange, and for each of its steps, such as connecting or one read, in seconds."""

    def __init__(self, seconds: float, step: float) -> None:
        self.seconds, self.step, self.end = seconds, step, time.monotonic() + seconds

    def get_timeout(self, attempts: int = 1) -> float:
        """Return the timeout of the next step, which may need several attempts. Raises socket.timeout."""
        remaining = self.end - time.monotonic()
        if remaining <= 0:
            raise socket.timeout("timed out")
        return min(self.step, remaining / attempts)


class TimedSocket:
    """A socket for http.client whose calls all share one deadline. Set `in_body` after reading the headers."""

    def __init__(self, sock: socket.socket, deadline: Deadline) -> None:
        self._sock = sock
        self._deadline = deadline
        self._received = 0
        self.in_body = False

    def sendall(self, data: bytes) -> None:
        unsent = memoryview(data)
        while unsent:
            self._set_timeout()
            unsent = unsent[self._sock.send(unsent) :]

    def receive(self, buffer: Any) -> int:
        if self._received >= MAX_HEADER_BYTES and not self.in_body:
            raise OSError(errno.EPROTO, "HeadersTooLong")
        self._set_timeout()
        size = self._sock.recv_into(memoryview(buffer)[: None if self.in_body else MAX_HEADER_BYTES - self._received])
        self._received += size
        return size

    def read_chain(self, reader: ChainReader) -> PeerChain:
        return reader.read(self._sock)

    def makefile(self, *_arguments: Any) -> io.BufferedReader:
        return io.BufferedReader(_Reader(self))

    def close(self) -> None:
        """Do nothing. http.client closes the socket before reading the body; the caller closes it later."""

    def _set_timeout(self) -> None:
        self._sock.settimeout(self._deadline.get_timeout())


class _Reader(io.RawIOBase):
    def __init__(self, sock: TimedSocket) -> None:
        super().__init__()
        self._timed = sock

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        return self._timed.receive(buffer)


class HttpError(CustodesError):
    """The server did not return a valid response.

    Attributes:
        kind: dns, refused (no connection), timeout, tls, protocol (connection lost, or not HTTP), ca (this host's
            own CA bundle is unusable, so the state of the server is unknown), or request (it cannot be sent).
        certificate: whether the server's certificate is the cause.
        expired: whether the certificate has expired and is otherwise valid.
        absent: whether the lookup of the name failed, or no address accepted the connection.
    """

    def __init__(
        self, kind: str, message: str, *, certificate: bool = False, expired: bool = False, absent: bool = False
    ) -> None:
        super().__init__(message)
        self.kind = kind
        self.certificate = certificate
        self.expired = expired
        self.absent = absent

    @property
    def reason(self) -> str:
        """The text of the underlying error, without a period. Unlike the message, it may quote the server."""
        return (str(self.__cause__ or "") or str(self)).rstrip(".")


class Url(NamedTuple):
    """A parsed HTTP or HTTPS URL. `host` is a name or an address without brackets. `target` is the path and query."""

    scheme: str
    host: str
    port: int
    target: str

    @property
    def address(self) -> str:
        """Host and port, for messages."""
        return format_host_port(self.host, self.port)

    def __repr__(self) -> str:
        return f"<Url {self.scheme}://{self.address}>"


class Proxy(NamedTuple):
    """An HTTP proxy. `headers` has its credentials, if any."""

    url: Url
    headers: Mapping[str, str]


class Response(NamedTuple):
    """An HTTP response. `body` is truncated to the read limit. `retry_after` is in seconds, or None if not set."""

    status: int
    body: bytes = b""
    retry_after: Optional[float] = None
    date: Optional[str] = None
    chain: Optional[PeerChain] = None


if TYPE_CHECKING:
    _Sender = Callable[[TimedSocket, Url], Response]


def parse_url(url: str, option_path: str) -> Url:
    """Parse a URL. It must be printable ASCII, including the host name, and must not have a user name or fragment.

    Raises ConfigError. Its message contains `option_path`, the name of the option, but not the URL.
    """
    match = _URL.fullmatch(clean_secret(url, option_path))
    port = int(match[3] or (443 if match[1] == "https" else 80)) if match else 0
    if match is None or not 0 < port < 65536:
        raise ConfigError(
            f"Configuration option '{option_path}' is not a valid URL. Use the form https://host:port/path "
            "in plain ASCII, without a user name, password or fragment."
        )
    target = match[4] if match[4].startswith("/") else "/" + match[4]
    return Url(match[1], match[2].strip("[]"), port, target)


def get(url: str, ca_cert: Optional[str], timeout: float) -> Response:
    """Send a GET request and read only the status, and the chain of an HTTPS server. Raises HttpError.

    Args:
        url: in the form that parse_url() accepts.
        ca_cert: a PEM file; None uses the system's CA certificates.
        timeout: time limit for the whole exchange in seconds.
    """
    deadline, peer = Deadline(timeout, timeout), parse_url(url, "url")
    get_status = prepare("GET", None, {}, 0)
    if peer.scheme != "https":
        return exchange(peer, get_status, None, deadline, None)
    context = _create_tls_context(ca_cert)
    reader = ChainReader(context)

    def send(sock: TimedSocket, _peer: Url) -> Response:
        chain = sock.read_chain(reader)
        return get_status(sock, peer)._replace(chain=chain)

    return exchange(peer, send, context, deadline, None)


def post(
    url: str,
    body: bytes,
    headers: Mapping[str, str],
    ca_cert: Optional[str],
    timeout: float,
    proxy: Optional[str] = None,
) -> Response:
    """Send a POST request. See get(). `proxy` is the http:// URL of a CONNECT proxy, and requires an https URL."""
    return _send(url, prepare("POST", body, headers, MAX_BODY), ca_cert, timeout, proxy)


def fetch(
    url: str,
    ca_cert: Optional[str],
    timeout: float,
    proxy: Optional[str] = None,
    headers: Optional[Mapping[str, str]] = None,
) -> Response:
    """Send a GET request like get(), and read up to MAX_FETCH_BYTES bytes of the body. Raises HttpError."""
    return _send(url, prepare("GET", None, headers or {}, MAX_FETCH_BYTES), ca_cert, timeout, proxy)


def peer_certificate(
    host: str, port: int, ca_cert: Optional[str], timeout: float, server_name: Optional[str] = None
) -> PeerChain:
    """Return the verified certificate of a server with its issuers. Raises HttpError."""
    peer, deadline = Url("https", host, port, ""), Deadline(timeout, timeout)
    context = _create_tls_context(ca_cert)
    reader = ChainReader(context)
    sock = _connect(peer, deadline)
    with _guard(sock, peer, deadline):
        tls_sock = _start_tls(sock, context, peer, server_name or host, deadline)
        with closing(tls_sock):
            return reader.read(tls_sock)


def _send(url: str, send_request: _Sender, ca_cert: Optional[str], timeout: float, proxy: Optional[str]) -> Response:
    deadline, peer = Deadline(timeout, timeout), parse_url(url, "url")
    context = _create_tls_context(ca_cert) if peer.scheme == "https" else None
    return exchange(peer, send_request, context, deadline, Proxy(parse_url(proxy, "proxy"), {}) if proxy else None)


def exchange(
    peer: Url,
    send_request: _Sender,
    context: Optional[ssl.SSLContext],
    deadline: Deadline,
    proxy: Optional[Proxy],
    server_name: Optional[str] = None,
    sock: Optional[socket.socket] = None,
) -> Response:
    """Connect and send one request. `sock` is a connection that the caller has opened."""
    if sock is None:
        sock = _connect_via_proxy(proxy, peer, deadline) if proxy else _connect(peer, deadline)
    with _guard(sock, peer, deadline):
        stream = _start_tls(sock, context, peer, server_name or peer.host, deadline) if context else sock
        with closing(stream):
            return send_request(TimedSocket(stream, deadline), peer)


@contextmanager
def _guard(sock: socket.socket, peer: Url, deadline: Deadline) -> Iterator[None]:
    """Enforce the deadline of a TLS connection, convert every error to HttpError, and close the socket."""
    from .deadline import SlowResponseError, disconnect_after  # noqa: PLC0415 - it imports threading

    try:
        with disconnect_after(sock, deadline.end) if peer.scheme == "https" else nullcontext():
            yield
    except HttpError:
        raise
    except (socket.timeout, SlowResponseError) as error:
        seconds = deadline.step if time.monotonic() < deadline.end else deadline.seconds
        raise HttpError("timeout", f"{peer.address} did not finish responding within {seconds:g} seconds.") from error
    except Exception as error:
        # Omit the full text of the error, because it may contain data from the server.
        reason = error.strerror if isinstance(error, OSError) and error.strerror else type(error).__name__
        text = f"{peer.address} closed the connection or sent an invalid HTTP response ({reason})."
        raise HttpError("protocol", text) from error
    finally:
        sock.close()


def start_request(
    sock: TimedSocket, peer: Url, method: str, headers: Mapping[str, str], body: Optional[bytes] = None
) -> http.client.HTTPResponse:
    """Send a request on an open connection, and return the response with its body unread."""
    import http.client  # noqa: PLC0415 - a scan without a request does not need it

    connection = http.client.HTTPConnection(peer.host, peer.port)
    connection.default_port = 443 if peer.scheme == "https" else 80
    connection.sock = sock
    # A server that refuses a request early may close the connection mid-request, but still send a response.
    with suppress(BrokenPipeError, ConnectionResetError):
        connection.request(method, peer.target, body, {"User-Agent": "custodes", **headers})
    response = connection.getresponse()
    sock.in_body = True
    return response


def prepare(
    method: str, body: Optional[bytes], headers: Mapping[str, str], max_bytes: int, *, needs_body: bool = False
) -> _Sender:
    """Return a sender for exchange(). With `needs_body`, an incomplete body of a successful response is an error."""
    import http.client  # noqa: PLC0415

    def send(sock: TimedSocket, peer: Url) -> Response:
        response = start_request(sock, peer, method, {"Connection": "close", **headers}, body)
        try:
            content = read_response(response, max_bytes)
        except (OSError, http.client.HTTPException, ValueError):
            if needs_body and response.status < 300:
                raise
            # The status is valid even if the body cannot be read.
            content = b""
        retry_after = _parse_retry_after(response.getheader("Retry-After"))
        return Response(response.status, content, retry_after, response.getheader("Date"))

    return send


def _parse_retry_after(value: Optional[str]) -> Optional[float]:
    seconds = parse_retry_after((value or "").strip())
    return max(0.0, seconds) if seconds is not None and seconds < 1e9 else None


def _to_ascii(name: str) -> bytes:
    """Encode a host name. Passing a str would import the IDNA tables, which takes 3 ms."""
    return name.encode("ascii" if name.isascii() else "idna")


def _connect(peer: Url, deadline: Deadline) -> socket.socket:
    addresses = _resolve(peer, deadline)
    problem: Optional[OSError] = None
    for number, address in enumerate(addresses):
        sock = None
        try:
            sock = socket.socket(address[0], address[1], address[2])
            # If one address does not respond, there must be time left for the others.
            sock.settimeout(deadline.get_timeout(len(addresses) - number))
            sock.connect(address[4])
            return sock
        except OSError as error:
            problem = error
            if sock is not None:
                sock.close()
    if problem is None or isinstance(problem, socket.timeout):
        raise HttpError("timeout", f"{peer.address} did not accept the connection in time.", absent=True) from problem
    text = f"Cannot connect to {peer.address}: {problem.strerror or problem}."
    raise HttpError("refused", text, absent=True) from problem


def _resolve(peer: Url, deadline: Deadline) -> list[Any]:
    """Return the addresses of a host. A lookup cannot be interrupted, so it runs in a separate thread."""
    import threading  # noqa: PLC0415

    try:
        return socket.getaddrinfo(_to_ascii(peer.host), peer.port, type=socket.SOCK_STREAM, flags=socket.AI_NUMERICHOST)
    except (OSError, UnicodeError):
        pass
    result: list[Any] = []

    def look_up() -> None:
        try:
            result.append(socket.getaddrinfo(_to_ascii(peer.host), peer.port, type=socket.SOCK_STREAM))
        except (OSError, UnicodeError) as error:
            result.append(error)

    thread = threading.Thread(target=look_up, daemon=True)
    try:
        thread.start()
    except RuntimeError:
        # An overloaded host may have no free thread. In that case, resolve the name without a time limit.
        look_up()
    else:
        thread.join(max(0.0, deadline.end - time.monotonic()))
    if not result:
        raise HttpError("dns", f"Cannot resolve the name of {peer.address}: no name server answered in time.")
    if isinstance(result[0], Exception):
        reason = getattr(result[0], "strerror", None) or "it is not a valid host name"
        raise HttpError("dns", f"Cannot resolve the name of {peer.address}: {reason}.", absent=True) from result[0]
    addresses: list[Any] = result[0]
    return addresses


def _connect_via_proxy(proxy: Proxy, peer: Url, deadline: Deadline) -> socket.socket:
    """Connect to a host through a proxy (CONNECT, RFC 9110, 9.3.6)."""
    sock = _connect(proxy.url, deadline)
    try:
        headers = {"Host": peer.address, **proxy.headers}
        response = start_request(TimedSocket(sock, deadline), peer._replace(target=peer.address), "CONNECT", headers)
    except Exception as error:  # noqa: BLE001 - a crafted header makes http.client raise unrelated types
        sock.close()
        kind = "timeout" if isinstance(error, socket.timeout) else "protocol"
        raise HttpError(kind, f"The proxy {proxy.url.address} did not answer CONNECT {peer.address}.") from None
    if response.status != 200:
        sock.close()
        raise HttpError(
            "refused", f"The proxy {proxy.url.address} returned HTTP {response.status} for CONNECT {peer.address}."
        )
    return sock


def _create_tls_context(ca_cert: Optional[str]) -> ssl.SSLContext:
    from .tls import create_tls_context  # noqa: PLC0415 - it imports ssl

    try:
        return create_tls_context(ca_cert, use_environment=False)
    except (OSError, ValueError) as error:
        reason = getattr(error, "reason", None) or getattr(error, "strerror", None) or str(error)
        raise HttpError("ca", f"Cannot use the CA certificates in {ca_cert}: {reason}.") from error


def _start_tls(
    sock: socket.socket, context: ssl.SSLContext, peer: Url, server_name: str, deadline: Deadline
) -> ssl.SSLSocket:
    import ssl  # noqa: PLC0415

    tls_sock: Optional[ssl.SSLSocket] = None
    try:
        name = _to_ascii(normalize_server_name(server_name))
        tls_sock = context.wrap_socket(sock, server_hostname=name, do_handshake_on_connect=False)
        tls_sock.settimeout(deadline.get_timeout())
        tls_sock.do_handshake()
        return tls_sock
    except (OSError, ValueError) as error:
        (tls_sock or sock).close()
        if isinstance(error, ssl.SSLCertVerificationError):
            expired = error.verify_code == _EXPIRED
            text = f"The certificate of {peer.address} is invalid: {error.verify_message}."
            raise HttpError("tls", text, certificate=True, expired=expired) from error
        if isinstance(error, socket.timeout):
            raise HttpError("timeout", f"{peer.address} did not finish the TLS handshake in time.") from error
        reason = getattr(error, "reason", None) or getattr(error, "strerror", None) or type(error).__name__
        raise HttpError("tls", f"The TLS handshake with {peer.address} failed: {reason}.") from error
