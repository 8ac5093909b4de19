# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find out which key shares a snapshot needs, so that a key holder can correct a wrong one before a node starts."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timezone

from ...base.errors import CustodesError
from ..catalog.choice import CANDIDATES
from ..catalog.clusters import read_keys
from ..catalog.fetch import preview
from ..catalog.request import Request
from ..snapshot.chosen import ChosenSnapshot
from ..snapshot.key_check import shares_match
from ..snapshot.passport import get_passport
from ..stores import open_store
from ..stores.spec import StoreSpec
from .escrow_choice import list_candidates


@dataclass(frozen=True)
class ExpectedShares:
    """The knowledge about the key shares of a snapshot. By default, there is none.

    Attributes:
        key_checks: the key check values that right shares can match.
        is_conclusive: shares that match none of them are wrong.
    """

    threshold: int | None = None
    is_shamir: bool = False
    key_checks: Sequence[str] = ()
    is_conclusive: bool = False

    @classmethod
    def find(cls, chosen: ChosenSnapshot, escrow_stores: Sequence[StoreSpec]) -> ExpectedShares:
        """Without a server, only an escrow snapshot tests recovery key shares. One from before a rekey has others."""
        passport = get_passport(chosen)
        threshold = passport["threshold"] or None
        if passport["seal_type"] == "shamir":
            return cls(threshold, is_shamir=True, key_checks=[passport["key_check"]], is_conclusive=True)
        candidates = list_candidates([*map(open_store, escrow_stores)], chosen, lambda _skipped: None)
        escrows = [one.keys.passport for one in candidates]
        has_same_shares = any(one["recovery_key_mark"] == passport["recovery_key_mark"] for one in escrows)
        return cls(threshold, key_checks=[one["key_check"] for one in escrows], is_conclusive=has_same_shares)

    def are_right(self, shares: Sequence[str]) -> bool | None:
        """Return None if only a server can tell."""
        matches = [shares_match(shares, key_check) for key_check in self.key_checks]
        if any(matches):
            return True
        return False if self.is_conclusive and None not in matches else None


def find_expected_shares(
    stores: Sequence[StoreSpec], request: Request, escrow_stores: Sequence[StoreSpec]
) -> ExpectedShares:
    """Read only the start of the requested snapshot. The job itself reports a store that does not work."""
    try:
        found = preview([*map(open_store, stores)], CANDIDATES, datetime.now(timezone.utc), 0, request)
        chosen = found.to_dict()
        chosen["passport"] = read_keys(found.copy).passport
        return ExpectedShares.find(chosen, escrow_stores)
    except CustodesError:
        return ExpectedShares()
