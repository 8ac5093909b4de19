# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide what the operator has to confirm before a restore of single objects."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from ...base.text import escape_line, join_names
from ...report.risks import Consent, Risk, confirm
from .engines.described import describe_effect
from .engines.identities import IDENTITY
from .engines.plan import KEY_KINDS
from .secrets_compare import CHANGED, MISSING, NEWER, SAME, UNKNOWN, UNREADABLE, Choice, Difference

OTHER_CLUSTER = Risk("other_cluster", "The snapshot is from another cluster.")
_GRANTS = "vault_secrets_confirm_grants"


class Confirmation(NamedTuple):
    """The options of a restore that carry the operator's answers."""

    confirm: str
    confirm_grants: list[str]


def obtain_confirmation(comparison: Mapping[str, Any], consent: Consent) -> Confirmation:
    """Ask about the restore of a comparison, and then about each object that may grant access. Raises RiskError."""
    name = comparison["cluster"]["name"]
    text = f"Objects to write to the live cluster {name}: {comparison['restorable']}."
    if unguarded := comparison.get("unguarded"):
        text += f" Stop the clients that write {join_names(unguarded, 10)}: the restore can replace such a write."
    value = comparison["confirmation"]
    grants = {path: Risk(f"restore_grant:{path}", question) for path, question in comparison["questions"].items()}
    consent.require(Risk(f"restore_objects:{value}", text))
    chosen = _choose_grants(grants, consent)
    consent.require(
        *(_describe_unknown_secret(path) for path in comparison.get("unknown_secrets", ()) if path in chosen)
    )
    return Confirmation(value, chosen)


def _describe_unknown_secret(path: str) -> Risk:
    text = (
        f"{path} may hold a secret that was not compared. The write may erase or replace it, and no copy would have it."
    )
    return Risk(f"unknown_secret:{path}", text)


def has_unknown_secret(difference: Difference) -> bool:
    """Return whether a write is a risk, because it may destroy the only copy of a secret."""
    return difference.choice in (Choice.UNKNOWN, Choice.UNKNOWN_OLD) and difference.seen != "absent"


def _choose_grants(grants: Mapping[str, Risk], consent: Consent) -> list[str]:
    """A list in the variable answers all questions: no for each path that it omits."""
    has_list = consent.read(_GRANTS) is not None
    chosen = []
    for path, risk in grants.items():
        is_wanted: bool | None = consent.is_accepted(risk)
        if not is_wanted and not has_list:
            is_wanted = confirm(consent.ask, escape_line(f"Risk: {risk.text} With no, the run leaves it out."))
        if is_wanted is None:
            consent.require(*grants.values())
        if is_wanted:
            chosen.append(path)
    return chosen


def format_confirmation(restorable: Sequence[Difference], cluster: Mapping[str, Any]) -> str:
    """Return the value of vault_secrets_confirm that confirms the restore of these objects."""
    return f"{len(restorable)} {cluster['name']}"


def format_question(difference: Difference) -> str:
    """Return the risk of an object that may grant access."""
    if difference.kind in KEY_KINDS:
        doubt = f"({difference.detail}) may have been destroyed on purpose"
    elif difference.kind == IDENTITY:
        doubt = f"({difference.detail}) may grant access that was withdrawn on purpose"
    else:
        doubt = "may grant access that was withdrawn on purpose"
    if effect := describe_effect(difference):
        doubt += f", and {effect}"
    return f"{difference.path} {doubt}."


def is_unrestorable(difference: Difference, counts: Mapping[str, int]) -> bool:
    """Return whether a result is a loss or an error that no restore repairs."""
    if difference.action or difference.status == NEWER:
        return False
    if difference.status == UNKNOWN:
        # Without key shares, each user and many settings are unknown. That fails a run only if it knows nothing else.
        return not any(counts[status] for status in (SAME, MISSING, CHANGED))
    # A token for secrets and roles need not read the keys and settings that only a wildcard has selected beside them.
    is_extra = difference.is_added or difference.is_described
    return not (is_extra and difference.status == UNREADABLE and counts[SAME])
