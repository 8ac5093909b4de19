# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the timeline of a store from the notes of its archived log. Every method raises FileError."""

from __future__ import annotations

import math
from collections.abc import Container, Sequence
from contextlib import suppress

from ...base.errors import FileError
from ...base.untrusted import sanitize
from ..raft_log.archive import Archive, find_trusted_index, open_archive, select
from ..raft_log.chain import Member
from ..raft_log.segments import SNAPSHOT, ArchiveError, Segment
from ..stores.base import Store
from .copies import isolate_store
from .timeline import Base, Chain, Period, Span, Timeline


class StoredChains:
    """Some chains of an archive, given by their notes. `snapshots` has the names of the snapshots that still exist."""

    def __init__(
        self, archive: Archive, chains: Sequence[Sequence[Segment]], snapshots: Container[str], now: float
    ) -> None:
        self.archive = archive
        self.notes = {notes[0].chain: notes for notes in chains}
        self._snapshots = snapshots
        self._note_by_base = {to_base(note): note for notes in chains for note in select(notes, SNAPSHOT)}
        self.timeline = Timeline(map(self._describe, chains), now)

    def _describe(self, notes: Sequence[Segment]) -> Chain:
        name = notes[0].chain
        bases = sorted(map(to_base, select(notes, SNAPSHOT)))
        chain = Chain(int(name.partition("-")[0]), name, self.archive.read_owner(notes), bases)
        # The end only relates a chain to others.
        end = self.archive.read_end(notes) if len(self.notes) > 1 else None
        if end is None:
            return chain
        earlier_until = sanitize(end.details.get("earlier_until"), int) or math.inf
        return chain._replace(ended_at=end.complete_until, earlier_until=earlier_until)

    def read_member(self, base: Base) -> Member | None:
        """Return the snapshot of a base, or None if its note is damaged."""
        with suppress(ArchiveError):
            return self.archive.read_member(self._note_by_base[base])
        return None

    def is_stored(self, base: Base) -> bool:
        """Return whether a replay can start at this base."""
        member = self.read_member(base)
        return member is not None and member.name in self._snapshots

    def list_periods(self) -> list[Period]:
        """Return the recoverable periods, oldest first. This takes one request for each archived hour."""
        periods: list[Period] = []
        for chain in self.timeline.chains:
            limit = find_trusted_index(self.notes[chain.name])
            since = min((base.time for base in chain.bases), default=0)
            listed = self.archive.iter_backward(chain.name, since)
            spans = [Span(one.start.raft_index, one.end.raft_index, one.time) for one in listed]
            periods += self.timeline.list_periods(chain, [span for span in spans if span.last <= limit], self.is_stored)
        return sorted(periods)


def to_base(note: Segment) -> Base:
    """Return the base that the note of a snapshot names."""
    return Base(note.start.raft_index, note.time, note.start.mark)


def has_entry_before(store: Store, sha256: str, time: float) -> bool:
    """Return whether the authenticated log continues a snapshot before a time. Its last entry is then earlier too."""
    with suppress(FileError), isolate_store(store):
        reading = open_archive(store).read_after(sha256, time)
        return any(entry.appended_at for entry in reading or ())
    return False
