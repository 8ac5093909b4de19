# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The expiry of the chain that a real TLS server sends, also with the method for Python 3.9."""

from __future__ import annotations

import datetime as dt
import ssl
import time
from collections import defaultdict

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.scanners import infrastructure
from ansible_collections.custodes.security_dr.plugins.module_utils.net import peer_chain, tls
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat
from unit.notify.webserver import serving

KEYS = defaultdict(lambda: ec.generate_private_key(ec.SECP256R1()))
KEY = KEYS["localhost"].private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
EXPIRING = [("infrastructure.certificate", "high")]


def issue(subject, issuer, days, age=90):
    now = dt.datetime.now(dt.timezone.utc)
    builder = (
        x509.CertificateBuilder()
        .subject_name(x509.Name.from_rfc4514_string(f"CN={subject}"))
        .issuer_name(x509.Name.from_rfc4514_string(f"CN={issuer}"))
        .public_key(KEYS[subject].public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - dt.timedelta(days=age))
        .not_valid_after(now + dt.timedelta(days=days))
        .add_extension(x509.BasicConstraints(subject != "localhost", None), critical=True)
        .add_extension(x509.SubjectAlternativeName([x509.DNSName(subject)]), critical=False)
    )
    return builder.sign(KEYS[issuer], SHA256()).public_bytes(Encoding.PEM)


@pytest.fixture(params=["verified", "TLSv1_2", "TLSv1_3"])
def scan(request, tmp_path, monkeypatch):
    create_context = tls.create_tls_context

    def limit_version(*arguments, **options):
        context = create_context(*arguments, **options)
        context.maximum_version = ssl.TLSVersion[request.param]
        return context

    if request.param != "verified":
        monkeypatch.setattr(peer_chain, "HAS_VERIFIED_CHAIN", False)
        monkeypatch.setattr(tls, "create_tls_context", limit_version)

    def run(kinds, chain, root_days=900, **entry):
        served, ca = tmp_path / "served.pem", tmp_path / "ca.pem"
        served.write_bytes(chain + KEY)
        ca.write_bytes(issue("root", "root", root_days))
        with serving(b"HTTP/1.1 200 OK\r\n\r\n", (served, served)) as server:
            address = f"localhost:{server.port}"
            targets = {
                "certificates": [{"endpoint": address, "ca_cert": str(ca), **entry}],
                "vault": [{"name": name, "url": f"https://{address}", "ca_cert": str(ca)} for name in "ab"],
            }
            options = infrastructure.Options.from_config({"timeout": 60, **{kind: targets[kind] for kind in kinds}})
            result, _state = infrastructure.scan(options, time.time())
        assert result.blind_spots == []
        return [(finding.rule, finding.severity) for finding in result.findings]

    return run


@pytest.mark.parametrize("kind", ["certificates", "vault"])
def test_only_certificates_that_the_client_uses_count(scan, kind):
    start = issue("localhost", "lower", 90) + issue("root", "retired", -1) + issue("lower", "upper", 90)
    assert scan([kind], start + issue("upper", "root", 90)) == []
    assert scan([kind], start + issue("upper", "root", 2)) == EXPIRING
    assert scan([kind], start + issue("upper", "root", 90), root_days=2) == EXPIRING


def test_server_may_have_a_short_lived_certificate(scan):
    assert scan(["vault"], issue("localhost", "root", 1, age=2)) == []
    assert scan(["vault"], issue("localhost", "root", 1)) == EXPIRING


def test_entry_for_the_endpoint_sets_the_limit_of_a_server(scan):
    chain = issue("localhost", "root", 2)
    assert scan(["vault"], chain) == EXPIRING
    assert scan(["vault", "certificates"], chain, days=1) == []
