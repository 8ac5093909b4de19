# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Say what a store can give back. The listing, the assessment, the recovery and both retentions ask here. This is pure.

A *chain* is an unbroken part of one cluster's Raft log, and its *bases* are the snapshots that it continues. A restore
or a gap ends a chain, so a later chain can be another branch of the history. The number of a chain orders the chains,
and the Raft index orders everything within one. A time, in seconds since 1970, only labels a place in that order.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Iterator, Sequence
from enum import Enum, auto
from itertools import groupby
from typing import NamedTuple

from ...base.times import CLOCK_TOLERANCE
from ...vault_api.products import parse_version

MAX_BACKUP_DELAY = 600
"""For a time this close after the date of a snapshot, the log of an earlier one decides what came first."""

_DAY = 86400
_MAX_EARLIER = 3


class Snapshot(NamedTuple):
    """A stored snapshot. Its moment is that of its last entry, which only the log before it can date.

    Attributes:
        taken_at: the second of its request. Release 1.2 recorded the start of the backup, which can be far earlier.
        has_same_nodes: whether it is from the very cluster of the chosen snapshot, and not only from its line.
    """

    name: str
    sha256: str
    raft_index: int
    taken_at: float
    is_flagged: bool = False
    has_same_nodes: bool = True

    def is_certainly_before(self, time: float) -> bool:
        """Return whether it has no write after a time, even if its backup was delayed."""
        return self.taken_at + MAX_BACKUP_DELAY <= time


class Base(NamedTuple):
    """A snapshot as a chain names it. `mark` is the start of its SHA-256."""

    raft_index: int
    time: float
    mark: str


class Chain(NamedTuple):
    """A chain. `began_at` is also its number, and its bases are sorted.

    Attributes:
        ended_at: the time of its last segment, or 0 if it is unknown.
        earlier_until: the last time that the owner's chains had when this one began, or infinity if it is unknown.
    """

    began_at: int
    name: str
    owner: str | None
    bases: Sequence[Base]
    ended_at: float = 0
    earlier_until: float = math.inf

    def ran_beside(self, later: Chain) -> bool:
        """Return whether this chain grew after a later one had begun, which takes two clusters with one name."""
        has_grown = self.ended_at > max(later.earlier_until, later.began_at) + CLOCK_TOLERANCE
        return has_grown and self.owner == later.owner and self.name < later.name


class Span(NamedTuple):
    """Archived entries: those after the index `first`, up to `last`, with the time until which they are complete."""

    first: int
    last: int
    time: float


class Period(NamedTuple):
    """A time in which no segment is missing. Only a replay finds damaged content."""

    start: float
    end: float
    chain: Chain
    bases: Sequence[Base]


class Role(Enum):
    """How the snapshot at which a replay starts relates to the one that was chosen by its time."""

    EARLIER = auto()
    CHOSEN = auto()
    SUCCESSOR = auto()


class Start(NamedTuple):
    """A snapshot at which a replay can start."""

    snapshot: Snapshot
    chain: Chain
    role: Role


class Reach(NamedTuple):
    """The last index that a replay gives, and the time until which that state has every write."""

    raft_index: int
    time: float


class KeyChange(NamedTuple):
    """A write to an entry with a key or a seal, and the reach of a replay that stops before it. b"" deletes it."""

    before: Reach
    name: bytes
    value: bytes


IsStored = Callable[[Base], bool]
"""Returns whether the snapshot still exists. That can cost a request."""


class Timeline:
    """The chains of one store, as they are at the time `now`. For ``latest``, `until` is infinite."""

    def __init__(self, chains: Iterable[Chain], now: float) -> None:
        self.chains = sorted(chains)
        self._now = now

    def find_chain(self, snapshot: Snapshot) -> Chain | None:
        """Return the newest chain that continues a snapshot."""
        for chain in reversed(self.chains):
            if any(snapshot.sha256.startswith(base.mark) for base in chain.bases):
                return chain
        return None

    def list_later(self, chain: Chain) -> list[Chain]:
        """Return the chains that the same cluster has begun since."""
        later = [one for one in self.chains if one.name > chain.name and one.owner == chain.owner]
        return [one for one in later if not chain.ran_beside(one)]

    def find_rival(self, snapshot: Snapshot, restored_at: float) -> Chain | None:
        """Return an earlier chain that ran beside that of a snapshot, unless a recovery has replaced its cluster."""
        own = self.find_chain(snapshot)
        rivals = [one for one in self.chains if own and one.ran_beside(own) and one.began_at >= restored_at]
        return max(rivals, key=lambda chain: chain.ended_at, default=None)

    def find_end(self, chain: Chain) -> float:
        """Return the time by which a later chain had replaced this one, or infinity."""
        # A copy with the same name begins its chains while this one still gets snapshots.
        alive_at = max((base.time for base in chain.bases if base.time <= self._now), default=0)
        for later in self.list_later(chain):
            has_date = all(later.began_at <= base.time + CLOCK_TOLERANCE for base in later.bases)
            if has_date and later.began_at >= alive_at:
                return later.began_at
        return math.inf

    def find_horizon(self, chain: Chain) -> float:
        """Return the latest time that a chain can truly have reached. A later label is from a wrong clock."""
        return min(self._now, self.find_end(chain)) + CLOCK_TOLERANCE

    def needs_earlier(self, chosen: Snapshot, until: float) -> bool:
        """Return whether the log of an earlier snapshot can give a better result than that of the chosen one."""
        return self.find_chain(chosen) is None or not chosen.is_certainly_before(until)

    def list_starts(self, chosen: Snapshot, others: Sequence[Snapshot], until: float) -> list[Start]:
        """Return the starts that may give more than the chosen snapshot. `others` are of its line, newest first."""
        own = self.find_chain(chosen)
        needs_earlier = self.needs_earlier(chosen, until)
        earlier, successors = [], []
        for snapshot in others:
            chain = self.find_chain(snapshot)
            if chain is None or snapshot.taken_at > until:
                continue
            is_later_chain = own is not None and chain in self.list_later(own)
            is_ancestor = snapshot.taken_at < chosen.taken_at and snapshot.raft_index <= chosen.raft_index
            if self._succeeds(snapshot, chosen, until, is_later_chain=is_later_chain):
                successors.append(Start(snapshot, chain, Role.SUCCESSOR))
            elif needs_earlier and is_ancestor and not snapshot.is_flagged:
                earlier.append(Start(snapshot, chain, Role.EARLIER))
        successors.sort(key=lambda start: (start.chain.name, start.snapshot.raft_index))
        starts = [Start(chosen, own, Role.CHOSEN)] if own else []
        return earlier[:_MAX_EARLIER] + starts + successors[-1:]

    def _succeeds(self, snapshot: Snapshot, chosen: Snapshot, until: float, *, is_later_chain: bool) -> bool:
        wants_latest = until == math.inf
        if snapshot.is_flagged:
            # A lower index shows a newer branch. After a loss of keys, only a request by time follows the log.
            is_wanted = not wants_latest or snapshot.raft_index < chosen.raft_index
            return is_wanted and snapshot.taken_at > chosen.taken_at
        # Its date is older, so one of the two is from a wrong clock.
        is_newer = snapshot.raft_index > chosen.raft_index or chosen.taken_at > self._now
        return wants_latest and is_later_chain and is_newer and snapshot.has_same_nodes

    def list_periods(self, chain: Chain, spans: Iterable[Span], is_stored: IsStored) -> Iterator[Period]:
        """Yield the periods of a chain whose trusted segments have these spans."""
        horizon = self.find_horizon(chain)
        for run in _join(span if span.time <= horizon else span._replace(time=0) for span in spans):
            bases = [base for base in chain.bases if run.first <= base.raft_index <= run.last and base.time <= run.time]
            while bases and not is_stored(bases[0]):
                del bases[0]
            if bases:
                yield Period(bases[0].time, run.time, chain, bases)

    def list_needed(self, chain: Chain, since: float, is_stored: IsStored) -> list[Base]:
        """Return the bases that keep every second of a chain recoverable, from `since` on, oldest first.

        The first base of each day stays too. It later replaces the oldest one, whose log could otherwise never go.
        """
        if self.find_end(chain) < since:
            return []
        old = [base for base in reversed(chain.bases) if base.time <= since]
        recent = [base for base in chain.bases if base.time > since]
        days = [list(bases) for _day, bases in groupby(recent, lambda base: base.time // _DAY)]
        firsts = [next(filter(is_stored, bases), None) for bases in (old, *days)]
        return sorted(base for base in firsts if base)

    def find_cut(self, chain: Chain, since: float, is_stored: IsStored) -> Base | None:
        """Return the base before which no recovery to `since` or later needs the log, or None."""
        newest_old = [base for base in chain.bases if base.time <= since][-1:]
        return min(newest_old + self.list_needed(chain, since, is_stored)) if newest_old else None


def _join(spans: Iterable[Span]) -> list[Span]:
    runs: list[Span] = []
    for span in sorted(spans):
        if not runs or span.first > runs[-1].last:
            runs.append(span)
        elif span.last >= runs[-1].last:
            runs[-1] = Span(runs[-1].first, span.last, max(span.time, runs[-1].time))
    return runs


def is_enough(start: Start, reach: Reach, chosen: Snapshot, until: float) -> bool:
    """Return whether a replay may replace the chosen snapshot. The log of an abandoned branch does not pass it."""
    if start.role is not Role.EARLIER or reach.time >= until:
        return True
    return reach.raft_index >= chosen.raft_index and reach.time >= chosen.taken_at


def rank_replays(replays: Sequence[tuple[Start, Reach]], until: float) -> list[int]:
    """Return the positions of the usable replays of all stores, the best one first."""
    # A log that is complete until the requested time shows its index. A snapshot with a higher one has later writes.
    exact = [reach.raft_index for start, reach in replays if reach.time >= until and start.role is Role.EARLIER]
    limit = min(exact, default=math.inf)

    def rank(number: int) -> tuple[bool, bool, Reach, float]:
        start, reach = replays[number]
        # A snapshot can have a few entries beyond its index, so one that is very close to the time comes second.
        is_clear = reach.time >= until >= start.snapshot.taken_at + CLOCK_TOLERANCE
        return start.role is Role.SUCCESSOR, is_clear, reach, start.snapshot.taken_at

    usable = [number for number, (start, _reach) in enumerate(replays) if start.snapshot.raft_index <= limit]
    return sorted(usable, key=rank, reverse=True)


def find_unreached(flagged: Iterable[Snapshot], reach: Reach, until: float, *, has_log: bool) -> Snapshot | None:
    """Return the newest flagged snapshot before `until` that may be on another branch than a result, or None."""
    between = [snapshot for snapshot in flagged if reach.time < snapshot.taken_at <= until]
    # Without a log that ends before it, only a lower index tells a restore from a loss of keys.
    branches = [snapshot for snapshot in between if has_log or snapshot.raft_index < reach.raft_index]
    return max(branches, key=lambda snapshot: snapshot.taken_at, default=None)


def limit_by_keys(reach: Reach, changes: Sequence[KeyChange], opens: Callable[[Sequence[KeyChange]], bool]) -> Reach:
    """Return the reach for an operator whose keys open the start. `opens` judges the state after some changes."""
    for count, change in enumerate(changes, 1):
        if not opens(changes[:count]):
            return change.before
    return reach


def find_upgrade(versions_before: Iterable[str], versions_after: Iterable[str]) -> str | None:
    """Return the version that the state after a replay needs, if the cluster has first run it within the log."""
    return max(set(versions_after) - set(versions_before), key=parse_version, default=None)
