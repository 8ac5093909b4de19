# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Verify a certificate chain like a TLS client, and explain the problem if a client would reject it.

OpenSSL verifies the chain, through pyOpenSSL. Clients also check the purpose and the security level of a
certificate. pyOpenSSL cannot do that, so this module has its own checks for them.
Sources: RFC 5280 and RFC 6125; OpenSSL's X509_verify_cert(3) and its error codes; security level 2 in
SSL_CTX_set_security_level(3), which is the default in Linux distributions.
"""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Sequence
from dataclasses import asdict, dataclass, field
from datetime import datetime, timezone
from typing import Any, Optional

from .errors import TlsError
from .roots import trim_after_last_certificate

try:
    from cryptography import x509
    from cryptography.exceptions import UnsupportedAlgorithm
    from cryptography.hazmat.primitives import hashes
    from cryptography.hazmat.primitives.asymmetric import dsa, ec, rsa
    from cryptography.x509.oid import ExtendedKeyUsageOID
    from OpenSSL import crypto
except ImportError as error:
    IMPORT_ERROR: Optional[ImportError] = error
else:
    IMPORT_ERROR = None

_PEM = re.compile(rb"-----BEGIN CERTIFICATE-----.+?-----END CERTIFICATE-----", re.DOTALL)

# X509_V_ERR_… error codes from OpenSSL's x509_vfy.h.
_UNABLE_TO_GET_ISSUER = (2, 20)
_NOT_YET_VALID, _EXPIRED = 9, 10
_SELF_SIGNED_LEAF, _SELF_SIGNED_IN_CHAIN, _NO_ISSUER_CERT = 18, 19, 21
_NOT_A_CA = (24, 79)

_WEAK_HASHES = ("md5", "sha1")
_MIN_RSA_BITS, _MIN_EC_BITS = 2048, 224
_NOT_FOR_SERVERS = "The certificate is not valid for servers (extended key usage). Reissue it with serverAuth."


@dataclass(frozen=True)
class ChainVerdict:
    """Result of the verification of a chain.

    Attributes:
        chain_valid: whether the chain ends at a root in the bundle and every certificate in it is valid and strong
            enough. If a host was given, the first certificate must also be valid for servers.
        host_matches: whether the first certificate is valid for the host; None if no host was given.
        reason: the problem and its solution; empty if there is no problem.
        subject, issuer: distinguished names in RFC 4514 format.
        serial: serial number, hexadecimal.
        fingerprint_sha256: SHA-256 fingerprint of the first certificate, hexadecimal.
        not_before, not_after: start and end of the validity period, ISO 8601.
        days_left: days until the earliest expiry in the chain; negative if a certificate has expired.
        names: the subject alternative names.
        anchor: subject and fingerprint of the root that the chain ends at; None if the chain does not verify.
        chain: subject, issuer and expiry of each given certificate, in the given order.
    """

    chain_valid: bool
    host_matches: Optional[bool]
    reason: str
    subject: str
    issuer: str
    serial: str
    fingerprint_sha256: str
    not_before: str
    not_after: str
    days_left: float
    names: list[str]
    anchor: Optional[dict[str, str]]
    chain: list[dict[str, str]] = field(default_factory=list)

    def to_dict(self) -> dict[str, Any]:
        """Return the fields as plain values for a module result."""
        return asdict(self)


class Bundle:
    """The trusted roots.

    Args:
        pem: concatenated certificates in PEM.
        source: name for messages, such as the path of the file.

    Raises TlsError if `pem` contains no certificate.
    """

    def __init__(self, pem: bytes, source: str) -> None:
        self.source = source
        self.certificates = parse_certificates(pem, source)
        if not self.certificates:
            raise TlsError(f"{source} contains no PEM certificate. Provide the bundle of root CAs that clients trust.")

    def store(self, at: datetime) -> crypto.X509Store:
        """Return an OpenSSL store that verifies chains at the given time."""
        store = crypto.X509Store()
        for certificate in self.certificates:
            store.add_cert(crypto.X509.from_cryptography(certificate))
        store.set_time(at)
        return store


def parse_certificates(pem: bytes, source: str) -> list[x509.Certificate]:
    """Return the certificates of a PEM file in their order. Keys and other text are ignored.

    Raises TlsError if a certificate is damaged.
    """
    certificates = []
    for number, block in enumerate(_PEM.findall(trim_after_last_certificate(pem)), 1):
        try:
            certificates.append(x509.load_pem_x509_certificate(block))
        except (ValueError, x509.InvalidVersion) as error:
            raise TlsError(f"Certificate {number} of {source} is damaged: {error}.") from error
    return certificates


def verify_chain(
    chain: Sequence[x509.Certificate], bundle: Bundle, host: Optional[str] = None, at: Optional[datetime] = None
) -> ChainVerdict:
    """Verify a chain that starts with the server certificate.

    Args:
        chain: the certificates that a server sends: intermediates are required, the root is optional.
        bundle: the trusted roots.
        host: DNS name or address that the first certificate must be valid for.
        at: time to verify the chain at; defaults to the current time.
    """
    check_time = at or datetime.now(timezone.utc)
    leaf = chain[0]
    problem, path = _verify(chain, bundle, check_time)
    if problem is None:
        # Skip the strength check if the chain is only a root and no host is given, so that a weak root can be replaced.
        problem = _find_weakness(path if host is not None or len(path) > 1 else []) or (
            None if host is None or _allows_servers(leaf) else _NOT_FOR_SERVERS
        )
        path = [] if problem else path
    names = _get_alt_names(leaf)
    matches = None if host is None else _matches_host(host, leaf)
    sentences = [problem] if problem else []
    if matches is False:
        sentences.append(f"The certificate is valid for {', '.join(names) or 'no name'}, not for {host}.")
    expiry = min((certificate.not_valid_after_utc for certificate in path or chain), default=leaf.not_valid_after_utc)
    return ChainVerdict(
        chain_valid=problem is None,
        host_matches=matches,
        reason=" ".join(sentences),
        subject=leaf.subject.rfc4514_string(),
        issuer=leaf.issuer.rfc4514_string(),
        serial=f"{leaf.serial_number:x}",
        fingerprint_sha256=fingerprint(leaf),
        not_before=leaf.not_valid_before_utc.isoformat(),
        not_after=leaf.not_valid_after_utc.isoformat(),
        days_left=round((expiry - check_time).total_seconds() / 86400, 2),
        names=names,
        anchor=_describe(path[-1]) if path else None,
        chain=[
            {**_describe(certificate), "not_after": certificate.not_valid_after_utc.isoformat()}
            for certificate in chain
        ],
    )


def fingerprint(certificate: x509.Certificate) -> str:
    """Return the SHA-256 fingerprint in hexadecimal."""
    return certificate.fingerprint(hashes.SHA256()).hex()


def _describe(certificate: x509.Certificate) -> dict[str, str]:
    return {
        "subject": certificate.subject.rfc4514_string(),
        "issuer": certificate.issuer.rfc4514_string(),
        "fingerprint_sha256": fingerprint(certificate),
    }


def _verify(
    chain: Sequence[x509.Certificate], bundle: Bundle, check_time: datetime
) -> tuple[Optional[str], list[x509.Certificate]]:
    """Return the problem that OpenSSL reports, or None and the path from the certificate to the root."""
    openssl_chain = [crypto.X509.from_cryptography(certificate) for certificate in chain]
    context = crypto.X509StoreContext(bundle.store(check_time), openssl_chain[0], openssl_chain[1:])
    try:
        return None, [certificate.to_cryptography() for certificate in context.get_verified_chain()]
    except crypto.X509StoreContextError as error:
        code, depth, message = error.errors[0], error.errors[1], str(error.errors[2])
        return _explain_openssl_error(
            int(code), int(depth), message, error.certificate.to_cryptography(), chain, bundle
        ), []


def _explain_openssl_error(
    code: int,
    depth: int,
    message: str,
    certificate: x509.Certificate,
    chain: Sequence[x509.Certificate],
    bundle: Bundle,
) -> str:
    subject, issuer = certificate.subject.rfc4514_string(), certificate.issuer.rfc4514_string()
    label = _describe_position(depth, certificate)
    if code == _EXPIRED:
        return f"{label} expired on {certificate.not_valid_after_utc:%Y-%m-%d %H:%M} UTC. Renew it."
    if code == _NOT_YET_VALID:
        return (
            f"{label} is not valid before {certificate.not_valid_before_utc:%Y-%m-%d %H:%M} UTC. Check the clocks "
            "of this host and of the CA."
        )
    if code == _SELF_SIGNED_LEAF:
        return f"The certificate is self-signed and not in {bundle.source}."
    if code == _SELF_SIGNED_IN_CHAIN:
        return (
            f"The certificate chains to the root {subject}, which is not in {bundle.source}. Distribute that root, or "
            "reissue the certificate."
        )
    if code in _UNABLE_TO_GET_ISSUER or code == _NO_ISSUER_CERT:
        if any(candidate.subject == certificate.issuer for candidate in bundle.certificates):
            return (
                f"{issuer} is in {bundle.source} with a different key, so the CA was rebuilt. Distribute its "
                "new root, or reissue the certificate."
            )
        if len(chain) == 1 or any(candidate.subject == certificate.issuer for candidate in chain):
            return (
                f"The issuer {issuer} is missing from the chain and from {bundle.source}. Add the intermediate to the "
                "server's certificate file, or distribute the root."
            )
        return f"The chain ends at {issuer}, which is not in {bundle.source}."
    if code in _NOT_A_CA:
        return f"{label} signed another certificate, but is not a CA certificate. Reissue the chain from a CA."
    return f"{label} was rejected: {message} (OpenSSL error {code})."


def _describe_position(depth: int, certificate: x509.Certificate) -> str:
    if depth == 0:
        return "The certificate"
    return f"The certificate at depth {depth}, {certificate.subject.rfc4514_string()},"


def _find_weakness(path: Sequence[x509.Certificate]) -> Optional[str]:
    """Return the first weakness that clients reject, from leaf to root. The signature of the root is not checked."""
    for depth, certificate in enumerate(path):
        weakness = _check_key_strength(certificate) or (
            "" if certificate is path[-1] else _check_signature_strength(certificate)
        )
        if weakness:
            return (
                f"{_describe_position(depth, certificate)} has a key or signature that is too weak ({weakness}). "
                "Reissue it."
            )
    return None


def _check_key_strength(certificate: x509.Certificate) -> str:
    try:
        key = certificate.public_key()
    except (UnsupportedAlgorithm, ValueError):
        # cryptography cannot parse this key, but OpenSSL has already accepted it.
        return ""
    if isinstance(key, (rsa.RSAPublicKey, dsa.DSAPublicKey)) and key.key_size < _MIN_RSA_BITS:
        return f"a key of {key.key_size} bits, the minimum is {_MIN_RSA_BITS}"
    if isinstance(key, ec.EllipticCurvePublicKey) and key.key_size < _MIN_EC_BITS:
        return f"a key of {key.key_size} bits, the minimum is {_MIN_EC_BITS} for EC keys"
    return ""


def _check_signature_strength(certificate: x509.Certificate) -> str:
    try:
        algorithm = certificate.signature_hash_algorithm
    except UnsupportedAlgorithm:
        return ""
    return f"signed with {algorithm.name.upper()}" if algorithm and algorithm.name in _WEAK_HASHES else ""


def _allows_servers(leaf: x509.Certificate) -> bool:
    try:
        allowed = leaf.extensions.get_extension_for_class(x509.ExtendedKeyUsage).value
    except x509.ExtensionNotFound:
        return True
    return any(
        usage in allowed for usage in (ExtendedKeyUsageOID.SERVER_AUTH, ExtendedKeyUsageOID.ANY_EXTENDED_KEY_USAGE)
    )


def _get_alt_names(certificate: x509.Certificate) -> list[str]:
    try:
        alt_names = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    except x509.ExtensionNotFound:
        return []
    addresses = [str(address) for address in alt_names.get_values_for_type(x509.IPAddress)]
    return [*alt_names.get_values_for_type(x509.DNSName), *addresses]


def _matches_host(host: str, certificate: x509.Certificate) -> bool:
    """Match a host against the subject alternative names, as in RFC 6125.

    Addresses must match exactly. Names are case-insensitive, and a wildcard matches only the first label.
    """
    names = _get_alt_names(certificate)
    try:
        address = ipaddress.ip_address(host)
    except ValueError:
        hostname = host.rstrip(".").lower()
        return any(_name_matches(hostname, name.rstrip(".").lower()) for name in names)
    return str(address) in names


def _name_matches(hostname: str, name: str) -> bool:
    if not name.startswith("*."):
        return hostname == name
    first, dot, rest = hostname.partition(".")
    return bool(first) and bool(dot) and rest == name[2:] and "." in rest
