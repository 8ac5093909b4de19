# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A certificate authority for the lab, which issues valid and expired certificates for any host."""

from __future__ import annotations

import datetime as dt
import ipaddress
import os
import shlex
from collections.abc import Sequence
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

LOOPBACK = ("127.0.0.1", "localhost")
FAST_CURVE = "prime256v1"
"""Key exchange of the lab's own TLS clients and servers. Some systems prefer P-384, which costs five times as much."""


class Authority:
    """A root that signs server certificates. Only `create_signing_command` writes its key to the disk.

    Its certificates are also valid on a clock that is up to `days_behind` days behind.
    """

    def __init__(self, directory: Path, name: str = "custodes lab CA", *, days: int = 30, days_behind: int = 0) -> None:
        self.directory = directory
        self._behind = dt.timedelta(days=days_behind)
        self.ca_file = directory / "ca.pem"
        self._key = ec.generate_private_key(ec.SECP256R1())
        self._name = _common_name(name)
        self._identifier = x509.SubjectKeyIdentifier.from_public_key(self._key.public_key())
        start = dt.datetime.now(dt.timezone.utc) - dt.timedelta(days=30)
        certificate = (
            self._builder(self._name, self._key.public_key(), start, start + dt.timedelta(days=30 + days))
            .add_extension(x509.BasicConstraints(ca=True, path_length=0), critical=True)
            .add_extension(usage(certificates=True), critical=True)
            .add_extension(self._identifier, critical=False)
            .sign(self._key, hashes.SHA256())
        )
        directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        self.ca_file.write_bytes(certificate.public_bytes(serialization.Encoding.PEM))

    def issue(
        self, name: str, hosts: Sequence[str] = LOOPBACK, *, days: float = 7, expired: bool = False
    ) -> tuple[Path, Path]:
        """Write a certificate for `hosts` (names or addresses) and its key (mode 0600). Return both paths.

        The certificate is valid from yesterday and expires in `days` days. If `expired` is true, it expired an hour
        ago.
        """
        now = dt.datetime.now(dt.timezone.utc)
        end = now - dt.timedelta(hours=1) if expired else now + dt.timedelta(days=days)
        key = ec.generate_private_key(ec.SECP256R1())
        certificate = (
            self._builder(_common_name(name), key.public_key(), now - dt.timedelta(days=1), end)
            .add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
            .add_extension(usage(certificates=False), critical=True)
            .add_extension(
                x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH, ExtendedKeyUsageOID.CLIENT_AUTH]),
                critical=False,
            )
            .add_extension(x509.SubjectAlternativeName([_alternative_name(host) for host in hosts]), critical=False)
            .add_extension(
                x509.AuthorityKeyIdentifier.from_issuer_subject_key_identifier(self._identifier), critical=False
            )
            .sign(self._key, hashes.SHA256())
        )
        cert_file, key_file = self.directory / f"{name}.pem", self.directory / f"{name}.key"
        cert_file.write_bytes(certificate.public_bytes(serialization.Encoding.PEM))
        write_private(
            key_file,
            key.private_bytes(
                serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
            ),
        )
        return cert_file, key_file

    def create_signing_command(self) -> str:
        """Return a vault_certificate_command for this CA."""
        key_file = self.directory / "ca.key"
        encoding = (serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
        write_private(key_file, self._key.private_bytes(*encoding))
        sign = shlex.join(["openssl", "x509", "-req", "-CA", str(self.ca_file), "-CAkey", str(key_file)])
        files = '-in "$VAULT_CSR_FILE" -out "$VAULT_CERT_FILE"'
        return f"{sign} -copy_extensions copy -days 7 {files} -subj /CN=node"

    def _builder(
        self, subject: x509.Name, key: ec.EllipticCurvePublicKey, start: dt.datetime, end: dt.datetime
    ) -> x509.CertificateBuilder:
        return x509.CertificateBuilder(
            issuer_name=self._name,
            subject_name=subject,
            public_key=key,
            serial_number=x509.random_serial_number(),
            not_valid_before=start - self._behind,
            not_valid_after=end,
        )


def write_private(file: Path, content: bytes) -> None:
    """Write a file that other users can never read (mode 0600 from its creation)."""
    file.unlink(missing_ok=True)
    with os.fdopen(os.open(file, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "wb") as stream:
        stream.write(content)


def _common_name(name: str) -> x509.Name:
    return x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)])


def _alternative_name(host: str) -> x509.GeneralName:
    try:
        return x509.IPAddress(ipaddress.ip_address(host))
    except ValueError:
        return x509.DNSName(host)


def usage(*, certificates: bool) -> x509.KeyUsage:
    """Return the key usage of a CA, which Python 3.13 requires, or of a server or client."""
    return x509.KeyUsage(
        digital_signature=not certificates,
        key_cert_sign=certificates,
        crl_sign=certificates,
        content_commitment=False,
        key_encipherment=False,
        data_encipherment=False,
        key_agreement=False,
        encipher_only=False,
        decipher_only=False,
    )
