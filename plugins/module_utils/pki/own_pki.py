# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the PKI mount of a cluster that has issued the certificate of its own node, and have it sign a new one."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from fnmatch import fnmatchcase
from typing import Any, NamedTuple, TypedDict

from ..base.errors import TlsError, VaultApiError, VaultError
from ..net.addresses import is_address
from ..vault_api.client import VaultClient
from ..vault_api.mounts.pki import find_mounts
from ..vault_api.survey import Survey
from .certificates import is_signed_by
from .chain import get_alt_names, parse_certificates
from .node_certificates import NodeCertificate, check_chain, format_pem, list_requested_names, read_key_type, read_leaf
from .node_names import is_temporary

with suppress(ImportError):
    from cryptography import x509

_MAX_ROLES = 10


class OwnPki(TypedDict):
    """The source of a node's certificate, as the kit stores it.

    Attributes:
        mount: the path with its namespace, and with a final slash.
        roles: the roles that could have signed the certificate, the most likely first.
        ttl, common_name: those of the certificate. The TTL is in seconds, and 0 leaves it to the role.
    """

    mount: str
    roles: list[str]
    ttl: int
    common_name: str


class Refusal(NamedTuple):
    """The reason why the PKI gave no usable certificate, in full sentences."""

    reason: str


def find_own_pki(client: VaultClient, certificate: str, previous: OwnPki | None = None) -> OwnPki | None:
    """Return the mount whose key has signed a certificate. The policy of the backups is enough. Raises TlsError.

    `previous` is the kit's result. It stays if the node has a temporary certificate, or if the search is incomplete.
    """
    if is_temporary(certificate):
        return previous
    leaf, survey = read_leaf(certificate), Survey(client)
    mounts = find_mounts(survey)
    is_complete = not mounts.errors
    for mount in mounts.paths:
        try:
            if references := _find_issuer(survey, mount, format_pem(leaf)):
                return _describe(mount, _list_roles(survey, mount, references, leaf), leaf)
        except VaultError:
            is_complete = False
    return None if is_complete else previous


def _find_issuer(survey: Survey, mount: str, leaf: str) -> list[str]:
    """Return the values of ``issuer_ref`` that mean the issuer of a certificate."""
    references = []
    for issuer_id, listed in survey.keys(f"{mount}issuers").items():
        issuer = survey.read(f"{mount}issuer/{issuer_id}")
        if issuer.get("key_id") and is_signed_by(leaf, str(issuer.get("certificate"))):
            references += [issuer_id, issuer.get("issuer_name") or issuer_id]
            if listed.get("is_default"):
                references.append("default")
    return references


def _list_roles(survey: Survey, mount: str, references: Sequence[str], leaf: x509.Certificate) -> list[str]:
    ranks = {}
    for name in survey.keys(f"{mount}roles"):
        role = survey.read(f"{mount}roles/{name}")
        if _could_sign(role, leaf):
            has_other_issuer = role.get("issuer_ref") not in references
            ranks[name] = (has_other_issuer, bool(role.get("allow_any_name")), not role.get("client_flag"), name)
    return sorted(ranks, key=lambda name: ranks[name])[:_MAX_ROLES]


def _could_sign(role: Mapping[str, Any], leaf: x509.Certificate) -> bool:
    """Exclude the roles that are clearly for something else. The server decides about the others when it signs."""
    is_for_servers = role.get("server_flag") or "serverauth" in str(role.get("ext_key_usage")).lower()
    algorithm = read_key_type(format_pem(leaf)).partition("-")[0]
    if not is_for_servers or role.get("key_type") not in ("any", algorithm):
        return False
    names = [name.lower() for name in get_alt_names(leaf) if name != "localhost" and not is_address(name)]
    if not names or role.get("allow_any_name") or role.get("allowed_domains_template"):
        return True
    domains = role.get("allowed_domains") or ()
    return any(fnmatchcase(f".{name}", f"*.{domain}".lower()) for name in names for domain in domains)


def _describe(mount: str, roles: list[str], leaf: x509.Certificate) -> OwnPki:
    lifetime = leaf.not_valid_after_utc - leaf.not_valid_before_utc
    common_names = leaf.subject.get_attributes_for_oid(x509.NameOID.COMMON_NAME)
    common_name = str(common_names[0].value) if common_names else ""
    return {"mount": mount, "roles": roles, "ttl": int(lifetime.total_seconds()), "common_name": common_name}


def choose_role(path: str, saved: OwnPki | None) -> OwnPki:
    """Return the PKI with the role that the operator names as ``MOUNT/sign/ROLE``. Raises TlsError."""
    mount, _verb, role = path.strip("/ ").rpartition("/sign/")
    if not mount:
        raise TlsError(f"Cannot use vault_recovery_pki_path: {path!r} does not have the form MOUNT/sign/ROLE.")
    ttl, common_name = (saved["ttl"], saved["common_name"]) if saved else (0, "")
    return {"mount": f"{mount}/", "roles": [role], "ttl": ttl, "common_name": common_name}


def list_sign_paths(pki: OwnPki) -> list[str]:
    """Return the paths of which the operator's token must be able to update one."""
    return [f"{pki['mount']}sign/{role}" for role in pki["roles"]]


def check_permission(client: VaultClient, pki: OwnPki) -> Refusal | None:
    """Return why the token can use no role. Nothing is issued."""
    survey, reasons = Survey(client), {}
    for path in list_sign_paths(pki):
        try:
            # The token may be unable to read its own capabilities. The policy is checked before the empty request.
            survey.write(path, csr="")
        except VaultError as error:
            if isinstance(error, VaultApiError) and error.status == 400:
                return None
            reasons[path] = str(error)
    return _refuse(pki, reasons)


def sign_node(client: VaultClient, pki: OwnPki, requests: Sequence[str], trusted: str) -> NodeCertificate | Refusal:
    """Return the certificate for the first of a node's requests that a role accepts.

    Args:
        client: has the operator's token.
        requests: the result of `tls_files.create_requests`.
        trusted: the CAs of the cluster's clients, in PEM.
    """
    survey, paths = Survey(client, 120), list_sign_paths(pki)
    reasons: dict[str, str] = {}
    for request in requests:
        for path in list(paths):
            try:
                return _verify(_sign(survey, path, pki, request), request, trusted)
            except VaultApiError as error:
                reasons[path] = f"{path} returned HTTP {error.status}: {'; '.join(error.errors).rstrip('.')}."
                if error.status != 400:
                    paths.remove(path)
            except TlsError as error:
                reasons[path] = f"{path} returned a certificate that clients would reject. {error}"
                paths.remove(path)
            except VaultError as error:
                # Without the policy "default", a denied path looks like an invalid token, so try the other roles.
                reasons[path] = str(error)
                paths.remove(path)
    return _refuse(pki, reasons)


def _sign(survey: Survey, path: str, pki: OwnPki, request: str) -> dict[str, Any]:
    names = list_requested_names(x509.load_pem_x509_csr(request.encode()))
    dns_names = [name for name in names if not is_address(name)]
    body = {
        "csr": request,
        # Most roles need a common name, and do not accept an address as one.
        "common_name": dns_names[0] if dns_names else pki["common_name"],
        "exclude_cn_from_sans": "true",
        # A role without use_csr_sans reads these two.
        "alt_names": ",".join(dns_names),
        "ip_sans": ",".join(filter(is_address, names)),
    }
    try:
        return survey.write(path, **body, ttl=str(pki["ttl"]))
    except VaultApiError as error:
        # By default, an issuer refuses a certificate that would expire after itself. Only its message has that date.
        match = re.search(r"expiration of the CA certificate at ([\dT:-]{19}Z)", " ".join(error.errors))
        if not match:
            raise
        return survey.write(path, **body, not_after=match[1])


def _verify(response: Mapping[str, Any], request: str, trusted: str) -> NodeCertificate:
    parsed = x509.load_pem_x509_csr(request.encode())
    names = list_requested_names(parsed)
    texts = [response.get("certificate"), response.get("issuing_ca"), *(response.get("ca_chain") or ())]
    chain = parse_certificates("\n".join(map(str, texts)).encode(), "the response")
    certificate = check_chain(chain, parsed.public_key(), trusted, names)
    if missing := set(names).difference(get_alt_names(chain[0])):
        raise TlsError(f"It is not valid for {', '.join(sorted(missing))}.")
    return certificate


def _refuse(pki: OwnPki, reasons: Mapping[str, str]) -> Refusal:
    reason = " ".join(dict.fromkeys(reasons.values()))
    return Refusal(reason or f"No role of {pki['mount']} fits the previous certificate.")
