# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The findings and the metrics of a cluster that outgrows itself. The numbers of leases are simulated."""

import json
import math
from dataclasses import replace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alerts.rendering import THRESHOLD
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment import growth, stores
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.estate import Estate
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.facts import Growth
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.findings import list_findings
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import capacity
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.trials.proven import (
    PROOF,
    RESTORE,
    RESTORE_TEST,
    make_trial,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.planning.requirements import (
    FREE_SPACE_FACTOR,
    get_needed_bytes,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.protection.agent_results import collect_free_bytes
from lab.situations import read_rules
from lab.stores import spec
from unit.vault.assessment.test_assessment import CLUSTER, DAY, HOUR, MANIFEST, NOW, SNAPSHOT, store
from unit.vault.assessment.test_stores import own


def find(name, size=SNAPSHOT.growth, trials=(), **facts):
    estate = Estate(CLUSTER, store(snapshot=replace(SNAPSHOT, growth=size), trials=trials), NOW, **facts)
    return [one.checked for one in list_findings(estate) if one.id == name]


def timed(seconds, age=0, by=RESTORE_TEST, outcome="passed"):
    return {**make_trial(by, NOW - age, MANIFEST, **{outcome: [RESTORE]}), "seconds": seconds}


@pytest.mark.parametrize(
    ("before", "now", "expected"),
    [
        ({}, {"a": 10_001}, [True]),
        ({"a": 5000}, {"a": 15_000}, []),
        ({"a": 200_000}, {"a": 215_000}, []),
        (None, {"a": 9000}, []),
        (None, {"a": 200_000}, [False]),
        (None, None, [False]),
    ],
)
def test_only_a_large_growth_of_leases_is_a_finding(before, now, expected):
    assert find("leases_growing", Growth(1, now, before)) == expected


def test_a_snapshot_that_is_too_large_to_read_is_compared_with_the_previous_day(tmp_path, monkeypatch):
    monkeypatch.setattr(stores, "MAX_DOWNLOAD", 0)
    for age, count in ((3 * DAY, 1), (DAY, 2), (HOUR, 3), (0, 4)):
        monkeypatch.setattr("unit.vault.assessment.test_stores.NOW", NOW - age)
        file = own(tmp_path, 0).with_suffix(".snap.json")
        manifest = json.loads(file.read_text())
        manifest["passport"]["leases"] = {"a": count}
        file.write_text(json.dumps({**manifest, "state_size": 7}))
    [found] = stores.observe_stores([spec(str(tmp_path))], CLUSTER, NOW)
    assert found.snapshot.growth == Growth(7, {"a": 4}, {"a": 2}, DAY)


@pytest.mark.parametrize(
    ("size", "free", "expected"),
    [(10, {"a": 2**26}, []), (10, {"a": 0, "b": None}, [True, False]), (10, {}, [False]), (None, {"a": 30}, [False])],
)
def test_a_disk_that_was_not_compared_is_not_fine(size, free, expected):
    assert find("disk_too_small", Growth(size), free_bytes=free) == expected


@pytest.mark.parametrize(
    ("trials", "expected"),
    [
        ([timed(900), timed(901, DAY)], []),
        ([timed(901, DAY), timed(1, outcome="failed"), timed(1, by=PROOF)], [True]),
        ([timed(0)], [False]),
        ([], [False]),
    ],
)
def test_the_last_passed_restore_test_is_compared_with_the_objective(trials, expected):
    assert find("restore_too_slow", trials=trials) == expected


def test_the_labels_are_bounded_and_lose_no_lease():
    leases = {"other": 999, **{f"path/{count}": count for count in range(100)}}
    limited = capacity.limit_paths(leases)
    assert (len(limited), limited["path/99"], sum(limited.values())) == (21, 99, sum(leases.values()))


def test_unknown_values_are_not_zero(tmp_path):
    assert capacity.read_leases({"passport": {"key_generation": "g"}}) is None
    assert capacity.read_free_bytes("") is None
    assert capacity.read_free_bytes(str(tmp_path / "missing")) is None


def test_the_alerts_have_the_limits_of_the_findings():
    rules = {rule.get("alert"): rule["expr"] for rule in read_rules()}
    limits = {
        "VaultLeasesGrowing": growth.MAX_NEW_LEASES,
        "VaultDiskTooSmall": FREE_SPACE_FACTOR,
        "VaultRestoreTestSlow": Estate.rto,
    }
    assert {name: math.prod(map(int, THRESHOLD.search(rules[name])[1].split("*"))) for name in limits} == limits
    assert f"> {growth.MAX_LEASE_RATIO} *" in rules["VaultLeasesGrowing"]
    assert f"- {get_needed_bytes(0) >> 20} * 1024 * 1024" in rules["VaultDiskTooSmall"]


def test_a_node_that_was_not_inspected_has_unknown_free_space():
    hostvars = {"a": {"seen": {"host": {"data_free_bytes": 5}}}, "b": {"seen": {"unreachable": True}}, "c": {}}
    variables = {"groups": {"vault": ["a", "b"], "vault_site_b": ["c"]}, "hostvars": hostvars}
    assert collect_free_bytes(variables, "seen") == {"a": 5, "b": None, "c": None}
