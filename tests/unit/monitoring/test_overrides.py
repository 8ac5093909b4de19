# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test an operator's changes to the rules, their time budget, and the expected numbers of targets."""

from __future__ import annotations

import copy
from typing import Any

import pytest
from ansible.errors import AnsibleFilterError
from ansible_collections.custodes.security_dr.plugins.filter.monitoring_rules import monitoring_rules
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alerts.budget import describe_late_alerts
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alerts.rendering import THRESHOLD
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alerts.rules import components
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alerts.targets import EXPECTED
from lab.situations import read_rules

SOURCE = {"groups": [{"name": "all", "rules": read_rules()}]}


def customize(**options: Any) -> dict[str, Any]:
    return monitoring_rules(SOURCE, options.pop("components", components(SOURCE)), "a", **options)


def find(rule_file: dict[str, Any], name: str) -> list[dict[str, Any]]:
    return [rule for rule in rule_file["groups"][0]["rules"] if name in (rule.get("alert"), rule.get("record"))]


def test_an_override_changes_only_its_alert() -> None:
    before = copy.deepcopy(SOURCE)
    changes = {"threshold": 0.25, "for": "1m30s", "severity": "info", "labels": {"team": "logs"}}
    overrides = {"LokiRequestsFailing": {**changes, "annotations": {"summary": "Own"}}, "VaultDown": {"enabled": False}}
    result, standard = customize(overrides=overrides, labels={"team": "all"}), customize(labels={"team": "all"})
    (rule,) = find(result, "LokiRequestsFailing")
    assert (THRESHOLD.findall(rule["expr"]), rule["for"], rule["annotations"]["summary"]) == (["0.25"], "90s", "Own")
    assert rule["labels"] == {"severity": "info", "component": "loki", "team": "logs"}
    assert "runbook_url" in rule["annotations"]
    changed = [rule["alert"] for rule in standard["groups"][0]["rules"] if rule not in result["groups"][0]["rules"]]
    assert changed == ["VaultDown", "LokiRequestsFailing"]
    assert not find(result, "VaultDown")
    assert before == SOURCE


def test_each_rule_of_an_alert_has_its_own_changes() -> None:
    override = {"labels": {"a": "1"}, "warning": {"threshold": "30d", "labels": {"b": "2"}}}
    warning, critical = find(customize(overrides={"CertificateExpiring": override}), "CertificateExpiring")
    assert (warning["expr"][-9:], critical["expr"][-11:]) == ("(2592000)", "(2 * 86400)")
    assert ({"a", "b"} & set(warning["labels"]), {"a", "b"} & set(critical["labels"])) == ({"a", "b"}, {"a"})


def test_a_threshold_replaces_the_objective_of_the_agents() -> None:
    (rule,) = find(customize(overrides={"VaultSnapshotStale": {"threshold": "7h"}}), "VaultSnapshotStale")
    assert rule["expr"] == "time() - security:vault_snapshot_success:timestamp_seconds > (25200)"
    (rule,) = find(customize(overrides={"VaultSnapshotStale": {"for": "1m"}}), "VaultSnapshotStale")
    assert "vault_snapshot_rpo_seconds" in rule["expr"]


@pytest.mark.parametrize(
    ("default", "value", "result"), [("5 * 60", "1h", "3600"), ("90", 95, "95"), ("0.5", 0.7, "0.7")]
)
def test_an_operators_own_rule_has_a_threshold_also_under_one_of_our_names(default, value, result):
    rule = {"alert": "FilesystemAlmostFull", "expr": f"x > ({default})", "labels": {"severity": "a"}, "annotations": {}}
    source = {"groups": [{"name": "own", "rules": [rule]}]}
    assert monitoring_rules(source, [], "a") == source
    changed = monitoring_rules(source, [], "a", overrides={rule["alert"]: {"threshold": value}})
    assert find(changed, rule["alert"]) == [{**rule, "expr": f"x > ({result})"}]


def test_a_copy_of_our_rule_keeps_its_own_default():
    (rule,) = find(SOURCE, "VaultSnapshotStale")
    source = {"groups": [{"name": "own", "rules": [{**rule, "expr": rule["expr"].replace("26", "12"), "for": "1m"}]}]}
    assert monitoring_rules(source, [], "a") == source


@pytest.mark.parametrize(
    ("names", "expected"),
    [
        ({"critical": "page"}, ["none", "warning", "warning", "page"]),
        ({"critical": "page", "warning": "page"}, ["none", "page", "warning", "page"]),
        ({"critical": "warning"}, ["none", "warning", "warning", "critical"]),
    ],
)
def test_labels_by_severity_spare_the_heartbeat_and_keep_two_rules_apart(names, expected):
    result = customize(labels={"severity": names, "team": {"critical": "x"}})
    labels = [
        one["labels"] for name in ("Watchdog", "HostClockSkew", "CertificateExpiring") for one in find(result, name)
    ]
    assert [one["severity"] for one in labels] == expected
    assert [one.get("team") for one in labels] == [None, None, None, "x"]


def test_a_server_accepts_the_override_of_an_alert_that_it_lacks() -> None:
    assert customize(components=[], overrides={"VaultDown": {"for": "1m"}}) == customize(components=[])


@pytest.mark.parametrize(
    ("url", "link"),
    [("https://git/ops/", "https://git/ops/vault-down.md"), ("https://wiki/{name}?a", "https://wiki/vault-down?a")],
)
def test_runbook_links(url: str, link: str) -> None:
    assert find(customize(runbook_url=url), "VaultDown")[0]["annotations"]["runbook_url"] == link


@pytest.mark.parametrize(
    ("name", "override", "message"),
    [
        ("VaultDwon", {}, "Unknown alert 'VaultDwon'"),
        ("VaultDown", False, "To disable an alert, use"),
        ("VaultDown", {"disable": True}, "Unknown key 'disable'"),
        ("VaultDown", {"enabled": "false"}, "without quotes"),
        ("VaultDown", {"for": 60}, "not a valid duration"),
        ("VaultDown", {"severity": "critcal"}, "Unknown severity"),
        ("VaultDown", {"threshold": 1}, "has no threshold"),
        ("VaultDown", {"labels": {"severity": "none"}}, "not a valid label"),
        ("VaultDown", {"annotations": {"a": 1}}, "dictionary of strings"),
        ("LokiRequestsFailing", {"threshold": 25}, "a ratio between 0 and 1"),
        ("HostClockSkew", {"threshold": "1) or vector(1"}, "is not a number"),
        ("HostClockSkew", {"threshold": float("nan")}, "must be 0 or more"),
        ("VaultSnapshotStale", {"threshold": 7}, "needs a unit"),
        ("CertificateExpiring", {"threshold": "30d"}, "below the key warning or critical"),
        ("CertificateExpiring", {"severity": "warning"}, "the same severity"),
        ("Watchdog", {"keep_firing_for": "1h"}, "The heartbeat accepts only"),
    ],
)
def test_invalid_overrides_are_refused(name: str, override: Any, message: str) -> None:
    with pytest.raises(AnsibleFilterError, match=message):
        customize(overrides={name: override})


def test_only_an_override_that_breaks_the_objective_is_reported() -> None:
    overrides = {"VaultDown": {"for": "80s"}, "VaultSealed": {"for": "81s"}, "VaultSnapshotStale": {"for": "1h"}}
    (note,) = describe_late_alerts(SOURCE, customize(overrides=overrides))
    for value in ("VaultSealed", "125 s", "55 s", "120 s"):
        assert value in note.text


def test_expected_targets_come_from_the_operator_or_from_static_jobs() -> None:
    scrape_configs = [
        {"job_name": "nodes", "static_configs": [{"targets": ["a", "a", "b"]}, {"targets": ["c"]}]},
        {"job_name": "loki", "static_configs": [{"targets": ["a"]}], "dns_sd_configs": []},
        {"job_name": "fluent-bit", "static_configs": [{"targets": ["a"]}]},
    ]
    result = customize(jobs={"node": "nodes"}, scrape_configs=scrape_configs, expected_targets={"fluent-bit": 9})
    counts = {rule["labels"]["job"]: rule["expr"] for rule in find(result, EXPECTED)}
    assert counts == {"nodes": "vector(3)", "fluent-bit": "vector(9)"}
    with pytest.raises(AnsibleFilterError, match="not 0 or more"):
        customize(expected_targets={"vault": -1})
