# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Choose an escrow snapshot, and the newest snapshot that it opens. The proof and the assessment do the same."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from datetime import datetime, timezone
from typing import NamedTuple

from ...base.errors import FileError, SnapshotError
from ...base.times import format_time
from ...vault_api.products import is_enterprise
from ..catalog.clusters import read_keys
from ..catalog.copies import Copy, may_affect_one_item
from ..catalog.escrows import Escrow, list_escrows, list_opened_marks
from ..catalog.tampering import open_earlier
from ..catalog.trials.proven import Trial
from ..snapshot.authentication import Keyring
from ..snapshot.chosen import ChosenSnapshot
from ..snapshot.keys import Keys
from ..snapshot.manifest import Manifest
from ..snapshot.names import UNKNOWN_TIME
from ..snapshot.passport import Passport, get_passport
from ..stores.base import Store

Opens = Callable[[Keys], bool]
"""Returns whether one escrow snapshot opens a snapshot."""


class Candidate(NamedTuple):
    """An escrow snapshot of the chosen snapshot's cluster."""

    escrow: Escrow
    keys: Keys

    @property
    def taken_at(self) -> datetime:
        return self.escrow.copy.entry.taken_at

    def describe(self) -> str:
        passport = self.keys.passport
        shares = f"{passport['threshold']} of the {passport['shares']} recovery key shares"
        return f"{self.escrow.location} needs {shares} that were valid at {format_time(self.taken_at.timestamp())}"


def list_candidates(
    stores: Sequence[Store],
    chosen: ChosenSnapshot,
    note: Callable[[str], None],
    on_flaw: Callable[[Escrow], None] = lambda _escrow: None,
) -> list[Candidate]:
    """Return the escrow snapshots of the chosen snapshot's cluster, newest first.

    Args:
        on_flaw: receives each one that is damaged, or that its store withholds although it works.
    """
    candidates = []
    for escrow in _iter_escrows(stores, note):
        try:
            candidate = Candidate(escrow, read_keys(escrow.copy))
        except (FileError, SnapshotError) as error:
            note(f"Skipped the escrow snapshot {escrow.location}: {error}")
            if isinstance(error, SnapshotError) or may_affect_one_item(error):
                on_flaw(escrow)
            continue
        if _is_escrow_of(candidate, chosen):
            candidates.append(candidate)
    return sorted(candidates, key=lambda candidate: candidate.taken_at, reverse=True)


def _iter_escrows(stores: Sequence[Store], note: Callable[[str], None]) -> Iterator[Escrow]:
    for store in stores:
        try:
            yield from list_escrows(store, datetime.now(timezone.utc), Keyring.of(stores))
        except FileError as error:
            note(f"Skipped a store, which may have an escrow snapshot. {error}")
        for earlier in open_earlier([store], UNKNOWN_TIME, "")[0]:
            with suppress(FileError):
                yield from list_escrows(earlier, datetime.now(timezone.utc), Keyring.of(stores))


def _is_escrow_of(candidate: Candidate, chosen: ChosenSnapshot) -> bool:
    if candidate.keys.passport["seal_type"] != "shamir":
        return False
    # In check mode, an old manifest is all that describes the chosen snapshot, and it has no mark.
    if mark := get_passport(chosen)["cluster_mark"]:
        return candidate.keys.passport["cluster_mark"] == mark
    return candidate.escrow.manifest.get("cluster_id") == (chosen.get("manifest") or {}).get("cluster_id")


def predict_by_marks(escrow: Escrow, trials: Sequence[Trial], now: float) -> Opens:
    """Return a check without key shares. Without a proof, it also says no after a mere change of the seal key."""
    marks = list_opened_marks(escrow, trials, now)
    return lambda keys: keys.passport["root_key_mark"] in marks


def find_obstacle(manifest: Manifest, passport: Passport, escrow: Passport) -> str:
    """Return why a snapshot must not be combined with an escrow snapshot even if the root key fits, or ""."""
    if any(map(is_enterprise, [manifest.get("vault_version") or "", *passport["versions"]])):
        return "it is from Vault Enterprise, whose seal wrap encrypts further entries with the seal key"
    products = {passport["product"], escrow["product"]} - {""}
    if len(products) > 1:
        return f"it is from {passport['product']}, and the escrow snapshot is from {escrow['product']}"
    return ""


def find_newest_opened(escrow: Copy, copies: Sequence[Copy], opens: Opens) -> Copy | None:
    """Return the newest of the copies that is newer than the escrow snapshot, and that it opens.

    A root key is valid for one period, so a bisection finds the end of that period. `copies` are sorted newest first.

    Raises:
        FileError: a store does not work.
    """
    remaining = [copy for copy in copies if copy.entry.taken_at > escrow.entry.taken_at]
    found, position = None, 0
    while remaining:
        keys = _read_if_usable(remaining[position])
        if keys is None:
            del remaining[position]
        elif opens(keys):
            found, remaining = remaining[position], remaining[:position]
        else:
            remaining = remaining[position + 1 :]
        position = len(remaining) // 2
    return found


def find_source(escrow: Copy, copies: Sequence[Copy], opens: Opens) -> Copy | None:
    """Return the last snapshot up to an escrow snapshot, if that opens it. Only such a snapshot has a log."""
    source = next((copy for copy in copies if copy.entry.taken_at <= escrow.entry.taken_at), None)
    keys = _read_if_usable(source) if source else None
    return source if keys and opens(keys) else None


def _read_if_usable(copy: Copy) -> Keys | None:
    try:
        manifest = (copy.manifest() if copy.entry.has_manifest else None) or {}
        return None if manifest.get("flagged") else read_keys(copy)
    except SnapshotError:
        return None
    except FileError as error:
        if may_affect_one_item(error):
            return None
        raise
