# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the step-ca client with simulated responses. No error message may contain the token or the password."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CaError
from ansible_collections.custodes.security_dr.plugins.module_utils.net.transport import HttpError, Response
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.certificates import create_csr
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.jose import base64url_decode
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.step_ca import StepCa
from lab.pki import Authority
from lab.step_ca import provisioner_key
from unit.closed_port import CLOSED
from unit.notify.webserver import serving

URL = "https://ca.example.com"
PUBLIC_JWK, ENCRYPTED_KEY = provisioner_key("open sesame")
DRILL_PROVISIONER = {"type": "JWK", "name": "drill", "key": PUBLIC_JWK, "encryptedKey": ENCRYPTED_KEY}


class Server:
    """Simulated transport that selects its response by path."""

    def __init__(self, **responses: Any) -> None:
        self.responses = {"health": {"status": "ok"}, **responses}
        self.calls: list[tuple[str, str, Any]] = []

    def __call__(self, method: str, url: str, _timeout: float, _limit: int, *content: Any, **_options: Any) -> Response:
        path = url.removeprefix(f"{URL}/")
        self.calls.append((method, path, content[0] and json.loads(content[0])))
        response = self.responses.get(path, (404, {"status": 404, "message": "Not Found"}))
        if isinstance(response, Exception):
            raise response
        status, body = response if isinstance(response, tuple) else (200, response)
        return Response(status, b"no JSON" if body is None else json.dumps(body).encode())


def make_client(server: Server) -> StepCa:
    return StepCa(f"{URL}/", send=server, clock=lambda: 1000.0)


def make_provisioner_page(*entries: Any, cursor: str = "") -> dict[str, Any]:
    return {"provisioners": list(entries), "nextCursor": cursor}


def test_a_login_in_the_url_is_sent() -> None:
    headers = {}

    def send(*arguments, **_options):
        headers.update(arguments[5])
        return Response(200, b'{"status": "ok"}')

    StepCa("https://al%40ice:secret@ca", send=send).check_health()
    assert headers == {"Authorization": "Basic YWxAaWNlOnNlY3JldA=="}


def test_signing_request() -> None:
    server = Server(
        **{
            "provisioners?limit=100": make_provisioner_page(DRILL_PROVISIONER),
            "1.0/sign": (201, {"certChain": ["leaf", "intermediate"]}),
        }
    )
    assert make_client(server).sign("a.example.com", "CSR", "drill", "open sesame", "5m") == ["leaf", "intermediate"]
    body = server.calls[-1][2]
    assert (body["csr"], body["notAfter"]) == ("CSR", "5m")
    claims = json.loads(base64url_decode(body["ott"].split(".")[1]))
    assert len(claims.pop("jti")) == 64
    times = {"iat": 1000, "nbf": 1000, "exp": 1300}
    identity = {"aud": f"{URL}/1.0/sign", "iss": "drill", "sub": "a.example.com", "sans": ["a.example.com"]}
    assert claims == {**times, **identity}
    assert json.loads(base64url_decode(body["ott"].split(".")[0]))["kid"] == PUBLIC_JWK["kid"]


def test_only_the_given_ca_is_trusted_and_no_proxy_is_used(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    ours, other = Authority(tmp_path / "ours"), Authority(tmp_path / "other")
    monkeypatch.setenv("SSL_CERT_FILE", str(ours.ca_file))
    monkeypatch.setenv("https_proxy", f"http://{CLOSED}")
    monkeypatch.setenv("no_proxy", "")
    with serving(b'HTTP/1.1 200 OK\r\nContent-Length: 15\r\n\r\n{"status":"ok"}', ours.issue("step")) as server:
        url = f"https://127.0.0.1:{server.port}"
        StepCa(url, str(ours.ca_file)).check_health()
        for ca_cert in (None, str(other.ca_file)):
            with pytest.raises(CaError, match="Set ca_cert"):
                StepCa(url, ca_cert).check_health()
        with pytest.raises(CaError, match="No such file"):
            StepCa(url, str(tmp_path / "missing")).check_health()


def test_pagination_fails_if_a_cursor_repeats() -> None:
    server = Server(
        **{
            "provisioners?limit=100": make_provisioner_page({"type": "ACME", "name": "acme"}, cursor="c#1+"),
            "provisioners?limit=100&cursor=c%231%2B": make_provisioner_page(DRILL_PROVISIONER),
        }
    )
    assert [provisioner["name"] for provisioner in make_client(server).provisioners()] == ["acme", "drill"]
    server.responses["provisioners?limit=100&cursor=c%231%2B"] = make_provisioner_page(DRILL_PROVISIONER, cursor="c#1+")
    with pytest.raises(CaError, match="more than 100 pages"):
        make_client(server).provisioners()


@pytest.mark.parametrize(
    ("responses", "message"),
    [
        ({"1.0/sign": (401, {"message": "token expired"})}, "returned HTTP 401: token expired"),
        ({"1.0/sign": (500, None)}, "returned HTTP 500: no reason given"),
        ({"1.0/sign": (201, {})}, "returned no certificate"),
        ({"1.0/sign": (201, {"certChain": [1]})}, "returned no certificate"),
        ({"1.0/sign": (201, None)}, "not JSON"),
        ({"1.0/sign": HttpError("refused", "refused")}, "Check that step-ca is running"),
        *(
            ({"1.0/sign": HttpError("tls", f"[SSL: {text}")}, end)
            for text, end in (
                ("CERTIFICATE_VERIFY_FAILED] self-signed certificate", "Set ca_cert to the CA that issued it.$"),
                ("CERTIFICATE_VERIFY_FAILED] CA key too weak", "CA key too weak$"),
                ("WRONG_VERSION_NUMBER] wrong version number", "wrong version number$"),
            )
        ),
        ({"provisioners?limit=100": make_provisioner_page()}, "Available provisioners: none"),
        (
            {"provisioners?limit=100": make_provisioner_page({**DRILL_PROVISIONER, "type": "ACME"})},
            r"Available provisioners: drill \(ACME\)",
        ),
        (
            {"provisioners?limit=100": make_provisioner_page({**DRILL_PROVISIONER, "encryptedKey": ""})},
            "does not publish its encrypted key",
        ),
    ],
)
@pytest.mark.slow
def test_rejected_requests(responses: dict[str, Any], message: str) -> None:
    server = Server(**{"provisioners?limit=100": make_provisioner_page(DRILL_PROVISIONER), **responses})
    with pytest.raises(CaError, match=message) as caught:
        make_client(server).sign("a.example.com", "CSR", "drill", "open sesame")
    assert "eyJ" not in str(caught.value)
    assert "sesame" not in str(caught.value)


@pytest.mark.parametrize("response", [{"status": "bad"}, {}, (503, {"message": "x"}), (200, []), (302, None)])
def test_unhealthy_step_ca_fails(response: Any) -> None:
    with pytest.raises(CaError):
        make_client(Server(health=response)).check_health()


@pytest.mark.parametrize("url", ["http://ca.example.com", "ca.example.com", ""])
def test_only_https_urls_are_valid(url: str) -> None:
    with pytest.raises(CaError, match="https://HOST:PORT"):
        StepCa(url, send=Server())


def test_describe_issuers(tmp_path: Path) -> None:
    pem = Authority(tmp_path).ca_file.read_text()
    issuers = make_client(Server(roots={"crts": [pem]}, intermediates={"crts": [pem]})).describe_issuers()
    assert [issuer["state"] for issuer in issuers] == ["trusted", "active"]
    # Older versions of step-ca do not list their intermediates.
    assert [issuer["state"] for issuer in make_client(Server(roots={"crts": [pem]})).describe_issuers()] == ["trusted"]
    with pytest.raises(CaError, match="returned no certificates"):
        make_client(Server(roots={"crts": None})).roots()
    bad, good = make_client(Server(roots={"crts": ["no PEM", pem]})).describe_issuers()
    assert "returned an invalid PEM certificate" in bad["error"]
    assert (bad["certificate"], good["certificate"], good["error"]) == (None, pem, None)


def test_each_request_has_a_new_key() -> None:
    assert create_csr("a.example.com") != create_csr("a.example.com")
