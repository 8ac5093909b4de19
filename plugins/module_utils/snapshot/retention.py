# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Choose the snapshots to delete from a store: by age, number, day, week and month, but never the newest valid one.

A snapshot is valid if its copy was verified in this store and it is not flagged. Only valid snapshots count, so invalid
ones never cause the deletion of the last valid one. Snapshots dated in the future are never deleted and do not
count, because a clock may be wrong.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any

from ..errors import ConfigError
from .stores.base import Stored

_PERIODS: Mapping[str, Callable[[datetime], object]] = {
    "daily": lambda moment: moment.date(),
    "weekly": lambda moment: moment.isocalendar()[:2],
    "monthly": lambda moment: (moment.year, moment.month),
}


@dataclass(frozen=True)
class Retention:
    """Retention rules. A snapshot is deleted only if no rule keeps it.

    Attributes:
        max_age_days: number of days for which every snapshot is kept, including invalid ones.
        min_count: minimum number of valid snapshots to keep, regardless of their age. At least 1.
        daily: number of days (UTC) for which the newest valid snapshot is kept. Days without one do not count.
        weekly: as daily, for ISO weeks.
        monthly: as daily, for months.
    """

    max_age_days: float
    min_count: int
    daily: int = 0
    weekly: int = 0
    monthly: int = 0

    def __post_init__(self) -> None:
        for name, least in (("max_age_days", 0), ("min_count", 1), ("daily", 0), ("weekly", 0), ("monthly", 0)):
            value = getattr(self, name)
            whole = name == "max_age_days" or isinstance(value, int)
            if isinstance(value, bool) or not isinstance(value, (int, float)) or not whole or not value >= least:
                raise ConfigError(
                    f"retention: {name} is {value!r} but must be a number greater than or equal to {least}."
                )

    @classmethod
    def from_options(cls, options: Mapping[str, Any]) -> Retention:
        """Return the rules from the options of a destination. Raises ConfigError."""
        given = {name: value for name, value in options.items() if value is not None}
        unknown = sorted(set(given) - set(cls.__dataclass_fields__))
        lacking = sorted({"max_age_days", "min_count"} - set(given))
        if unknown or lacking:
            raise ConfigError(
                f"retention {f'has no option {unknown[0]}' if unknown else f'needs {lacking[0]}'}. Required options: "
                "max_age_days, min_count. Optional: daily, weekly, monthly."
            )
        return cls(**given)


def plan(entries: Iterable[Stored], now: datetime, rule: Retention, is_good: Callable[[Stored], bool]) -> list[Stored]:
    """Return the snapshots to delete, oldest first. Empty if there is no valid snapshot.

    Args:
        entries: all snapshots in the store, in any order.
        now: UTC.
        is_good: function that returns whether a snapshot is not flagged. It is called only if necessary and once for
            each snapshot, because it sends a request to the store.

    Raises:
        Any exception that is_good raises.
    """
    try:
        limit = now - timedelta(days=rule.max_age_days)
    except OverflowError:
        return []
    known = sorted((one for one in entries if one.taken_at <= now), key=lambda one: (one.taken_at, one.name))
    old = [one for one in known if one.taken_at < limit]
    if not old:
        return []
    kept = _kept([one for one in reversed(known) if one.has_manifest], rule, is_good)
    if not kept:
        return []
    newest = max(kept, key=lambda one: one.taken_at).taken_at
    # Delete a snapshot that was never verified only if there is a newer valid one.
    return [one for one in old if one not in kept and one.taken_at < newest]


def _kept(verified: list[Stored], rule: Retention, is_good: Callable[[Stored], bool]) -> set[Stored]:
    """Return the snapshots that min_count or a period keeps. `verified` is sorted, newest first."""
    kept: set[Stored] = set()
    filled: dict[str, set[object]] = {name: set() for name in _PERIODS}
    count = 0
    for one in verified:
        wanted = [
            name
            for name, period in _PERIODS.items()
            if len(filled[name]) < getattr(rule, name) and period(one.taken_at) not in filled[name]
        ]
        if (wanted or count < rule.min_count) and is_good(one):
            kept.add(one)
            count += 1
            for name in wanted:
                filled[name].add(_PERIODS[name](one.taken_at))
        if count >= rule.min_count and all(len(filled[name]) >= getattr(rule, name) for name in _PERIODS):
            break
    return kept
