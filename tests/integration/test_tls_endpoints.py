# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests with real TLS endpoints: valid, expired, hanging, and without TLS; and a thousand in parallel."""

from __future__ import annotations

import socket
import ssl
import threading
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.tls.chain import Bundle
from ansible_collections.custodes.security_dr.plugins.module_utils.tls.endpoints import Endpoint, verify_endpoints
from lab.pki import Authority
from lab.receiver import Receiver


@pytest.fixture(scope="module")
def authority(tmp_path_factory: pytest.TempPathFactory) -> Authority:
    return Authority(tmp_path_factory.mktemp("pki"))


@pytest.fixture
def stack() -> Iterator[ExitStack]:
    with ExitStack() as exit_stack:
        yield exit_stack


def serve(stack: ExitStack, certificate: tuple[Path, Path]) -> int:
    return int(stack.enter_context(Receiver(certificate=certificate)).https.rpartition(":")[2])


def start_hanging_server(stack: ExitStack) -> int:
    """Start a server that accepts connections and never answers. Return its port."""
    server = stack.enter_context(socket.create_server(("127.0.0.1", 0), backlog=16))
    return int(server.getsockname()[1])


def test_reports_the_result_of_each_endpoint(authority: Authority, stack: ExitStack) -> None:
    bundle = Bundle(authority.ca_file.read_bytes(), str(authority.ca_file))
    valid_port = serve(stack, authority.issue("valid"))
    expired = serve(stack, authority.issue("expired", expired=True))
    plain = int(stack.enter_context(Receiver()).http.rpartition(":")[2])
    endpoints = [
        Endpoint("127.0.0.1", valid_port),
        Endpoint("localhost", valid_port),
        Endpoint("127.0.0.1", valid_port, "other.example.com"),
        Endpoint("127.0.0.1", expired),
        Endpoint("127.0.0.1", plain),
        Endpoint("127.0.0.1", start_hanging_server(stack)),
        Endpoint("127.0.0.1", 1),
    ]
    fields = [entry.to_dict(0) for entry in verify_endpoints(endpoints, [], bundle, timeout=10)]
    assert [entry["valid"] for entry in fields] == [True, True, False, False, False, False, False]
    reasons = [
        "",
        "",
        "not for other.example.com",
        "expired on",
        "not complete a TLS handshake",
        "within 10 s",
        "refused",
    ]
    for entry, reason in zip(fields, reasons, strict=True):
        assert reason in entry["reason"]
    assert 6 < fields[0]["days_left"] < 8


@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
def test_scans_a_server_that_requires_a_client_certificate(
    authority: Authority, stack: ExitStack, version: ssl.TLSVersion
) -> None:
    bundle = Bundle(authority.ca_file.read_bytes(), str(authority.ca_file))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*authority.issue("demanding"))
    context.load_verify_locations(authority.ca_file)
    context.verify_mode = ssl.CERT_REQUIRED
    context.maximum_version = version
    listener = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
    errors: list[str] = []

    def serve() -> None:
        connection, _address = listener.accept()
        with connection:
            try:
                context.wrap_socket(connection, server_side=True)
            except OSError as error:
                errors.append(str(error))

    server = threading.Thread(target=serve)
    server.start()
    (result,) = verify_endpoints([Endpoint("127.0.0.1", int(listener.getsockname()[1]))], [], bundle)
    server.join()
    assert len(errors) == 1
    fields = result.to_dict(0)
    assert fields["valid"], fields["reason"]


def test_scans_a_thousand_endpoints_even_if_some_hang(authority: Authority, stack: ExitStack) -> None:
    bundle = Bundle(authority.ca_file.read_bytes(), str(authority.ca_file))
    valid_port = serve(stack, authority.issue("many"))
    hanging_port = start_hanging_server(stack)
    endpoints = [Endpoint("127.0.0.1", hanging_port if number % 100 == 0 else valid_port) for number in range(1000)]
    result = verify_endpoints(endpoints, [], bundle, timeout=20)
    assert [not entry.verdict for entry in result] == [number % 100 == 0 for number in range(1000)]
