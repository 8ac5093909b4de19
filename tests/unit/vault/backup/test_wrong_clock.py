# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that no single clock makes a snapshot old, and that the retention works where two clocks agree."""

from __future__ import annotations

import time
from datetime import timedelta

import pytest
from unit.vault.backup.test_job import world  # noqa: F401 - fixture
from unit.vault.backup.world import NOW

STORES = [{"type": "filesystem", "path": "a", "retention": {"max_age_days": 1, "min_count": 2}}]
MINUTE, DAY = timedelta(minutes=1), timedelta(days=1)


def fill(world):  # noqa: F811
    return {world.store("a").add(NOW - number * MINUTE) for number in range(1, 21)}


def back_up_at(world, moment, store_time=None):  # noqa: F811
    world.now = moment
    world.store("a").clock_offset = store_time and round(store_time.timestamp() - time.time())
    assert world.run(destinations=STORES).result == "success"
    return set(world.store("a").data)


@pytest.mark.parametrize("has_clock", [False, True])
@pytest.mark.parametrize("lead", [400 * DAY, DAY])
def test_a_clock_that_stays_ahead_deletes_no_recent_snapshot(world, has_clock, lead):  # noqa: F811
    recent = fill(world)
    for moment in (NOW, NOW + MINUTE, NOW + 2 * MINUTE):
        assert back_up_at(world, moment + lead, moment if has_clock else None) > recent


def test_the_retention_works_as_usual_if_the_store_agrees(world):  # noqa: F811
    fill(world)
    assert len(back_up_at(world, NOW + 400 * DAY, NOW + 400 * DAY)) == 2


def test_without_a_second_clock_the_retention_resumes_after_an_outage(world):  # noqa: F811
    before = fill(world)
    stored = [back_up_at(world, NOW + 9 * DAY + number * DAY / 4) for number in range(6)]
    # The last one before the outage has another Raft term.
    assert [len(names & before) for names in stored] == [20] * 3 + [1] * 3


@pytest.mark.parametrize("has_clock", [False, True])
def test_a_clock_that_stays_ahead_keeps_an_abandoned_history(world, has_clock):  # noqa: F811
    store = world.store("a")
    abandoned = store.add(NOW - 10 * DAY)
    for minutes in (3, 2, 1):
        store.add(NOW - minutes * MINUTE, abandoned={abandoned: int((NOW - 9 * DAY).timestamp())})
    for moment in (NOW, NOW + MINUTE, NOW + 2 * MINUTE):
        assert abandoned in back_up_at(world, moment + 400 * DAY, moment if has_clock else None)
