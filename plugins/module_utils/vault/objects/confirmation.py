# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide what the operator has to confirm, and which objects a confirmation covers.

An unattended call has the number of objects that its release has counted. That number stays valid, and covers only
those objects.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from .engines.described import describe_effect
from .engines.plan import KEY_KINDS
from .secrets_compare import NEWER, SAME, UNREADABLE, Difference


def map_confirmations(restorable: Sequence[Difference], cluster: Mapping[str, Any]) -> dict[str, list[Difference]]:
    """Return the objects of each valid confirmation. The first one covers all."""
    with_keys = [one for one in restorable if not one.is_described]
    without_keys = [one for one in with_keys if not one.is_added]
    choices = [list(restorable), *filter(None, [with_keys, without_keys])]
    return {f"{len(objects)} {cluster['name']}": objects for objects in choices}


def format_question(difference: Difference) -> str:
    """Return the question about an object that may grant access."""
    if difference.kind in KEY_KINDS:
        doubt = f"({difference.detail}) may have been destroyed on purpose"
    else:
        doubt = "may grant access that was withdrawn on purpose"
    if effect := describe_effect(difference):
        doubt += f", and {effect}"
    return f"{difference.path} {doubt}. To restore it, type yes"


def is_unrestorable(difference: Difference, counts: Mapping[str, int]) -> bool:
    """Return whether a result is a loss or an error that no restore repairs."""
    # A token for secrets and roles need not read the keys and settings that only a wildcard has selected beside them.
    is_extra = difference.is_added or difference.is_described
    is_optional = is_extra and difference.status == UNREADABLE and bool(counts[SAME])
    return not (difference.action or difference.status == NEWER or is_optional)
