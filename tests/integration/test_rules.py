# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The alert rules, checked with Prometheus' promtool: each rule is valid and tested, and links to its runbook."""

from __future__ import annotations

import json
import os
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml
from lab.debian import debian_program
from lab.processes import Server

ROOT = Path(__file__).resolve().parents[2]
RULES = sorted((ROOT / "roles").glob("*/files/*.rules.yml"))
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
    assert RULES
    assert TESTS


@pytest.mark.parametrize("file", RULES, ids=lambda path: path.name)
def test_the_rules_are_valid(promtool: str, file: Path) -> None:
    run(promtool, "check", "rules", str(file))


def split(file: Path, directory: Path) -> Iterator[Path]:
    """Write each test of a file to its own file, with only the alerts that it names and their recording rules.

    promtool evaluates every rule at every step. Evaluating the other alerts would take 80% of its run time.
    """
    # Like promtool, keep values such as 0x3600 as strings.
    tests = yaml.load(file.read_text(), Loader=yaml.BaseLoader)  # noqa: S506
    (source,) = tests["rule_files"]
    (group,) = yaml.safe_load((file.parent / source).read_text())["groups"]
    for number, test in enumerate(tests["tests"]):
        assert set(test) == {"name", "interval", "input_series", "alert_rule_test"}, test["name"]
        alert_names = {case["alertname"] for case in test["alert_rule_test"]}
        alerts = [rule for rule in group["rules"] if rule.get("alert") in alert_names]
        assert alert_names == {rule["alert"] for rule in alerts}, test["name"]
        records = [rule for rule in group["rules"] if "record" in rule]
        uses_records = any(rule["record"] in json.dumps(alerts) for rule in records)
        rules = [rule for rule in group["rules"] if rule in alerts or (uses_records and rule in records)]
        (directory / f"{number}.rules.yml").write_text(json.dumps({"groups": [{**group, "rules": rules}]}))
        test_file = directory / f"{number}.test.yml"
        test_file.write_text(json.dumps({**tests, "rule_files": [f"{number}.rules.yml"], "tests": [test]}))
        yield test_file


@pytest.mark.parametrize("file", TESTS, ids=lambda path: path.name)
def test_alerts_fire_when_they_should(promtool: str, file: Path, tmp_path: Path) -> None:
    run(promtool, "test", "rules", *map(str, split(file, tmp_path)))


@pytest.mark.parametrize("file", RULES, ids=lambda path: path.name)
def test_each_alert_is_tested_and_links_to_its_runbook(file: Path) -> None:
    tests_text = "".join(path.read_text() for path in TESTS)
    alerts = [
        rule for group in yaml.safe_load(file.read_text())["groups"] for rule in group["rules"] if "alert" in rule
    ]
    assert alerts
    for rule in alerts:
        assert f"alertname: {rule['alert']}\n" in tests_text, "no test in which the alert fires"
        # An alert that always fires goes to a heartbeat, and must not notify on-call.
        assert rule["labels"]["severity"] in (("none",) if rule["alert"] == "Watchdog" else ("critical", "warning"))
        assert {"summary", "description", "runbook_url"} == set(rule["annotations"])
        base, page = rule["annotations"]["runbook_url"].split("/blob/main/")
        assert base == "https://github.com/custodes/security_dr"
        assert (ROOT / page).read_text().startswith(f"# {rule['alert']}\n")
        assert Path(page).stem == re.sub(r"(?<=.)(?=[A-Z])", "-", rule["alert"]).lower()


def test_each_runbook_of_an_alert_belongs_to_an_existing_alert() -> None:
    rules_text = "".join(file.read_text() for file in RULES)
    pages = sorted((ROOT / "docs" / "runbooks" / "alerts").glob("*.md"))
    assert pages
    for page in pages:
        assert f"/docs/runbooks/alerts/{page.name}\n" in rules_text, page
