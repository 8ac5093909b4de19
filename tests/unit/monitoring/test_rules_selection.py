# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the selection of rules for one Prometheus server from the full rule file."""

from __future__ import annotations

import copy
from pathlib import Path
from typing import Any

import pytest
import yaml
from ansible.errors import AnsibleFilterError
from ansible_collections.custodes.security_dr.plugins.filter.monitoring_rules import FilterModule
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import AlertingError
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alerts.rules import (
    components,
    jobs,
    select,
)

ROLE = Path(__file__).resolve().parents[3] / "roles" / "monitoring_rules"
SOURCE: dict[str, Any] = yaml.safe_load((ROLE / "files" / "monitoring-health.rules.yml").read_text())
ALL_COMPONENTS = components(SOURCE) - {"prometheus"}


def index_alerts(rules: dict[str, Any]) -> dict[str, dict[str, Any]]:
    return {rule["alert"]: rule for group in rules["groups"] for rule in group["rules"] if "alert" in rule}


def test_selecting_all_components_only_adds_the_heartbeat_label() -> None:
    before = copy.deepcopy(SOURCE)
    rules = select(SOURCE, ALL_COMPONENTS, {}, "primary", {})
    assert before == SOURCE
    for name in ("Watchdog", "PrometheusNotIngesting"):
        assert index_alerts(rules)[name]["labels"].pop("prometheus") == "primary"
    assert rules == SOURCE


def test_fewer_components_select_fewer_rules_but_keep_the_prometheus_rules() -> None:
    assert set(index_alerts(select(SOURCE, [], {}, "b", {}))) < set(
        index_alerts(select(SOURCE, ["alertmanager"], {}, "b", {}))
    )
    minimal_alerts = index_alerts(select(SOURCE, [], {}, "b", {}))
    assert {"Watchdog", "PrometheusDown", "MonitoringTargetVanished"} <= set(minimal_alerts)
    assert {rule["labels"]["component"] for rule in minimal_alerts.values()} == {"prometheus"}


def test_jobs_are_renamed_in_every_matcher() -> None:
    alerts_by_name = index_alerts(select(SOURCE, ALL_COMPONENTS, {"vault": "vault.prod", "node": "nodes"}, "a", {}))
    assert 'up{job="vault.prod"} == 0' in alerts_by_name["VaultDown"]["expr"]
    assert 'absent(up{job=~"vault[.]prod|vault-health"})' in alerts_by_name["VaultDown"]["expr"]
    assert alerts_by_name["MonitoringTargetDown"]["expr"].startswith('up{job=~"nodes|vault-health')
    assert "vault" not in jobs({"groups": [{"rules": list(alerts_by_name.values())}]})


def test_one_job_can_have_several_names() -> None:
    rules = index_alerts(select(SOURCE, ALL_COMPONENTS, {"vault": ["vault.prod", "vault-dr"]}, "a", {}))
    assert 'up{job=~"vault[.]prod|vault-dr"} == 0' in rules["VaultDown"]["expr"]


def test_labels_are_added_to_alerts_but_not_to_recorded_series() -> None:
    rules = select(SOURCE, ALL_COMPONENTS, {}, "a", {"team": "security"})
    assert all(rule["labels"]["team"] == "security" for rule in index_alerts(rules).values())
    recording_rules = [rule for rule in rules["groups"][0]["rules"] if "record" in rule]
    assert recording_rules
    assert all("team" not in rule["labels"] for rule in recording_rules)


@pytest.mark.parametrize(
    ("given", "message"),
    [
        ({"enabled_components": ["valut"]}, "Unknown component 'valut'. Valid values: alertmanager"),
        ({"job_names": {"vaults": "x"}}, "Unknown job 'vaults'. Valid values: alertmanager"),
        ({"job_names": {"vault": 'x"} or up{job="y'}}, "is not a valid job name"),
        ({"job_names": {"vault": ""}}, "is not a valid job name"),
        ({"job_names": {"vault": []}}, "is not a valid job name"),
        ({"job_names": {"vault": 7}}, "is not a valid job name"),
        (
            {"job_names": {"vault-health": "blackbox", "loki-ready": "blackbox"}},
            "The jobs loki-ready and vault-health would both have the name 'blackbox'",
        ),
        ({"job_names": {"vault": "node"}}, "The jobs node and vault would both have the name 'node'"),
        ({"labels": {"no-good": "x"}}, "'no-good' is not a valid label"),
        ({"labels": {"1st": "x"}}, "is not a valid label"),
        ({"labels": {"__x": "x"}}, "is not a valid label"),
        ({"labels": {"x\n": "x"}}, "is not a valid label"),
        ({"labels": {"severity": "none"}}, "is not a valid label"),
        ({"labels": {"cluster": "prod"}}, "would replace the cluster of each target"),
        ({"labels": {"namespace": "monitoring"}}, "is not a valid label"),
        ({"labels": {"tier": 1}}, "is not a string"),
    ],
)
def test_invalid_options_are_refused(given: dict[str, Any], message: str) -> None:
    options: dict[str, Any] = {"enabled_components": ALL_COMPONENTS, "job_names": {}, "prometheus": "a", "labels": {}}
    with pytest.raises(AlertingError, match=message):
        select(SOURCE, **{**options, **given})


def test_the_filter_plugin_returns_the_same_rules_and_errors_as_select() -> None:
    rules_filter = FilterModule().filters()["monitoring_rules"]
    assert rules_filter(SOURCE, ["loki"], "a") == select(SOURCE, ["loki"], {}, "a", {})
    with pytest.raises(AnsibleFilterError, match="Unknown component 'x'"):
        rules_filter(SOURCE, ["x"], "a")


def test_components_of_the_role_match_the_source() -> None:
    role_vars = yaml.safe_load((ROLE / "vars" / "main.yml").read_text())
    default_components = set(role_vars["__monitoring_rules_standard_plan"]["components"])
    assert default_components - set(role_vars["__monitoring_rules_external_components"]) == ALL_COMPONENTS
    specs = yaml.safe_load((ROLE / "meta" / "argument_specs.yml").read_text())
    choices = specs["argument_specs"]["main"]["options"]["monitoring_rules_components"]["choices"]
    assert set(choices) == default_components
