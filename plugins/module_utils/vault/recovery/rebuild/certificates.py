# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Sign the requests of rebuilt nodes with a temporary CA, whose key exists only during one call."""

from __future__ import annotations

import ipaddress
import secrets
from collections.abc import Mapping, Sequence
from contextlib import suppress
from datetime import datetime, timedelta, timezone
from typing import Any, TypedDict

from ....net.addresses import is_address
from ....pki.node_certificates import format_pem, list_requested_names
from ....pki.node_names import TEMPORARY_CA

with suppress(ImportError):
    from cryptography import x509
    from cryptography.hazmat.primitives import hashes
    from cryptography.hazmat.primitives.asymmetric import ec, rsa
    from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

_LIFETIME = timedelta(days=365)
_CLOCK_SKEW = timedelta(days=1)


class TemporaryCertificates(TypedDict):
    """The CA, and the chain of each host, in PEM. Nothing here is secret."""

    ca: str
    chains: dict[str, str]


def issue_temporary(requests: Mapping[str, str]) -> TemporaryCertificates:
    """Sign the request of each host with a new CA."""
    parsed = {host: x509.load_pem_x509_csr(pem.encode()) for host, pem in requests.items()}
    authority = _Authority([name for request in parsed.values() for name in list_requested_names(request)])
    root = authority.certificate
    # With the CA in the chain, a later run can get it from the host. The kit lacks the CA of a rehearsal.
    chains = {host: format_pem(authority.sign(request), root) for host, request in parsed.items()}
    return {"ca": format_pem(root), "chains": chains}


class _Authority:
    """A root that is valid only for some names."""

    def __init__(self, names: Sequence[str]) -> None:
        self._key = ec.generate_private_key(ec.SECP256R1())
        self._name = _make_name(f"{TEMPORARY_CA} {secrets.token_hex(4)}")
        self._now = datetime.now(timezone.utc)
        self.certificate = (
            self._start(self._name, self._key.public_key(), is_ca=True)
            .add_extension(_limit_to(names), critical=True)
            .sign(self._key, hashes.SHA256())
        )

    def sign(self, request: x509.CertificateSigningRequest) -> x509.Certificate:
        """Return a certificate for a server, which is also a client when it joins."""
        names = request.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
        purposes = x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH, ExtendedKeyUsageOID.CLIENT_AUTH])
        return (
            self._start(_make_name("rebuilt node"), request.public_key(), is_ca=False)
            .add_extension(names, critical=False)
            .add_extension(purposes, critical=False)
            .sign(self._key, hashes.SHA256())
        )

    def _start(self, subject: x509.Name, key: Any, *, is_ca: bool) -> x509.CertificateBuilder:
        usage = x509.KeyUsage(
            digital_signature=not is_ca,
            key_encipherment=isinstance(key, rsa.RSAPublicKey),
            key_cert_sign=is_ca,
            crl_sign=False,
            content_commitment=False,
            data_encipherment=False,
            key_agreement=False,
            encipher_only=False,
            decipher_only=False,
        )
        return (
            x509.CertificateBuilder(self._name, subject, key, x509.random_serial_number())
            .not_valid_before(self._now - _CLOCK_SKEW)
            .not_valid_after(self._now + _LIFETIME)
            .add_extension(x509.BasicConstraints(ca=is_ca, path_length=0 if is_ca else None), critical=True)
            .add_extension(usage, critical=True)
            .add_extension(x509.SubjectKeyIdentifier.from_public_key(key), critical=False)
            .add_extension(x509.AuthorityKeyIdentifier.from_issuer_public_key(self._key.public_key()), critical=False)
        )


def _make_name(common_name: str) -> x509.Name:
    return x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, common_name)])


def _limit_to(names: Sequence[str]) -> x509.NameConstraints:
    # A kind of name without an entry would have no limit.
    domains = {name.removeprefix("*.") for name in names if not is_address(name)} or {"invalid"}
    addresses = set(filter(is_address, names)) or {"0.0.0.0/32"}
    permitted: list[x509.GeneralName] = [x509.DNSName(domain) for domain in sorted(domains)]
    permitted += [x509.IPAddress(ipaddress.ip_network(address)) for address in sorted(addresses)]
    return x509.NameConstraints(permitted, None)
