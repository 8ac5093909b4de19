# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read until when the issuers of Vault's PKI mounts can serve their roles, and until when their CRLs are valid.

All times are Unix times. Source: Vault's API documentation, "PKI secrets engine".
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from ..base.durations import parse_duration
from ..base.errors import VaultError
from ..base.times import parse_time
from ..base.untrusted import check_types, sanitize
from ..vault_api.mounts.pki import find_mounts, get_tune_path
from ..vault_api.survey import Survey
from .validity import read_crl_updates, read_expiry

REFUSES, TRUNCATES, PERMITS = "err", "truncate", "permit"
"""The values of ``leaf_not_after_behavior``, which applies to a certificate that would outlive its issuer."""

REBUILD_DELAY = 300
"""Seconds by which an automatic rebuild may be late. Vault checks once a minute whether one is due."""

_ISSUING, _CRL_SIGNING = "issuing-certificates", "crl-signing"
_FIELDS = {
    **dict.fromkeys(("certificate", "issuer_name", "key_id", "usage", "leaf_not_after_behavior"), str),
    **dict.fromkeys(("issuer_ref", "not_after", "expiry", "auto_rebuild_grace_period"), str),
    **dict.fromkeys(("ttl", "max_ttl", "default_lease_ttl", "max_lease_ttl"), int),
    **dict.fromkeys(("revoked", "disable", "auto_rebuild"), bool),
    "ca_chain": [str],
}


class IssuerDeadline(NamedTuple):
    """An issuer that is the default of its mount, or that a role refers to.

    Attributes:
        issuer: its name, or else its ID.
        role: its role with the longest certificates, or empty if it has no role.
        usable_until: last time at which that role gets a certificate that is valid for its whole lifetime.
        expires_at: end of the issuer or of its chain. Both times are 0 if the issuer is missing or cannot sign.
        behavior: REFUSES, TRUNCATES or PERMITS.
        is_limited_by_parent: whether a parent expires before the issuer.
    """

    mount: str
    issuer: str
    role: str
    usable_until: float
    expires_at: float
    behavior: str = REFUSES
    is_limited_by_parent: bool = False


class CrlDeadline(NamedTuple):
    """The CRL of an issuer.

    Attributes:
        is_automatic: whether ``auto_rebuild`` is set.
        is_overdue: whether Vault has missed the automatic rebuild, or else whether half of the lifetime has passed.
        expiry: the lifetime of the mount's next CRL in seconds.
    """

    mount: str
    issuer: str
    next_update: float
    is_automatic: bool
    is_overdue: bool
    expiry: float


@dataclass
class Deadlines:
    """The deadlines of a cluster. A mount includes its namespace, and ``NAMESPACE/*`` stands for unlisted mounts.

    Attributes:
        mounts: the PKI mounts that were found.
        unread_issuers, unread_crls: the reason why deadlines may be missing, by mount.
    """

    mounts: list[str] = field(default_factory=list)
    issuers: list[IssuerDeadline] = field(default_factory=list)
    crls: list[CrlDeadline] = field(default_factory=list)
    unread_issuers: dict[str, VaultError] = field(default_factory=dict)
    unread_crls: dict[str, VaultError] = field(default_factory=dict)


class _Issuer(NamedTuple):
    id: str
    name: str
    is_default: bool
    usage: Sequence[str]
    behavior: str
    own_expiry: float
    expires_at: float


def read_deadlines(survey: Survey, now: float, *, has_namespaces: bool) -> Deadlines:
    """Return the deadlines of all PKI mounts. Errors are not raised, but recorded."""
    mounts = find_mounts(survey, has_namespaces=has_namespaces)
    unlisted = {_label(f"{namespace}*"): error for namespace, error in mounts.errors.items()}
    found = Deadlines(list(map(_label, mounts.paths)), unread_issuers=dict(unlisted), unread_crls=dict(unlisted))
    issuers: dict[str, list[_Issuer]] = {}
    for path in mounts.paths:
        with _recording(path, found.unread_issuers, found.unread_crls):
            issuers[path] = _read_issuers(survey, path)
    # A mount without an issuer has not been set up yet.
    in_use = [path for path in issuers if issuers[path]]
    for path in in_use:
        with _recording(path, found.unread_crls):
            found.crls += _read_crls(survey, path, issuers[path], now)
    # Each role needs a request, so the roles come last: the time limit may end the reading.
    for path in in_use:
        with _recording(path, found.unread_issuers):
            tuning = _read(survey, get_tune_path(mounts, path))
            roles = {name: _read(survey, f"{path}roles/{name}") for name in survey.keys(f"{path}roles")}
            found.issuers += _list_issuer_deadlines(path, issuers[path], roles, tuning, now)
    return found


@contextmanager
def _recording(path: str, *records: dict[str, VaultError]) -> Iterator[None]:
    try:
        yield
    except (VaultError, LookupError, TypeError, AttributeError, ValueError, ArithmeticError) as error:
        failure = error if isinstance(error, VaultError) else VaultError(f"A response is invalid: {error!r:.200}.")
        for record in records:
            record[_label(path)] = failure


def _label(name: str) -> str:
    return str(sanitize(name, str))


def _read(survey: Survey, path: str) -> dict[str, Any]:
    data = survey.read(path)
    check_types(data, _FIELDS)
    return data


def _read_issuers(survey: Survey, path: str) -> list[_Issuer]:
    issuers = []
    for issuer_id, listed in survey.keys(f"{path}issuers").items():
        data = _read(survey, f"{path}issuer/{issuer_id}")
        # An issuer without a key is only an imported certificate.
        can_sign = data["key_id"] and not data.get("revoked")
        behavior = data["leaf_not_after_behavior"]
        issuer = _Issuer(
            id=issuer_id,
            name=data.get("issuer_name") or issuer_id,
            is_default=bool(listed.get("is_default")),
            usage=(data["usage"] or "").split(",") if can_sign else (),
            behavior=behavior if behavior in (TRUNCATES, PERMITS) else REFUSES,
            own_expiry=read_expiry(data["certificate"]),
            expires_at=read_expiry(data["certificate"], data.get("ca_chain") or ()),
        )
        issuers.append(issuer)
    return issuers


def _read_crls(survey: Survey, path: str, issuers: Sequence[_Issuer], now: float) -> Iterator[CrlDeadline]:
    config = _read(survey, f"{path}config/crl")
    if config["disable"]:
        return
    is_automatic, expiry = bool(config.get("auto_rebuild")), parse_duration(config["expiry"])
    for issuer in issuers:
        is_retired = issuer.own_expiry < now or not {_ISSUING, _CRL_SIGNING} & set(issuer.usage)
        start = b"" if is_retired else survey.read_start(f"{path}issuer/{issuer.id}/crl/der")
        if not start:
            continue
        this_update, next_update = read_crl_updates(start)
        if is_automatic:
            rebuild = next_update - parse_duration(config["auto_rebuild_grace_period"])
            due = min(max(rebuild, this_update) + REBUILD_DELAY, next_update)
        else:
            due = (this_update + next_update) / 2
        yield CrlDeadline(_label(path), _label(issuer.name), next_update, is_automatic, now > due, expiry)


def _list_issuer_deadlines(
    path: str,
    issuers: Sequence[_Issuer],
    roles: Mapping[str, Mapping[str, Any]],
    tuning: Mapping[str, Any],
    now: float,
) -> list[IssuerDeadline]:
    by_reference = {reference: issuer for issuer in issuers for reference in (issuer.id, issuer.name)}
    if default := next((issuer for issuer in issuers if issuer.is_default), None):
        by_reference["default"] = default
    deadlines = []
    for name, role in roles.items():
        reference = role.get("issuer_ref") or "default"
        issuer = by_reference.get(reference)
        if issuer and _ISSUING in issuer.usage:
            deadlines.append(_describe(path, issuer, name, _get_lifetime(role, tuning, issuer, now)))
        else:
            deadlines.append(
                IssuerDeadline(_label(path), _label(issuer.name if issuer else reference), _label(name), 0, 0)
            )
    # The default issuer needs no role to sign an intermediate.
    if default and _ISSUING in default.usage:
        deadlines.append(_describe(path, default, "", 0))
    earliest: dict[str, IssuerDeadline] = {}
    for deadline in sorted(deadlines, key=lambda one: one.usable_until):
        earliest.setdefault(deadline.issuer, deadline)
    return list(earliest.values())


def _describe(path: str, issuer: _Issuer, role: str, lifetime: float) -> IssuerDeadline:
    return IssuerDeadline(
        mount=_label(path),
        issuer=_label(issuer.name),
        role=_label(role),
        usable_until=max(issuer.expires_at - lifetime, 0),
        expires_at=issuer.expires_at,
        behavior=issuer.behavior,
        is_limited_by_parent=issuer.expires_at < issuer.own_expiry,
    )


def _get_lifetime(role: Mapping[str, Any], tuning: Mapping[str, Any], issuer: _Issuer, now: float) -> float:
    """Return the seconds that the issuer must have left for a request without a TTL of its own."""
    if fixed_end := parse_time(role.get("not_after")):
        return fixed_end - now if fixed_end > issuer.expires_at else 0
    ttl = role["ttl"] or tuning["default_lease_ttl"]
    limit = role["max_ttl"] or tuning["max_lease_ttl"]
    return float(min(ttl, limit))
