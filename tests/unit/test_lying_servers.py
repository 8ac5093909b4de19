# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test servers that send crafted headers, flood a TLS handshake, or lie about their identity or their cluster."""

from __future__ import annotations

import json
import socket
import ssl
from contextlib import suppress
from dataclasses import replace
from datetime import datetime, timezone
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.text import escape_result
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.files import (
    AlertmanagerServer,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.net import deadline, transport
from ansible_collections.custodes.security_dr.plugins.module_utils.notify.spool import Spool
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.endpoints import Endpoint, fetch_peer_chain
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore import new_login as login
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.certificate import loopback_certificate
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes import cluster
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.health import NodeHealth
from OpenSSL import SSL
from unit.closed_port import CLOSED
from unit.test_hostile_responses import answer
from unit.test_hostile_servers import CLIENTS, MIB, serve
from unit.vault.recovery import test_preflight as recovery
from unit.vault.recovery import test_quorum_preflight as quorum

pytestmark = pytest.mark.usefixtures("clean")


def to_endpoint(url: str) -> Endpoint:
    return Endpoint("127.0.0.1", int(url.rpartition(":")[2]))


@pytest.mark.parametrize("name", [name for name in CLIENTS if not name.startswith("s3")])
@pytest.mark.parametrize("parameters", [b"a*=x; a*0=y", b"boundary*=undefined''x"])
def test_crafted_content_type_raises_only_the_errors_of_the_client(name: str, parameters: bytes) -> None:
    response = b"HTTP/1.1 200 OK\r\nContent-Type: multipart/mixed; %s\r\nContent-Length: 0\r\n\r\n" % parameters
    with serve(lambda peer: peer.sendall(response)) as url, suppress(CustodesError):
        CLIENTS[name](url)


def test_webhook_headers_have_a_size_limit() -> None:
    with answer(200, b"", b"x" * 40000) as url, pytest.raises(transport.HttpError, match="HeadersTooLong"):
        transport.post(url, b"", {}, None, 30)
    with answer(200, b"x" * 90000, b"x" * 30000) as url:
        assert len(transport.fetch(url, None, 30).body) == 90000


@pytest.mark.slow
def test_flood_of_hello_requests_times_out(monkeypatch: pytest.MonkeyPatch) -> None:
    def flood(peer: socket.socket) -> None:
        while True:
            peer.sendall((b"\x16\x03\x03\x40\0" + bytes(16384)) * 16)

    monkeypatch.setattr(deadline, "GRACE_SECONDS", 0)
    with serve(flood) as url, pytest.raises((TimeoutError, socket.timeout)):
        fetch_peer_chain(to_endpoint(url), 0.3)
    with serve(flood) as url, pytest.raises(transport.HttpError) as caught:
        transport.fetch(url.replace("http", "https"), None, 0.5)
    assert caught.value.kind == "timeout"


@pytest.mark.parametrize("has_key", [True, False])
def test_unfinished_handshake_counts_only_if_the_server_signed_it(tmp_path: Path, has_key: bool) -> None:
    certificate, key = loopback_certificate(datetime.now(timezone.utc))
    (tmp_path / "pem").write_bytes(certificate + key)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tmp_path / "pem")
    context.maximum_version, context.verify_mode = ssl.TLSVersion.TLSv1_2, ssl.CERT_REQUIRED

    def respond(peer: socket.socket) -> None:
        incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        server = context.wrap_bio(incoming, outgoing, server_side=True)
        incoming.write(peer.recv(65536))
        with suppress(ssl.SSLWantReadError):
            server.do_handshake()
        # The records are ServerHello, Certificate, and then the signed key exchange.
        records, end = outgoing.read(), 0
        for _record in range(2):
            end += 5 + int.from_bytes(records[end + 3 : end + 5], "big")
        peer.sendall(records if has_key else records[:end])
        if has_key:
            peer.recv(65536)

    with serve(respond, read_request=False) as url:
        if has_key:
            assert len(fetch_peer_chain(to_endpoint(url), 30)) == 1
        else:
            with pytest.raises(SSL.Error):
                fetch_peer_chain(to_endpoint(url), 30)


@pytest.mark.parametrize("field", ["role_id", "secret_id", "token"])
@pytest.mark.parametrize("template", ["{{ 1 }}", "#jinja2:variable_start_string:'<'\n<1}}"])
def test_login_is_never_a_template(monkeypatch: pytest.MonkeyPatch, field: str, template: str) -> None:
    values = {"role_id": "a", "secret_id": "b", "token": "c", field: template}
    client = Mock(request=Mock(return_value={"data": {"keys": ["p"]}}))
    client.hvac.adapter.get_login_token.return_value = values["token"]
    monkeypatch.setattr(login, "generate_root", Mock())
    monkeypatch.setattr(login, "is_token_valid", lambda _client: False)
    monkeypatch.setattr(login.approle, "role_id", lambda *_arguments: values["role_id"])
    monkeypatch.setattr(login.approle, "new_secret_id", lambda *_arguments: values["secret_id"])
    with pytest.raises(CustodesError, match=r"brace|was not stored"):
        login.create_login(client, ["share"], None if field == "token" else "auth/approle/role/a", ["p"], False)


@pytest.mark.parametrize("suffix", ["/admin?", "?", "#", "/admin", "\\admin"])
def test_leader_address_has_no_path(suffix: str) -> None:
    body = json.dumps({"leader_address": f"https://{CLOSED}{suffix}"}).encode()
    with answer(200, body) as url, pytest.raises(CustodesError, match="not of the form"):
        VaultClient(Connection(url)).for_leader()


def test_status_has_a_small_size_limit() -> None:
    with answer(200, b"{}" + b" " * MIB) as url, pytest.raises(CustodesError, match="larger than"):
        VaultClient(Connection(url)).status("sys/health")


@pytest.mark.parametrize("value", [b"NaN", b"+Inf", b"x"])
def test_invalid_config_hash_is_reported(value: bytes) -> None:
    with answer(200, b"alertmanager_config_hash " + value) as url, pytest.raises(CustodesError, match="invalid"):
        AlertmanagerServer(url).config_hash()


def test_result_has_no_key_that_ansible_decodes() -> None:
    assert escape_result({"labels": [{"__ansible_type": "x"}]}) == {"labels": [{"\\x5f_ansible_type": "x"}]}


def test_full_queue_drops_accepted_events_first() -> None:
    queue: list[dict[str, Any]] = [
        {"seq": 1, "acked": ["a"], "event": {"rule": "r", "severity": "high"}},
        {"seq": 2, "acked": [], "event": {"rule": "r", "severity": "medium"}},
    ]
    spool = Spool({"queue": queue}, ["a", "b"], first_only=False)
    spool.enforce_limit(1)
    assert (spool.value["queue"], spool.dropped) == (queue[1:], 0)


def test_cluster_with_two_leaders_is_not_replaced() -> None:
    decision = recovery.decide([recovery.serving_node(), recovery.serving_node(recovery.OTHER)], confirm="prod")
    assert decision.action is None
    assert "several nodes report that they are its leader" in decision.problems[0]


def test_plan_waits_for_the_end_of_an_election(monkeypatch: pytest.MonkeyPatch) -> None:
    states = [
        cluster.ClusterState([NodeHealth("a", True, http_status=code), NodeHealth("b", True, http_status=200)])
        for code in (200, 429)
    ]
    monkeypatch.setattr(cluster, "read_cluster", Mock(side_effect=states))
    assert cluster.read_settled_cluster([], Mock()) is states[1]


@pytest.mark.parametrize(
    ("seals", "expected"),
    [
        ([{"type": "shamir"}, {"type": "awskms"}], "awskms"),
        ([{"type": "shamir"}, {"type": None}], None),
        ([{"type": "awskms", "migration": True}, {"type": "shamir"}], "shamir"),
    ],
)
def test_one_survivor_cannot_ask_for_the_key_shares(seals: list[dict[str, Any]], expected: str | None) -> None:
    peers = [{"id": f"vault-{number}", "address": f"a{number}:1", "non_voter": False} for number in range(5)]
    nodes = [quorum.node(number, "sealed" if number < 2 else "dead", peers=peers) for number in range(5)]
    nodes[:2] = [replace(node, health={**node.health, "seal": seal}) for node, seal in zip(nodes, seals, strict=False)]
    decision = quorum.plan(nodes, ["vault-2", "vault-3", "vault-4"], None)
    assert (decision.problems, decision.seal_type) == ([], expected)
