# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read until when the CRLs of a PKI mount are valid, and whether Vault can rebuild them."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from typing import NamedTuple

from ...base.durations import parse_duration
from ...base.errors import VaultApiError
from ...formats.x509 import Certificate, read_crl_updates
from ...vault_api.survey import Survey
from .defects import Defect
from .issuers import Issuer, read_checked, to_label

REBUILD_DELAY = 300
"""Seconds by which an automatic rebuild may be late. Vault checks once a minute whether one is due."""


class CrlDeadline(NamedTuple):
    """The CRL of an issuer.

    Attributes:
        next_update: 0 if the issuer has no CRL.
        is_automatic: whether ``auto_rebuild`` is set.
        is_overdue: whether Vault has missed the automatic rebuild, or else whether half of the lifetime has passed.
            A CRL with a defect is always overdue.
        expiry: the lifetime of the mount's next CRL in seconds.
        defect: NO_CRL_SIGNING, NO_CRL or None.
    """

    mount: str
    issuer: str
    next_update: float
    is_automatic: bool
    is_overdue: bool
    expiry: float
    defect: Defect | None = None


def read_crls(
    survey: Survey, mount: str, issuers: Sequence[Issuer], in_use: Collection[Certificate], now: float
) -> Iterator[CrlDeadline]:
    """Yield the CRLs that clients need. `in_use` has the chains of all issuers that can issue, in any mount."""
    config = read_checked(survey, f"{mount}config/crl")
    if config["disable"]:
        return
    is_automatic, expiry = bool(config.get("auto_rebuild")), parse_duration(config["expiry"])
    for issuer in issuers:
        is_needed = issuer.can_issue or issuer.certificate in in_use
        is_alive = issuer.key_id and not issuer.is_revoked and issuer.certificate.not_after >= now
        if not is_alive or not (is_needed or issuer.can_sign_crl):
            continue
        # Issuers with the same subject and key share one CRL.
        can_rebuild = any(one.can_sign_crl for one in issuers if one.certificate.is_same_ca(issuer.certificate))
        defect = None if can_rebuild else Defect.NO_CRL_SIGNING
        names = to_label(mount), to_label(issuer.name)
        start = _read_start(survey, issuer)
        if not start:
            if is_needed:
                yield CrlDeadline(*names, 0, is_automatic, True, expiry, defect or Defect.NO_CRL)
            continue
        this_update, next_update = read_crl_updates(start)
        if is_automatic:
            rebuild = next_update - parse_duration(config["auto_rebuild_grace_period"])
            due = min(max(rebuild, this_update) + REBUILD_DELAY, next_update)
        else:
            due = (this_update + next_update) / 2
        yield CrlDeadline(*names, next_update, is_automatic, now > due or not can_rebuild, expiry, defect)


def _read_start(survey: Survey, issuer: Issuer) -> bytes:
    """Return the start of an issuer's CRL, or nothing if it has none."""
    try:
        return survey.read_start(f"{issuer.mount}issuer/{issuer.id}/crl/der")
    except VaultApiError as error:
        # This answer has the status 500, like a failure of the storage.
        if "unable to find CRL for issuer" in str(error):
            return b""
        raise
