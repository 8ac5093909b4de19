# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Choose the snapshots to delete from a store, according to the retention rules. The newest valid one is always kept.

A snapshot is valid if its copy was verified in this store and it is not flagged. Only valid snapshots count toward the
rules, so invalid snapshots never cause the last valid snapshot to be deleted. Snapshots dated in the future are never
deleted and do not count, because a clock may be wrong.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any

from ...base.durations import DAYS
from ...base.errors import ConfigError
from ...base.settings import read_duration
from ...base.times import parse_datetime
from ..stores.base import StoredSnapshot

_PERIODS: Mapping[str, Callable[[datetime], object]] = {
    "hourly": lambda timestamp: (timestamp.date(), timestamp.hour),
    "daily": lambda timestamp: timestamp.date(),
    "weekly": lambda timestamp: timestamp.isocalendar()[:2],
    "monthly": lambda timestamp: (timestamp.year, timestamp.month),
}


@dataclass(frozen=True)
class Retention:
    """Retention rules. A snapshot is deleted only if no rule keeps it.

    Attributes:
        max_age_days: minimum number of days to keep every snapshot, including invalid ones.
        min_count: minimum number of valid snapshots to keep, regardless of their age. At least 1.
        daily: number of daily snapshots to keep, each the newest valid snapshot of its day (UTC). Days without a valid
            snapshot do not count.
        weekly: same as `daily`, but for ISO weeks.
        monthly: same as `daily`, but for months.
        keep_key_generations: keep the newest valid snapshot of each key generation. `Upload.prune` applies this rule.
        hourly: same as `daily`, but for hours. It also keeps the newest snapshot that has had a restore test.
        keep_before: keep every snapshot that was taken before this time.
    """

    max_age_days: float
    min_count: int
    daily: int = 0
    weekly: int = 0
    monthly: int = 0
    keep_key_generations: bool = False
    hourly: int = 0
    keep_before: datetime | None = None

    def __post_init__(self) -> None:
        if self.keep_key_generations not in (True, False):
            raise ConfigError(f"retention: keep_key_generations is {self.keep_key_generations!r}, not true or false.")
        for name, minimum in (("max_age_days", 0), ("min_count", 1), *((name, 0) for name in _PERIODS)):
            value = getattr(self, name)
            valid_type = name == "max_age_days" or isinstance(value, int)
            if isinstance(value, bool) or not isinstance(value, (int, float)) or not valid_type or not value >= minimum:
                raise ConfigError(
                    f"retention: {name} is {value!r} but must be a number greater than or equal to {minimum}."
                )

    @classmethod
    def from_options(cls, options: Mapping[str, Any]) -> Retention:
        """Return the rules from the options of a destination. Raises ConfigError."""
        values = {name: value for name, value in options.items() if value is not None}
        unknown = sorted(set(values) - set(cls.__dataclass_fields__))
        missing = sorted({"max_age_days", "min_count"} - set(values))
        if unknown or missing:
            problem = (
                f"Unknown retention option '{unknown[0]}'" if unknown else f"Missing retention option '{missing[0]}'"
            )
            raise ConfigError(
                f"{problem}. Required options: max_age_days, min_count. "
                "Optional: hourly, daily, weekly, monthly, keep_key_generations, keep_before."
            )
        if isinstance(values["max_age_days"], str):
            values["max_age_days"] = read_duration(values["max_age_days"], "retention.max_age_days", DAYS)
        if "keep_before" in values:
            values["keep_before"] = _read_time(values["keep_before"])
        return cls(**values)


def _read_time(value: object) -> datetime:
    with suppress(ValueError):
        return parse_datetime(value)
    raise ConfigError(f"retention: keep_before is {value!r}, not a time with a zone, such as 2026-11-24T05:30:00Z.")


def select_for_deletion(
    entries: Iterable[StoredSnapshot], now: datetime, rule: Retention, is_good: Callable[[StoredSnapshot], bool]
) -> list[StoredSnapshot]:
    """Return the snapshots to delete, oldest first. Empty if there is no valid snapshot.

    Args:
        entries: all snapshots in the store, in any order.
        now: current time in UTC.
        is_good: function that returns whether a snapshot is not flagged. It sends a request to the store, so it is
            called only when needed and at most once per snapshot.

    Raises:
        Any exception that is_good raises.
    """
    try:
        limit = now - timedelta(days=rule.max_age_days)
    except OverflowError:
        return []
    past_entries = sorted(
        (entry for entry in entries if entry.taken_at <= now), key=lambda entry: (entry.taken_at, entry.name)
    )
    expired = [entry for entry in past_entries if entry.taken_at < limit]
    if rule.keep_before:
        expired = [entry for entry in expired if entry.taken_at >= rule.keep_before]
    if rule.hourly:
        # The result of a test is deleted with its snapshot, and few of the frequent snapshots are tested.
        tested = [entry for entry in past_entries if entry.has_restore_test][-1:]
        expired = [entry for entry in expired if entry not in tested]
    if not expired:
        return []
    retained = _select_retained([entry for entry in reversed(past_entries) if entry.has_manifest], rule, is_good)
    if not retained:
        return []
    newest = max(retained, key=lambda entry: entry.taken_at).taken_at
    # Delete a snapshot that was never verified only if there is a newer valid one.
    return [entry for entry in expired if entry not in retained and entry.taken_at < newest]


def _select_retained(
    verified: list[StoredSnapshot], rule: Retention, is_good: Callable[[StoredSnapshot], bool]
) -> set[StoredSnapshot]:
    """Return the snapshots that min_count or a period keeps. `verified` is sorted, newest first."""
    retained: set[StoredSnapshot] = set()
    covered_periods: dict[str, set[object]] = {name: set() for name in _PERIODS}
    count = 0
    for entry in verified:
        open_periods = [
            name
            for name, period in _PERIODS.items()
            if len(covered_periods[name]) < getattr(rule, name) and period(entry.taken_at) not in covered_periods[name]
        ]
        if (open_periods or count < rule.min_count) and is_good(entry):
            retained.add(entry)
            count += 1
            for name in open_periods:
                covered_periods[name].add(_PERIODS[name](entry.taken_at))
        if count >= rule.min_count and all(len(covered_periods[name]) >= getattr(rule, name) for name in _PERIODS):
            break
    return retained
