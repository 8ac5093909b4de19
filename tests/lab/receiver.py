# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A webhook receiver for tests, over HTTP and HTTPS: it answers as configured, and records what arrived.

Every path except ``/control/…`` is a webhook. Python code uses the methods; other programs use HTTP:

    PUT /control/first {"status": 500}        # set the answer, as Receiver.answer; without a body: 200 again
    GET /control/first                        # {"forgotten": 0, "arrived": [...]}, each as Arrival.as_json
    POST /control/first {"patterns": [...], "since": 0, "seconds": 60}    # wait, as Receiver.wait
    DELETE /control/first                     # forget what arrived there
    PUT /control/switch/loki {"state": "up"}  # call the lab's function in `switches`, which may take a while
"""

from __future__ import annotations

import hashlib
import http.client
import json
import ssl
import threading
import time
from collections import deque
from collections.abc import Callable, Mapping, Sequence
from contextlib import closing, suppress
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from types import TracebackType
from typing import Any
from urllib.parse import urlsplit

from .pki import FAST_CURVE
from .processes import LabError

HANG, CLOSE = "hang", "close"
"""Used instead of a status code. hang: the server does not respond until the test sets another answer or
`MAX_HANG_SECONDS` have passed. close: the server reads the request, then closes the connection without responding."""

MAX_HANG_SECONDS = 60.0
"""Seconds."""
MAX_BODY_BYTES = 2**20
"""The server responds to a longer request with 413 and does not read its body."""
MAX_ARRIVALS = 2000
"""Maximum number of recorded requests per path. Older requests are discarded and counted."""

_CONTROL_TIMEOUT = 300.0
"""Seconds."""

_SECRET_HEADER_WORDS = ("authorization", "cookie", "token", "secret", "key")

Switch = Callable[[str], None]


@dataclass(frozen=True)
class Answer:
    """The configured response of a webhook. `Receiver.answer` describes the fields."""

    status: int | str = 200
    retry_after: float | None = None
    times: int | None = None
    body: Any = None


@dataclass
class Arrival:
    """One request, without its secrets. Only a hash of the Authorization header is stored.

    Attributes:
        path: the path without the query.
        body: the JSON body, or None.
        time: seconds since 1970.
        status: the response status, or None if no response was sent.
    """

    path: str
    method: str
    headers: dict[str, str]
    authorization_sha256: str
    body: Any
    size: int
    time: float
    status: int | None = None

    @property
    def as_json(self) -> dict[str, Any]:
        """Return the request as a dictionary for JSON."""
        return dict(vars(self))


@dataclass
class _Hook:
    answer: Answer = field(default_factory=Answer)
    served: int = 0
    arrived: deque[Arrival] = field(default_factory=lambda: deque(maxlen=MAX_ARRIVALS))
    forgotten: int = 0
    changed: threading.Event = field(default_factory=threading.Event)


class Receiver:
    """Context manager that serves webhooks over HTTP. If a certificate is given, it also serves them over HTTPS.

    Args:
        address: the listen address.
        certificate: paths of the certificate and its key.
        switches: functions that ``/control/switch/NAME`` calls with the given state; they may raise LabError.
    """

    def __init__(
        self,
        address: str = "127.0.0.1",
        certificate: tuple[Path, Path] | None = None,
        switches: Mapping[str, Switch] | None = None,
    ) -> None:
        self.switches: dict[str, Switch] = dict(switches or {})
        self._hooks: dict[str, _Hook] = {}
        self._guard = threading.Condition()
        """Guards `_hooks`, and is notified of each request."""
        self._switching = threading.Lock()
        self._stopped = threading.Event()
        self._servers = [_Server((address, 0), self._handler())]
        self.http = f"http://{address}:{self._servers[0].server_port}"
        self.https = ""
        if certificate:
            https_server = _Server((address, 0), self._handler())
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*certificate)
            context.set_ecdh_curve(FAST_CURVE)
            # The handshake runs in the handler's thread, so that a stalled client does not block the others.
            https_server.socket = context.wrap_socket(
                https_server.socket, server_side=True, do_handshake_on_connect=False
            )
            self._servers.append(https_server)
            self.https = f"https://{address}:{https_server.server_port}"

    def __enter__(self) -> Receiver:
        self.start()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self.stop()

    def start(self) -> None:
        """Start to listen, in threads of this process."""
        for server in self._servers:
            threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()

    def stop(self) -> None:
        """Stop the servers, and end hanging requests."""
        self._stopped.set()
        with self._guard:
            self._guard.notify_all()
        for hook in self._hooks.values():
            hook.changed.set()
        for server in self._servers:
            server.shutdown()
            server.server_close()

    def answer(
        self,
        name: str,
        status: int | str = 200,
        *,
        retry_after: float | None = None,
        times: int | None = None,
        body: Any = None,
    ) -> None:
        """Set the answer of the webhook ``/NAME``. Hanging requests end without an answer.

        Args:
            name: name of the webhook.
            status: a status, HANG or CLOSE.
            retry_after: seconds for the header Retry-After.
            times: number of such answers; later requests get 200.
            body: JSON body of the answer.
        """
        if status not in (HANG, CLOSE) and not (isinstance(status, int) and 200 <= status < 600):
            raise ValueError(f"{status!r} is not a status from 200 to 599, {HANG} or {CLOSE}")
        hook = self._hook(name)
        with self._guard:
            hook.answer, hook.served = Answer(status, retry_after, times, body), 0
            hook.changed.set()
            hook.changed = threading.Event()

    def arrived(self, name: str) -> list[Arrival]:
        """Return the requests to this webhook, in order."""
        hook = self._hook(name)
        with self._guard:
            return list(hook.arrived)

    def wait(
        self, name: str, patterns: Sequence[Any], since: float = 0.0, seconds: float = 60.0
    ) -> tuple[list[Any], float]:
        """Wait until the requests that ``/NAME`` answered with 2xx match all of the patterns.

        Args:
            name: name of the webhook.
            patterns: mappings or strings. A mapping must be a subset of a JSON object in a request body. A string must
                be a substring of a JSON string in a request body.
            since: seconds since 1970; earlier requests are ignored.
            seconds: maximum time to wait.

        Returns:
            The unmatched patterns, and the time by which all other patterns had matched (0 if none matched).
        """
        deadline = time.monotonic() + seconds
        with self._guard:
            while True:
                hook = self._hooks.setdefault(name, _Hook())
                accepted = [
                    arrival
                    for arrival in hook.arrived
                    if arrival.time > since and arrival.status and 200 <= arrival.status < 300
                ]
                match_times = [
                    next((arrival.time for arrival in accepted if _contains(arrival.body, expected)), None)
                    for expected in patterns
                ]
                missing = [expected for expected, arrived in zip(patterns, match_times) if arrived is None]
                remaining = deadline - time.monotonic()
                if not missing or remaining <= 0 or self._stopped.is_set():
                    return missing, max((arrived for arrived in match_times if arrived is not None), default=0.0)
                self._guard.wait(remaining)

    def forget(self, name: str) -> None:
        """Forget the requests to this webhook."""
        hook = self._hook(name)
        with self._guard:
            hook.arrived.clear()
            hook.forgotten = 0

    def _hook(self, name: str) -> _Hook:
        with self._guard:
            return self._hooks.setdefault(name, _Hook())

    def _handler(self) -> type[BaseHTTPRequestHandler]:
        receiver = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            disable_nagle_algorithm = True
            timeout = 30

            def do(self) -> None:
                # Tests disconnect clients on purpose.
                with suppress(OSError):
                    receiver._serve(self)

            do_GET = do_PUT = do_POST = do_DELETE = do  # noqa: N815

            def log_message(self, format: str, *args: object) -> None:  # noqa: A002
                pass

        return Handler

    def _serve(self, request: BaseHTTPRequestHandler) -> None:
        name = urlsplit(request.path).path.strip("/")
        length = int(request.headers.get("Content-Length") or 0)
        if not 0 <= length <= MAX_BODY_BYTES:
            request.close_connection = True
            _reply(request, 413)
            return
        content = request.rfile.read(length)
        if name.startswith("control/"):
            self._control(request, name.removeprefix("control/"), content)
        else:
            self._receive(request, name, content)

    def _receive(self, request: BaseHTTPRequestHandler, name: str, content: bytes) -> None:
        hook = self._hook(name)
        arrival = _make_arrival(request, name, content)
        with self._guard:
            hook.forgotten += len(hook.arrived) == MAX_ARRIVALS
            response = hook.answer
            if response.times is not None and hook.served >= response.times:
                response = Answer()
            # Set this before responding, so that a test can read it as soon as the client has finished.
            if isinstance(response.status, int):
                arrival.status = response.status
            hook.arrived.append(arrival)
            self._guard.notify_all()
            hook.served += 1
            changed = hook.changed
        if not isinstance(response.status, int):
            if response.status == HANG:
                changed.wait(MAX_HANG_SECONDS)
            request.close_connection = True
            return
        wait = {} if response.retry_after is None else {"Retry-After": f"{response.retry_after:g}"}
        _reply(request, response.status, response.body, wait)

    def _control(self, request: BaseHTTPRequestHandler, name: str, content: bytes) -> None:
        try:
            payload = json.loads(content or b"{}")
            if request.command == "PUT" and name.startswith("switch/"):
                with self._switching:
                    self.switches[name.removeprefix("switch/")](str(payload["state"]))
            elif request.command == "PUT":
                self.answer(name, **payload)
            elif request.command == "POST":
                missing, last = self.wait(name, **payload)
                _reply(request, 200, {"missing": missing, "time": last})
                return
            elif request.command == "DELETE":
                self.forget(name)
            elif request.command != "GET":
                _reply(request, 405)
                return
        except (ValueError, TypeError, KeyError) as error:
            _reply(request, 400, {"error": repr(error)})
        except LabError as error:
            _reply(request, 500, {"error": str(error)})
        else:
            arrived = [arrival.as_json for arrival in self.arrived(name)]
            _reply(request, 200, {"forgotten": self._hook(name).forgotten, "arrived": arrived})


def control(base: str, method: str, name: str, body: Any = None) -> Any:
    """Send a request to the receiver's ``/control`` at `base`, and return the answer. Raises LabError on an error."""
    address = urlsplit(base)
    content = None if body is None else json.dumps(body)
    with closing(http.client.HTTPConnection(address.netloc, timeout=_CONTROL_TIMEOUT)) as connection:
        connection.request(method, f"{address.path}/{name}", content)
        response = connection.getresponse()
        result = json.loads(response.read() or b"null")
    if response.status != 200:
        raise LabError(f"{method} {base}/{name} {content or ''} answered {response.status}: {result}")
    return result


def _contains(body: Any, expected: Any) -> bool:
    """Return whether the body matches the pattern, as described in `Receiver.wait`."""
    if isinstance(expected, str) and isinstance(body, str):
        return expected in body
    if isinstance(expected, Mapping) and isinstance(body, Mapping) and _includes(body, expected):
        return True
    parts = body.values() if isinstance(body, Mapping) else body if isinstance(body, list) else ()
    return any(_contains(part, expected) for part in parts)


def _includes(whole: Any, part: Any) -> bool:
    if not isinstance(part, Mapping):
        return bool(whole == part)
    return isinstance(whole, Mapping) and all(
        key in whole and _includes(whole[key], value) for key, value in part.items()
    )


class _Server(ThreadingHTTPServer):
    daemon_threads = True
    block_on_close = False
    request_queue_size = 128

    def handle_error(self, request: Any, client_address: Any) -> None:
        """Ignore failed handshakes and closed connections."""


def _make_arrival(request: BaseHTTPRequestHandler, name: str, content: bytes) -> Arrival:
    body = None
    with suppress(ValueError):
        body = json.loads(content)
    secret = request.headers.get("Authorization", "")
    safe_headers = {
        key: value
        for key, value in request.headers.items()
        if key.lower() == "idempotency-key" or not any(hidden in key.lower() for hidden in _SECRET_HEADER_WORDS)
    }
    digest = hashlib.sha256(secret.encode()).hexdigest() if secret else ""
    return Arrival(f"/{name}", request.command, safe_headers, digest, body, len(content), time.time())


def _reply(
    request: BaseHTTPRequestHandler, status: int, body: Any = None, headers: Mapping[str, str] | None = None
) -> None:
    content = b"" if body is None else json.dumps(body).encode()
    request.send_response(status)
    for key, value in {**(headers or {}), "Content-Type": "application/json"}.items():
        request.send_header(key, value)
    request.send_header("Content-Length", str(len(content)))
    request.end_headers()
    request.wfile.write(content)
