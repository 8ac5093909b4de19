# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ask for the key shares with which a job opens a snapshot."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from itertools import combinations

from ...module_utils.base.errors import Code, VaultConfigError
from ...module_utils.vault.state.expected_shares import ExpectedShares
from ...module_utils.vault_api.login.key_shares import (
    SHARES_REFUSED,
    collect_shares,
    drop_repeated,
    use_with_corrections,
)
from ..ansible_core import Result
from .prompts import ask

_PURPOSE = "The snapshot needs the key shares that were valid when it was taken."
_ask_hidden = partial(ask, is_secret=True)


def ask_key_shares(expected: ExpectedShares) -> list[str]:
    """Return enough shares, or those until an empty answer. Raises ProtectionError."""
    return collect_shares(_ask_hidden, _PURPOSE, expected.threshold, expected.are_right)


def run_with_key_shares(
    expected: ExpectedShares, run: Callable[[Sequence[str]], Result], given: Sequence[str] = ()
) -> Result:
    """Return the result of a task. If its server refuses the shares, ask again. Raises CustodesError."""

    def use(shares: Sequence[str]) -> Result:
        result = run(shares)
        if result.get(SHARES_REFUSED):
            raise VaultConfigError(result["msg"]).with_code(Code.KEY_SHARE_REFUSED)
        return result

    threshold, test = expected.threshold, expected.are_right
    return use_with_corrections(use, _ask_hidden, threshold, purpose=_PURPOSE, given=given, test=test)


def ask_all_key_shares(expected: ExpectedShares) -> list[str]:
    """Return the share of each holder, for a proof. A wrong one stays if its holder does not correct it."""
    if not (threshold := expected.threshold):
        return ask_key_shares(expected)
    shares = collect_shares(_ask_hidden, f"{_PURPOSE} It needs {threshold}, and each further one is tested too.")
    if not shares:
        return []
    while (quorum := _find_quorum(shares, threshold, expected)) is None:
        more = collect_shares(_ask_hidden, f"No {threshold} of these shares fit. Enter a corrected or another one.")
        if not more:
            return shares
        shares = drop_repeated([*shares, *more])
    return drop_repeated(_correct(share, number, quorum, expected) for number, share in enumerate(shares, 1))


def correct_key_shares(shares: Sequence[str], wrong: Sequence[int]) -> list[str]:
    """Return the shares with the holders' corrections, after a node has refused some.

    Args:
        wrong: the positions of the wrong shares, from 1. There are none if too few are right to find them.
    """
    if not wrong:
        more = collect_shares(_ask_hidden, "Too few of these shares fit. Enter a corrected or another one.")
        return drop_repeated([*shares, *more])
    corrected = list(shares)
    for number in wrong:
        corrected[number - 1] = _ask_correction(shares[number - 1], number, lambda _candidates: None)
    return drop_repeated(corrected)


def _find_quorum(shares: Sequence[str], threshold: int, expected: ExpectedShares) -> Sequence[str] | None:
    return next((choice for choice in combinations(shares, threshold) if expected.are_right(choice) is not False), None)


def _correct(share: str, number: int, quorum: Sequence[str], expected: ExpectedShares) -> str:
    def fits(candidates: Sequence[str]) -> bool:
        return candidates[0] in quorum or expected.are_right([*quorum[1:], candidates[0]]) is not False

    if fits([share]):
        return share
    return _ask_correction(share, number, fits)


def _ask_correction(share: str, number: int, fits: Callable[[Sequence[str]], bool | None]) -> str:
    purpose = f"Key share {number} is wrong. Unless its holder corrects it, the check of the shares fails."
    return next(iter(collect_shares(_ask_hidden, purpose, 1, fits)), share)
