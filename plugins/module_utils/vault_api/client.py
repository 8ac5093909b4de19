# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""HTTP client for Vault: hvac's API with a transport that never sends a token to the wrong server.

hvac provides Vault's API. This transport adds safeguards for use during an incident:

- The operator's CA certificate overrides the environment.
- It does not follow redirects, because hvac would send the token along.
- It percent-encodes every path. Callers pass names as they are, and a query as ``params``.
- Connecting and reading have separate timeouts.
- It retries only requests that are safe to repeat.
- Each type of error has its own advice for the operator.
"""

from __future__ import annotations

import os
import time
import zlib
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import partial
from typing import Any, Optional
from urllib.parse import quote, unquote

from ..base.errors import (
    VaultAuthError,
    VaultConfigError,
    VaultError,
    VaultRateLimitError,
    VaultSealedError,
    VaultUnreachableError,
)
from ..base.untrusted import DataError, get_http_response, limit_response, restrict_session
from ..base.waiting import attempts
from ..net.deadline import convert_parser_errors, finish_in_time, require_progress
from ..net.tls import adapt_session, prepare_client_file
from .connection import Connection
from .environment import find_proxy_variable
from .failures import (
    add_environment,
    check_raft,
    describe_proxy,
    from_exception,
    from_response,
    is_redirect_to_itself,
    is_transient,
    may_lack_raft,
    send_with_backoff,
)
from .products import ROOT_NAMESPACE_PATH
from .responses import check_leader_address, get_size_limit, invalid_response_error, parse_body
from .route import Route

CHUNK = 256 * 1024
"""Maximum number of bytes to read from the socket at a time."""


try:
    import requests
    from hvac import Client as HvacClient
    from hvac.adapters import JSONAdapter, RawAdapter
except ImportError as error:
    HVAC_IMPORT_ERROR: Optional[ImportError] = error
    JSONAdapter = RawAdapter = object
else:
    HVAC_IMPORT_ERROR = None

SAFE_METHODS = frozenset({"GET", "HEAD", "LIST"})
BALANCER_TRIES = 30
"""Requests to send to a load balancer until one reaches the active node. A standby processes none of them."""
UPLOAD_STALL_TIMEOUT = 60.0
"""Timeout in seconds for a stalled upload. urllib3 applies the connection timeout while it sends a body."""


def decode_chunks(chunks: Iterable[bytes], encoding: str, context: str) -> Iterator[bytes]:
    """Yield the decoded body, in chunks of at most CHUNK bytes.

    Args:
        chunks: the body as it arrives.
        encoding: Content-Encoding of the response. Vault itself sends none (tested with 1.21.0 and OpenBao 2.6.2).
        context: request and address, for messages.

    Raises:
        VaultConfigError: the encoding is unknown.
        VaultUnreachableError: the body is damaged or ends early.
    """
    encoding = encoding.strip().lower()
    if encoding == "identity":
        yield from chunks
        return
    prefix = f"{context}: the response has the Content-Encoding {encoding}"
    advice = "Vault does not encode responses. Configure the proxy or load balancer to leave them unchanged."
    if encoding not in ("gzip", "x-gzip", "deflate"):
        raise VaultConfigError(f"{prefix}, which cannot be decoded here. {advice}")
    # Adding 32 makes zlib detect the format from the header: gzip, or zlib (which HTTP calls deflate).
    decoder = zlib.decompressobj(zlib.MAX_WBITS | 32)
    try:
        for chunk in chunks:
            data = chunk
            while data and not decoder.eof:
                yield decoder.decompress(data, CHUNK)
                data = decoder.unconsumed_tail
        yield decoder.flush()
    except zlib.error as error:
        raise VaultUnreachableError(f"{prefix} and is damaged ({error}). {advice}") from error
    if not decoder.eof:
        raise VaultUnreachableError(f"{prefix} and ended early. Run this again. {advice}")


def encode_path(path: str) -> str:
    """Return a path as it appears in a URL. Raises VaultConfigError if no URL can express the path."""
    # Parts of a path can come from a server, a snapshot or a manifest, and must not select another endpoint.
    reason = "it has the segment '.' or '..'"
    if not {".", ".."} & set(path.split("/")):
        try:
            return quote(path)
        except UnicodeEncodeError:
            reason = "it is not UTF-8 text"
    raise VaultConfigError(
        f"{path.removeprefix('/v1/')!r:.200} is not a valid path: {reason}. The request was not sent."
    )


def check_token(token: Optional[str]) -> None:
    """Raise VaultConfigError if the text cannot be a Vault token."""
    if token and not (token.isascii() and token.isprintable() and " " not in token):
        raise VaultConfigError(
            "The token contains a space, a line break or another character that is not valid in a Vault token."
        )


class _Transport(JSONAdapter):  # type: ignore[misc]
    """hvac's adapter with custom rules for retries, redirects and errors.

    Attributes:
        proxy: description of the proxy, for messages. Empty if no proxy is used.
        endpoint: the address of the server and the proxy, for messages.
        route: the way to the server.
    """

    def __init__(self, connection: Connection, sleep: Callable[[float], None], session: Any = None) -> None:
        if session is None:
            session = requests.Session()
        # If trust_env were enabled, REQUESTS_CA_BUNDLE and .netrc would override the operator's settings.
        session.trust_env = False
        restrict_session(session)
        session.verify = connection.verify
        pair = connection.client_cert
        session.cert = pair and (prepare_client_file(pair[0]), prepare_client_file(pair[1], is_key=True))
        adapt_session(session, connection.further_trust)
        self.route = Route(connection)
        self.route.configure(session)
        proxies = connection.proxies if self.route.is_direct else {}
        variable = find_proxy_variable(os.environ, connection.url) if proxies is None else ""
        session.proxies = dict.fromkeys(("http", "https"), os.environ[variable]) if variable else dict(proxies or {})
        super().__init__(
            base_uri=connection.url,
            token=None,
            timeout=(connection.connect_timeout, connection.timeout),
            allow_redirects=False,
            session=session,
            verify=connection.verify,
        )
        self.proxy = describe_proxy(connection.url, session.proxies, variable)
        self.endpoint = connection.url + self.proxy
        self._namespace = connection.namespace
        self._retries = connection.retries
        self._waits_for_quota = connection.waits_for_quota or connection.retries > 0
        self._sleep = sleep

    def send(self, method: str, url: str, *, raise_exception: bool = True, **kwargs: Any) -> requests.Response:
        """Send a request, with retries if they are safe. Return the response.

        `url` is a path that is not encoded.
        Raises VaultError. If raise_exception is False, the error is raised only when there is no response.
        """
        method, target = method.upper(), encode_path(url)
        url = url if url.isprintable() else target  # messages must not contain control characters
        if self._namespace and not ROOT_NAMESPACE_PATH.match(url):
            kwargs["headers"] = {**(kwargs.get("headers") or {}), "X-Vault-Namespace": self._namespace}
        hooks = limit_response(get_size_limit(url))
        send = partial(RawAdapter.request, self, method, target, raise_exception=False, hooks=hooks, **kwargs)
        timeout = kwargs.get("timeout", self._kwargs["timeout"])
        # Limit the total time of every request except an upload, whose duration depends on the size of the file.
        if is_upload := hasattr(kwargs.get("data"), "read"):
            send = partial(convert_parser_errors, send)
        else:
            send = partial(finish_in_time, send, max(timeout) if isinstance(timeout, tuple) else timeout)
        if method in SAFE_METHODS and raise_exception:
            send = partial(self._send_to_active_node, send)
        if self._waits_for_quota:
            send = partial(send_with_backoff, send, self._sleep, kwargs.get("data"))
        attempt = 0
        while True:
            attempt += 1
            retries_left = self._retries - attempt + 1
            try:
                response: requests.Response = send()
                if response.status_code >= 300:
                    _unused = response.content  # read it here, so that a lost connection is not reported as a bug
            except DataError as caught:
                raise invalid_response_error(method, url, self.endpoint, caught) from caught
            except (requests.RequestException, OSError, ValueError) as caught:
                error, never_sent = from_exception(caught, method, self.endpoint, url, timeout, bool(self.proxy))
                add_environment(error, self._kwargs["verify"])
                repeatable = isinstance(error, VaultUnreachableError) and is_transient(caught)
                if retries_left <= 0 or not repeatable or not (never_sent or method in SAFE_METHODS):
                    raise self.route.explain(error) from caught
            else:
                if response.status_code < 300 or not raise_exception:
                    return response
                error = from_response(response, method, self.endpoint, url)
                add_environment(error, status=response.status_code)
                if may_lack_raft(error, url):
                    check_raft(f"use {url.removeprefix('/v1/')}", self.base_uri, self._read_storage_type())
                # 429 and 502-504: the node is overloaded, or an election is in progress.
                repeatable = method in SAFE_METHODS and response.status_code in (429, 502, 503, 504)
                # 412: the node lags behind and has not processed the request, so a write can be repeated too.
                repeatable = repeatable or (response.status_code == 412 and not is_upload)
                if retries_left <= 0 or not repeatable or isinstance(error, (VaultSealedError, VaultRateLimitError)):
                    raise error
            self._sleep(min(0.2 * 2**attempt, 5.0))

    def _send_to_active_node(self, send: Callable[[], requests.Response]) -> requests.Response:
        """Repeat a request while a load balancer passes it to a standby that redirects to the load balancer."""
        for _attempt in range(BALANCER_TRIES - 1):
            response = send()
            if not is_redirect_to_itself(response, self.base_uri):
                return response
            # A TCP load balancer chooses another node only for a new connection.
            response.close()
            self.session.close()
        return send()

    def _read_storage_type(self) -> Optional[str]:
        with suppress(VaultError):
            status = self.request("GET", "/v1/sys/seal-status")
            return status.get("storage_type") if isinstance(status, dict) else None
        return None

    def request(
        self,
        method: str,
        url: str,
        headers: Optional[dict[str, str]] = None,
        raise_exception: bool = True,
        **kwargs: Any,
    ) -> Any:
        """Return the JSON of a response with status 200, otherwise the response. hvac calls this."""
        url = unquote(url)  # hvac has encoded the path, and `send` encodes it again
        response = self.send(method, url, headers=headers, raise_exception=raise_exception, **kwargs)
        body = parse_body(response.content, method, url, self.endpoint) if response.status_code == 200 else None
        return response if body is None else body

    def get_login_token(self, response: Any) -> str:
        """Return the token from the response of a login. hvac calls this. Raises VaultAuthError."""
        auth = response.get("auth") if isinstance(response, dict) else None
        token = (auth or {}).get("client_token")
        if not token:
            raise VaultAuthError(
                f"The login at {self.base_uri} returned no token. If the auth method requires multi-factor "
                "authentication, use a different auth method. Otherwise check that the address points to Vault."
            )
        return str(token)


class VaultClient:
    """Client that sends requests to one Vault node with one token.

    Attributes:
        connection: connection options of the node.
        hvac: hvac's client with this transport, for its API classes.
    """

    def __init__(
        self,
        connection: Connection,
        token: Optional[str] = None,
        sleep: Callable[[float], None] = time.sleep,
        session: Any = None,
    ) -> None:
        self.connection = connection
        self._sleep = sleep
        self._transport = _Transport(connection, sleep, session)
        self.hvac = HvacClient(url=connection.url, token="", adapter=lambda **_ignored: self._transport)
        self.token = token
        self.owns_token = False
        """True if this client has created the token with a login, and so must revoke it."""

    @property
    def token(self) -> Optional[str]:
        """The token that is sent with each request. None before the login."""
        return self._transport.token or None

    @token.setter
    def token(self, value: Optional[str]) -> None:
        # Validate the token here. Otherwise `requests` would reject the header with an error that contains the token.
        check_token(value)
        self._transport.token = value

    @property
    def uses_proxy(self) -> bool:
        """Whether the requests go through an HTTP proxy."""
        return bool(self._transport.proxy)

    def for_node(self, url: str) -> VaultClient:
        """Return a client with the same token for another node of the cluster."""
        return VaultClient(replace(self.connection, url=url), self.token, self._sleep)

    def request(self, method: str, path: str, *, exact: bool = False, **kwargs: Any) -> dict[str, Any]:
        """Send a request to ``/v1/<path>``. Do not encode `path`, and pass a query as ``params``.

        Return the JSON object of the response, or an empty dict if there is no body. Raises VaultError.
        With `exact`, its decimals keep their digits: see `load_json`.
        """
        response = self._transport.send(method, f"/v1/{path}", **kwargs)
        content = response.content
        body = parse_body(content, method, path, self._transport.endpoint, exact=exact) if content else {}
        if body is None:
            raise VaultUnreachableError(
                f"{method} {path} at {self._transport.endpoint} returned HTTP {response.status_code} without a Vault "
                "JSON body. Check that the address points to a Vault server, not to a proxy or load balancer."
            )
        return body

    def status(self, path: str) -> tuple[int, dict[str, Any]]:
        """Return the HTTP status and the JSON object of a path such as ``sys/health``. Only HTTP 400 is an error."""
        response = self._transport.send("GET", f"/v1/{path}", raise_exception=False)
        if response.status_code == 400:
            # Go's HTTP server returns this for a plain HTTP request on a TLS port.
            raise from_response(response, "GET", self._transport.endpoint, path)
        return response.status_code, parse_body(response.content, "GET", path, self._transport.endpoint) or {}

    def read_health_anew(self) -> tuple[int, dict[str, Any], Mapping[str, str]]:
        """Return the status, the JSON object and the headers of sys/health on a new connection. Raises VaultError."""
        self._transport.session.close()
        response = self._transport.send("GET", "/v1/sys/health", raise_exception=False)
        body = parse_body(response.content, "GET", "sys/health", self._transport.endpoint)
        return response.status_code, body or {}, response.headers

    def get_optional(self, path: str) -> Optional[dict[str, Any]]:
        """Return the response, or None if the server version, token or state does not allow the request."""
        try:
            return self.request("GET", path)
        except VaultUnreachableError:
            raise
        except VaultError:
            return None

    def leader_address(self) -> str:
        """Return the API address of the active node, as the cluster advertises it or as this client can reach it.

        Raises VaultUnreachableError if there is no leader, VaultConfigError if its address is not safe to use.
        """
        leader = self.request("GET", "sys/leader")
        if leader.get("is_self") or leader.get("ha_enabled") is False:
            return self.connection.url
        address = str(leader.get("leader_address") or "") or self.leader_from_redirect()
        if not address:
            raise VaultUnreachableError(
                f"{self.connection.url} reports no leader. Wait for an election. "
                "If this persists, check how many nodes are running, and read their logs."
            )
        # In Kubernetes, the advertised address is the IP address of a pod, which is only valid inside the cluster.
        for url in self._transport.route.list_nodes():
            with suppress(VaultUnreachableError):
                other = VaultClient(replace(self.connection, url=url).for_polling()).request("GET", "sys/leader")
                if other.get("is_self") and other.get("leader_address") == leader.get("leader_address"):
                    # The token must not leave TLS.
                    return check_leader_address(self.connection.url, url)
        if self.connection.kubernetes:
            raise VaultUnreachableError(
                f"{self.connection.url} reports the leader {address}, but no pod of the StatefulSet confirms that it "
                "is the leader. An election may be in progress. If this persists, read the logs of the pods."
            )
        return check_leader_address(self.connection.url, address)

    def leader_from_redirect(self) -> str:
        """Return the API address to which a standby redirects a request. Empty if there is no redirect.

        A listener with ``redact_addresses`` returns an empty ``leader_address`` in ``sys/leader`` even if there is a
        leader. The redirect still contains the address (Vault 1.21.0). This function reads the address but does not
        follow the redirect.

        Raises:
            VaultUnreachableError: the node does not respond.
        """
        path = "/v1/sys/internal/ui/mounts"
        headers = {"X-Vault-No-Request-Forwarding": "true"}
        response = self._transport.send("GET", path, raise_exception=False, headers=headers)
        location = str(response.headers.get("Location") or "") if response.status_code == 307 else ""
        return location.rpartition(path)[0]

    def for_leader(self) -> VaultClient:
        """Return a client with the same token for the active node. Raises the same errors as `leader_address`."""
        address = self.leader_address()
        return self if address.rstrip("/") == self.connection.url.rstrip("/") else self.for_node(address)

    def for_listed_leader(self, urls: Sequence[str], timeout: float) -> VaultClient:
        """Return a client for the active one of these nodes. Raises VaultUnreachableError after `timeout` seconds."""
        for _attempt in attempts(timeout, 0.5):
            for node in map(self.for_node, urls):
                with suppress(VaultUnreachableError):
                    if node.status("sys/health")[0] == 200:
                        return node
        raise VaultUnreachableError(
            f"None of {', '.join(urls)} is the leader of its cluster. Nothing was changed. List all nodes of "
            "the cluster. If they are all listed, read their logs."
        )

    @contextmanager
    def download(self, path: str, first_byte_timeout: float) -> Iterator[Iterator[bytes]]:
        """Stream the body of a response in chunks of at most CHUNK bytes.

        Args:
            path: path below ``/v1/``.
            first_byte_timeout: seconds to wait for the first byte and for each later read.

        Raises:
            VaultError: the request failed. VaultUnreachableError: the stream was interrupted.
        """
        timeout = (self.connection.connect_timeout, first_byte_timeout)
        # A snapshot is already compressed. If a proxy compressed it again, its checksum would change.
        headers = {"Accept-Encoding": "identity"}
        response = self._transport.send("GET", f"/v1/{path}", headers=headers, stream=True, timeout=timeout)
        try:
            require_progress(get_http_response(response.raw), first_byte_timeout)
            context = f"GET {path} at {self._transport.endpoint}"
            encoding = str(response.headers.get("Content-Encoding") or "identity")
            yield decode_chunks(self._chunks(response, path, timeout), encoding, context)
        finally:
            response.close()

    def _chunks(self, response: requests.Response, path: str, timeout: tuple[float, float]) -> Iterator[bytes]:
        try:
            while True:
                chunk = response.raw.read(CHUNK, decode_content=False)
                if not chunk:
                    return
                yield chunk
        except Exception as caught:
            if isinstance(caught, (OSError, requests.RequestException)) or "urllib3" in type(caught).__module__:
                raise from_exception(caught, "GET", self._transport.endpoint, path, timeout)[0] from caught
            raise

    def upload(self, path: str, body: Any, timeout: float) -> None:
        """Upload a file with a POST request. The request is repeated only if a rate limit rejected it.

        Args:
            path: path below ``/v1/``.
            body: open binary file. Its size is the Content-Length.
            timeout: seconds to wait for the response after the upload.
        """
        self.request("POST", path, data=body, timeout=(UPLOAD_STALL_TIMEOUT, timeout))

    def logout(self) -> None:
        """Revoke the token if this client created it with a login. Errors are ignored: the token expires anyway."""
        if self.owns_token and self.token:
            with suppress(VaultError):
                self.request("POST", "auth/token/revoke-self")
            self.token, self.owns_token = None, False
