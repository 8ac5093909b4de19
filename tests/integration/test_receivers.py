# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Assess and test the receivers of a team's own routes, on a real Alertmanager. The webhooks are simulated."""

from __future__ import annotations

import json
import shlex
import sys
import time
from contextlib import ExitStack

import pytest
import requests
import yaml
from ansible_collections.custodes.security_dr.plugins.filter.monitoring_rules import monitoring_rules
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import AlertingError
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.counters import read_counters
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.delivery import DeliveryTest
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.job import assess
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.prediction.failures import ROWS
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.report import build_report
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.api import Http
from lab.alertmanager import Alertmanager
from lab.exporter import Exporter
from lab.playbook import Playbook
from lab.processes import wait_for
from lab.prometheus import Prometheus
from lab.receiver import HANG, Receiver
from lab.watched import build_our_rules, find_promtool, read_stack, write_rules

SKIPPED = [row.id for row in ROWS if row.id != "grafana_down"]


class Team:
    """A stack that routes only `severity: page`, and in which such an alert inhibits the warnings of its namespace."""

    def __init__(self, directory, stack, *, has_heartbeat):
        self.hooks = stack.enter_context(Receiver())
        routes = [{"match": {"severity": "page"}, "receiver": "pager"}]
        if has_heartbeat:
            routes.append({"match": {"alertname": "Watchdog"}, "receiver": "beat"})
        names = [route["receiver"] for route in routes]
        receivers = [{"name": name, "webhook_configs": [{"url": f"{self.hooks.http}/{name}"}]} for name in names]
        inhibition = {"source_match": {"severity": "page"}, "target_match": {"severity": "warning"}}
        config = {
            "route": {"receiver": "null", "group_by": ["alertname", "job", "instance"], "routes": routes},
            "receivers": [{"name": "null"}, *receivers],
            "inhibit_rules": [{**inhibition, "equal": ["namespace"]}],
        }
        alertmanager, self.prometheus = Alertmanager(directory, "", config), Prometheus(directory)
        self._config_file = alertmanager.config_file
        self.url, self.http = alertmanager.url, Http(alertmanager.url)
        rule = {"alert": "Down", "expr": "up == 0", "for": "30s", "labels": {"severity": "page"}}
        rules = write_rules(directory / "rules.yml", [{"name": "team", "rules": [rule]}])
        boards = stack.enter_context(Exporter(lambda _path: "grafana_build_info 1\n"))
        jobs = {"boards": [boards.address], "core": [alertmanager.address]}
        self.prometheus.configure(jobs, [rules], [alertmanager.address], scrape_interval="3s", evaluation_interval="3s")
        for server in (alertmanager, self.prometheus):
            stack.callback(server.kill)
            server.start()
        wait_for("the scrapes", lambda: len(self.prometheus.query("up offset 3s == 1")) == 2, 90)

    def fire(self, name, severity="page"):
        alert = {"labels": {"alertname": name, "severity": severity}, "startsAt": "2020-01-01T00:00:00Z"}
        assert self.http("POST", "/api/v2/alerts", [alert])[0] == 200

    def wait(self, accepted, failed):
        wait_for(
            "the counts", lambda: read_counters(self.http, "").select("webhook", [])[1:3] == (accepted, failed), 30
        )

    def move_pager(self):
        """Change the URL, and wait until Prometheus has seen the reload."""
        self._config_file.write_text(self._config_file.read_text().replace("/pager", "/moved"))
        since = time.time()
        assert self.http("POST", "/-/reload")[0] == 200
        loaded = f"alertmanager_config_last_reload_success_timestamp_seconds offset 3s > {since}"
        wait_for("a sample", lambda: self.prometheus.query(loaded), 30)

    def list_states(self):
        alerts = requests.get(f"{self.url}/api/v2/alerts", timeout=30).json()
        return {alert["labels"]["alertname"]: alert["status"]["state"] for alert in alerts}

    def predict(self):
        (row,) = assess(read_stack(self.prometheus.url), find_promtool(), SKIPPED)["rows"]
        return row["verdict"], row["cases"][0]["is_receiver_proven"]


@pytest.fixture
def start(tmp_path):
    with ExitStack() as stack:
        yield lambda **options: Team(tmp_path, stack, **options)


def test_the_newest_evidence_on_the_only_hook_wins(start):
    team = start(has_heartbeat=False)
    assert team.predict() == ("paged", False)
    team.hooks.answer("pager", 404)
    team.fire("First")
    team.wait(accepted=0, failed=1)
    assert team.predict() == ("nobody", False)

    wait_for("a sample", lambda: team.prometheus.query("alertmanager_notifications_failed_total offset 3s > 0"), 30)
    team.hooks.answer("pager", 200)
    team.fire("Second")
    team.wait(accepted=1, failed=1)
    assert team.predict() == ("paged", True)

    team.hooks.answer("pager", 404)
    team.fire("Third")
    team.wait(accepted=1, failed=2)
    assert team.predict() == ("unknown", False)


@pytest.mark.parametrize("has_heartbeat", [True, False], ids=["shared counters", "the only hook"])
def test_a_new_url_ends_the_proof_until_the_next_delivery(start, has_heartbeat):
    team = start(has_heartbeat=has_heartbeat)
    test = DeliveryTest(team.http, team.url)
    test.run(test.plan(["pager"]), {}, 0)
    assert team.predict() == ("paged", True)
    team.move_pager()
    assert team.predict() == ("paged", False)
    team.fire("Real")
    wait_for("the page", lambda: team.hooks.arrived("moved"), 30)
    wait_for("the counts", lambda: team.predict() == ("paged", not has_heartbeat), 30)


def test_the_printed_command_proves_a_pager_beside_a_heartbeat(start, tmp_path):
    team = start(has_heartbeat=True)
    team.fire("Watchdog", "none")
    team.wait(accepted=1, failed=0)
    assert team.predict() == ("paged", False)
    team.hooks.answer("pager", 404)
    team.fire("Real")
    team.wait(accepted=1, failed=1)
    variables = {"monitoring_prometheus": team.prometheus.url, "monitoring_rules_promtool": find_promtool()}
    assessment = Playbook(variables, tmp_path / "assess", None, "playbooks/assess_monitoring.yml")
    result = assessment.run(monitoring_assess_skip=SKIPPED)
    assert "1 accepted, 1 failed" in result.flat_output, result.output
    (command,) = [line for line in result.output.splitlines() if "security_dr.test_alert_delivery" in line]
    _program, *words = shlex.split(command)
    name = "custodes.security_dr.test_alert_delivery"
    words.remove(name)
    playbook = Playbook({}, tmp_path / "test", None, name)
    team.hooks.answer("pager", 200)
    team.hooks.forget("pager")

    assert "add: -e alert_delivery_confirm=true" in playbook.run(*words).flat_output
    assert not team.hooks.arrived("pager")
    result = playbook.run(*words, alert_delivery_confirm=True)

    assert result.rc == 0, result.output
    ((alert,),) = [arrival.body["alerts"] for arrival in team.hooks.arrived("pager")]
    assert alert["labels"]["alertname"].startswith("DeliveryTest")
    assert team.list_states() == {"Watchdog": "active", "Real": "active"}
    assert team.predict() == ("paged", True)
    team.hooks.answer("pager", 404)
    team.fire("Later")
    team.wait(accepted=2, failed=2)
    assert team.predict() == ("unknown", False)


def test_alerts_during_a_test_are_not_inhibited_and_prove_no_hanging_hook(start):
    team = start(has_heartbeat=True)
    team.hooks.answer("pager", HANG)
    states = set()

    def sleep(seconds):
        team.fire("Disk", "warning")
        team.fire("Watchdog", "none")
        time.sleep(min(seconds, 1))
        states.add(team.list_states()["Disk"])

    test = DeliveryTest(team.http, team.url, sleep=sleep)
    plan = test.plan(["pager"])
    test.run(plan, {}, 0)
    assert (plan[0]["result"], states) == ("inconclusive", {"active"})


def test_the_printed_setting_closes_the_rows_of_a_critical_alert_and_of_a_warning(start, tmp_path):
    team = start(has_heartbeat=False)
    source = {"groups": [{**group, "interval": "3s"} for group in build_our_rules("mon-1")]}
    jobs = {"grafana": "boards", "alertmanager": "core"}

    def deploy(monitoring_rules_labels):
        rules = monitoring_rules(source, ["grafana", "alertmanager"], "mon-1", jobs, monitoring_rules_labels)
        write_rules(tmp_path / "rules.yml", rules["groups"])
        team.prometheus.kill()
        team.prometheus.start()
        skipped = set(SKIPPED) - {"target_vanishes"}
        return build_report(assess(read_stack(team.prometheus.url), find_promtool(), skipped)).rows

    unrouted = [row for row in deploy({}) if "notifies nobody" in row.evidence.seen]
    assert len({row.title for row in unrouted}) == 2
    (setting,) = {row.fix.command for row in unrouted}
    rows = deploy(**yaml.safe_load(setting))
    assert {row.verdict.text for row in rows} == {"paged"}, rows


def test_a_route_without_groups_and_with_two_receivers_is_announced(tmp_path):
    with Receiver() as hooks, ExitStack() as stack:
        hooks.answer("chat", body={"ok": True})
        receivers = [
            {"name": "chat", "slack_configs": [{"api_url": f"{hooks.http}/chat"}]},
            {"name": "pager", "webhook_configs": [{"url": f"{hooks.http}/pager"}]},
        ]
        routes = [{"continue": True}, {"match_re": {"team": "db|web"}, "receiver": "pager"}]
        route = {"receiver": "chat", "group_interval": "10s", "routes": routes}
        server = Alertmanager(tmp_path, "", {"route": route, "receivers": receivers})
        stack.callback(server.kill)
        server.start()
        test = DeliveryTest(Http(server.url), server.url)
        _chat, pager = plan = test.plan(["pager"])
        assert "chat, pager" in pager["detail"]
        assert "10 s" in pager["detail"]
        test.run(plan, {}, 0)
        assert pager["result"] == "accepted"
        wait_for("the resolution", lambda: hooks.arrived("pager")[-1].body["status"] == "resolved", 30)


def test_the_playbook_finds_the_alertmanager_by_a_group_or_by_its_address(start, tmp_path):
    team = start(has_heartbeat=False)
    password = "word-5c1d0e7a9b"
    for group, variables in {
        "alertmanager": {"alertmanager_routes_url": team.url, "monitoring_prometheus": team.hooks.http},
        "prometheus": {"monitoring_rules_url": team.prometheus.url},
        "other": {"monitoring_alertmanager": team.url, "monitoring_username": "ada", "monitoring_password": password},
    }.items():
        host = {"ansible_connection": "local", "ansible_python_interpreter": sys.executable}
        inventory = tmp_path / f"{group}.json"
        inventory.write_text(json.dumps({"all": {"vars": variables}, group: {"hosts": {"mon-1": host}}}))
        result = Playbook({}, tmp_path / f"run-{group}", inventory, "playbooks/test_alert_delivery.yml").run("-Cvvv")
        assert result.rc == 0, result.output
        assert "pager (webhook): planned" in result.output
        assert password not in result.output


def test_a_simulated_query_frontend_gets_a_clear_message():
    with Receiver() as simulated:
        simulated.answer("api/v1/status/runtimeinfo", body={"data": {}})
        simulated.answer("api/v1/status/config", 404)
        with pytest.raises(AlertingError, match=r"status/config returned HTTP 404.*Thanos"):
            read_stack(simulated.http)
