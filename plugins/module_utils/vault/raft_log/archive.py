# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The archive of the Raft log in one store. All times are seconds since 1970. For the format, see segments.py."""

from __future__ import annotations

import math
import os
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import groupby, islice
from typing import Any

from ...base.text import escape_line
from ...vault_api.nodes.cluster_name import is_generated
from ..snapshot.names import cluster_in_name, format_cluster
from ..stores.base import Store
from .chain import Chain, Member, Proof
from .reading import Reading
from .segments import DISTRUST, HOUR, MARK_LENGTH, PROOF, SNAPSHOT, ArchiveError, Position, Segment, Segments

_MAX_DAMAGED_HEADS = 10


class UnauthenticatedError(ArchiveError):
    """The store has no log_key, and the operator has not accepted an unauthenticated log."""


def name_owner(cluster_name: str | None) -> str:
    """Return the owner of a cluster's chains. The nodes of one cluster can report different generated names."""
    name = format_cluster(cluster_name or "")
    return "vault" if is_generated(name) or not name else name


def open_archive(
    store: Store, *, accept_unauthenticated: bool = False, after: Mapping[str, Any] | None = None
) -> Archive:
    """Return the archive without sending a request. If the store has a log_key, everything is authenticated.

    A replay must set `after` to the manifest of its snapshot, so that a key from before that cannot continue it.
    """
    return Archive(Segments(store, after=after), accept_unauthenticated)


class Archive:
    """The chains of a store. Every method raises FileError. Only entries need the private age key."""

    def __init__(self, segments: Segments, accept_unauthenticated: bool) -> None:
        self.segments = segments
        self.is_authenticated = bool(segments.key)
        """Without the key, all results are only claims of the store."""
        self._may_read = self.is_authenticated or accept_unauthenticated

    def begin(self, snapshot: Member, term: int, rpo: float, details: Mapping[str, Any] | None = None) -> Chain:
        """Start a chain at a snapshot. It becomes the newest chain, whatever the clock says."""
        numbers = [int(note.chain.partition("-")[0]) + 1 for note in self.segments.list_notes()]
        name = f"{max([int(snapshot.taken_at), *numbers]):010d}-{os.urandom(4).hex()}"
        position = Position(snapshot.raft_index, snapshot.sha256[:MARK_LENGTH])
        chain = Chain(self.segments, name, position, term, snapshot.taken_at, rpo, dict(details or {}))
        chain.append([], snapshot.taken_at)
        chain.name_snapshot(snapshot)
        return chain

    def read_head(self, owner: str | None = None) -> Chain | None:
        """Return the newest chain of an owner, or of any, for its status or to continue it. None if there is none."""
        own = (notes for notes in self.list_chains() if owner is None or self.read_owner(notes) == owner)
        notes = next(own, None)
        return self.read_end(notes) if notes else None

    def read_end(self, notes: Sequence[Segment]) -> Chain | None:
        """Return the chain that has these notes, or None if its last segments are missing or damaged."""
        for segment in islice(self.iter_backward(notes[0].chain, notes[0].time), _MAX_DAMAGED_HEADS):
            try:
                header = self.segments.read(segment)[0]
            except ArchiveError:
                continue
            chain = Chain(self.segments, segment.chain, segment.end, header["term"], segment.time, header["rpo"])
            chain.details = header["details"]
            chain.distrust = self.read_distrust(notes)
            chain.snapshot_index = _get_last_index(notes, SNAPSHOT)
            for note in select(notes, PROOF)[-1:]:
                with suppress(ArchiveError):
                    chain.proof = Proof(note.time, note.start.raft_index, self.segments.read(note)[0]["version"])
            return chain
        return None

    def with_hidden(self) -> Archive:
        """Return the archive with the versions that an object lock has kept from a thief of the store's key."""
        return Archive(Segments(self.segments.store, with_hidden=True, after=self.segments.after), self._may_read)

    def read_after(self, sha256: str, until: float | None = None, horizon: float = math.inf) -> Reading | None:
        """Return the entries after a snapshot, up to and including a time, or None if no chain names the snapshot.

        Raises UnauthenticatedError if a chain names it, but may not be read. For `horizon`, see `Reading`.
        """
        archive = self.with_hidden()
        for notes in archive.list_authentic_chains():
            for note in select(notes, SNAPSHOT):
                if sha256.startswith(note.start.mark) and archive.read_member(note).sha256 == sha256:
                    return archive._read(note, notes, math.inf if until is None else until, horizon)  # noqa: SLF001
        return None

    def read_owner(self, notes: Sequence[Segment]) -> str | None:
        """Return the owner of a chain, which is the cluster in the name of its first readable snapshot, or None."""
        for note in sorted(select(notes, SNAPSHOT), key=lambda note: note.start):
            with suppress(ArchiveError):
                return name_owner(cluster_in_name(self.read_member(note).name))
        return None

    def read_member(self, note: Segment) -> Member:
        """Return the snapshot that a note names."""
        header = self.segments.read(note)[0]
        return Member(header["name"], header["sha256"], note.start.raft_index, note.time)

    def _read(self, note: Segment, notes: Sequence[Segment], until: float, horizon: float) -> Reading:
        label = self.segments.store.label
        if not self._may_read:
            raise UnauthenticatedError(f"Cannot authenticate the archived log in {label}: the store has no log_key.")
        reason = f"The archived log in {label} is not trusted after its last proof: {self.read_distrust(notes)}"
        return Reading(self.segments, note, until, (find_trusted_index(notes), reason), horizon)

    def list_chains(self) -> list[list[Segment]]:
        """Return the notes of each chain, newest chain first."""
        groups = groupby(self.segments.list_notes(), lambda note: note.chain)
        return [list(notes) for _chain, notes in groups][::-1]

    def list_authentic_chains(self) -> list[list[Segment]]:
        """Return the result of `list_chains`. Raises ArchiveError if the store has a log, but for another key."""
        chains = self.list_chains()
        if self.segments.foreign and not chains:
            raise ArchiveError(f"The log_key does not authenticate the archived log in {self.segments.store.label}.")
        return chains

    def iter_backward(self, chain: str, since: float) -> Iterator[Segment]:
        """Yield the segments, newest first, back to the hour before a time. If there are none, yield the older ones."""
        hours = self.segments.list_hours(chain, since - HOUR) or self.segments.list_hours(chain)
        for hour in reversed(hours):
            # A deposed leader may still write empty segments at an old index.
            listed = self.segments.list_hour(hour)
            yield from sorted(listed, key=lambda one: (one.end.raft_index, one.time), reverse=True)

    def read_distrust(self, notes: Sequence[Segment]) -> str:
        """Return the reason why the trust in a chain has ended, or ""."""
        for note in select(notes, DISTRUST):
            try:
                return escape_line(self.segments.read(note)[0]["reason"][:1000])
            except ArchiveError as error:
                return str(error)
        return ""


def select(notes: Sequence[Segment], kind: str) -> list[Segment]:
    """Return the notes of one kind."""
    return [note for note in notes if note.kind == kind]


def _get_last_index(notes: Sequence[Segment], kind: str) -> int:
    return max((note.start.raft_index for note in select(notes, kind)), default=0)


def find_trusted_index(notes: Sequence[Segment]) -> float:
    """Return the last index of a chain that may be replayed."""
    return _get_last_index(notes, PROOF) if select(notes, DISTRUST) else math.inf
