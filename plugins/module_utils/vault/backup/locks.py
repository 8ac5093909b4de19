# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Extend the locks of the objects that a store keeps for longer than a new snapshot."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from datetime import datetime, timedelta
from typing import Any

from ..catalog.escrows import list_escrows
from ..stores.base import StoredSnapshot
from ..stores.lock_probe import probe_lock
from ..stores.s3_client import Bucket
from ..stores.s3_lock import MAX_DAYS, read_lock_settings
from .lock_times import DAYS_WITHOUT_RETENTION, find_default_lock, find_end, outlast_snapshots
from .settings import Destination


def keep_escrow_locked(destination: Destination, now: datetime) -> None:
    """Extend the lock of the newest escrow snapshot, whose writer does not know the retention. Raises FileError."""
    folder = destination.escrow_store
    if folder and (destination.lock_days or find_default_lock(destination.store)):
        for escrow in list_escrows(folder, now)[:1]:
            outlast_snapshots(folder, escrow.copy.entry.name, destination.longest_lock_days, now)


def keep_locked(
    destination: Destination, entries: Sequence[StoredSnapshot], own_names: Collection[str], now: datetime
) -> None:
    """Once a day, lock the daily snapshot, and test that a lock holds against this agent's key. Raises FileError.

    Args:
        entries: all snapshots in the store, newest first.
        own_names: the names of the valid snapshots that this host took.
    """
    # The wrappers of a store pass these members on.
    objects: Any = destination.store
    if getattr(objects, "kind", "") != "s3" or not read_lock_settings(Bucket(objects.options)):
        return
    if not destination.lock_days:
        _lock_daily_snapshot(destination, entries, own_names, now)
    probe_lock(destination.store)


def _lock_daily_snapshot(
    destination: Destination, entries: Sequence[StoredSnapshot], own_names: Collection[str], now: datetime
) -> None:
    """Only the next day shows which snapshot is the last of its day, and so stays under the rule ``daily``."""
    last = next((entry for entry in entries if entry.taken_at.date() < now.date()), None)
    if last is None or last.name not in own_names:
        return
    days = destination.retention.daily if destination.retention else DAYS_WITHOUT_RETENTION
    until = find_end(destination.store, min(days, MAX_DAYS), last.taken_at)
    if until > now + timedelta(hours=1):
        destination.store.extend_lock(last.name, until)
