# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the HTTP clients against servers on loopback that violate the protocol or never finish a response."""

from __future__ import annotations

import socket
import threading
import tracemalloc
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress

import pytest
import urllib3
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends import search as backends
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host import install
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.api import Http
from ansible_collections.custodes.security_dr.plugins.module_utils.net import transport
from ansible_collections.custodes.security_dr.plugins.module_utils.net.kubernetes_api import KubernetesApi
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.step_ca import StepCa
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node import origin_query as origin
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.s3_client import Bucket
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from unit.notify.deliveries import World
from unit.test_untrusted import check_heartbeat

pytestmark = pytest.mark.usefixtures("clean")
CHUNKED = b"HTTP/1.1 %d X\r\nTransfer-Encoding: chunked\r\n\r\n"
MIB = 2**20


@contextmanager
def serve(respond: Callable[[socket.socket], object], read_request: bool = True) -> Iterator[str]:
    """Answer one request, and yield the URL."""

    def accept() -> None:
        with suppress(OSError), listener.accept()[0] as connection:
            if read_request:
                connection.recv(65536)
            respond(connection)

    with socket.create_server(("127.0.0.1", 0)) as listener:
        thread = threading.Thread(target=accept, daemon=True)
        thread.start()
        yield f"http://127.0.0.1:{listener.getsockname()[1]}"


def query_step_ca(url: str, timeout: float = 10) -> None:
    authority = StepCa("https://127.0.0.1", None, timeout)
    authority.url = url
    authority.check_health()


def query_kubernetes(url: str) -> None:
    KubernetesApi(url, urllib3.PoolManager(), lambda: None).request("PUT", "/", dict)


def download_from_vault(url: str) -> None:
    with VaultClient(Connection(url, retries=0)).download("sys/storage/raft/snapshot", 10) as chunks:
        list(chunks)


def open_bucket(url: str) -> Bucket:
    credentials = {"access_key": "a", "secret_key": "b", "region": "us-east-1", "addressing_style": "path"}
    return Bucket({"bucket": "abc", "endpoint_url": url, "retries": 0, **credentials})


def download_from_s3(url: str) -> None:
    bucket = open_bucket(url)
    list(bucket.chunks(bucket.send("get_object", "read", Key="a")["Body"], "a", "read", 1024))


CLIENTS: dict[str, Callable[[str], object]] = {
    "watchdog": lambda url: transport.fetch(url, None, 10),
    "webhook": lambda url: transport.post(url, b"", {}, None, 10),
    "prometheus": lambda url: Http(url)("GET", "/"),
    "loki": lambda url: backends.contains_marker(backends.Backend("a", "loki", url), "marker-123", 0),
    "fluent_bit": install.metrics_ready,
    "origin": lambda url: origin.query_node(url, None, 10),
    "vault": lambda url: VaultClient(Connection(url, retries=0)).request("GET", "sys/leader"),
    "vault_download": download_from_vault,
    "step_ca": query_step_ca,
    "kubernetes": query_kubernetes,
    "s3": lambda url: open_bucket(url).send("list_objects_v2", "list"),
    "s3_download": download_from_s3,
}


@contextmanager
def limit_memory(max_bytes: int) -> Iterator[None]:
    tracemalloc.start()
    try:
        yield
        assert tracemalloc.get_traced_memory()[1] < max_bytes
    finally:
        tracemalloc.stop()


@pytest.mark.parametrize("name", CLIENTS)
@pytest.mark.slow
def test_negative_chunk_size_raises_only_the_errors_of_the_client(name: str) -> None:
    for status in (200, 500):
        response = CHUNKED % status + b"-" + b"f" * 30 + b"\r\nxx"
        with serve(lambda peer, response=response: peer.sendall(response)) as url, suppress(CustodesError):
            CLIENTS[name](url)


@pytest.mark.parametrize("name", ["vault", "kubernetes"])
def test_response_that_is_compressed_twice_is_refused(name: str) -> None:
    response = b"HTTP/1.1 200 X\r\nContent-Encoding: gzip, gzip\r\nContent-Length: 0\r\n\r\n"
    with serve(lambda peer: peer.sendall(response)) as url, pytest.raises(CustodesError, match="more than once"):
        CLIENTS[name](url)


def test_negative_chunk_size_does_not_bypass_the_size_limit() -> None:
    response = CHUNKED % 200 + b"-1\r\n" + b"x" * 8 * MIB
    with serve(lambda peer: peer.sendall(response)) as url, limit_memory(4 * MIB):
        assert transport.fetch(url, None, 10) == transport.Response(200)


@pytest.mark.slow
def test_small_chunks_do_not_multiply_the_memory() -> None:
    response = CHUNKED % 200 + b"1\r\nx\r\n" * 50_000 + b"0\r\n\r\n"
    with serve(lambda peer: peer.sendall(response)) as url, limit_memory(3 * MIB):
        assert transport.fetch(url, None, 60).body == b"x" * 50_000


@pytest.mark.parametrize("name", ["vault", "step_ca"])
@pytest.mark.parametrize("location", [b"http://[/", b"http://a/\xff"])
def test_invalid_redirect_is_reported(name: str, location: bytes) -> None:
    response = b"HTTP/1.1 307 X\r\nLocation: %s\r\nContent-Length: 0\r\n\r\n" % location
    with serve(lambda peer: peer.sendall(response)) as url, pytest.raises(CustodesError, match="HTTP 307"):
        CLIENTS[name](url)


@pytest.mark.parametrize(
    "query",
    [
        lambda url: Http(url, timeout=0.2)("GET", "/"),
        lambda url: backends.contains_marker(backends.Backend("a", "loki", url, timeout=0.2), "marker-123", 0),
        lambda url: query_step_ca(url, 0.2),
    ],
    ids=["prometheus", "loki", "step_ca"],
)
@pytest.mark.slow
def test_endless_response_times_out(query: Callable[[str], object]) -> None:
    done = threading.Event()

    def respond(peer: socket.socket) -> None:
        peer.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 500\r\n\r\n")
        for _number in range(500):
            done.wait(0.02)
            peer.sendall(b" ")

    # On a busy machine, the timeout of a single read may expire first.
    with serve(respond) as url, pytest.raises(CustodesError, match=r"not responding|failed \("):
        query(url)
    done.set()


@pytest.mark.slow
def test_many_invalid_alerts_do_not_exhaust_the_memory_of_the_watchdog() -> None:
    with limit_memory(2 * MIB):
        assert "invalid alert" in check_heartbeat(b"[" + b"1," * 10_000 + b"1]").problem


def test_webhook_that_refuses_slowly_leaves_time_for_the_next() -> None:
    world = World()

    def refuse_slowly(_ids: list[str]) -> int:
        world.now += 7
        return 400

    world.replies["a"] = refuse_slowly
    world.run(*[world.event() for _number in range(20)])
    assert len(world.accepted_ids["b"]) == 20
