# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide how long the snapshots stay locked, and the escrow and the programs that their recovery needs.

A snapshot is locked for max_age_days, less one hour. From the next day on, the last snapshot of a day is locked for the
days of ``daily``. The first backup of each day extends the locks of the programs and of the newest escrow snapshot to a
day beyond any snapshot.
"""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime, timedelta, timezone
from typing import Any

from ...base.durations import WHOLE_DAYS
from ..stores.base import Store
from ..stores.s3_lock import MAX_DAYS, MODE, DefaultLock
from .retention import Retention

DAYS_WITHOUT_RETENTION = 30


def get_lock_days(options: Mapping[str, Any]) -> float:
    """Return the days of a store's object lock, or 0."""
    if not options.get("object_lock_mode"):
        return 0
    days = options["object_lock_days"]
    return float(WHOLE_DAYS(days) if isinstance(days, str) else days)


def get_longest_days(options: Mapping[str, Any]) -> float:
    """Return the days for which the options of a store lock some snapshot. Raises ConfigError."""
    if days := get_lock_days(options):
        return days
    if not options.get("retention"):
        return DAYS_WITHOUT_RETENTION
    rule = Retention.from_options(options["retention"])
    return min(max(rule.max_age_days, rule.daily), MAX_DAYS)


def find_default_lock(store: Store) -> DefaultLock | None:
    """Return the lock of a store whose options name none, if its bucket can lock."""
    lock: DefaultLock | None = getattr(store, "default_lock", None)
    return lock if lock and lock.is_available() else None


def find_end(store: Store, days: float, time: datetime) -> datetime:
    """Return the end of a lock for these days, which count from the start of the day of `time`."""
    lock = find_default_lock(store)
    midnight = time.replace(hour=0, minute=0, second=0, microsecond=0)
    return midnight + timedelta(days=lock.fit_days(days) if lock else days)


def find_fixed_days(store: Store) -> float:
    """Return the days of a bucket's default retention if no one can lift it and the options name no lock, or 0."""
    lock = find_default_lock(store)
    return lock.rule.days if lock and lock.rule.mode != MODE else 0


def outlast_snapshots(folder: Store, name: str, longest_days: float, now: datetime) -> None:
    """Lock an object for a day longer than any snapshot up to the end of today. Raises FileError.

    A lock that no one can lift gets only the bucket's days, as a new object does. Each backup must then renew it.
    """
    if days := find_fixed_days(folder):
        folder.extend_lock(name, datetime.now(timezone.utc) + timedelta(days=days))
    else:
        folder.extend_lock(name, find_end(folder, longest_days, now) + timedelta(days=2))
