# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the settings that follow from the recovery point objective, with a simulated Vault and stores in memory."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.job import run_job
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.objective import (
    Deployed,
    Plan,
    derive_plan,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.retention import (
    Retention,
    select_for_deletion,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.schedule import (
    describe_load,
    get_interval,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.base import StoredSnapshot
from hypothesis import given
from hypothesis import strategies as st
from lab.stores import spec, specs
from unit.vault.backup.test_job import DAY, world  # noqa: F401 - fixture
from unit.vault.backup.world import NOW

BUCKET = {"type": "s3", "bucket": "backups", "prefix": "prod"}
LONG = {"max_age_days": 400, "min_count": 7}
QUARTER = timedelta(minutes=15)


def installed(*destinations, timeout="", **options):
    return Deployed(options, specs(destinations), timeout)


@pytest.mark.parametrize(
    ("rpo", "calendar", "cron"),
    [
        ("2m", "*-*-* *:00/1:00 UTC", "*/1 * * * *"),
        ("30m", "*-*-* *:00/15:00 UTC", "*/15 * * * *"),
        (2700, "*-*-* *:00/20:00 UTC", "*/20 * * * *"),
        ("90m", "*-*-* *:00/30:00 UTC", "*/30 * * * *"),
        ("3h", "*-*-* *:00:00 UTC", "0 * * * *"),
        ("14h", "*-*-* 2,8,14,20:00:00 UTC", "0 2,8,14,20 * * *"),
        ("26h", "*-*-* 2,14:00:00 UTC", "0 2,14 * * *"),
        ("1w", "*-*-* 2:00:00 UTC", "0 2 * * *"),
    ],
)
def test_schedule(rpo, calendar, cron):
    plan = derive_plan(rpo, NOW)
    assert (plan.on_calendar, plan.kubernetes_schedule, plan.randomized_delay) == (calendar, cron, "0")


@given(st.integers(120, 10**7))
def test_interval_is_even_and_at_most_half_of_the_objective(rpo):
    interval = get_interval(rpo)
    assert interval <= rpo / 2
    assert (3600 if interval < 3600 else 86400) % interval == 0


@pytest.mark.parametrize("rpo", [None, ""])
def test_nothing_changes_without_an_objective(rpo):
    deployed = [installed({**BUCKET, "retention": LONG}, timeout="9h")]
    assert derive_plan(rpo, NOW, [spec(BUCKET)], deployed) == Plan(destinations=[BUCKET])


@pytest.mark.parametrize("rpo", [0, 4, "4s", -600, "soon", True, []])
def test_invalid_objective(rpo):
    with pytest.raises(ConfigError, match="vault_rpo"):
        derive_plan(rpo, NOW)


@pytest.mark.parametrize(
    ("options", "deployed", "expected"),
    [
        ({}, [installed({**BUCKET, "prefix": "prod/", "retention": LONG})], LONG),
        ({}, [installed({"url": "s3://backups/prod"})], None),
        (
            {},
            [
                Deployed(),
                installed({**BUCKET, "retention": {"max_age_days": "2w", "min_count": 1}}),
                installed({**BUCKET, "retention": LONG}),
            ],
            LONG,
        ),
        ({}, [Deployed(), installed({**BUCKET, "retention": LONG}), installed(BUCKET)], None),
        ({"retention": {}}, [], {}),
        ({"retention": {"max_age_days": 1, "min_count": 9}}, [], {"max_age_days": 1, "min_count": 9}),
        (
            {"retention": {"max_age_days": 9, "min_count": 3}},
            [installed({**BUCKET, "retention": LONG})],
            {"max_age_days": 9, "min_count": 3},
        ),
        (
            {},
            [installed({**BUCKET, "retention": {"max_age_days": 1, "min_count": 30}})],
            {"max_age_days": 1, "min_count": 30, "daily": 30},
        ),
        (
            {"retention": {"max_age_days": 1, "min_count": 30}},
            [installed(BUCKET)],
            {"max_age_days": 1, "min_count": 30, "daily": 30},
        ),
    ],
)
def test_retention_is_explicit_or_not_shorter_and_stays_in_a_second_run(options, deployed, expected):
    first = derive_plan("30m", NOW, [spec({**BUCKET, **options})], deployed)
    assert first.destinations[0].get("retention") == expected
    assert bool(first.remarks) == (expected is None)
    again = [installed(*first.destinations, **first.config), *deployed[1:]]
    assert derive_plan("30m", NOW + DAY, [spec({**BUCKET, **options})], again) == first


@pytest.mark.parametrize("deployed", [Deployed(), installed({**BUCKET, "prefix": "b"})])
def test_default_retention_thins_out_only_later_snapshots(deployed):
    start = NOW - 100 * DAY
    plan = derive_plan("30m", start, [spec(BUCKET)], [deployed])
    assert derive_plan("30m", NOW, [spec(BUCKET)], [installed(*plan.destinations, **plan.config)]) == plan
    entries = [StoredSnapshot(str(number), NOW - number * QUARTER, 1, True) for number in range(101 * 96)]
    entries[5001] = replace(entries[5001], has_restore_test=True)
    rule = Retention.from_options(plan.destinations[0]["retention"])
    kept = set(entries) - set(select_for_deletion(entries, NOW, rule, lambda _entry: True))
    earlier = {entry for entry in entries if entry.taken_at < start}
    assert kept >= {*earlier, *entries[:97], *entries[1:284:4], *entries[9 : 29 * 96 : 96], entries[5001]}
    assert len(kept - earlier) < 200


@pytest.mark.parametrize(("limit", "expected"), [("1h", "4h"), ("9h", "9h"), ("infinity", "infinity"), ("0", "0")])
def test_time_limits_do_not_shrink(limit, expected):
    plan = derive_plan("30m", NOW, [], [installed(timeout=limit, first_byte_timeout=3600)])
    assert (plan.timeout, plan.first_byte_timeout, plan.kubernetes_deadline) == (expected, 3600, 14400)


@pytest.mark.parametrize(("hours", "delay", "count"), [(0, "0", 0), ("15m", "5m", 0), (0, "30m", 1), (24, 0, 1)])
def test_warns_about_settings_that_endanger_the_objective(hours, delay, count):
    stores = [{"type": "filesystem", "path": "/a"}, {**BUCKET, "interval_hours": hours}]
    assert len(derive_plan("30m", NOW, specs(stores), delay=delay).remarks) == count


def test_every_kind_of_run_exports_the_objective(world):  # noqa: F811
    for options, result in (({}, "success"), ({"min_interval": 60}, "skipped"), ({"unknown": 1}, "failed")):
        assert world.run(rpo="30m", **options).result == result
        assert world.metric("rpo_seconds") == 1800
    world.run()
    assert world.metric("rpo_seconds") is None


@pytest.mark.parametrize(("rpo", "seconds", "count"), [("30m", 90, 0), ("30m", 91, 1), (None, 9000, 0)])
def test_warns_if_the_leader_is_busy_for_more_than_a_tenth_of_the_time(world, rpo, seconds, count):  # noqa: F811
    ticks = iter(range(0, 9 * seconds, seconds))
    report = run_job(world.config(rpo=rpo), {}, now=lambda: NOW, monotonic=lambda: next(ticks))
    assert (report.result, len(report.remarks)) == ("success", count)


def test_load_follows_a_faster_timer():
    assert describe_load(10, 1800, [NOW - timedelta(minutes=number) for number in range(11)])
    assert not describe_load(10, 1800, [NOW - number * QUARTER for number in range(11)])
