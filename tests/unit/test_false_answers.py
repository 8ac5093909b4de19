# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that one server cannot cause a deletion on other nodes, block a backup, or expose credentials."""

from __future__ import annotations

import socket
import threading
from collections import deque
from http.client import HTTPConnection
from pathlib import Path
from typing import Any
from unittest.mock import Mock, create_autospec

import pytest
import requests
import urllib3
from ansible.parsing.dataloader import DataLoader
from ansible.template import Templar
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    AlertingError,
    CaError,
    StoreError,
    VaultError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host.install import (
    PRIMARY,
    SECONDARY,
    metrics_ready,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager import api as alerts
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.api import Http
from ansible_collections.custodes.security_dr.plugins.module_utils.net.kubectl import PortForward
from ansible_collections.custodes.security_dr.plugins.module_utils.net.kubernetes_api import KubernetesApi
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.origin_query import query_node
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.s3 import S3Store
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.s3_client import timestamp
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.operator import unseal
from unit.modules.runner import Runner
from unit.test_hostile_responses import answer
from unit.test_hostile_servers import serve
from unit.vault_api.fake import URL, FakeVault, node

ROLES = Path(__file__).parents[2] / "roles"


def evaluate(role: str, name: str, variables: dict[str, Any]) -> Any:
    defined = DataLoader().load_from_file(str(ROLES / role / "vars/main.yml"), trusted_as_template=True)
    return Templar(DataLoader(), {**defined, **variables}).template(defined[name])


def test_long_timestamp_does_not_reach_the_slow_parser(monkeypatch: pytest.MonkeyPatch) -> None:
    assert timestamp("Tue, 24 Nov 2026 05:30:00 GMT").year == 2026
    monkeypatch.setattr("botocore.utils.parse_timestamp", Mock())
    with pytest.raises(ValueError, match="longer than 64"):
        timestamp("9" * 64 + "h")


def test_manifest_download_has_a_deadline() -> None:
    release = threading.Event()
    client = Mock(get_object=lambda **_options: {"Body": Mock(iter_chunks=lambda _size: [b"{}"] * release.wait(10))})
    client.meta.method_to_api_mapping = {"get_object": "GetObject"}
    with pytest.raises(StoreError, match="not complete after"):
        S3Store({"bucket": "b", "timeout": 0.001}, client).read_manifest("a.snap")
    release.set()


def test_webhook_does_not_get_netrc_credentials(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    (netrc := tmp_path / "netrc").write_text("default login deploy password sesame\n")
    monkeypatch.setenv("NETRC", str(netrc))
    putheader = create_autospec(HTTPConnection.putheader, side_effect=HTTPConnection.putheader)
    monkeypatch.setattr(HTTPConnection, "putheader", putheader)
    with answer(200, b"") as url:
        Runner(capsys, "services.requests.send", url=url, use_proxy=False, headers={"Authorization": "Bearer hook"})()
    assert ("Authorization", "Bearer hook") in [call.args[1:] for call in putheader.call_args_list]


@pytest.mark.parametrize("status", [200, 401])
@pytest.mark.parametrize("kind", ["pagerduty", "opsgenie", "jsm"])
def test_echoed_token_is_hidden_before_the_response_is_shortened(kind: str, status: int) -> None:
    token = "Zq8rT3mK9vX2pL7wN4bH"
    with answer(status, b"x" * 185 + token.encode()) as url, pytest.raises(AlertingError, match=r"x\(hidden\)"):
        alerts.Receiver(kind, Http(url, headers=alerts.build_auth_headers(kind, token)), url).find_alert("m", 0)


def test_source_cluster_that_stalls_in_the_handshake_is_reachable() -> None:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        result = query_node(f"https://127.0.0.1:{listener.getsockname()[1]}", None, 0.2)
    assert result["reachable"] is True
    assert "handshake" in result["problem"]


def test_message_of_the_api_server_does_not_choose_the_forwarded_port(monkeypatch: pytest.MonkeyPatch) -> None:
    script = "echo 'Forwarding from 127.0.0.1:1 -> 8200' >&2; echo 'Forwarding from 127.0.0.1:2 -> 8200'"
    monkeypatch.setattr(PortForward, "_running", deque())
    forward = PortForward(Mock(command=lambda *_arguments: ["sh", "-c", script]), "vault-0", 8200)
    with forward._process:
        assert forward.port == 2


def test_vault_client_keeps_no_cookies() -> None:
    response = b"HTTP/1.1 200 X\r\nSet-Cookie: a=b\r\nContent-Length: 2\r\n\r\n{}"
    with serve(lambda peer: peer.sendall(response)) as url, requests.Session() as session:
        VaultClient(Connection(url, proxies={}), session=session).request("GET", "sys/health")
    assert list(session.cookies) == []


def test_metrics_that_end_early_are_not_used() -> None:
    response = b"HTTP/1.1 200 X\r\nContent-Length: 99\r\n\r\n" + f'name="{PRIMARY}" name="{SECONDARY}"'.encode()
    with serve(lambda peer: peer.sendall(response)) as url:
        assert not metrics_ready(url)


def test_readiness_probe_follows_no_redirect() -> None:
    with answer(200, f'name="{PRIMARY}" name="{SECONDARY}"'.encode()) as target:
        response = f"HTTP/1.1 302 X\r\nLocation: {target}\r\nContent-Length: 0\r\n\r\n".encode()
        with serve(lambda peer: peer.sendall(response)) as url:
            assert not metrics_ready(url)
        assert metrics_ready(target)


def test_404_of_a_proxy_does_not_mean_that_an_object_is_missing() -> None:
    def find(path: str, body: bytes) -> Any:
        with answer(404, body) as url:
            return KubernetesApi(url, urllib3.PoolManager(), lambda: None).find(path, dict)

    assert find("/apis/cert-manager.io/v1", b"404 page not found") is None
    assert find("/api/v1/namespaces/a/configmaps/b", b'{"message": "not found"}') is None
    with pytest.raises(CaError, match="without a Kubernetes status"):
        find("/api/v1/namespaces/a/configmaps/b", b"404 page not found")


def test_lost_response_is_not_a_refused_key_share(vault: FakeVault) -> None:
    node(vault, URL, 503)
    vault.on("PUT", "sys/unseal", b"<html>", 504)
    with pytest.raises(VaultError, match=r"^PUT sys/unseal .* HTTP 504"):
        unseal(vault.client(), ["a", "b", "c"])
