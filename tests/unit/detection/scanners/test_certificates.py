# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the certificate expiry parser against the cryptography package and with other file contents."""

from __future__ import annotations

import datetime as dt
import os
from contextlib import suppress
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.files import read_regular
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.scanners import certificates
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import NameOID
from hypothesis import given, settings
from hypothesis import strategies as st

UTC = dt.timezone.utc
KEY = ec.generate_private_key(ec.SECP256R1())
NOW = dt.datetime(2026, 6, 1, tzinfo=UTC)
EARLIEST_EXPIRY = dt.datetime(1961, 1, 1, tzinfo=UTC)


def make_certificate(end: dt.datetime, name: str = "host", serial: int = 1, extensions: int = 0) -> x509.Certificate:
    subject = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)])
    builder = (
        x509.CertificateBuilder()
        .subject_name(subject)
        .issuer_name(subject)
        .public_key(KEY.public_key())
        .serial_number(serial)
        .not_valid_before(dt.datetime(1960, 1, 1, tzinfo=UTC))
        .not_valid_after(end)
    )
    for number in range(extensions):
        oid = x509.ObjectIdentifier(f"1.2.3.{number + 1}")
        builder = builder.add_extension(x509.UnrecognizedExtension(oid, b"x" * 200), critical=False)
    return builder.sign(KEY, hashes.SHA256())


def to_pem(*chain: x509.Certificate) -> bytes:
    return b"".join(cert.public_bytes(serialization.Encoding.PEM) for cert in chain)


def to_der(cert: x509.Certificate) -> bytes:
    return cert.public_bytes(serialization.Encoding.DER)


VALID_DER = to_der(make_certificate(NOW))


@given(
    seconds=st.integers(0, (dt.datetime.max.replace(tzinfo=UTC) - EARLIEST_EXPIRY) // dt.timedelta(seconds=1)),
    name=st.text("abc é中", min_size=1, max_size=64).filter(lambda name: len(name.encode()) <= 64),
    serial=st.integers(1, 2**158),
    extensions=st.integers(0, 20),
)
def test_expiry_date_matches_the_certificate(seconds: int, name: str, serial: int, extensions: int) -> None:
    end = EARLIEST_EXPIRY + dt.timedelta(seconds=seconds)
    cert = make_certificate(end, name, serial, extensions)
    assert certificates.read_expiry_dates(to_der(cert)) == [end]
    assert certificates.read_expiry_dates(b"leaf:\n" + to_pem(cert) + b"more text\n" + to_pem(cert)) == [end, end]


@settings(deadline=None)
@given(st.data())
def test_damaged_data_only_raises_value_error(data: st.DataObject) -> None:
    content = bytearray(VALID_DER)
    for _time in range(data.draw(st.integers(0, 4))):
        content[data.draw(st.integers(0, len(content) - 1))] = data.draw(st.integers(0, 255))
    length = data.draw(st.integers(0, len(content)))
    with suppress(ValueError):
        certificates.read_expiry_dates(bytes(content[:length]))


@given(st.binary(max_size=60))
def test_random_data_only_raises_value_error(noise: bytes) -> None:
    for content in (noise, b"\x30\x20\x30\x1e" + noise, b"-----BEGIN CERTIFICATE-----" + noise):
        with pytest.raises(ValueError, match="certificate"):
            certificates.read_expiry_dates(content)


def test_truncated_certificate_in_a_chain_is_an_error() -> None:
    chain = to_pem(make_certificate(NOW), make_certificate(NOW))
    with pytest.raises(ValueError, match="damaged certificate"):
        certificates.read_expiry_dates(chain[:-40])


def test_private_key_in_the_same_file_is_ignored() -> None:
    key = KEY.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    assert certificates.read_expiry_dates(key + to_pem(make_certificate(NOW))) == [NOW]
    with pytest.raises(ValueError, match="contains no certificate"):
        certificates.read_expiry_dates(key)


def test_certificate_with_enough_days_left_is_not_reported() -> None:
    assert certificates.check_expiry("/x.pem", [NOW + dt.timedelta(days=14)], NOW, 14) == []


def test_certificate_that_expires_soon_is_reported_with_its_date() -> None:
    (finding,) = certificates.check_expiry("/x.pem", [NOW + dt.timedelta(days=2, hours=12)], NOW, 14)
    assert finding.severity == "high"
    assert finding.summary == "/x.pem expires on 2026-06-03 12:00 UTC, in 2.5 days."


def test_expired_certificate_is_critical_with_the_same_fingerprint() -> None:
    early_warning = certificates.check_expiry("/x.pem", [NOW + dt.timedelta(days=1)], NOW, 14)[0]
    (finding,) = certificates.check_expiry("/x.pem", [NOW + dt.timedelta(days=99), NOW], NOW, 14)
    assert finding.severity == "critical"
    assert finding.summary == "Certificate 2 of 2 in /x.pem expired on 2026-06-01 00:00 UTC."
    assert finding.fingerprint == early_warning.fingerprint


def test_only_regular_files_of_limited_size_are_read(tmp_path: Path) -> None:
    os.mkfifo(tmp_path / "fifo")
    with pytest.raises(OSError, match="not a regular file"):
        read_regular(str(tmp_path / "fifo"), 10)
    with pytest.raises(OSError, match=r"regular|directory"):
        read_regular(str(tmp_path), 10)
    (tmp_path / "big").write_bytes(b"x" * 11)
    with pytest.raises(OSError, match="larger than 10 bytes"):
        read_regular(str(tmp_path / "big"), 10)
    (tmp_path / "big").write_bytes(b"x" * 10)
    assert read_regular(str(tmp_path / "big"), 10) == b"x" * 10
