# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Judge the certificates that a PKI role issues. Source: the role options in Vault's PKI API documentation."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from ...base.times import parse_time
from ..role_names import refuses_name
from .chains import Chain, Path, permits_name
from .defects import Defect, Problem

Role = Mapping[str, Any]

_ANY_LABEL = "any-label"
_PURPOSES = {"server_flag": bytes.fromhex("2b06010505070301"), "client_flag": bytes.fromhex("2b06010505070302")}
"""The object identifiers of serverAuth and clientAuth."""
_ANY_PURPOSE = bytes.fromhex("551d2500")


def get_lifetime(role: Role, tuning: Mapping[str, Any], expires_at: float, now: float) -> float:
    """Return the seconds that the issuer must have left for a request without a TTL of its own."""
    if fixed_end := parse_time(role.get("not_after")):
        return fixed_end - now if fixed_end > expires_at else 0
    ttl = role["ttl"] or tuning["default_lease_ttl"]
    limit = role["max_ttl"] or tuning["max_lease_ttl"]
    return float(min(ttl, limit))


def find_role_problem(role: Role, chains: Sequence[Chain], now: float) -> Problem | None:
    """Return why no certificate of a role works, although at least one of its issuer's chains has no problem."""
    fixed_end = parse_time(role.get("not_after"))
    if fixed_end and fixed_end < now:
        return Problem(Defect.ROLE_ENDED)
    sound = [chain.path for chain in chains if chain.problem is None]
    problems = [_check_names(role, path) or _check_purposes(role, path) for path in sound]
    return problems[0] if all(problems) else None


def _check_names(role: Role, path: Path) -> Problem | None:
    constrained = [ca for ca in path if ca.permitted_domains or ca.excluded_domains]
    if not constrained:
        return None
    # A role without a DNS name issues other kinds of names, which these constraints do not limit.
    names = [name for name in _suggest_names(role, path) if not refuses_name(role, name)]
    for ca in constrained:
        permitted = [name for name in names if permits_name(ca, name)]
        if names and not permitted:
            return Problem(Defect.ROLE_NAMES, ca.common_name)
        names = permitted
    return None


def _suggest_names(role: Role, path: Path) -> Iterator[str]:
    """Yield names from the role's domains and from the permitted ones. If the two overlap, one name is in both."""
    permitted = [domain.lstrip(".") for ca in path for domain in ca.permitted_domains]
    allowed = [domain.lower() for domain in role.get("allowed_domains") or ()]
    yield _ANY_LABEL
    for domain in (*permitted, *allowed):
        name = domain.replace("*", _ANY_LABEL)
        yield name
        yield f"{_ANY_LABEL}.{name}"
    for pattern in filter(lambda domain: "*" in domain, allowed):
        start = pattern.rpartition("*")[0].replace("*", _ANY_LABEL)
        yield from (f"{start}{_ANY_LABEL}.{domain}" for domain in permitted)


def _check_purposes(role: Role, path: Path) -> Problem | None:
    purposes = {purpose for flag, purpose in _PURPOSES.items() if role.get(flag)}
    has_other_purposes = any(
        role.get(option) for option in ("code_signing_flag", "email_protection_flag", "ext_key_usage_oids")
    )
    if not purposes or has_other_purposes or role.get("ext_key_usage"):
        return None
    for ca in path:
        if ca.purposes and _ANY_PURPOSE not in ca.purposes:
            purposes &= set(ca.purposes)
        if not purposes:
            return Problem(Defect.ROLE_PURPOSE, ca.common_name)
    return None
