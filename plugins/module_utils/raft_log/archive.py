# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The archive of the Raft log in one store. All times are seconds since 1970. For the format, see segments.py."""

from __future__ import annotations

import math
import os
from collections.abc import Container, Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import groupby, islice
from typing import Any, NamedTuple

from ..base.text import escape_line
from ..stores.base import Store
from .chain import Chain, Member, Proof
from .reading import Reading
from .segments import DISTRUST, HOUR, MARK_LENGTH, PROOF, SNAPSHOT, ArchiveError, Position, Segment, Segments

_MAX_DAMAGED_HEADS = 10


class UnauthenticatedError(ArchiveError):
    """The store has no log_key, and the operator has not accepted an unauthenticated log."""


class Period(NamedTuple):
    """A time in which no segment is missing, with its snapshots in order. Only a replay finds damaged content."""

    start: float
    end: float
    notes: list[Segment]
    distrust: str


def open_archive(store: Store, *, accept_unauthenticated: bool = False) -> Archive:
    """Return the archive without sending a request. If the store has a log_key, everything is authenticated."""
    return Archive(Segments(store), accept_unauthenticated)


class Archive:
    """The chains of a store. Every method raises FileError. Only entries need the private age key."""

    def __init__(self, segments: Segments, accept_unauthenticated: bool) -> None:
        self.segments = segments
        self.is_authenticated = bool(segments.key)
        """Without the key, all results are only claims of the store."""
        self._may_read = self.is_authenticated or accept_unauthenticated

    def begin(self, snapshot: Member, term: int, rpo: float, details: Mapping[str, Any] | None = None) -> Chain:
        """Start a chain at a snapshot. It becomes the newest chain, whatever the clock says."""
        numbers = [int(note.chain.partition("-")[0]) + 1 for note in self.segments.list_notes()]
        name = f"{max([int(snapshot.taken_at), *numbers]):010d}-{os.urandom(4).hex()}"
        position = Position(snapshot.raft_index, snapshot.sha256[:MARK_LENGTH])
        chain = Chain(self.segments, name, position, term, snapshot.taken_at, rpo, dict(details or {}))
        chain.append([], snapshot.taken_at)
        chain.name_snapshot(snapshot)
        return chain

    def read_head(self) -> Chain | None:
        """Return the newest chain, for its status or to continue it, or None. This takes about five requests."""
        notes = next(iter(self._list_chains()), None)
        if not notes:
            return None
        for segment in islice(self._iter_backward(notes[0].chain), _MAX_DAMAGED_HEADS):
            try:
                header = self.segments.read(segment)[0]
            except ArchiveError:
                continue
            chain = Chain(self.segments, segment.chain, segment.end, header["term"], segment.time, header["rpo"])
            chain.details = header["details"]
            chain.distrust = self._read_distrust(notes)
            chain.snapshot_index = _get_last_index(notes, SNAPSHOT)
            for note in _select(notes, PROOF)[-1:]:
                with suppress(ArchiveError):
                    chain.proof = Proof(note.time, note.start.raft_index, self.segments.read(note)[0]["version"])
            return chain
        return None

    def read_after(self, sha256: str, until: float | None = None) -> Reading | None:
        """Return the entries after a snapshot, up to and including a time, or None if no chain names the snapshot.

        Raises UnauthenticatedError if a chain names it, but may not be read.
        """
        # An object lock keeps the versions that a thief of the store's key has deleted or overwritten.
        archive = Archive(Segments(self.segments.store, with_hidden=True), self._may_read)
        return archive._find(sha256, math.inf if until is None else until)

    def _find(self, sha256: str, until: float) -> Reading | None:
        chains = self._list_chains()
        if self.segments.foreign and not chains:
            raise ArchiveError(f"The log_key does not authenticate the archived log in {self.segments.store.label}.")
        for notes in chains:
            for note in _select(notes, SNAPSHOT):
                if sha256.startswith(note.start.mark) and self.read_member(note).sha256 == sha256:
                    return self._read(note, notes, until)
        return None

    def read_member(self, note: Segment) -> Member:
        """Return the snapshot that a note names."""
        header = self.segments.read(note)[0]
        return Member(header["name"], header["sha256"], note.start.raft_index, note.time)

    def list_periods(self, snapshots: Container[str] | None = None) -> list[Period]:
        """Return the recoverable periods, oldest first. This takes one request for each archived hour.

        Args:
            snapshots: the names of the snapshots that still exist. A period starts with one of them.
        """
        periods = []
        for notes in self._list_chains():
            distrust = self._read_distrust(notes)
            limit = _get_last_index(notes, PROOF) if distrust else math.inf
            listed = [one for one in self._iter_backward(notes[0].chain) if one.end.raft_index <= limit]
            for first, last, end in _find_runs(listed):
                bases = [note for note in _select(notes, SNAPSHOT) if first <= note.start.raft_index <= last]
                while bases and not self._exists(bases[0], snapshots):
                    del bases[0]
                if bases and bases[0].time <= end:
                    periods.append(Period(bases[0].time, end, bases, distrust))
        return sorted(periods)

    def prune(self, before: float, limit: int | None = None) -> int:
        """Delete at most `limit` objects that no recovery to `before` or later needs. Return their number.

        The log after the newest snapshot always stays. If the store refuses a deletion, the rest stays usable.
        """
        expired = list(islice(self._iter_expired(before), limit))
        for segment in expired:
            self.segments.store.delete_file(segment.name)
        return len(expired)

    def _iter_expired(self, before: float) -> Iterator[Segment]:
        chains = self._list_chains()
        for notes in reversed(chains):
            chain = notes[0].chain
            old = [note for note in _select(notes, SNAPSHOT) if note.time <= before]
            is_over = notes is not chains[0] and next(self._iter_backward(chain), notes[0]).time < before
            if is_over:
                yield from self._iter_backward(chain)
                yield from notes
            elif old:
                yield from old[:-1]
                yield from (note for note in _select(notes, PROOF)[:-1] if note.time < before)
                needed = min(old[-1].start.raft_index, old[-1].end.raft_index)
                for hour in self.segments.list_hours(chain):
                    if hour.number < old[-1].time // HOUR - 1:
                        yield from (one for one in self.segments.list_hour(hour) if one.end.raft_index <= needed)

    def _read(self, note: Segment, notes: Sequence[Segment], until: float) -> Reading:
        label = self.segments.store.label
        if not self._may_read:
            raise UnauthenticatedError(f"Cannot authenticate the archived log in {label}: the store has no log_key.")
        distrust = self._read_distrust(notes)
        limit = _get_last_index(notes, PROOF) if distrust else math.inf
        reason = f"The archived log in {label} is not trusted after its last proof: {distrust}"
        return Reading(self.segments, note, until, (limit, reason))

    def _list_chains(self) -> list[list[Segment]]:
        """Return the notes of each chain, newest chain first."""
        groups = groupby(self.segments.list_notes(), lambda note: note.chain)
        return [list(notes) for _chain, notes in groups][::-1]

    def _iter_backward(self, chain: str) -> Iterator[Segment]:
        for hour in reversed(self.segments.list_hours(chain)):
            # A deposed leader may still write empty segments at an old index.
            listed = self.segments.list_hour(hour)
            yield from sorted(listed, key=lambda one: (one.end.raft_index, one.time), reverse=True)

    def _read_distrust(self, notes: Sequence[Segment]) -> str:
        for note in _select(notes, DISTRUST):
            try:
                return escape_line(self.segments.read(note)[0]["reason"][:1000])
            except ArchiveError as error:
                return str(error)
        return ""

    def _exists(self, note: Segment, snapshots: Container[str] | None) -> bool:
        try:
            return snapshots is None or self.read_member(note).name in snapshots
        except ArchiveError:
            return False


def _select(notes: Sequence[Segment], kind: str) -> list[Segment]:
    return [note for note in notes if note.kind == kind]


def _get_last_index(notes: Sequence[Segment], kind: str) -> int:
    return max((note.start.raft_index for note in _select(notes, kind)), default=0)


def _find_runs(listed: Sequence[Segment]) -> list[tuple[int, int, float]]:
    """Return the first index, the last index and the last time of each run of segments without a gap."""
    runs: list[tuple[int, int, float]] = []
    for segment in sorted(listed, key=lambda one: one.start):
        first, last, time = segment.start.raft_index, segment.end.raft_index, segment.time
        if runs and first <= runs[-1][1]:
            first, known_last, known_time = runs.pop()
            last, time = max((last, time), (known_last, known_time))
        runs.append((first, last, time))
    return runs
