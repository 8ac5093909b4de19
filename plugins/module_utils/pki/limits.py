# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare the limits that two roots put on the certificates below them. Source: RFC 5280, section 4.2.1."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from typing import Any

from ..base.errors import CaError
from .certificates import parse_certificate, read_extension, read_extensions

# The callers report certificates.CRYPTOGRAPHY_IMPORT_ERROR.
with suppress(ImportError):
    from cryptography import x509

Limits = dict[str, Any]
"""A maximum or a list of values for each limit. A limit that Vault can set has the name of its parameter."""

_NAME_TYPES = {
    "DNSName": "dns_domains",
    "IPAddress": "ip_ranges",
    "RFC822Name": "email_addresses",
    "UniformResourceIdentifier": "uri_domains",
    "DirectoryName": "directory_names",
}
_ANY_POLICY = "2.5.29.32.0"
_POLICY_MAPPINGS = "2.5.29.33"


def read_limits(pem: str) -> Limits:
    """Return the limits of a CA certificate. Raises CaError."""
    limits: Limits = {}
    for extension in read_extensions(pem, "The CA"):
        value, oid = extension.value, extension.oid.dotted_string
        if isinstance(value, x509.BasicConstraints):
            limits["max_path_length"] = value.path_length
        elif isinstance(value, x509.NameConstraints):
            for key, name in _list_names(value):
                limits.setdefault(key, []).append(name)
        elif isinstance(value, x509.ExtendedKeyUsage):
            limits["ext_key_usage_oids"] = [usage.dotted_string for usage in value]
        elif isinstance(value, x509.CertificatePolicies):
            policies = [policy.policy_identifier.dotted_string for policy in value]
            limits["certificate_policies"] = None if _ANY_POLICY in policies else policies
        elif isinstance(value, x509.PolicyConstraints):
            limits["require_explicit_policy"] = value.require_explicit_policy
            limits["inhibit_policy_mapping"] = value.inhibit_policy_mapping
        elif isinstance(value, x509.InhibitAnyPolicy):
            limits["inhibit_any_policy"] = value.skip_certs
        elif isinstance(value, x509.UnrecognizedExtension) and (extension.critical or oid == _POLICY_MAPPINGS):
            limits[f"extension {oid}"] = [value.value.hex()]
    return {key: limit for key, limit in limits.items() if limit is not None}


def _list_names(constraints: x509.NameConstraints) -> Iterator[tuple[str, Any]]:
    for side, names in (("permitted", constraints.permitted_subtrees), ("excluded", constraints.excluded_subtrees)):
        for name in names or ():
            kind = type(name).__name__
            if isinstance(name, x509.OtherName):
                kind += f" {name.type_id.dotted_string}"
            yield f"{side}_{_NAME_TYPES.get(kind, kind)}", name.value


def to_parameters(limits: Limits) -> dict[str, Any]:
    """Return the limits for the body of a request to Vault."""
    return {key: limit if isinstance(limit, int) else [str(value) for value in limit] for key, limit in limits.items()}


def copy_key_usage(pem: str) -> dict[str, list[str]]:
    """Return the parameter with which Vault gives a new CA the key usage of this one. Raises CaError."""
    usage = read_extension(pem, x509.KeyUsage, "The CA")
    return {"key_usage": ["DigitalSignature", "CertSign", "CRLSign"]} if usage and usage.digital_signature else {}


def format_limits(limits: Limits) -> str:
    """Return the limits for a message."""
    texts = {key: limit if isinstance(limit, int) else ",".join(map(str, limit)) for key, limit in limits.items()}
    return "; ".join(f"{key}={text}" for key, text in texts.items())


def describe_lost_limits(old_pem: str, new_pem: str) -> str:
    """Return a sentence that names the limits that the new root lacks or widens, or an empty string. Raises CaError."""
    old, new = read_limits(old_pem), read_limits(new_pem)
    lost = {key: limit for key, limit in old.items() if key not in new or not _is_kept(key, limit, new[key])}
    if not lost:
        return ""
    subject = parse_certificate(old_pem, "The CA").subject.rfc4514_string()
    return f"The new root lacks or widens these limits of {subject}: {format_limits(lost)}."


def require_limits(old_pem: str, new_pem: str, advice: str) -> None:
    """Raise CaError unless the new root keeps every limit of the old root."""
    if problem := describe_lost_limits(old_pem, new_pem):
        raise CaError(f"{problem} {advice}")


def _is_kept(key: str, old: Any, new: Any) -> bool:
    if isinstance(old, int):
        return bool(new <= old)
    inner, outer = (old, new) if key.startswith("excluded_") else (new, old)
    kind = key.partition("_")[2]
    return all(any(_is_within(kind, value, subtree) for subtree in outer) for value in inner)


def _is_within(kind: str, value: Any, subtree: Any) -> bool:
    if kind == "ip_ranges":
        return bool(value.version == subtree.version and value.subnet_of(subtree))
    if kind == "directory_names":
        return bool(value.rdns[: len(subtree.rdns)] == subtree.rdns)
    is_domain = kind in ("dns_domains", "email_addresses", "uri_domains") and "@" not in subtree
    if not is_domain:
        return bool(value == subtree)
    host, domain = str(value).rpartition("@")[2].lower(), str(subtree).lower()
    if not domain or domain.startswith("."):
        return host.endswith(domain)
    # Without a leading dot, only a DNS constraint includes the subdomains.
    return host == domain or (kind == "dns_domains" and host.endswith(f".{domain}"))
