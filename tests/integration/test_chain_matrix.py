# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare the verdict on generated chains with a real OpenSSL handshake and with Go's crypto/x509.

Each situation is generated for each key type, and for each order of each subset of its roots.
To print the number of cases and the differences between the clients, run pytest with -s.
"""

from __future__ import annotations

import datetime as dt
import ipaddress
import json
import os
import ssl
import subprocess
import tempfile
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import cache, cached_property
from itertools import permutations
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.chain import Bundle, fingerprint, verify_chain
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, padding, rsa
from cryptography.x509.oid import ExtendedKeyUsageOID as Purpose
from cryptography.x509.oid import NameOID
from lab.binaries import GO, QUICK_BUILD, binary
from lab.pki import FAST_CURVE, usage
from OpenSSL import crypto

NOW = dt.datetime.now(dt.timezone.utc)
HOST = "www.example.com"
KEY_TYPES = ("ec", "ed25519", "rsa", "rsa-pss")

GO_ACCEPTS_MORE = {
    "same name, other key, no key identifiers",
    "same key, the certificate names the old serial number",
    "any purpose",
    "key usage of the server excludes TLS",
    "wildcard for a top-level domain",
    "cross-signed intermediate",
    "cross-signed root, sent with both roots",
}
"""Situations in which Go accepts a chain that OpenSSL rejects. The collection follows the stricter client."""


@cache
def make_key(key_type: str, _role: str) -> Any:
    """Return one key for each type and role, because RSA keys take long to generate."""
    if key_type == "rsa-pss":
        return make_key("rsa", _role)
    if key_type == "rsa":
        return rsa.generate_private_key(65537, 2048)
    return ed25519.Ed25519PrivateKey.generate() if key_type == "ed25519" else ec.generate_private_key(ec.SECP256R1())


@dataclass(frozen=True)
class Issued:
    """A certificate and its key."""

    certificate: x509.Certificate
    key: Any


@dataclass(frozen=True)
class Factory:
    """Creates certificates with one type of key."""

    key_type: str

    def ca(
        self, name: str, issuer: Issued | None = None, *, key: str = "", length: int | None = None, **more: Any
    ) -> Issued:
        """Return a CA certificate. CAs with the same `key` (by default the name) share their key."""
        extensions = [x509.BasicConstraints(ca=True, path_length=length), usage(certificates=True)]
        return self._sign(name, make_key(self.key_type, key or name), issuer, extensions, **more)

    def server(self, issuer: Issued, name: str | x509.GeneralName = HOST, **more: Any) -> Issued:
        """Return a server certificate. The type of its key does not affect the chain."""
        alt_name = x509.DNSName(name) if isinstance(name, str) else name
        return self._sign("server", make_key("ec", "server"), issuer, [x509.SubjectAlternativeName([alt_name])], **more)

    def _sign(
        self,
        name: str,
        key: Any,
        issuer: Issued | None,
        extensions: list[x509.ExtensionType],
        *,
        days: int = 30,
        extra: x509.ExtensionType | None = None,
        identify_by: str = "key",
    ) -> Issued:
        subject = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)])
        issuer_name, signer = (issuer.certificate.subject, issuer.key) if issuer else (subject, key)
        start, end = NOW - dt.timedelta(days=9), NOW + dt.timedelta(days=days)
        builder = x509.CertificateBuilder(
            issuer_name, subject, key.public_key(), x509.random_serial_number(), start, end
        )
        identifier = x509.AuthorityKeyIdentifier.from_issuer_public_key(signer.public_key())
        if issuer and identify_by == "serial":
            owner = [x509.DirectoryName(issuer.certificate.issuer)]
            identifier = x509.AuthorityKeyIdentifier(identifier.key_identifier, owner, issuer.certificate.serial_number)
        identifiers = [x509.SubjectKeyIdentifier.from_public_key(key.public_key()), identifier]
        for extension in [*extensions, *([] if identify_by == "name" else identifiers), *([extra] if extra else [])]:
            critical = isinstance(extension, (x509.BasicConstraints, x509.NameConstraints, x509.UnrecognizedExtension))
            builder = builder.add_extension(extension, critical)
        pss = padding.PSS(padding.MGF1(hashes.SHA256()), 32) if self.key_type == "rsa-pss" else None
        algorithm = None if self.key_type == "ed25519" else hashes.SHA256()
        return Issued(builder.sign(signer, algorithm, rsa_padding=pss), key)


def with_sha1(issued: Issued, issuer: Issued) -> Issued:
    """Sign a certificate again with SHA-1, which cryptography no longer does."""
    native = crypto.X509.from_cryptography(issued.certificate)
    native.sign(crypto.PKey.from_cryptography_key(issuer.key), "sha1")
    return Issued(native.to_cryptography(), issued.key)


Situation = tuple[str, list[Issued], list[Issued], str]
"""Name, the chain that the server sends, the roots to make bundles of, and the host."""


def generate_rotations(make: Factory) -> Iterator[Situation]:
    old, new = make.ca("old"), make.ca("new")
    intermediate = make.ca("intermediate", new)
    chain = [make.server(intermediate), intermediate]
    cross, expired_cross = make.ca("new", old), make.ca("new", old, days=-1)
    renewed, expired_old, rebuilt = make.ca("old", days=90), make.ca("old", days=-1), make.ca("old", key="new")
    same_name_cross = make.ca("old", old, key="new")
    yield "plain", chain, [old, new], HOST
    yield "cross-signed root", [*chain, cross], [old, new], HOST
    yield "cross-signed root, sent with both roots", [*chain, new, cross, old], [old, new], HOST
    yield "expired cross-certificate", [*chain, expired_cross], [old, new], HOST
    yield "expired and valid cross-certificate", [*chain, expired_cross, cross], [old, new], HOST
    yield "cross path through an expired root", [*chain, cross], [expired_old, new], HOST
    yield "roots that cross-sign each other", [*chain, cross, make.ca("old", new)], [old, new], HOST
    yield "cross-signed intermediate", [*chain, make.ca("intermediate", old)], [old, new], HOST
    yield "same key", [make.server(old)], [old, renewed, expired_old], HOST
    yield "same key, sent with the old root", [make.server(old), old], [old, renewed], HOST
    yield (
        "same key, the certificate names the old serial number",
        [make.server(old, identify_by="serial")],
        [old, renewed],
        HOST,
    )
    yield "same name, other key", [make.server(rebuilt)], [old, rebuilt], HOST
    yield "same name, other key, no key identifiers", [make.server(rebuilt, identify_by="name")], [old, rebuilt], HOST
    yield "same name, cross-signed", [make.server(rebuilt), same_name_cross], [old, rebuilt], HOST


def generate_constraints(make: Factory) -> Iterator[Situation]:
    root, network = make.ca("new"), x509.IPAddress(ipaddress.ip_network("10.0.0.0/8"))
    limits: dict[str, x509.ExtensionType] = {
        "permitted name": x509.NameConstraints([x509.DNSName("example.com")], None),
        "name that is not permitted": x509.NameConstraints([x509.DNSName("example.org")], None),
        "excluded name": x509.NameConstraints(None, [x509.DNSName("example.com")]),
        "constraint only for addresses": x509.NameConstraints([network], None),
        "CA only for clients": x509.ExtendedKeyUsage([Purpose.CLIENT_AUTH]),
        "CA for servers": x509.ExtendedKeyUsage([Purpose.SERVER_AUTH]),
        "unknown critical extension": x509.UnrecognizedExtension(x509.ObjectIdentifier("2.999.1"), b"\x05\x00"),
    }
    for name, limit in limits.items():
        intermediate, limited_root = make.ca("intermediate", root, extra=limit), make.ca("new", extra=limit)
        yield f"{name}, in the intermediate", [make.server(intermediate), intermediate], [root], HOST
        yield f"{name}, in the root", [make.server(limited_root)], [limited_root], HOST
    for length in (0, 1):
        limited_root = make.ca("new", length=length)
        intermediate = make.ca("intermediate", limited_root)
        yield f"path length {length}", [make.server(intermediate), intermediate], [limited_root], HOST
    if make.key_type in ("ec", "rsa"):
        intermediate = make.ca("intermediate", root)
        yield "SHA-1 intermediate", [make.server(intermediate), with_sha1(intermediate, root)], [root], HOST
        yield "SHA-1 root", [make.server(root)], [with_sha1(root, root)], HOST
    for name, limit in {
        "client certificate": x509.ExtendedKeyUsage([Purpose.CLIENT_AUTH]),
        "any purpose": x509.ExtendedKeyUsage([Purpose.ANY_EXTENDED_KEY_USAGE]),
        "key usage of the server excludes TLS": usage(certificates=True),
    }.items():
        yield name, [make.server(root, extra=limit)], [root], HOST


def generate_names(make: Factory) -> Iterator[Situation]:
    root = make.ca("new")
    names: dict[str, tuple[str | x509.GeneralName, str]] = {
        "IDN": ("xn--bcher-kva.example", "bücher.example"),
        "IDN in capitals": ("xn--bcher-kva.example", "BÜCHER.example"),
        "IDN below a wildcard": ("*.xn--bcher-kva.example", "www.bücher.example"),
        "other IDN": ("bucher.example", "bücher.example"),
        "capitals": ("WWW.Example.COM", HOST),
        "final dot in the certificate": (f"{HOST}.", HOST),
        "wildcard": ("*.example.com", HOST),
        "wildcard for two labels": ("*.example.com", f"a.{HOST}"),
        "wildcard for a part of a label": ("w*.example.com", HOST),
        "wildcard for a top-level domain": ("*.com", "example.com"),
        "address as a DNS name": ("10.0.0.1", "10.0.0.1"),
        "IPv6 address in another notation": (x509.IPAddress(ipaddress.ip_address("fd00::1")), "FD00:0:0::0001"),
    }
    for situation, (name, host) in names.items():
        yield situation, [make.server(root, name)], [root], host


@dataclass(frozen=True)
class Case:
    """One chain with one bundle."""

    situation: str
    key_type: str
    chain: Sequence[Issued]
    roots: Sequence[Issued]
    host: str

    def __str__(self) -> str:
        return f"{self.situation} ({self.key_type}, {[fingerprint(root.certificate)[:4] for root in self.roots]})"

    @cached_property
    def verdict(self) -> Any:
        """The verdict of the collection."""
        return verify_chain([issued.certificate for issued in self.chain], load_bundle(to_pem(self.roots)), self.host)


@cache
def load_bundle(roots: str) -> Bundle:
    return Bundle(roots.encode(), "the bundle")


def to_pem(certificates: Sequence[Issued]) -> str:
    return "".join(issued.certificate.public_bytes(serialization.Encoding.PEM).decode() for issued in certificates)


@pytest.fixture(scope="module")
def cases() -> list[Case]:
    generators: list[Callable[[Factory], Iterator[Situation]]] = [
        generate_rotations,
        generate_constraints,
        generate_names,
    ]
    return [
        Case(name, key_type, chain, bundle, host)
        for key_type in KEY_TYPES
        for generate in generators
        for name, chain, roots, host in generate(Factory(key_type))
        for size in range(1, len(roots) + 1)
        for bundle in permutations(roots, size)
    ]


@cache
def make_server(chain: str) -> ssl.SSLContext:
    """Return one context for each chain, because a context costs more CPU time than a handshake."""
    server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    server.set_ciphers("DEFAULT:@SECLEVEL=0")
    key = make_key("ec", "server").private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )
    with tempfile.NamedTemporaryFile(buffering=0) as file:
        file.write(key + chain.encode())
        server.load_cert_chain(file.name)
    return server


@cache
def make_client(roots: str) -> ssl.SSLContext:
    client = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    client.set_ciphers("DEFAULT:@SECLEVEL=2")
    client.set_ecdh_curve(FAST_CURVE)
    client.load_verify_locations(cadata=roots)
    return client


def openssl_accepts(case: Case, roots: Sequence[Issued]) -> bool:
    """Return whether a client with these roots completes a handshake, at the security level of Linux distributions."""
    return shake_hands(make_server(to_pem(case.chain)), make_client(to_pem(roots)), case.host)


@cache
def shake_hands(server: ssl.SSLContext, client: ssl.SSLContext, host: str) -> bool:
    to_client, to_server = ssl.MemoryBIO(), ssl.MemoryBIO()
    connection = client.wrap_bio(to_client, to_server, server_hostname=host)
    for peer in (connection, server.wrap_bio(to_server, to_client, server_side=True)):
        with suppress(ssl.SSLWantReadError):
            peer.do_handshake()
    try:
        connection.do_handshake()
    except ssl.SSLCertVerificationError:
        return False
    return True


def ask_go(cases: Sequence[Case]) -> list[str]:
    """Return Go's error for each case, or an empty string. Its HTTP client encodes an IDN before it verifies."""
    request = [
        {"Chain": to_pem(case.chain), "Bundle": to_pem(case.roots), "Host": case.host.encode("idna").decode()}
        for case in cases
    ]
    program = Path(__file__).with_name("ca") / "verify_chains.go"
    # With the flags of the lab's builds, Go reuses their compiled standard library.
    command = [str(binary(GO)), "run", "-trimpath", QUICK_BUILD, str(program)]
    env = {**os.environ, "CGO_ENABLED": "0", "GOWORK": "off", "GOFLAGS": ""}
    result = subprocess.run(command, input=json.dumps(request), env=env, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stderr
    return list(json.loads(result.stdout))


def test_a_chain_is_valid_if_both_clients_accept_it(cases: list[Case]) -> None:
    wrong, differences, accepted = [], set(), 0
    for case, go_error in zip(cases, ask_go(cases), strict=True):
        openssl, reason = openssl_accepts(case, case.roots), case.verdict.reason
        accepted += not reason
        if (not reason) != (openssl and not go_error):
            wrong.append(f"{case}: OpenSSL accepts: {openssl}. Go: {go_error!r}. The collection: {reason!r}")
        if openssl == bool(go_error):
            differences.add(case.situation)
    print(f"{len(cases)} cases, {accepted} valid. Only Go accepts: {sorted(differences)}")  # noqa: T201 - for the docs
    assert not wrong, "\n".join(wrong)
    assert 0 < accepted < len(cases)
    assert differences <= GO_ACCEPTS_MORE


def test_each_anchor_is_sufficient_without_the_anchors_before_it(cases: list[Case]) -> None:
    """The trust store relies on this when it removes a root."""
    with_alternatives = set()
    for case in cases:
        roots, verdict = list(case.roots), case.verdict
        anchors = verdict.anchors if verdict.host_matches else None
        for anchor in anchors or ():
            root = next(root for root in roots if fingerprint(root.certificate) == anchor)
            assert openssl_accepts(case, [root]), str(case)
            roots.remove(root)
        if anchors and roots:
            assert not openssl_accepts(case, roots), str(case)
        if anchors and len(anchors) > 1:
            with_alternatives.add(case.situation)
    assert {"same key", "cross-signed root", "same name, cross-signed"} <= with_alternatives
