# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ship the log of this node to one store. All times are seconds since 1970."""

from __future__ import annotations

import hashlib
import threading
import time
from collections.abc import Callable, Container, Sequence
from typing import NamedTuple

from ...base.times import CLOCK_TOLERANCE, format_time
from .archive import Archive
from .chain import Chain, Member, Proof
from .entries import RESTORE, Commands, Entry, UnknownOperationError
from .files import GapError, NodeLog

SEGMENT_BYTES = 2 * 2**20
IDLE_SECONDS = 300
CLOCK_STEP_SECONDS = 30
"""A chain whose time is ahead of the clock for this long ends, because the times in a chain cannot decrease."""


class Leadership(NamedTuple):
    """The last sighting of this node as the leader.

    Attributes:
        is_confirmed: whether the files had the applied index of the running server. Only then do unchanged files show
            that nothing was written until `seen_at`.
        owner: see `name_owner`.
        site: "" if there is only one.
    """

    seen_at: float
    is_confirmed: bool
    owner: str
    site: str = ""


class OwnSnapshot(NamedTuple):
    """A valid snapshot that this node had stored by the time `stored_by`, with the labels of its stores."""

    member: Member
    term: int
    stored_by: float
    labels: Container[str]


class Shipper:
    """The writer of one archive. Only one thread calls `ship`. Others can read the attributes and leave requests.

    Attributes:
        is_waiting: whether a new snapshot is needed to begin a chain.
        complete_until: the store has every write up to this time. 0 means unknown.
        distrust: the reason why the trust has ended, or "". It passes to the next chain.
        wake: set if the next call of `ship` should not wait for its turn.
    """

    def __init__(
        self, archive: Archive, open_log: Callable[[], NodeLog], rpo: float, report: Callable[[str], None]
    ) -> None:
        self.archive = archive
        self.label = archive.segments.store.label
        self.chain: Chain | None = None
        self.is_waiting = False
        self.complete_until = 0.0
        self.distrust = ""
        self.wake = threading.Event()
        self._open_log, self._rpo, self._report = open_log, rpo, report
        self._commands = Commands()
        self._follows_since = 0.0
        self._named: Member | None = None
        self._known: Member | None = None
        self._owner = ""
        self._ahead_since: float | None = None
        self._proof: tuple[Chain, Proof] | None = None
        self._renewal = ""
        self._unstored_distrust = ""

    def record_proof(self, chain: Chain, proof: Proof) -> None:
        self._proof = chain, proof
        self.wake.set()

    def end_trust(self, reason: str) -> None:
        if not self.distrust:
            self._report(f"The archive in {self.label} is no longer trusted. {reason}")
            self.distrust = self._unstored_distrust = reason
            self.wake.set()

    def renew(self, reason: str) -> None:
        """Ask for a new chain that is trusted."""
        self._renewal = reason
        self.wake.set()

    def release(self) -> None:
        """Forget the chain, because another node may extend or replace it."""
        self.chain, self.is_waiting = None, False

    def ship(self, leadership: Leadership, snapshot: OwnSnapshot | None) -> None:
        """Store the applied entries and the requested notes. After a CustodesError, the call can be repeated."""
        if snapshot and self.label not in snapshot.labels:
            snapshot = None
        if not self.is_waiting:
            self._known = snapshot.member if snapshot else None
        if self._renewal:
            self._leave(self._renewal)
            self.distrust = self._unstored_distrust = self._renewal = ""
        if not self.chain and not self.is_waiting:
            self._resume(leadership)
        if snapshot and self.is_waiting and snapshot.member != self._known:
            self._begin(snapshot, leadership)
        if not (chain := self.chain):
            return
        term = chain.term
        try:
            self._extend(chain, leadership)
            self._check_clock(chain)
        except GapError as error:
            # A snapshot is of no use while the store is down, and this request then fails.
            self.archive.segments.list_notes()
            self._leave(str(error))
        except UnknownOperationError as error:
            self.end_trust(str(error))
        self._write_notes(chain, leadership, snapshot)
        if self.chain is chain and chain.term != term:
            # Another node may have led in between, and may have ended the trust or begun a chain.
            self._resume(leadership)

    def _leave(self, reason: str) -> None:
        self._report(f"The archive in {self.label} needs a new snapshot to begin a chain. {reason}")
        self.chain, self.is_waiting = None, True

    def _resume(self, leadership: Leadership) -> None:
        self.chain = None
        if head := self.archive.read_head(leadership.owner):
            self.distrust = head.distrust or head.details.get("distrust") or self._unstored_distrust
            if head.name in self.archive.segments.former_chains:
                self._leave("The last chain has a log_key that was replaced.")
            else:
                self._follow(head, leadership)
        else:
            self._leave(f"The store has no chain of the cluster {leadership.owner}.")

    def _begin(self, snapshot: OwnSnapshot, leadership: Leadership) -> None:
        if entry := self._find_last_entry(snapshot):
            details = {
                "last_entry": _fingerprint(entry),
                "site": leadership.site,
                "distrust": self.distrust,
                "began_at": leadership.seen_at,
                "earlier_until": self._read_earlier_end(leadership),
            }
            self._follow(self.archive.begin(snapshot.member, snapshot.term, self._rpo, details), leadership)
            self._named = self._known = snapshot.member
            self._report(f"Began a chain in {self.label} with {snapshot.member.name}.")

    def _read_earlier_end(self, leadership: Leadership) -> float | None:
        """Return the last time in this cluster's chains. If one of them passes it later, another cluster writes it."""
        head = self.archive.read_head(leadership.owner)
        if head is None or head.details.get("site") != leadership.site:
            return None
        return max(head.complete_until, head.details.get("earlier_until") or 0)

    def _follow(self, chain: Chain, leadership: Leadership) -> None:
        chain.rpo = self._rpo
        self._commands = Commands()
        self._follows_since = leadership.seen_at
        self.complete_until = chain.complete_until
        self._owner, self._ahead_since = leadership.owner, None
        self.chain, self.is_waiting = chain, False

    def _extend(self, chain: Chain, leadership: Leadership) -> None:
        """Raise GapError if the log of this node does not continue the chain."""
        if chain.details.get("site") != leadership.site:
            raise GapError("The last chain is from another site.")
        if self._owner != leadership.owner:
            raise GapError(f"The last chain is from the cluster {self._owner}.")
        confirmed_at = leadership.seen_at if leadership.is_confirmed else 0
        log = self._open_log()
        applied = log.read_applied_index()
        while True:
            entries = log.read(chain.index, SEGMENT_BYTES)
            last = _read_entry(log, chain.index)
            if not last or _fingerprint(last) != chain.details.get("last_entry"):
                raise GapError(f"The log of this node does not have the entry {chain.index} that ends the last chain.")
            if not entries:
                break
            entries = self._cut_at_restore(entries)
            if not entries:
                raise GapError("A snapshot was restored.")
            if entries[-1].index >= applied:
                self._append(chain, entries, max(confirmed_at, entries[-1].appended_at))
                return
            self._append(chain, entries, entries[-1].appended_at)
        if confirmed_at - chain.complete_until >= IDLE_SECONDS:
            chain.append([], confirmed_at)
        self.complete_until = confirmed_at or self.complete_until

    def _check_clock(self, chain: Chain) -> None:
        """Raise GapError if the chain stays ahead. A snapshot during a short step back would get a wrong name."""
        if chain.complete_until <= time.time() + CLOCK_TOLERANCE:
            self._ahead_since = None
            return
        self._ahead_since = self._ahead_since or time.monotonic()
        if time.monotonic() - self._ahead_since >= CLOCK_STEP_SECONDS:
            raise GapError(f"The last chain is dated {format_time(chain.complete_until)}, after the time of this host.")

    def _cut_at_restore(self, entries: list[Entry]) -> list[Entry]:
        for count, entry in enumerate(entries):
            try:
                if any(operation.kind == RESTORE for operation in self._commands.read(entry)):
                    return entries[:count]
            except UnknownOperationError as error:
                self.end_trust(str(error))
        return entries

    def _append(self, chain: Chain, entries: Sequence[Entry], complete_until: float) -> None:
        previous = chain.details
        chain.details = {**previous, "last_entry": _fingerprint(entries[-1])}
        try:
            chain.append(entries, complete_until)
        except BaseException:
            chain.details = previous
            raise
        self.complete_until = complete_until

    def _write_notes(self, chain: Chain, leadership: Leadership, snapshot: OwnSnapshot | None) -> None:
        if self.distrust and not chain.distrust:
            chain.end_trust(self.distrust, leadership.seen_at)
            self._unstored_distrust = ""
        if self._proof:
            proven_chain, proof = self._proof
            if proven_chain.name == chain.name and not self.distrust:
                chain.record_proof(proof)
            self._proof = None
        if self.chain and snapshot and snapshot.member != self._named and self._belongs_to(chain, snapshot):
            chain.name_snapshot(snapshot.member)
            self._named = snapshot.member

    def _belongs_to(self, chain: Chain, snapshot: OwnSnapshot) -> bool:
        if not chain.snapshot_index <= snapshot.member.raft_index <= chain.index:
            return False
        # A busy node may already have dropped the entry of a large snapshot.
        was_witnessed = self._follows_since < snapshot.member.taken_at and snapshot.term == chain.term
        return was_witnessed or self._find_last_entry(snapshot) is not None

    def _find_last_entry(self, snapshot: OwnSnapshot) -> Entry | None:
        """Return the entry at a snapshot's index. A history that began later can repeat its index and its term."""
        entry = _read_entry(self._open_log(), snapshot.member.raft_index)
        return entry if entry and entry.term == snapshot.term and entry.appended_at <= snapshot.stored_by else None


def _read_entry(log: NodeLog, index: int) -> Entry | None:
    try:
        return next(iter(log.read(index - 1, 1)), None)
    except GapError:
        return None


def _fingerprint(entry: Entry) -> str:
    head = f"{entry.index} {entry.term} {entry.kind} {entry.appended_at:.6f} {len(entry.data)} "
    return hashlib.sha256(head.encode() + entry.data + entry.extensions).hexdigest()
