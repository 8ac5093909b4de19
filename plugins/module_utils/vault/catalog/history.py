# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read from a store its newest snapshot, and the evidence of restores."""

from __future__ import annotations

import time
from datetime import datetime, timezone
from typing import TypedDict

from ..snapshot.manifest import Manifest
from ..snapshot.passport import get_passport
from ..stores.base import Store
from .copies import iter_valid_copies
from .inventory import take_inventory
from .trials.evidence import read_trials, summarize
from .trials.proven import Servers, Standing, Trial, judge_servers


class History(TypedDict):
    """`newest_at` is a Unix time, or 0. `snapshot` and `trials` are the input of `proven.judge`."""

    newest: str
    newest_at: int
    cluster_id: str
    key_generation: str
    snapshot: Manifest
    trials: list[Trial]


EMPTY = History(newest="", newest_at=0, cluster_id="", key_generation="", snapshot={}, trials=[])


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
    history["snapshot"], history["trials"] = summarize(newest_manifest), read_trials(store, copies)
    return history


def judge_newest(history: History, logins_since: int, today: Servers) -> Standing:
    """Return whether the newest snapshot is proven now, for these servers."""
    return judge_servers(history["trials"], history["snapshot"], time.time(), today, logins_since)
