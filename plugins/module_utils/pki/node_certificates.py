# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the certificates of Vault nodes, and check new ones before a node gets them. Every function raises TlsError."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from ..base.errors import TlsError
from ..formats.pem import decode_certificates, has_private_key, select_certificates
from ..net.addresses import normalize_address
from ..net.tls import find_system_trust_store
from .chain import Bundle, get_alt_names, matches_host, parse_certificates, verify_chain

with suppress(ImportError):
    from cryptography import x509
    from cryptography.exceptions import UnsupportedAlgorithm
    from cryptography.hazmat.primitives import serialization
    from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa


@dataclass(frozen=True)
class NodeCertificate:
    """A verified certificate. All texts are PEM.

    Attributes:
        chain: the certificate, followed by its issuers.
        ca: the trusted root at which the chain ends.
        names: those of the requested names for which it is valid.
        expires_at: ISO 8601.
        key: the operator's key, or "" if the node has the key.
    """

    chain: str
    ca: str
    names: list[str]
    expires_at: str
    key: str = field(default="", repr=False)


def read_leaf(pem: str) -> x509.Certificate:
    """Return the first certificate of a text."""
    certificates = parse_certificates(pem.encode(), "the node")
    if not certificates:
        raise TlsError("Cannot read the node's certificate: its file has no certificate in PEM.")
    return certificates[0]


def format_pem(*certificates: x509.Certificate) -> str:
    """Return the certificates as one text."""
    return b"".join(one.public_bytes(serialization.Encoding.PEM) for one in certificates).decode()


def read_system_bundle() -> str:
    """Return the certificates that this machine trusts, or ""."""
    path = find_system_trust_store()
    with suppress(OSError):
        if isinstance(path, str):
            return select_certificates(decode_certificates(Path(path).read_bytes()))
    return ""


def read_key_type(pem: str) -> str:
    """Return ``rsa-BITS``, ``ec-BITS`` or ``ed25519``. Without a certificate, return the default of a PKI role."""
    key = read_leaf(pem).public_key() if pem else None
    if isinstance(key, ed25519.Ed25519PublicKey):
        return "ed25519"
    if isinstance(key, ec.EllipticCurvePublicKey):
        return f"ec-{key.key_size}"
    return f"rsa-{key.key_size}" if isinstance(key, rsa.RSAPublicKey) else "rsa-2048"


def list_requested_names(request: x509.CertificateSigningRequest) -> list[str]:
    """Return the names and addresses in a node's signing request, in their order."""
    extension = request.extensions.get_extension_for_class(x509.SubjectAlternativeName)
    return [str(name.value) for name in extension.value]


def list_client_names(url: str, certificates: Sequence[str]) -> list[str]:
    """Return the host of the clients' address if one of these certificates has it, because its successor needs it."""
    name = urlsplit(normalize_address(url)).hostname
    return [name] if name and any(matches_host(name, read_leaf(pem)) for pem in certificates) else []


def check_client_name(url: str, chain: str, previous: Sequence[str], node_names: Sequence[str]) -> None:
    """Raise TlsError if `chain` lacks the clients' name, although all `previous` certificates have it."""
    # Otherwise, a load balancer ends TLS, or the clients use only one of the nodes.
    for name in set(list_client_names(url, previous)).difference(node_names):
        if all(matches_host(name, read_leaf(pem)) for pem in previous) and not matches_host(name, read_leaf(chain)):
            raise TlsError(
                f"Cannot use vault_server_tls_cert: it lacks {name}, which the clients use, and which the previous "
                "certificate has. Reissue it with that name. If the clients use another one now, set vault_client_addr."
            )


def list_shared_names(certificates: Sequence[str], node_names: Iterable[str]) -> list[str]:
    """Return the names that are in the certificates of all old nodes, but are not one of their own `node_names`."""
    counts: Counter[str] = Counter()
    for pem in certificates:
        counts.update({name.lower() for name in get_alt_names(read_leaf(pem))})
    own = {name.lower() for name in node_names} - {"localhost", "127.0.0.1", "::1"}
    return sorted(name for name, count in counts.items() if count == len(certificates) and name not in own)


def check_pair(certificate: bytes, key: bytes, trusted: str, names: Sequence[str]) -> NodeCertificate:
    """Check the content of the operator's files: PEM in any encoding and order, or DER. See `check_chain`."""
    private = _load_key(key)
    certificates = parse_certificates(decode_certificates(certificate).encode(), "the certificate file")
    if not certificates:
        raise TlsError("The certificate file has no certificate in PEM or DER.")
    checked = check_chain(certificates, private.public_key(), trusted, names)
    pem = private.private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )
    return NodeCertificate(checked.chain, checked.ca, checked.names, checked.expires_at, pem.decode())


def check_chain(
    certificates: Sequence[x509.Certificate], public_key: Any, trusted: str, names: Sequence[str]
) -> NodeCertificate:
    """Check that a client with the CAs in `trusted` accepts the certificate of a key, for at least one of `names`."""
    leaf = next((one for one in certificates if one.public_key() == public_key), None)
    if leaf is None:
        raise TlsError("The certificate does not belong to the private key.")
    covered = [name for name in names if matches_host(name, leaf)]
    chain = list(dict.fromkeys([leaf, *certificates]))
    bundle = Bundle(trusted.encode(), "the CA bundle")
    verdict = verify_chain(chain, bundle, (covered or names)[0])
    if verdict.reason:
        raise TlsError(verdict.reason)
    # Other clients may have only the root.
    chain += [bundle.roots[one].to_cryptography() for one in verdict.missing_intermediates]
    root = bundle.roots[verdict.anchors[0]].to_cryptography()
    return NodeCertificate(format_pem(*chain), format_pem(root), covered, verdict.not_after)


def _load_key(data: bytes) -> Any:
    pem = decode_certificates(data)
    try:
        if has_private_key(pem):
            return serialization.load_pem_private_key(pem.encode(), None)
        return serialization.load_der_private_key(data, None)
    except TypeError:
        raise TlsError("The private key has a passphrase. Remove it, and use ansible-vault instead.") from None
    except (ValueError, UnsupportedAlgorithm):
        raise TlsError("The key file has no valid private key in PEM or DER.") from None
