# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the issuers and CRLs of the cluster's own PKI that are about to fail."""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Mapping

from ...base.errors import VaultError, VaultPermissionError
from ...base.times import format_time
from ...pki.vault_deadlines import PERMITS, REFUSES, TRUNCATES, CrlDeadline, IssuerDeadline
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
        if needs_operator and crl.next_update - estate.now < WARNING:
            earliest.setdefault(crl.mount, crl)
    yield from (_report_crl(estate, crl) for crl in earliest.values())
    for name, unread in ((ISSUER, pki.unread_issuers), (CRL, pki.unread_crls)):
        if unread:
            yield Finding(name, _describe_unread(unread), checked=False)


def _describe_issuer(issuer: IssuerDeadline, now: float) -> str:
    name, advice = f"issuer {issuer.issuer} of {issuer.mount}", "Follow the runbook vault-pki-issuer-expiring.md."
    if not issuer.expires_at:
        return f"Vault refuses the role {issuer.role}, because the {name} is missing or cannot sign. {advice}"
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


def _report_crl(estate: Estate, crl: CrlDeadline) -> Finding:
    fixes = estate.fixes
    verb = "expires" if crl.next_update > estate.now else "expired"
    state = "Vault has not rebuilt it in time" if crl.is_automatic else "auto_rebuild is off"
    message = (
        f"The CRL of the issuer {crl.issuer} of {crl.mount} {verb} at {format_time(crl.next_update)}, and {state}. "
        "A client that checks an expired CRL rejects every certificate."
    )
    rotate = fixes.cli(f"read -address={fixes.address} {shlex.quote(crl.mount + 'crl/rotate')}")
    if crl.is_automatic:
        return Finding(CRL, message, rotate)
    settings = "auto_rebuild=true"
    # Vault refuses a grace period that is not shorter than the lifetime.
    if crl.expiry <= _DEFAULT_GRACE_PERIOD:
        settings += f" auto_rebuild_grace_period={crl.expiry // 2:.0f}s"
    enable = fixes.cli(f"write -address={fixes.address} {shlex.quote(crl.mount + 'config/crl')} {settings}")
    return Finding(CRL, message, f"{enable} && {rotate}")


def _describe_unread(unread: Mapping[str, VaultError]) -> str:
    names = ["the namespaces" if mount == "*" else mount for mount in unread]
    more = f" and {len(names) - _MAX_NAMED} more" if len(names) > _MAX_NAMED else ""
    error = next(iter(unread.values()))
    is_denied = isinstance(error, VaultPermissionError)
    reason = "Permission denied. See docs/reference/assessment.md#permissions." if is_denied else str(error)
    return f"Cannot read the PKI in {', '.join(names[:_MAX_NAMED])}{more}. {reason}"
