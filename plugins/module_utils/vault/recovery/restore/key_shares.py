# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The questions for the key shares of a snapshot. They test the shares, so that a wrong one is asked for again."""

from __future__ import annotations

from collections.abc import Sequence

from ...snapshot.key_check import shares_match
from ...snapshot.passport import get_passport
from ..common.prompts import ask_for_shares
from ..engine.context import Context
from .escrow_steps import unseals_escrow
from .progress import RestoreRun


def _are_right(context: Context, shares: Sequence[str]) -> bool | None:
    if context.journal.get(RestoreRun).has_escrow:
        return unseals_escrow(context, shares)
    return shares_match(shares, get_passport(context.state["chosen"])["key_check"])


KEY_SHARES = ask_for_shares(
    "the key shares (unseal keys or recovery keys) of the cluster that the snapshot was taken from", _are_right
)
RECOVERY_SHARES = ask_for_shares(
    "the recovery key shares that were valid when the escrow snapshot was made", _are_right
)
