# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Open downloaded states with whatever key shares are given, and without a server."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field

from ...base.errors import SecretsError, UnknownFormatError
from ...vault_api.login.key_shares import check_key_shares, describe_invalid, drop_repeated, iter_choices
from ..catalog.fetch import FetchResult
from ..snapshot.key_check import shares_match
from ..snapshot.keys import Keys
from ..snapshot.passport import Passport
from ..snapshot.reader.changes import OpenState, open_state
from ..stores import open_store
from ..stores.spec import StoreSpec
from .download import refuse_forged
from .escrow_choice import list_candidates
from .expected_shares import ExpectedShares


@dataclass(repr=False)
class KeyHolders:
    """Opens states, also on both sides of a rekey.

    Attributes:
        shares: the shares of any number of keys.
        ask: returns further shares, or none.
    """

    escrow_stores: Sequence[StoreSpec]
    shares: Sequence[str]
    ask: Callable[[FetchResult, ExpectedShares], Sequence[str]]
    namespace: str = ""
    _root_keys: list[bytes] = field(default_factory=list)

    def open(self, stack: ExitStack, snapshot: FetchResult) -> OpenState:
        """Raises CustodesError and OSError."""
        refuse_forged(snapshot)
        return stack.enter_context(open_state(snapshot.path, self._find_root_key(snapshot), self.namespace))

    def _find_root_key(self, snapshot: FetchResult) -> bytes:
        keys = Keys.read_file(snapshot.path)
        if known := next(filter(keys.is_opened_by, self._root_keys), None):
            return known
        sealed = self._list_sealed_root_keys(snapshot, keys)
        found = _find_opening_key(keys, sealed, self.shares)
        if found is None:
            expected = ExpectedShares.find(snapshot.to_dict(), self.escrow_stores)
            found = _find_opening_key(keys, sealed, self.ask(snapshot, expected))
        if found is None:
            raise SecretsError(
                f"Cannot open {snapshot.title}: no key shares were given that were valid when it was taken. Nothing "
                "was changed. After a rekey, list the earlier shares and then the new ones in vault_key_shares."
            )
        self._root_keys.append(found)
        return found

    def _list_sealed_root_keys(self, snapshot: FetchResult, keys: Keys) -> list[Keys]:
        """Under auto-unseal, only an escrow snapshot has the root key under the key shares."""
        if keys.passport["seal_type"] == "shamir":
            return [keys]
        escrows = list_candidates([*map(open_store, self.escrow_stores)], snapshot.to_dict(), lambda _skipped: None)
        if not escrows:
            raise SecretsError(
                f"Cannot open {snapshot.title}: it has a {keys.passport['seal_type']} seal, and the stores have no "
                "escrow snapshot. Nothing was changed. Run escrow_vault_snapshot once, which opens all snapshots."
            )
        return [escrow.keys for escrow in escrows]


def _find_opening_key(keys: Keys, sealed: Sequence[Keys], shares: Sequence[str]) -> bytes | None:
    root_keys = filter(None, (one.find_root_key(shares) for one in sealed))
    return next(filter(keys.is_opened_by, root_keys), None)


def require_root_key(keys: Keys, shares: Sequence[str], name: str) -> bytes:
    """Return the root key under a Shamir seal. Raises SecretsError for wrong shares, and UnknownFormatError."""
    check_key_shares(shares)
    threshold, distinct = keys.passport["threshold"], drop_repeated(shares)
    if len(distinct) < threshold:
        raise SecretsError(
            f"Cannot unseal {name}: it needs {threshold} unseal key shares, and key_shares has {len(distinct)}. "
            "Nothing was started."
        )
    if not keys.passport["key_check"]:
        raise UnknownFormatError("its root key has an unknown format")
    if root_key := keys.find_root_key(distinct):
        return root_key
    raise SecretsError(
        f"Cannot unseal {name}: no {threshold} of the key shares decrypt its root key. Nothing was written. Enter the "
        "shares that were valid when it was taken."
    )


def select_shares(shares: Sequence[str], passport: Passport) -> Sequence[str]:
    """Return those that unseal a snapshot with a Shamir seal, if the others do not belong to them, or else all."""
    key_check = passport["key_check"]
    if describe_invalid(shares, "") or shares_match(shares, key_check) is not False:
        return shares
    choices = iter_choices(drop_repeated(shares), passport["threshold"] or 1)
    return next((choice for choice in choices if shares_match(choice, key_check)), shares)
