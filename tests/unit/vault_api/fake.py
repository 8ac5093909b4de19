# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Simulate Vault nodes behind a requests session, and a clock that advances only by `sleep`."""

from __future__ import annotations

import io
import json
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from typing import Any, Union
from urllib.parse import urlsplit

import requests
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from urllib3 import HTTPResponse
from urllib3.exceptions import MaxRetryError, NewConnectionError, ReadTimeoutError

URL = "https://vault-1:8200"
OTHER = "https://vault-2:8200"
THIRD = "https://vault-3:8200"


@dataclass
class RecordedRequest:
    """A request that a simulated node received."""

    method: str
    url: str
    headers: dict[str, str]
    json: Any = None
    body: bytes | None = None
    options: dict[str, Any] = field(default_factory=dict)

    @property
    def node(self) -> str:
        parts = urlsplit(self.url)
        return f"{parts.scheme}://{parts.netloc}"

    @property
    def path(self) -> str:
        return urlsplit(self.url).path.removeprefix("/v1/")

    @property
    def token(self) -> str | None:
        return self.headers.get("X-Vault-Token")


@dataclass
class Answer:
    """The answer of a node: a status with JSON or bytes, or an exception."""

    status: int = 200
    body: Any = None
    headers: dict[str, str] = field(default_factory=dict)
    raises: BaseException | None = None


Script = Union[Answer, Callable[[RecordedRequest], Answer]]


class Stream(io.RawIOBase):
    """A chunked response body. A chunk that is an exception is raised when the reader reaches it."""

    def __init__(self, pieces: Iterable[bytes | BaseException]) -> None:
        self._pieces = list(pieces)

    def readable(self) -> bool:
        return True

    def read(self, _size: int = -1) -> bytes:
        if not self._pieces:
            return b""
        piece = self._pieces.pop(0)
        if isinstance(piece, bytes):
            return piece
        raise piece


class FakeVault:
    """Simulate the Vault servers.

    `on` adds an answer. The last answer for a request is repeated. `seen` lists the received requests.
    """

    def __init__(self) -> None:
        self.seen: list[RecordedRequest] = []
        self.sessions: list[FakeSession] = []
        self._answers: dict[tuple[str, str, str | None], list[Script]] = {}
        # A standby with no leader returns this response to a request that it must not forward.
        self.on("GET", "sys/internal/ui/mounts", errors("local node not active but active cluster node not found"), 500)

    def on(
        self,
        method: str,
        path: str,
        body: Any = None,
        status: int = 200,
        *,
        at: str | None = None,
        headers: dict[str, str] | None = None,
        raises: BaseException | None = None,
        call: Callable[[RecordedRequest], Answer] | None = None,
    ) -> FakeVault:
        """Add an answer to `method` on `path` (below /v1/), for one node or for all."""
        answer: Script = call or Answer(status, body, headers or {}, raises)
        self._answers.setdefault((method, path, at), []).append(answer)
        return self

    def clear(self, method: str, path: str, at: str | None = None) -> FakeVault:
        """Remove the answers for a path."""
        self._answers.pop((method, path, at), None)
        return self

    def session(self) -> FakeSession:
        """Replace `requests.Session()`."""
        session = FakeSession(self)
        self.sessions.append(session)
        return session

    def client(self, url: str = URL, token: str | None = None, **options: Any) -> VaultClient:
        """Return a client for one node. It does not sleep, and by default it does not retry."""
        connection = Connection(url, **{"retries": 0, **options})
        return VaultClient(connection, token, sleep=lambda _seconds: None, session=self.session())

    def sent(self, method: str, path: str) -> list[RecordedRequest]:
        """Return the received requests with this method and path."""
        return [received for received in self.seen if (received.method, received.path) == (method, path)]

    def tokens_at(self, node: str) -> set[str]:
        """Return the tokens that a node received."""
        return {received.token for received in self.seen if received.node == node and received.token}

    def answer(self, received: RecordedRequest) -> Answer:
        self.seen.append(received)
        for key in ((received.method, received.path, received.node), (received.method, received.path, None)):
            queue = self._answers.get(key)
            if queue:
                script = queue.pop(0) if len(queue) > 1 else queue[0]
                return script if isinstance(script, Answer) else script(received)
        if received.path.startswith(("sys/audit", "sys/mounts")):
            # Every backup tries to read these paths for its manifest.
            return Answer(403, errors("permission denied"))
        raise AssertionError(f"unexpected request: {received.method} {received.url}")


class FakeSession:
    """The part of requests.Session that hvac uses. If redirects are allowed, it follows them and sends the token."""

    def __init__(self, vault: FakeVault) -> None:
        self.trust_env = True
        self.verify: Any = True
        self.cert: Any = None
        self.proxies: dict[str, str] = {}
        self._vault = vault

    def get_adapter(self, url):
        return requests.adapters.HTTPAdapter()

    def request(
        self, method: str, url: str, headers: dict[str, str], allow_redirects: bool, **options: Any
    ) -> requests.Response:
        data = options.pop("data", None)
        body = data.read() if hasattr(data, "read") else data
        received = RecordedRequest(method.upper(), url, dict(headers), options.pop("json", None), body, options)
        answer = self._vault.answer(received)
        if answer.raises is not None:
            raise answer.raises
        if allow_redirects and "Location" in answer.headers:
            return self.request(method, answer.headers["Location"], headers, allow_redirects, **options)
        http_response = response(answer)
        if not options.get("stream"):
            _unused = http_response.content
        return http_response

    def close(self) -> None:
        """Do nothing."""


def response(answer: Answer) -> requests.Response:
    """Convert an answer to a response of `requests` with an unread body."""
    http_response = requests.Response()
    http_response.status_code = answer.status
    http_response.headers.update(answer.headers)
    if isinstance(answer.body, Stream):
        body: Any = answer.body
    else:
        content = answer.body if isinstance(answer.body, bytes) else b""
        body = io.BytesIO(json.dumps(answer.body).encode() if isinstance(answer.body, (dict, list)) else content)
    http_response.raw = HTTPResponse(
        body=body, status=answer.status, headers=dict(answer.headers), preload_content=False
    )
    return http_response


class Clock:
    """A clock that advances only by `sleep`."""

    def __init__(self) -> None:
        self.now = 1000.0
        self.slept: list[float] = []

    def monotonic(self) -> float:
        return self.now

    def sleep(self, seconds: float) -> None:
        self.slept.append(seconds)
        self.now += seconds


def chained(outer: BaseException, *causes: BaseException) -> BaseException:
    """Chain exceptions like `raise … from …`, outermost first."""
    for upper, lower in zip([outer, *causes], causes):
        upper.__cause__ = lower
    return outer


def refused() -> BaseException:
    """Return the exception of requests for a refused connection, as in requests 2.34 and urllib3 2.8."""
    os_error = ConnectionRefusedError(111, "Connection refused")
    cause = NewConnectionError(None, f"Failed to establish a new connection: {os_error}")  # type: ignore[arg-type]
    retry_error = MaxRetryError(None, "/v1/x", cause)  # type: ignore[arg-type]
    return chained(requests.ConnectionError(retry_error), retry_error, cause, os_error)


def silent() -> BaseException:
    """Return the exception of requests for a read timeout."""
    timeout_error = ReadTimeoutError(None, None, "Read timed out. (read timeout=30)")  # type: ignore[arg-type]
    return chained(requests.ReadTimeout(timeout_error), timeout_error, TimeoutError("timed out"))


def reset() -> BaseException:
    """Return the exception of requests for a connection reset."""
    from urllib3.exceptions import ProtocolError

    os_error = ConnectionResetError(104, "Connection reset by peer")
    protocol = ProtocolError("Connection aborted.", os_error)
    return chained(requests.ConnectionError(protocol), protocol, os_error)


def errors(*messages: str) -> dict[str, Any]:
    """Return the body of an error response of Vault."""
    return {"errors": list(messages)}


HEALTH: dict[str, Any] = {
    "initialized": True,
    "sealed": False,
    "standby": False,
    "version": "1.21.0",
    "cluster_name": "prod",
    "cluster_id": "45c5a04b-1d4e-4bd6-a2f8-d9d0a1c1ddbc",
}
SEAL = {
    "type": "shamir",
    "initialized": True,
    "sealed": False,
    "t": 3,
    "n": 5,
    "progress": 0,
    "nonce": "",
    "version": "1.21.0",
    "migration": False,
    "cluster_name": "prod",
    "cluster_id": "45c5a04b-1d4e-4bd6-a2f8-d9d0a1c1ddbc",
    "recovery_seal": False,
    "removed_from_cluster": False,
    "storage_type": "raft",
}


def node(vault: FakeVault, url: str, status: int = 200, leader: str | None = None, **seal: Any) -> None:
    """Make a node answer like Vault 1.21 with Raft storage. The health status code selects the node's state."""
    leader = leader or (url if status == 200 else URL)
    state = {"initialized": status != 501, "sealed": status in (501, 503), **seal}
    health = {**HEALTH, **state, "standby": status != 200}
    if status in (501, 503):
        del health["cluster_name"], health["cluster_id"]
    vault.clear("GET", "sys/health", url).on("GET", "sys/health", health, status, at=url)
    vault.clear("GET", "sys/seal-status", url).on("GET", "sys/seal-status", {**SEAL, **state}, at=url)
    vault.clear("GET", "sys/leader", url)
    if status in (501, 503):
        vault.on("GET", "sys/leader", errors("Vault is sealed"), 503, at=url)
    else:
        vault.on(
            "GET",
            "sys/leader",
            {
                "ha_enabled": True,
                "is_self": status == 200,
                "leader_address": leader,
                "raft_committed_index": 50,
                "raft_applied_index": 50,
            },
            at=url,
        )


def redact(vault: FakeVault, url: str, leader: str | None) -> None:
    """Make a node answer like Vault 1.21.0 with a listener that redacts addresses, versions and cluster names."""
    for path in ("sys/health", "sys/seal-status", "sys/leader"):
        answer = vault.answer(RecordedRequest("GET", f"{url}/v1/{path}", {}))
        body = {name: value for name, value in answer.body.items() if name != "cluster_name"}
        body.update({name: "" for name in ("version", "leader_address") if name in body})
        if path == "sys/health":
            body["enterprise"] = False
        vault.clear("GET", path, url).on("GET", path, body, answer.status, at=url)
    vault.clear("GET", "sys/internal/ui/mounts", url)
    if leader is not None:
        headers = {"Location": f"{leader}/v1/sys/internal/ui/mounts"}
        vault.on("GET", "sys/internal/ui/mounts", b"", 307, at=url, headers=headers)


def down(vault: FakeVault, url: str) -> None:
    """Make a node refuse connections."""
    for path in ("sys/health", "sys/seal-status", "sys/leader", "sys/init"):
        vault.clear("GET", path, url).on("GET", path, raises=refused(), at=url)
