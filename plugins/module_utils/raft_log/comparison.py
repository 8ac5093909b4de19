# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that a snapshot and the log after it give a later snapshot."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path

from .entries import Entry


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
    raise NotImplementedError
