# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that a snapshot and the log after it give a later snapshot."""

from __future__ import annotations

from collections.abc import Iterable
from itertools import chain
from pathlib import Path

from ..snapshot.rewrite import open_snapshot
from .entries import CHUNK_PREFIX, Entry
from .machine import MAX_AHEAD, Machine
from .state import make_digest, open_state


def compare(source: Path, sha256: str, entries: Iterable[Entry], later: Path, directory: Path) -> str | None:
    """Return a sentence that describes the difference, or None if each key and value is equal.

    Args:
        sha256: the checksum that `source` had when it was verified.
        entries: read once, in order. A snapshot can be ahead of its index, so they must reach at least the index that
            the node had applied after `later` was taken.
        later: a verified snapshot.
        directory: the place for a temporary file, which has each key and a checksum of each value.

    Raises:
        SnapshotError: a snapshot has changed.
        RaftLogError, FileError, OSError: a file cannot be written or read.
    """
    index, fingerprint = _read_fingerprint(later)
    with open_state(directory) as state:
        with open_snapshot(source, sha256) as snapshot:
            machine = Machine(state, snapshot)
        # The first step is the source itself, because an idle cluster writes no entries.
        for _step in chain([None], machine.run(entries)):
            if machine.position.index >= index and state.fingerprint == fingerprint:
                return None
            if machine.position.index >= index + MAX_AHEAD:
                break
    if machine.position.index < index:
        return machine.reason or f"The log ends at index {machine.position.index}, but the snapshot has index {index}."
    return f"The snapshot with index {index} has other keys or values than the earlier snapshot with its log."


def _read_fingerprint(path: Path) -> tuple[int, int]:
    """Return the index of a snapshot, and its `State.fingerprint`."""
    fingerprint = 0
    with open_snapshot(path) as snapshot:
        for key, value, _size in snapshot.iter_entries():
            if not key.startswith(CHUNK_PREFIX):
                fingerprint ^= int.from_bytes(make_digest(key, value), "big")
        return snapshot.meta["Index"], fingerprint
