# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A role's request goes to one server, and its result has only the status."""

import pytest
from lab.pki import Authority
from unit.modules.runner import Runner
from unit.notify.webserver import serving

OK = b"HTTP/1.1 204 OK\r\n\r\n"


@pytest.fixture
def send(capsys):
    return Runner(capsys, "services.requests.send")


def test_body_headers_and_login_are_sent_once(send):
    with serving(OK) as server:
        options = {"url": f"http://bob:a%40b@127.0.0.1:{server.port}/hook", "method": "post", "body": {"a": 1}}
        send(check=True, **options)
        assert send(**options, headers={"content-type": "text/plain"})["status"] == 204
    (request,) = server.requests
    assert request.startswith(b"POST /hook ")
    assert request.endswith(b'{"a": 1}')
    assert b"Authorization: Basic Ym9iOmFAYg==\r\n" in request
    assert request.lower().count(b"content-type") == request.count(b"text/plain") == 1


def test_redirect_fails_with_its_status_and_without_the_secret(send):
    with serving(b"HTTP/1.1 307 Moved\r\nLocation: /other\r\n\r\n") as server:
        result = send.fails(url=f"http://127.0.0.1:{server.port}/hook?key=sesame")
    assert (result["status"], len(server.requests)) == (307, 1)
    assert "sesame" not in result["msg"]


def test_unusable_input_is_named(send, tmp_path):
    assert "not a valid URL" in send.fails(url=f"file://{tmp_path}")["msg"]
    assert "none.pem: No such file" in send.fails(url="https://localhost:1", ca_cert=str(tmp_path / "none.pem"))["msg"]


def test_request_is_sent_only_to_a_trusted_server(send, tmp_path):
    authority = Authority(tmp_path)
    with serving(OK, authority.issue("webhook")) as server:
        url = f"https://127.0.0.1:{server.port}/hook?key=sesame"
        refusal = send.fails(url=url)["msg"]
        assert send(url=url, ca_cert=str(authority.ca_file))["status"] == 204
    assert "unable to get local issuer certificate" in refusal
    assert "sesame" not in refusal
    assert len(server.requests) == 1


def test_proxy_of_the_environment_is_used_unless_disabled(send, monkeypatch):
    # Nothing listens on port 1. The address is local, but unlike 127.0.0.1, it is not exempt from the proxy.
    url = "http://0.0.0.0:1/hook"
    with serving(OK) as proxy:
        monkeypatch.setenv("HTTP_PROXY", f"http://127.0.0.1:{proxy.port}")
        monkeypatch.setenv("NO_PROXY", "other.invalid")
        assert send(url=url)["status"] == 204
        assert "Connection refused" in send.fails(url=url, use_proxy=False)["msg"]
    (request,) = proxy.requests
    assert request.startswith(f"GET {url} ".encode())
