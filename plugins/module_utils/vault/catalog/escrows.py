# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find escrow snapshots, and tell from their manifests whether they open a later snapshot.

Only the key shares prove that. Without them, the marks of the encrypted keys show whether a key may have changed.
A new seal key changes the marks but not the keys, so a restore by prove_vault outranks the marks.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import datetime
from enum import Enum
from itertools import islice
from typing import NamedTuple

from ...base.untrusted import sanitize
from ..snapshot.authentication import NO_KEYS, Keyring
from ..snapshot.manifest import Manifest
from ..snapshot.names import ESCROW_FOLDER
from ..snapshot.passport import Passport, get_passport
from ..stores.base import Store
from ..stores.spec import StoreSpec
from .choice import State
from .copies import MAX_COMPARED, Copy, iter_valid_copies
from .inventory import take_inventory
from .lineage import get_source_index
from .trials.proven import SHARES, Trial, find_escrow_proofs

MARKS = ("root_key_mark", "recovery_key_mark")
"""The fields of the source's passport that ``escrow_of`` repeats."""


class Fit(Enum):
    """How an escrow snapshot relates to the keys of another snapshot."""

    CURRENT = "has the cluster's present keys"
    UNKNOWN = "has no authentic record of its keys, so it is unknown whether it opens new snapshots"
    OTHER_SHARES = "needs the previous recovery key shares"
    OTHER_ROOT_KEY = "may not open new snapshots, because the root key or the seal key has changed"

    @property
    def is_outdated(self) -> bool:
        """Whether a key is known to have changed."""
        return self in (Fit.OTHER_SHARES, Fit.OTHER_ROOT_KEY)


class Escrow(NamedTuple):
    """A snapshot in a store for escrow snapshots.

    Attributes:
        manifest: empty if it has none. Its MARKS are empty if they may be forged.
        is_authentic: whether the key authenticates it as an escrow snapshot.
        is_doubted: whether it is not authentic, although the key was in use. The key shares still test its keys.
    """

    copy: Copy
    manifest: Manifest
    is_authentic: bool = False
    is_doubted: bool = False

    @property
    def location(self) -> str:
        """The store and the name."""
        return f"{self.copy.store.label}/{self.copy.entry.name}"

    @property
    def state(self) -> State:
        """This snapshot as an item of its cluster's timeline."""
        entry = self.copy.entry
        return State(entry.name, self.copy.store.label, entry.taken_at.timestamp(), get_source_index(self.manifest))


def locate_escrow(store: StoreSpec) -> StoreSpec:
    """Return a store's folder for escrow snapshots."""
    return store.in_folder(ESCROW_FOLDER)


def list_escrows(store: Store, now: datetime, keyring: Keyring | None = None) -> list[Escrow]:
    """Return the newest snapshots of a store that are not flagged, the trusted ones first. Raises FileError.

    `keyring` has the keys, in place of that of the store.
    """
    keyring = keyring or Keyring.of([store])
    inventory = take_inventory([store])
    skipped: list[Copy] = []
    valid = iter_valid_copies(inventory.own, now, lambda copy, _reason: skipped.append(copy), keyring)
    escrows = [
        Escrow(copy, manifest, is_authentic="escrow_of" in manifest and keyring.authenticates(manifest))
        for copy, manifest in islice(valid, MAX_COMPARED)
    ]
    if any(escrow.is_authentic for escrow in escrows):
        # With an early date, a forged one would otherwise pass for that of an earlier release.
        escrows = [escrow if escrow.is_authentic else _drop_marks(escrow) for escrow in escrows]
    # An operator can make an escrow snapshot without the kit, and so without the key.
    doubted = islice(iter_valid_copies(skipped if keyring.keys else [], now, keyring=NO_KEYS), MAX_COMPARED)
    escrows += [_drop_marks(Escrow(copy, manifest, is_doubted=True)) for copy, manifest in doubted]
    return [*escrows, *(Escrow(copy, {}) for copy in inventory.foreign)]


def _drop_marks(escrow: Escrow) -> Escrow:
    return escrow._replace(manifest=copy_marks({}, escrow.manifest))


def copy_marks(source: Manifest, manifest: Manifest) -> Manifest:
    """Return the manifest of an escrow snapshot with the MARKS of another manifest."""
    escrow_of = manifest.get("escrow_of")
    return {**manifest, "escrow_of": {**escrow_of, **get_marks(source)}} if escrow_of else manifest


def get_marks(manifest: Manifest) -> dict[str, str]:
    """Return the MARKS of the source of an escrow snapshot. They are empty for the escrow snapshots of 1.0."""
    marks: dict[str, str] = sanitize(manifest.get("escrow_of"), dict.fromkeys(MARKS, str))
    return marks


def list_opened_marks(escrow: Escrow, trials: Sequence[Trial], now: float) -> set[str]:
    """Return the root key marks of the snapshots that an escrow snapshot is known to open."""
    marks = {get_marks(escrow.manifest)["root_key_mark"]}
    for tried in (trial["snapshot"] for trial in trials if trial.get("escrow")):
        if escrow.copy.entry.name in find_escrow_proofs(trials, tried, now):
            marks.add(get_passport(tried)["root_key_mark"])
    return marks - {""}


def compare_keys(manifest: Manifest, passport: Passport, proof: Trial | None = None) -> Fit:
    """Compare the escrow snapshot that has this manifest with a snapshot of the same cluster.

    `proof` is its item in the result of `find_escrow_proofs` for that snapshot.
    """
    fit = _compare_marks(manifest, passport)
    if proof is None or fit is Fit.CURRENT:
        return fit
    # After a rekey, the previous shares still unseal the escrow snapshot.
    may_have_used_old_shares = fit is Fit.OTHER_SHARES or SHARES in proof["failed"]
    return Fit.OTHER_SHARES if may_have_used_old_shares else Fit.CURRENT


def _compare_marks(manifest: Manifest, passport: Passport) -> Fit:
    then = get_marks(manifest)
    if not (then["root_key_mark"] and passport["root_key_mark"]):
        return Fit.UNKNOWN
    if then["root_key_mark"] != passport["root_key_mark"]:
        return Fit.OTHER_ROOT_KEY
    if then["recovery_key_mark"] != passport["recovery_key_mark"]:
        return Fit.OTHER_SHARES
    return Fit.CURRENT


def find_best(
    escrows: Sequence[Escrow], cluster_id: str | None, passport: Passport, proofs: Mapping[str, Trial] | None = None
) -> tuple[Escrow, Fit] | None:
    """Return the escrow snapshot of a cluster that fits a snapshot best, or None if the cluster has none."""
    own = [escrow for escrow in escrows if escrow.manifest.get("cluster_id") == cluster_id]
    proofs = proofs or {}
    fits = [(escrow, compare_keys(escrow.manifest, passport, proofs.get(escrow.copy.entry.name))) for escrow in own]
    current = [pair for pair in fits if pair[1] is Fit.CURRENT]
    # A restore can bring earlier keys back. Otherwise, no escrow snapshot is better than the newest authentic one.
    authentic = [pair for pair in fits if pair[0].is_authentic]
    newest_first = sorted(current or authentic or fits, key=lambda pair: pair[0].copy.entry.taken_at, reverse=True)
    return newest_first[0] if newest_first else None
