# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the issuers of PKI mounts, and their revocations. Source: Vault's API documentation, "PKI secrets engine"."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from ...base.errors import VaultApiError, VaultPermissionError
from ...base.untrusted import check_types, sanitize
from ...formats.pem import to_der
from ...formats.x509 import Certificate, parse_certificate
from ...vault_api.survey import Survey
from .defects import Defect

REFUSES, TRUNCATES, PERMITS = "err", "truncate", "permit"
"""The values of ``leaf_not_after_behavior``, which applies to a certificate that would outlive its issuer."""

MAX_CHAIN = 64
_ISSUING, _CRL_SIGNING = "issuing-certificates", "crl-signing"
_FIELDS = {
    **dict.fromkeys(("certificate", "issuer_name", "key_id", "usage", "leaf_not_after_behavior"), str),
    **dict.fromkeys(("issuer_ref", "not_after", "expiry", "auto_rebuild_grace_period"), str),
    **dict.fromkeys(("ttl", "max_ttl", "default_lease_ttl", "max_lease_ttl", "revocation_time"), int),
    **dict.fromkeys(("revoked", "disable", "auto_rebuild"), bool),
    "ca_chain": [str],
}


class Issuer(NamedTuple):
    """An issuer of a mount.

    Attributes:
        name: its name, or else its ID.
        key_id: empty for an issuer that is only an imported certificate.
        chain: the certificates that Vault returns with each new one, including the issuer's own.
    """

    mount: str
    id: str
    name: str
    is_default: bool
    key_id: str
    is_revoked: bool
    usage: tuple[str, ...]
    behavior: str
    certificate: Certificate
    chain: tuple[Certificate, ...]

    @property
    def refusal(self) -> Defect | None:
        """The reason why Vault does not issue with this issuer."""
        if not self.key_id:
            return Defect.NO_KEY
        if self.is_revoked:
            return Defect.REVOKED
        return None if _ISSUING in self.usage else Defect.NO_USAGE

    @property
    def can_issue(self) -> bool:
        """Whether Vault issues with this issuer."""
        return self.refusal is None

    @property
    def can_sign_crl(self) -> bool:
        """Whether Vault builds a CRL with this issuer."""
        return bool(self.key_id) and _CRL_SIGNING in self.usage


def to_label(name: str) -> str:
    """Return a name from the server in a form that is safe for a metric or a message."""
    return str(sanitize(name, str))


def read_checked(survey: Survey, path: str) -> dict[str, Any]:
    """Return the data of an issuer, a role or a setting, with checked types."""
    data = survey.read(path)
    check_types(data, _FIELDS)
    return data


def read_issuers(survey: Survey, mount: str) -> list[Issuer]:
    """Return all issuers of a mount."""
    issuers = []
    for issuer_id, listed in survey.keys(f"{mount}issuers").items():
        data = read_checked(survey, f"{mount}issuer/{issuer_id}")
        behavior = data["leaf_not_after_behavior"]
        certificate = parse_certificate(to_der(data["certificate"]))
        chain = [parse_certificate(to_der(pem)) for pem in (data.get("ca_chain") or [])[:MAX_CHAIN]]
        issuer = Issuer(
            mount=mount,
            id=issuer_id,
            name=data.get("issuer_name") or issuer_id,
            is_default=bool(listed.get("is_default")),
            key_id=data["key_id"] or "",
            is_revoked=bool(data.get("revoked")),
            usage=tuple((data["usage"] or "").split(",")),
            behavior=behavior if behavior in (TRUNCATES, PERMITS) else REFUSES,
            certificate=certificate,
            chain=tuple(dict.fromkeys([certificate, *chain])),
        )
        issuers.append(issuer)
    return issuers


class Revocations:
    """The revocations of CA certificates in all mounts. Each certificate is looked up once."""

    def __init__(self, survey: Survey, issuers: Sequence[Issuer]) -> None:
        self._survey = survey
        self._with_key = [issuer for issuer in issuers if issuer.key_id]
        self._revoked_issuers = [issuer for issuer in issuers if issuer.is_revoked]
        self._answers: dict[Certificate, bool] = {}

    def includes(self, certificate: Certificate) -> bool:
        """Return whether a certificate is revoked, as an issuer or by its serial number. Raises VaultError."""
        if certificate not in self._answers:
            self._answers[certificate] = any(self._ask(certificate))
        return self._answers[certificate]

    def _ask(self, certificate: Certificate) -> Iterator[bool]:
        # Any mount can import and revoke a copy. Only a mount with its key, or with its parent's key, has authority.
        owners = {one.mount for one in self._with_key if one.certificate.is_same_ca(certificate)}
        signers = {one.mount for one in self._with_key if one.certificate.is_parent_of(certificate)}
        for issuer in self._revoked_issuers:
            yield issuer.certificate == certificate and issuer.mount in owners | signers
        if not certificate.is_root:
            for mount in sorted(signers):
                yield self._is_serial_revoked(mount, certificate)

    def _is_serial_revoked(self, mount: str, certificate: Certificate) -> bool:
        """This path needs no token. Unlike the CRL, it is small, and shows a revocation before the next rebuild."""
        try:
            stored = read_checked(self._survey, f"{mount}cert/{certificate.serial}")
        except VaultApiError as error:
            if error.status == 404:
                return False
            raise
        return bool(stored.get("revocation_time")) and parse_certificate(to_der(stored["certificate"])) == certificate


def has_invalid_urls(survey: Survey, mount: str) -> bool:
    """Return whether Vault cannot fill in the URL templates for the default issuer, which must have a key.

    For this path, which needs no token, Vault loads the issuer as it does for a new certificate.
    """
    try:
        survey.read(f"{mount}cert/ca_chain")
    except VaultApiError as error:
        if "AIA URL" in str(error):
            return True
        raise
    return False


def has_stored_certificates(survey: Survey, mount: str) -> bool:
    """Return whether a mount has issued certificates, or False if the policy does not allow the question."""
    try:
        return bool(survey.keys(f"{mount}certs"))
    except VaultPermissionError:
        # The policy of an agent that an earlier release installed lacks this path.
        return False
