# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Apply entries of the Raft log to a snapshot."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from enum import Enum
from pathlib import Path

from ..snapshot.archive import SnapshotInfo
from .entries import Entry


class Stop(Enum):
    """The reason why a replay ended."""

    END = "end"
    GAP = "gap"
    RESTORE = "restore"
    UNKNOWN_OPERATION = "unknown_operation"
    MASS_DELETION = "mass_deletion"


@dataclass(frozen=True)
class Replayed:
    """The result of a replay.

    Attributes:
        info: the new snapshot.
        index: the index of the last applied entry, or that of the source if none was applied.
        time: the Unix time of that entry, or that of the source.
        reason: a sentence that explains `stop`, or "" if all entries were applied.
    """

    info: SnapshotInfo
    index: int
    time: float
    stop: Stop
    reason: str


def replay(
    source: Path, sha256: str, entries: Iterable[Entry], dest: Path, max_key_loss_percent: float | None = None
) -> Replayed:
    """Write a snapshot that includes the entries, in bounded memory. The same input gives the same file.

    Only a forced restore accepts the result. The directory of `dest` also needs room for the entries.

    Args:
        sha256: the checksum that `source` had when it was verified.
        entries: read once, in order. Those up to the index of the source are skipped.
        max_key_loss_percent: stop before the beginning of a deletion that would flag a snapshot.

    Raises:
        SnapshotError: the source has changed. Nothing is written.
        RaftLogError, FileError, OSError: a file cannot be written or read.
    """
    raise NotImplementedError
