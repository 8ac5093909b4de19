# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the last state that has an object which neither the newest state nor the live cluster has.

Each state costs an isolated node, so the search goes back with growing steps, and then bisects. A restore writes from
one state. The comparison with an earlier state therefore has only the lost paths: it must not roll back the others.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any, NamedTuple, Optional

from ...base.errors import CustodesError, SecretsError
from ...base.text import escape_line
from ...base.times import format_utc
from ...report.model import Note, OpenPoint, Remark
from ...report.outcome import REMARKS
from ...vault_api.login.key_shares import marking_refused_shares
from ..catalog.fetch import FetchResult
from ..catalog.inventory import take_inventory
from ..catalog.lineage import Relation, identify, identify_cluster, relate
from ..catalog.request import Kind, Request
from ..catalog.search import was_flagged_by_backup
from ..snapshot.chosen import Replay
from ..snapshot.names import UNKNOWN_TIME
from .engines.plan import Plan
from .path_lists import list_ambiguous, split_paths
from .secrets_compare import SAME, UNREADABLE, Difference, Selection
from .secrets_objects import KV2, list_collections
from .single_secrets import Job, NoMatchError, Sides, run_comparison

MIN_READS = 8
"""The search reads this many states, if they exist, before it gives up a path."""
MAX_FAILURES = 3
"""The search ends after this many states that it cannot open, such as those from before a rekey."""
MAX_LOG_READS = 6
"""These narrow an hour between two snapshots to a minute."""

Result = dict[str, Any]
Verdicts = Mapping[int, Optional[bool]]
"""Whether a state has a path, by its position from the newest one. None means that the state was not readable."""


class Wish(NamedTuple):
    """The options of a comparison. An item of `paths` may be several paths with commas between them."""

    paths: Sequence[str]
    since: Optional[str] = None
    only_missing: bool = False
    allow_other_cluster: bool = False
    old_secrets: Sequence[str] = ()
    live_secrets: Sequence[str] = ()


class Point(NamedTuple):
    """A state that a request gives, with its Unix time."""

    request: Request
    time: float
    title: str


class Trace(NamedTuple):
    """The last state that has a path, and the next one that lacks it. None means that only the live cluster does."""

    last: Point
    gone: Optional[Point]


@marking_refused_shares()
def compare(job: Job, request: Request, wish: Wish) -> Result:
    """Return the result of `run_comparison`. For ``latest``, search for the lost paths. Raises CustodesError."""
    first = _FirstComparison(job, request, wish)
    # The operator has not named what a wildcard selects, and may have deleted it on purpose long ago.
    wanted = [path for path in first.lost if first.result is None or not _is_wildcard(path)]
    remarks: list[Remark] = [Note(_describe_unsearched(path)) for path in first.lost if path not in wanted]
    remarks += [
        OpenPoint(f"NOT FOUND: Neither that state nor the live cluster has {path}.") for path in first.unmatched
    ]
    traces: dict[str, Trace] = {}
    result = first.result
    if wanted:
        search = Search(job, first.snapshot, wanted, allow_other_cluster=wish.allow_other_cluster)
        traces = search.run()
        has_own_work = result is not None and bool(result["restorable"] or result["unrestorable"])
        if traces and not has_own_work:
            chosen, trace = search.choose(traces)
            result = _run(job, trace.last.request, chosen, wish)
            remarks = [*map(Note, _describe_chosen(chosen, trace, first)), *remarks]
            traces = {path: one for path, one in traces.items() if path not in chosen}
            wanted = [path for path in wanted if path not in chosen]
        remarks += [OpenPoint(_describe_left(path, traces.get(path))) for path in wanted]
        remarks += map(Note, search.describe())
    lines = [escape_line(str(remark)) for remark in remarks]
    if result is None:
        raise SecretsError(" ".join([first.problem, *lines]))
    fields = [remark.to_dict() for remark in remarks]
    return {**result, REMARKS: [*fields, *result[REMARKS]], "table": [*result["table"], *lines]}


def _run(job: Job, request: Request, paths: Sequence[str], wish: Wish) -> Result:
    old, live = split_paths(wish.old_secrets), split_paths(wish.live_secrets)
    selection = Selection(paths, wish.since, only_missing=wish.only_missing, old_secrets=old, live_secrets=live)
    return run_comparison(job, request, selection, allow_other_cluster=wish.allow_other_cluster)


def _is_wildcard(path: str) -> bool:
    return "*" in path or path.endswith("/")


@dataclass(frozen=True)
class _ObservedJob(Job):
    """Shows the sides of a comparison to `observe`, which then needs no node of its own."""

    observe: Optional[Callable[[FetchResult, Sides], None]] = field(default=None, repr=False)

    @contextmanager
    def open_sides(
        self, request: Request, check: Callable[[FetchResult], None], repeats: Replay | None = None
    ) -> Iterator[Sides]:
        snapshots = []

        def keep(snapshot: FetchResult) -> None:
            check(snapshot)
            snapshots.append(snapshot)

        with super().open_sides(request, keep, repeats) as sides:
            yield sides
            if self.observe:
                self.observe(snapshots[0], sides)


class _FirstComparison:
    """The comparison with the requested state. Raises CustodesError.

    Attributes:
        result: None if no object matches. `problem` then has the message.
        lost: the paths that neither side has. It is empty if the operator has chosen a state.
        unmatched: those paths if the operator has chosen a state.
    """

    snapshot: FetchResult

    def __init__(self, job: Job, request: Request, wish: Wish) -> None:
        self._request, self._wish = request, wish
        self.result: Optional[Result] = None
        self.problem = ""
        self.paths = assumed = split_paths(wish.paths)
        self.lost: list[str] = []
        self.unmatched: list[str] = []
        self._compare(_ObservedJob(**vars(job), observe=self._observe))
        # Only the open sides show that a comma belongs to a name.
        if self.paths != assumed:
            self._compare(job)

    def _compare(self, job: Job) -> None:
        try:
            self.result = _run(job, self._request, self.paths, self._wish)
        except NoMatchError as error:
            self.result, self.problem = None, str(error)

    def _observe(self, snapshot: FetchResult, sides: Sides) -> None:
        self.snapshot = snapshot
        names = [text for text in list_ambiguous(self._wish.paths) if _is_one_name(sides, text)]
        self.paths = split_paths(self._wish.paths, names)
        if self._request.kind is Kind.LATEST and not self._wish.since:
            self.lost = [path for path in self.paths if find_object(sides, path) is None]
        elif len(self.paths) > 1:
            self.unmatched = [
                path for path in self.paths if not _is_wildcard(path) and find_object(sides, path) is None
            ]


def _compare_path(sides: Sides, path: str) -> Iterator[Difference]:
    return Plan(sides.snapshot, sides.live, Selection([path]), sides.no_keys).compare()


def _is_one_name(sides: Sides, text: str) -> bool:
    return any("," in one.path and one.status != UNREADABLE for one in _compare_path(sides, text))


def find_object(sides: Sides, path: str) -> Optional[Difference]:
    """Return the first result for a path that is not a secret which is deleted on both sides. Raises VaultError."""
    selection = Selection([path])
    # A comparison also has the configuration and the aliases that an object would need.
    results = (one for one in _compare_path(sides, path) if not one.is_described or selection.matches(one.path))
    return next((one for one in results if not _is_deleted_in_both(sides, one)), None)


def _is_deleted_in_both(sides: Sides, result: Difference) -> bool:
    """KV version 2 keeps the metadata of a deleted or destroyed version, so such a secret counts as the same."""
    if result.kind != KV2 or result.status != SAME:
        return False
    for mount in list_collections(sides.live.read_mounts()):
        if mount.kind == KV2 and result.path.startswith(mount.path):
            state = sides.live.describe(mount, result.path.removeprefix(mount.path))
            return state is None or state["state"] != "live"
    return True


def choose_next(count: int, verdicts: Verdicts) -> Optional[int]:
    """Return the position of the next state to read among `count`, or None if the search for a path is over."""
    unread = [position for position in range(count) if position not in verdicts]
    if bounds := find_bounds(verdicts):
        lacking, having = bounds
        between = [position for position in unread if lacking < position < having]
        return between[len(between) // 2] if between else None
    steps = {0, count - 1, *(2**power for power in range(count.bit_length()))}
    if step := [position for position in unread if position in steps]:
        return step[0]
    if not unread or len(verdicts) >= MIN_READS:
        return None
    return max(unread, key=lambda position: min(abs(position - read) for read in verdicts))


def find_bounds(verdicts: Verdicts) -> Optional[tuple[int, int]]:
    """Return the nearest newer position that lacks a path, or -1, and the newest one that has it."""
    having = min((position for position, has in verdicts.items() if has), default=None)
    if having is None:
        return None
    newer = [position for position, has in verdicts.items() if has is False and position < having]
    return max(newer, default=-1), having


class Search:
    """The search for some paths, which the state `newest` lacks. A state that fails does not fail the search."""

    def __init__(self, job: Job, newest: FetchResult, paths: Sequence[str], *, allow_other_cluster: bool) -> None:
        self._job, self._paths, self._has_log = job, paths, bool(newest.stores_with_log)
        self._cluster = None if allow_other_cluster else job.identify()["cluster"]
        self._failures: list[str] = []
        self._log_times: list[str] = []
        start = Point(newest.request, newest.moment.timestamp(), newest.title)
        others = [point for point in self._list_snapshots() if point.title != start.title]
        # A flagged snapshot can be newer than the state of ``latest``.
        self._points = sorted([start, *others], key=lambda point: point.time, reverse=True)
        self._contents: dict[int, Optional[set[str]]] = {self._points.index(start): set()}

    def _list_snapshots(self) -> list[Point]:
        try:
            inventory = take_inventory(self._job.stores)
        except CustodesError as error:
            self._failures.append(f"Cannot list the earlier snapshots. {error}")
            return []
        entries = [copy.entry for copy in inventory.own or inventory.copies]
        times = {entry.name: entry.taken_at for entry in entries if entry.taken_at != UNKNOWN_TIME}
        return [Point(Request.named(name), time.timestamp(), name) for name, time in times.items()]

    def run(self) -> dict[str, Trace]:
        """Return the trace of each path that a snapshot has."""
        for path in self._paths:
            while len(self._failures) < MAX_FAILURES:
                position = choose_next(len(self._points), self._judge(path))
                if position is None:
                    break
                self._read_snapshot(position)
        traces = {}
        for path in self._paths:
            if bounds := find_bounds(self._judge(path)):
                lacking, having = bounds
                traces[path] = Trace(self._points[having], self._points[lacking] if lacking >= 0 else None)
        return traces

    def choose(self, traces: Mapping[str, Trace]) -> tuple[list[str], Trace]:
        """Return the paths that vanished last, and their trace, which the archived log narrows."""
        trace = max(traces.values(), key=lambda one: one.last.time)
        paths = [path for path, one in traces.items() if one.last == trace.last]
        if not self._has_log or trace.gone is None:
            return paths, trace
        last, gone, start = trace.last, trace.gone, trace.last.time
        for _read in range(MAX_LOG_READS):
            middle = (start + gone.time) // 2
            if middle <= start:
                break
            try:
                point, found = self._read(Request.parse(format_utc(middle)), paths)
            except CustodesError as error:
                self._failures.append(f"The search did not use the archived log at {format_utc(middle)}. {error}")
                break
            self._log_times.append(point.request.text)
            if point.time < last.time:
                break
            if found.issuperset(paths):
                last, start = point, middle
            else:
                gone = point
        return paths, Trace(last, gone)

    def describe(self) -> list[str]:
        """Return the sentences about the states that were read, and about what the search can miss."""
        read = [self._points[position] for position, found in sorted(self._contents.items()) if found is not None]
        titles = ", ".join(point.title for point in read)
        summary = (
            f"The search read {len(read)} of {len(self._points)} stored states: {titles}. It misses an object or a "
            "value that existed only between two of these. To read another state, set vault_secrets_snapshot to its "
            "name or time."
        )
        if self._log_times:
            summary += f" The search also read the archived log at {', '.join(sorted(self._log_times))}."
        return [summary, *self._failures]

    def _judge(self, path: str) -> Verdicts:
        return {position: None if found is None else path in found for position, found in self._contents.items()}

    def _read_snapshot(self, position: int) -> None:
        point = self._points[position]
        try:
            _point, self._contents[position] = self._read(point.request, self._paths)
        except CustodesError as error:
            self._contents[position] = None
            self._failures.append(f"The search cannot read {point.title}. {error}")

    def _read(self, request: Request, paths: Sequence[str]) -> tuple[Point, set[str]]:
        """Return a state, and those of the paths that it has. Raises CustodesError."""
        points = []

        def check(snapshot: FetchResult) -> None:
            self._check(request, snapshot)
            points.append(Point(request, snapshot.moment.timestamp(), snapshot.title))

        self._job.report(f"Searching for {', '.join(paths)} in the state {request.text}.")
        with self._job.open_sides(request, check) as sides:
            results = {path: result for path in paths if (result := find_object(sides, path))}
        for result in results.values():
            if result.status == UNREADABLE:
                raise SecretsError(f"Cannot read {result.path}: {result.detail}")
        return points[0], set(results)

    def _check(self, request: Request, snapshot: FetchResult) -> None:
        """Refuse what a request by name allows only because an operator has chosen it."""
        manifest = snapshot.manifest or {}
        if request.time and not snapshot.replay:
            raise SecretsError("No usable log reaches that time.")
        if manifest.get("flagged") and not was_flagged_by_backup(snapshot.copy):
            raise SecretsError(f"It is flagged: {manifest['flagged']}.")
        if self._cluster:
            origin, live = identify(manifest), identify_cluster(self._cluster["id"], self._cluster["name"])
            if relate(origin, live) is Relation.OTHER:
                raise SecretsError(f"It is from the cluster {origin.cluster_id}.")


def _describe_trace(subject: str, trace: Trace) -> str:
    start = format_utc(trace.last.time)
    period = f"between {start} and {format_utc(trace.gone.time)}" if trace.gone else f"after {start}"
    return f"{subject} vanished {period}. The last state found with it is {trace.last.title}."


def _describe_chosen(paths: Sequence[str], trace: Trace, first: _FirstComparison) -> Iterator[str]:
    subject = paths[0] if len(paths) == 1 else f"At least one of {', '.join(paths)}"
    yield f"{_describe_trace(subject, trace)} This comparison uses that state, which lacks any later change."
    for path in filter(_is_wildcard, paths):
        yield f"That state lacks the objects of {path} that were deleted earlier."
    if others := [path for path in first.paths if path not in first.lost]:
        yield f"This comparison leaves out {', '.join(others)}: {first.snapshot.title} has nothing to restore there."


def _describe_left(path: str, trace: Optional[Trace]) -> str:
    if trace is None:
        return f"NOT FOUND: Neither the live cluster nor a state that the search has read has {path}."
    return (
        f"NOT IN THIS RUN: {_describe_trace(path, trace)} A run restores from one state. Run this again with only "
        "that path in vault_secrets_paths."
    )


def _describe_unsearched(path: str) -> str:
    return (
        f"{path} has no object, or only deleted ones, in this state and in the live cluster. To restore an object "
        "from an earlier state, give its full path, or set vault_secrets_snapshot."
    )
