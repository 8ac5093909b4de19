# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the validation of addresses, and the precedence of CA, proxy and timeout options."""

from __future__ import annotations

import io
import ssl
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import VaultConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import UPLOAD_STALL_TIMEOUT
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from unit.vault_api.fake import OTHER, URL, FakeVault


@pytest.mark.parametrize(
    "url",
    [
        "",
        "vault-1",
        "//vault-1:8200",
        "https://",
        "https://:8200",
        "ftp://vault-1:8200",
        "https://vault-1:0",
        "https://vault-1:99999",
        "https://vault-1:port",
        "https://[::1:8200",
        "https://vault-1:8200?x=1",
        "https://vault-1:8200#x",
    ],
)
def test_refuses_invalid_addresses(url: str) -> None:
    with pytest.raises(VaultConfigError, match="https://HOST:PORT"):
        Connection(url)


@pytest.mark.parametrize(
    "url",
    [
        "https://root:hunter2@vault-1:8200",
        "https://:hunter2@vault-1:8200",
        "https://hunter2@vault-1:8200",
        "https://root:hunter2@vault-1:99999",
        "https://root:hunter2@",
        "ftp://root:hunter2@vault-1",
        "root:hunter2@vault-1:8200",
        "https://vault-1:8200?token=hunter2",
    ],
)
def test_error_does_not_contain_the_password_of_an_address(url: str) -> None:
    with pytest.raises(VaultConfigError) as caught:
        Connection(url)
    assert "hunter2" not in str(caught.value)


@pytest.mark.parametrize("url", [URL, "http://127.0.0.1:8200", "https://[::1]:8200", "https://vault/prefix"])
def test_accepts_valid_addresses(url: str) -> None:
    assert Connection(url).url == url


def test_refuses_a_missing_ca_bundle() -> None:
    with pytest.raises(VaultConfigError, match=r"CA bundle /no/ca\.pem does not exist .* VAULT_CACERT"):
        Connection(URL, ca_cert="/no/ca.pem")


def test_refuses_a_missing_client_certificate(tmp_path: Path) -> None:
    (tmp_path / "cert.pem").touch()
    with pytest.raises(VaultConfigError, match=r"Cannot read the client certificate file /no/key\.pem"):
        Connection(URL, client_cert=(str(tmp_path / "cert.pem"), "/no/key.pem"))


def test_repr_hides_the_proxies() -> None:
    assert "hunter2" not in repr(Connection(URL, proxies={"https": "http://me:hunter2@proxy:3128"}))


def get_request_options(vault: FakeVault, **client_options: Any) -> dict[str, Any]:
    vault.on("GET", "x", {})
    vault.client(**client_options).request("GET", "x")
    return vault.seen[-1].options


class TestTrust:
    def test_ca_option_takes_precedence_over_the_environment(
        self, vault: FakeVault, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
    ) -> None:
        for name in ("REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE"):
            monkeypatch.setenv(name, "/etc/other.pem")
        ca = tmp_path / "ca.pem"
        ca.touch()
        assert get_request_options(vault, ca_cert=str(ca))["verify"] == str(ca)
        # With trust_env, requests would read the environment again for each request.
        assert vault.sessions[-1].trust_env is False

    def test_ca_of_the_environment_takes_precedence_over_the_system(
        self, vault: FakeVault, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        system = ssl.get_default_verify_paths()._replace(openssl_cafile=__file__)
        monkeypatch.setattr(ssl, "get_default_verify_paths", lambda: system)
        assert get_request_options(vault)["verify"] == __file__
        monkeypatch.setenv("REQUESTS_CA_BUNDLE", "/etc/other.pem")
        assert get_request_options(vault)["verify"] == "/etc/other.pem"

    def test_only_the_option_disables_the_verification(self, vault: FakeVault, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setenv("REQUESTS_CA_BUNDLE", "/etc/other.pem")
        assert get_request_options(vault, validate_certs=False)["verify"] is False

    def test_uses_the_client_certificate(self, vault: FakeVault, tmp_path: Path) -> None:
        pair = (str(tmp_path / "cert.pem"), str(tmp_path / "key.pem"))
        for name in pair:
            Path(name).touch()
        assert get_request_options(vault, client_cert=pair)["cert"] == pair


class TestProxies:
    def test_uses_the_proxies_of_the_environment(self, vault: FakeVault, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setenv("https_proxy", "http://proxy:3128")
        monkeypatch.setenv("no_proxy", "vault-2")
        assert get_request_options(vault)["proxies"]["https"] == "http://proxy:3128"
        assert not get_request_options(vault, url=OTHER)["proxies"]

    @pytest.mark.parametrize("given", [{"https": "http://mine:3128"}, {}])
    def test_proxy_option_takes_precedence_over_the_environment(
        self, vault: FakeVault, monkeypatch: pytest.MonkeyPatch, given: dict[str, str]
    ) -> None:
        monkeypatch.setenv("https_proxy", "http://proxy:3128")
        assert (get_request_options(vault, proxies=given)["proxies"] or {}) == given


def test_connect_and_read_have_separate_timeouts(vault: FakeVault) -> None:
    assert get_request_options(vault, connect_timeout=3.0, timeout=20.0)["timeout"] == (3.0, 20.0)


def test_connect_timeout_does_not_limit_an_upload(vault: FakeVault) -> None:
    vault.on("POST", "x", status=204)
    vault.client(connect_timeout=1.0).upload("x", io.BytesIO(b"snapshot"), 600.0)
    assert vault.seen[0].options["timeout"] == (UPLOAD_STALL_TIMEOUT, 600.0)


def test_sends_the_namespace(vault: FakeVault) -> None:
    get_request_options(vault, namespace="admin/team")
    assert vault.seen[-1].headers["X-Vault-Namespace"] == "admin/team"
    get_request_options(vault)
    assert "X-Vault-Namespace" not in vault.seen[-1].headers
