# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ask for a key share again, if the shares that a run already has turn out to be wrong."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any, Optional

from ....base.hiding.redaction import mask_values
from ....vault_api.login.key_shares import collect_shares
from ...deployment.first_runs import Verdict
from ...node.agent.messages import SHARE_REFUSED

Ask = Callable[[str, bool], Optional[str]]


def correct_shares(
    shares: Sequence[str], threshold: int, are_right: Callable[[Sequence[str]], bool | None], ask: Ask
) -> list[str]:
    """Return shares that `are_right`, unless the operator has no others, or cannot answer."""
    entered = [" ".join(shares)]
    return collect_shares(lambda question: entered.pop() if entered else ask(question, True), "", threshold, are_right)


def make_with_right_shares(
    make: Callable[[Mapping[str, Any]], Verdict], request: Mapping[str, Any], ask: Ask
) -> Verdict:
    """Return the verdict on an escrow snapshot, without any share. Only a sandbox can test recovery key shares.

    Args:
        make: tries to make the escrow snapshot for a request.
        request: has at least ``threshold`` ``key_shares``.
    """
    verdicts = []

    def are_accepted(shares: Sequence[str]) -> bool:
        verdict = make({**request, "key_shares": list(shares)})
        verdicts.append(verdict._replace(text=mask_values(verdict.text, shares)))
        return SHARE_REFUSED not in verdict.text

    correct_shares(request["key_shares"], request["threshold"], are_accepted, ask)
    return verdicts[-1]
