# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test valid HTTP responses with a hostile charset, XML document, listing or address."""

from __future__ import annotations

import json
import socket
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager
from datetime import datetime, timezone
from itertools import count
from typing import Any
from unittest.mock import Mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    AlertingError,
    CaError,
    LogsError,
    S3Error,
    StoreError,
    VaultApiError,
    VaultConfigError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends import search as backends
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.api import Alertmanager
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.delivery import DeliveryTest
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.api import Http, Prometheus
from ansible_collections.custodes.security_dr.plugins.module_utils.pki import endpoints
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.step_ca import StepCa
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.s3_client import Bucket
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes import operator
from OpenSSL import SSL
from unit.closed_port import CLOSED
from unit.test_hostile_servers import MIB, open_bucket, serve
from unit.vault_api.fake import FakeVault

pytestmark = pytest.mark.usefixtures("clean")
ENTITY = '<!DOCTYPE r [<!ENTITY e "x">]><r><Name>&e;</Name></r>'


def answer(status: int, body: bytes, charset: bytes = b"utf-8") -> AbstractContextManager[str]:
    head = b"HTTP/1.1 %d X\r\nContent-Type: text/plain; charset=%s\r\nContent-Length: %d\r\n\r\n"
    return serve(lambda peer: peer.sendall(head % (status, charset, len(body)) + body))


def list_entries(pages: int, make_entries: Callable[[], list[Any]]) -> int:
    numbers = count(1)

    def send(*_arguments: Any, **_options: Any) -> dict[str, Any]:
        number = next(numbers)
        token = {"NextContinuationToken": str(number)} if number < pages else {}
        # botocore also reports False for <IsTruncated>1</IsTruncated>.
        return {"IsTruncated": False, "Contents": make_entries(), **token}

    bucket = Mock(send=send, options={}, invalid_response=lambda _action, _operation, reason: StoreError(reason))
    return sum(len(page["Contents"]) for page in Bucket.list_pages(bucket, "list_objects_v2", "list"))


@pytest.mark.parametrize("status", [400, 429])
def test_vault_client_ignores_the_charset(status: int) -> None:
    with answer(status, b"text", b"undefined") as url, pytest.raises(VaultApiError, match=f"HTTP {status}"):
        VaultClient(Connection(url)).request("POST", "login")


@pytest.mark.parametrize("host", ["a..invalid", "a%2e%2einvalid", "a" * 70 + ".invalid"])
def test_invalid_host_name_is_reported(host: str) -> None:
    with answer(200, b'{"leader_address": "https://%s"}' % host.encode()) as url:
        leader = VaultClient(Connection(url, proxies={})).for_leader()
    with pytest.raises(VaultConfigError, match="api_addr"):
        leader.request("GET", "sys/health")
    with pytest.raises(CaError, match="url option"):
        StepCa(f"https://{host}").check_health()


@pytest.mark.parametrize(
    ("status", "body", "reason"),
    [
        (200, ENTITY.encode(), "DTD"),
        (200, ENTITY.encode("utf-16"), "DTD"),
        (403, ENTITY.encode(), "DTD"),
        (200, b'<r xmlns="%s"/>' % (b"x" * 1000), "namespace"),
        (200, b"<r>" + b"<a b='' c='' d='' e=''/>" * 100_000 + b"</r>", "elements"),
    ],
    ids=["entity", "utf-16", "error", "namespace", "elements"],
)
@pytest.mark.slow
def test_s3_rejects_xml_that_expands(status: int, body: bytes, reason: str) -> None:
    with answer(status, body) as url, pytest.raises(StoreError, match=reason):
        open_bucket(url).send("list_objects_v2", "list")


def test_s3_reports_the_status_of_an_html_error_page() -> None:
    with answer(502, b"<!DOCTYPE html><html><br></html>") as url, pytest.raises(S3Error, match="502"):
        open_bucket(url).send("list_objects_v2", "list")


def test_s3_listing_has_a_total_limit() -> None:
    with pytest.raises(StoreError, match="more than 256 MiB"):
        list_entries(300, lambda: [{"Key": "x" * MIB}])


@pytest.mark.slow
def test_s3_listing_of_100_000_objects_is_complete() -> None:
    entry = {
        "Key": "k" * 300,
        "LastModified": datetime.now(timezone.utc),
        "ETag": "e" * 40,
        "ChecksumAlgorithm": ["SHA256"],
        "ChecksumType": "COMPOSITE",
        "Size": MIB,
        "StorageClass": "STANDARD",
        "Owner": {"ID": "i" * 64, "DisplayName": "backup"},
    }
    assert list_entries(100, lambda: [entry] * 1000) == 100_000


@pytest.mark.slow
def test_step_ca_listing_has_a_total_limit() -> None:
    page = b'{"nextCursor": "a", "provisioners": [{"name": "%s"}]}' % (b"x" * MIB)
    send = Mock(return_value=Mock(status=200, body=page))
    with pytest.raises(CaError, match="more than 64 MiB"):
        StepCa("https://127.0.0.1", send=send).provisioners()


def test_s3_listing_follows_a_token_without_the_truncation_flag() -> None:
    assert list_entries(3, lambda: [{"Key": "a"}]) == 3


@pytest.mark.parametrize("status", [403, 429, 503])
def test_failed_request_does_not_make_all_expressions_equal(status: int) -> None:
    with pytest.raises(AlertingError, match=f"HTTP {status} for /api/v1/format_query"):
        Prometheus(lambda *_request: (status, ""), "http://p").format_query("up == 0")


def test_alertmanager_cannot_delay_the_delivery_test_with_invented_peers() -> None:
    status = json.dumps({"cluster": {"name": "z", "peers": [{"name": "a"}] * 1000}})
    with pytest.raises(AlertingError, match="more than 20 peers"):
        DeliveryTest(lambda *_request: (200, status), "http://a")


def test_search_of_many_fields_has_a_time_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    fields = {f"f{number}": {"keyword": {"searchable": True}} for number in range(5000)}
    monkeypatch.setattr(backends, "call_api", lambda *_request: {"hits": {"hits": []}, "fields": fields})
    monkeypatch.setattr(backends, "time", Mock(monotonic=count().__next__))
    with pytest.raises(LogsError, match="did not finish the search"):
        backends.contains_marker(backends.Backend("a", "opensearch", "http://a"), "marker-123", 0)


def test_error_page_does_not_reveal_the_token_in_the_path() -> None:
    with answer(404, b"Cannot GET /hooks/Sesame-0123456789") as url:
        assert "Sesame" not in Http(f"{url}/hooks/Sesame-0123456789")("GET", "")[1]


def test_log_backend_sends_no_token_to_a_plain_proxy(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("http_proxy", f"http://{CLOSED}")
    monkeypatch.setenv("no_proxy", "")
    with answer(200, b"{}") as url:
        assert backends.call_api(backends.Backend("a", "opensearch", url), "GET", "/") == {}


@pytest.mark.parametrize("role_id", ["../../../seal", "./seal", "not-utf-8-\udcff"])
def test_data_in_a_path_cannot_select_another_endpoint(vault: FakeVault, role_id: str) -> None:
    with pytest.raises(VaultConfigError, match="is not a valid path"):
        vault.client().request("POST", f"sys/locked-users/a/unlock/{role_id}")
    assert vault.seen == []


def test_closed_connection_does_not_hide_the_second_certificate() -> None:
    fetch = Mock(side_effect=[SSL.SysCallError(-1, "Unexpected EOF"), ["certificate"]])
    assert endpoints._try_fetch(Mock(key_type="RSA"), 1, fetch)[0] == ["certificate"]


@pytest.mark.parametrize(("status", "body"), [(403, b"<html>"), (404, b""), (403, b'{"message": "no"}')])
def test_error_page_of_a_proxy_is_not_an_answer_of_vault(status: int, body: bytes) -> None:
    with answer(status, body) as url, pytest.raises(VaultConfigError, match="not from Vault"):
        operator.revoke(VaultClient(Connection(url), "token"))


def test_alert_with_an_invalid_annotation_is_still_firing() -> None:
    alerts = [{"labels": {"alertname": "Watchdog"}}, {"labels": {"alertname": "Sealed"}, "annotations": {"a": None}}]
    assert len(Alertmanager(lambda *_request: (200, json.dumps(alerts)), "http://a").list_active_alerts()) == 2


def test_incomplete_response_is_an_error() -> None:
    response = b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n[]"
    with serve(lambda peer: peer.sendall(response)) as url, pytest.raises(AlertingError, match="before the end"):
        Http(url)("GET", "/")


@pytest.mark.parametrize(
    ("status", "body", "message"),
    [(200, b"<!DOCTYPE html><html><br>", "is a web page"), (404, b"", "does not contain the bucket name")],
)
def test_s3_explains_a_wrong_endpoint(status: int, body: bytes, message: str) -> None:
    with answer(status, body) as url, pytest.raises(StoreError, match=message):
        open_bucket(url).send("list_objects_v2", "list")


@pytest.mark.parametrize("operation", ["get_object", "put_object"])
@pytest.mark.parametrize(
    ("status", "code", "advice"),
    [(403, "RequestTimeTooSkewed", "clock"), (403, "InvalidObjectState", "archive"), (400, "ExpiredToken", "expired")],
)
def test_an_s3_error_keeps_its_code_and_its_text(operation: str, status: int, code: str, advice: str) -> None:
    body = f"<Error><Code>{code}</Code><Message>Its own words</Message></Error>".encode()
    with answer(status, body) as url, pytest.raises(StoreError, match=f"{status} {code}: Its own words.*{advice}"):
        open_bucket(url).send(operation, "use it", Key="key")


@pytest.mark.parametrize(
    ("scheme", "start"), [("http", b"GET http://127.0.0.1:1/abc/k "), ("https", b"CONNECT 127.0.0.1:1 ")]
)
def test_s3_logs_in_to_its_proxy(scheme: str, start: bytes) -> None:
    with socket.create_server(("127.0.0.1", 0)) as server, ThreadPoolExecutor() as pool:
        server.settimeout(60)
        proxy = f"http://user:p%40ss@127.0.0.1:{server.getsockname()[1]}"
        bucket = Bucket({**open_bucket(f"{scheme}://127.0.0.1:1").options, "proxies": {scheme: proxy}})
        sent = pool.submit(bucket.send, "get_object", "read it", Key="k")
        with server.accept()[0] as peer, peer.makefile("rb") as stream:
            lines = list(iter(stream.readline, b"\r\n"))
            peer.sendall(b"HTTP/1.1 407 X\r\nContent-Length: 0\r\n\r\n")
    assert lines[0].startswith(start)
    assert b"proxy-authorization: basic dxnlcjpwqhnz\r\n" in map(bytes.lower, lines)
    assert isinstance(sent.exception(), StoreError)
    assert "p%40ss" not in str(sent.exception())
