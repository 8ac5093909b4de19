# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test parallel endpoint verification. Each endpoint has its own result and does not delay the others."""

from __future__ import annotations

import threading
from collections.abc import Sequence
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.chain import Bundle
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.endpoints import Endpoint, verify_endpoints
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from OpenSSL import SSL

from .test_chain import DAY, INTERMEDIATE, NOW, ROOT, RSA_ROOT, VALID_LEAF, make_cert

BUNDLE = Bundle(ROOT.pem, "the bundle")
CHAIN = [VALID_LEAF.certificate, INTERMEDIATE.certificate]


def fake_fetch_chain(endpoint: Endpoint, timeout: float) -> Sequence[x509.Certificate]:
    errors = {
        "gone": ConnectionRefusedError(111, "Connection refused"),
        "slow": TimeoutError(),
        "plain": SSL.Error([("SSL routines", "", "wrong version number")]),
        "cut": SSL.SysCallError(-1, "Unexpected EOF"),
        "no-name": OSError(-2, "Name or service not known"),
    }
    if endpoint.host in errors:
        raise errors[endpoint.host]
    return [] if endpoint.host == "empty" else CHAIN


@pytest.mark.parametrize(
    ("host", "reason"),
    [
        ("gone", "gone:443 cannot be reached: Connection refused."),
        ("slow", "slow:443 did not respond within 3 s."),
        ("plain", "plain:443 did not complete a TLS handshake: wrong version number."),
        ("cut", "cut:443 did not complete a TLS handshake: Unexpected EOF."),
        ("no-name", "no-name:443 cannot be reached: Name or service not known."),
        ("empty", "empty:443 presented no certificate."),
        ("fd00::1", "The certificate is valid for www.example.com, not for fd00::1."),
        ("www.example.com", ""),
    ],
)
def test_result_of_each_endpoint(host: str, reason: str) -> None:
    (result,) = verify_endpoints([Endpoint(host, 443)], [], BUNDLE, timeout=3, fetch_chain=fake_fetch_chain)
    fields = result.to_dict(0)
    assert fields["reason"] == reason
    assert fields["valid"] is (reason == "")


def test_server_name_replaces_the_host() -> None:
    (result,) = verify_endpoints(
        [Endpoint("10.0.0.7", 636, "www.example.com")], [], BUNDLE, fetch_chain=fake_fetch_chain
    )
    assert result.to_dict(0)["valid"]


@pytest.mark.parametrize(("preferred", "other"), [("ECDSA", "RSA"), ("RSA", "ECDSA")])
def test_both_certificates_of_a_server_are_verified(preferred, other):
    chains = {"ECDSA": CHAIN, "RSA": [make_cert("expired", ROOT, key=RSA_ROOT.key, valid_until=-DAY / 2).certificate]}

    def fetch_chain(endpoint, _timeout):
        return chains[endpoint.key_type or preferred]

    results = verify_endpoints([Endpoint("www.example.com", 443)], [], BUNDLE, fetch_chain=fetch_chain)
    assert [result.name for result in results] == ["www.example.com:443", f"www.example.com:443 ({other})"]
    assert [result.to_dict(0)["valid"] for result in results] == [preferred == "ECDSA", other == "ECDSA"]


def test_minimum_validity() -> None:
    (result,) = verify_endpoints([Endpoint("www.example.com", 443)], [], BUNDLE, fetch_chain=fake_fetch_chain)
    fields = result.to_dict(31)
    assert not fields["valid"]
    assert "less than the required 31" in fields["reason"]


def test_parallel_limit_and_order_of_results() -> None:
    running, max_running, lock = 0, 0, threading.Lock()
    barrier = threading.Barrier(4, timeout=60)

    def fetch_peer_chain(_endpoint: Endpoint, _timeout: float) -> Sequence[x509.Certificate]:
        nonlocal running, max_running
        with lock:
            running += 1
            max_running = max(max_running, running)
        barrier.wait()
        with lock:
            running -= 1
        return CHAIN

    endpoints = [Endpoint(f"host-{number}", 443) for number in range(40)]
    result = verify_endpoints(endpoints, [], BUNDLE, parallel=4, fetch_chain=fetch_peer_chain)
    assert max_running == 4
    assert [item.name for item in result] == [item.name for item in endpoints]


def test_files(tmp_path: Path) -> None:
    full_chain, empty, key = tmp_path / "whole.pem", tmp_path / "empty.pem", tmp_path / "key.pem"
    full_chain.write_bytes(VALID_LEAF.key_pem + VALID_LEAF.pem + INTERMEDIATE.pem)
    empty.write_bytes(b"")
    key.write_bytes(VALID_LEAF.key_pem)
    paths = [str(full_chain), str(empty), str(key), str(tmp_path / "gone.pem")]
    fields = [item.to_dict(0) for item in verify_endpoints([], paths, BUNDLE)]
    assert [item["valid"] for item in fields] == [True, False, False, False]
    assert "contains no PEM certificate" in fields[1]["reason"]
    assert "contains no PEM certificate" in fields[2]["reason"]
    assert "cannot be read: No such file" in fields[3]["reason"]


ALT_NAMES, POLICIES = "2.5.29.17", "2.5.29.32"


def make_unreadable(extensions: list[tuple[str, str]]) -> x509.Certificate:
    """Return a certificate with the given extensions, each an OID and its value in hexadecimal."""
    values = [x509.UnrecognizedExtension(x509.ObjectIdentifier(oid), bytes.fromhex(der)) for oid, der in extensions]
    unchecked = [x509.Extension(value.oid, False, value) for value in values]
    name, key = ROOT.certificate.subject, VALID_LEAF.key.public_key()
    builder = x509.CertificateBuilder(name, VALID_LEAF.certificate.subject, key, 1, NOW - DAY, NOW + DAY, unchecked)
    return builder.sign(ROOT.key, hashes.SHA256())


@pytest.mark.parametrize(
    "extensions",
    [[(ALT_NAMES, "300787050a00000101")], [(POLICIES, "ffff")], [(ALT_NAMES, "3003820161")] * 2],
    ids=["address of five octets", "invalid policies", "two lists of names"],
)
def test_unreadable_certificate_does_not_hide_other_endpoints(extensions: list[tuple[str, str]]) -> None:
    chains = {1: [make_unreadable(extensions)], 2: CHAIN}
    endpoints = [Endpoint("www.example.com", port) for port in chains]
    bad, good = verify_endpoints(endpoints, [], BUNDLE, fetch_chain=lambda endpoint, _timeout: chains[endpoint.port])
    assert "A certificate cannot be parsed" in bad.to_dict(0)["reason"]
    assert good.to_dict(0)["valid"]
