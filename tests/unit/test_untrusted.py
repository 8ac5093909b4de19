# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test every reader of outside data with hostile documents, and with a wrong value in each field."""

from __future__ import annotations

import ast
import gzip
import json
import threading
from collections.abc import Callable, Iterator
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
import requests
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import parse_timestamp
from ansible_collections.custodes.security_dr.plugins.module_utils.base.untrusted import (
    DataError,
    load_json,
    replace_private,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.history import chain, report
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends import search as backends
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring import watchdog
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager import api as alerts
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus import api as prometheus
from ansible_collections.custodes.security_dr.plugins.module_utils.net.transport import Response
from ansible_collections.custodes.security_dr.plugins.module_utils.pki import certificates, endpoints, spire, step_ca
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.chain import Bundle
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import state
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.listing import summarize_stores
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores import (
    open_store,
    s3_transport,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api import client as vault_client
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.mounts.secrets import check_secret
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.cluster import read_cluster
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from unit.monitoring.test_watchdog_job import make_config
from unit.vault.backup.world import NOW, MemoryStore
from unit.vault_api.fake import HEALTH, OTHER, SEAL, URL, FakeVault, node

PLUGINS = Path(__file__).parents[2] / "plugins"
INVALID = [
    b"",
    b"[" * 200_000,
    b"[" * 101 + b"]" * 101,
    b"NaN",
    b"-Infinity",
    b"1e999",
    b"9" * 5000,
    b'"\\ud800"',
    b"\xff",
]
WRONG = [
    None,
    True,
    -1,
    10**200,
    1.5,
    "",
    "\u00e4[",
    "9" * 5000,
    "0001-01-01T00:00:00+23:00",
    [],
    [None],
    [[]],
    {},
    {"x": []},
]
ALERT = {"status": {"state": "active"}, "updatedAt": "2026-11-24T02:00:00.1Z", "labels": {"prometheus": "one"}}


def mutate(value: Any) -> Iterator[Any]:
    """Yield the value with each of its parts replaced by each wrong value, and with each field removed."""
    yield from WRONG
    if isinstance(value, dict):
        for name, item in value.items():
            yield {key: other for key, other in value.items() if key != name}
            yield from ({**value, name: changed} for changed in mutate(item))
    elif isinstance(value, list) and value:
        yield from ([changed, *value[1:]] for changed in mutate(value[0]))


def hostile(valid: Any) -> list[bytes]:
    return [*INVALID, *(json.dumps(value).encode() for value in mutate(valid))]


@pytest.mark.slow
def test_only_the_reader_parses_json() -> None:
    found = []
    for path in PLUGINS.rglob("*.py"):
        text = path.read_text()
        for item in ast.walk(ast.parse(text)) if "json" in text else ():
            is_parser = isinstance(item, ast.Attribute) and item.attr in ("json", "loads", "JSONDecoder", "from_json")
            is_parser = is_parser and ast.unparse(item) != "Scan.from_json"
            is_file_parser = isinstance(item, ast.Attribute) and ast.unparse(item) == "json.load"
            is_import = isinstance(item, ast.ImportFrom) and item.module == "json"
            is_alias = isinstance(item, ast.alias) and item.name == "json" and item.asname
            if (is_parser or is_file_parser or is_import or is_alias) and ast.unparse(item) != "options.json":
                found.append(f"{path.name}: {ast.unparse(item)}")
    # resume.py is a script of its own, which cannot import the reader. It parses only the settings that the role wrote.
    assert sorted(found) == ["resume.py: json.loads", "untrusted.py: json.JSONDecoder", "untrusted.py: json.loads"]


def test_reader_rejects_invalid_documents() -> None:
    for data in INVALID:
        with pytest.raises(DataError):
            load_json(data)
    with pytest.raises(DataError, match="larger than 3 bytes"):
        load_json("[1 ]", max_bytes=3)
    with pytest.raises(DataError, match=r"^its a\[1\] is a boolean, not an integer$"):
        load_json('{"a": [1, true]}', {"a": [int]})
    assert load_json('{"a": null, "b": 1, "c": "\\ud83d\\ude00"}', {"a": str, "b": float})["c"] == "\U0001f600"
    assert load_json('"\\udcff"', surrogates=True) == "\udcff"
    assert load_json("[" * 100 + "]" * 100)


def test_timestamps() -> None:
    assert parse_timestamp("2026-11-24T03:00:00.123456789+01:00") == NOW.timestamp() + 0.123456
    for value in [
        "2026-11-24 02:00:00 UTC",
        "20261124T020000Z",
        "2026-11-24 01:30-00:30",
        "2026-11-24T03:00+0100",
        NOW,
    ]:
        assert parse_timestamp(value) == NOW.timestamp()
    for value in [
        *WRONG,
        "0001-01-01T00:00:00Z",
        "9999-12-31T23:59:59Z",
        "2026-02-30T00:00:00Z",
        "2026-11-24T02:00:00",
    ]:
        with pytest.raises(DataError):
            parse_timestamp(value)


def read_prometheus(body: bytes) -> object:
    server = prometheus.Prometheus(lambda *_request: (200, body.decode(errors="replace")), "url")
    return server.get_config_status(), server.find_slow_scrapes(1)


def read_alerts(body: bytes) -> object:
    server = alerts.Alertmanager(lambda *_request: (200, body.decode(errors="replace")), "url")
    return alerts.filter_by_labels(server.list_active_alerts(), {"a": "b"})


def read_receiver(body: bytes) -> object:
    return alerts.Receiver("jsm", lambda *_request: (200, body.decode(errors="replace")), "url").find_alert("9", 0)


def read_step_ca(body: bytes) -> object:
    server = step_ca.StepCa("https://ca", send=lambda *_request, **_options: Response(200, body))
    return server.provisioners(), server.describe_issuers()


def read_spire(body: bytes) -> object:
    return spire.Spire(lambda _command: (0, body.decode(errors="replace"), "")).describe_issuers()


PROMETHEUS = {
    "lastConfigTime": "2026-11-24T02:00:00Z",
    "groups": [{"file": "a", "rules": [{"name": "b"}]}],
    "activeTargets": [{"labels": {"job": "a"}, "scrapeInterval": "1m"}],
}


@pytest.mark.parametrize(
    ("read", "valid"),
    [
        (read_prometheus, {"data": PROMETHEUS}),
        (read_alerts, [{"labels": {"a": "b"}, "annotations": {"a": "b"}, "startsAt": "x"}]),
        (read_receiver, {"values": [{"id": "9", "status": "open"}]}),
        (read_step_ca, {"status": "ok", "provisioners": [{"name": "a"}], "crts": ["x"]}),
        (read_spire, {"x509_authorities": [{"asn1": "AAAA"}]}),
        (read_spire, {"x509_authorities": [], "active": {"authority_id": "a"}}),
    ],
)
def test_clients_raise_only_their_own_errors(read: Callable[[bytes], object], valid: Any) -> None:
    for body in hostile(valid):
        with suppress(CustodesError):
            read(body)


def test_invalid_alert_does_not_hide_the_others() -> None:
    assert read_alerts(b'[null, {"labels": 1}, {"labels": {"a": "b"}}]')


def test_log_backends(monkeypatch: pytest.MonkeyPatch) -> None:
    servers = [backends.Backend(kind, kind, "http://127.0.0.1") for kind in ("loki", "elasticsearch")]
    for body in hostile({"data": {"result": ["x"]}, "hits": {"total": {"value": 0}}}):
        monkeypatch.setattr(backends, "_fetch", lambda *_request, body=body: body)
        results = backends.wait(servers, "marker-123", 0, 0)
        if b'"result": [{' not in body:
            assert not results["loki"].found, body


def test_snapshot_state(tmp_path: Path) -> None:
    for body in hostile({"last_success": 1.0, "runs_since_read_back": 1, "last_good": {"key_counts": {"a": 1}}}):
        (tmp_path / "state.json").write_bytes(body)
        with suppress(CustodesError):
            loaded = state.load(tmp_path)
            loaded.read_back_is_due(7)
            assert isinstance(sum(((loaded.last_good or {}).get("key_counts") or {}).values()), int)
            assert isinstance(loaded.last_success or 0, (int, float))


AUTOPILOT = {"healthy": True, "failure_tolerance": 0, "voters": ["a"], "servers": {"a": {"id": "a", "node_type": "x"}}}
VAULT_RESPONSES = {
    "sys/health": HEALTH,
    "sys/seal-status": {name: SEAL[name] for name in ("type", "t", "version")},
    "sys/leader": {"ha_enabled": True, "is_self": True, "leader_address": URL},
    "sys/storage/raft/autopilot/state": {"data": AUTOPILOT},
    "sys/storage/raft/configuration": {"data": {"config": {"servers": [{"node_id": "a"}]}}},
}


@pytest.mark.parametrize("path", VAULT_RESPONSES)
@pytest.mark.slow
def test_hostile_vault_node_does_not_hide_the_others(vault: FakeVault, path: str) -> None:
    node(vault, OTHER, 429)
    for name, valid in VAULT_RESPONSES.items():
        vault.on("GET", name, valid)
    clients = [vault.client(URL, "token"), vault.client(OTHER)]
    answers = [(200, body) for body in hostile(VAULT_RESPONSES[path])]
    for status, body in answers + [(400, body) for body in hostile({"errors": ["x"]})]:
        vault.clear("GET", path, URL).on("GET", path, body, status, at=URL)
        assert read_cluster(clients, "redundant").nodes[1].state == "standby"


def test_secret_responses(vault: FakeVault) -> None:
    responses = {
        "sys/internal/ui/mounts/kv/data/a": {"data": {"path": "kv/", "options": {"version": "2"}}},
        "kv/data/a": {"data": {"data": {"a": "b"}, "metadata": {"version": 1}}},
    }
    client = vault.client(URL, "token")
    vault.on("GET", "kv/data/a", responses["kv/data/a"])
    for path, valid in responses.items():
        for body in hostile(valid):
            if b'"path": "' not in body or b'"path": "kv/"' in body:
                vault.clear("GET", path).on("GET", path, body).on("GET", "data/kv/data/a", {})
                with suppress(CustodesError):
                    check_secret(client, "kv/data/a")
        vault.clear("GET", path).on("GET", path, valid)


def check_heartbeat(body: bytes) -> watchdog.Health:
    settings = watchdog.Settings.from_config(make_config())
    return watchdog.check_target(settings.targets[1], settings, NOW.timestamp(), lambda *_request: Response(200, body))


def test_watchdog_reports_every_invalid_response() -> None:
    assert not check_heartbeat(json.dumps([ALERT]).encode()).problem
    for body in hostile([ALERT]):
        # Labels are optional, so only the other fields must cause a report.
        has_valid_fields = b'"status": {"state": "active"}, "updatedAt": "2026-11-24T02:00:00.1Z"' in body
        assert check_heartbeat(body).problem or has_valid_fields, body[:200]
    assert "future" in check_heartbeat(json.dumps([{**ALERT, "updatedAt": "3000-01-01T00:00:00Z"}]).encode()).problem


def test_invalid_alert_does_not_hide_a_silenced_heartbeat() -> None:
    health = check_heartbeat(json.dumps([1, {**ALERT, "status": {"state": "suppressed"}}]).encode())
    assert "is silenced" in health.problem
    assert "invalid alert" in health.problem
    assert health.grace_period == 0


def test_malformed_certificate_does_not_hide_the_others(tmp_path: Path) -> None:
    key, name = ec.generate_private_key(ec.SECP256R1()), x509.Name.from_rfc4514_string("CN=good-name")
    builder = x509.CertificateBuilder(name, name, key.public_key(), 1, NOW.replace(year=2020), NOW.replace(year=2120))
    good = builder.sign(key, hashes.SHA256())
    der = good.public_bytes(serialization.Encoding.DER).replace(b"good-name", b"\xff" * 9)
    chains = {"bad": [x509.load_der_x509_certificate(der)], "good": [good]}
    bundle = Bundle(good.public_bytes(serialization.Encoding.PEM), "bundle")
    servers = [endpoints.Endpoint(host, 443) for host in chains]
    results = endpoints.verify_endpoints(
        servers, [str(tmp_path)], bundle, fetch_chain=lambda server, _timeout: chains[server.host]
    )
    assert "cannot be parsed" in results[0].problem
    assert results[1].verdict is not None
    with pytest.raises(CustodesError, match="invalid PEM certificate"):
        certificates.describe_certificate(certificates.to_pem(der, "ca"), "ca")


def test_unreadable_drill_record_does_not_hide_the_others(tmp_path: Path) -> None:
    for name, text in (("drill-1.json", "["), ("drill-2.json", "{}"), ("drill-3.json", "1")):
        (tmp_path / name).write_text(text)
    with pytest.raises(CustodesError, match=r"drill-1\.json.*drill-3\.json.*drill-2\.json was modified"):
        chain.read_records(tmp_path)


def test_report_names_a_drill_record_that_it_cannot_render() -> None:
    with pytest.raises(CustodesError, match=r"drill-1\.json was modified"):
        report.render_checked(report.render_html, [("drill-1.json", {})], ["drill-1.json was modified."], "2026-11-27")


@pytest.fixture
def server() -> Iterator[SimpleNamespace]:
    """Serve one response on loopback. The test sets its status, headers and body."""
    answer = SimpleNamespace(status=200, headers={}, body=b"")

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self.send_response(answer.status)
            for name, value in answer.headers.items():
                self.send_header(name, value)
            self.end_headers()
            with suppress(OSError):
                self.wfile.write(answer.body)

    with HTTPServer(("127.0.0.1", 0), Handler) as httpd:
        answer.url = f"http://127.0.0.1:{httpd.server_port}"
        threading.Thread(target=httpd.serve_forever, args=(0.01,), daemon=True).start()
        yield answer
        httpd.shutdown()


@pytest.mark.usefixtures("clean")
@pytest.mark.parametrize("status", [200, 307, 500])
def test_decompressed_responses_are_bounded(
    server: SimpleNamespace, monkeypatch: pytest.MonkeyPatch, status: int
) -> None:
    monkeypatch.setattr(vault_client, "get_size_limit", lambda _path: 1000)
    monkeypatch.setattr(step_ca, "MAX_RESPONSE_BYTES", 1000)
    server.status, server.body = status, gzip.compress(b"{}" + b" " * 2000)
    server.headers = {"Content-Encoding": "gzip", "Location": f"{server.url}/other"}
    client = vault_client.VaultClient(vault_client.Connection(server.url, retries=0))
    authority = step_ca.StepCa("https://127.0.0.1", None)
    authority.url = server.url
    with pytest.raises(CustodesError, match="larger than 1000 bytes"):
        client.request("GET", "sys/leader")
    if status == 200:
        with client.download("sys/storage/raft/snapshot", 5) as chunks:
            assert len(b"".join(chunks)) == 2002
    # The step-ca client neither requests nor expands a compressed response.
    server.body, server.headers = gzip.decompress(server.body), {}
    with pytest.raises(CustodesError, match="larger than 1000 bytes"):
        authority.check_health()


@pytest.mark.usefixtures("clean")
def test_hostile_s3_server_does_not_hide_other_stores(server: SimpleNamespace, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(s3_transport, "MAX_RESPONSE_BYTES", 1000)
    credentials = {"access_key": "a", "secret_key": "b", "region": "us-east-1", "addressing_style": "path"}
    bucket = open_store({"type": "s3", "bucket": "abc", "endpoint_url": server.url, "retries": 0, **credentials})
    other = MemoryStore("other")
    name = other.add(NOW)
    listing = b"<ListBucketResult><Contents><Key>a.snap</Key>%s</Contents></ListBucketResult>"
    for status, body, problem in [
        (200, b" " * 2000, "larger than 1000 bytes"),
        (403, b" " * 2000, "larger than 1000 bytes"),
        (200, b"<", "abc"),
        (200, listing % b"", "abc"),
        (200, listing % b"<Size>x</Size>", "abc"),
        (200, listing % b"<LastModified>x</LastModified>", "abc"),
    ]:
        server.status, server.body = status, body
        result = summarize_stores([bucket, other], 5, NOW)
        assert problem in result["stores"][0]["problem"]
        assert result["latest"]["name"] == name


def test_a_private_member_that_a_library_has_renamed_is_an_error() -> None:
    response = requests.Response()
    replace_private(response, "_content", b"new")
    assert response.content == b"new"
    with pytest.raises(AttributeError, match="_body"):
        replace_private(response, "_body", b"new")
