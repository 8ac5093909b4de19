# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find out which clusters write to a store, from a sample of its snapshots. `lineage` compares them.

A recovery refuses to choose while another cluster counts as a rival. A copy that began later stops counting two days
after its last snapshot. An unrelated cluster counts only if it has one of the closest snapshots.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import timedelta
from typing import NamedTuple

from ...base.errors import FileError, SnapshotCorruptError
from ...base.text import escape_line
from ..snapshot.keys import Keys
from ..snapshot.manifest import Manifest
from ..snapshot.names import cluster_in_name
from .copies import MAX_COMPARED, MAX_UNREADABLE_MANIFESTS, Copy, isolate_store, may_affect_one_item, order
from .lineage import Identity, Line, Relation, identify, relate

RECENT = timedelta(days=2)
"""A job that has stored a snapshot in this time before the chosen one still runs, even if it runs only nightly."""

ADVICE = "Give each cluster its own prefix or directory, and move its snapshots there."
_SUCCESSOR_ADVICE = "If one cluster has replaced the other, run its backup once with --accept-flagged instead."


class Seen(NamedTuple):
    """A snapshot and its source. Without a stored manifest, `manifest` has only the passport."""

    copy: Copy
    manifest: Manifest
    identity: Identity

    @classmethod
    def of(cls, copy: Copy, manifest: Manifest) -> Seen:
        entry = copy.entry
        identity = replace(identify(manifest), snapshot=entry.name, taken_at=entry.taken_at, job=_get_job(copy))
        return cls(copy, manifest, identity)


def is_same_line(one: Manifest, other: Manifest) -> bool:
    """Return whether two snapshots are of one cluster or of its successor, as far as their manifests show."""
    theirs = identify(other)
    return Line(identify(one), [theirs]).relate(theirs).is_one_line


def read_sample(copies: Sequence[Copy], depth: int) -> list[Seen]:
    """Return the first `depth` copies, the ends of each job, and the snapshots that those name as ``copies``.

    One job may run far more often than another. The argument and the result are sorted newest first.
    """
    jobs = _group_by_job(copies)
    wanted = [*copies[:depth], *(job[0] for job in jobs), *(job[-1] for job in jobs)]
    sample = _read(wanted)
    names = {name for one in sample for name in one.identity.copies}
    named = [copy for copy in copies if copy.entry.name in names and copy not in wanted]
    sample += _read(named[:MAX_COMPARED])
    return sorted(sample, key=lambda one: order(one.copy), reverse=True)


def _group_by_job(copies: Sequence[Copy]) -> list[list[Copy]]:
    jobs: dict[str, list[Copy]] = {}
    for copy in copies:
        jobs.setdefault(_get_job(copy), []).append(copy)
    return list(jobs.values())[:MAX_COMPARED]


def _get_job(copy: Copy) -> str:
    """The names of one job differ only in a time, which begins with at least four digits."""
    name = copy.entry.name
    cluster = cluster_in_name(name)
    return f"{cluster}-snap" if cluster else re.sub(r"[0-9]{4}[0-9TZ._:/+-]*", "", name)


def _read(copies: Sequence[Copy]) -> list[Seen]:
    """Leave out the unreadable copies, which a recovery could not use either."""
    sample = []
    failures: Counter[str] = Counter()
    for copy in dict.fromkeys(copies):
        if failures[copy.store.label] >= MAX_UNREADABLE_MANIFESTS:
            continue
        try:
            manifest = copy.manifest() if copy.entry.has_manifest else Manifest(passport=read_keys(copy).passport)
        except FileError as error:
            failures[copy.store.label] += not may_affect_one_item(error)
        except SnapshotCorruptError:
            continue
        else:
            sample += [Seen.of(copy, manifest)] if manifest else []
    return sample


class Neighbors:
    """The snapshots from which ``latest`` has chosen one.

    Args:
        copies: the snapshots that could have been chosen in its place, newest first.
        rejected: newer snapshots that could not. They still show when their cluster ran.
    """

    def __init__(self, chosen: Seen, copies: Sequence[Copy], candidates: int, rejected: Sequence[Copy] = ()) -> None:
        self._chosen = chosen
        self._since = chosen.copy.entry.taken_at - RECENT
        others = [copy for copy in copies if copy.entry.name != chosen.copy.entry.name]
        recent = [copy for copy in others if copy.entry.taken_at > self._since]
        self._closest = [*others[: candidates - 1], *(job[0] for job in _group_by_job(recent))]
        self._with_manifest = [copy for copy in (chosen.copy, *others) if copy.entry.has_manifest]
        self._sample = self._read_sample()
        self.line = Line(chosen.identity, [one.identity for one in (*self._sample, *read_sample(rejected, 1))])

    def _read_sample(self) -> list[Seen]:
        # Each of these costs the start of a download.
        foreign = [copy for copy in self._closest if not copy.entry.has_manifest]
        sample = [*read_sample(self._with_manifest, MAX_COMPARED), *_read(foreign)]
        if foreign or not self._chosen.identity.cluster_id:
            return [add_passport(one) if one.copy in self._closest else one for one in sample]
        return sample

    def find_rival(self, seal_type: str | None = None) -> Seen | None:
        """Return a snapshot of another cluster that the operator may mean. A seal type excludes all other types."""
        usable = [one for one in self._sample if not one.manifest.get("flagged") or self._was_first(one)]
        rivals = (one for one in usable if self._is_rival(one))
        return next((one for one in rivals if seal_type in (None, one.manifest.get("seal_type"))), None)

    def _was_first(self, other: Seen) -> bool:
        """A store that was set up after a mass deletion has only flagged snapshots of its own cluster."""
        own = [one for one in (self._chosen, *self._sample) if self.line.relate(one.identity).is_one_line]
        return all(other.identity.began_at < one.identity.began_at for one in own)

    def _is_rival(self, other: Seen) -> bool:
        relation = self.line.relate(other.identity)
        if relation is Relation.OTHER:
            return other.copy in self._closest
        if relation is not Relation.COPY:
            return False
        # The original stays a rival after it has stopped, because that is when a recovery needs it.
        still_runs = self.line.list_snapshots_of(other.identity)[-1].taken_at > self._since
        return still_runs or not self.line.began_before(other.identity)

    def describe_possible_copy(self) -> str:
        """Return why the chosen snapshot may be from a copy, or "".

        Until the original stores its next snapshot, a copy with the same name or the same nodes looks like a successor.
        """
        line = [one for one in self._sample if self.line.relate(one.identity).is_one_line]
        for newer, older in zip([self._chosen, *line], line):
            if before := self._find_unconfirmed_change(newer, older):
                return f"{_describe(self._chosen)} may be from a copy of the cluster of {_describe(before)}."
        return ""

    def _find_unconfirmed_change(self, newer: Seen, older: Seen) -> Seen | None:
        """Return the last snapshot before a sudden change of the name or of all nodes, between these two.

        Nodes that were replaced one by one leave snapshots in between, each of which shares a node with the next one.
        """
        new, old = newer.identity, older.identity
        # Only the nodes of production have the note of a recovery.
        was_replaced = old.taken_at.timestamp() < max(new.restored_at, self._chosen.identity.restored_at)
        if relate(new, old) is not Relation.CHANGED or was_replaced or old.name in new.former_names:
            return None
        between = [copy for copy in self._with_manifest if old.taken_at < copy.entry.taken_at < new.taken_at]
        for middle in _read(between[len(between) // 2 :][:1]):
            if self.line.relate(middle.identity).is_one_line:
                return self._find_unconfirmed_change(newer, middle) or self._find_unconfirmed_change(middle, older)
        # New nodes and a restart both need an election. Without a higher term, a restore has created the cluster.
        was_restored = 0 < (newer.manifest.get("term") or 0) <= (older.manifest.get("term") or 0)
        return older if was_restored or old.taken_at > self._since else None


def describe_rivals(one: Seen, other: Seen) -> str:
    """Return the sentence that names the snapshots of two clusters."""
    return f"{_describe(one)} and {_describe(other)} are from different clusters."


def advise(one: Identity, other: Identity) -> str:
    """Return the remedy for two clusters in one store."""
    may_be_successor = relate(one, other) is Relation.COPY and one.name and other.name
    return f"{ADVICE} {_SUCCESSOR_ADVICE}" if may_be_successor else ADVICE


def _describe(seen: Seen) -> str:
    location = f"{seen.copy.entry.name} in {seen.copy.store.label}"
    nodes = escape_line(", ".join(sorted(seen.identity.nodes)[:3]))
    return f"{location} (nodes: {nodes})" if nodes else location


def add_passport(seen: Seen) -> Seen:
    """Read the mark of the cluster from the snapshot, if an old manifest lacks it."""
    if not seen.identity.mark:
        with suppress(FileError, SnapshotCorruptError):
            return Seen.of(seen.copy, {**seen.manifest, "passport": read_keys(seen.copy).passport})
    return seen


def read_keys(copy: Copy) -> Keys:
    """Download only the start of a snapshot. Raises SnapshotCorruptError and FileError."""
    with isolate_store(copy.store), copy.store.reader(copy.entry.name) as chunks:
        return Keys.read(chunks)
