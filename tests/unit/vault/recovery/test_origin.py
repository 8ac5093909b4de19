# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the detection of a source cluster that is still running."""

from __future__ import annotations

import json
import socket
import ssl
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

import certifi
import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.origin_query import (
    query_node,
    query_nodes,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.origin import check_origin
from lab.pki import Authority
from unit.closed_port import CLOSED

ID = "45c5a04b-1d4e-4bd6-a2f8-d9d0a1c1ddbc"
URL = "https://vault-1:8200"


@contextmanager
def serving(response: bytes, context: ssl.SSLContext | None = None) -> Iterator[int]:
    """Answer connections on loopback with these bytes."""
    with socket.create_server(("127.0.0.1", 0)) as listener:

        def serve() -> None:
            while True:
                try:
                    sock = listener.accept()[0]
                except OSError:
                    return
                with suppress(OSError), context.wrap_socket(sock, server_side=True) if context else sock as peer:
                    peer.recv(65536)
                    peer.sendall(response)

        thread = threading.Thread(target=serve, daemon=True)
        thread.start()
        yield listener.getsockname()[1]
        # Closing the socket does not interrupt a blocked accept().
        listener.shutdown(socket.SHUT_RDWR)
    thread.join(10)


def make_http_response(status: str, body: object) -> bytes:
    content = json.dumps(body).encode()
    return b"HTTP/1.1 %s\r\nContent-Length: %d\r\n\r\n%s" % (status.encode(), len(content), content)


@pytest.mark.parametrize(
    ("status", "body", "known"),
    [
        ("200 OK", {"cluster_id": ID, "cluster_name": "prod", "sealed": False}, (ID, "prod", False)),
        ("429 Too Many Requests", {"cluster_id": ID, "sealed": False}, (ID, None, False)),
        ("503 Service Unavailable", {"sealed": True}, (None, None, True)),
        # A listener that redacts cluster names returns empty names.
        ("200 OK", {"cluster_id": "", "cluster_name": "", "sealed": False}, (None, None, False)),
    ],
)
def test_reads_the_cluster_from_a_response_with_any_status(status: str, body: Any, known: tuple[Any, ...]) -> None:
    with serving(make_http_response(status, body)) as port:
        response = query_node(f"http://127.0.0.1:{port}", None, 10)
    assert response["reachable"] is True
    assert (response["cluster_id"], response["cluster_name"], response["sealed"]) == known
    assert response["problem"] is None


@pytest.mark.parametrize("body", [[1], "text", 7, None])
def test_reports_a_response_that_is_not_from_vault(body: object) -> None:
    with serving(make_http_response("200 OK", body)) as port:
        response = query_node(f"http://127.0.0.1:{port}", None, 10)
    assert (response["cluster_id"], response["problem"]) == (None, "its response is not from a Vault server")


def test_reports_a_response_that_is_not_http() -> None:
    with serving(b"SSH-2.0-OpenSSH\r\n") as port:
        response = query_node(f"http://127.0.0.1:{port}", None, 10)
    assert response["reachable"] is True
    assert response["problem"]


def test_ca_bundle_may_have_comments_that_are_not_ascii() -> None:
    bundle = "# Főtanúsítvány\n" + Path(certifi.where()).read_text(encoding="utf-8")
    assert "refused" in query_nodes([f"https://{CLOSED}"], bundle, 10)[0]["problem"]


def test_reports_a_refused_connection() -> None:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
    response = query_node(f"https://127.0.0.1:{port}", None, 10)
    assert response["reachable"] is False
    assert "refused" in response["problem"]


@pytest.mark.parametrize("url", ["", "vault-1", "https://", "https://h:port"])
def test_invalid_address_is_unreachable(url: str) -> None:
    assert query_node(url, None, 1)["reachable"] is False


def test_reports_a_response_with_an_invalid_certificate(tmp_path: Path) -> None:
    trusted_ca, other_ca = (Authority(tmp_path / name) for name in ("ours", "other"))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*trusted_ca.issue("vault"))
    body = make_http_response("200 OK", {"cluster_id": ID, "sealed": False})
    for ca, problem in ((trusted_ca, "None"), (other_ca, "its certificate does not verify")):
        with serving(body, context) as port:
            response = query_node(f"https://127.0.0.1:{port}", ca.ca_file.read_text(), 10)
        assert (response["reachable"], response["cluster_id"]) == (True, ID)
        assert str(response["problem"]).startswith(problem)


def make_response(**facts: Any) -> dict[str, Any]:
    defaults = {"reachable": True, "cluster_id": None, "cluster_name": None, "sealed": False, "problem": None}
    return {"url": URL, "from": "vault-9", **defaults, **facts}


@pytest.mark.parametrize(
    ("responses", "facts", "result", "expected"),
    [
        ([make_response(cluster_id=ID)], {}, "failed", f"{URL} (queried from vault-9) reports its cluster ID {ID}"),
        ([make_response(reachable=False), make_response(cluster_id=ID)], {}, "failed", "is still running"),
        ([make_response(cluster_id=ID)], {"isolated": True}, "passed", "the nodes are isolated from it"),
        ([make_response(cluster_id="another")], {}, "not checked", f"A cluster is running at {URL}, but its ID"),
        ([make_response(reachable=False)], {}, "passed", "(queried from vault-9)"),
        ([make_response(sealed=True)], {}, "not checked", f"{URL} is sealed"),
        ([make_response(problem="its certificate does not verify: x")], {}, "not checked", "does not verify: x"),
        # An unverified response is enough to stop a recovery, but not enough to let it proceed.
        (
            [make_response(cluster_id="another", problem="its certificate does not verify: x")],
            {},
            "not checked",
            "verify: x",
        ),
        (
            [make_response(cluster_id=ID, problem="its certificate does not verify: x")],
            {},
            "failed",
            "is still running",
        ),
        ([make_response()], {}, "not checked", "reports no ID"),
        ([make_response(), make_response(cluster_id="another")], {}, "not checked", "A cluster is running"),
        ([make_response(cluster_id=ID)], {"cluster_id": None}, "failed", "may still be running"),
        ([make_response(reachable=False)], {"cluster_id": None}, "not checked", "the manifest has no cluster ID"),
        ([], {}, "not checked", "could not be queried"),
        ([], {"origin_urls": [], "cluster_id": None}, "not checked", "no manifest records its cluster ID"),
        ([], {"origin_urls": []}, "passed", "no known address other than the nodes being recovered"),
    ],
)
def test_verdict(responses: list[dict[str, Any]], facts: dict[str, Any], result: str, expected: str) -> None:
    arguments = {"origin_urls": [URL], "cluster_id": ID, "isolated": False, **facts}
    verdict = check_origin(responses, arguments["origin_urls"], arguments["cluster_id"], arguments["isolated"])
    assert verdict[0] == result
    assert expected in verdict[1]
