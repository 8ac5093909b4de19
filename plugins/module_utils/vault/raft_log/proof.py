# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Prove that a snapshot and the archived log give the next snapshot.

The servers do not promise the format of their files, so the leader runs this daily and after each upgrade.

With age, a node cannot decrypt anything in a store. So it keeps two snapshots and the entries between them on its own
disk. The running hash of the segments then shows that a store has exactly those entries.
"""

from __future__ import annotations

import marshal
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import wait
from dataclasses import replace
from pathlib import Path
from typing import IO, NamedTuple

from ...base.disk.paths import discard_tree, make_directory
from ...base.errors import FileError
from ...base.waiting import poll
from ...net.deadline import start_in_thread
from ..snapshot.archive import SnapshotInfo
from .chain import Chain, Proof
from .comparison import compare
from .entries import Entry, RaftLogError
from .files import NodeLog
from .segments import HOUR, ArchiveError
from .shipper import SEGMENT_BYTES, Shipper

MAX_SPOOL_BYTES = 128 * 2**20
STORE_SECONDS = 30
_SAMPLE_BYTES = 16 * 2**20
_POLL_SECONDS = 0.5


class Outcome(NamedTuple):
    """The end of a proof.

    Attributes:
        result: ``proven``, ``idle`` (no write to compare), ``skipped`` (not the leader) or ``failed``.
        entries: number of entries between the two snapshots.
    """

    result: str
    problem: str = ""
    entries: int = 0


class _Spool:
    """The entries of one history, in a file without a name."""

    def __init__(self, file: IO[bytes], log: NodeLog, after: int) -> None:
        self._file, self._log, self.index = file, log, after
        self.size = 0
        self.last_command = 0

    def catch_up(self) -> None:
        applied = self._log.read_applied_index()
        while self.index < applied and (entries := self._log.read(self.index, SEGMENT_BYTES)):
            if any(entry.is_restore for entry in entries):
                raise RaftLogError("A snapshot was restored during the proof.")
            if self.size > MAX_SPOOL_BYTES:
                raise RaftLogError(f"The log grew by more than {MAX_SPOOL_BYTES >> 20} MiB during the proof.")
            self._file.seek(self.size)
            self.size += self._file.write(marshal.dumps([tuple(entry) for entry in entries]))
            self.index = entries[-1].index
            self.last_command = max([self.last_command, *(one.index for one in entries if one.is_command)])

    def read(self, after: int) -> Iterator[Entry]:
        self._file.seek(0)
        while self._file.tell() < self.size:
            entries = map(Entry._make, marshal.load(self._file))  # noqa: S302 - only this process has the file
            yield from (entry for entry in entries if entry.index > after)


class Prover:
    """Run proofs, in another thread than the shippers.

    Args:
        download: write a verified snapshot of this node to a path.
        directory: exists only during a proof.
        is_requested: return whether an operator waits for the proof. Only such a proof restores the trust.

    Attributes:
        idle_at: the last time at which a proof was waiting for any write.
    """

    def __init__(
        self,
        open_log: Callable[[], NodeLog],
        download: Callable[[Path], SnapshotInfo],
        directory: Path,
        is_requested: Callable[[], bool],
    ) -> None:
        self._open_log, self._download, self._directory = open_log, download, directory
        self._is_requested = is_requested
        self.idle_at = 0.0
        discard_tree(directory)

    def prove(self, shippers: Sequence[Shipper], version: str, seconds: float) -> Outcome:
        """Compare the writes of the next `seconds`. Raise CustodesError or OSError if that is not possible."""
        log = self._open_log()
        starts = {shipper: replace(chain) for shipper in shippers if (chain := shipper.chain)}
        oldest = min((start.index for start in starts.values()), default=log.read_applied_index())
        first, later = self._directory / "first.snap", self._directory / "later.snap"
        make_directory(self._directory)
        try:
            # Not through base/: the file has no name.
            with tempfile.TemporaryFile(dir=self._directory) as file:
                spool = _Spool(file, log, oldest)
                base = self._take(first, spool)
                self._collect(spool, base.index, seconds, shippers)
                index = self._take(later, spool).index
                for shipper in starts:
                    shipper.wake.set()
                poll(lambda: all(not one.chain or one.chain.index >= index for one in starts), STORE_SECONDS, 0.05)
                spool.catch_up()
                if not oldest <= base.index <= index <= spool.index:
                    raise RaftLogError(f"The log of this node does not cover the indexes {base.index} to {index}.")
                if difference := compare(first, base.sha256, spool.read(base.index), later, self._directory):
                    raise DifferenceError(difference)
                if not any(entry.is_command and entry.index <= index for entry in spool.read(base.index)):
                    return Outcome("idle")
                proof = Proof(time.time(), index, version)
                problems = [self._conclude(shipper, start, spool, proof) for shipper, start in starts.items()]
        finally:
            discard_tree(self._directory)
        return Outcome("failed" if any(problems) else "proven", " ".join(filter(None, problems)), index - base.index)

    def _take(self, path: Path, spool: _Spool) -> SnapshotInfo:
        download = start_in_thread(self._download, path)
        try:
            while wait([download], _POLL_SECONDS).not_done:
                spool.catch_up()
        finally:
            wait([download])
        spool.catch_up()
        return download.result()

    def _collect(self, spool: _Spool, after: int, seconds: float, shippers: Sequence[Shipper]) -> None:
        deadline = time.monotonic() + seconds
        while not self._is_requested():
            if not any(shipper.chain for shipper in shippers):
                raise RaftLogError("This node stopped shipping during the proof.")
            if spool.last_command <= after:
                self.idle_at = time.time()
            elif time.monotonic() >= deadline or spool.size >= _SAMPLE_BYTES:
                return
            time.sleep(_POLL_SECONDS)
            spool.catch_up()

    def _conclude(self, shipper: Shipper, start: Chain, spool: _Spool, proof: Proof) -> str:
        """Record a successful comparison in one archive. Return the problem, or ""."""
        chain = shipper.chain
        if not chain or chain.name != start.name or chain.index < proof.raft_index:
            return f"The chain in {shipper.label} has not reached the Raft index {proof.raft_index}."
        if shipper.distrust:
            if self._is_requested():
                shipper.renew("A proof has restored the trust.")
                poll(lambda: not shipper.distrust, STORE_SECONDS, 0.05)
            return f"The last chain in {shipper.label} is not trusted."
        try:
            _read_back(start, spool.read(start.index), proof.raft_index)
        except ArchiveError as error:
            # The replay is right, so the undamaged segments stay usable.
            shipper.renew(str(error))
            return str(error)
        except FileError as error:
            return str(error)
        shipper.record_proof(chain, proof)
        is_recorded = poll(lambda: chain.proof == proof, STORE_SECONDS, 0.05)
        return "" if is_recorded else f"Cannot record the proof in {shipper.label} within {STORE_SECONDS} s."


class DifferenceError(RaftLogError):
    """A snapshot and the log do not give the next snapshot."""


def _read_back(start: Chain, entries: Iterable[Entry], index: int) -> None:
    """Raise ArchiveError unless the store has intact segments with these entries, up to an index."""
    segments = start.segments
    hours = segments.list_hours(start.name, start.complete_until - HOUR)
    listed = [segment for hour in hours for segment in segments.list_hour(hour)]
    listed.sort(key=lambda segment: segment.start, reverse=True)
    longest_by_end = {segment.end: segment for segment in listed}
    position, verified = start.position, start.index
    for entry in entries:
        position = position.advance(entry)
        segment = longest_by_end.get(position)
        if segment and segment.start.raft_index <= verified:
            segments.read(segment)
            verified = entry.index
    if verified < index:
        raise ArchiveError(f"{segments.store.label} lacks the entries of this node after the Raft index {verified}.")
