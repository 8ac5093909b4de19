# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A proxy for S3 that injects network faults and overload errors into selected requests."""

from __future__ import annotations

import http.client
import re
import socket
import struct
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from types import TracebackType
from urllib.parse import parse_qs, urlsplit

_ERROR_RESPONSES = {
    "unavailable": (503, "ServiceUnavailable", "Service is unable to handle request."),
    "slow_down": (503, "SlowDown", "Please reduce your request rate."),
    "denied": (403, "AccessDenied", "Access Denied"),
    "locked": (403, "AccessDenied", "Access Denied because object protected by object lock."),
    "expired": (400, "ExpiredToken", "The provided token has expired."),
}
KINDS = (*_ERROR_RESPONSES, "hang", "cut", "lose_answer", "corrupt", "slow")
"""hang: there is no answer until `heal`. cut: the connection is reset in the middle of the request body, or of the
response body if the request has none. lose_answer: the service processes the request, but the client gets no answer.
corrupt: one byte of the request body is changed. slow: the request body is read at `FaultyS3.rate`."""

Refusal = Callable[[str, str], "tuple[int, str, str] | None"]
"""Takes the operation and the name of a request header. Returns status, code and message to refuse the request."""


def like_backblaze(_operation: str, header: str) -> tuple[int, str, str] | None:
    """Simulate the reported behavior of Backblaze B2: HTTP 400 for every checksum header."""
    return (400, "InvalidArgument", f"Unsupported header '{header}'") if "checksum" in header else None


def like_r2(operation: str, header: str) -> tuple[int, str, str] | None:
    """Simulate the reported behavior of Cloudflare R2: HTTP 501 for SHA-256, but only in a multipart upload."""
    refused = (operation, header) == ("UploadPart", "x-amz-checksum-sha256")
    return (501, "NotImplemented", f"Header '{header}' not implemented") if refused else None


_BY_QUERY = {
    ("POST", "uploads"): "CreateMultipartUpload",
    ("PUT", "partNumber"): "UploadPart",
    ("POST", "uploadId"): "CompleteMultipartUpload",
    ("DELETE", "uploadId"): "AbortMultipartUpload",
    ("GET", "list-type"): "ListObjectsV2",
    ("GET", "uploads"): "ListMultipartUploads",
}
_BY_METHOD = {"PUT": "PutObject", "GET": "GetObject", "HEAD": "HeadObject", "DELETE": "DeleteObject"}


@dataclass
class Fault:
    """A fault and the requests that it affects.

    Attributes:
        kind: one of KINDS.
        operation: name of the operation in the API of S3, or ``*`` for all.
        part: part number of UploadPart; None for any.
        times: number of affected requests; None for all.
    """

    kind: str
    operation: str = "*"
    part: int | None = None
    times: int | None = None


class FaultyS3:
    """Context manager: a proxy on a port of 127.0.0.1 in front of an S3 service.

    Attributes:
        endpoint: URL of the proxy, for the client.
        seen: received operations, in order. A part upload includes its number, as in ``UploadPart 2``.
        rate: transfer rate of the `slow` fault, in bytes per second.
        refusal: simulates a service that does not support a request header.
        hidden_headers: pattern of the response headers to remove, in lowercase.
        v1_only: simulates a service without ListObjectsV2, which sends no continuation token.
    """

    def __init__(self, upstream: str) -> None:
        self._upstream = urlsplit(upstream).netloc
        self._faults: list[Fault] = []
        self._guard = threading.Lock()
        self._gate = threading.Lock()
        self._healed = threading.Event()
        self._server = ThreadingHTTPServer(("127.0.0.1", 0), self._handler())
        self.endpoint = f"http://127.0.0.1:{self._server.server_port}"
        self.seen: list[str] = []
        self.rate = 2**20
        self.refusal: Refusal = lambda _operation, _header: None
        self.hidden_headers = ""
        self.v1_only = False

    def __enter__(self) -> FaultyS3:
        threading.Thread(target=self._server.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self.heal()
        self._server.shutdown()
        self._server.server_close()

    def fail(self, kind: str, operation: str = "*", part: int | None = None, times: int | None = None) -> None:
        """Inject a fault into the matching requests from now on (see Fault)."""
        if kind not in KINDS:
            raise ValueError(f"Unknown fault {kind}. Use one of {', '.join(KINDS)}")
        with self._guard:
            self._healed.clear()
            self._faults.append(Fault(kind, operation, part, times))

    def heal(self) -> None:
        """Remove all faults, and end requests that hang."""
        with self._guard:
            self._faults.clear()
            self._healed.set()

    @contextmanager
    def holding(self) -> Iterator[None]:
        """Delay all requests until the end of the block."""
        with self._gate:
            yield

    def _take(self, operation: str, part: int | None) -> str | None:
        """Record a request, and return the kind of its fault, or None."""
        with self._guard:
            self.seen.append(operation if part is None else f"{operation} {part}")
            for fault in self._faults:
                if fault.operation in ("*", operation) and fault.part in (None, part) and fault.times != 0:
                    if fault.times is not None:
                        fault.times -= 1
                    return fault.kind
        return None

    def _handler(self) -> type[BaseHTTPRequestHandler]:
        proxy = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            disable_nagle_algorithm = True

            def do(self) -> None:
                # Disconnected clients and reset connections are expected in these tests.
                with suppress(OSError):
                    proxy._serve(self)

            do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = do  # noqa: N815

            def log_message(self, format: str, *args: object) -> None:  # noqa: A002
                pass

        return Handler

    def _serve(self, request: BaseHTTPRequestHandler) -> None:
        query = parse_qs(urlsplit(request.path).query, keep_blank_values=True)
        operations = (name for (method, key), name in _BY_QUERY.items() if method == request.command and key in query)
        operation = next(operations, _BY_METHOD.get(request.command, request.command))
        part = int(query["partNumber"][0]) if operation == "UploadPart" else None
        fault = self._take(operation, part)
        with self._gate:
            length = int(request.headers.get("Content-Length") or 0)
        if fault == "hang":
            self._healed.wait()
            request.close_connection = True
            return
        if fault == "cut" and length:
            request.rfile.read(length // 2)
            _reset(request)
            return
        body = b"".join(self._body(request, length, slow=fault == "slow"))
        if fault in _ERROR_RESPONSES:
            _send_error(request, *_ERROR_RESPONSES[fault])
            return
        for header in request.headers:
            if refusal := self.refusal(operation, header.lower()):
                _send_error(request, *refusal)
                return
        if fault == "corrupt" and body:
            body = bytes([body[0] ^ 1]) + body[1:]
        upstream = http.client.HTTPConnection(self._upstream, timeout=120)
        try:
            headers = {name: value for name, value in request.headers.items() if name.lower() != "expect"}
            upstream.request(request.command, request.path, body or None, {**headers, "Connection": "close"})
            response = upstream.getresponse()
            content = response.read()
        finally:
            upstream.close()
        if fault == "lose_answer":
            _reset(request)
            return
        if self.v1_only and operation == "ListObjectsV2":
            content = re.sub(rb"<(NextContinuationToken|KeyCount)>[^<]*</\1>", b"", content)
        for header in {name for name in response.headers if re.fullmatch(self.hidden_headers, name.lower())}:
            del response.headers[header]
        _relay(request, response, content, cut=fault == "cut")

    def _body(self, request: BaseHTTPRequestHandler, length: int, *, slow: bool) -> Iterator[bytes]:
        while length:
            block = request.rfile.read(min(length, 16 * 1024))
            if not block:
                raise ConnectionResetError
            length -= len(block)
            if slow:
                time.sleep(len(block) / self.rate)
            yield block


def _send_error(request: BaseHTTPRequestHandler, status: int, code: str, message: str) -> None:
    content = f"<?xml version='1.0'?><Error><Code>{code}</Code><Message>{message}</Message></Error>".encode()
    request.send_response(status)
    request.send_header("Content-Type", "application/xml")
    request.send_header("Content-Length", str(len(content)))
    request.end_headers()
    if request.command != "HEAD":
        request.wfile.write(content)


def _relay(request: BaseHTTPRequestHandler, response: http.client.HTTPResponse, content: bytes, *, cut: bool) -> None:
    request.send_response_only(response.status, response.reason)
    dropped = ("connection", "transfer-encoding", "content-length")
    for name, value in response.getheaders():
        if name.lower() not in dropped:
            request.send_header(name, value)
    length = response.getheader("Content-Length") if request.command == "HEAD" else str(len(content))
    request.send_header("Content-Length", length or "0")
    request.end_headers()
    request.wfile.write(content[: len(content) // 2] if cut else content)
    if cut:
        _reset(request)


def _reset(request: BaseHTTPRequestHandler) -> None:
    """Reset the connection like a crash, so that the client does not interpret it as the end of the message."""
    request.close_connection = True
    request.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    request.connection.close()
