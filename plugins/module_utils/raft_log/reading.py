# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the entries that follow a snapshot, up to a time or to the first flaw in the archive.

Two nodes may have shipped simultaneously. Their segments overlap, and a reader passes from one to the other wherever
both have the same position. Segments of different histories have no position in common.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator, Sequence
from concurrent.futures import Future
from itertools import islice

from ..base.errors import FileError
from ..net.deadline import start_in_thread
from .entries import Entry
from .segments import HOUR, ArchiveError, Position, Segment, Segments

_PARALLEL_DOWNLOADS = 8


class Reading:
    """The entries after a snapshot. Each iteration downloads them again, and no flaw of the archive makes it raise.

    Attributes:
        problem: after a full iteration, sentences that say why the entries ended early, or "".
        complete_until: after a full iteration, the entries give the state at this time.
        archived_until: after a full iteration, the time of the newest segment that was listed.
    """

    def __init__(self, segments: Segments, note: Segment, until: float, trusted: tuple[float, str]) -> None:
        """`trusted` has the last index that may be replayed, and the reason for that limit."""
        self._segments, self._note, self._until, self._trusted = segments, note, until, trusted
        self.problem = ""
        self.complete_until = self.archived_until = note.time

    def __iter__(self) -> Iterator[Entry]:
        self.problem, self.complete_until = "", self._note.time
        last_trusted, reason = self._trusted
        try:
            for entry in self._follow():
                if entry.index <= self._note.start.raft_index:
                    continue
                if entry.appended_at > self._until:
                    self.complete_until = self._until
                    return
                if entry.index > last_trusted:
                    self.problem = reason
                    return
                self._reach(entry.appended_at)
                yield entry
        except FileError as error:
            if self.complete_until < self._until:
                self.problem = str(error)

    def _reach(self, time: float) -> None:
        self.complete_until = max(self.complete_until, min(time, self._until))

    def _follow(self) -> Iterator[Entry]:
        position, plan = self._plan()
        failure: FileError | None = None
        for segment, download in self._download(plan):
            if segment.start.raft_index > position.raft_index:
                break
            if download and segment.end.raft_index > position.raft_index:
                try:
                    entries = download.result()
                    _check_history(segment, entries, (position, self._note.end))
                except FileError as error:
                    # Another node may have stored the same entries.
                    failure = error
                    continue
                yield from (entry for entry, _after in entries if entry.index > position.raft_index)
                position, failure = segment.end, None
            if segment.end == position:
                self._reach(segment.time)
        if any(segment.end.raft_index > position.raft_index for segment in plan):
            raise failure or self._missing(position.raft_index)

    def _plan(self) -> tuple[Position, list[Segment]]:
        """Return a position of the snapshot's history that is not after the snapshot, and the segments to try."""
        note, base = self._note, self._note.start.raft_index
        first_hour = self._segments.read(note)[0]["hour"]
        hours = self._segments.list_hours(note.chain)
        listed: list[Segment] = []
        for hour in (hour for hour in hours if hour.number >= first_hour):
            listed += self._segments.list_hour(hour)
            if listed and listed[-1].time > self._until:
                break
        self.archived_until = max(segment.time for segment in (note, *listed))
        # The snapshot was named a while after it was taken. Only the ancestors of that position are its history.
        earlier = [hour for hour in hours if note.time // HOUR - 1 <= hour.number < first_hour]
        position, ancestors = _trace_back(listed, note.end, base)
        while earlier and position.raft_index > base:
            listed = self._segments.list_hour(earlier.pop()) + listed
            position, ancestors = _trace_back(listed, note.end, base)
        if position.raft_index > base:
            raise self._missing(base)
        later = [one for one in listed if one.end.raft_index > note.end.raft_index or one.end == note.end]
        # Where histories part, follow the one that was written last.
        newest = set(_trace_back(later, later[-1].end, base)[1]) if later else set()
        later = list(set(later) - set(ancestors))
        later.sort(key=lambda one: (one.start.raft_index, one.start != one.end, one not in newest, one.time))
        return position, ancestors + later

    def _download(
        self, plan: Sequence[Segment]
    ) -> Iterator[tuple[Segment, Future[list[tuple[Entry, Position]]] | None]]:
        """Yield each segment with its download. For an empty segment, the name says everything."""
        downloads = (start_in_thread(self._segments.read_entries, one) for one in plan if one.start != one.end)
        running = deque(islice(downloads, _PARALLEL_DOWNLOADS - 1))
        for segment in plan:
            if segment.start == segment.end:
                yield segment, None
            else:
                running.extend(islice(downloads, 1))
                yield segment, running.popleft()

    def _missing(self, index: int) -> ArchiveError:
        return ArchiveError(f"A segment after the Raft index {index} is missing in {self._segments.store.label}.")


def _trace_back(listed: Sequence[Segment], position: Position, index: int) -> tuple[Position, list[Segment]]:
    """Follow the predecessors of a position back to an index. Return the position reached, and the way from there."""
    by_end = {one.end: one for one in listed if one.start.raft_index < one.end.raft_index}
    way = []
    while position.raft_index > index and position in by_end:
        way.append(by_end[position])
        position = way[-1].start
    return position, way[::-1]


def _check_history(segment: Segment, entries: Sequence[tuple[Entry, Position]], known: Sequence[Position]) -> None:
    """Raise ArchiveError if the segment has another mark at the index of a known position."""
    marks = dict([segment.start, *(after for _entry, after in entries)])
    for index, mark in known:
        if marks.get(index, mark) != mark:
            raise ArchiveError(f"{segment.name} belongs to another history at the Raft index {index}.")
