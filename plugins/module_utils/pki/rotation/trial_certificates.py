# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Have Vault issue the test certificates of a rotation. They last five minutes."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import datetime, timedelta, timezone
from typing import Any, NamedTuple, Optional

from ...base.errors import CaError, VaultApiError, VaultError, VaultPermissionError
from ..chain import Bundle, verify_chain
from ..limits import read_limits
from ..role_names import refuses_name
from .family import Family, is_expired, is_root, parse, split_pems
from .state import Rotation
from .vault_cas import Ca, VaultCas, find_ca

# The action checks chain.IMPORT_ERROR for missing libraries.
with suppress(ImportError):
    from cryptography import x509
    from cryptography.hazmat.primitives import hashes, serialization
    from cryptography.hazmat.primitives.asymmetric import ec
    from cryptography.x509.oid import AuthorityInformationAccessOID, ExtendedKeyUsageOID, NameOID

NAME, TTL = "custodes-test", "5m"
REFUSED, _NONE = "Vault refuses", "they have none"
OCSP_ADDRESS = "an OCSP address"
_MAX_ROLES = 5


@dataclass(frozen=True)
class Credential:
    """A client's key, and its certificate with the intermediates."""

    key: Any = field(repr=False)
    chain: Sequence[x509.Certificate]


class Pair(NamedTuple):
    """Two test certificates that differ only in their CAs. `old` is None if that CA cannot sign any more."""

    old: Optional[Credential]
    new: Credential


class Pairs(NamedTuple):
    """A pair for each new CA with a role for clients. `problem` says why there is none."""

    pairs: list[Pair]
    problem: str = ""


def issue_pairs(vault: VaultCas, rotation: Rotation, cas: Sequence[Ca]) -> Pairs:
    """Return the test certificates. Each request names its issuer, so the default issuers do not matter."""
    predecessors = {new: old for old, new in rotation.successors.items()}
    predecessors[rotation.new_root] = next(iter(rotation.old_roots), "")
    signers = [ca for ca in cas if ca.issuer.can_issue and not is_expired(ca.certificate)]
    new_cas, pairs, problem = Family(rotation).new_cas, [], "The new root cannot sign in Vault."
    for new in (ca for ca in signers if ca.certificate in new_cas):
        old = find_ca(signers, predecessors.get(new.certificate, ""))
        roles = {**(old.roles if old else {}), **new.roles}
        for role, name in _list_requests({name: role for name, role in roles.items() if role.get("client_flag")}, new):
            with suppress(VaultApiError, VaultPermissionError):
                of_old = _issue(vault, f"{old.path}/issue/{role}", name) if old else None
                pairs.append(Pair(of_old, _issue(vault, f"{new.path}/issue/{role}", name)))
                break
    # Only the operator's tasks create the new intermediates, or no role is for clients.
    if not pairs and (root := find_ca(signers, rotation.new_root)):
        old = find_ca(signers, predecessors.get(root.certificate, ""))
        try:
            pairs.append(Pair(_sign_verbatim(vault, old) if old else None, _sign_verbatim(vault, root)))
        except VaultError as error:
            problem = f"Vault has issued no test certificate: {error}"
    return Pairs(pairs, "" if pairs else problem)


def issue_by_roles(vault: VaultCas, cas: Sequence[Ca], bundle: Bundle) -> dict[str, str]:
    """Issue a certificate with one role of each CA. Return the problem of each check of each role that was tried."""
    problems = {}
    for ca in cas:
        for role, name in _list_requests(ca.roles, ca):
            check = f"the role {ca.mount}/{role} issues a valid certificate"
            try:
                credential = _issue(vault, f"{ca.mount}/issue/{role}", name)
            except (VaultApiError, VaultPermissionError) as error:
                problems[check] = f"{REFUSED}: {error}"
                continue
            verdict = verify_chain(credential.chain, bundle)
            problems[check] = "" if verdict.chain_valid else f"from {verdict.issuer}: {verdict.cause}"
            for address, urls in find_addresses(credential.chain[0]).items():
                problems[f"the certificates of the role {ca.mount}/{role} have {address}"] = "" if urls else _NONE
            break
    return problems


def find_addresses(certificate: x509.Certificate) -> dict[str, list[str]]:
    """Return the addresses that an issuer's settings have given a certificate, by their descriptions."""
    extensions = {type(extension.value): extension.value for extension in certificate.extensions}

    def list_points(kind: type) -> list[str]:
        return [str(name.value) for point in extensions.get(kind, ()) for name in point.full_name or ()]

    def list_locations(method: x509.ObjectIdentifier) -> list[str]:
        entries = extensions.get(x509.AuthorityInformationAccess, ())
        return [str(entry.access_location.value) for entry in entries if entry.access_method == method]

    return {
        "the address of a CRL": list_points(x509.CRLDistributionPoints),
        "the address of a delta CRL": list_points(x509.FreshestCRL),
        OCSP_ADDRESS: list_locations(AuthorityInformationAccessOID.OCSP),
        "the address of their issuer": list_locations(AuthorityInformationAccessOID.CA_ISSUERS),
    }


def check_roles(vault: VaultCas, rotation: Rotation, cas: Sequence[Ca]) -> None:
    """Verify a certificate from one role of each CA with the new root alone. Raises CaError."""
    bundle = Bundle(rotation.new_root.encode(), rotation.settings.new)
    for check, problem in issue_by_roles(vault, cas, bundle).items():
        if problem and not problem.startswith((REFUSED, _NONE)):
            raise CaError(
                f"Cannot confirm with {rotation.settings.new} alone that {check}. It is {problem} The new root is "
                "active, but no certificate was reissued. Give the role an issuer below the new root, and run the "
                "playbook again."
            )


def create_stranger() -> Credential:
    """Return a certificate that no server trusts. Its answer shows how a server rejects a client."""
    key, now = ec.generate_private_key(ec.SECP256R1()), datetime.now(timezone.utc)
    subject = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, f"{NAME}-untrusted")])
    builder = x509.CertificateBuilder(subject, subject, key.public_key(), x509.random_serial_number())
    builder = builder.not_valid_before(now - timedelta(hours=1)).not_valid_after(now + timedelta(hours=1))
    builder = builder.add_extension(x509.ExtendedKeyUsage([ExtendedKeyUsageOID.CLIENT_AUTH]), critical=False)
    return Credential(key, [builder.sign(key, hashes.SHA256())])


def _list_requests(roles: Mapping[str, Mapping[str, Any]], ca: Ca) -> list[tuple[str, str]]:
    """Return roles with a name that each allows. Roles that allow a test name come before those of real names."""
    requests = []
    for role_name, role in roles.items():
        names = (name for name in _iter_names(role, ca) if not refuses_name(role, name))
        # Such a role only signs requests.
        if role.get("key_type") != "any" and (name := next(names, "")):
            requests.append((role_name, name))
    return sorted(requests, key=lambda request: NAME not in request[1])[:_MAX_ROLES]


def _iter_names(role: Mapping[str, Any], ca: Ca) -> Iterator[str]:
    permitted = read_limits(ca.certificate).get("permitted_dns_domains", [])
    domains = [domain for domain in (*(role.get("allowed_domains") or ()), *permitted) if "{{" not in domain]
    yield from (domain.replace("*", NAME) if "*" in domain else f"{NAME}.{domain.lstrip('.')}" for domain in domains)
    yield from (NAME, *domains, "localhost")


def _issue(vault: VaultCas, path: str, name: str) -> Credential:
    data = vault.everywhere.request("POST", path, json={"common_name": name, "ttl": TTL})["data"]
    return Credential(serialization.load_pem_private_key(data["private_key"].encode(), None), _read_chain(data))


def _sign_verbatim(vault: VaultCas, ca: Ca) -> Credential:
    key = ec.generate_private_key(ec.SECP256R1())
    subject = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, next(_iter_names({}, ca)))])
    request = x509.CertificateSigningRequestBuilder(subject).sign(key, hashes.SHA256())
    body = {"csr": request.public_bytes(serialization.Encoding.PEM).decode(), "ttl": TTL, "ext_key_usage": "ClientAuth"}
    path = f"{ca.path}/sign-verbatim"
    return Credential(key, _read_chain(vault.everywhere.request("POST", path, json=body)["data"]))


def _read_chain(data: Mapping[str, Any]) -> list[x509.Certificate]:
    pems = split_pems("\n".join([data["certificate"], *(data.get("ca_chain") or [data.get("issuing_ca") or ""])]))
    return [parse(pem) for pem in pems if not is_root(pem)]
