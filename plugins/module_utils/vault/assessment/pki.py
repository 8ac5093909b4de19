# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the issuers and CRLs of the cluster's own PKI that fail, or are about to fail."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from ...base.errors import VaultError, VaultPermissionError
from ...base.text import join_names
from ...base.times import format_time
from ...pki.health.crls import CrlDeadline
from ...pki.health.defects import Defect, Problem
from ...pki.health.issuers import PERMITS, REFUSES, TRUNCATES
from ...pki.health.issuing import IssuerDeadline
from .estate import Estate, Finding
from .facts import Unknown

ISSUER, CRL = "pki_issuer_expires", "pki_crl_expires"
WARNING = 30 * 86400
"""A deadline is reported this long before it passes."""

_DEFAULT_GRACE_PERIOD = 12 * 3600
_MAX_NAMED = 3
_EFFECTS = {
    REFUSES: "Vault refuses the role {}",
    TRUNCATES: "Vault shortens the certificates of the role {}",
    PERMITS: "the certificates of the role {} become invalid before they expire",
}
_DEFECTS = {
    Defect.NO_ISSUERS: "The mount has no issuer left. Bring its issuers back from a snapshot, or disable the mount.",
    Defect.NO_DEFAULT: "The mount has no default issuer. Set one in config/issuers.",
    Defect.UNKNOWN_ISSUER: "The issuer {issuer} does not exist. Correct the role's issuer_ref.",
    Defect.NO_KEY: "The issuer {issuer} has no key. Import its key, or use another issuer.",
    Defect.NO_USAGE: "The issuer {issuer} lacks the usage issuing-certificates. Add it, or use another issuer.",
    Defect.REVOKED: "The issuer {issuer} is revoked. Use another issuer.",
    Defect.INVALID_URLS: (
        "Vault cannot fill in the URL templates for the issuer {issuer}. Set config/cluster, or correct the URLs."
    ),
    Defect.REVOKED_IN_CHAIN: (
        "The CA '{ca}' in the chain of the issuer {issuer} is revoked. "
        "Replace the issuer, and reissue its certificates."
    ),
    Defect.INCOMPLETE_CHAIN: (
        "The ca_chain of the issuer {issuer} lacks the intermediate '{ca}'. "
        "Import that certificate into the mount, and correct a manual_chain."
    ),
    Defect.WRONG_CHAIN: (
        "The ca_chain of the issuer {issuer} has a root, but not the parent of '{ca}'. "
        "Import that parent into the mount, and correct the manual_chain."
    ),
    Defect.NOT_YET_VALID: (
        "The CA '{ca}' in the chain of the issuer {issuer} is not valid yet. Check the clocks, or use another issuer."
    ),
    Defect.PATH_LENGTH: (
        "The chain of the issuer {issuer} exceeds the path length that the CA '{ca}' allows. "
        "Have the issuer signed by a CA that allows it."
    ),
    Defect.ISSUER_NAME: (
        "The name constraints of the CA '{ca}' forbid a DNS name of an intermediate in the chain of the issuer "
        "{issuer}. Sign that intermediate again without the name, for example with exclude_cn_from_sans."
    ),
    Defect.ROLE_ENDED: "The role's not_after has passed. Remove or change it.",
    Defect.ROLE_NAMES: (
        "The name constraints of the CA '{ca}' forbid all of the role's domains. "
        "Correct its allowed_domains, or use another issuer than {issuer}."
    ),
    Defect.ROLE_PURPOSE: (
        "The extended key usage of the CA '{ca}' forbids the role's purpose. "
        "Correct its server_flag and client_flag, or use another issuer than {issuer}."
    ),
}
_ISSUER_ADVICE = "Follow the runbook vault-pki-issuer-expiring.md."


def check_pki(estate: Estate) -> Iterator[Finding]:
    """Yield the findings, the most urgent of each kind first."""
    pki = estate.cluster.pki
    if isinstance(pki, Unknown):
        message = estate.unknown(pki, "The issuers and CRLs of the PKI mounts were not read.").why
        yield from (Finding(name, message, checked=False) for name in (ISSUER, CRL))
        return
    for issuer in sorted(pki.issuers, key=lambda one: one.usable_until):
        if issuer.usable_until - estate.now < WARNING:
            yield Finding(ISSUER, _describe_issuer(issuer, estate.now))
    # One command rebuilds all CRLs of a mount.
    earliest: dict[str, CrlDeadline] = {}
    for crl in sorted(pki.crls, key=lambda one: one.next_update):
        needs_operator = crl.is_overdue or not crl.is_automatic
        if crl.next_update - estate.now >= WARNING:
            continue
        if crl.defect:
            yield _report_crl_defect(estate, crl)
        elif needs_operator:
            earliest.setdefault(crl.mount, crl)
    yield from (_report_crl(estate, crl) for crl in earliest.values())
    for name, unread in ((ISSUER, pki.unread_issuers), (CRL, pki.unread_crls)):
        if unread:
            yield Finding(name, _describe_unread(unread), checked=False)


def _describe_problem(issuer: IssuerDeadline, problem: Problem) -> str:
    subject = f"In {issuer.mount}, the role {issuer.role}" if issuer.role else f"The mount {issuer.mount}"
    explanation = _DEFECTS[problem.defect].format(issuer=issuer.issuer, ca=problem.ca)
    return f"{subject} cannot issue a valid certificate. {explanation} {_ISSUER_ADVICE}"


def _describe_issuer(issuer: IssuerDeadline, now: float) -> str:
    if issuer.problem:
        return _describe_problem(issuer, issuer.problem)
    name, advice = f"issuer {issuer.issuer} of {issuer.mount}", _ISSUER_ADVICE
    subject = f"A parent of the {name}" if issuer.is_limited_by_parent else f"The {name}"
    end = format_time(issuer.expires_at)
    if issuer.expires_at < now:
        return f"{subject} expired at {end}. {advice}"
    if issuer.usable_until == issuer.expires_at:
        return f"{subject} expires at {end}. {advice}"
    # Vault compares a new certificate only with its direct issuer.
    effect = _EFFECTS[PERMITS if issuer.is_limited_by_parent else issuer.behavior].format(issuer.role)
    start = f"From {format_time(issuer.usable_until)}" if issuer.usable_until > now else "Already now"
    return f"{subject} expires at {end}. {start}, {effect}. To gain time, lower the role's ttl. {advice}"


def _format_rotation(estate: Estate, crl: CrlDeadline) -> str:
    return estate.fixes.cli(f"read -address={estate.fixes.address}", f"{crl.mount}crl/rotate")


def _report_crl_defect(estate: Estate, crl: CrlDeadline) -> Finding:
    name = f"The issuer {crl.issuer} of {crl.mount}"
    effect = "A client that needs a valid CRL rejects every certificate."
    if crl.defect is Defect.NO_CRL:
        return Finding(CRL, f"{name} has no CRL. {effect}", _format_rotation(estate, crl))
    state = f"Its last CRL ends at {format_time(crl.next_update)}." if crl.next_update else "It has no CRL."
    return Finding(
        CRL,
        f"{name} lacks the usage crl-signing, so Vault cannot rebuild its CRL. {state} {effect} "
        "Add the usage, as the runbook vault-pki-crl-expiring.md shows.",
    )


def _report_crl(estate: Estate, crl: CrlDeadline) -> Finding:
    fixes = estate.fixes
    verb = "expires" if crl.next_update > estate.now else "expired"
    state = "Vault has not rebuilt it in time" if crl.is_automatic else "auto_rebuild is off"
    message = (
        f"The CRL of the issuer {crl.issuer} of {crl.mount} {verb} at {format_time(crl.next_update)}, and {state}. "
        "A client that checks an expired CRL rejects every certificate."
    )
    rotate = _format_rotation(estate, crl)
    if crl.is_automatic:
        return Finding(CRL, message, rotate)
    settings = {"auto_rebuild": "true"}
    # Vault refuses a grace period that is not shorter than the lifetime.
    if crl.expiry <= _DEFAULT_GRACE_PERIOD:
        settings["auto_rebuild_grace_period"] = f"{crl.expiry // 2:.0f}s"
    enable = fixes.cli(f"write -address={fixes.address}", f"{crl.mount}config/crl", **settings)
    return Finding(CRL, message, enable and f"{enable} && {rotate}")


def _describe_unread(unread: Mapping[str, VaultError]) -> str:
    names = ["the namespaces" if mount == "*" else mount for mount in unread]
    error = next(iter(unread.values()))
    is_denied = isinstance(error, VaultPermissionError)
    reason = "Permission denied. See docs/reference/assessment.md#permissions." if is_denied else str(error)
    return f"Cannot read the PKI in {join_names(names, _MAX_NAMED)}. {reason}"
