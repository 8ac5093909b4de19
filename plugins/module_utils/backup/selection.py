# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Select snapshots by the name, the time or the keyword that an operator gives."""

from __future__ import annotations

from datetime import datetime

from ..base.errors import SnapshotError
from ..snapshot.names import SUFFIX, UNKNOWN_TIME
from .catalog import Copy, sort_newest_first

LATEST, PREVIOUS = "latest", "previous"


def select_candidates(copies: list[Copy], name: str, now: datetime) -> list[Copy]:
    """Return the copies to try, in that order. For `name` see `fetch.fetch`. Raises SnapshotError."""
    if name in (LATEST, PREVIOUS):
        return sort_newest_first(copies, now)
    if name.endswith(SUFFIX):
        return sorted(
            (copy for copy in copies if copy.entry.name == name), key=lambda copy: not copy.entry.has_manifest
        )
    try:
        # Python 3.9 does not support the suffix Z.
        cutoff = datetime.fromisoformat(name[:-1] + "+00:00" if name.endswith("Z") else name)
    except ValueError:
        raise SnapshotError(
            f"'{name}' is not a valid snapshot. Use '{LATEST}', '{PREVIOUS}', a snapshot name ending in {SUFFIX}, or a "
            "time such as 2026-11-24T05:30:00Z."
        ) from None
    if cutoff.tzinfo is None:
        raise SnapshotError(f"The time '{name}' has no time zone. Add Z for UTC, or an offset such as +01:00.")
    return sort_newest_first((copy for copy in copies if UNKNOWN_TIME < copy.entry.taken_at <= cutoff), now)
