# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests with real TLS endpoints: valid, expired, hanging, and without TLS; and hundreds in parallel."""

from __future__ import annotations

import socket
import ssl
import threading
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.chain import Bundle
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.endpoints import (
    Endpoint,
    EndpointResult,
    verify_endpoints,
)
from lab.pki import Authority
from lab.processes import wait_for
from lab.receiver import Receiver
from unit.pki.test_chain import ROOT, RSA_ROOT, make_cert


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


def count_open_files() -> int:
    return len(list(Path("/proc/self/fd").iterdir()))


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


def scan_once(context: ssl.SSLContext, bundle: Bundle) -> tuple[list[EndpointResult], list[str]]:
    """Scan a server with this context. Return the results, and the server's errors in the two handshakes."""
    errors: list[str] = []

    def accept() -> None:
        for _handshake in range(2):
            with listener.accept()[0] as connection:
                try:
                    context.wrap_socket(connection, server_side=True).close()
                except OSError as error:
                    errors.append(str(error))

    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(60)
        server = threading.Thread(target=accept)
        server.start()
        results = verify_endpoints([Endpoint("127.0.0.1", listener.getsockname()[1])], [], bundle, timeout=60)
        server.join()
    return results, errors


def test_reports_both_certificates_of_a_server_with_two_key_types(authority: Authority, tmp_path: Path) -> None:
    old = make_cert("127.0.0.1", ROOT, names=["127.0.0.1"], key=RSA_ROOT.key)
    (tmp_path / "rsa.pem").write_bytes(old.key_pem + old.pem)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tmp_path / "rsa.pem")
    context.load_cert_chain(*authority.issue("ecdsa"))
    results = scan_once(context, Bundle(authority.ca_file.read_bytes() + ROOT.pem, "both.pem"))[0]
    assert [result.to_dict(0)["anchor"]["subject"] for result in results] == ["CN=custodes lab CA", "CN=Root"]
    assert results[1].name.endswith(" (RSA)")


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
    (result,), errors = scan_once(context, bundle)
    assert len(errors) == 2
    fields = result.to_dict(0)
    assert fields["valid"], fields["reason"]


def test_scans_more_endpoints_than_it_has_threads_even_if_some_hang(authority: Authority, stack: ExitStack) -> None:
    bundle = Bundle(authority.ca_file.read_bytes(), str(authority.ca_file))
    valid_port = serve(stack, authority.issue("many"))
    hanging_port = start_hanging_server(stack)
    hangs = [number % 20 == 0 for number in range(200)]
    endpoints = [Endpoint("127.0.0.1", hanging_port if hanging else valid_port) for hanging in hangs]
    open_files = count_open_files()
    result = verify_endpoints(endpoints, [], bundle, timeout=20)
    assert [not entry.verdict for entry in result] == hangs
    # With a leak, a scan of a thousand endpoints would reach the usual limit of open files.
    wait_for("all connections to close", lambda: count_open_files() <= open_files)
