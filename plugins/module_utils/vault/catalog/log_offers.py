# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the archived logs that the timeline offers for a chosen snapshot, and find out how far each one reaches."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import NamedTuple

from ...base.errors import FileError, MixedClustersError
from ...base.text import escape_line
from ...base.times import format_time
from ..raft_log.archive import Archive, open_archive
from ..raft_log.entries import DELETE, PUT, UnknownOperationError
from ..raft_log.reading import Reading
from ..raft_log.segments import ArchiveError
from ..snapshot.keys import Keys
from ..snapshot.manifest import Manifest
from ..snapshot.passport import KEY_ENTRIES
from ..stores.base import Store
from . import timeline
from .choice import Reason, State
from .clusters import is_same_line
from .copies import Copy, isolate_store
from .fetch import FetchResult
from .lineage import Relation, identify, relate
from .log_chains import StoredChains
from .search import describe_later_writes
from .timeline import KeyChange, Reach, Role, Snapshot, Start

_MAX_NEIGHBORS = 10


class Offer(NamedTuple):
    """A snapshot with its log, which was read once."""

    base: Copy
    start: Start
    archive: Archive
    reading: Reading
    reach: Reach
    key_changes: list[KeyChange]

    @property
    def store(self) -> str:
        return self.archive.segments.store.label

    def limit(self, keys: Keys, opens: Callable[[Keys], bool]) -> Reach:
        """Return how far the states are ones that the operator opens. `keys` are those of the base."""

        def opens_after(changes: Sequence[KeyChange]) -> bool:
            return opens(keys.with_values({change.name: change.value for change in changes}))

        return timeline.limit_by_keys(self.reach, self.key_changes, opens_after)


@dataclass
class Findings:
    """The notes about the archived logs, and their states that cannot be used."""

    notes: list[str] = field(default_factory=list)
    obstacles: list[State] = field(default_factory=list)

    def reject(self, state: State, reason: Reason, detail: str, request: str = "", *, lead: str = "") -> None:
        """Add an obstacle, and a note that consists of `lead` and `detail`."""
        detail = escape_line(detail[:1500])
        self.obstacles.append(state.reject(reason, detail, request))
        advice = f"To include it, request the time {request}." if request else ""
        self.notes.append(" ".join(filter(None, [lead, detail, advice])))


def list_offers(
    found: FetchResult, stores: Sequence[Store], until: float, now: float, findings: Findings | None = None
) -> list[Offer]:
    """Return the offers, the best one first. The caller must refuse unauthenticated ones."""
    unreachable = {one["store"] for one in found.unreachable}
    findings = findings or Findings()
    offers = []
    for store in stores:
        archive = open_archive(store, accept_unauthenticated=True, after=found.manifest)
        # The key also authenticates the snapshots of a backup without a log.
        expects_log = archive.is_authenticated and (found.manifest or {}).get("archives_log") is not False
        if store.label in unreachable or not (expects_log or _has_notes(archive)):
            continue
        try:
            with isolate_store(store):
                own = list(_search(found, archive.with_hidden(), until, now))
        except FileError as error:
            lead = f"Skipped the archived log in {store.label}, which may have later writes."
            findings.reject(State(found.title, store.label, is_log=True), Reason.LOG_UNUSABLE, str(error), lead=lead)
            continue
        if not own and expects_log:
            findings.notes.append(f"No archived log in {store.label} continues {found.copy.entry.name}.")
        offers += own
    offers.sort(key=lambda offer: not offer.archive.is_authenticated)
    return [offers[number] for number in timeline.rank_replays([(one.start, one.reach) for one in offers], until)]


def check_rival_log(found: FetchResult) -> None:
    """Set `possible_copy` if only the log shows a copy. Raise MixedClustersError if the other has later writes."""
    archive, chosen, rival = open_archive(found.copy.store, after=found.manifest), describe_chosen(found), None
    if archive.is_authenticated:
        # The replay reports a log that cannot be read.
        with suppress(FileError), isolate_store(found.copy.store):
            chains = StoredChains(archive, archive.list_chains(), (), math.inf)
            rival = chains.timeline.find_rival(chosen, identify(found.manifest or {}).restored_at)
    if rival is None:
        return
    message = (
        f"Two clusters with one name have archived their logs in {found.copy.store.label} simultaneously. One wrote "
        f"from {format_time(rival.began_at)} to {format_time(rival.ended_at)}. {chosen.name} is from the other, which "
        "began later."
    )
    if rival.ended_at > chosen.taken_at:
        advice = "Request the right snapshot by name, or move the snapshots of the copy out of the store."
        raise found.refuse(MixedClustersError(f"Cannot choose a snapshot. {message} {advice}"))
    found.possible_copy = message


def _has_notes(archive: Archive) -> bool:
    """A store that should have no log costs one request, and may refuse it."""
    with suppress(FileError), isolate_store(archive.segments.store):
        return bool(archive.segments.list_notes())
    return False


def _search(found: FetchResult, archive: Archive, until: float, now: float) -> Iterator[Offer]:
    chosen = describe_chosen(found)
    chains = StoredChains(archive, archive.list_authentic_chains(), (), now)
    flagged = {one: copy for one, copy in list_flagged(found).items() if not _may_be_later(one, copy, found)}
    copies = {**flagged, **_read_line(found, _list_neighbors(found, chains, until))}
    # Only a replay finds a damaged base, so a snapshot that the log does not name yet needs several earlier ones.
    is_named = chains.timeline.find_chain(chosen) is not None
    has_earlier = False
    for start in chains.timeline.list_starts(chosen, list(copies), until):
        if has_earlier and start.role is Role.EARLIER:
            continue
        try:
            reading = archive.read_after(start.snapshot.sha256, until, chains.timeline.find_horizon(start.chain))
        except ArchiveError:
            if start.role is not Role.EARLIER:
                raise
            continue
        if reading is None:
            continue
        reach, key_changes = _measure(reading, start.snapshot.raft_index)
        if timeline.is_enough(start, reach, chosen, until):
            has_earlier = is_named and start.snapshot.is_certainly_before(until)
            yield Offer(copies.get(start.snapshot, found.copy), start, archive, reading, reach, key_changes)


def _may_be_later(snapshot: Snapshot, copy: Copy, found: FetchResult) -> bool:
    if snapshot.is_certainly_before(found.request.until):
        return False
    with suppress(FileError):
        return bool(describe_later_writes(copy, copy.manifest(), found.request))
    return True


def _list_neighbors(found: FetchResult, chains: StoredChains, until: float) -> list[Copy]:
    """Return the snapshots before the chosen one if they can matter, and the last snapshot of each later chain."""
    chosen = describe_chosen(found)
    own = chains.timeline.find_chain(chosen)
    others = [copy for copy in found.alternatives if copy.entry.name != chosen.name]
    later_times = {chain.bases[-1].time for chain in chains.timeline.list_later(own) if chain.bases} if own else set()
    later = [copy for copy in others if copy.entry.taken_at.timestamp() in later_times]
    return later + others[:_MAX_NEIGHBORS] if chains.timeline.needs_earlier(chosen, until) else later


def describe_chosen(found: FetchResult) -> Snapshot:
    """Return the chosen snapshot for the timeline."""
    snapshot = _describe(found.copy, found.manifest or {})
    if found.info is None:
        return snapshot
    return snapshot._replace(sha256=found.info.sha256, raft_index=found.info.index)


def list_flagged(found: FetchResult) -> dict[Snapshot, Copy]:
    """Return the snapshots of the same line that the choice has passed over because their backup flagged them."""
    return {
        snapshot: copy for snapshot, copy in _read_line(found, found.rejected_copies).items() if snapshot.is_flagged
    }


def _read_line(found: FetchResult, copies: Iterable[Copy]) -> dict[Snapshot, Copy]:
    own = found.manifest or Manifest()
    line: dict[Snapshot, Copy] = {}
    for copy in copies:
        manifest = Manifest()
        with suppress(FileError):
            manifest = copy.manifest() or manifest
        is_original = manifest.get("name") == copy.entry.name
        has_same_seal = found.seal_type in (None, manifest.get("seal_type"))
        if is_original and has_same_seal and is_same_line(own, manifest):
            has_same_nodes = relate(identify(own), identify(manifest)) is Relation.SAME
            line.setdefault(_describe(copy, manifest)._replace(has_same_nodes=has_same_nodes), copy)
    return line


def _describe(copy: Copy, manifest: Manifest) -> Snapshot:
    sha256, index = manifest.get("sha256") or "", manifest.get("index") or 0
    return Snapshot(copy.entry.name, sha256, index, copy.entry.taken_at.timestamp(), bool(manifest.get("flagged")))


def _measure(reading: Reading, index: int) -> tuple[Reach, list[KeyChange]]:
    changes = []
    for entry in reading:
        if b"core/" in entry.data:
            # The replay reports an entry that it does not know.
            with suppress(UnknownOperationError):
                for kind, name, value in entry.operations:
                    if kind in (PUT, DELETE) and name in KEY_ENTRIES:
                        changes.append(KeyChange(Reach(index, reading.complete_until), name, value))
        index = entry.index
    return Reach(index, reading.complete_until), changes
