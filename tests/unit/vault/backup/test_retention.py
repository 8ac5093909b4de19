# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the retention with fixed examples, and with random snapshots, rules and clocks."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from datetime import datetime, timedelta, timezone
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.retention import (
    Retention,
    select_for_deletion,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.base import StoredSnapshot
from hypothesis import given
from hypothesis import strategies as st

NOW = datetime(2026, 11, 24, 2, 0, tzinfo=timezone.utc)
HOUR = timedelta(hours=1)


def make_entry(hours: float, number: int = 0, manifest: bool = True) -> StoredSnapshot:
    """Return a snapshot with the given age in hours."""
    return StoredSnapshot(f"prod-{number:06d}.snap", NOW - hours * HOUR, 10, manifest)


def is_valid(entry: StoredSnapshot) -> bool:
    """Treat every third snapshot as flagged, and therefore as not valid."""
    return entry.has_manifest and int(entry.name[5:11]) % 3 != 0


def always_valid(_entry: StoredSnapshot) -> bool:
    return True


ENTRIES = st.lists(st.tuples(st.integers(-24 * 500, 24 * 900), st.booleans()), max_size=60).map(
    lambda drawn: [make_entry(hours, number, manifest) for number, (hours, manifest) in enumerate(drawn)]
)
RULES = st.builds(
    Retention,
    max_age_days=st.integers(0, 60) | st.floats(0, 400),
    min_count=st.integers(1, 10),
    daily=st.integers(0, 12),
    weekly=st.integers(0, 6),
    monthly=st.integers(0, 6),
)
CLOCKS = st.integers(-24 * 1000, 24 * 1000).map(lambda hours: NOW + hours * HOUR)


@given(ENTRIES, RULES, CLOCKS)
def test_keeps_new_snapshots_and_the_minimum_number(
    entries: list[StoredSnapshot], rule: Retention, now: datetime
) -> None:
    expired = select_for_deletion(entries, now, rule, is_valid)
    limit = now - timedelta(days=rule.max_age_days)
    assert all(entry.taken_at < limit for entry in expired), "a snapshot is newer than max_age or from the future"
    usable = [entry for entry in entries if is_valid(entry)]
    if not usable:
        assert expired == [], "deletes snapshots although none is valid"
    else:
        newest = max(usable, key=lambda entry: (entry.taken_at, entry.name))
        assert newest not in expired
        assert all(entry.taken_at < newest.taken_at for entry in expired)
    remaining = [entry for entry in usable if entry not in expired and entry.taken_at <= now]
    before = [entry for entry in usable if entry.taken_at <= now]
    assert len(remaining) >= min(rule.min_count, len(before))


@given(ENTRIES, RULES, CLOCKS)
def test_keeps_the_newest_snapshot_of_each_period(
    entries: list[StoredSnapshot], rule: Retention, now: datetime
) -> None:
    expired = select_for_deletion(entries, now, rule, is_valid)
    usable = sorted(
        (snapshot for snapshot in entries if is_valid(snapshot) and snapshot.taken_at <= now),
        key=lambda snapshot: snapshot.taken_at,
    )
    periods: dict[str, Callable[[datetime], Any]] = {
        "daily": lambda moment: moment.strftime("%Y-%j"),
        "weekly": lambda moment: moment.strftime("%G-%V"),
        "monthly": lambda moment: moment.strftime("%Y-%m"),
    }
    for name, period in periods.items():
        newest = {period(snapshot.taken_at): snapshot.taken_at for snapshot in usable}
        for key in sorted(newest, reverse=True)[: getattr(rule, name)]:
            assert any(snapshot.taken_at == newest[key] and snapshot not in expired for snapshot in usable), (name, key)


@given(ENTRIES, RULES, CLOCKS)
def test_result_does_not_depend_on_the_order(entries: list[StoredSnapshot], rule: Retention, now: datetime) -> None:
    assert select_for_deletion(list(reversed(entries)), now, rule, is_valid) == select_for_deletion(
        entries, now, rule, is_valid
    )


@given(ENTRIES, RULES, CLOCKS)
def test_second_run_deletes_nothing(entries: list[StoredSnapshot], rule: Retention, now: datetime) -> None:
    expired = select_for_deletion(entries, now, rule, is_valid)
    remaining = [entry for entry in entries if entry not in expired]
    assert select_for_deletion(remaining, now, rule, is_valid) == []


@given(ENTRIES, RULES, CLOCKS, CLOCKS)
def test_slow_clock_deletes_no_additional_snapshots(
    entries: list[StoredSnapshot], rule: Retention, now: datetime, other: datetime
) -> None:
    """A snapshot that is too old for a slow clock is also too old for the correct time."""
    earlier, later = sorted((now, other))
    for entry in select_for_deletion(entries, earlier, rule, is_valid):
        assert entry.taken_at < later - timedelta(days=rule.max_age_days)


@given(ENTRIES, RULES, st.lists(st.integers(1, 24 * 2000), max_size=5))
def test_future_snapshots_do_not_change_the_result(
    entries: list[StoredSnapshot], rule: Retention, ahead: Sequence[int]
) -> None:
    present = [entry for entry in entries if entry.taken_at <= NOW]
    future = [make_entry(-hours, 500 + number) for number, hours in enumerate(ahead)]
    assert select_for_deletion([*present, *future], NOW, rule, is_valid) == select_for_deletion(
        present, NOW, rule, is_valid
    )


@given(ENTRIES, RULES)
def test_reads_each_manifest_at_most_once(entries: list[StoredSnapshot], rule: Retention) -> None:
    checked_entries: list[StoredSnapshot] = []

    def is_good(entry: StoredSnapshot) -> bool:
        checked_entries.append(entry)
        return is_valid(entry)

    select_for_deletion(entries, NOW, rule, is_good)
    assert len(checked_entries) == len(set(checked_entries))
    assert all(entry.has_manifest for entry in checked_entries)


class TestExamples:
    def names(self, expired: list[StoredSnapshot]) -> list[int]:
        return [int(snapshot.name[5:11]) for snapshot in expired]

    def test_age_and_minimum_number(self) -> None:
        nights = [make_entry(24 * day, day) for day in range(40)]
        assert self.names(select_for_deletion(nights, NOW, Retention(30, 7), always_valid)) == list(range(39, 30, -1))
        assert self.names(select_for_deletion(nights[31:], NOW, Retention(30, 7), always_valid)) == [39, 38]
        assert select_for_deletion(nights[33:], NOW, Retention(30, 7), always_valid) == []

    def test_days_weeks_and_months(self) -> None:
        nights = [make_entry(24 * day, day) for day in range(400)]
        expired = select_for_deletion(nights, NOW, Retention(7, 1, daily=10, weekly=4, monthly=3), always_valid)
        kept_days = sorted(set(range(400)) - set(self.names(expired)))
        # November 24, 2026 is a Tuesday. Earlier weeks end on Nov 22, 15 and 8, earlier months on Oct 31 and Sep 30.
        assert kept_days == [*range(10), 16, 24, 55]

    def test_flagged_snapshots_do_not_replace_the_last_valid_one(self) -> None:
        valid_entries, flagged = (
            [make_entry(24 * 60, 1), make_entry(24 * 50, 2)],
            [make_entry(day, 3 * day) for day in range(1, 60)],
        )
        assert select_for_deletion([*valid_entries, *flagged], NOW, Retention(30, 2), is_valid) == []
        assert self.names(select_for_deletion([*valid_entries, *flagged], NOW, Retention(30, 1), is_valid)) == [1]

    def test_keeps_an_unverified_snapshot_until_a_newer_valid_one_exists(self) -> None:
        unverified = make_entry(24 * 40, 1, manifest=False)
        assert select_for_deletion([unverified, make_entry(24 * 50, 2)], NOW, Retention(30, 1), always_valid) == []
        assert select_for_deletion([unverified, make_entry(24 * 35, 2)], NOW, Retention(30, 1), always_valid) == [
            unverified
        ]

    def test_raises_if_a_manifest_cannot_be_read(self) -> None:
        def raise_unreachable(_entry: StoredSnapshot) -> bool:
            raise ConfigError("no answer")

        with pytest.raises(ConfigError):
            select_for_deletion([make_entry(24 * 50), make_entry(0, 1)], NOW, Retention(30, 1), raise_unreachable)

    def test_reads_no_manifests_if_no_snapshot_is_old(self) -> None:
        def fail_if_called(_entry: StoredSnapshot) -> bool:
            raise AssertionError

        assert (
            select_for_deletion([make_entry(24 * day, day) for day in range(30)], NOW, Retention(30, 1), fail_if_called)
            == []
        )

    def test_handles_ten_thousand_snapshots(self) -> None:
        hourly = [make_entry(hour, hour) for hour in range(10_000)]
        assert 9000 < len(select_for_deletion(hourly, NOW, Retention(30, 7, 30, 8, 12), always_valid)) < 9300


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ({"max_age_days": 30}, "Missing retention option 'min_count'"),
        ({"min_count": 7}, "Missing retention option 'max_age_days'"),
        ({"max_age_days": 30, "min_count": 0}, "min_count is 0"),
        ({"max_age_days": -1, "min_count": 1}, "max_age_days is -1"),
        ({"max_age_days": float("nan"), "min_count": 1}, "max_age_days is nan"),
        ({"max_age_days": 30, "min_count": 1.5}, "min_count is 1.5"),
        ({"max_age_days": 30, "min_count": True}, "min_count is True"),
        ({"max_age_days": "soon", "min_count": 1}, "max_age_days' is invalid"),
        ({"max_age_days": 30, "min_count": 1, "yearly": 1}, "Unknown retention option 'yearly'"),
    ],
)
def test_refuses_invalid_rules(options: dict[str, Any], expected: str) -> None:
    with pytest.raises(ConfigError, match=expected):
        Retention.from_options(options)


def test_age_beyond_the_supported_date_range_deletes_nothing() -> None:
    assert (
        select_for_deletion([make_entry(24 * 365 * 5), make_entry(1, 1)], NOW, Retention(10**9, 1), always_valid) == []
    )
