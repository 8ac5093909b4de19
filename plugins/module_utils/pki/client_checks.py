# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check the strength, the purpose and the names of a certificate. TLS clients do that, but pyOpenSSL cannot.

Sources: RFC 5280 and RFC 6125; X509_check_purpose(3); security level 2 in SSL_CTX_set_security_level(3), which is the
default in Linux distributions.
"""

from __future__ import annotations

import ipaddress
from collections.abc import Sequence
from contextlib import suppress
from typing import Any, Optional

# Callers check chain.IMPORT_ERROR for missing libraries.
with suppress(ImportError):
    from cryptography import x509
    from cryptography.exceptions import UnsupportedAlgorithm
    from cryptography.hazmat.primitives.asymmetric import dsa, ec, rsa
    from cryptography.x509.oid import ExtendedKeyUsageOID

_WEAK_HASHES = ("md5", "sha1")
_MIN_RSA_BITS, _MIN_EC_BITS = 2048, 224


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
