# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Verify a certificate chain like a TLS client, and explain the problem if a client would reject it.

OpenSSL builds and verifies the path, through pyOpenSSL. Clients also check the strength, the purpose and the name.

Sources: RFC 5280 and RFC 6125; OpenSSL's X509_verify_cert(3) and its error codes; X509_check_purpose(3); security
level 2 in SSL_CTX_set_security_level(3), which is the default in Linux distributions.
"""

from __future__ import annotations

import ipaddress
import re
import ssl
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, field
from datetime import datetime, timedelta, timezone
from typing import Any, Optional

from ..base.errors import TlsError
from ..base.text_files import decode_text
from ..formats.pem import CERTIFICATE, CERTIFICATE_LABELS, find_like_a_client
from .roots import temporary_pem

try:
    from cryptography import x509
    from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm
    from cryptography.hazmat.primitives import hashes
    from cryptography.hazmat.primitives.asymmetric import dsa, ec, rsa
    from cryptography.x509.oid import ExtendedKeyUsageOID
    from OpenSSL import crypto
except ImportError as error:
    IMPORT_ERROR: Optional[ImportError] = error
else:
    IMPORT_ERROR = None

_WEAK_HASHES = ("md5", "sha1")
_MIN_RSA_BITS, _MIN_EC_BITS = 2048, 224

# X509_V_ERR_… error codes from OpenSSL's x509_vfy.h.
_UNABLE_TO_GET_ISSUER = (2, 20)
_NOT_YET_VALID, _EXPIRED = 9, 10
_SELF_SIGNED_LEAF, _SELF_SIGNED_IN_CHAIN, _NO_ISSUER_CERT = 18, 19, 21
_NOT_A_CA = (24, 79)


def describe_position(depth: int, certificate: x509.Certificate) -> str:
    """Return the name of a certificate for the beginning of a sentence. The server's certificate has depth 0."""
    if depth == 0:
        return "The certificate"
    return f"The certificate at depth {depth}, {certificate.subject.rfc4514_string()},"


def find_weakness(path: Sequence[x509.Certificate]) -> Optional[str]:
    """Return the first weakness that clients reject, from leaf to root. The signature of the root is not checked."""
    for depth, certificate in enumerate(path):
        weakness = _check_key_strength(certificate) or (
            "" if certificate is path[-1] else _check_signature_strength(certificate)
        )
        if weakness:
            return (
                f"{describe_position(depth, certificate)} has a key or signature that is too weak ({weakness}). "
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


def find_wrong_purpose(path: Sequence[x509.Certificate]) -> Optional[str]:
    """Return why a server may not use this path, or None. The extended key usage of a CA limits all that it signs."""
    for depth, certificate in enumerate(path):
        if depth and not has_readable_extensions(certificate):
            continue  # OpenSSL has accepted this CA.
        purposes = _get_extension(certificate, x509.ExtendedKeyUsage)
        if purposes is not None and ExtendedKeyUsageOID.SERVER_AUTH not in purposes:
            label = describe_position(depth, certificate)
            return f"{label} is not valid for servers (extended key usage). Reissue it with serverAuth."
    usage = _get_extension(path[0], x509.KeyUsage)
    if usage is not None and not (usage.digital_signature or usage.key_encipherment or usage.key_agreement):
        return "The certificate is not valid for servers (key usage). Reissue it with digitalSignature."
    return None


def has_readable_extensions(certificate: x509.Certificate) -> bool:
    """Return whether cryptography, which is stricter than OpenSSL, can parse the extensions."""
    try:
        _unused = certificate.extensions
    except Exception:  # noqa: BLE001 - cryptography raises unrelated types
        return False
    return True


def get_alt_names(certificate: x509.Certificate) -> list[str]:
    """Return the DNS names of a certificate, then its addresses."""
    return [str(name) for kind in (x509.DNSName, x509.IPAddress) for name in _get_alt_names(certificate, kind)]


def matches_host(host: str, certificate: x509.Certificate) -> bool:
    """Match a host against the subject alternative names, as in RFC 6125.

    An address matches only an address. Names are case-insensitive, and a wildcard matches only the first label.
    """
    with suppress(ValueError):
        return ipaddress.ip_address(host) in _get_alt_names(certificate, x509.IPAddress)
    try:
        hostname = host.rstrip(".").encode("idna").decode().lower()
    except UnicodeError:
        return False
    return any(_name_matches(hostname, name.lower()) for name in _get_alt_names(certificate, x509.DNSName))


def _name_matches(hostname: str, name: str) -> bool:
    if not name.startswith("*."):
        return hostname == name
    first, dot, rest = hostname.partition(".")
    return bool(first) and bool(dot) and rest == name[2:] and "." in rest


def _get_alt_names(certificate: x509.Certificate, kind: type[x509.GeneralName]) -> list[Any]:
    alt_names = _get_extension(certificate, x509.SubjectAlternativeName)
    return [name.value for name in alt_names or () if isinstance(name, kind)]


def _get_extension(certificate: x509.Certificate, kind: type) -> Any:
    return next((entry.value for entry in certificate.extensions if isinstance(entry.value, kind)), None)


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
        anchors: fingerprints of the anchor, and of each root that clients fall back to if the roots before it are
            removed. A root that was renewed with the same key, or a cross-certificate, gives a chain several anchors.
        missing_intermediates: fingerprints of the intermediates that are in the bundle, but not in the chain.
        self_signed: whether the first certificate is signed by its own key, as a root is.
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
    anchors: list[str]
    missing_intermediates: list[str]
    self_signed: bool
    chain: list[dict[str, str]] = field(default_factory=list)

    @property
    def cause(self) -> str:
        """The reason without its advice, which may recommend distributing a root that is being retired."""
        return re.split(r"(?<=\.) (?:Add|Distribute|Reissue|Renew) (?:a|it|its|that|the)\b", self.reason)[0]

    def to_dict(self) -> dict[str, Any]:
        """Return the fields as plain values for a module result."""
        return asdict(self)


class Bundle:
    """The trusted roots.

    Args:
        pem: concatenated certificates in PEM.
        source: name for messages, such as the path of the file.

    Attributes:
        roots: the certificates by fingerprint, in their order.
        problems: messages about content that clients reject or ignore. Such content does not hide the other roots.

    Raises TlsError if `pem` contains no valid certificate.
    """

    def __init__(self, pem: bytes, source: str) -> None:
        self.source = source
        self.roots: dict[str, crypto.X509] = {}
        # OpenSSL parses the roots, because distributions ship roots that cryptography rejects.
        for block in find_like_a_client(decode_text(pem, "replace").encode(), CERTIFICATE):
            with suppress(ValueError, crypto.Error):
                root = crypto.load_certificate(crypto.FILETYPE_ASN1, block.decode())
                self.roots[root.digest("sha256").decode().replace(":", "").lower()] = root
        self.problems = [f"{source}: {problem}" for problem in _find_file_problems(pem)]
        if not self.roots:
            raise TlsError(f"{source} contains no PEM certificate. Provide the bundle of root CAs that clients trust.")


def _find_file_problems(pem: bytes) -> Iterator[str]:
    if ignored := [block for block in find_like_a_client(pem, *CERTIFICATE_LABELS) if block.label != CERTIFICATE]:
        yield f"The module ignores each {ignored[0].label}, as Go clients do. Convert it with openssl x509."
    # Only OpenSSL's file loader also reads the CRLs in a bundle.
    with temporary_pem(pem) as path:
        try:
            ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).load_verify_locations(path)
        except ssl.SSLError:
            yield "OpenSSL clients reject the whole file. Check it for damaged entries and for missing line breaks."


def parse_certificates(pem: bytes, source: str) -> list[x509.Certificate]:
    """Return the certificates of a PEM file in their order. Keys and other text are ignored.

    Raises TlsError if a certificate is damaged.
    """
    certificates = []
    for number, block in enumerate(find_like_a_client(pem, CERTIFICATE), 1):
        if not block.is_complete:
            raise TlsError(f"A certificate of {source} is damaged: it is truncated, or a line break is missing.")
        try:
            certificates.append(x509.load_pem_x509_certificate(block.text.encode()))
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

    Raises TlsError if a certificate cannot be parsed.
    """
    try:
        return _verify_chain(chain, bundle, host, at or datetime.now(timezone.utc))
    except Exception as error:
        raise TlsError(f"A certificate cannot be parsed: {type(error).__name__}: {error}.") from error


def _verify_chain(
    chain: Sequence[x509.Certificate], bundle: Bundle, host: Optional[str], check_time: datetime
) -> ChainVerdict:
    leaf = chain[0]
    roots, self_signed = dict(bundle.roots), _is_self_signed(leaf)
    if host is None and fingerprint(leaf) in roots:
        # OpenSSL compares a root only with the first root of that name, and never checks the signature of a root.
        itself = {fingerprint(leaf): roots.pop(fingerprint(leaf))}
        roots = itself if self_signed else roots
    problem, path = _find_path(chain, roots, bundle.source, host, check_time)
    anchors, next_path = [], path
    while next_path:
        anchors.append(fingerprint(next_path[-1]))
        del roots[anchors[-1]]
        next_path = _find_path(chain, roots, bundle.source, host, check_time)[1]
    # Old roots can have extensions that only OpenSSL accepts, and it must be possible to replace such a root.
    names = [] if host is None and self_signed and not has_readable_extensions(leaf) else get_alt_names(leaf)
    matches = None if host is None else matches_host(host, leaf)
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
        anchors=anchors,
        missing_intermediates=[fingerprint(certificate) for certificate in path[1:-1] if certificate not in chain],
        self_signed=self_signed,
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


def _create_store(roots: Iterable[crypto.X509], check_time: datetime) -> crypto.X509Store:
    store = crypto.X509Store()
    for root in roots:
        store.add_cert(root)
    store.set_time(check_time)
    return store


def _is_self_signed(certificate: x509.Certificate) -> bool:
    """Check the signature, because a cross-certificate can have the same subject and issuer."""
    native = crypto.X509.from_cryptography(certificate)
    store = _create_store([native], certificate.not_valid_before_utc + timedelta(seconds=1))
    store.set_flags(crypto.X509StoreFlags.CHECK_SS_SIGNATURE | crypto.X509StoreFlags.IGNORE_CRITICAL)
    try:
        crypto.X509StoreContext(store, native).verify_certificate()
    except crypto.X509StoreContextError:
        return False
    return True


def _find_path(
    chain: Sequence[x509.Certificate],
    roots: Mapping[str, crypto.X509],
    source: str,
    host: Optional[str],
    check_time: datetime,
) -> tuple[Optional[str], list[x509.Certificate]]:
    """Return the problem that a client would report, or None and the path from the certificate to the root."""
    native = [crypto.X509.from_cryptography(certificate) for certificate in chain]
    context = crypto.X509StoreContext(_create_store(roots.values(), check_time), native[0], native[1:])
    try:
        path = [certificate.to_cryptography() for certificate in context.get_verified_chain()]
    except crypto.X509StoreContextError as error:
        return _explain_openssl_error(error, chain, roots.values(), source), []
    if host is not None:
        problem = find_weakness(path) or find_wrong_purpose(path)
    else:
        # Do not check the strength of a root by itself, so that a weak root can be replaced.
        problem = find_weakness(path) if len(path) > 1 else None
    return problem, [] if problem else path


def _explain_openssl_error(
    error: crypto.X509StoreContextError, chain: Sequence[x509.Certificate], roots: Iterable[crypto.X509], source: str
) -> str:
    code, depth, message = int(error.errors[0]), int(error.errors[1]), str(error.errors[2])
    certificate = error.certificate.to_cryptography()
    subject, issuer = certificate.subject.rfc4514_string(), certificate.issuer.rfc4514_string()
    label = describe_position(depth, certificate)
    if code == _EXPIRED:
        return f"{label} expired on {certificate.not_valid_after_utc:%Y-%m-%d %H:%M} UTC. Renew it."
    if code == _NOT_YET_VALID:
        return (
            f"{label} is not valid before {certificate.not_valid_before_utc:%Y-%m-%d %H:%M} UTC. Check the clocks "
            "of this host and of the CA."
        )
    if code == _SELF_SIGNED_LEAF:
        return f"The certificate is self-signed and not in {source}."
    if code == _SELF_SIGNED_IN_CHAIN:
        return (
            f"The certificate chains to the root {subject}, which is not in {source}. Distribute that root, or "
            "reissue the certificate."
        )
    if code in _UNABLE_TO_GET_ISSUER or code == _NO_ISSUER_CERT:
        namesakes = list(_find_by_subject(roots, certificate.issuer))
        if any(_is_signed_by(certificate, root) for root in namesakes):
            return (
                f"{issuer} is in {source} with the same key, but the certificate names the serial number or the key "
                "identifier of another root. Reissue the certificate."
            )
        if namesakes:
            return (
                f"{issuer} is in {source} with a different key, so the CA was rebuilt. Distribute its "
                "new root, or reissue the certificate."
            )
        if len(chain) == 1 or any(candidate.subject == certificate.issuer for candidate in chain):
            return (
                f"The issuer {issuer} is missing from the chain and from {source}. Add the intermediate to the "
                "server's certificate file, or distribute the root."
            )
        return f"The chain ends at {issuer}, which is not in {source}."
    if code in _NOT_A_CA:
        return f"{label} signed another certificate, but is not a CA certificate. Reissue the chain from a CA."
    return f"{label} was rejected: {message} (OpenSSL error {code})."


def _find_by_subject(roots: Iterable[crypto.X509], subject: x509.Name) -> Iterator[x509.Certificate]:
    for root in roots:
        with suppress(TypeError, ValueError, x509.InvalidVersion):
            if (certificate := root.to_cryptography()).subject == subject:
                yield certificate


def _is_signed_by(certificate: x509.Certificate, root: x509.Certificate) -> bool:
    try:
        certificate.verify_directly_issued_by(root)
    except (InvalidSignature, UnsupportedAlgorithm, TypeError, ValueError):
        return False
    return True
