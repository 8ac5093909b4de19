# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let the key holders correct a typed key share that only a server can test."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TypeVar

from ....base.errors import Code, CustodesError
from ....vault_api.login.key_shares import collect_shares

_Result = TypeVar("_Result")


def use_with_corrections(
    use: Callable[[Sequence[str]], _Result], typed: Sequence[str], threshold: int, ask: Callable[[str], str | None]
) -> _Result:
    """Return the result of `use` for the first shares that its server accepts.

    Raises:
        CustodesError: `use` has failed for another reason, or the operator has given up.
    """
    results: list[_Result] = []
    refusals: list[CustodesError] = []

    def are_right(shares: Sequence[str]) -> bool:
        try:
            results.append(use(shares))
        except CustodesError as error:
            if error.cause is not Code.KEY_SHARE_REFUSED:
                raise
            refusals.append(error)
        return bool(results)

    if are_right(typed):
        return results[0]
    first_answer = ["\n".join(typed)]
    collect_shares(lambda question: first_answer.pop() if first_answer else ask(question), "", threshold, are_right)
    if not results:
        raise refusals[0]
    return results[0]
