# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Assess a real Prometheus and Alertmanager with single rules and routes. The other targets are simulated.

test_predicted_pages.py causes the failures.
"""

from __future__ import annotations

import copy
import json
import ssl
import sys
import time
from contextlib import ExitStack
from datetime import UTC, datetime, timedelta
from functools import partial
from types import SimpleNamespace

import pytest
import requests
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.job import assess
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.links import find_link_problem
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.prediction import series
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.prediction.failures import ROWS
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.prediction.rulebook import (
    Rulebook,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus import api as client
from lab.alertmanager import Alertmanager
from lab.default_output import count_other_lines, use_defaults
from lab.exporter import Exporter
from lab.pki import Authority
from lab.playbook import Playbook
from lab.processes import wait_for
from lab.prometheus import Prometheus
from lab.receiver import Receiver
from lab.watched import find_promtool, read_stack, write_rules

DOWN = 'up{job="boards"} == 0'
SENT = "fluentbit_output_proc_records_total"
SECRET = "hook-5c1d0e7a9b"
RULES = {
    # name: row, expression, for, verdict, and the range of the bound
    "Plain": ("grafana_down", DOWN, "1m", "paged", (90, 100)),
    "Patient": ("grafana_down", DOWN, "3h", "late", (10830, 10840)),
    "Average": ("grafana_down", 'avg_over_time(up{job="boards"}[30m]) < 0.5', "0s", "late", (930, 1100)),
    "ValueOfDeadTarget": ("grafana_down", "grafana_build_info == 0", "0s", "nobody", None),
    "Yesterday": ("grafana_down", "grafana_build_info offset 1h unless grafana_build_info", "0s", "paged", (30, 40)),
    "Brief": ("grafana_down", 'changes(up{job="boards"}[10s]) > 0', "0s", "unknown", None),
    "ThisCentury": ("grafana_down", f"{DOWN} and on () year() > 2000", "0s", "paged", (30, 40)),
    "TenthOfFleet": ("shipper_stops", 'count(up{job="ship"} == 0) / count(up{job="ship"}) > 0.1', "0s", "nobody", None),
    "WholeFleet": ("shipper_stops", 'sum(up{job="ship"}) < 20', "0s", "paged", (30, 40)),
    "AllButOne": ("shipper_stops", 'up{job="ship",instance!="host-13"} == 0', "0s", "nobody", None),
    "Stalled": ("log_backend_down", f"rate({SENT}[1m]) == 0", "0s", "paged", (95, 110)),
    "StalledFleet": ("log_backend_down", f"sum(rate({SENT}[1m])) == 0", "0s", "paged", (95, 110)),
    "OneSample": ("log_backend_down", f"rate({SENT}[2s]) == 0", "0s", "nobody", None),
    "Dropped": ("log_backend_down", "rate(fluentbit_output_dropped_records_total[1m]) > 0", "0s", "unknown", None),
    "OldBackup": ("backups_stop", "time() - (vault_backup_success_time > 0) > 172800", "0s", "late", (172800, 190000)),
    "Expiring": (
        "certificate_not_renewed",
        "0 < x509_cert_not_after - time() < 7 * 86400",
        "1h",
        "paged",
        (293 * 86400 - 3600, 296 * 86400),
    ),
}
OTHER_RULES = {
    "AnyDown": [{"alert": "AnyDown", "expr": "up == 0", "labels": {"note": "<b>{{ $labels.job }}</b>"}}],
    "Heartbeat": [{"alert": "Watchdog", "expr": "vector(1)"}],
    "Standing": [{"alert": "Standing", "expr": "grafana_build_info"}],
    "Lasting": [{"alert": "Lasting", "expr": 'up{job="boards"}'}],
    "OwnBackup": [{"alert": "VaultBackupOld", "expr": "nightly_age_hours > 26"}],
    "Recording": [{"record": "boards:up", "expr": 'min(up{job="boards"})'}],
    "Recorded": [{"alert": "Recorded", "expr": "boards:up == 0"}],
    "Cardinality": [{"alert": "Cardinality", "expr": 'count({__name__=~".+"}) > 1e6'}],
    "Broken": [{"alert": "Broken", "expr": "(up * on () up) == 0"}],
}
ODD = 'a "b"}, \\ \N{SNOWMAN} {{ 1 + 1 }}'


def simulate(path):
    if path == "/metrics":
        expiry = int(time.time()) + 300 * 86400
        return f"grafana_build_info 1\nvault_backup_success_time {time.time() - 500}\nx509_cert_not_after {expiry}\n"
    return f'{SENT}{{name="es.0"}} {time.monotonic() * 100}\nfluentbit_output_dropped_records_total{{name="es.0"}} 0\n'


@pytest.fixture(scope="module")
def servers(tmp_path_factory):
    directory = tmp_path_factory.mktemp("assessed")
    groups = {name: [{"alert": name, "expr": case[1], "for": case[2]}] for name, case in RULES.items()} | OTHER_RULES
    rules = write_rules(directory / "rules.yml", [{"name": name, "rules": rules} for name, rules in groups.items()])
    with ExitStack() as stack:
        hook = f"{stack.enter_context(Receiver()).http}/{SECRET}"
        boards, shipper = (stack.enter_context(Exporter(simulate)).address for _number in range(2))
        alertmanager, prometheus = Alertmanager(directory, hook), Prometheus(directory)
        hosts = [{"targets": [shipper], "labels": {"instance": f"host-{number}"}} for number in range(20)]
        jobs = {
            "core": [f"localhost:{prometheus.port}", alertmanager.address],
            "boards": {"static_configs": [{"targets": [boards], "labels": {"odd": ODD}}]},
            "ship": {"metrics_path": "/api/v1/metrics/prometheus", "static_configs": hosts},
        }
        timing = {"scrape_interval": "2s", "evaluation_interval": "2s", "external_labels": {"site": "east"}}
        prometheus.configure(jobs, [rules], [alertmanager.address], **timing)
        for server in (alertmanager, prometheus):
            stack.callback(server.kill)
            server.start()
        found = SimpleNamespace(prometheus=prometheus, alertmanager=alertmanager, hook=hook)
        wait_for("all rates", lambda: len(prometheus.query(f"{SENT} offset 6s")) == 20, 120)
        wait_for("a moment without a failed scrape", lambda: freeze(found), 120)
        yield found


def freeze(servers):
    """Let all tests see one moment, because a scrape can time out on a busy machine. Return whether it is healthy."""
    http, moment = client.Http(servers.prometheus.url), time.time() - 3
    servers.stack, servers.groups = read_stack(http.url), servers.prometheus.rules()
    (monitor,) = servers.stack.monitors
    monitor.api = client.Prometheus(lambda method, path: http(method, f"{path}&time={moment}"), http.url)
    active = {rule.name for rule, _alert in Rulebook(servers.groups).list_active()}
    has_failure = any(target.error for target in monitor.targets.values()) or monitor.api.query("up == 0")
    return not has_failure and active - {"OneSample"} == {"Standing", "Lasting", "Watchdog"}


def configure(servers, route=None, **sections):
    receivers = [{"name": name, "webhook_configs": [{"url": servers.hook}]} for name in ("pager", "outside")]
    route = {"receiver": "pager", "group_by": ["..."], **(route or {})}
    config = {"route": route, "receivers": [*receivers, {"name": "null"}], **sections}
    servers.alertmanager.config_file.write_text(json.dumps(config))
    requests.post(f"{servers.alertmanager.url}/-/reload", timeout=30).raise_for_status()


def read(servers, *groups, **config):
    """Return the stack as if it had only these groups of rules, and the alert Standing."""
    configure(servers, **config)
    (monitor,), (notifier,) = servers.stack.monitors, servers.stack.notifiers
    (current,) = read_stack(alertmanagers=[notifier.url]).notifiers
    monitor.rulebook = Rulebook([copy.deepcopy(group) for group in servers.groups if group["name"] in groups])
    notifier.config, notifier.silences = current.config, current.silences
    # While the targets appeared, other rules have fired too.
    notifier.alerts = [{"alertname": name, "site": "east"} for name in ("Standing", "Watchdog")]
    return servers.stack


def assess_row(stack, row):
    (result,) = assess(stack, find_promtool(), [other.id for other in ROWS if other.id != row])["rows"]
    return result


def predict(stack, row="grafana_down"):
    return SimpleNamespace(**assess_row(stack, row)["cases"][0])


@pytest.mark.parametrize("name", RULES)
def test_rule(servers, name):
    row, _expression, _duration, verdict, bound = RULES[name]
    case = predict(read(servers, name), row)
    assert case.verdict == verdict, case
    if bound:
        assert (case.alert, case.receiver) == (name, "pager")
        assert bound[0] <= case.seconds <= bound[1]


def test_a_recording_rule_in_another_group_adds_its_interval(servers):
    assert predict(read(servers, "Recording", "Recorded")).seconds == predict(read(servers, "AnyDown")).seconds + 2


def test_a_failing_rule_pages_nobody_and_hides_no_other(servers):
    assert predict(read(servers, "Broken")).verdict == "nobody"
    stack = read(servers, "Broken", "Plain")
    for rule in stack.monitors[0].rulebook.rules:
        rule.error = ""
    assert predict(stack).alert == "Plain"


def test_too_many_series_are_unknown(servers, monkeypatch):
    monkeypatch.setattr(series, "MAX_SERIES", 15)
    assert predict(read(servers, "WholeFleet"), "shipper_stops").verdict == "unknown"
    assert predict(read(servers, "AnyDown"), "shipper_stops").verdict == "paged"
    assert predict(read(servers, "Cardinality"), "shipper_stops").verdict == "nobody"


def inhibit(source, *equal):
    return {"inhibit_rules": [{"source_matchers": [source], "target_match": {"alertname": "AnyDown"}, "equal": equal}]}


@pytest.mark.parametrize(
    ("config", "verdict"),
    [
        ({"route": {"routes": [{"match": {"site": "east", "note": "<b>boards</b>"}, "receiver": "null"}]}}, "nobody"),
        ({"route": {"routes": [{"receiver": "null", "continue": True}, {"receiver": "pager"}]}}, "paged"),
        ({"route": {"group_by": ["site"]}}, "late"),
        (inhibit("alertname=Standing", "missing"), "nobody"),
        (inhibit("alertname=Standing", "job"), "paged"),
        (inhibit("alertname=AnyDown"), "paged"),
    ],
)
def test_routing(servers, config, verdict):
    assert predict(read(servers, "AnyDown", **config)).verdict == verdict


def test_a_pending_alert_opens_the_group_first(servers):
    stack = read(servers, "Plain", "Standing", route={"group_by": ["alertname"]})
    stack.notifiers[0].alerts = []
    ((rule, alert),) = stack.monitors[0].rulebook.list_active()
    alert.update(state="pending", labels={"alertname": "Plain", "instance": "another"})
    assert predict(stack).verdict == "late"
    rule.duration = 86400
    assert predict(stack).verdict == "paged"


@pytest.mark.parametrize(
    ("rule", "row", "group_by", "verdict"),
    [
        pytest.param("AnyDown", "shipper_stops", ["alertname"], "late", id="another host"),
        pytest.param("AnyDown", "shipper_stops", ["alertname", "job"], "late", id="another host of the job"),
        pytest.param("AnyDown", "shipper_stops", ["instance"], "late", id="another alert"),
        pytest.param("AnyDown", "shipper_stops", ["alertname", "instance"], "paged", id="a group of its own"),
        pytest.param("Plain", "grafana_down", ["alertname"], "paged", id="the only target of the rule"),
        pytest.param("WholeFleet", "shipper_stops", ["alertname"], "paged", id="one alert for all hosts"),
    ],
)
def test_the_bound_allows_for_an_alert_that_has_just_opened_the_group(servers, rule, row, group_by, verdict):
    case = predict(read(servers, rule, route={"group_by": group_by}), row)
    assert (case.verdict, case.seconds > 300) == (verdict, verdict == "late"), case


@pytest.mark.parametrize(
    ("version", "content", "verdict"),
    [
        ("2.52.1", None, "paged"),
        ("2.53.0", None, "unknown"),
        ("3.5.0", "groups: [{name: other, rules: []}]", "unknown"),
        ("3.5.0", "groups: [{name: Plain, rules: [{alert: Plain}]}]", "paged"),
        ("3.5.0", "groups: [{name: Plain, query_offset: 5m, rules: [{alert: Plain}]}]", "late"),
    ],
)
def test_the_query_offset_of_a_group_is_read_or_unknown(servers, tmp_path, monkeypatch, version, content, verdict):
    """The version and the file are simulated, because the lab's Prometheus is older than that setting."""
    stack, file = read(servers, "Plain"), tmp_path / "rules.yml"
    monkeypatch.setattr(stack.monitors[0], "version", version)
    stack.monitors[0].rulebook.rules[0].file = str(file)
    if content:
        file.write_text(content)
    case = predict(stack)
    assert (case.verdict, case.alert) == (verdict, "Plain"), case


def test_a_time_interval_delays_the_page(servers):
    day = f"{datetime.now(UTC) + timedelta(days=3):%A}".lower()
    intervals = [
        {
            "name": "office",
            "time_intervals": [
                {
                    "weekdays": [day],
                    "times": [{"start_time": "00:30", "end_time": "24:00"}],
                    "months": ["january:december"],
                }
            ],
        }
    ]
    case = predict(
        read(servers, "AnyDown", route={"routes": [{"active_time_intervals": ["office"]}]}, time_intervals=intervals)
    )
    assert case.verdict == "late"
    assert 6 * 86400 < case.seconds < 6.1 * 86400


def test_a_time_interval_counts_also_before_it_begins(servers):
    day = f"{datetime.now(UTC) + timedelta(days=3):%A}".lower()
    intervals = [{"name": "off", "time_intervals": [{"weekdays": [day]}]}]
    case = predict(
        read(servers, "AnyDown", route={"routes": [{"mute_time_intervals": ["off"]}]}, time_intervals=intervals)
    )
    assert case.verdict == "late"
    assert 86400 <= case.seconds < 1.1 * 86400


def test_a_silence_for_one_host_of_a_fleet_is_found(servers):
    api = f"{servers.alertmanager.url}/api/v2"
    silence = {
        "matchers": [{"name": "instance", "value": "host-7", "isRegex": False}],
        "createdBy": "test",
        "comment": "-",
    }
    silence |= {"startsAt": "2020-01-01T00:00:00Z", "endsAt": "2099-01-01T00:00:00Z"}
    created = requests.post(f"{api}/silences", json=silence, timeout=30).json()["silenceID"]
    stack = read(servers, "AnyDown")
    requests.delete(f"{api}/silence/{created}", timeout=30).raise_for_status()
    case = predict(stack, "shipper_stops")
    assert (case.verdict, case.subject) == ("nobody", "host-7")
    assert created in case.fix
    assert predict(read(servers, "AnyDown"), "shipper_stops").verdict == "paged"


@pytest.mark.parametrize("row", ["prometheus_down", "alertmanager_down"])
def test_a_dead_server_sends_nothing_but_its_heartbeat_stops(servers, row):
    assert predict(read(servers, "AnyDown", "Heartbeat"), row).verdict == "nobody"
    route = {"routes": [{"match": {"alertname": "Watchdog"}, "receiver": "outside"}]}
    case = predict(read(servers, "AnyDown", "Heartbeat", route=route), row)
    assert case.verdict == "unknown"
    assert "outside" in case.reason


def test_an_alertmanager_that_gets_no_alerts_is_not_trusted(servers):
    stack = read(servers, "AnyDown", "Heartbeat")
    for _rule, alert in stack.monitors[0].rulebook.list_active():
        alert["activeAt"] = "2020-01-01T00:00:00Z"
    stack.notifiers[0].started_at = 0
    assert predict(stack).verdict == "paged"
    stack.notifiers[0].alerts = []
    assert predict(stack).verdict == "unknown"


def test_an_address_that_works_only_for_the_operator_is_not_trusted(servers, monkeypatch):
    url = servers.alertmanager.url
    monkeypatch.setattr(client.Prometheus, "list_alertmanagers", lambda _self: [f"{url}/wrong-prefix"])
    (monitor,) = read_stack(servers.prometheus.url, alertmanagers=[url]).monitors
    (problem,) = monitor.link_problems.values()
    monkeypatch.setitem(servers.stack.monitors[0].link_problems, servers.stack.notifiers[0], problem)
    case = predict(read(servers, "AnyDown"))
    assert (case.verdict, "404" in case.reason) == ("unknown", True)
    assert predict(read(servers, "AnyDown", "Heartbeat")).verdict == "paged"


def test_prometheus_needs_its_own_login_and_ca(tmp_path):
    authority = Authority(tmp_path)
    with Receiver(certificate=authority.issue("am", ["127.0.0.1"])) as simulated:
        simulated.answer("api/v2/receivers", 401)
        context = ssl.create_default_context(cafile=authority.ca_file)
        check = partial(find_link_problem, simulated.https, working_url=simulated.https, context=context)
        assert "needs a CA" in check("  - basic_auth:\n")
        assert "needs a login" in check("      ca_file: ca.pem\n")
        assert not check("  - basic_auth:\n      ca_file: ca.pem\n")


def test_a_rule_beyond_the_limit_of_its_group_does_not_page(servers):
    stack = read(servers, "Stalled")
    stack.monitors[0].rulebook.rules[0].limit = 19
    assert predict(stack, "log_backend_down").verdict == "unknown"


def test_a_failure_that_may_have_happened_is_no_missing_rule(servers):
    assert predict(read(servers, "Lasting")).verdict == "unknown"


def test_an_alert_that_the_failure_would_end_is_unrelated(servers):
    assert predict(read(servers, "Standing")).verdict == "nobody"


def test_many_inhibiting_alerts_make_two_cases(servers):
    stack = read(servers, "AnyDown", **inhibit("alertname=Disk", "instance"))
    stack.notifiers[0].alerts = [{"alertname": "Disk", "instance": f"host-{number}"} for number in range(15)]
    cases = assess_row(stack, "shipper_stops")["cases"]
    assert [(case["verdict"], len(case["targets"])) for case in cases] == [("nobody", 15), ("paged", 5)]


def test_a_system_that_is_not_found_is_unknown(servers):
    row = assess_row(read(servers, "AnyDown"), "scanner_stops")
    assert (row["verdict"], row["is_found"]) == ("unknown", False)


def test_a_rule_on_another_metric_may_watch_the_backups(servers):
    assert predict(read(servers, "AnyDown"), "backups_stop").verdict == "nobody"
    assert predict(read(servers, "OwnBackup"), "backups_stop").verdict == "unknown"


def test_only_a_given_address_gets_the_password(servers, monkeypatch):
    send, logins = client.http_api.request, {}

    def record(method, url, *arguments, **options):
        server = url.partition("/api/")[0].removesuffix("/metrics")
        logins[server] = logins.get(server) or "Authorization" in arguments[-1]
        return send(method, url, *arguments, **options)

    monkeypatch.setattr(client.http_api, "request", record)
    read_stack(servers.prometheus.url, username="ada", password=SECRET)
    assert logins == {servers.prometheus.url: True, servers.alertmanager.url: False}


def test_playbook_without_an_inventory_prints_little_besides_its_report(servers, tmp_path):
    configure(servers)
    variables = {"monitoring_prometheus": servers.prometheus.url, "monitoring_rules_promtool": find_promtool()}
    name = "custodes.security_dr.assess_monitoring"
    result = Playbook(variables, tmp_path / "run", None, name, use_defaults(tmp_path)).run()
    assert result.rc == 0, result.output
    assert count_other_lines(result.output, "(paged: ") <= 25, result.output
    assert "vault_sealed" in result.flat_output


def test_playbook_on_a_host_without_pyyaml(servers, tmp_path):
    configure(servers)
    (tmp_path / "yaml.py").write_text("raise ImportError")
    python = tmp_path / "python"
    python.write_text(f'#!/bin/sh\nPYTHONPATH={tmp_path} exec {sys.executable} "$@"\n')
    python.chmod(0o700)
    host = {
        "ansible_connection": "local",
        "ansible_python_interpreter": str(python),
        "monitoring_rules_promtool": find_promtool(),
    }
    inventory = tmp_path / "inventory.json"
    inventory.write_text(json.dumps({"prometheus": {"hosts": {"mon-1": host}}}))
    skipped = ",".join(row.id for row in ROWS if row.id not in ("shipper_stops", "vault_sealed"))
    variables = {"monitoring_rules_url": servers.prometheus.url, "monitoring_assess_skip": skipped}
    variables |= {"monitoring_username": "ada", "monitoring_password": SECRET}
    playbook = Playbook(variables, tmp_path / "run", inventory, "playbooks/assess_monitoring.yml")

    result = playbook.run("-vvv", monitoring_assess_fail_on="unknown")

    assert result.rc == 2, result.output
    assert "not examined: vault_sealed" in result.flat_output, result.output
    record, page = ((playbook.cwd / f"monitoring-assessment.{kind}").read_text() for kind in ("json", "html"))
    assessment = json.loads(record)
    sealed, shipper = assessment["rows"]
    assert sealed["verdict"] == "unknown"
    assert "pager" in {case["receiver"] for case in shipper["cases"]}
    assert "Watchdog" in {alert["alert"] for alert in assessment["standing"]}
    assert "Broken" in page
    assert SECRET not in result.output + record + page + servers.stack.notifiers[0].config_text

    groups = {"prometheus": {"hosts": {"mon-1": host}}, "vault": {"hosts": {"127.0.0.9": None}}}
    inventory.write_text(json.dumps(groups))
    result = playbook.run()
    assessment = json.loads((playbook.cwd / "monitoring-assessment.json").read_text())
    assert (result.rc, assessment["unscraped"]) == (2, ["127.0.0.9"]), result.output
    assert assessment["rows"][0]["verdict"] == "nobody"
