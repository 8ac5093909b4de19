# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the last state that has something which the newest state lacks.

A store can have thousands of states, so the search goes back with growing steps, and then bisects.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from typing import NamedTuple, Optional

from ...base.errors import CustodesError, SecretsError
from ...base.text import join_names
from ...base.times import format_utc
from ...report.model import Fix, Note, OpenPoint, Remark
from ..catalog.fetch import FetchResult
from ..catalog.inventory import take_inventory
from ..catalog.lineage import Relation, identify, relate
from ..catalog.request import Request
from ..catalog.search import was_flagged_by_backup
from ..snapshot.names import UNKNOWN_TIME
from . import undated
from .single_secrets import Job
from .vanished import Clue

MIN_READS = 8
"""The search reads this many states, if they exist, before it gives up."""
MAX_FAILURES = 3
"""The search ends after this many states that it cannot open, such as those from before a rekey."""
MAX_EXTRA_READS = 32
"""The search reads this many further states for the clues that it has not looked for."""
MAX_LOG_READS = 6
"""These narrow an hour between two snapshots to a minute."""

Check = Callable[[FetchResult], None]
"""Sees a state before it is used, and can refuse it."""
_Bounds = tuple[int, int]
"""The nearest newer position that lacks a clue, or -1, and the newest one that has it. The newest state is at 0."""


class Point(NamedTuple):
    """A state that a request gives, with its Unix time."""

    request: Request
    time: float
    title: str


class Trace(NamedTuple):
    """The last state that has some clues, and the next one that lacks one, or None for the live cluster."""

    clues: set[Clue]
    last: Point
    gone: Optional[Point]


class Search:
    """A search back from the state `newest`. A state that fails does not fail the search.

    Args:
        since: the search ends with the last state before this Unix time.
        read: returns the clues in a state, which `newest` lacks. Raises CustodesError.
    """

    def __init__(self, job: Job, newest: FetchResult, since: int, read: Callable[[Request, Check], set[Clue]]) -> None:
        self._job, self._newest, self._find = job, newest, read
        self._failures: list[str] = []
        self._log_times: list[str] = []
        start = Point(newest.request, newest.moment.timestamp(), newest.title)
        others = [point for point in self._list_snapshots() if point.title != start.title]
        # A flagged snapshot can be newer than the state of ``latest``.
        points = sorted([start, *others], key=lambda point: point.time, reverse=True)
        self._points = points[: max(sum(point.time >= since for point in points), points.index(start)) + 1]
        self._contents: dict[int, Optional[set[Clue]]] = {points.index(start): set()}

    def _list_snapshots(self) -> list[Point]:
        try:
            inventory = take_inventory(self._job.stores)
        except CustodesError as error:
            self._failures.append(f"Cannot list the earlier snapshots. {error}")
            return []
        entries = [copy.entry for copy in inventory.own or inventory.copies]
        times = {entry.name: entry.taken_at for entry in entries if entry.taken_at != UNKNOWN_TIME}
        return [Point(Request.named(name), time.timestamp(), name) for name, time in times.items()]

    def run(self, wanted: Sequence[Clue], min_reads: int = MIN_READS) -> list[Trace]:
        """Return the traces of the wanted clues, and of all others that turn up, with the newest first."""
        for clue in wanted:
            while (position := self._choose(clue, min_reads)) is not None:
                self._read_snapshot(position)
        for _read in range(MAX_EXTRA_READS):
            positions = (self._choose(min(clues), min_reads) for _bounds, clues in self._group())
            if (position := next((one for one in positions if one is not None), None)) is None:
                break
            self._read_snapshot(position)
        return [
            Trace(clues, self._points[having], self._points[lacking] if lacking >= 0 else None)
            for (lacking, having), clues in self._group()
        ]

    def narrow(self, trace: Trace) -> Trace:
        """Return the trace with the last moment in the archived log that has all its clues."""
        if not self._newest.stores_with_log or trace.gone is None:
            return trace
        last, gone, start = trace.last, trace.gone, trace.last.time
        for _read in range(MAX_LOG_READS):
            middle = (start + gone.time) // 2
            if middle <= start:
                break
            try:
                point, found = self._read(Request.parse(format_utc(middle)))
            except CustodesError as error:
                self._failures.append(f"The search did not use the archived log at {format_utc(middle)}. {error}")
                break
            self._log_times.append(point.request.text)
            if point.time < last.time:
                break
            if found.issuperset(trace.clues):
                last, start = point, middle
            else:
                gone = point
        return Trace(trace.clues, last, gone)

    def describe(self, paths: Sequence[str]) -> list[Remark]:
        """Return the remarks about the states that were read for the paths, and about what the search can miss."""
        read = [self._points[position] for position, found in sorted(self._contents.items()) if found is not None]
        summary = f"For {join_names(paths)}, the search read {len(read)} of {len(self._points)} states"
        summary += f", back to {format_utc(read[-1].time)}"
        if len(read) < len(self._points):
            summary += f": {join_names([point.title for point in read], 20)}"
        summary += (
            ". It misses an object or a value that existed only between two of these. To read another state, set "
            "vault_secrets_snapshot to its name or time."
        )
        if self._log_times:
            summary += f" The search also read the archived log at {', '.join(sorted(self._log_times))}."
        remarks: list[Remark] = [Note(text) for text in (summary, *self._failures)]
        gaps = (position for (lacking, having), _clues in self._group() for position in range(lacking + 1, having))
        unreadable = [self._points[position].title for position in gaps if position in self._contents]
        times = undated.estimate_times(self._newest, self._job.stores)
        for (lacking, having), _clues in self._group():
            end = self._points[lacking].time if lacking >= 0 else math.inf
            unreadable += undated.list_between(times, self._points[having].time, end)
        if unreadable := list(dict.fromkeys(unreadable)):
            text = f"A later value of a vanished object may be in {join_names(unreadable)}, which cannot be read."
            remarks.append(OpenPoint(text, Fix("Find another copy, or ask the owner whether the value is current.")))
        return remarks

    def _choose(self, clue: Clue, min_reads: int) -> Optional[int]:
        """Return the position of the next state to read, or None if the search for a clue is over."""
        count = len(self._points)
        unread = [position for position in range(count) if position not in self._contents]
        if not unread or len(self._failures) >= MAX_FAILURES:
            return None
        for (lacking, having), clues in self._group():
            if clue in clues:
                between = [position for position in unread if lacking < position < having]
                return between[len(between) // 2] if between else None
        steps = {0, count - 1, *(2**power for power in range(count.bit_length()))}
        if step := [position for position in unread if position in steps]:
            return step[0]
        if len(self._contents) >= min_reads:
            return None
        return max(unread, key=lambda position: min(abs(position - read) for read in self._contents))

    def _group(self) -> list[tuple[_Bounds, set[Clue]]]:
        """Return the clues that vanished between the same two states, with the newest first."""
        groups, seen, lacking = [], set[Clue](), -1
        for position, found in sorted(self._contents.items()):
            if found is None:
                continue
            if found - seen:
                groups.append(((lacking, position), found - seen))
            seen |= found
            lacking = position
        return groups

    def _read_snapshot(self, position: int) -> None:
        point = self._points[position]
        try:
            _point, self._contents[position] = self._read(point.request)
        except CustodesError as error:
            self._contents[position] = None
            self._failures.append(f"The search cannot read {point.title}. {error}")

    def _read(self, request: Request) -> tuple[Point, set[Clue]]:
        points = []

        def check(snapshot: FetchResult) -> None:
            self._check(request, snapshot)
            points.append(Point(request, snapshot.moment.timestamp(), snapshot.title))

        found = self._find(request, check)
        return points[0], found

    def _check(self, request: Request, snapshot: FetchResult) -> None:
        """Refuse what a request by name allows only because an operator has chosen it."""
        manifest = snapshot.manifest or {}
        if request.time and not snapshot.replay:
            raise SecretsError("No usable log reaches that time.")
        if manifest.get("flagged") and not was_flagged_by_backup(snapshot.copy):
            raise SecretsError(f"It is flagged: {manifest['flagged']}.")
        origin = identify(manifest)
        if relate(origin, identify(self._newest.manifest or {})) is Relation.OTHER:
            raise SecretsError(f"It is from the cluster {origin.cluster_id}.")
