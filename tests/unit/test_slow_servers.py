# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a server cannot block a request by sending one byte of its response just before each read timeout."""

from __future__ import annotations

import socket
import threading
from collections.abc import Callable, Iterator
from contextlib import suppress
from unittest import mock

import pytest
import urllib3
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.net import deadline, kubernetes_api
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.checks import check_kms
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.origin_query import query_nodes
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from lab.stores import open_store

TIMEOUT = 5
"""Long enough that no single read times out on a busy machine."""
HEADERS = b"HTTP/1.1 200 OK\r\nContent-Length: 100000\r\n\r\n"
BEGINNINGS = {"headers": b"HTTP/1.1 200 OK\r\nX-Padding: ", "body": HEADERS, "error": HEADERS.replace(b"200", b"403")}


@pytest.fixture(params=BEGINNINGS)
def url(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> Iterator[str]:
    """Provide a server that answers one request slowly. It gives up after 20 seconds, so that a test cannot hang."""
    monkeypatch.setattr(deadline, "TIMEOUTS_PER_REQUEST", 0.1)
    stopped = threading.Event()

    def serve() -> None:
        with suppress(OSError), listener.accept()[0] as connection:
            connection.recv(65536)
            connection.sendall(BEGINNINGS[request.param])
            for _byte in range(400):
                if stopped.wait(0.05):
                    return
                connection.sendall(b"x")

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=serve, daemon=True).start()
        yield f"http://127.0.0.1:{listener.getsockname()[1]}"
        stopped.set()


def read_from_vault(url: str) -> None:
    VaultClient(Connection(url, timeout=TIMEOUT, retries=0, proxies={})).request("GET", "sys/leader")


def download_from_vault(url: str) -> None:
    with VaultClient(Connection(url, retries=0, proxies={})).download("sys/storage/raft/snapshot", TIMEOUT) as chunks:
        list(chunks)


def read_from_kubernetes(url: str) -> None:
    with mock.patch.object(kubernetes_api, "_TIMEOUT", TIMEOUT):
        kubernetes_api.KubernetesApi(url, urllib3.PoolManager(), lambda: None).request("GET", "/", dict)


def make_s3_options(url: str) -> dict[str, object]:
    login = {"region": "test", "access_key": "a", "secret_key": "b"}
    return {"type": "s3", "bucket": "bucket", "endpoint_url": url, "timeout": TIMEOUT, "retries": 0, **login}


def list_bucket(url: str) -> None:
    open_store(make_s3_options(url)).list_snapshots()


def read_manifest(url: str) -> None:
    open_store(make_s3_options(url)).read_manifest("a.snap")


@pytest.mark.slow
@pytest.mark.parametrize(
    "send", [read_from_vault, download_from_vault, read_from_kubernetes, list_bucket, read_manifest]
)
def test_slow_response_is_an_error(url: str, send: Callable[[str], None]) -> None:
    with pytest.raises(CustodesError, match=r"not complete after 0\.5 seconds|arrived in 0\.5 seconds"):
        send(url)


@pytest.mark.slow
@pytest.mark.parametrize("url", ["headers"], indirect=True)
def test_slow_kms_is_reported_as_a_problem(url: str) -> None:
    assert check_kms(url) == {"problem": "timed out"}


@pytest.mark.slow
def test_slow_node_of_the_source_cluster_is_reachable_and_does_not_hide_the_others(url: str) -> None:
    slow, other = query_nodes([url, "other"], None, TIMEOUT)
    assert (slow["reachable"], slow["cluster_id"], other["reachable"]) == (True, None, False)
    assert slow["problem"]
    assert query_nodes([], None, TIMEOUT) == []
