# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test HTTP deadlines, certificate verification and secret-free errors against misbehaving servers."""

from __future__ import annotations

import os
import socket
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.net import http_api, transport
from hypothesis import given
from hypothesis import strategies as st
from lab.pki import Authority
from unit.closed_port import CLOSED
from unit.notify.webserver import Server, read_request, serving

OK = b"HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nready"
SHORT_TIMEOUT, LONG_TIMEOUT = 0.5, 10.0
"""Deadlines in seconds: one for requests that should time out, and one for requests that should finish in time."""
HANG_SECONDS = 60.0
"""Seconds for which a hanging server keeps the connection open."""


@pytest.fixture(scope="module")
def authority(tmp_path_factory: pytest.TempPathFactory) -> Authority:
    return Authority(tmp_path_factory.mktemp("pki"))


@contextmanager
def assert_ends_in_time() -> Iterator[None]:
    """Check that the deadline, not the server, ended the request. A machine under load may be a few seconds late."""
    started = time.monotonic()
    yield
    assert time.monotonic() - started < HANG_SECONDS / 2


stop_servers = threading.Event()
"""Set at the end of each test to stop its server threads, which could otherwise receive signals of other tests."""


@pytest.fixture(autouse=True)
def _stop_servers() -> Iterator[None]:
    stop_servers.clear()
    yield
    stop_servers.set()


def post(url: str, ca_cert: str | None, timeout: float) -> transport.Response:
    return transport.post(url, b"x", {}, ca_cert, timeout)


GET_AND_POST = pytest.mark.parametrize("send_request", [transport.get, post])


def expect_http_error(
    url: str,
    ca_cert: str | None = None,
    timeout: float = LONG_TIMEOUT,
    send_request: Callable[[str, str | None, float], transport.Response] = transport.get,
) -> transport.HttpError:
    with assert_ends_in_time(), pytest.raises(transport.HttpError) as caught:
        send_request(url, ca_cert, timeout)
    assert "secret" not in str(caught.value)
    return caught.value


def make_url(server: Server, scheme: str = "http", host: str = "127.0.0.1") -> str:
    return f"{scheme}://{host}:{server.port}/secret/path?token=secret"


def test_get_returns_the_status() -> None:
    with serving(OK) as server:
        assert transport.get(make_url(server), None, 5) == transport.Response(200)
    head = server.requests[0].decode()
    assert head.startswith("GET /secret/path?token=secret HTTP/1.1\r\n")
    assert f"\r\nHost: 127.0.0.1:{server.port}\r\n" in head


def test_post_sends_its_body_and_headers() -> None:
    with serving(b"HTTP/1.1 429 Slow\r\nRetry-After: 7\r\nContent-Length: 0\r\n\r\n") as server:
        answer = transport.post(make_url(server), b'{"a": 1}', {"Authorization": "Bearer x"}, None, 5)
    assert (answer.status, answer.retry_after) == (429, 7.0)
    assert b"\r\nAuthorization: Bearer x\r\n" in server.requests[0]
    assert b"\r\nContent-Length: 8\r\n" in server.requests[0]
    assert server.requests[0].endswith(b'\r\n\r\n{"a": 1}')


def test_tls_works_with_a_certificate_of_the_configured_ca(authority: Authority) -> None:
    with serving(OK, authority.issue("good")) as server:
        assert transport.get(make_url(server, "https"), str(authority.ca_file), 5).status == 200
        assert transport.get(make_url(server, "https", "localhost"), str(authority.ca_file), 5).status == 200


def test_invalid_certificates_are_rejected(authority: Authority, tmp_path: Path) -> None:
    ca_file = str(authority.ca_file)
    with serving(OK, authority.issue("good")) as server:
        error = expect_http_error(make_url(server, "https"), None)
        assert (error.kind, error.certificate, error.expired) == ("tls", True, False)
        assert expect_http_error(make_url(server, "https"), str(Authority(tmp_path / "other").ca_file)).certificate
    with serving(OK, authority.issue("elsewhere", ["vault.example"])) as server:
        error = expect_http_error(make_url(server, "https"), ca_file)
        assert (error.kind, error.certificate, error.expired) == ("tls", True, False)
    with serving(OK, authority.issue("old", expired=True)) as server:
        error = expect_http_error(make_url(server, "https"), ca_file)
        assert (error.kind, error.certificate, error.expired) == ("tls", True, True)
        assert str(error) == (f"The certificate of 127.0.0.1:{server.port} is invalid: certificate has expired.")


def test_environment_is_ignored(authority: Authority, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("SSL_CERT_FILE", str(authority.ca_file))
    monkeypatch.setenv("SSLKEYLOGFILE", str(tmp_path / "keys"))
    for name in ("http_proxy", "https_proxy", "HTTPS_PROXY", "ALL_PROXY"):
        monkeypatch.setenv(name, f"http://{CLOSED}")
    with serving(OK, authority.issue("good")) as server:
        assert expect_http_error(make_url(server, "https"), None).certificate
        assert transport.get(make_url(server, "https"), str(authority.ca_file), 5).status == 200
    assert not (tmp_path / "keys").exists()


def test_tls_before_1_2_is_rejected(authority: Authority) -> None:
    context = transport._create_tls_context(str(authority.ca_file))
    assert context.minimum_version.name == "TLSv1_2"
    assert context.check_hostname
    assert context.verify_mode.name == "CERT_REQUIRED"


@pytest.mark.parametrize(
    "content", [b"", b"no certificate", b"-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"]
)
def test_invalid_ca_file_is_a_local_error(tmp_path: Path, content: bytes) -> None:
    ca_file = tmp_path / "ca.pem"
    ca_file.write_bytes(content)
    error = expect_http_error(f"https://{CLOSED}/", str(ca_file))
    assert error.kind == "ca"
    assert str(ca_file) in str(error)


def test_missing_ca_file_or_fifo_is_a_local_error(tmp_path: Path) -> None:
    import os

    os.mkfifo(tmp_path / "fifo")
    assert expect_http_error(f"https://{CLOSED}/", str(tmp_path / "none")).kind == "ca"
    assert expect_http_error(f"https://{CLOSED}/", str(tmp_path / "fifo")).kind == "ca"


def test_redirect_is_not_followed() -> None:
    with serving(
        f"HTTP/1.1 307 Over there\r\nLocation: http://{CLOSED}/\r\nContent-Length: 0\r\n\r\n".encode()
    ) as server:
        assert transport.get(make_url(server), None, 5).status == 307
    assert len(server.requests) == 1


def test_port_without_a_listener_refuses_the_connection() -> None:
    with socket.socket() as sock:
        sock.bind(("127.0.0.1", 0))
        error = expect_http_error(f"http://127.0.0.1:{sock.getsockname()[1]}/secret")
    assert error.kind == "refused"
    assert "Connection refused" in str(error)


def never_respond(_sock: socket.socket) -> None:
    stop_servers.wait(HANG_SECONDS)


def make_trickle_handler(piece: bytes, head: bytes = b"") -> object:
    def handle(sock: socket.socket) -> None:
        read_request(sock)
        sock.sendall(head)
        while not stop_servers.wait(0.02):
            sock.sendall(piece)

    return handle


@pytest.mark.parametrize(
    "treatment",
    [
        pytest.param(never_respond, id="says nothing"),
        pytest.param(make_trickle_handler(b"x"), id="drips its status line"),
        pytest.param(make_trickle_handler(b"HTTP/1.1 100 Continue\r\n\r\n"), id="goes on and on with 100 Continue"),
    ],
)
@GET_AND_POST
@pytest.mark.slow
def test_unresponsive_server_does_not_block_beyond_the_deadline(treatment: Any, send_request: Any) -> None:
    with serving(treatment) as server:
        assert expect_http_error(make_url(server), timeout=SHORT_TIMEOUT, send_request=send_request).kind in (
            "timeout",
            "protocol",
        )


@pytest.mark.slow
@GET_AND_POST
def test_endless_headers_fail_a_request(send_request: Any) -> None:
    handler: Any = make_trickle_handler(b"X-Header: 1\r\n", b"HTTP/1.1 200 OK\r\n")
    with serving(handler) as server:
        assert expect_http_error(make_url(server), timeout=SHORT_TIMEOUT, send_request=send_request).kind in (
            "timeout",
            "protocol",
        )


@pytest.mark.slow
def test_server_that_hangs_in_the_handshake_does_not_block() -> None:
    with serving(never_respond) as server:
        error = expect_http_error(make_url(server, "https"), timeout=SHORT_TIMEOUT)
    assert error.kind == "timeout"


@pytest.mark.slow
def test_server_that_does_not_read_the_request_does_not_block() -> None:
    with serving(never_respond) as server, assert_ends_in_time(), pytest.raises(transport.HttpError) as caught:
        transport.post(make_url(server), b"x" * (16 << 20), {}, None, SHORT_TIMEOUT)
    assert caught.value.kind == "timeout"


@pytest.mark.parametrize(
    "head",
    [
        b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n",
        b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n",
        b"HTTP/1.1 200 OK\r\n\r\n",
        b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n-5\r\n",
        b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n",
    ],
)
@GET_AND_POST
@pytest.mark.slow
def test_response_with_an_endless_body_is_valid(head: bytes, send_request: Any) -> None:
    def handle(sock: socket.socket) -> None:
        read_request(sock)
        sock.sendall(head)
        stop_servers.wait(HANG_SECONDS)

    with serving(handle) as server, assert_ends_in_time():
        assert send_request(make_url(server), None, 4 * SHORT_TIMEOUT).status == 200


def test_body_is_read_up_to_a_limit() -> None:
    sent_sizes = []

    def handle(sock: socket.socket) -> None:
        read_request(sock)
        sock.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 9999999999\r\n\r\n")
        while True:
            sent_sizes.append(sock.send(b"x" * 65536))

    with serving(handle) as server:
        assert post(make_url(server), None, 5).body == b"x" * transport.MAX_BODY
    assert sum(sent_sizes) < 16 << 20


@pytest.mark.parametrize(
    "garbage",
    [b"", b"\0\xff\r\n\r\n", b"HTTP/1.1 abc\r\n\r\n", b"HTTP/1.1 2000 OK\r\n\r\n", b"x" * 100_000],
)
@GET_AND_POST
def test_error_for_an_invalid_response_omits_its_content(garbage: bytes, send_request: Any) -> None:
    with serving(garbage) as server:
        error = expect_http_error(make_url(server), send_request=send_request)
    assert error.kind == "protocol"
    assert len(str(error)) < 200
    assert str(error).isprintable()


def test_early_refusal_is_received_although_the_request_was_not_read_completely() -> None:
    def handle(sock: socket.socket) -> None:
        sock.recv(1000)
        sock.sendall(b"HTTP/1.1 413 Too large\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
        sock.shutdown(socket.SHUT_WR)
        time.sleep(0.2)
        while sock.recv(1 << 20):
            pass

    with serving(handle) as server:
        assert transport.post(make_url(server), b"x" * 200_000, {}, None, 5).status == 413


@pytest.mark.slow
def test_name_server_that_hangs_does_not_block(monkeypatch: pytest.MonkeyPatch) -> None:
    real_getaddrinfo, unblock = socket.getaddrinfo, threading.Event()

    def look_up(host: str, *arguments: object, **options: object) -> object:
        if options.get("flags"):
            return real_getaddrinfo(host, *arguments, **options)  # type: ignore[arg-type]
        unblock.wait(HANG_SECONDS)
        raise OSError

    monkeypatch.setattr(socket, "getaddrinfo", look_up)
    error = expect_http_error("https://vault.example:8200/secret", timeout=SHORT_TIMEOUT)
    unblock.set()
    assert error.kind == "dns"
    assert "vault.example:8200" in str(error)


def test_unknown_host_name_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    def look_up(*_arguments: object, **_options: object) -> object:
        raise socket.gaierror(socket.EAI_NONAME, "Name or service not known")

    monkeypatch.setattr(socket, "getaddrinfo", look_up)
    error = expect_http_error("http://nowhere.example/secret")
    assert (error.kind, str(error)) == (
        "dns",
        "Cannot resolve the name of nowhere.example:80: Name or service not known.",
    )
    monkeypatch.undo()
    assert expect_http_error(f"http://{'a' * 200}/").kind == "dns"


def test_next_address_is_tried_if_one_does_not_respond(monkeypatch: pytest.MonkeyPatch) -> None:
    with serving(OK) as server, socket.socket() as closed_port:
        closed_port.bind(("127.0.0.1", 0))
        addresses = [
            (socket.AF_INET, socket.SOCK_STREAM, 6, "", ("127.0.0.1", port))
            for port in (closed_port.getsockname()[1], server.port)
        ]
        monkeypatch.setattr(socket, "getaddrinfo", lambda *_arguments, **_options: addresses)
        assert transport.get(make_url(server, host="two.example"), None, 5).status == 200


def post_via_proxy(server: Server, authority: Authority, proxy_url: str) -> transport.Response:
    return transport.post(make_url(server, "https"), b"x", {}, str(authority.ca_file), 2, proxy=proxy_url)


def test_proxy_gets_connect_and_sees_nothing_of_the_request(authority: Authority) -> None:
    proxy_requests = []

    def proxy(sock: socket.socket) -> None:
        head = read_request(sock)
        proxy_requests.append(head)
        target = head.split()[1].decode().rsplit(":", 1)
        with socket.create_connection((target[0], int(target[1]))) as upstream:
            sock.sendall(b"HTTP/1.1 200 Connection established\r\n\r\n")
            pipe = threading.Thread(target=copy, args=(upstream, sock), daemon=True)
            pipe.start()
            copy(sock, upstream)
            pipe.join(2)

    with serving(OK, authority.issue("good")) as server, serving(proxy) as proxy_server:
        assert post_via_proxy(server, authority, f"http://127.0.0.1:{proxy_server.port}").status == 200
    assert proxy_requests[0].startswith(f"CONNECT 127.0.0.1:{server.port} HTTP/1.1\r\n".encode())
    assert b"secret" not in proxy_requests[0]


def test_api_request_uses_the_proxy_of_the_environment_on_demand(
    authority: Authority, monkeypatch: pytest.MonkeyPatch
) -> None:
    heads = []

    def refuse(sock: socket.socket) -> None:
        heads.append(read_request(sock))
        sock.sendall(b"HTTP/1.1 403 No\r\n\r\n")

    context = transport._create_tls_context(str(authority.ca_file))
    with serving(OK, authority.issue("good")) as server, serving(refuse) as proxy:
        url = make_url(server, "https")
        monkeypatch.setenv("HTTPS_PROXY", f"http://bob:a%40b@127.0.0.1:{proxy.port}/")
        monkeypatch.setenv("NO_PROXY", "other.invalid")
        with pytest.raises(transport.HttpError, match="403"):
            http_api.request("GET", "https://logs.invalid", 5, 9, context=context, use_proxy=True)
        assert http_api.request("GET", url, 5, 9, context=context, use_proxy=True).body == b"ready"
    (head,) = heads
    assert b"\r\nProxy-Authorization: Basic Ym9iOmFAYg==\r\n" in head


@pytest.mark.parametrize(
    ("host", "use_proxy", "expected"),
    [("10.1.2.3", True, None), ("127.0.0.1", True, None), ("192.0.2.1", True, "upper"), ("192.0.2.1", False, None)],
)
def test_api_request_chooses_its_proxy_as_the_vault_client_does(host, use_proxy, expected, monkeypatch) -> None:
    """The exchange is simulated, so nothing is sent."""
    monkeypatch.setattr(os, "environ", {"HTTPS_PROXY": "upper", "https_proxy": "lower", "no_proxy": "10.0.0.0/8"})
    monkeypatch.setattr(http_api, "exchange", lambda _peer, _send, _context, _deadline, proxy, **_options: proxy)
    proxy = http_api.request("GET", f"https://{host}:9200", 5, 9, use_proxy=use_proxy)
    assert (proxy and proxy.url.host) == expected


@pytest.mark.parametrize(("path", "token"), [("/secret x", "a"), ("/", "secret\n")])
def test_invalid_api_request_is_refused_without_its_secret(path: str, token: str) -> None:
    with serving(OK) as server, pytest.raises(transport.HttpError) as caught:
        http_api.request("GET", f"http://127.0.0.1:{server.port}{path}", 5, 9, headers={"Authorization": token})
    assert caught.value.kind == "request"
    assert "secret" not in caught.value.reason


def copy(source: socket.socket, sink: socket.socket) -> None:
    try:
        while part := source.recv(65536):
            sink.sendall(part)
    except OSError:
        pass


def test_error_names_the_proxy_that_refused(authority: Authority) -> None:
    with serving(OK, authority.issue("good")) as server:
        with serving(b"HTTP/1.1 403 No\r\n\r\n") as proxy_server, pytest.raises(transport.HttpError) as caught:
            post_via_proxy(server, authority, f"http://127.0.0.1:{proxy_server.port}")
        assert str(caught.value) == (
            f"The proxy 127.0.0.1:{proxy_server.port} returned HTTP 403 for CONNECT 127.0.0.1:{server.port}."
        )
        with serving(b"") as proxy_server, pytest.raises(transport.HttpError, match="did not answer CONNECT"):
            post_via_proxy(server, authority, f"http://127.0.0.1:{proxy_server.port}")


@pytest.mark.parametrize(
    ("value", "seconds"),
    [
        ("12", 12.0),
        ("0", 0.0),
        ("Wed, 21 Oct 2015 07:28:00 GMT", 0.0),
        ("soon", None),
        ("-1", None),
        ("9" * 5000, None),
        ("", None),
        ("²", None),
    ],
)
def test_retry_after_header_is_a_number_or_a_date(value: str, seconds: float | None) -> None:
    assert transport._parse_retry_after(value) == seconds


@pytest.mark.parametrize(
    "url",
    [
        "", "ftp://x/", "https://", "https://user:secret@host/", "https://host/secret path",
        "https://host/secret#x", "https://host:0/", "https://host:65536/", "https://hö/secret", "https://host/\x00",
        "https://host:8\n/a",
        "https://host/a\r\nX: secret", "//host/", "https://[::1/", "https://host\r\n/", "https://a/\x7f",
    ],
)  # fmt: skip
def test_invalid_url_is_rejected_without_being_shown(url: str) -> None:
    with pytest.raises(ConfigError, match=r"my\.url") as caught:
        transport.parse_url(url, "my.url")
    assert "secret" not in str(caught.value)


@pytest.mark.parametrize(
    ("url", "parts"),
    [
        ("https://host", ("https", "host", 443, "/")),
        ("http://host?a=b", ("http", "host", 80, "/?a=b")),
        ("https://[::1]:8200/v1/", ("https", "::1", 8200, "/v1/")),
        ("https://10.0.0.1:1/services/T0/B0/x!\"%20'", ("https", "10.0.0.1", 1, "/services/T0/B0/x!\"%20'")),
    ],
)
def test_url_is_split_into_its_parts(url: str, parts: tuple[object, ...]) -> None:
    assert tuple(transport.parse_url(url, "x")) == parts


def test_messages_omit_the_url_path() -> None:
    url = transport.parse_url("https://[::1]:1/secret", "x")
    assert repr(url) == "<Url https://[::1]:1>"


@given(st.text(max_size=40))
def test_accepted_url_cannot_contain_a_line_break(path: str) -> None:
    try:
        url = transport.parse_url(f"https://host/{path}", "x")
    except ConfigError:
        return
    assert url.target.isascii()
    assert url.target.isprintable()
    assert " " not in url.target
