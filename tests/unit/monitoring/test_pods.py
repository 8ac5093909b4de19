# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The decisions of deploy_monitoring on Kubernetes, with simulated objects and targets."""

from __future__ import annotations

import json
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import AlertingError, FileError
from ansible_collections.custodes.security_dr.plugins.module_utils.formats import hcl
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alertmanager.routing import (
    parse_config,
    route_alert,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.receivers import (
    Finding,
    Health,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.pods import (
    objects,
    scraping,
    servers,
    stack_values,
    telemetry,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.pods.choice import OWN_LABEL
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.pods.record import (
    ANNOTATION,
    Record,
    read_record,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.pods.routes import Routes
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.pods.selectors import choose_labels
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.pods.watch import Watch
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.pods.workloads import (
    VAULT,
    Found,
    Workload,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.api import Target
from ansible_collections.custodes.security_dr.plugins.module_utils.report.outcome import Outcome

OWN_JOB = "m/custodes.v.vault"
LISTENER = 'listener "tcp" {\n  address = "[::]:8200" # the API\n}\n'
ROUTING = """
route:
  receiver: chat
  group_by: [namespace]
  routes:
  - {receiver: shop/team/hook, matchers: ['namespace="shop"'], continue: true}
  - {receiver: "null", matchers: ['alertname="Watchdog"'], continue: false}
  - {receiver: pager, matchers: ['severity="critical"'], mute_time_intervals: [upgrade], continue: true}
  - {receiver: "null", matchers: ['namespace="dev"']}
receivers:
- {name: "null"}
- {name: chat, slack_configs: [hidden]}
- {name: pager, pagerduty_configs: [hidden]}
- {name: shop/team/hook, webhook_configs: [hidden]}
"""


def describe(watch, jobs=(), components=("vault",), alert="VaultDown", health=Health.PROVEN):
    evidence = Mock(judge_alert=lambda _labels: health and Finding(health, ""))
    plan = {"components": components, "jobs": {"vault": jobs}}
    return next(watch.iter_lines(plan, [{"alert": alert, "labels": {}}], evidence))


def make_vault(**fields):
    return Workload(VAULT, "v", "vault", ["vault-0", "vault-1", "vault-2"], port="http", **fields)


def make_monitor(job, errors, interval=10):
    labels = [{"namespace": "v", "pod": f"vault-{number}"} for number in range(len(errors))]
    targets = [
        Target(job, one["pod"], job, error, 1, interval=interval, labels=one) for one, error in zip(labels, errors)
    ]
    return SimpleNamespace(targets=dict(enumerate(targets)), list_targets=lambda _kind: targets, api=Mock())


@pytest.mark.parametrize(
    ("job", "errors", "interval", "is_chosen"),
    [
        ("vault-internal", ["", "", ""], 30, True),
        ("vault-internal", ["", "", ""], 60, False),
        ("vault-active", [""], 10, False),
        (OWN_JOB, ["", "", ""], 10, True),
        (OWN_JOB, ["", "", "403 Forbidden"], 10, False),
    ],
)
def test_a_job_counts_only_if_it_scrapes_every_pod_in_time(job, errors, interval, is_chosen):
    found = scraping.find_job(make_monitor(job, errors, interval), Found(make_vault(), ready=3))
    assert found == (job if is_chosen else "")


@pytest.mark.parametrize("found", [[], [Found(make_vault())]], ids=["deleted", "down"])
def test_a_run_during_an_outage_keeps_the_alerts_and_the_scrapes(found):
    watched = make_vault(job=OWN_JOB, has_state=True)
    rules = {"metadata": {"annotations": {ANNOTATION: Record("stack", [watched]).format()}}}
    watch, monitor = Watch(found, read_record(rules, "stack"), []), make_monitor(OWN_JOB, [])
    watch.observe(monitor)
    assert watch.workloads == watch.list_to_scrape(monitor) == [watched]
    assert not Watch(found, read_record(rules, "stack"), ["v"]).workloads


def test_a_vault_without_telemetry_is_not_scraped():
    watch = Watch([Found(make_vault(), 3, LISTENER, 8200)], Record("stack"), [])
    assert not watch.list_to_scrape(make_monitor("other", []))


def describe_open_points(remarks):
    return Outcome(list(remarks)).explain()


def test_a_lost_kube_state_metrics_is_left_to_do():
    watch, monitor = Watch([Found(make_vault(has_state=True))], Record("stack"), []), make_monitor(OWN_JOB, [])
    monitor.api.query.return_value = []
    watch.observe(monitor)
    assert "NOT WATCHED" in describe(watch)
    assert "kube-state-metrics" in describe_open_points(watch.iter_remarks(monitor, []))


@pytest.mark.parametrize("found", [[], [Found(make_vault(), ready=3)]], ids=["deleted", "refused"])
def test_a_recorded_job_that_fails_now_is_left_to_do(found):
    watch = Watch(found, Record("stack", [make_vault(job="theirs")]), [])
    monitor = make_monitor("theirs", ["403 Forbidden"] * 3)
    watch.observe(monitor)
    assert "the job theirs" not in describe(watch, ["theirs"])
    assert ("watched" in describe(watch, ["theirs"])) == bool(found)
    assert "v/vault" in describe_open_points(watch.iter_remarks(monitor, []))


@pytest.mark.parametrize(("namespace", "lone"), [("v", "pager"), ("shop", "")])
def test_a_receiver_that_would_have_to_report_its_own_failure_is_named(namespace, lone):
    labels = {"alertname": "AlertmanagerDeliveryFailing", "severity": "critical", "namespace": namespace}
    assert Routes(parse_config(ROUTING), [labels]).lone == lone


def test_a_failed_scrape_is_left_to_do_with_its_error():
    watch = Watch([Found(make_vault(), 3)], Record("stack"), [])
    assert "x509: unknown" in describe_open_points(
        watch.iter_remarks(make_monitor(OWN_JOB, ["x509: unknown"]), watch.workloads)
    )


@pytest.mark.parametrize("text", ["{", "{}", '{"format": 2}'])
def test_an_unreadable_record_is_not_replaced(text):
    with pytest.raises((AlertingError, FileError), match=ANNOTATION):
        read_record({"metadata": {"annotations": {ANNOTATION: text}}}, "stack")


@pytest.mark.parametrize(
    "config",
    [
        LISTENER,
        f'listener "tcp" {{ address = "127.0.0.1:8200" }}\n{LISTENER}# telemetry {{}}',
        f'{LISTENER}telemetry {{ prometheus_retention_time = "0s", disable_hostname = false }}',
        LISTENER.replace("}", 'telemetry { unauthenticated_metrics_access = "false" } }'),
    ],
)
def test_the_telemetry_is_added_once_and_comments_stay(config):
    changed = telemetry.enable_telemetry(config, 8200)
    settings = hcl.decode(hcl.parse(changed))
    assert settings["listener"][-1]["tcp"][0]["telemetry"] == [{"unauthenticated_metrics_access": True}]
    [block] = settings["telemetry"]
    assert (block["disable_hostname"], block.get("prometheus_retention_time", "24h")) == (True, "24h")
    assert "# the API" in changed
    assert telemetry.enable_telemetry(changed, 8200) == changed


def test_the_new_routes_are_fast_for_our_alerts_and_keep_every_receiver():
    before = parse_config(ROUTING)
    others = [
        {"alertname": "VaultDown", "severity": severity, "namespace": namespace}
        for severity in ("critical", "warning")
        for namespace in ("v", "dev")
    ]
    ours = [labels | OWN_LABEL for labels in others]
    routes = Routes(before, ours).build_list()
    assert "shop/team" not in json.dumps(routes)
    after = {**before, "route": {**before["route"], "routes": parse_config(yaml.safe_dump(routes))}}

    def follow(config, alerts, *fields):
        return [[[getattr(route, name) for name in fields] for route in route_alert(config, one)] for one in alerts]

    assert follow(after, ours, "receiver", "muted_during") == follow(before, ours, "receiver", "muted_during")
    assert follow(after, others, "receiver", "group_wait") == follow(before, others, "receiver", "group_wait")
    assert follow(after, ours[::2], "group_wait") == [[[10]], [[10]]]
    assert follow(after, [{"delivery_test": "chat", "severity": "critical"}], "receiver") == [[["chat"]]]
    assert Routes(after, ours).build_list() == routes


def test_a_critical_alert_without_a_receiver_is_named():
    config = parse_config("{route: {receiver: 'null'}, receivers: [{name: 'null'}]}")
    assert Routes(config, [{"alertname": "VaultDown", "severity": "critical"}]).unrouted.keys() == {"VaultDown"}


def make_prometheus(**spec):
    return {"kind": "Prometheus", "metadata": {"name": "stack"}, "spec": spec}


def test_the_labels_satisfy_each_kind_of_selector():
    expressions = [
        {"key": "team", "operator": "In", "values": ["ops", "dev"]},
        {"key": "tier", "operator": "NotIn", "values": ["test"]},
        {"key": "rules", "operator": "Exists"},
    ]
    owner = make_prometheus(ruleSelector={"matchLabels": {"release": "kps"}, "matchExpressions": expressions})
    assert choose_labels(owner, "rule", {}, {}) == {"release": "kps", "team": "ops", "rules": "custodes"}


@pytest.mark.parametrize(
    "spec",
    [
        {"ruleSelector": None},
        {"ruleSelector": {"matchLabels": {"release": "other"}}},
        {"ruleNamespaceSelector": {"matchLabels": {"watched": "yes"}}},
        {"enforcedNamespaceLabel": "namespace"},
        {"shards": 2},
    ],
)
def test_rules_that_would_be_ignored_or_blind_are_refused(monkeypatch, spec):
    monkeypatch.setattr(objects, "list_objects", lambda *_arguments: [])
    stack = Mock(resource=make_prometheus(**{"ruleSelector": {}, **spec}), read_namespace_labels=lambda _name: {})
    with pytest.raises(AlertingError, match=next(iter(spec))):
        objects.Objects(stack, {"release": "kps"}).build("PrometheusRule", "rules")


def open_servers(monkeypatch, **fields):
    found = {"prometheuses.monitoring.coreos.com": [make_prometheus() | fields]}
    monkeypatch.setattr(servers, "list_objects", lambda _kubectl, kind, *_names: found.get(kind, []))
    return servers.Servers({"namespace": "m"})


def test_a_server_that_the_operator_cannot_update_is_named_without_the_message(monkeypatch):
    condition = {"type": "Reconciled", "status": "False", "message": "invalid url: sesame"}
    [step] = open_servers(monkeypatch, status={"conditions": [condition]}).list_rejections()
    assert "Prometheus/stack" in step
    assert "sesame" not in step


@pytest.mark.parametrize("host", ["127.0.0.1", "::1", "localhost"])
def test_an_address_in_the_cluster_is_not_tried_from_the_controller(monkeypatch, host):
    monkeypatch.setattr(servers.socket, "create_connection", Mock())
    with pytest.raises(AlertingError, match="not a pod"):
        open_servers(monkeypatch).connect((host, 9090), 1)


@pytest.mark.parametrize(
    ("change", "is_watched"),
    [
        ({}, True),
        ({"components": []}, False),
        ({"jobs": ["a"]}, False),
        ({"alert": "VaultSealed"}, False),
        ({"error": "403 Forbidden"}, False),
        ({"health": None}, False),
        ({"health": Health.DOUBTFUL}, False),
        ({"health": Health.UNTRIED}, True),
    ],
)
def test_a_watched_workload_has_a_scrape_an_alert_and_a_receiver(change, is_watched):
    options = {"jobs": [OWN_JOB], **change}
    watch = Watch([Found(make_vault(job=OWN_JOB))], Record("stack"), [])
    monitor = make_monitor(OWN_JOB, [options.pop("error", "")])
    monitor.api.query.return_value = []
    watch.observe(monitor)
    assert ("NOT WATCHED" not in describe(watch, **options)) == is_watched


def plan_values(routing, health=Health.PROVEN, alerts=()):
    pods = [Mock(owner=make_prometheus())] * 3
    monitor = Mock(config={}, targets={}, unread_notifiers=[], notifiers=[Mock(config=parse_config(routing))])
    monitor.api.find_instances.return_value = set()
    found = Mock(prometheus=pods, alertmanagers=pods, list_rejections=list, kubectl=Mock(namespace="m"))
    return stack_values.StackValues(found, Mock(monitors=[monitor]), alerts, [], Finding(health, "3 failed"))


@pytest.mark.parametrize("health", [Health.UNTRIED, Health.DOUBTFUL, Health.REFUSING])
def test_a_route_alone_does_not_close_the_step_of_the_heartbeat(health):
    [step] = plan_values(ROUTING, health).remarks
    assert "3 failed" in step.text


def test_the_step_for_unrouted_alerts_has_the_setting():
    routing = ROUTING.replace("receiver: chat", 'receiver: "null"').replace("critical", "page")
    alert = {"alert": "VaultDown", "labels": {"severity": "critical", "component": "vault"}}
    [step] = plan_values(routing, alerts=[alert]).remarks
    assert "monitoring_rules_labels" in step.text


def test_later_values_do_not_undo_the_earlier_ones():
    assert plan_values(ROUTING).values["prometheus"] == {"prometheusSpec": {"replicas": 3}}


@pytest.mark.parametrize(("timing", "steps"), [("", 1), ("repeat_interval: 1m, group_interval: 30s,", 0)])
def test_a_heartbeat_that_inherits_hours_is_left_to_do(timing, steps):
    routing = ROUTING.replace('{receiver: "null",', f"{{receiver: shop/team/hook, {timing}", 1)
    assert len(plan_values(routing).remarks) == steps
