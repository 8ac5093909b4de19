# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ask for the key shares with which a job opens a snapshot."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial

from ...module_utils.base.errors import Code, VaultConfigError
from ...module_utils.vault.proof.checks import FAILED
from ...module_utils.vault.proof.shares import check_shares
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

    def find_wrong(shares: Sequence[str]) -> Sequence[int] | None:
        result = check_shares(shares, threshold, lambda choice: expected.are_right(choice) is not False)
        return result.wrong if result.check.result == FAILED else None

    entered = collect_shares(_ask_hidden, f"{_PURPOSE} It needs {threshold}, and each further one is tested too.")
    return correct_key_shares(entered, find_wrong)


def correct_key_shares(
    entered: Sequence[str], find_wrong: Callable[[Sequence[str]], Sequence[int] | None]
) -> list[str]:
    """Return the shares after their holders have corrected the wrong ones, or have declined to.

    Args:
        find_wrong: returns None if no share is wrong, and else the positions of the wrong ones, from 1. There are no
            positions if too few shares are right to find them.
    """
    shares, declined = list(entered), set[str]()
    while (wrong := find_wrong(shares)) is not None:
        corrected = list(shares)
        if not wrong:
            corrected += collect_shares(_ask_hidden, "Too few of these shares fit. Enter a corrected or another one.")
        for number in (number for number in wrong if shares[number - 1] not in declined):
            purpose = f"Key share {number} is wrong. Unless its holder corrects it, the check of the shares fails."
            if answer := collect_shares(_ask_hidden, purpose, 1):
                corrected[number - 1] = answer[0]
            else:
                declined.add(shares[number - 1])
        if corrected == shares:
            break
        shares = drop_repeated(corrected)
    return shares
