# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep every second since a time recoverable: keep the snapshots that this needs, and delete the log before them."""

from __future__ import annotations

import math
from collections.abc import Collection, Container, Sequence

from ...base.errors import FileError, RefusedError
from ..catalog.abandoned import Abandoned, select_kept
from ..catalog.copies import affects_one_item
from ..catalog.log_chains import StoredChains, to_base
from ..catalog.timeline import Base, Chain
from ..raft_log.archive import Archive, open_archive, select
from ..raft_log.segments import HOUR, PROOF, SNAPSHOT, Segment
from ..snapshot.names import LOG_FOLDER
from ..stores.base import Store

MAX_DELETIONS = 5000
"""Limit for one run, for objects and folders together. A busy archive gains 180 objects between two runs."""
_MAX_REFUSALS = 3
"""A lock ends first for the oldest object. After this many refusals, the newer ones count as locked too."""


def list_needed_snapshots(store: Store, snapshots: Container[str], since: float, now: float) -> set[str]:
    """Return those of a store's snapshots that must stay for its log. Raises FileError."""
    archive = open_archive(store)
    chains = StoredChains(archive, archive.list_chains(), snapshots, now)
    timeline = chains.timeline
    bases = [base for chain in timeline.chains for base in timeline.list_needed(chain, since, chains.is_stored)]
    for owner in {chain.owner for chain in timeline.chains}:
        own = [chain for chain in timeline.chains if chain.owner == owner]
        bases += _find_abandoned_bases(chains, own, now).values()
    return {member.name for member in map(chains.read_member, bases) if member}


def prune_log(archive: Archive, owners: Collection[str], since: float, now: float) -> None:
    """Delete what no recovery to `since` or later needs from the chains of one cluster, which has had these names.

    The log after the newest snapshot always stays, and for a time also that of each ended chain.
    Raises FileError, but a refusal only after the other deletions.
    """
    snapshots = {entry.name for entry in archive.segments.store.list_snapshots() if entry.has_manifest}
    chains = StoredChains(archive, archive.list_chains(), snapshots, now)
    own = [chain for chain in chains.timeline.chains if chain.owner is None or chain.owner in owners]
    pruning = _Pruning(chains, since)
    abandoned = _find_abandoned_bases(chains, own, now)
    for chain in own:
        if chain.name in abandoned:
            pruning.shorten_chain(chain, abandoned[chain.name])
        elif chain is not own[-1] and pruning.has_expired(chain):
            pruning.delete_chain(chain)
        else:
            pruning.shorten_chain(chain)
    if pruning.refusal:
        raise pruning.refusal


def _find_abandoned_bases(chains: StoredChains, own: Sequence[Chain], now: float) -> dict[str, Base]:
    """Return the newest stored base of each ended chain that must stay. A gap cannot be told from a restore."""
    ended = [Abandoned(chain.name, later.began_at) for chain, later in zip(own, own[1:])]
    kept = select_kept(ended, now)
    bases = {}
    for chain in own:
        if chain.name in kept and chain.bases:
            stored = filter(chains.is_stored, reversed(chain.bases))
            # If this store has none, another store can still have the last one.
            bases[chain.name] = next(stored, chain.bases[-1])
    return bases


class _Pruning:
    def __init__(self, chains: StoredChains, since: float) -> None:
        self._chains, self._segments, self._since = chains, chains.archive.segments, since
        self._remaining = MAX_DELETIONS
        self.refusal: FileError | None = None

    def has_expired(self, chain: Chain) -> bool:
        first_note = self._chains.notes[chain.name][0]
        return next(self._chains.archive.iter_backward(chain.name, first_note.time), first_note).time < self._since

    def delete_chain(self, chain: Chain) -> None:
        # Only the notes lead a later run to the remaining segments.
        if self._delete_hours(chain, math.inf, math.inf):
            self._delete_folder(f"{LOG_FOLDER}/{chain.name}/")
            self._delete(self._chains.notes[chain.name])

    def shorten_chain(self, chain: Chain, kept: Base | None = None) -> None:
        cut = self._chains.timeline.find_cut(chain, self._since, self._chains.is_stored)
        if cut is None:
            return
        cut = min(cut, kept or cut)
        notes = self._chains.notes[chain.name]
        snapshots = select(notes, SNAPSHOT)
        self._delete([note for note in snapshots if to_base(note) < cut])
        self._delete([note for note in select(notes, PROOF)[:-1] if note.time < self._since])
        named_at = min(note.end.raft_index for note in snapshots if to_base(note) == cut)
        self._delete_hours(chain, cut.time // HOUR - 1, min(cut.raft_index, named_at))

    def _delete_hours(self, chain: Chain, before_hour: float, last_index: float) -> bool:
        """Delete the segments up to an index, oldest first. Return whether all of them are gone."""
        refused_hours = 0
        for hour in self._segments.list_hours(chain.name):
            if hour.number >= before_hour:
                break
            if refused_hours >= _MAX_REFUSALS or self._remaining <= 0:
                return False
            if self._delete([one for one in self._segments.list_hour(hour) if one.end.raft_index <= last_index]):
                self._delete_folder(hour.folder)
            else:
                refused_hours += 1
        return not refused_hours

    def _delete_folder(self, folder: str) -> None:
        self._remaining -= 1
        try:
            self._segments.store.delete_empty_folder(folder)
        except FileError as error:
            self.refusal = self.refusal or error

    def _delete(self, objects: Sequence[Segment]) -> bool:
        """Return whether all objects are gone."""
        refusals = 0
        for one in objects:
            if refusals >= _MAX_REFUSALS or self._remaining <= 0:
                return False
            self._remaining -= 1
            try:
                self._segments.store.delete_file(one.name)
            except FileError as error:
                if not isinstance(error, RefusedError) and not affects_one_item(error):
                    raise
                self.refusal = self.refusal or error
                refusals += 1
        return not refusals
