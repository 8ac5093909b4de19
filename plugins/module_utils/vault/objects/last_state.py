# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare with the newest state, and add each selected object that has vanished, from the last state that has it.

A node searches for a path that neither side has. Only the files are read to find what has vanished below a wildcard.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, closing, suppress
from functools import cache, partial
from typing import Any, NamedTuple, Optional

from ...base.disk.paths import make_directory
from ...base.errors import CustodesError, SecretsError
from ...base.text import escape_line, join_names
from ...base.times import format_utc
from ...report.model import Fix, Note, OpenPoint, Remark
from ...report.outcome import REMARKS
from ..catalog import passed_over
from ..catalog.fetch import FetchResult
from ..catalog.request import Kind, Request
from ..sandbox.workspace import remove_directory, workspace
from ..snapshot.reader.kv import RECREATED
from ..snapshot.reader.storage import Storage
from ..state.download import download, refuse_forged
from . import undated
from .engines.plan import Plan
from .engines.sides import OpenStorage
from .path_lists import is_wildcard, list_ambiguous, split_paths
from .secrets_compare import ITEM_ERRORS, MISSING, SAME, UNREADABLE, Difference, Selection
from .secrets_objects import KV1, KV2, State
from .single_secrets import Compared, Job, NoMatchError, Sides, compare_state, publish
from .state_search import MIN_READS, Check, Search, Trace
from .vanished import Clue, Newest
from .versioned_secrets import Secret

MAX_STATES = 8
"""For a wildcard, a run compares this many earlier states. Each one needs a node."""
MAX_FILES, MAX_BYTES = 64, 256 * 2**20
"""For a wildcard, the search reads as many files as have this size together, but at least MIN_READS."""
_CLOCK_SECONDS = 60
"""The clocks of the server and of the backup may differ by this much."""


class Wish(NamedTuple):
    """The options of a comparison. An item of `paths` may be several paths with commas between them."""

    paths: Sequence[str]
    since: Optional[str] = None
    only_missing: bool = False
    allow_other_cluster: bool = False
    old_secrets: Sequence[str] = ()
    live_secrets: Sequence[str] = ()


def compare(job: Job, request: Request, wish: Wish) -> dict[str, Any]:
    """Return the result of `publish`. For ``latest``, search the earlier states. Raises CustodesError."""
    comparison = _Comparison(job, request, wish)
    comparison.report_skipped_states()
    if request.kind is Kind.LATEST:
        comparison.add_lost_paths()
        comparison.add_vanished_names()
    else:
        comparison.report_lost_paths()
    lines = [escape_line(str(remark)) for remark in comparison.remarks]
    try:
        result = publish(job, comparison.compared)
    except NoMatchError as error:
        raise SecretsError(" ".join([str(error), *lines])) from None
    fields = [remark.to_dict() for remark in comparison.remarks]
    return {**result, REMARKS: [*fields, *result[REMARKS]], "table": [*result["table"], *lines]}


class _Comparison:
    """Begins with the requested state. Every method raises CustodesError."""

    _snapshot: FetchResult
    _mounts: dict[str, State]

    def __init__(self, job: Job, request: Request, wish: Wish) -> None:
        self._job, self._wish = job, wish
        self._paths = assumed = split_paths(wish.paths)
        self._lost: list[str] = []
        self._recreated: set[str] = set()
        self._root_key = b""
        self.remarks: list[Remark] = []
        compare_requested = partial(compare_state, job, request, allow_other_cluster=wish.allow_other_cluster)
        self.compared = compare_requested(self._select(assumed), self._observe)
        # Only the open sides show that a comma belongs to a name.
        if self._paths != assumed:
            self.compared = compare_requested(self._select(self._paths))

    def report_skipped_states(self) -> None:
        """Name the unreadable files that can be newer than the state. A flagged one is left out on purpose."""
        damaged = passed_over.list_needing_repair(self._snapshot.to_dict())
        names = [passed_over.name_state(one) for one in damaged if one["until"] and not one["is_log"]]
        if names := [*names, *undated.list_newer(self._snapshot, self._job.stores)]:
            fix = Fix(f"Find another copy, or accept vault_secrets_snapshot={self._snapshot.copy.entry.name}.")
            self.remarks.append(OpenPoint(f"A later value may be in {join_names(names)}, which cannot be read.", fix))

    def report_lost_paths(self) -> None:
        """Name the paths that neither side has."""
        for path in self._lost:
            self._report_lost(path, "that state nor the live cluster")

    def add_lost_paths(self) -> None:
        """Add the paths that neither side has. Beside other paths, a wildcard may well be empty."""
        has_match = any(self.compared.counts.values())
        wanted = [Clue(path) for path in self._lost if not (has_match and is_wildcard(path))]
        if not wanted:
            return
        search = Search(self._job, self._snapshot, self._select([]).since, partial(self._ask_node, wanted))
        traces = list(map(search.narrow, search.run(wanted)))
        for trace in traces:
            earlier = self._compare_earlier(trace, sorted(clue.path for clue in trace.clues))
            self._describe(trace, self.compared.add(earlier, lambda _one: True))
        for clue in wanted:
            if not any(clue in trace.clues for trace in traces):
                self._report_lost(clue.path, "the live cluster nor a state that the search has read")
        self.remarks += search.describe([clue.path for clue in wanted])

    def add_vanished_names(self) -> None:
        """Add the objects that a wildcard selects only in an earlier state, and the deleted versions of a secret."""
        patterns = [path for path in self._paths if is_wildcard(path) or self._may_hide_loss(path)]
        if not patterns:
            return
        until = max(map(self._find_last_possible_loss, patterns))
        search, traces = self._search_files(self._select(patterns), until)
        for trace in traces[:MAX_STATES]:
            paths = sorted({clue.path for clue in trace.clues})
            try:
                earlier = self._compare_earlier(trace, paths if all(paths) else patterns)
            except CustodesError as error:
                if names := join_names([path for path in paths if path]):
                    self.remarks.append(OpenPoint(f"Cannot compare {trace.last.title}, which has {names}. {error}"))
                else:
                    self.remarks.append(Note(f"The search cannot compare {trace.last.title}. {error}"))
            else:
                self._report_recreated(trace, earlier)
                self._describe(trace, self.compared.add(earlier, self._has_vanished))
        # Changes of unknown objects are no sign that an intact secret has lost a value.
        if left := [one for one in traces[MAX_STATES:] if until == math.inf or any(clue.path for clue in one.clues)]:
            self._report_left_out(left)
        self.remarks += search.describe(patterns)

    def _report_left_out(self, traces: Sequence[Trace]) -> None:
        paths = (clue.path or "objects of unknown names" for trace in traces for clue in sorted(trace.clues))
        names = join_names(list(dict.fromkeys(paths)), 100)
        text = f"The search has found more than {MAX_STATES} states to restore from, so the run leaves out {names}."
        fix = Fix(
            f"Run this again, or set vault_secrets_snapshot={traces[0].last.request.text} for the next state. To leave "
            "out old deletions, set vault_secrets_since."
        )
        self.remarks.append(OpenPoint(text, fix))

    def _report_lost(self, path: str, places: str) -> None:
        """A secret without a current value can still have earlier versions to return."""
        if not any(one.action for one in self.compared.results.get(path, ())):
            self.remarks.append(OpenPoint(f"NOT FOUND: Neither {places} has {path}."))

    def _report_recreated(self, trace: Trace, earlier: Compared) -> None:
        """The new secret may be in use, so only the operator can decide to replace it."""
        found = {one.path for results in earlier.results.values() for one in results if one.is_recreated}
        offered = {path for path in found if any(one.is_recreated for one in self.compared.results.get(path, ()))}
        if paths := sorted(found - offered - self._recreated):
            self._recreated.update(paths)
            text = f"Deleted and created again: {join_names(paths, 100)}. {trace.last.title} has the lost values."
            fix = Fix(
                f"To restore them, set vault_secrets_snapshot={trace.last.request.text}. To keep the new ones, set "
                "vault_secrets_since to a time after the first backup that has them."
            )
            self.remarks.append(OpenPoint(text, fix))

    def _may_hide_loss(self, path: str) -> bool:
        results = (one for one in self.compared.results.get(path, ()) if one.kind == KV2 and not one.is_deleted)
        return any(one.hides_versions or one.status == SAME for one in results)

    def _find_last_possible_loss(self, path: str) -> float:
        """Return a Unix time. A secret with all its versions can have lost a value only before its last write."""
        results = self.compared.results.get(path, ())
        if is_wildcard(path) or any(one.hides_versions for one in results):
            return math.inf
        return max(one.changed for one in results) + _CLOCK_SECONDS

    def _search_files(self, selection: Selection, until: float) -> tuple[Search, list[Trace]]:
        job = self._job
        with workspace(job.node.directory) as work, ExitStack() as stack:

            @cache
            def open_newest() -> Newest:
                storage = stack.enter_context(closing(Storage(download(job.stores, self._snapshot.request, work).path)))
                return Newest(storage, self._mounts, self._root_key, in_namespace=bool(job.node.namespace))

            def read(request: Request, check: Check) -> set[Clue]:
                job.report(f"Searching for vanished names in the state {request.text}.")
                make_directory(work / "earlier")
                try:
                    earlier = download(job.stores, request, work / "earlier")
                    refuse_forged(earlier)
                    check(earlier)
                    clues = open_newest().find_vanished(earlier.path, selection)
                finally:
                    remove_directory(work / "earlier")
                return {clue for clue in clues if clue.part or self.compared.lacks(clue.path)}

            search = Search(job, self._snapshot, selection.since, read)
            reads = min(max(MAX_BYTES // self._snapshot.copy.entry.size, MIN_READS), MAX_FILES)
            traces = [trace for trace in search.run([Clue("")], reads) if trace.last.time <= until]
            # A restored secret looks as if it was created again, and must not take the place of a lost one.
            traces.sort(key=lambda trace: all(clue.part == str(RECREATED) for clue in trace.clues))
            return search, [*map(search.narrow, traces[:MAX_STATES]), *traces[MAX_STATES:]]

    def _has_vanished(self, one: Difference) -> bool:
        """An earlier state must not roll back an object, nor fail each run for one that cannot return."""
        can_return = bool(one.action) or one.kind in (KV1, KV2)
        return (can_return and one.status in (MISSING, UNREADABLE)) or Selection(self._lost).matches(one.path)

    def _select(self, paths: Sequence[str]) -> Selection:
        wish = self._wish
        old, live = split_paths(wish.old_secrets), split_paths(wish.live_secrets)
        return Selection(paths, wish.since, only_missing=wish.only_missing, old_secrets=old, live_secrets=live)

    def _compare_earlier(self, trace: Trace, paths: Sequence[str]) -> Compared:
        selection, is_allowed = self._select(paths), self._wish.allow_other_cluster
        return compare_state(
            self._job, trace.last.request, selection, allow_other_cluster=is_allowed, refine=_recognize_restored
        )

    def _describe(self, trace: Trace, paths: Sequence[str]) -> None:
        start = format_utc(trace.last.time)
        period = f"between {start} and {format_utc(trace.gone.time)}" if trace.gone else f"after {start}"
        if paths:
            source = f"The restore uses {trace.last.title}, which lacks any later change."
            self.remarks.append(Note(f"{join_names(paths, 10)} vanished {period}. {source}"))

    def _observe(self, snapshot: FetchResult, sides: Sides) -> None:
        self._snapshot = snapshot
        names = [text for text in list_ambiguous(self._wish.paths) if _is_one_name(sides, text)]
        self._paths = split_paths(self._wish.paths, names)
        is_searched = snapshot.request.kind is Kind.LATEST
        paths = [path for path in self._paths if is_searched or (len(self._paths) > 1 and not is_wildcard(path))]
        self._lost = [path for path in paths if find_object(sides, path) is None]
        if is_searched:
            self._mounts = sides.snapshot.read_mounts()
            # Without the key, the search only needs more nodes.
            with suppress(CustodesError):
                self._root_key = sides.snapshot.read_root_key() if isinstance(sides.snapshot, OpenStorage) else b""

    def _ask_node(self, wanted: Sequence[Clue], request: Request, check: Check) -> set[Clue]:
        """Return those of the paths that a state has."""
        self._job.report(f"Searching for {', '.join(clue.path for clue in wanted)} in the state {request.text}.")
        with self._job.open_sides(request, check) as sides:
            results = {clue: result for clue in wanted if (result := find_object(sides, clue.path))}
        for result in results.values():
            if result.status == UNREADABLE:
                raise SecretsError(f"Cannot read {result.path}: {result.detail}")
        return set(results)


def _recognize_restored(sides: Sides, one: Difference) -> Difference:
    """A restore also creates a secret again, but that version or the current one has the old value."""
    if one.is_recreated and one.source and one.target and one.snapshot_version:
        name = one.path.removeprefix(one.target.path)
        with suppress(*ITEM_ERRORS):
            value = Secret(sides.snapshot, one.source, name).read(one.snapshot_version)
            live, numbers = Secret(sides.live, one.target, name), (one.snapshot_version, one.live_version or 0)
            return one._replace(is_recreated=not any(live.has(number, value) for number in numbers))
    return one


def _compare_path(sides: Sides, path: str) -> Iterator[Difference]:
    return Plan(sides.snapshot, sides.live, Selection([path]), sides.no_keys).compare()


def _is_one_name(sides: Sides, text: str) -> bool:
    return any("," in one.path and one.status != UNREADABLE for one in _compare_path(sides, text))


def find_object(sides: Sides, path: str) -> Optional[Difference]:
    """Return the first result for a path that is not a secret which is deleted on both sides. Raises VaultError."""
    selection = Selection([path])
    # A comparison also has the configuration and the aliases that an object would need.
    results = (one for one in _compare_path(sides, path) if not one.is_described or selection.matches(one.path))
    return next((one for one in results if not one.is_deleted), None)
