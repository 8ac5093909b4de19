# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Apply entries of the Raft log to a snapshot."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import nullcontext
from dataclasses import dataclass
from pathlib import Path

from ...base.times import format_time
from ..snapshot.archive import SnapshotInfo
from ..snapshot.rewrite import rewrite, unpack_snapshot
from .entries import Entry
from .machine import Machine, Position, Stop
from .mass_deletion import DeletionWatch
from .state import open_state

__all__ = ["Replayed", "Stop", "replay"]


@dataclass(frozen=True)
class Replayed:
    """The result of a replay.

    Attributes:
        info: the new snapshot.
        index: the index of the last applied entry, or that of the source if none was applied.
        time: the Unix time of that entry, or that of the source.
        reason: a sentence that explains `stop`, or "" if all entries were applied.
        uncertain_at: the Unix time of a replayed transaction whose outcome is unknown, if there is one.
    """

    info: SnapshotInfo
    index: int
    time: float
    stop: Stop
    reason: str
    uncertain_at: float | None = None


def replay(
    source: Path, sha256: str, entries: Iterable[Entry], dest: Path, max_key_loss_percent: float | None = None
) -> Replayed:
    """Write a snapshot that includes the entries, in bounded memory. The same input gives the same file.

    Only a forced restore accepts the result. The directory of `dest` needs room for the entries and for the
    unpacked source, which shrinks while the result grows.

    Args:
        sha256: the checksum that `source` had when it was verified.
        entries: read once, in order. Those up to the index of the source are skipped.
        max_key_loss_percent: stop before the beginning of a deletion that would flag a snapshot.

    Raises:
        SnapshotError: the source has changed. Nothing is written.
        RaftLogError, FileError, OSError: a file cannot be written or read.
    """
    with unpack_snapshot(source, sha256, dest.parent) as snapshot, open_state(dest.parent) as state:
        machine = Machine(state, snapshot)
        percent = 100 if max_key_loss_percent is None else max_key_loss_percent
        end, stop, reason = _run(machine, entries, DeletionWatch(machine.position, state.lasting_keys, percent))
        changes = state.iter_changes(end.index)
        meta = {"Index": end.index, "Term": end.term}
        info = rewrite(nullcontext(snapshot), changes, dest, growth=end.growth, meta=meta, written_at=int(end.time))
    uncertain_at = None
    if machine.uncertain and machine.uncertain.index <= end.index:
        uncertain_at = machine.uncertain.appended_at or snapshot.written_at
    return Replayed(info, end.index, end.time, stop, reason, uncertain_at)


def _run(machine: Machine, entries: Iterable[Entry], watch: DeletionWatch) -> tuple[Position, Stop, str]:
    for changes in machine.run(entries):
        if loss := watch.add(machine.position, changes):
            when = format_time(machine.position.time)
            reason = f"The log has a mass deletion. During it, at {when}, the cluster had {loss}."
            return watch.find_beginning(), Stop.MASS_DELETION, reason
    return machine.position, machine.stop, machine.reason
