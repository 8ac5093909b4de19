# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Derive the keys and the certificates of the monitoring from its secrets, so that no host keeps a list of them.

None of them expires. docs/guides/monitoring.md gives the reasons.
"""

from __future__ import annotations

import hashlib
import ipaddress
from collections.abc import Sequence
from datetime import datetime, timezone
from typing import Any

from ...module_utils.base.door.marks import as_filter
from ...module_utils.monitoring.login.files import GOSSIP_NAME

# RFC 5280 reserves the last date for a certificate that does not expire.
_VALIDITY = datetime(2020, 1, 1, tzinfo=timezone.utc), datetime(9999, 12, 31, 23, 59, 59, tzinfo=timezone.utc)


@as_filter
def derive_cluster_key(password: str) -> str:
    """Return the private key and the certificate that all Alertmanagers with this password share, or "".

    Ed25519 signs without randomness, so each run gets the same text, and the hosts need no second secret.
    """
    if not password:
        return ""
    # ansible-test lacks this dependency of Ansible.
    from cryptography import x509  # noqa: PLC0415
    from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey  # noqa: PLC0415

    key = Ed25519PrivateKey.from_private_bytes(hashlib.sha256(f"cluster {password}".encode()).digest())
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, GOSSIP_NAME)])
    builder = x509.CertificateBuilder(name, name, key.public_key(), 1, *_VALIDITY)
    builder = builder.add_extension(x509.SubjectAlternativeName([x509.DNSName(GOSSIP_NAME)]), critical=False)
    return _format(builder.sign(key, None), key)


def issue(secret: str, role: str, names: Sequence[str] = ()) -> str:
    """Return a certificate in PEM. Its first line is a hash of its content, because each signature differs.

    Args:
        role: ``ca`` for the CA's own certificate. Any other one comes with its key: that of a server with these
            `names`, or without names that of a client. Browsers do not accept Ed25519, so the keys are P-256.
    """
    from cryptography import x509  # noqa: PLC0415
    from cryptography.hazmat.primitives.asymmetric import ec  # noqa: PLC0415
    from cryptography.hazmat.primitives.hashes import SHA256  # noqa: PLC0415
    from cryptography.x509.oid import ExtendedKeyUsageOID  # noqa: PLC0415

    def derive(*words: str) -> int:
        return int.from_bytes(hashlib.sha256(" ".join([*words, secret]).encode()).digest()[:31], "big")

    def name(text: str) -> x509.Name:
        common_name = f"custodes monitoring {derive('name') % 2**32:08x} {text}"
        return x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, common_name)])

    def identify(text: str) -> x509.GeneralName:
        try:
            return x509.IPAddress(ipaddress.ip_address(text))
        except ValueError:
            return x509.DNSName(text.encode("idna").decode())

    ca_key = ec.derive_private_key(derive("key", "ca"), ec.SECP256R1())
    key = ec.derive_private_key(derive("key", role, *names), ec.SECP256R1())
    is_ca = role == "ca"
    serial = derive("serial", role, *names) % 2**128
    builder = x509.CertificateBuilder(name("ca"), name(role), key.public_key(), serial, *_VALIDITY)
    builder = builder.add_extension(x509.BasicConstraints(is_ca, 0 if is_ca else None), critical=True)
    builder = builder.add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), critical=False)
    builder = builder.add_extension(x509.AuthorityKeyIdentifier.from_issuer_public_key(ca_key.public_key()), False)
    if is_ca:
        only_signs_certificates = x509.KeyUsage(False, False, False, False, False, True, False, False, False)
        builder = builder.add_extension(only_signs_certificates, critical=True)
    else:
        usage = ExtendedKeyUsageOID.SERVER_AUTH if names else ExtendedKeyUsageOID.CLIENT_AUTH
        builder = builder.add_extension(x509.ExtendedKeyUsage([usage]), critical=False)
    if names:
        builder = builder.add_extension(x509.SubjectAlternativeName(list(map(identify, names))), critical=False)
    certificate = builder.sign(ca_key, SHA256())
    digest = hashlib.sha256(certificate.tbs_certificate_bytes).hexdigest()
    return f"# {digest}\n{_format(certificate, None if is_ca else key)}"


def _format(certificate: Any, key: Any) -> str:
    from cryptography.hazmat.primitives import serialization  # noqa: PLC0415

    pem = serialization.Encoding.PEM
    private = key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()) if key else b""
    return str((private + certificate.public_bytes(pem)).decode())
