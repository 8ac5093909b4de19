# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check each key share, also beyond the threshold. A server stops at the threshold, and names no wrong share."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from itertools import combinations
from typing import NamedTuple

from ...vault_api.login.key_shares import describe_invalid, drop_repeated
from .checks import FAILED, NOT_TESTED, PROVEN, Check

Accepts = Callable[[Sequence[str]], bool]
"""Returns whether exactly these shares give the key."""


class Shares(NamedTuple):
    """The result, and just enough right shares. There are none if too few are right.

    `wrong` has the positions of the shares that are known to be wrong, from 1.
    """

    check: Check
    quorum: Sequence[str] = ()
    wrong: Sequence[int] = ()


def check_shares(entered: Sequence[str], threshold: int, accepts: Accepts) -> Shares:
    """Return the result for the shares in the order in which they were entered."""
    if not threshold:
        return Shares(Check(NOT_TESTED, "The cluster has no recovery keys."))
    if not entered:
        return Shares(Check(NOT_TESTED, "No key share was entered."))
    damaged = [share for share in entered if describe_invalid([share], "")]
    distinct = drop_repeated(share for share in entered if share not in damaged)
    quorum = next(filter(accepts, combinations(distinct, threshold)), ())
    # One right share is replaced, so the others show whether the new one fits.
    wrong = [share for share in distinct if quorum and share not in quorum and not accepts([*quorum[1:], share])]
    problems = [
        f"The share at position {number} {'is incomplete or mistyped' if share in damaged else 'is wrong'}."
        for number, share in enumerate(entered, 1)
        if share in (*damaged, *wrong)
    ]
    if len(distinct) < threshold:
        problems.append(f"{threshold} different shares are needed, but {len(distinct)} were entered.")
    elif not quorum:
        problems.append(
            f"No {threshold} of the {len(distinct)} shares fit the snapshot's keys. To find the wrong ones, enter more."
        )
    if problems:
        positions = [number for number, share in enumerate(entered, 1) if share in wrong]
        return Shares(Check(FAILED, " ".join(problems)), quorum, positions)
    return Shares(Check(PROVEN, f"All {len(distinct)} different shares are right. {threshold} are needed."), quorum)
