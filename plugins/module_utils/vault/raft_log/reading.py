# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the entries that follow a snapshot, up to a time or to the first flaw in the archive.

Two nodes may have shipped simultaneously. Their segments overlap, and a reader passes from one to the other wherever
both have the same position. Segments of different histories have no position in common.
"""

from __future__ import annotations

import math
from collections import defaultdict, deque
from collections.abc import Iterator, Sequence
from concurrent.futures import Future
from contextlib import suppress
from itertools import islice

from ...base.errors import FileError
from ...base.times import CLOCK_TOLERANCE, format_time
from ...net.deadline import start_in_thread
from .entries import Entry
from .segments import HOUR, ArchiveError, Position, Segment, Segments

_PARALLEL_DOWNLOADS = 8
_MAX_WAITING = 10_000
_MAX_HANDOVER_SECONDS = 60
"""A deposed leader may call the cluster idle for a moment after its successor has written."""


class Reading:
    """The entries after a snapshot. Each iteration downloads them again, and no flaw of the archive makes it raise.

    Attributes:
        problem: after a full iteration, sentences that say why the entries ended early, or "".
        complete_until: after a full iteration, the entries give the state at this time.
        archived_until: after a full iteration, the time of the newest segment that was listed.
        newest: after a full iteration, the object with the latest time among those that gave `complete_until`.
    """

    def __init__(
        self, segments: Segments, note: Segment, until: float, trusted: tuple[float, str], horizon: float
    ) -> None:
        """`trusted` has the last index that may be replayed, and its reason. A time after `horizon` cannot be true."""
        self._segments, self._note, self._until, self._trusted = segments, note, until, trusted
        self._horizon = horizon
        self._began_at = note.time if note.time <= horizon else 0
        self.problem = ""
        self.complete_until = self.archived_until = self._began_at
        self.newest = note

    def __iter__(self) -> Iterator[Entry]:
        self.problem, self.complete_until = "", self._began_at
        try:
            yield from self._read_until()
        except FileError as error:
            if self.complete_until < self._until:
                self.problem = str(error)

    def _read_until(self) -> Iterator[Entry]:
        """An entry with a wrong time waits until a later entry or segment shows that it is early enough."""
        last_trusted, reason = self._trusted
        waiting: list[Entry] = []
        for index, time, entry in self._follow():
            if entry and index <= self._note.start.raft_index:
                continue
            is_past_request = self._until < time <= self._horizon
            if is_past_request and not waiting:
                self.complete_until = self._until
                return
            if is_past_request or len(waiting) > _MAX_WAITING:
                break
            if entry and index > last_trusted:
                raise ArchiveError(reason)
            is_early_enough = self._is_early_enough(time, follows_wrong_time=bool(waiting))
            if entry:
                waiting.append(entry)
            if is_early_enough:
                yield from waiting
                waiting.clear()
                if time <= self._horizon:
                    self.complete_until = max(self.complete_until, time)
        if waiting:
            raise ArchiveError(
                f"The entry {waiting[0].index} is dated {format_time(waiting[0].appended_at)}, which contradicts the "
                "order of the log or the time of this machine. It may be after the requested time."
            )

    def _is_early_enough(self, time: float, *, follows_wrong_time: bool) -> bool:
        if self._until == math.inf:
            return True
        if follows_wrong_time:
            # While a clock is behind, the segments repeat their last time.
            return self.complete_until < time <= self._until
        return not time or self.complete_until - CLOCK_TOLERANCE <= time <= self._until

    def _follow(self) -> Iterator[tuple[int, float, Entry | None]]:
        """Yield the index and the time of each entry with that entry, and of each segment's end with None."""
        position, plan = self._plan()
        by_start: dict[Position, list[Segment]] = defaultdict(list)
        for segment in plan:
            by_start[segment.start].append(segment)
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
                if segment.start.raft_index >= self._note.end.raft_index:
                    self._check_fork(segment, entries, by_start[segment.start])
                self.newest = max(self.newest, segment)
                for entry, _after in entries:
                    if entry.index > position.raft_index:
                        yield entry.index, entry.appended_at, entry
                position, failure = segment.end, None
            if segment.end == position:
                self.newest = max(self.newest, segment)
                yield position.raft_index, segment.time, None
        if any(segment.end.raft_index > position.raft_index for segment in plan):
            raise failure or self._missing(position.raft_index)

    def _check_fork(
        self, segment: Segment, entries: Sequence[tuple[Entry, Position]], siblings: Sequence[Segment]
    ) -> None:
        """Raise ArchiveError if a segment with the same start shows that a copy of the cluster has also written."""
        marks = dict(after for _entry, after in entries)
        for other in siblings:
            if other.start == other.end:
                has_forked = other.time > segment.time + _MAX_HANDOVER_SECONDS
            elif other.end.raft_index in marks:
                has_forked = marks[other.end.raft_index] != other.end.mark
            else:
                has_forked = self._lacks(other, segment.end)
            if has_forked:
                raise ArchiveError(
                    f"Two clusters have continued the log in {self._segments.store.label} after the Raft index "
                    f"{segment.start.raft_index}, and it does not show which of them is the copy."
                )

    def _lacks(self, longer: Segment, position: Position) -> bool:
        """A writer replaces a damaged segment, which then shows nothing."""
        with suppress(FileError):
            return all(after != position for _entry, after in self._segments.read_entries(longer))
        return False

    def _plan(self) -> tuple[Position, list[Segment]]:
        """Return a position of the snapshot's history that is not after the snapshot, and the segments to try."""
        note, base = self._note, self._note.start.raft_index
        first_hour = self._segments.read(note)[0]["hour"]
        hours = self._segments.list_hours(note.chain, min(first_hour * HOUR, note.time) - HOUR)
        listed: list[Segment] = []
        for hour in (hour for hour in hours if hour.number >= first_hour):
            listed += self._segments.list_hour(hour)
            if listed and listed[-1].time > self._until:
                break
        self.archived_until = max(segment.time for segment in (note, *listed))
        # The snapshot was named a while after it was taken. Only the ancestors of that position are its history.
        earlier = [hour for hour in hours if hour.number < first_hour]
        position, ancestors = _trace_back(listed, note.end, base)
        while earlier and position.raft_index > base:
            listed = self._segments.list_hour(earlier.pop()) + listed
            position, ancestors = _trace_back(listed, note.end, base)
        if position.raft_index > base:
            raise self._missing(base)
        later = [one for one in listed if one.end.raft_index > note.end.raft_index or one.end == note.end]
        later = list(set(later) - set(ancestors))
        later.sort(key=lambda one: (one.start.raft_index, one.start != one.end, one.time))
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
