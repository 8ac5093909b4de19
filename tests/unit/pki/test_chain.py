# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that chain verification agrees with a handshake by Python's ssl module on the same chain."""

from __future__ import annotations

import datetime as dt
import ipaddress
import ssl
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import TlsError
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.chain import (
    Bundle,
    parse_certificates,
    verify_chain,
)
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID
from OpenSSL import crypto

NOW = dt.datetime.now(dt.timezone.utc)
DAY = dt.timedelta(days=1)
KEY_USAGES = ("digital_signature", "content_commitment", "key_encipherment", "data_encipherment", "key_agreement")
NO_KEY_USAGE = dict.fromkeys((*KEY_USAGES, "key_cert_sign", "crl_sign", "encipher_only", "decipher_only"), False)
CA_KEY_USAGE = x509.KeyUsage(**{**NO_KEY_USAGE, "key_cert_sign": True})


@dataclass
class CertPair:
    """A certificate and its key."""

    certificate: x509.Certificate
    key: ec.EllipticCurvePrivateKey | rsa.RSAPrivateKey

    @property
    def pem(self) -> bytes:
        return self.certificate.public_bytes(serialization.Encoding.PEM)

    @property
    def key_pem(self) -> bytes:
        return self.key.private_bytes(
            serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
        )


Key = ec.EllipticCurvePrivateKey | rsa.RSAPrivateKey


def make_cert(
    name: str,
    issuer: CertPair | None = None,
    *,
    ca: bool = False,
    valid_from: dt.timedelta = -DAY,
    valid_until: dt.timedelta = 30 * DAY,
    names: Sequence[str] = ("www.example.com",),
    key: Key | None = None,
    usage: Sequence[x509.ObjectIdentifier] = (),
) -> CertPair:
    key = key or ec.generate_private_key(ec.SECP256R1())
    subject = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)])
    builder = (
        x509.CertificateBuilder(
            issuer_name=issuer.certificate.subject if issuer else subject,
            subject_name=subject,
            public_key=key.public_key(),
            serial_number=x509.random_serial_number(),
            not_valid_before=NOW + valid_from,
            not_valid_after=NOW + valid_until,
        )
        .add_extension(x509.BasicConstraints(ca=ca, path_length=None), critical=True)
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), critical=False)
        .add_extension(
            x509.AuthorityKeyIdentifier.from_issuer_public_key((issuer.key if issuer else key).public_key()),
            critical=False,
        )
    )
    if ca:
        # Python 3.13 rejects a CA certificate without this extension.
        builder = builder.add_extension(CA_KEY_USAGE, critical=True)
    else:
        alternatives = [x509.IPAddress(ipaddress.ip_address(n)) if n[0].isdigit() else x509.DNSName(n) for n in names]
        builder = builder.add_extension(x509.SubjectAlternativeName(alternatives), critical=False)
    if usage:
        builder = builder.add_extension(x509.ExtendedKeyUsage(usage), critical=False)
    return CertPair(builder.sign((issuer or CertPair(None, key)).key, hashes.SHA256()), key)  # type: ignore[arg-type]


ROOT = make_cert("Root", ca=True, valid_from=-400 * DAY, valid_until=400 * DAY)
REBUILT_ROOT = make_cert("Root", ca=True, valid_from=-400 * DAY, valid_until=400 * DAY)
OTHER_ROOT = make_cert("Other root", ca=True)
INTERMEDIATE = make_cert("Intermediate", ROOT, ca=True, valid_from=-400 * DAY, valid_until=300 * DAY)
EXPIRED_INTERMEDIATE = make_cert("Old intermediate", ROOT, ca=True, valid_from=-400 * DAY, valid_until=-DAY)
VALID_LEAF = make_cert("good", INTERMEDIATE)
NO_CA = make_cert("no ca", make_cert("leaf", INTERMEDIATE))
SELF_SIGNED = make_cert("alone")

CASES = {
    "good": ([VALID_LEAF, INTERMEDIATE], ROOT, ""),
    "good, with the root": ([VALID_LEAF, INTERMEDIATE, ROOT], ROOT, ""),
    "wrong order": ([VALID_LEAF, ROOT, INTERMEDIATE], ROOT, ""),
    "expired": (
        [make_cert("x", INTERMEDIATE, valid_from=-9 * DAY, valid_until=-DAY), INTERMEDIATE],
        ROOT,
        "expired on",
    ),
    "not yet valid": ([make_cert("x", INTERMEDIATE, valid_from=DAY), INTERMEDIATE], ROOT, "is not valid before"),
    "the intermediate has expired": (
        [make_cert("x", EXPIRED_INTERMEDIATE), EXPIRED_INTERMEDIATE],
        ROOT,
        "at depth 1, CN=Old intermediate, expired on",
    ),
    "no intermediate": ([VALID_LEAF], ROOT, "CN=Intermediate is missing from the chain"),
    "another root": ([make_cert("x", OTHER_ROOT)], ROOT, "CN=Other root is missing from the chain and from the bundle"),
    "another root, sent": (
        [make_cert("x", OTHER_ROOT), OTHER_ROOT],
        ROOT,
        "chains to the root CN=Other root, which is not in",
    ),
    "a root of the same name": ([make_cert("x", REBUILT_ROOT)], ROOT, "the CA was rebuilt"),
    "self-signed": ([SELF_SIGNED], ROOT, "is self-signed and not in"),
    "signed by a server certificate": (
        [make_cert("x", leaf := make_cert("leaf", INTERMEDIATE)), leaf, INTERMEDIATE],
        ROOT,
        "is not a CA cert",
    ),
}


def ssl_error(chain: Sequence[CertPair], root: CertPair, directory: Path) -> str:
    """Return the verification error from a handshake with Python's ssl module, or an empty string on success."""
    file = directory / "chain.pem"
    file.write_bytes(chain[0].key_pem + b"".join(cert.pem for cert in chain))
    server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    server.load_cert_chain(file)
    client = ssl.create_default_context(cadata=root.pem.decode())
    client.check_hostname = False
    to_client, to_server = ssl.MemoryBIO(), ssl.MemoryBIO()
    peers = [
        client.wrap_bio(to_client, to_server),
        server.wrap_bio(to_server, to_client, server_side=True),
    ]
    for _round in range(6):
        for peer in peers:
            try:
                peer.do_handshake()
            except ssl.SSLWantReadError:
                continue
            except ssl.SSLCertVerificationError as error:
                return error.verify_message
            except ssl.SSLError:
                continue
    return ""


@pytest.mark.parametrize("case", CASES)
def test_verdict_agrees_with_a_client(case: str, tmp_path: Path) -> None:
    chain, root, reason = CASES[case]
    verdict = verify_chain([cert.certificate for cert in chain], Bundle(root.pem, "the bundle"))
    assert reason in verdict.reason
    assert (verdict.reason == "") is (reason == "")
    assert verdict.chain_valid is (reason == "")
    assert (ssl_error(chain, root, tmp_path) == "") is verdict.chain_valid
    assert (verdict.anchor is not None) is verdict.chain_valid


def test_fields_of_a_valid_chain() -> None:
    verdict = verify_chain(
        [VALID_LEAF.certificate, INTERMEDIATE.certificate], Bundle(ROOT.pem, "the bundle"), "www.example.com"
    )
    assert verdict.host_matches is True
    assert verdict.subject == "CN=good"
    assert verdict.issuer == "CN=Intermediate"
    assert verdict.names == ["www.example.com"]
    assert 29.9 < verdict.days_left < 30.1
    assert verdict.anchor is not None
    assert verdict.anchor["subject"] == "CN=Root"
    assert [cert["subject"] for cert in verdict.chain] == ["CN=good", "CN=Intermediate"]


@pytest.mark.parametrize(
    ("names", "host", "matches"),
    [
        (["www.example.com"], "WWW.example.com.", True),
        (["*.example.com"], "www.example.com", True),
        (["*.example.com"], "a.b.example.com", False),
        (["*.example.com"], "example.com", False),
        (["*.com"], "example.com", False),
        (["10.0.0.1"], "10.0.0.1", True),
        (["10.0.0.1"], "10.0.0.2", False),
        (["www.example.com"], "10.0.0.1", False),
    ],
)
def test_host_name_matching(names: list[str], host: str, matches: bool) -> None:
    verdict = verify_chain([make_cert("x", ROOT, names=names).certificate], Bundle(ROOT.pem, "the bundle"), host)
    assert verdict.chain_valid
    assert verdict.host_matches is matches
    assert (f"not for {host}" in verdict.reason) is not matches


@pytest.mark.parametrize(
    ("usage", "accepted"),
    [
        ((), True),
        ((ExtendedKeyUsageOID.CLIENT_AUTH,), False),
        ((ExtendedKeyUsageOID.ANY_EXTENDED_KEY_USAGE,), False),
        ((ExtendedKeyUsageOID.CODE_SIGNING, ExtendedKeyUsageOID.CLIENT_AUTH), False),
        ((ExtendedKeyUsageOID.CLIENT_AUTH, ExtendedKeyUsageOID.SERVER_AUTH), True),
    ],
)
def test_extended_key_usage_of_servers(usage: Sequence[x509.ObjectIdentifier], accepted: bool, tmp_path: Path) -> None:
    cert, bundle = make_cert("x", ROOT, usage=usage), Bundle(ROOT.pem, "the bundle")
    verdict = verify_chain([cert.certificate], bundle, "www.example.com")
    assert verdict.chain_valid is accepted
    assert ("not valid for servers (extended key usage)" in verdict.reason) is not accepted
    assert (ssl_error([cert], ROOT, tmp_path) == "") is accepted
    # The purpose of a certificate in a file is unknown, so it is not checked.
    assert verify_chain([cert.certificate], bundle).reason == ""


def test_each_root_with_the_same_key_verifies_against_a_bundle_of_both() -> None:
    renewed = make_cert("Root", ca=True, key=ROOT.key)
    for root in (ROOT, renewed):
        verdict = verify_chain([root.certificate], Bundle(ROOT.pem + renewed.pem, "the bundle"))
        assert (verdict.reason, verdict.self_signed, verdict.anchors) == ("", True, [verdict.fingerprint_sha256])


def test_cross_certificate_with_the_name_of_its_issuer_is_not_a_root() -> None:
    for cross in make_namesake_cross_certificates():
        verdict = verify_chain([cross.certificate], Bundle(cross.pem, "the bundle"))
        assert (verdict.self_signed, verdict.chain_valid) == (False, False)


def make_namesake_cross_certificates() -> list[CertPair]:
    """Return certificates that ROOT signed for another key of its name. In the second, even the key IDs are equal."""
    return [make_cert("Root", ROOT, ca=True), sign_with_hash(REBUILT_ROOT, ROOT, "sha256")]


@pytest.mark.parametrize(
    ("other", "problem"),
    [
        (b"-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n", "reject the whole file"),
        (b"-----BEGIN X509 CRL-----\nAAAA\n-----END X509 CRL-----\n", "reject the whole file"),
        (OTHER_ROOT.pem.strip() + REBUILT_ROOT.pem, "reject the whole file"),
        (OTHER_ROOT.pem[:200], "reject the whole file"),
        (OTHER_ROOT.pem.replace(b" CERT", b" TRUSTED CERT"), "ignores each TRUSTED CERTIFICATE"),
        (b"#" + OTHER_ROOT.pem, ""),
    ],
    ids=["damaged", "damaged CRL", "no line break", "truncated", "trust settings", "comment"],
)
def test_content_that_clients_cannot_use_does_not_hide_the_other_roots(other: bytes, problem: str) -> None:
    bundle = Bundle(ROOT.pem + other, "x.pem")
    assert len(bundle.roots) == 1
    assert verify_chain([VALID_LEAF.certificate, INTERMEDIATE.certificate], bundle).chain_valid
    assert [problem in text for text in bundle.problems] == [True] * bool(problem)


def test_chain_file_without_a_line_break_fails() -> None:
    with pytest.raises(TlsError, match="a line break is missing"):
        parse_certificates(VALID_LEAF.pem.strip() + INTERMEDIATE.pem, "x.pem")


def test_root_with_an_extension_that_only_openssl_accepts_is_valid() -> None:
    name, key = ROOT.certificate.subject, ROOT.key
    extensions = [*ROOT.certificate.extensions]
    odd = x509.UnrecognizedExtension(x509.ObjectIdentifier("1.3.6.1.5.5.7.1.24"), bytes.fromhex("3003020163"))
    builder = x509.CertificateBuilder(name, name, key.public_key(), 1, NOW - DAY, NOW + DAY, extensions)
    root = CertPair(builder.add_extension(odd, critical=False).sign(key, hashes.SHA256()), key)
    bundle = Bundle(root.pem, "x.pem")
    assert verify_chain([root.certificate], bundle).chain_valid
    assert verify_chain([make_cert("x", root).certificate], bundle, "www.example.com").chain_valid


def rsa_key(bits: int) -> rsa.RSAPrivateKey:
    return rsa.generate_private_key(65537, bits)


def sign_with_hash(cert: CertPair, issuer: CertPair, algorithm: str) -> CertPair:
    """Sign the certificate again with another hash. cryptography no longer supports weak hashes."""
    native = crypto.X509.from_cryptography(cert.certificate)
    native.sign(crypto.PKey.from_cryptography_key(issuer.key), algorithm)
    return CertPair(native.to_cryptography(), cert.key)


RSA_ROOT = make_cert("RSA root", ca=True, key=rsa_key(2048))
SHA1_ROOT = sign_with_hash(RSA_ROOT, RSA_ROOT, "sha1")
WEAK_ROOT = make_cert("Weak root", ca=True, key=rsa_key(1024))
WEAK_INTERMEDIATE = make_cert("Weak intermediate", ROOT, ca=True, key=rsa_key(1024))
WEAK_CURVE = ec.generate_private_key(ec.SECP192R1())


@pytest.mark.parametrize(
    ("chain", "root", "reason"),
    [
        ([make_cert("x", ROOT, key=rsa_key(2048))], ROOT, ""),
        (
            [make_cert("x", ROOT, key=rsa_key(1024))],
            ROOT,
            "The certificate has a key or signature that is too weak (a key of 1024",
        ),
        ([make_cert("x", ROOT, key=WEAK_CURVE)], ROOT, "a key of 192 bits, the minimum is 224"),
        (
            [make_cert("x", WEAK_INTERMEDIATE), WEAK_INTERMEDIATE],
            ROOT,
            "The certificate at depth 1, CN=Weak intermediate, has a key",
        ),
        ([make_cert("x", WEAK_ROOT)], WEAK_ROOT, "The certificate at depth 1, CN=Weak root, has a key"),
        (
            [sign_with_hash(make_cert("x", RSA_ROOT), RSA_ROOT, "sha1")],
            RSA_ROOT,
            "too weak (signed with SHA1). Reissue it.",
        ),
        ([sign_with_hash(make_cert("x", RSA_ROOT), RSA_ROOT, "md5")], RSA_ROOT, "too weak (signed with MD5)"),
        # Clients do not check the signature of a trusted root.
        ([make_cert("x", SHA1_ROOT)], SHA1_ROOT, ""),
    ],
)
def test_weak_keys_and_signatures(chain: list[CertPair], root: CertPair, reason: str) -> None:
    verdict = verify_chain([cert.certificate for cert in chain], Bundle(root.pem, "the bundle"))
    assert reason in verdict.reason
    assert verdict.chain_valid is (reason == "")
    assert (verdict.anchor is None) is not verdict.chain_valid


def test_strength_of_a_root_is_checked_only_for_a_host() -> None:
    assert verify_chain([WEAK_ROOT.certificate], Bundle(WEAK_ROOT.pem, "the bundle")).chain_valid
    assert (
        "too weak"
        in verify_chain([WEAK_ROOT.certificate], Bundle(WEAK_ROOT.pem, "the bundle"), "www.example.com").reason
    )


def test_bundle_without_certificates_fails() -> None:
    with pytest.raises(TlsError, match=r"/etc/x\.pem contains no PEM certificate"):
        Bundle(b"nothing", "/etc/x.pem")


def test_damaged_certificate_fails() -> None:
    with pytest.raises(TlsError, match=r"Certificate 2 of x\.pem is damaged"):
        parse_certificates(ROOT.pem + b"-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n", "x.pem")


def test_unwritable_temporary_directory_is_named_as_the_cause(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path / "missing"))
    with pytest.raises(TlsError, match="Cannot write a temporary copy"):
        Bundle(ROOT.pem, "x.pem")
