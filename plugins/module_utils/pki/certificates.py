# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Parse CA certificates and create signing requests."""

from __future__ import annotations

from typing import Any, Optional

from ..base.errors import CaError

try:
    from cryptography import x509
    from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm
    from cryptography.hazmat.primitives import hashes, serialization
    from cryptography.hazmat.primitives.asymmetric import ec, rsa
    from cryptography.x509.oid import NameOID
except ImportError as error:
    CRYPTOGRAPHY_IMPORT_ERROR: Optional[ImportError] = error
else:
    CRYPTOGRAPHY_IMPORT_ERROR = None


def parse_certificate(pem: str, source: str) -> x509.Certificate:
    """Parse one certificate in PEM. `source` appears in error messages. Raises CaError."""
    try:
        certificate = x509.load_pem_x509_certificate(pem.encode())
        # cryptography parses these fields only on first use.
        _unused = certificate.subject, certificate.issuer, certificate.not_valid_after_utc
    except (ValueError, TypeError, LookupError, AttributeError, x509.InvalidVersion) as error:
        raise CaError(f"{source} returned an invalid PEM certificate: {error}.") from error
    return certificate


def to_pem(der: bytes, source: str) -> str:
    """Convert a certificate from DER to PEM. `source` appears in error messages. Raises CaError."""
    try:
        return x509.load_der_x509_certificate(der).public_bytes(serialization.Encoding.PEM).decode()
    except (ValueError, x509.InvalidVersion) as error:
        raise CaError(f"{source} returned an invalid DER certificate: {error}.") from error


def describe_certificate(pem: str, source: str) -> dict[str, Any]:
    """Return the certificate fields used in module results. `source` appears in errors. Raises CaError."""
    certificate = parse_certificate(pem, source)
    return {
        "certificate": pem.strip() + "\n",
        "fingerprint_sha256": certificate.fingerprint(hashes.SHA256()).hex(),
        "subject": certificate.subject.rfc4514_string(),
        "issuer": certificate.issuer.rfc4514_string(),
        "serial": f"{certificate.serial_number:x}",
        "not_after": certificate.not_valid_after_utc.isoformat(),
    }


def describe_missing(error: Optional[Exception] = None) -> dict[str, Any]:
    """Return the fields of `describe_issuer` for an issuer without a usable certificate."""
    names = ("certificate", "fingerprint_sha256", "subject", "issuer", "serial", "not_after")
    return {**dict.fromkeys(names), "error": str(error) if error else None}


def describe_issuer(pem: str, source: str) -> dict[str, Any]:
    """Return the certificate fields and ``error``, so that an invalid certificate does not hide other issuers."""
    try:
        return {**describe_certificate(pem, source), "error": None}
    except CaError as error:
        return describe_missing(error)


def total_lifetime(pem: str, source: str) -> float:
    """Return the total lifetime of a certificate in seconds. Raises CaError."""
    certificate = parse_certificate(pem, source)
    return (certificate.not_valid_after_utc - certificate.not_valid_before_utc).total_seconds()


def subject_key_id(pem: str, source: str) -> str:
    """Return the subject key identifier in hexadecimal, or an empty string if there is none. Raises CaError."""
    identifier = read_extension(pem, x509.SubjectKeyIdentifier, source)
    return str(identifier.digest.hex()) if identifier else ""


def read_extension(pem: str, kind: type, source: str) -> Any:
    """Return the value of the extension of this class, or None if there is none. Raises CaError."""
    return next((entry.value for entry in read_extensions(pem, source) if isinstance(entry.value, kind)), None)


def read_extensions(pem: str, source: str) -> x509.Extensions:
    """Return all extensions of a certificate. Raises CaError."""
    certificate = parse_certificate(pem, source)
    try:
        return certificate.extensions
    except Exception as error:
        raise CaError(f"{source} returned a certificate with an invalid extension: {error}.") from error


def fits_key(algorithm: str, pem: str) -> bool:
    """Return whether a certificate's key can sign with an algorithm, such as ``ECDSAWithSHA384``. Raises CaError."""
    key = parse_certificate(pem, "The CA").public_key()
    return isinstance(key, rsa.RSAPublicKey if "RSA" in algorithm else ec.EllipticCurvePublicKey)


def is_signed_by(pem: str, issuer_pem: str) -> bool:
    """Return whether the issuer's name and key match the certificate. Return False if a certificate is invalid."""
    try:
        parse_certificate(pem, "").verify_directly_issued_by(parse_certificate(issuer_pem, ""))
    except (CaError, InvalidSignature, UnsupportedAlgorithm, TypeError, ValueError):
        return False
    return True


def create_csr(name: str) -> str:
    """Create a signing request in PEM for a DNS name. The private key is discarded: the certificate is only a test."""
    return (
        x509.CertificateSigningRequestBuilder()
        .subject_name(x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)]))
        .add_extension(x509.SubjectAlternativeName([x509.DNSName(name)]), critical=False)
        .sign(ec.generate_private_key(ec.SECP256R1()), hashes.SHA256())
        .public_bytes(serialization.Encoding.PEM)
        .decode()
    )
