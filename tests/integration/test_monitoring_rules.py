# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The role monitoring_rules with an existing Prometheus: the evaluated alerts, and the files that stay unchanged."""

from __future__ import annotations

import json
import re
import stat
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any

import pytest
import requests
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.config import GROUP_WAIT
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alerts import budget
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alerts.targets import EXPECTED
from lab.cases import refusals
from lab.debian import debian_program
from lab.playbook import Finished, Playbook
from lab.prometheus import Prometheus
from unit.local_attacker import start_attacker

find_promtool = partial(debian_program, "prometheus", "promtool")
GROUPS = ["monitoring-health", "vault-snapshot", "host-detection", "dr-drill", "vault-canary"]
SECRET = "scrape-password-7f3a"


def alerts(prometheus: Prometheus) -> dict[str, list[str]]:
    """Return the names of the evaluated alerts, by rule file."""
    alerts_by_file: dict[str, list[str]] = {}
    for group in prometheus.rules():
        names = [rule["name"] for rule in group["rules"] if rule["type"] == "alerting"]
        alerts_by_file.setdefault(Path(group["file"]).name, []).extend(names)
    return alerts_by_file


@dataclass
class Site:
    prometheus: Prometheus
    rules: Path
    playbook: Playbook

    def converge(self, *arguments: str, **changed: Any) -> Finished:
        result = self.playbook.run(*arguments, **changed)
        assert SECRET not in result.output
        return result

    def files(self) -> dict[str, str]:
        return {file.name: file.read_text() for file in self.rules.iterdir()}


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    directory = tmp_path_factory.mktemp("monitoring")
    rules = directory / "rules"
    rules.mkdir()
    (directory / "link").symlink_to("rules")
    prometheus = Prometheus(directory / "prometheus")
    prometheus.configure({}, [rules / "*.yml"], scrape_interval="1m")
    prometheus.start()
    inventory = directory / "inventory.json"
    host = {"ansible_connection": "local", "ansible_python_interpreter": sys.executable}
    inventory.write_text(json.dumps({"prometheus": {"hosts": {"primary": host}}}))
    variables = {
        "ansible_become": False,
        # Prometheus knows this directory by another path.
        "monitoring_rules_directory": f"{directory}//link/",
        "monitoring_rules_promtool": str(find_promtool()),
        "monitoring_rules_reload": "http",
        "monitoring_rules_url": prometheus.url,
        "monitoring_rules_username": "role",
        "monitoring_rules_password": SECRET,
    }
    playbook = Playbook(variables, directory / "run", inventory, "playbooks/deploy_monitoring.yml")
    yield Site(prometheus, rules, playbook)
    prometheus.kill()


def count_changes(result: Finished) -> int:
    assert result.rc == 0, result.output
    return sum(map(int, re.findall(r"changed=(\d+)", result.output)))


def test_check_mode_writes_nothing(site: Site) -> None:
    before = site.files()
    result = site.converge("--check", "--diff", monitoring_rules_components=["vault"])
    assert count_changes(result) > 0
    assert "no metrics of these components: vault" in result.flat_output
    assert site.files() == before


@pytest.fixture(scope="module")
def secondary(site: Site) -> Site:
    """Configure the Prometheus as a secondary, with one rule file and one file of scrape jobs."""
    targets = {
        "prometheus": ["a:9090", "b:9090"],
        "vault-health": {"prod": ["https://v:8200/v1/sys/health"]},
        "vault": ["v:8200"],
    }
    vault = {
        "tls_config": {"ca_file": "/etc/prometheus/ca.pem"},
        "static_configs": [{"targets": ["v:8200"], "labels": {"cluster": "prod"}}],
    }
    overrides = {
        "monitoring_rules_components": ["alertmanager"],
        "monitoring_rules_jobs": {"prometheus": "prom.main", "node": "node.all"},
        "monitoring_rules_scrape_file": str(site.rules.with_name("scrape.yml")),
        "monitoring_rules_targets": targets,
        "monitoring_rules_scrape_options": {"vault": vault},
        "monitoring_rules_blackbox": "127.0.0.1:9115",
        "monitoring_rules_overrides": {"HostClockSkew": {"threshold": 30, "for": "5m"}},
        "monitoring_rules_runbook_url": "https://wiki.example/{name}?a=b",
    }
    playbook = replace(site.playbook, variables={**site.playbook.variables, **overrides})
    site = replace(site, playbook=playbook)
    (site.rules / "dr-drill.yml").write_text("groups: [{name: obsolete, rules: [{alert: A, expr: up}]}]")
    result = site.converge(monitoring_rules_dashboard_directory=str(site.rules.with_name("grafana")))
    assert result.rc == 0, result.output
    assert result.flat_output.count("HostClockSkew can take 335 s") == 1
    assert "no metrics of these components: alertmanager, prometheus" in result.flat_output
    return site


def test_a_secondary_monitors_the_primary_with_fewer_rules(secondary: Site) -> None:
    assert set(alerts(secondary.prometheus)) == set(secondary.files()) == {"monitoring-health.yml"}
    dashboard = json.loads((secondary.rules.with_name("grafana") / "security-infrastructure.json").read_text())
    assert "'https://wiki.example/${__value.text}?a=b'" in str(dashboard)
    rules = {
        rule.get("alert"): rule
        for rule in yaml.safe_load(secondary.files()["monitoring-health.yml"])["groups"][0]["rules"]
    }
    assert "VaultDown" not in rules
    assert rules["Watchdog"]["labels"] == {"severity": "none", "component": "prometheus", "prometheus": "primary"}
    assert rules["PrometheusDown"]["expr"].startswith('up{job="prom.main"} == 0 or absent(up{job="prom.main"})')
    (skew,) = [rule for rule in secondary.prometheus.rules()[0]["rules"] if rule["name"] == "HostClockSkew"]
    assert (skew["duration"], skew["annotations"]["runbook_url"]) == (300, "https://wiki.example/host-clock-skew?a=b")
    assert "> (30)" in skew["query"]
    assert "node[.]all|vault-health" in rules["MonitoringTargetDown"]["expr"]
    scrape = secondary.rules.with_name("scrape.yml")
    jobs = {job["job_name"]: job for job in yaml.safe_load(scrape.read_text())["scrape_configs"]}
    assert jobs["prom.main"]["scrape_interval"] == "10s"
    assert jobs["vault"]["tls_config"] == {"ca_file": "/etc/prometheus/ca.pem"}
    assert jobs["vault"]["metrics_path"] == "/v1/sys/metrics"
    assert jobs["vault"]["static_configs"] == [{"targets": ["v:8200"], "labels": {"cluster": "prod"}}]
    assert jobs["vault-health"]["static_configs"][0]["labels"] == {"cluster": "prod"}
    assert jobs["vault-health"]["relabel_configs"][2]["replacement"] == "127.0.0.1:9115"


REFUSED_OPTIONS = {
    "secret": ({"targets": {}, "scrape_options": {"node": {"basic_auth": {"password": SECRET}}}}, "contains a secret"),
    "runbook": ({"runbook_url": f"https://wiki:{SECRET}@wiki/"}, "monitoring_rules_runbook_url contains a secret"),
    "component": ({"components": ["valut"]}, "value of monitoring_rules_components must be one or more of"),
    "promtool": ({"promtool": "/nowhere/promtool"}, "Cannot run /nowhere/promtool"),
    "authority": ({"ca_cert": "/nowhere/ca.pem"}, "Cannot use the CA certificates /nowhere/ca.pem"),
    "probe": ({"targets": {"vault-health": {"prod": ["https://a"]}}, "blackbox": ""}, "need a blackbox_exporter"),
    "cluster": ({"scrape_options": {}}, "The targets of the job vault have no cluster label"),
    # The rendered label is a Prometheus template, which promtool rejects.
    "template": ({"labels": {"team": "{{ '{{' }} $nothing }}"}}, "undefined variable"),
}


def test_refused_options_change_neither_files_nor_prometheus(secondary: Site) -> None:
    before, loaded = secondary.files(), secondary.prometheus.loaded_at()
    changed = {
        case: {f"monitoring_rules_{name}": value for name, value in overrides.items()}
        for case, (overrides, _message) in REFUSED_OPTIONS.items()
    }
    messages = refusals(secondary.playbook, "monitoring_rules", changed)
    assert [case for case, (_overrides, message) in REFUSED_OPTIONS.items() if message not in messages[case]] == [], (
        messages
    )
    assert SECRET not in str(messages)
    assert secondary.files() == before
    assert secondary.prometheus.loaded_at() == loaded


def test_rules_that_prometheus_does_not_load_are_reported(secondary: Site, tmp_path: Path) -> None:
    result = secondary.converge(monitoring_rules_directory=str(tmp_path / "elsewhere"), monitoring_rules_overrides={})
    assert result.rc != 0
    assert f"already loads {secondary.rules}/monitoring-health.yml" in result.flat_output
    assert not (tmp_path / "elsewhere").exists()


CHANGED_AND_NEW_FILES = {
    "monitoring_rules_labels": {"team": "a"},
    "monitoring_rules_components": ["dr_drill"],
    "monitoring_rules_targets": {"prometheus": ["a:9090"]},
}


@pytest.mark.parametrize(
    "overrides",
    [
        pytest.param(CHANGED_AND_NEW_FILES, id="written"),
        pytest.param({"monitoring_rules_state": "absent"}, id="removed"),
    ],
)
def test_files_that_prometheus_rejects_are_rolled_back(secondary: Site, overrides: dict[str, Any]) -> None:
    before, scrape = secondary.files(), secondary.rules.with_name("scrape.yml")
    jobs = scrape.read_text()
    operator_file = secondary.rules / "theirs.yml"
    # Prometheus rejects this file of the operator at the next reload. promtool checks only the role's files.
    operator_file.write_text("groups: {}")
    result = secondary.converge(**overrides)
    operator_file.unlink()
    assert result.rc != 0
    assert "returned HTTP 500: failed to reload config" in result.flat_output
    assert secondary.files() == before
    assert scrape.read_text() == jobs
    assert "PrometheusDown" in alerts(secondary.prometheus)["monitoring-health.yml"]


def test_next_run_reloads_after_an_interrupted_run(secondary: Site) -> None:
    file = secondary.rules / "monitoring-health.yml"
    text = file.read_text()
    file.write_text(text.replace("alert: PrometheusDown", "alert: PrometheusOther"))
    requests.post(f"{secondary.prometheus.url}/-/reload", timeout=30).raise_for_status()
    # The file is correct again, but Prometheus has not reloaded it.
    file.write_text(text)
    assert count_changes(secondary.converge()) == 1
    assert "PrometheusDown" in alerts(secondary.prometheus)["monitoring-health.yml"]


def test_the_role_removes_its_files(secondary: Site) -> None:
    assert count_changes(secondary.converge(monitoring_rules_state="absent")) > 0
    assert not secondary.files()
    assert not secondary.rules.with_name("scrape.yml").exists()
    assert alerts(secondary.prometheus) == {}
    assert count_changes(secondary.converge(monitoring_rules_state="absent")) == 0


def test_the_manifest_for_kubernetes_has_the_same_rules(site: Site, tmp_path: Path) -> None:
    play = tmp_path / "play.json"
    role = {"name": "custodes.security_dr.monitoring_rules", "tasks_from": "kubernetes"}
    tasks = [{"name": "Write the manifest", "ansible.builtin.include_role": role}]
    play.write_text(json.dumps([{"hosts": "prometheus", "gather_facts": False, "tasks": tasks * 2}]))
    manifest = tmp_path / "rule.yml"
    variables = {
        "monitoring_rules_kubernetes_manifest": str(manifest),
        "monitoring_rules_jobs": {"node": "node-exporter"},
        "monitoring_rules_labels": {"team": "security"},
    }
    run = replace(site.playbook, variables=variables, name=str(play))
    # The second task changes nothing.
    assert count_changes(run.run()) == 1
    resource = yaml.safe_load(manifest.read_text())
    assert (resource["kind"], resource["metadata"]["namespace"]) == ("PrometheusRule", "monitoring")
    assert [group["name"] for group in resource["spec"]["groups"]] == GROUPS
    alert_rules = [rule for group in resource["spec"]["groups"] for rule in group["rules"] if "alert" in rule]
    assert {rule["labels"].get("team") for rule in alert_rules} == {"security"}
    (missing,) = [rule for rule in alert_rules if rule["alert"] == "HostDetectionMissing"]
    assert missing["expr"].startswith('up{job="node-exporter"} == 1')
    rules = tmp_path / "rules.yml"
    rules.write_text(json.dumps({"groups": resource["spec"]["groups"]}))
    check_run = subprocess.run([find_promtool(), "check", "rules", rules], capture_output=True, text=True, check=False)
    assert check_run.returncode == 0, check_run.stderr


OPERATOR_CONFIG = f"scrape_configs: [{{job_name: theirs, basic_auth: {{username: a, password: {SECRET}}}}}]\n"


def make_configure_playbook(site: Site, directory: Path) -> Playbook:
    """Return a playbook that writes the files of monitoring_rules_install, and does nothing else."""
    play = directory / "play.json"
    role = {"name": "custodes.security_dr.monitoring_rules", "tasks_from": "configure"}
    tasks = [{"name": "Write the configuration", "ansible.builtin.include_role": role}]
    play.write_text(json.dumps([{"hosts": "prometheus", "gather_facts": False, "tasks": tasks}]))
    variables = {
        "monitoring_rules_install": True,
        "monitoring_rules_directory": str(directory / "rules"),
        "monitoring_rules_promtool": str(find_promtool()),
        # Select every component of monitoring-health, because a test checks the time limit of those alerts.
        "monitoring_rules_components": ["alertmanager", "vault", "fluent_bit", "loki", "certificates"],
        "monitoring_rules_targets": {"prometheus": ["a:9090", "b:9090"], "fluent-bit": ["h:2020"]},
        "monitoring_rules_alertmanagers": ["a:9093"],
        "monitoring_rules_config": {"global": {"external_labels": {"region": "eu", "replica": "a"}}},
        "__monitoring_rules_config_file": str(directory / "prometheus.yml"),
    }
    return replace(site.playbook, variables=variables, name=str(play))


@pytest.fixture(scope="module")
def rendered(site: Site, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return the directory with prometheus.yml and the rules that the role writes over an operator's file."""
    directory = tmp_path_factory.mktemp("rendered")
    (directory / "prometheus.yml").write_text(OPERATOR_CONFIG)
    (directory / "prometheus.yml").chmod(0o640)
    result = make_configure_playbook(site, directory).run("--diff")
    assert count_changes(result) > 0
    assert SECRET not in result.output
    assert "job_name: theirs" not in result.output
    return directory


def test_the_operators_configuration_is_kept(rendered: Path) -> None:
    config, backup = rendered / "prometheus.yml", rendered / "prometheus.yml.orig"
    assert backup.read_text() == OPERATOR_CONFIG
    assert [stat.S_IMODE(file.stat().st_mode) for file in (config, backup)] == [0o640, 0o640]


def test_only_the_roles_own_configuration_is_shown_and_not_kept(site: Site, rendered: Path, tmp_path: Path) -> None:
    config, backup = tmp_path / "prometheus.yml", tmp_path / "prometheus.yml.orig"
    run = make_configure_playbook(site, tmp_path)
    config.write_text(OPERATOR_CONFIG)
    result = run.run("--check", "--diff")
    assert count_changes(result) > 0
    assert SECRET not in result.output
    config.write_text((rendered / "prometheus.yml").read_text())
    assert "+      - b:9093" in run.run("--diff", monitoring_rules_alertmanagers=["b:9093"]).output
    assert not backup.exists()
    # A later manual change does not replace the first backup copy.
    backup.write_text(OPERATOR_CONFIG)
    config.write_text("scrape_configs: []\n")
    assert count_changes(run.run()) > 0
    assert backup.read_text() == OPERATOR_CONFIG


def test_link_owned_by_the_prometheus_user_is_refused(site: Site, tmp_path: Path) -> None:
    with start_attacker() as attacker:
        attacker.run("ln -s ../private/file prometheus.yml")
        run = make_configure_playbook(site, tmp_path)
        result = run.run("--diff", __monitoring_rules_config_file=str(attacker.home / "prometheus.yml"))
        assert result.rc != 0
        assert "link that another user" in result.output
        attacker.assert_no_harm(result.output)


def test_promtool_does_not_read_the_links_of_the_prometheus_user(site: Site, tmp_path: Path) -> None:
    with start_attacker() as attacker:
        attacker.run("mkdir rules; ln -s ../../private/file rules/planted.yml")
        result = make_configure_playbook(site, tmp_path).run(monitoring_rules_directory=str(attacker.home / "rules"))
        assert result.rc == 0, result.output


def test_link_that_appears_after_the_check_is_refused(site: Site, tmp_path: Path) -> None:
    with start_attacker() as attacker:
        attacker.run("mkdir rules")
        # This simulates an attacker who wins the race: the link appears while the first rule file is validated.
        rules, promtool = attacker.home / "rules", tmp_path / "promtool"
        promtool.write_text(f"#!/bin/sh\n[ -L {rules} ] || {{ rmdir {rules} && ln -s ../private {rules}; }}\n")
        promtool.chmod(0o755)
        run = make_configure_playbook(site, tmp_path)
        result = run.run("--diff", monitoring_rules_directory=str(rules), monitoring_rules_promtool=str(promtool))
        attacker.assert_no_harm(result.output)
        assert result.rc != 0
        assert "link that another user" in result.flat_output


def test_packaged_prometheus_gets_a_complete_configuration(rendered: Path) -> None:
    config = yaml.safe_load((rendered / "prometheus.yml").read_text())
    assert config["global"]["external_labels"] == {"region": "eu", "replica": "a"}
    assert config["alerting"]["alert_relabel_configs"] == [
        {"action": "labeldrop", "regex": "prometheus_replica|__replica__|replica"}
    ]
    assert config["rule_files"] == [f"{rendered}/rules/*.yml"]
    assert config["alerting"]["alertmanagers"] == [{"static_configs": [{"targets": ["a:9093"]}]}]
    assert {job["job_name"]: job.get("metrics_path") for job in config["scrape_configs"]} == {
        "prometheus": None,
        "fluent-bit": "/api/v2/metrics/prometheus",
    }


def test_the_time_budget_uses_the_configured_intervals(rendered: Path) -> None:
    (group,) = yaml.safe_load((rendered / "rules" / "monitoring-health.yml").read_text())["groups"]
    jobs = yaml.safe_load((rendered / "prometheus.yml").read_text())["scrape_configs"]
    assert group["interval"] == f"{budget.EVALUATION_INTERVAL}s"
    assert {(job["scrape_interval"], job["scrape_timeout"]) for job in jobs} == {
        (f"{budget.SCRAPE_INTERVAL}s", f"{budget.SCRAPE_TIMEOUT}s")
    }
    assert set(GROUP_WAIT.values()) == {f"{budget.GROUP_WAIT}s"}
    expected = {rule["labels"]["job"]: rule["expr"] for rule in group["rules"] if rule.get("record") == EXPECTED}
    assert (expected["prometheus"], expected["node"]) == ("vector(2)", "vector(0)")
