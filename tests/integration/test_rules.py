# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The alert rules, checked with Prometheus' promtool: each rule is tested, and links to its runbook."""

from __future__ import annotations

import json
import os
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alerts import budget
from lab.debian import debian_program
from lab.processes import Server
from lab.situations import HISTORY, RULE_FILES, SITUATIONS, STEP, Situation, read_rules

ROOT = Path(__file__).resolve().parents[2]
ALL_RULES = read_rules()
EXPORTERS = ("node", "cert-manager", "x509-certificate-exporter", "fluent-bit")
TESTS = sorted(Path(__file__).with_name("rules").glob("*.test.yml"))


@pytest.fixture(scope="module")
def promtool() -> str:
    return str(debian_program("prometheus", "promtool"))


def run(*command: str) -> None:
    # Unset TMPDIR. For each test, promtool preallocates a file of 128 MiB, which is slow on a file system in memory.
    environment = {name: value for name, value in os.environ.items() if name != "TMPDIR"} | Server.base_env
    result = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr


def test_there_are_rules_and_tests() -> None:
    assert RULE_FILES
    assert TESTS


def with_records(alerts: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """Return the alerts, preceded by the recording rules that they use directly or indirectly."""
    rules = alerts
    for rule in reversed(ALL_RULES):
        if "record" in rule and any(rule["record"] in user["expr"] for user in rules):
            rules = [rule, *rules]
    return rules


def split(file: Path, directory: Path) -> Iterator[Path]:
    """Write each test of a file to its own file, with only the alerts that it names and their recording rules.

    promtool evaluates every rule at every step. Evaluating the other alerts would take 80% of its run time.
    """
    # Like promtool, keep values such as 0x3600 as strings.
    tests = yaml.load(file.read_text(), Loader=yaml.BaseLoader)  # noqa: S506
    (source,) = tests["rule_files"]
    (group,) = yaml.safe_load((file.parent / source).read_text())["groups"]
    for number, test in enumerate(tests["tests"]):
        cases = [case["alertname"] for case in test.get("alert_rule_test", [])]
        cases += re.findall(
            r'alertname=~?"([^"]+)"', "".join(case["expr"] for case in test.get("promql_expr_test", []))
        )
        alert_names = {name for names in cases for name in names.split("|")}
        assert alert_names, test["name"]
        alerts = [rule for rule in group["rules"] if rule.get("alert") in alert_names]
        assert alert_names == {rule["alert"] for rule in alerts}, test["name"]
        for sample in (sample for case in test.get("promql_expr_test", []) for sample in case.get("exp_samples", [])):
            sample["value"] = float(sample["value"])
        rules = with_records(alerts)
        (directory / f"{number}.rules.yml").write_text(json.dumps({"groups": [{**group, "rules": rules}]}))
        test_file = directory / f"{number}.test.yml"
        test_file.write_text(json.dumps({**tests, "rule_files": [f"{number}.rules.yml"], "tests": [test]}))
        yield test_file


@pytest.mark.parametrize("file", TESTS, ids=lambda path: path.name)
def test_alerts_fire_when_they_should(promtool: str, file: Path, tmp_path: Path) -> None:
    run(promtool, "test", "rules", *map(str, split(file, tmp_path)))


def write_situation_test(situation: Situation, directory: Path) -> Path:
    """Write a promtool test: the alert fires within its budget and keeps firing, and the near miss never fires it."""
    fired = HISTORY + situation.budget - budget.SCRAPE_INTERVAL - budget.GROUP_WAIT
    end = fired + 600
    inputs = []
    for series in situation.simulate():
        labels = "".join(f'{name}="{value}",' for name, value in series.target._asdict().items())
        values = series.values(HISTORY, HISTORY // STEP, (end - HISTORY) // STEP + 1)
        texts = ["stale" if value is None else f"{value:f}" for value in values]
        # One scrape of each exporter fails while the alert fires. For other targets, that failure has its own alerts.
        if series.target.job in EXPORTERS and "stale" not in texts:
            texts[fired // STEP + 30] = "0" if series.name == "up{}" else "stale"
        inputs.append({"series": series.name.replace("{", "{" + labels), "values": " ".join(texts)})
    firing = f'ALERTS{{alertname="{situation.alert}", alertstate="firing"'
    queries = [
        (HISTORY - STEP, f"absent(count_over_time({firing}}}[1d]))"),
        (end, f'max(count_over_time({firing}, cluster="{situation.alert}"}}[605s])) == bool 61'),
        (end, f'absent(count_over_time({firing}, cluster!="{situation.alert}"}}[1d]))'),
    ]
    cases = [
        {"eval_time": f"{time}s", "expr": f"sum({query})", "exp_samples": [{"labels": "{}", "value": 1}]}
        for time, query in queries
    ]
    rules = with_records([rule for rule in ALL_RULES if rule.get("alert") == situation.alert])
    rule_file, test_file = (directory / f"{situation.alert}.{kind}.yml" for kind in ("rules", "test"))
    rule_file.write_text(json.dumps({"groups": [{"name": "situation", "rules": rules}]}))
    test = {"interval": f"{STEP}s", "input_series": inputs, "promql_expr_test": cases}
    test_file.write_text(json.dumps({"rule_files": [rule_file.name], "evaluation_interval": "10s", "tests": [test]}))
    return test_file


def test_each_fault_fires_its_alert_without_flapping_and_no_near_miss_does(promtool: str, tmp_path: Path) -> None:
    run(promtool, "test", "rules", *(str(write_situation_test(situation, tmp_path)) for situation in SITUATIONS))


def test_each_alert_has_a_situation_with_its_budget() -> None:
    situations = {situation.alert: situation for situation in SITUATIONS}
    alerts = [rule for rule in ALL_RULES if rule.get("alert") not in (None, "Watchdog")]
    assert sorted(situation.alert for situation in SITUATIONS) == sorted({rule["alert"] for rule in alerts})
    for rule in alerts:
        situation = situations[rule["alert"]]
        assert budget.worst_case_seconds(rule) <= situation.budget, situation


@pytest.mark.parametrize("file", RULE_FILES, ids=lambda path: path.name)
def test_each_alert_links_to_its_runbook(file: Path) -> None:
    alerts = [
        rule for group in yaml.safe_load(file.read_text())["groups"] for rule in group["rules"] if "alert" in rule
    ]
    assert alerts
    for rule in alerts:
        # An alert that always fires goes to a heartbeat, and must not notify on-call.
        assert rule["labels"]["severity"] in (("none",) if rule["alert"] == "Watchdog" else ("critical", "warning"))
        assert {"summary", "description", "runbook_url"} == set(rule["annotations"])
        base, page = rule["annotations"]["runbook_url"].split("/blob/main/")
        assert base == "https://github.com/custodes/security_dr"
        assert (ROOT / page).is_file()
