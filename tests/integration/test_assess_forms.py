# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Assess the forms of Vault's failures on a real Prometheus. The targets are simulated, and each test sees some jobs.

test_exported_forms.py records the forms, and test_seeded_pages.py causes them.
"""

from __future__ import annotations

import copy
import re
import time
from contextlib import ExitStack
from dataclasses import replace
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.discovery import Systems
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.job import assess
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.prediction import (
    seal,
    simulation,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.prediction.failures import ROWS
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.assessment.prediction.rulebook import (
    Rulebook,
)
from lab.alertmanager import Alertmanager
from lab.exporter import Exporter
from lab.processes import wait_for
from lab.prometheus import Prometheus
from lab.receiver import Receiver
from lab.watched import find_promtool, read_stack

SEALED, DOWN = "vault_sealed", "vault_down"
HEALTH = "https://vault.example.com/v1/sys/health"


def simulate(path):
    assert "/v1/sys/metrics" in path
    job, number = re.match(r"/(\w+)/(\d)", path).groups()
    if "target=" in path:
        return "probe_success 1\nprobe_http_status_code 200\n"
    if job == "closed" and "scraper" not in path:
        return '{"errors":["permission denied"]}'
    if job == "unreachable" and "scraper" not in path:
        return ""
    name = '{cluster="vault-cluster-0123abcd"}'
    lines = [f"vault_core_unsealed{name} 1", f"vault_core_active{name} {int(number == '0')}"]
    lines.append(f"vault_core_unseal_sum {1.5 if job == 'retaining' else time.time()}")
    if job == "elected" and number == "0":
        lines.append("vault_core_unsealed 1")
    if number == "0":
        lines += [f'vault_autopilot_node_healthy{{node_id="{n}"}} 1' for n in range(1 if job == "single" else 3)]
    return "".join(f"{line}\n" for line in lines)


@pytest.fixture(scope="module")
def stack(tmp_path_factory):
    directory = tmp_path_factory.mktemp("forms")
    with ExitStack() as servers:
        addresses = [servers.enter_context(Exporter(simulate)).address for _number in range(3)]

        def build_job(name, count=3, **labels):
            groups = [
                {
                    "targets": [address],
                    "labels": {"__metrics_path__": f"/{name}/{n}/v1/sys/metrics", "__param_scraper": "1", **labels},
                }
                for n, address in enumerate(addresses[:count])
            ]
            return {"static_configs": groups}

        jobs = {name: build_job(name) for name in ("open", "retaining", "elected")}
        jobs |= {name: build_job(name, 1) for name in ("single", "leader")}
        for name in ("needless", "closed", "unreachable"):
            jobs[name] = {**build_job(name), "authorization": {"credentials": "token"}}
        jobs["dns"] = build_job("dns", __meta_dns_name="vault.service.consul")
        jobs["http"] = build_job("http", __meta_netbox_name="vault", __meta_url="https://netbox.example.com")
        jobs["file"] = build_job("file", __meta_filepath="/etc/prometheus/vault.json")
        jobs["balancer"] = build_job("balancer", 1, __param_target=HEALTH, instance="secrets")
        jobs["web"] = build_job("web", 1, __param_target="https://grafana.example.com", instance="boards")
        pager = {"name": "pager", "webhook_configs": [{"url": f"{servers.enter_context(Receiver()).http}/pager"}]}
        config = {"route": {"receiver": "pager", "group_by": ["..."]}, "receivers": [pager]}
        alertmanager = Alertmanager(directory, "", config)
        prometheus = Prometheus(directory)
        prometheus.configure(jobs, [], [alertmanager.address], scrape_interval="5s")
        for server in (alertmanager, prometheus):
            servers.callback(server.kill)
            server.start()
        count = sum(len(job["static_configs"]) for job in jobs.values())
        wait_for("some history", lambda: len(prometheus.query("up offset 10s == 1")) == count, 120)
        yield read_stack(prometheus.url)


def predict(stack, jobs, row, expression, duration=30, labels=None, **changes):
    (monitor,) = stack.monitors
    instances = {kind: {one for one in found if one[0] in jobs} for kind, found in monitor.systems.instances.items()}
    rule = {"name": "Mine", "query": expression, "duration": duration, "labels": labels}
    rules = Rulebook([{"interval": 5, "rules": [rule]}])
    stack = copy.copy(stack)
    stack.monitors = [replace(monitor, systems=Systems(instances), rulebook=rules, **changes)]
    (result,) = assess(stack, find_promtool(), [other.id for other in ROWS if other.id != row])["rows"]
    return SimpleNamespace(**result["cases"][0])


@pytest.mark.parametrize(
    ("jobs", "row", "expression", "verdict", "words"),
    [
        ("open", SEALED, "vault_core_unsealed == 0", "unknown", "prometheus_retention_time"),
        ("open", SEALED, 'last_over_time(vault_core_unsealed{cluster!=""}[1h]) == 0', "unknown", "restarts"),
        ("open", SEALED, "last_over_time(vault_core_unsealed[1h]) == 0", "paged", ""),
        ("elected", SEALED, "up unless on (job, instance) vault_core_unsealed == 1", "unknown", "is long"),
        ("needless", SEALED, "up == 0", "nobody", ""),
        ("closed", SEALED, "up == 0", "paged", ""),
        ("closed", SEALED, "vault_core_unsealed == 0", "nobody", ""),
        ("unreachable", SEALED, "up == 0", "unknown", "unauthenticated_metrics_access"),
        ("dns", DOWN, "up == 0", "unknown", "drops the target"),
        ("http", DOWN, "up == 0", "unknown", "(http) drops the target"),
        ("file", SEALED, "last_over_time(vault_core_unsealed[1h]) == 0", "unknown", "(file) drops the target"),
        ("single", DOWN, "up == 0", "paged", ""),
        ("leader", DOWN, "up == 0", "nobody", "one address of a cluster of 3 nodes"),
        ("balancer", DOWN, "probe_success == 0", "unknown", "one address"),
        ("balancer", SEALED, "probe_success == 0", "unknown", "one address"),
        ("balancer open", DOWN, "up == 0", "paged", ""),
        ("web", "grafana_down", "probe_success == 0", "paged", ""),
    ],
)
def test_verdict(stack, jobs, row, expression, verdict, words):
    case = predict(stack, jobs.split(), row, expression)
    assert case.verdict == verdict, case
    assert words in case.reason


@pytest.mark.parametrize(
    ("expression", "duration", "verdict"),
    [("up == 0", 30, "paged"), ("scrape_duration_seconds and up == 0", 30, "unknown"), ("up < 1", 0, "paged")],
)
def test_a_label_with_a_changing_value_can_keep_an_alert_pending(stack, expression, duration, verdict):
    assert predict(stack, ["open"], DOWN, expression, duration, {"value": "{{ $value }}"}).verdict == verdict


def test_a_job_in_another_file_may_send_a_token(stack):
    case = predict(stack, ["closed"], SEALED, "last_over_time(vault_core_unsealed[1h]) == 0", pools={})
    assert case.verdict == "nobody"


def test_an_unchanged_timer_proves_the_retention(stack, monkeypatch):
    monkeypatch.setattr(seal, "_RETENTIONS", (5,))
    monkeypatch.setattr(seal, "_SHORT_RETENTION", 1)
    expression = "last_over_time(vault_core_unsealed[1h]) == 0"
    assert predict(stack, ["retaining"], SEALED, expression).verdict == "paged"
    assert predict(stack, ["open"], SEALED, expression).verdict == "unknown"


@pytest.mark.parametrize(("job", "row"), [("web", "grafana_down"), ("dns", DOWN), ("unreachable", SEALED)])
def test_the_printed_rule_closes_the_row(stack, monkeypatch, job, row):
    # The rule looks back ten minutes, so this simulates an older server. See test_assess_past.py.
    monkeypatch.setattr(simulation, "read_past", lambda *_arguments: None)
    case = predict(stack, [job], row, "up == 0")
    expression = case.fix.partition("alert for: ")[2]
    assert predict(stack, [job], row, f"up == 0 or {expression}", duration=0).verdict == "paged"


def test_a_restarted_node_can_keep_its_generated_name(stack):
    sealed_while_running = "max_over_time((vault_core_unsealed == 0 and vault_core_active)[10m:10s])"
    restarted_without_name = 'last_over_time(vault_core_unsealed{cluster=""}[1h]) == 0'
    case = predict(stack, ["open"], SEALED, f"{sealed_while_running} or {restarted_without_name}")
    assert (case.verdict, "restarts" in case.reason) == ("unknown", True), case
