# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide until when each issuer of a PKI mount gives certificates that a client accepts."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from .chains import Chain
from .defects import ROLE_DEFECTS, Defect, Problem
from .issuers import REFUSES, Issuer, to_label
from .roles import Role, find_role_problem, get_lifetime

DEFAULT = "default"


class IssuerDeadline(NamedTuple):
    """An issuer that is the default of its mount, or that a role refers to.

    Attributes:
        issuer: its name, or else its ID. For a missing issuer, it is the reference.
        role: the role that fails first, or empty if it has no role.
        usable_until: last time at which that role gets a certificate that is valid for its whole lifetime.
        expires_at: end of the issuer or of its chain.
        behavior: REFUSES, TRUNCATES or PERMITS.
        is_limited_by_parent: whether a parent expires before the issuer.
        problem: the reason why the role fails already. Both times are then 0.
    """

    mount: str
    issuer: str
    role: str
    usable_until: float
    expires_at: float
    behavior: str = REFUSES
    is_limited_by_parent: bool = False
    problem: Problem | None = None


class Mount(NamedTuple):
    """The facts of a mount that has been set up.

    Attributes:
        chains: the chains of each issuer that can issue, by its ID, the best first.
        tuning: the effective TTLs.
        has_invalid_urls: whether Vault cannot fill in the URL templates for the default issuer.
    """

    path: str
    issuers: Sequence[Issuer]
    chains: Mapping[str, Sequence[Chain]]
    roles: Mapping[str, Role]
    tuning: Mapping[str, Any]
    has_invalid_urls: bool = False


def list_deadlines(mount: Mount, now: float) -> list[IssuerDeadline]:
    """Return the earliest deadline of each issuer, and one more for each role that has a defect of its own."""
    deadlines = [_judge(mount, role.get("issuer_ref") or DEFAULT, name, now) for name, role in mount.roles.items()]
    if _needs_default(mount):
        deadlines.append(_judge(mount, DEFAULT, "", now))
    earliest: dict[tuple[str, str], IssuerDeadline] = {}
    for deadline in sorted(deadlines, key=lambda one: one.usable_until):
        is_role_defect = deadline.problem is not None and deadline.problem.defect in ROLE_DEFECTS
        earliest.setdefault((deadline.issuer, deadline.role if is_role_defect else ""), deadline)
    return list(earliest.values())


def _needs_default(mount: Mount) -> bool:
    """Return whether to judge the default issuer by itself, which needs no role to sign an intermediate."""
    default = _find_issuer(mount, DEFAULT)
    if default and default.can_issue:
        return True
    if mount.roles:
        return False
    # A mount without roles, in which no issuer can issue, is retired or only publishes an offline root.
    return not mount.issuers or any(issuer.can_issue for issuer in mount.issuers)


def _find_issuer(mount: Mount, reference: str) -> Issuer | None:
    if reference == DEFAULT:
        return next((issuer for issuer in mount.issuers if issuer.is_default), None)
    return next((issuer for issuer in mount.issuers if reference in (issuer.id, issuer.name)), None)


def _judge(mount: Mount, reference: str, role_name: str, now: float) -> IssuerDeadline:
    issuer, role = _find_issuer(mount, reference), mount.roles.get(role_name)
    names = to_label(mount.path), to_label(issuer.name if issuer else reference), to_label(role_name)
    if issuer is None:
        return IssuerDeadline(*names, 0, 0, problem=Problem(_explain_absence(mount, reference)))
    if problem := _find_problem(mount, issuer, role, now):
        return IssuerDeadline(*names, 0, 0, problem=problem._replace(ca=to_label(problem.ca)))
    own_expiry = issuer.certificate.not_after
    expires_at = min(own_expiry, mount.chains[issuer.id][0].expires_at)
    lifetime = 0 if role is None else get_lifetime(role, mount.tuning, expires_at, now)
    return IssuerDeadline(
        *names,
        usable_until=max(expires_at - lifetime, 0),
        expires_at=expires_at,
        behavior=issuer.behavior,
        is_limited_by_parent=expires_at < own_expiry,
    )


def _explain_absence(mount: Mount, reference: str) -> Defect:
    if not mount.issuers:
        return Defect.NO_ISSUERS
    return Defect.NO_DEFAULT if reference == DEFAULT else Defect.UNKNOWN_ISSUER


def _find_problem(mount: Mount, issuer: Issuer, role: Role | None, now: float) -> Problem | None:
    if issuer.refusal:
        return Problem(issuer.refusal)
    if issuer.is_default and mount.has_invalid_urls:
        return Problem(Defect.INVALID_URLS)
    chains = mount.chains[issuer.id]
    if chains[0].problem or role is None:
        return chains[0].problem
    return find_role_problem(role, chains, now)
