# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Once a day, extend the locks of the objects that a store keeps for longer than a new snapshot."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from datetime import datetime, timedelta
from typing import Any

from ..catalog.escrows import list_escrows
from ..stores.base import StoredSnapshot
from ..stores.lock_probe import probe_lock
from ..stores.s3_client import Bucket
from ..stores.s3_lock import read_lock_settings
from .settings import Destination

_DAYS_WITHOUT_RETENTION = 30


def get_longest_days(destination: Destination) -> float:
    """Return the days for which some snapshot stays locked. It needs the escrow and the programs for as long."""
    if destination.lock_days:
        return destination.lock_days
    rule = destination.retention
    return min(max(rule.max_age_days, rule.daily), 3650) if rule else _DAYS_WITHOUT_RETENTION


def keep_locked(
    destination: Destination, entries: Sequence[StoredSnapshot], own_names: Collection[str], now: datetime
) -> None:
    """Extend the locks, and test that they hold against this agent's key. Raises FileError.

    Args:
        entries: all snapshots in the store, newest first.
        own_names: the names of the valid snapshots that this host took.
    """
    # The wrappers of a store pass these members on.
    objects: Any = destination.store
    bucket_locks = getattr(objects, "kind", "") == "s3" and read_lock_settings(Bucket(objects.options))
    if not (bucket_locks or destination.lock_days):
        return
    if not destination.lock_days:
        _lock_daily_snapshot(destination, entries, own_names, now)
    if folder := destination.escrow_store:
        for escrow in list_escrows(folder, now)[:1]:
            # The extra day covers the snapshots until the next extension.
            folder.extend_lock(escrow.copy.entry.name, now + timedelta(days=get_longest_days(destination) + 1))
    if bucket_locks:
        probe_lock(destination.store)


def _lock_daily_snapshot(
    destination: Destination, entries: Sequence[StoredSnapshot], own_names: Collection[str], now: datetime
) -> None:
    """Only the next day shows which snapshot is the last of its day, and so stays under the rule ``daily``."""
    last = next((entry for entry in entries if entry.taken_at.date() < now.date()), None)
    if last is None or last.name not in own_names:
        return
    days = destination.retention.daily if destination.retention else _DAYS_WITHOUT_RETENTION
    until = last.taken_at.replace(hour=0, minute=0, second=0) + timedelta(days=min(days, 3650))
    if until > now + timedelta(hours=1):
        destination.store.extend_lock(last.name, until)
