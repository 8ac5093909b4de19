# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read from a store whether it has a snapshot, and whether a restore has proven one."""

from __future__ import annotations

from datetime import datetime, timezone
from typing import TypedDict

from ..base.times import parse_time
from ..snapshot.passport import get_passport
from ..stores.base import Store
from .catalog import iter_valid_copies
from .inventory import take_inventory
from .restore_tests import PASSED, read_restore_test


class History(TypedDict):
    """The newest valid snapshot, and the newest proven one with the same keys. Times are Unix times, or 0.

    `proven_at` is the time of that snapshot, and `tested_at` that of its restore test.
    """

    newest: str
    newest_at: int
    cluster_id: str
    key_generation: str
    proven: str
    proven_at: int
    tested_at: int


EMPTY = History(newest="", newest_at=0, cluster_id="", key_generation="", proven="", proven_at=0, tested_at=0)


def read_history(store: Store) -> History:
    """Return the history. Raises FileError."""
    history = EMPTY.copy()
    copies, now = take_inventory([store], limit=0).own, datetime.now(timezone.utc)
    if (found := next(iter_valid_copies(copies, now), None)) is None:
        return history
    newest, newest_manifest = found
    history["newest"], history["newest_at"] = newest.entry.name, int(newest.entry.taken_at.timestamp())
    history["cluster_id"] = str(newest_manifest.get("cluster_id") or "")
    history["key_generation"] = get_passport(newest_manifest)["key_generation"]
    for copy, manifest in iter_valid_copies([copy for copy in copies if copy.entry.has_restore_test], now):
        if get_passport(manifest)["key_generation"] != history["key_generation"]:
            break
        if (result := read_restore_test(store, copy.entry, manifest)) and result["result"] == PASSED:
            history["proven"], history["proven_at"] = copy.entry.name, int(copy.entry.taken_at.timestamp())
            history["tested_at"] = parse_time(result["tested_at"])
            break
    return history
