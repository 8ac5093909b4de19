# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the forecast of a bucket against tables of rules, and against a simulated year of the real retention."""

from __future__ import annotations

import json
import math
import random
from collections import Counter
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import S3RefusedError, StoreError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.bucket_check import list_bucket_warnings
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.forecast import Usage, forecast
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.retention import select_for_deletion
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.base import StoredSnapshot
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.s3_lifecycle import (
    format_lifecycle_rules,
    parse_s3_lifecycle,
    read_lifecycle,
)
from lab.lifecycle import Version, apply_rules
from unit.vault.backup.world import NOW, MemoryStore

MIB = 2**20
DEFAULT = {"max_age_days": 1, "min_count": 7, "hourly": 72, "daily": 30, "monthly": 12}
OPTIONS = {"prefix": "eu", "retention": DEFAULT, "tags": {"team": "vault"}}
(RECOMMENDED,) = json.loads(format_lifecycle_rules(["/eu/", "eu"]))["Rules"]
KINDS = ("snapshots that", "manifests", "log", "escrow", "programs", "record")
SNAPSHOTS, MANIFESTS, LOG, ESCROW, PROGRAMS, RECORD = KINDS
LARGE = [SNAPSHOTS, LOG, ESCROW, PROGRAMS]


def find_problems(rules, versioning="Enabled", options=OPTIONS, **response):
    usage = Usage.of(options, 3600, log_days=2, cluster="prod", snapshot_bytes=5 * MIB)
    return " ".join(forecast(parse_s3_lifecycle({"Rules": rules, **response}, versioning), usage, NOW.timestamp())[0])


def expire(days=90, **conditions):
    return {"Status": "Enabled", "Filter": conditions, "Expiration": {"Days": days}}


def move(days=1, to="GLACIER", **conditions):
    return {"Status": "Enabled", "Filter": conditions, "Transitions": [{"Days": days, "StorageClass": to}]}


def move_versions(days):
    moves = [{"NoncurrentDays": days, "StorageClass": "DEEP_ARCHIVE"}]
    return {"Status": "Enabled", "Filter": {}, "NoncurrentVersionTransitions": moves}


@pytest.mark.parametrize(
    ("rule", "lost"),
    [
        (expire(), [SNAPSHOTS, MANIFESTS, ESCROW, PROGRAMS, RECORD]),
        (expire(3650), [ESCROW, PROGRAMS, RECORD]),
        ({**expire(), "Status": "Disabled"}, []),
        (expire(Prefix="us/"), []),
        (expire(Prefix="eu/other/"), []),
        (expire(Prefix="eu/staging-"), []),
        (expire(Prefix="eu/prod-2027"), [SNAPSHOTS, MANIFESTS]),
        (expire(400, Prefix="eu/prod-"), []),
        (expire(Prefix="eu/e"), [ESCROW]),
        ({"Status": "Enabled", "Prefix": "eu/kit", "Expiration": {"Days": 1}}, [RECORD]),
        (expire(31, Prefix="eu/log/"), []),
        (expire(7, Prefix="eu/log/notes/"), [LOG]),
        (expire(1, Tag={"Key": "team", "Value": "web"}), []),
        (expire(1, Tag={"Key": "team", "Value": "vault"}), KINDS),
        (expire(1, And={"Tags": [{"Key": "team", "Value": "vault"}, {"Key": "temporary", "Value": "yes"}]}), []),
        (expire(1, ObjectSizeGreaterThan=MIB), LARGE),
        (expire(And={"Prefix": "eu/prod", "ObjectSizeLessThan": MIB}), [MANIFESTS]),
        ({**expire(), "Expiration": {"Date": NOW + timedelta(days=300)}}, KINDS),
        ({**expire(), "Expiration": {"Date": NOW + timedelta(days=400)}}, []),
        (move(), LARGE),
        (move(0, "DEEP_ARCHIVE", ObjectSizeGreaterThan=0), KINDS),
        (move(to="GLACIER_IR"), []),
        (move(90), [ESCROW, PROGRAMS]),
        (move(7, And={"Prefix": "eu/prod-", "ObjectSizeGreaterThan": MIB}), []),
        (move_versions(1), LARGE),
        (move_versions(30), []),
    ],
)
def test_names_the_objects_that_a_rule_reaches(rule, lost):
    problems = find_problems([RECOMMENDED, rule])
    assert [kind for kind in KINDS if kind in problems] == list(lost)
    assert bool(problems) == bool(lost)


def test_a_bucket_can_also_archive_small_objects():
    assert RECORD in find_problems([move()], None, TransitionDefaultMinimumObjectSize="varies_by_storage_class")


def test_without_a_retention_a_rule_may_delete_old_snapshots():
    assert not find_problems([expire(7, Prefix="eu/prod-")], None, {"prefix": "eu"})
    assert SNAPSHOTS in find_problems([expire(2, Prefix="eu/prod-")], None, {"prefix": "eu"})


@pytest.mark.parametrize(
    ("change", "versioning", "keeps_versions", "keeps_markers"),
    [
        ({}, "Enabled", False, False),
        ({"Status": "Disabled"}, "Enabled", True, True),
        ({"Status": "Disabled"}, "Suspended", False, True),
        ({"Status": "Disabled"}, None, False, False),
        ({"Filter": {"Prefix": "eu/log/"}}, "Enabled", True, True),
        ({"NoncurrentVersionExpiration": {"NoncurrentDays": 3650}}, "Enabled", True, False),
        ({"Filter": {"Prefix": "eu/prod-"}}, "Enabled", True, True),
        ({"Filter": {"ObjectSizeGreaterThan": MIB}}, "Enabled", True, True),
        ({"Expiration": {"ExpiredObjectDeleteMarker": False}}, "Enabled", False, True),
        ({"NoncurrentVersionExpiration": {"NoncurrentDays": 1, "NewerNoncurrentVersions": 1}}, "Enabled", True, False),
    ],
)
def test_reports_growth_without_a_limit(change, versioning, keeps_versions, keeps_markers):
    problems = find_problems([{**RECOMMENDED, **change}], versioning)
    assert ("without limit" in problems, "markers" in problems) == (keeps_versions, keeps_markers)


@pytest.mark.parametrize(
    ("entry", "is_lost"),
    [
        ({"options": {"retention": DEFAULT}, "log_days": 0}, True),
        ({"options": {"retention": None}, "log_days": 0}, False),
        (None, False),
        ("text", False),
        ({"options": [], "log_days": "x"}, False),
        ({"options": {"retention": {**DEFAULT, "hourly": 10**400}}, "log_days": 0}, False),
        ({"options": {"tags": 1, "object_lock_mode": "x", "interval_hours": []}, "log_days": 0}, False),
    ],
)
def test_uses_the_retention_in_a_manifest_unless_it_is_invalid(entry, is_lost):
    store = MemoryStore("a")
    store.lifecycle = parse_s3_lifecycle({"Rules": [expire(Prefix="prod-")]}, None)
    store.add(datetime.now(UTC) - timedelta(hours=1), stores={"a": entry})
    assert (SNAPSHOTS in str(list_bucket_warnings(store))) is is_lost


def draw_rule(draw):
    """Return a lifecycle rule that the owner of a bucket might add, for a store with the prefix eu."""
    prefixes = ["", "eu", "eu/", "eu/prod-", "eu/escrow/", "eu/server-files/", "eu/kit", "eu/log/", "eu/tmp/", "us/"]
    further = [
        *[{}] * 4,
        {"ObjectSizeGreaterThan": draw.choice([0, 100_000])},
        {"ObjectSizeLessThan": 100_000},
        {"Tags": [{"Key": "team", "Value": draw.choice(["vault", "web"])}]},
    ]
    conditions = {"Prefix": draw.choice(prefixes), **draw.choice(further)}
    days, storage_class = draw.choice([1, 7, 30, 90, 365]), draw.choice(["GLACIER", "DEEP_ARCHIVE", "GLACIER_IR"])
    today = datetime.now(UTC).replace(hour=0, minute=0, second=0, microsecond=0)
    timing = draw.choice([{"Days": days}] * 3 + [{"Date": today + timedelta(days=days - 1)}])
    noncurrent = {"NoncurrentDays": days, **draw.choice([{}, {"NewerNoncurrentVersions": 1}])}
    actions = [
        *[{"Expiration": timing}, {"Transitions": [{**timing, "StorageClass": storage_class}]}] * 2,
        {"NoncurrentVersionExpiration": noncurrent},
        {"NoncurrentVersionTransitions": [{**noncurrent, "StorageClass": storage_class}]},
    ]
    return {
        "ID": f"rule-{draw.getrandbits(32)}",
        "Status": draw.choice(["Enabled"] * 5 + ["Disabled"]),
        "Filter": {"And": conditions} if len(conditions) > 1 else conditions,
        **draw.choice(actions),
    }


NEEDED = [
    ("eu/prod-20270101T000000Z.snap", 5 * MIB, 2),
    ("eu/prod-20270101T000000Z.snap.json", 4000, 2),
    ("eu/log/chain/hour/segment", 300, 2),
    ("eu/log/chain/hour/large-segment", MIB, 2),
    ("eu/escrow/prod-escrow.snap", 5 * MIB, 400),
    ("eu/escrow/prod-escrow.snap.json", 4000, 400),
    ("eu/server-files/abc-1.snap", 400 * MIB, 400),
    ("eu/server-files/abc-1.snap.json", 300, 400),
    ("eu/kit-record.snap.json", 900, 400),
]
"""The key, the size, and the age in days of each object that a recovery reads."""


def test_no_drawn_rule_harms_a_recovery_without_a_problem():
    now, outcomes = datetime.now(UTC), Counter()
    end = now + timedelta(days=364)
    usage = Usage.of(OPTIONS, 3600, log_days=2, cluster="prod", snapshot_bytes=5 * MIB)
    for seed in range(2000):
        draw = random.Random(seed)  # noqa: S311
        rules = [RECOMMENDED, *(draw_rule(draw) for _ in range(draw.randint(1, 2)))]
        is_harmed = False
        for key, size, age in NEEDED:
            stored = [Version("1", end - timedelta(days=age), size, is_locked=True, tags=OPTIONS["tags"])]
            current = apply_rules(rules, key, stored, end)[-1]
            is_harmed |= current.is_marker or current.storage_class in ("GLACIER", "DEEP_ARCHIVE")
        problems = forecast(parse_s3_lifecycle({"Rules": rules}, "Enabled"), usage, now.timestamp()).problems
        assert problems or not is_harmed, (seed, rules)
        outcomes[is_harmed, bool(problems)] += 1
    # The other problems are about older snapshots and earlier versions, which this judge does not read.
    assert min(outcomes[True, True], outcomes[False, False]) > 2 * outcomes[False, True], outcomes


def count_after_a_year(usage, noncurrent_days, lock_days):
    """Simulate S3, which removes a version at the first midnight after its days, unless it is still locked."""
    step, end = timedelta(days=usage.interval_days), NOW + timedelta(days=365)
    current, ends, time = [], [], NOW
    while time < end:
        time += step
        current.append(StoredSnapshot(str(time), time, 0, True))
        # Before the last weeks, a daily pruning leaves the same snapshots, and is faster.
        if end - time > timedelta(days=min(noncurrent_days, 30) + 3) and time.time() != NOW.time():
            continue
        for entry in select_for_deletion(current, time, usage.retention, lambda _entry: True):
            current.remove(entry)
            due = max(time.timestamp() + noncurrent_days * 86400, entry.taken_at.timestamp() + lock_days * 86400)
            ends.append(due + -due % 86400 if due < math.inf else due)
    return len(current) + sum(due > end.timestamp() for due in ends)


@pytest.mark.parametrize(
    ("rpo", "retention", "noncurrent_days", "lock_days"),
    [
        (3600, DEFAULT, 3, 0),
        (4 * 3600, DEFAULT, math.inf, 0),
        (4 * 3600, DEFAULT, 30, 0),
        (4 * 3600, DEFAULT, 3, 90),
        (None, {"max_age_days": 30, "min_count": 7}, 3, 0),
        (None, {"max_age_days": 2, "min_count": 7, "weekly": 8, "monthly": 24}, 1, 0),
    ],
)
def test_the_forecast_is_close_to_a_simulated_year(rpo, retention, noncurrent_days, lock_days):
    usage = Usage.of({"prefix": "eu", "retention": retention}, rpo, snapshot_bytes=100 * MIB, program_bytes=400 * MIB)
    rule = {**RECOMMENDED, "NoncurrentVersionExpiration": {"NoncurrentDays": noncurrent_days}}
    lifecycle = parse_s3_lifecycle({"Rules": [rule] * (noncurrent_days < math.inf)}, "Enabled", lock_days)
    stored = (count_after_a_year(usage, noncurrent_days, lock_days) + 1) * 100 * MIB + 400 * MIB
    assert 1 / 1.25 < stored / forecast(lifecycle, usage, 0).stored_bytes < 1.25


def test_a_suspended_versioning_is_a_problem():
    assert "versioning is suspended" in find_problems([RECOMMENDED], "Suspended")


@pytest.mark.parametrize(
    ("days", "own_lock", "is_problem"),
    [(2562, {}, True), (30, {}, False), (2562, {"object_lock_mode": "COMPLIANCE", "object_lock_days": 7}, False)],
)
def test_a_default_retention_of_years_is_a_problem(days, own_lock, is_problem):
    lifecycle = parse_s3_lifecycle({"Rules": [RECOMMENDED]}, "Enabled", days)
    problems = forecast(lifecycle, Usage.of(OPTIONS | own_lock, 3600), 0).problems
    assert ["default retention" in problem for problem in problems] == [True] * is_problem


def test_unreadable_lock_settings_are_no_good_forecast():
    def send(operation, _action):
        if operation == "get_object_lock_configuration":
            raise S3RefusedError("Denied.", "AccessDenied", 403)
        return {"Rules": [RECOMMENDED], "Status": "Enabled"}

    with pytest.raises(StoreError, match="s3:GetBucketObjectLockConfiguration"):
        read_lifecycle(SimpleNamespace(send=send, label="s3://b"))
