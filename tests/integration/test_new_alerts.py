# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What deploy_monitoring observes on real servers. The targets and the objects of Kubernetes are simulated."""

from __future__ import annotations

import time
from contextlib import ExitStack
from functools import partial
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.filter.monitoring_rules import monitoring_rules
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.routing import parse_config
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alerts.declarations import (
    load_declarations,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.receivers import Health
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.stack import Access, Stack
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.pods.choice import Choice, Wishes
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.pods.evidence import Evidence
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.pods.record import Record
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.pods.workloads import Workload
from lab.alertmanager import Alertmanager
from lab.exporter import Exporter
from lab.processes import wait_for
from lab.prometheus import Prometheus
from lab.receiver import Receiver
from lab.watched import write_rules
from unit.closed_port import CLOSED

from .test_monitoring_existing import SOURCE, STANDARD, plan

WARNING, CRITICAL = "CertificateExpiring (warning)", "CertificateExpiring (critical)"
UNSEALED = "vault_core_unsealed 1\n"


@pytest.fixture(scope="module")
def estate(tmp_path_factory):
    prometheus = Prometheus(tmp_path_factory.mktemp("new-alerts"))
    texts = [""]

    def export(text):
        texts.append(f"{text}\ngeneration {len(texts)}\n")
        wait_for("the scrape", lambda: prometheus.query(f"generation == {len(texts) - 1}"), 60)

    with ExitStack() as servers:
        exporter = servers.enter_context(Exporter(lambda _path: texts[-1]))
        jobs = {"own": [f"127.0.0.1:{prometheus.port}"], "their.job": [exporter.address]}
        prometheus.configure(jobs, [], [], scrape_interval="1s")
        servers.callback(prometheus.kill)
        prometheus.start()
        yield SimpleNamespace(prometheus=prometheus, export=export)


def certificate(days, labels=""):
    return f"probe_ssl_earliest_cert_expiry{labels} {time.time() + days * 86400}"


def list_announced(remarks):
    assert not [text for text in map(str, remarks) if "Cannot evaluate" in text]
    # The server has no Alertmanager.
    return {text.split()[3] for text in map(str, remarks) if text.startswith("The new alert")} - {
        "PrometheusNotificationsFailing"
    }


def read_stack(prometheus):
    stack = Stack(Access([prometheus.url]))
    for server in stack.monitors + stack.notifiers:
        server.config = parse_config(server.config_text)
    return stack


@pytest.mark.parametrize(
    ("metrics", "omitted", "announced"),
    [
        pytest.param(certificate(1), {WARNING, CRITICAL}, set(), id="one day"),
        pytest.param(certificate(1, '{short_lived="true"}'), set(), set(), id="marked as short-lived"),
        pytest.param(certificate(-1), set(), {"CertificateExpiring"}, id="expired"),
        pytest.param(
            f'x509_cert_not_before{{is_ca="true"}} {time.time()}\n'
            f'x509_cert_not_after{{is_ca="true"}} {time.time() + 3e6}',
            {"CertificateAuthorityExpiring (warning)"},
            set(),
            id="fresh CA for a month",
        ),
        pytest.param("vault_core_unsealed 0\nvault_core_active 0", set(), {"VaultSealed"}, id="sealed"),
    ],
)
def test_an_unfit_alert_is_omitted_and_a_real_failure_is_announced(estate, metrics, omitted, announced):
    estate.export(metrics)
    remarks = []
    assert plan(estate, remarks.append)["unfit"].keys() == omitted
    assert list_announced(remarks) == announced


@pytest.mark.parametrize(
    ("metrics", "is_announced", "is_silent"),
    [
        pytest.param(f"{UNSEALED}vault_core_active 1", False, False, id="leader"),
        pytest.param(f"{UNSEALED}vault_core_active 0", False, True, id="standby"),
        pytest.param("vault_host1_core_unsealed 1", False, True, id="host in the name"),
        pytest.param(
            f"{UNSEALED}vault_core_active 0\nvault_raft_rpc_appendEntries_count 7", True, False, id="quorum lost"
        ),
    ],
)
def test_the_alert_for_the_leader_is_installed_and_names_what_it_cannot_see(estate, metrics, is_announced, is_silent):
    # A counter needs two samples to show that it has stopped.
    estate.export(metrics)
    estate.export(metrics)
    remarks = []
    assert not plan(estate, remarks.append)["unfit"]
    assert ("VaultNoLeader" in list_announced(remarks)) == is_announced
    assert any("VaultNoLeader (critical) cannot fire" in text for text in map(str, remarks)) == is_silent


@pytest.mark.parametrize("change", [{"threshold": "1h"}, {"enabled": True}, {"enabled": False}])
def test_the_overrides_count(estate, change):
    estate.export(certificate(1))
    overrides = {"CertificateExpiring": {"critical": change}}
    assert plan(estate, changes={"overrides": overrides})["unfit"].keys() == {WARNING}


@pytest.mark.parametrize("labels", [{}, {"severity": {"critical": "page"}}])
def test_a_later_run_keeps_the_installed_rule_and_still_omits_the_other(estate, tmp_path, labels):
    texts = []
    for days in (7, 1, 90):
        estate.export(certificate(days))
        planned = plan(estate, changes={"labels": labels}, directory=str(tmp_path))
        texts.append(yaml.safe_dump(monitoring_rules(SOURCE, ["certificates"], "a", labels=labels, _plan=planned)))
        (tmp_path / "monitoring-health.yml").write_text(f"{planned['record']}\n{texts[-1]}")
    assert [text.count("alert: CertificateExpiring") for text in texts] == [1, 1, 2]


def test_prometheus_accepts_the_query_of_every_alert_and_of_every_need(estate):
    estate.export("")
    rules = monitoring_rules(load_declarations(), [], "", _for_trial=True)
    for group in rules["groups"]:
        group["rules"] += [{**rule, "expr": rule["unmet_if"]} for rule in group["rules"] if "unmet_if" in rule]
    remarks = []
    plan(estate, remarks.append, rules=rules, components=STANDARD["components"], expected_targets={"prometheus": 2})
    assert {"VaultDown", "MonitoringTargetVanished", "VaultCanarySilent"} <= list_announced(remarks)


def test_the_form_for_pods_is_evaluated(estate):
    estate.export(
        f'{certificate(1)}\nkube_cronjob_spec_suspend{{namespace="v",cronjob="backup"}} 1\n'
        'kube_pod_status_ready{namespace="m",pod="prometheus-0",condition="true"} 1\n'
        'kube_pod_status_ready{namespace="v",pod="vault-0",condition="true"} 1'
    )
    workloads = [
        Workload("vault", "v", "vault", ["vault-0", "vault-1"], has_state=True),
        Workload("vault_snapshot", "v", "backup", has_state=True),
    ]
    servers = Mock(prometheus=[], alertmanagers=[], kubectl=Mock(namespace="m"))
    wishes = Wishes(["auto"], {}, {}, partial(monitoring_rules, components=[], prometheus="", _for_trial=True))
    choice = Choice(servers, read_stack(estate.prometheus).monitors[0], wishes, Record("a", workloads))
    remarks = []
    assert choice.make_plan(Record("a"), None, [], remarks.append)["unfit"].keys() == {WARNING, CRITICAL}
    assert list_announced(remarks) == {"VaultDown", "VaultSnapshotStale"}
    assert [pod for pod in workloads[0].pods if pod in str(remarks)] == ["vault-1"]


@pytest.mark.parametrize("health", [Health.PROVEN, Health.REFUSING])
def test_the_heartbeat_is_judged_by_the_requests_of_alertmanager(tmp_path, health):
    with ExitStack() as servers:
        url = f"{servers.enter_context(Receiver()).http}/ping" if health is Health.PROVEN else f"http://{CLOSED}"
        route = {"matchers": ["alertname=Watchdog"], "receiver": "switch", "group_wait": "0s"}
        receivers = [{"name": "null"}, {"name": "switch", "webhook_configs": [{"url": url}]}]
        routing = {"route": {"receiver": "null", "routes": [route]}, "receivers": receivers}
        alertmanager, prometheus = Alertmanager(tmp_path / "am", "", routing), Prometheus(tmp_path / "prometheus")
        # An alert that fires before Prometheus has discovered Alertmanager is repeated only after a minute.
        rule = {"alert": "Watchdog", "expr": "group(prometheus_notifications_alertmanagers_discovered > 0)"}
        file = write_rules(tmp_path / "rules.yml", [{"name": "a", "interval": "1s", "rules": [rule]}])
        prometheus.configure(
            {"a": [f"127.0.0.1:{prometheus.port}"]}, [file], [alertmanager.address], scrape_interval="1s"
        )
        for one in (alertmanager, prometheus):
            servers.callback(one.kill)
            one.start()

        def is_judged():
            evidence = Evidence(read_stack(prometheus), time.time())
            assert evidence.judge_alert({"alertname": "VaultDown"}) is None
            finding = evidence.judge_heartbeat()
            return finding and finding.health is health

        wait_for("the first request is counted", is_judged, 90)
