# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The end of a chain: its status, and the writer that extends it. All times are seconds since 1970."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from .entries import Entry
from .segments import DISTRUST, ENTRIES, HOUR, MARK_LENGTH, PROOF, SNAPSHOT, ArchiveError, Position, Segment, Segments


class Member(NamedTuple):
    """A snapshot of a chain's history. `sha256` is that of the unencrypted file, as in its manifest."""

    name: str
    sha256: str
    raft_index: int
    taken_at: float


class Proof(NamedTuple):
    """A successful comparison with the snapshot at `raft_index`, on a server of this version."""

    at: float
    raft_index: int
    version: str


@dataclass
class Chain:
    """A chain, from `Archive.begin` or `Archive.read_head`. After a FileError, a call can be repeated.

    Attributes:
        term: Raft term of the last entry, or of the first snapshot.
        rpo: the objective in seconds. Each segment stores the current value.
        details: JSON for the next writer. Each segment stores the current value, without encryption.
        distrust: the reason why the trust in this chain has ended for ever, or "".
        snapshot_index: Raft index of the newest snapshot that the chain names.
    """

    segments: Segments = field(repr=False)
    name: str
    position: Position
    term: int
    complete_until: float
    rpo: float
    details: dict[str, Any] = field(default_factory=dict)
    proof: Proof | None = None
    distrust: str = ""
    snapshot_index: int = 0

    @property
    def index(self) -> int:
        """Raft index of the last archived entry."""
        return self.position.raft_index

    def append(self, entries: Sequence[Entry], complete_until: float) -> None:
        """Store the next entries, of all kinds, as one segment. Without entries, only the time advances."""
        end = self.position
        for entry in entries:
            if entry.index != end.raft_index + 1:
                raise ArchiveError(f"Cannot archive entry {entry.index} after {end.raft_index}. Nothing was stored.")
            end = end.advance(entry)
        term = entries[-1].term if entries else self.term
        # The next leader's clock may be behind, and the time orders the segments.
        time = max(complete_until, self.complete_until)
        fields = {"term": term, "rpo": float(self.rpo), "details": self.details}
        self.segments.write(Segment(self.name, time, ENTRIES, self.position, end), fields, entries)
        self.position, self.term, self.complete_until = end, term, time

    def name_snapshot(self, snapshot: Member) -> None:
        """Make a snapshot a base for replays. Its index can be before or after the end of the chain."""
        subject = Position(snapshot.raft_index, snapshot.sha256[:MARK_LENGTH])
        fields = {"name": snapshot.name, "sha256": snapshot.sha256, "hour": int(self.complete_until // HOUR)}
        self.segments.write(Segment(self.name, snapshot.taken_at, SNAPSHOT, subject, self.position), fields)
        self.snapshot_index = max(self.snapshot_index, snapshot.raft_index)

    def record_proof(self, proof: Proof) -> None:
        subject = Position(proof.raft_index, "0" * MARK_LENGTH)
        self.segments.write(Segment(self.name, proof.at, PROOF, subject, self.position), {"version": proof.version})
        self.proof = proof

    def end_trust(self, reason: str, now: float) -> None:
        """Make every replay of this chain stop at its last proof."""
        self.segments.write(Segment(self.name, now, DISTRUST, self.position, self.position), {"reason": reason})
        self.distrust = reason
