# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test where the client sends its token, which requests it retries, and how it interprets responses."""

from __future__ import annotations

import gzip
import io
import os
import zlib
from pathlib import Path
from typing import Any

import pytest
import requests
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    VaultApiError,
    VaultConfigError,
    VaultError,
    VaultPermissionError,
    VaultSealedError,
    VaultUnreachableError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import (
    CHUNK,
    Connection,
    VaultClient,
)
from unit.vault_api.fake import (
    OTHER,
    URL,
    Clock,
    FakeVault,
    Stream,
    chained,
    errors,
    node,
    redact,
    refused,
    reset,
    silent,
)
from urllib3.exceptions import MaxRetryError, ProtocolError, SSLError

TOKEN = "hvs.aToken"


def make_retrying_client(vault: FakeVault, clock: Clock, retries: int = 2) -> VaultClient:
    return VaultClient(Connection(URL, retries=retries), TOKEN, clock.sleep, vault.session())


def tls_broken() -> BaseException:
    """Return the exception of requests for a TLS connection that ends unexpectedly."""
    inner = SSLError("EOF occurred in violation of protocol (_ssl.c:1006)")
    retry_error = MaxRetryError(None, "/v1/x", inner)  # type: ignore[arg-type]
    return chained(requests.exceptions.SSLError(retry_error), retry_error, inner)


class TestTokenDestination:
    @pytest.mark.parametrize("status", [301, 302, 307, 308])
    def test_does_not_follow_redirects(self, vault: FakeVault, status: int) -> None:
        vault.on("GET", "x", status=status, headers={"Location": f"{OTHER}/v1/x"})
        vault.on("GET", "x", {}, at=OTHER)
        with pytest.raises(VaultApiError, match=f"redirected .HTTP {status}. to {OTHER}/v1/x") as caught:
            vault.client(token=TOKEN).request("GET", "x")
        assert caught.value.status == status
        assert vault.tokens_at(OTHER) == set()
        assert len(vault.seen) == 1

    def test_does_not_follow_redirects_in_hvac_downloads_and_uploads(self, vault: FakeVault) -> None:
        for method in ("GET", "POST"):
            vault.on(method, "sys/auth", status=307, headers={"Location": f"{OTHER}/v1/sys/auth"})
            vault.on(method, "sys/auth", {}, at=OTHER)
        client = vault.client(token=TOKEN)
        with pytest.raises(VaultApiError):
            client.hvac.sys.list_auth_methods()
        with pytest.raises(VaultApiError), client.download("sys/auth", 1.0):
            pass
        with pytest.raises(VaultApiError):
            client.upload("sys/auth", io.BytesIO(b"x"), 1.0)
        assert client.status("sys/auth") == (307, {})
        assert vault.tokens_at(OTHER) == set()

    def test_does_not_send_the_token_from_https_to_http(self, vault: FakeVault) -> None:
        vault.on("GET", "sys/leader", {"ha_enabled": True, "is_self": False, "leader_address": "http://vault-2:8200"})
        with pytest.raises(VaultConfigError, match=r"http://vault-2:8200\. The token was not sent there") as caught:
            vault.client(token=TOKEN).for_leader()
        assert "api_addr" in str(caught.value)
        assert len(vault.seen) == 1

    def test_follows_an_http_leader_if_the_given_address_is_http(self, vault: FakeVault) -> None:
        vault.on("GET", "sys/leader", {"ha_enabled": True, "is_self": False, "leader_address": "http://vault-2:8200"})
        assert vault.client("http://vault-1:8200").for_leader().connection.url == "http://vault-2:8200"

    def test_uses_the_same_connection_options_for_the_leader(self, vault: FakeVault, tmp_path: Path) -> None:
        ca = tmp_path / "ca.pem"
        ca.touch()
        vault.on("GET", "sys/leader", {"ha_enabled": True, "is_self": False, "leader_address": OTHER})
        vault.on("GET", "x", {}, at=OTHER)
        leader = vault.client(token=TOKEN, ca_cert=str(ca), namespace="team").for_leader()
        leader.request("GET", "x")
        request = vault.seen[-1]
        assert (request.node, request.token, request.options["verify"]) == (OTHER, TOKEN, str(ca))
        assert request.headers["X-Vault-Namespace"] == "team"

    @pytest.mark.parametrize(
        "message",
        [
            {"ha_enabled": True, "is_self": True, "leader_address": OTHER},
            {"ha_enabled": False, "is_self": False, "leader_address": ""},
            {"ha_enabled": True, "is_self": False, "leader_address": URL + "/"},
        ],
    )
    def test_uses_the_node_itself_if_it_is_the_leader(self, vault: FakeVault, message: dict[str, Any]) -> None:
        vault.on("GET", "sys/leader", message)
        client = vault.client()
        assert client.for_leader() is client

    def test_fails_without_a_leader(self, vault: FakeVault) -> None:
        vault.on("GET", "sys/leader", {"ha_enabled": True, "is_self": False, "leader_address": ""})
        with pytest.raises(VaultUnreachableError, match="reports no leader"):
            vault.client().for_leader()

    def test_finds_a_redacted_leader_through_its_redirect(self, vault: FakeVault) -> None:
        node(vault, URL, 429, leader=OTHER)
        redact(vault, URL, OTHER)
        assert vault.client(token=TOKEN).for_leader().connection.url == OTHER
        [probe] = vault.sent("GET", "sys/internal/ui/mounts")
        assert probe.headers["X-Vault-No-Request-Forwarding"] == "true"
        assert vault.tokens_at(OTHER) == set()

    def test_does_not_send_the_token_to_an_http_redirect(self, vault: FakeVault) -> None:
        node(vault, URL, 429, leader=OTHER)
        redact(vault, URL, "http://vault-2:8200")
        with pytest.raises(VaultConfigError, match="token was not sent there"):
            vault.client(token=TOKEN).for_leader()

    @pytest.mark.parametrize("token", ["hvs.secret\n", "hvs.se cret", "hvs.secrét", "hvs.secret\x00"])
    def test_error_does_not_contain_an_invalid_token(self, vault: FakeVault, token: str) -> None:
        with pytest.raises(VaultConfigError) as caught:
            vault.client(token=token)
        assert "secr" not in str(caught.value)

    def test_sends_no_token_before_the_login(self, vault: FakeVault, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setenv("VAULT_TOKEN", "hvs.environment")
        vault.on("GET", "x", {})
        client = vault.client()
        client.request("GET", "x")
        assert client.token is None
        assert vault.seen[0].token is None


class TestRetries:
    @pytest.mark.parametrize("status", [412, 429, 502, 503, 504])
    def test_retries_temporary_errors(self, vault: FakeVault, clock: Clock, status: int) -> None:
        vault.on("GET", "x", errors("busy"), status).on("GET", "x", b"<html>", status).on("GET", "x", {"data": 1})
        assert make_retrying_client(vault, clock).request("GET", "x") == {"data": 1}
        assert clock.slept == [0.4, 0.8]

    @pytest.mark.parametrize("method", ["GET", "LIST"])
    def test_retries_reads_after_a_lost_connection(self, vault: FakeVault, clock: Clock, method: str) -> None:
        vault.on(method, "x", raises=reset()).on(method, "x", raises=tls_broken()).on(method, "x", {"data": 1})
        assert make_retrying_client(vault, clock).request(method, "x") == {"data": 1}

    def test_stops_after_the_configured_number_of_retries(self, vault: FakeVault, clock: Clock) -> None:
        vault.on("GET", "x", errors("busy"), 502)
        with pytest.raises(VaultApiError):
            make_retrying_client(vault, clock, retries=3).request("GET", "x")
        assert len(vault.seen) == 4
        vault.on("GET", "y", raises=reset())
        with pytest.raises(VaultUnreachableError):
            make_retrying_client(vault, clock, retries=0).request("GET", "y")
        assert len(vault.sent("GET", "y")) == 1

    @pytest.mark.parametrize(
        ("status", "message"),
        [(400, "no"), (403, "permission denied"), (404, ""), (500, "boom"), (503, "Vault is sealed")],
    )
    def test_does_not_retry_permanent_errors(self, vault: FakeVault, clock: Clock, status: int, message: str) -> None:
        vault.on("GET", "x", errors(message), status)
        with pytest.raises(VaultError):
            make_retrying_client(vault, clock).request("GET", "x")
        assert len(vault.seen) == 1

    @pytest.mark.parametrize("method", ["PUT", "POST", "DELETE"])
    @pytest.mark.parametrize("failure", [reset, silent, tls_broken])
    def test_does_not_retry_a_write_that_may_have_arrived(
        self, vault: FakeVault, clock: Clock, method: str, failure: Any
    ) -> None:
        vault.on(method, "x", raises=failure()).on(method, "x", {})
        with pytest.raises(VaultUnreachableError):
            make_retrying_client(vault, clock).request(method, "x", json={})
        assert len(vault.seen) == 1

    @pytest.mark.parametrize("method", ["PUT", "POST", "DELETE"])
    def test_retries_a_write_that_a_lagging_node_has_not_processed(
        self, vault: FakeVault, clock: Clock, method: str
    ) -> None:
        vault.on(method, "x", errors("required index state not present"), 412).on(method, "x", {"data": 1})
        assert make_retrying_client(vault, clock).request(method, "x", json={"a": 1}) == {"data": 1}
        assert [request.json for request in vault.seen] == [{"a": 1}] * 2

    def test_does_not_send_the_rest_of_a_file_after_412(self, vault: FakeVault, clock: Clock) -> None:
        vault.on("POST", "x", errors("required index state not present"), 412).on("POST", "x", {})
        with pytest.raises(VaultApiError):
            make_retrying_client(vault, clock).upload("x", io.BytesIO(b"snapshot"), 1.0)

    @pytest.mark.parametrize("method", ["PUT", "POST", "DELETE"])
    @pytest.mark.parametrize("status", [429, 502, 503, 504])
    def test_does_not_retry_a_write_after_a_response(
        self, vault: FakeVault, clock: Clock, method: str, status: int
    ) -> None:
        vault.on(method, "x", errors("busy"), status).on(method, "x", {})
        with pytest.raises(VaultApiError):
            make_retrying_client(vault, clock).request(method, "x", json={})
        assert len(vault.seen) == 1

    def test_does_not_retry_an_upload(self, vault: FakeVault, clock: Clock) -> None:
        vault.on("POST", "x", raises=reset())
        with pytest.raises(VaultUnreachableError):
            make_retrying_client(vault, clock).upload("x", io.BytesIO(b"snapshot"), 1.0)
        assert [request.body for request in vault.seen] == [b"snapshot"]

    @pytest.mark.parametrize("method", ["GET", "PUT", "POST"])
    def test_retries_requests_that_were_never_sent(self, vault: FakeVault, clock: Clock, method: str) -> None:
        vault.on(method, "x", raises=refused()).on(method, "x", raises=refused()).on(method, "x", {"data": 1})
        assert make_retrying_client(vault, clock).request(method, "x") == {"data": 1}

    def test_does_not_retry_after_a_read_timeout(self, vault: FakeVault, clock: Clock) -> None:
        vault.on("GET", "x", raises=silent()).on("GET", "x", {})
        with pytest.raises(VaultUnreachableError, match="no response within 30 s"):
            make_retrying_client(vault, clock).request("GET", "x")
        assert len(vault.seen) == 1


class TestResponses:
    def test_response_without_content_becomes_an_empty_object(self, vault: FakeVault) -> None:
        vault.on("POST", "x", status=204)
        assert vault.client().request("POST", "x") == {}

    @pytest.mark.parametrize("body", [b"<html>Welcome</html>", [1, 2]])
    def test_refuses_responses_that_are_not_from_vault(self, vault: FakeVault, body: Any) -> None:
        vault.on("GET", "x", body)
        with pytest.raises(VaultUnreachableError, match="without a Vault JSON body"):
            vault.client().request("GET", "x")

    @pytest.mark.parametrize("code", [200, 429, 472, 473, 474, 501, 503, 530, 404])
    def test_status_returns_the_code_without_a_retry(self, vault: FakeVault, clock: Clock, code: int) -> None:
        vault.on("GET", "sys/health", {"version": "1.21.0"}, code)
        assert make_retrying_client(vault, clock).status("sys/health") == (code, {"version": "1.21.0"})
        assert len(vault.seen) == 1

    def test_status_accepts_responses_without_json(self, vault: FakeVault) -> None:
        vault.on("GET", "sys/health", b"<html>", 502)
        assert vault.client().status("sys/health") == (502, {})

    def test_status_fails_for_http_on_an_https_port(self, vault: FakeVault) -> None:
        vault.on("GET", "sys/health", b"Client sent an HTTP request to an HTTPS server.\n", 400)
        with pytest.raises(VaultConfigError, match="Use https:// in the url option"):
            vault.client("http://vault-1:8200").status("sys/health")

    @pytest.mark.parametrize(("status", "message"), [(404, ""), (403, "permission denied"), (503, "Vault is sealed")])
    def test_optional_request_returns_none_if_it_is_refused(self, vault: FakeVault, status: int, message: str) -> None:
        vault.on("GET", "x", errors(message), status)
        assert vault.client().get_optional("x") is None

    def test_optional_request_raises_if_the_server_is_unreachable(self, vault: FakeVault) -> None:
        vault.on("GET", "x", raises=refused()).on("GET", "y", {"data": 1})
        with pytest.raises(VaultUnreachableError):
            vault.client().get_optional("x")
        assert vault.client().get_optional("y") == {"data": 1}

    def test_error_class_depends_on_the_response(self, vault: FakeVault) -> None:
        vault.on("GET", "x", errors("Vault is sealed"), 503).on("GET", "y", errors("permission denied"), 403)
        with pytest.raises(VaultSealedError):
            vault.client().request("GET", "x")
        with pytest.raises(VaultPermissionError):
            vault.client().request("GET", "y")


class TestStreams:
    def test_download_does_not_change_the_data(self, vault: FakeVault) -> None:
        # The snapshot itself is a gzip file.
        vault.on("GET", "x", Stream([b"\x1f\x8babc", b"def"]), headers={"Content-Type": "application/gzip"})
        with vault.client(timeout=30.0, connect_timeout=4.0).download("x", 600.0) as chunks:
            assert b"".join(chunks) == b"\x1f\x8babcdef"
        assert vault.seen[0].options["stream"] is True
        assert vault.seen[0].options["timeout"] == (4.0, 600.0)
        assert vault.seen[0].headers["Accept-Encoding"] == "identity"

    @pytest.mark.parametrize("encoding", ["gzip", "X-GZip", "deflate"])
    def test_download_removes_the_encoding_of_a_proxy(self, vault: FakeVault, encoding: str) -> None:
        snapshot = gzip.compress(os.urandom(1000)) + bytes(3 * CHUNK)
        encoded_body = zlib.compress(snapshot) if encoding == "deflate" else gzip.compress(snapshot)
        pieces: list[bytes | BaseException] = [
            encoded_body[:1],
            *(encoded_body[offset : offset + 100] for offset in range(1, len(encoded_body), 100)),
        ]
        vault.on("GET", "x", Stream(pieces), headers={"Content-Encoding": encoding})
        with vault.client().download("x", 600.0) as chunks:
            received_chunks = list(chunks)
        assert b"".join(received_chunks) == snapshot
        assert max(map(len, received_chunks)) <= CHUNK

    @pytest.mark.parametrize(
        ("encoding", "body", "kind", "message"),
        [
            ("br", b"abc", VaultConfigError, "Content-Encoding br, which cannot be decoded here"),
            ("gzip, gzip", b"abc", VaultConfigError, "leave them unchanged"),
            ("gzip", b"no gzip", VaultUnreachableError, "and is damaged"),
            ("gzip", gzip.compress(b"abc" * 999, mtime=0)[:-9], VaultUnreachableError, "and ended early"),
        ],
    )
    def test_download_fails_with_an_unsupported_or_damaged_encoding(
        self, vault: FakeVault, encoding: str, body: bytes, kind: type[Exception], message: str
    ) -> None:
        vault.on("GET", "x", Stream([body]), headers={"Content-Encoding": encoding})
        with vault.client().download("x", 1.0) as chunks, pytest.raises(kind, match=message):
            list(chunks)

    def test_upload_has_no_encoding(self, vault: FakeVault) -> None:
        vault.on("POST", "x", {})
        vault.client().upload("x", io.BytesIO(b"snapshot"), 1.0)
        assert not [name for name in vault.seen[0].headers if "encoding" in name.lower()]

    @pytest.mark.parametrize("broken", [ProtocolError("Connection broken: IncompleteRead"), OSError("broke"), reset()])
    def test_download_reports_a_lost_connection(self, vault: FakeVault, broken: BaseException) -> None:
        vault.on("GET", "x", Stream([b"abc", broken]))
        with vault.client().download("x", 1.0) as chunks:
            assert next(chunks) == b"abc"
            with pytest.raises(VaultUnreachableError, match="GET x at https://vault-1:8200: the connection was lost"):
                next(chunks)

    def test_reports_a_connection_that_is_lost_during_an_error_response(self, vault: FakeVault) -> None:
        vault.on("GET", "x", Stream([b'{"err', ProtocolError("Connection broken")]), 500)
        with pytest.raises(VaultUnreachableError, match="the connection was lost"), vault.client().download("x", 1.0):
            pass

    def test_does_not_hide_unexpected_exceptions(self, vault: FakeVault) -> None:
        vault.on("GET", "x", Stream([ValueError("a bug")]))
        with vault.client().download("x", 1.0) as chunks, pytest.raises(ValueError, match="a bug"):
            next(chunks)

    def test_error_has_the_timeout_of_the_download(self, vault: FakeVault) -> None:
        vault.on("GET", "x", raises=silent())
        with (
            pytest.raises(VaultUnreachableError, match="no response within 600 s"),
            vault.client().download("x", 600.0),
        ):
            pass


class TestLogout:
    def test_revokes_the_token_of_its_login(self, vault: FakeVault) -> None:
        vault.on("POST", "auth/token/revoke-self", errors("permission denied"), 403)
        client = vault.client(token=TOKEN)
        client.owns_token = True
        client.logout()
        assert (client.token, client.owns_token) == (None, False)
        assert vault.seen[0].token == TOKEN

    def test_keeps_the_token_of_the_operator(self, vault: FakeVault) -> None:
        client = vault.client(token=TOKEN)
        client.logout()
        assert client.token == TOKEN
        assert vault.seen == []


class TestProxies:
    def message(self, client: VaultClient) -> str:
        with pytest.raises(VaultError) as caught:
            client.request("GET", "sys/leader")
        return str(caught.value)

    @pytest.mark.parametrize("name", ["https_proxy", "HTTPS_PROXY", "ALL_PROXY"])
    def test_error_names_the_proxy_of_the_environment_without_its_password(
        self, vault: FakeVault, monkeypatch: pytest.MonkeyPatch, name: str
    ) -> None:
        monkeypatch.setenv(name, "http://user:pass@w@proxy:3128")
        vault.on("GET", "sys/leader", raises=refused())
        message = self.message(vault.client())
        assert message.startswith(
            f"GET sys/leader at {URL} through the proxy http://proxy:3128 (from {name}): the proxy refu"
        )
        assert "pass" not in message
        assert "Vault is not running" not in message

    def test_error_names_the_proxy_of_the_option(self, vault: FakeVault) -> None:
        vault.on("GET", "sys/leader", raises=silent())
        client = vault.client(proxies={"https": "proxy:3128"})
        assert f"{URL} through the proxy proxy:3128 (from the proxies option): connected, but" in self.message(client)
        vault.clear("GET", "sys/leader").on("GET", "sys/leader", b"<html>", 407)
        assert "the proxy requires a login (HTTP 407)" in self.message(client)
        vault.clear("GET", "sys/leader").on("GET", "sys/leader", b"<html>")
        assert "through the proxy proxy:3128 (from the proxies option) returned HTTP" in self.message(client)

    @pytest.mark.parametrize("options", [{"proxies": {}}, {}])
    def test_error_names_no_proxy_if_none_is_used(
        self, vault: FakeVault, monkeypatch: pytest.MonkeyPatch, options: dict[str, Any]
    ) -> None:
        monkeypatch.setenv("https_proxy", "http://proxy:3128")
        if not options:
            monkeypatch.setenv("no_proxy", "vault-1")
        vault.on("GET", "sys/leader", raises=refused())
        assert "proxy" not in self.message(vault.client(**options))
