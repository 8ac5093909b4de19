# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""deploy_monitoring on a real Prometheus and Alertmanager that no role has set up. The other targets are simulated."""

from __future__ import annotations

import grp
import json
import os
import re
import subprocess
import sys
import time
from contextlib import ExitStack, contextmanager
from types import SimpleNamespace

import pytest
import requests
import yaml
from ansible_collections.custodes.security_dr.plugins.filter.monitoring_rules import monitoring_rules
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.alerts.declarations import (
    load_declarations,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus import api as client
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.prometheus.plan import Request, make_plan
from lab.alertmanager import Alertmanager
from lab.debian import debian_program
from lab.exporter import Exporter
from lab.playbook import Playbook
from lab.processes import free_port, wait_for
from lab.prometheus import Prometheus
from lab.receiver import Receiver
from tools.checkout import ROOT

ROLE = ROOT / "roles/monitoring_rules"
SOURCE = yaml.safe_load((ROLE / "files/monitoring-health.rules.yml").read_text())
STANDARD = yaml.safe_load((ROLE / "vars/main.yml").read_text())["__monitoring_rules_standard_plan"]
NODE = "node_boot_time_seconds 1\n"


@contextmanager
def start_stack(directory):
    """Start a stack that pages for every alert, and has no rule_files, no cluster label and no reload API."""
    stack = SimpleNamespace(backend_died=float("inf"), certificate="")
    servers = ExitStack()

    def serve(text):
        return servers.enter_context(Exporter(text if callable(text) else lambda _path: text)).address

    def ship(_path):
        now = time.time()
        counts = {"proc_records": min(now, stack.backend_died), "retries": max(0, now - stack.backend_died)}
        # The endpoint v1 has timestamps.
        return "".join(
            f'fluentbit_output_{key}_total{{name="es.0"}} {counts[key]} {now * 1000:.0f}\n' for key in counts
        )

    def probe(instance):
        return {
            "targets": [serve(lambda _path: f"probe_http_status_code 200\n{stack.certificate}")],
            "labels": {"instance": instance},
        }

    try:
        stack.hooks = servers.enter_context(Receiver())
        receivers = [{"name": "pager", "webhook_configs": [{"url": f"{stack.hooks.http}/pager"}]}, {"name": "null"}]
        stack.routing = {
            "route": {"receiver": "pager", "group_by": ["..."], "group_wait": "1s"},
            "receivers": receivers,
        }
        stack.alertmanager = Alertmanager(directory / "am", "", stack.routing)
        stack.prometheus = Prometheus(directory / "prometheus", lifecycle=False)
        jobs = {
            "prometheus": [
                f"127.0.0.1:{stack.prometheus.port}",
                stack.alertmanager.address,
                serve("grafana_build_info 1\n"),
            ],
            "secrets": [
                serve(
                    "vault_core_unsealed 1\nvault_core_active 1\n"
                    "vault_autopilot_healthy 1\nvault_autopilot_failure_tolerance 0\n"
                )
            ],
            "Linux hosts": [serve(NODE)],
            "scanned": [serve(lambda _path: f"{NODE}host_detection_last_run_timestamp_seconds {time.time()}\n")],
            "logs": {"metrics_path": "/api/v1/metrics/prometheus", "static_configs": [{"targets": [serve(ship)]}]},
            "probes": {"static_configs": [probe("https://v.example/v1/sys/health?standbyok"), probe("www.example")]},
        }
        stack.prometheus.configure(jobs, [], [stack.alertmanager.address], scrape_interval="3s")
        for server in (stack.alertmanager, stack.prometheus):
            servers.callback(server.kill)
            server.start()
        yield stack
    finally:
        servers.close()


@pytest.fixture(scope="module")
def stack(tmp_path_factory):
    with start_stack(tmp_path_factory.mktemp("existing")) as running:
        yield running


def plan(stack, report=print, changes=None, **options):
    server = client.Prometheus(client.Http(stack.prometheus.url), stack.prometheus.url)
    rules = monitoring_rules(load_declarations(), [], "", _for_trial=True, **changes or {})
    return STANDARD | make_plan(server, Request(**{"rules": rules, **options}), None, report)


def list_alerts(planned, **options):
    rules = monitoring_rules(SOURCE, ["vault"], "a", _plan=planned, **options)
    return {rule.get("alert") for rule in rules["groups"][0]["rules"]}


def test_the_plan_has_what_prometheus_scrapes(stack):
    planned = plan(stack)
    assert planned["components"] == ["alertmanager", "fluent_bit", "grafana", "host_detection", "vault"]
    assert planned["jobs"]["node"] == ["Linux hosts", "scanned"]
    assert planned["instances"]["alertmanager"] == [stack.alertmanager.address]
    assert planned["unfit"].keys() == {"HostDetectionMissing (critical)", "VaultNoFailureTolerance (warning)"}
    assert stack.hooks.http not in str(planned)


def test_variables_win(stack):
    planned = plan(stack, components=["loki", "vault"], job_names={"node": "other"})
    assert (planned["components"], planned["jobs"]["node"], planned["unfit"]) == (["loki", "vault"], ["other"], {})
    assert "Watchdog" in list_alerts(planned, overrides={"Watchdog": {"enabled": True}})


def test_installed_alerts_and_jobs_stay_and_get_no_new_page(stack, tmp_path):
    earlier = monitoring_rules(SOURCE, ["loki", "vault"], "a", {"vault": ["lost.a", "lost-b"], "node": "scanned"})
    text = yaml.safe_dump(earlier, width=1000)
    (tmp_path / "monitoring-health.yml").write_text(text)
    (tmp_path / "host-detection.yml").write_text("- alert: HostDetectionMissing")
    planned = plan(stack, directory=str(tmp_path))
    assert "loki" in planned["components"]
    assert (planned["jobs"]["vault"], planned["jobs"]["node"]) == (["lost-b", "lost.a"], ["scanned"])
    assert {"Watchdog", "VaultNoFailureTolerance"} <= list_alerts(planned)
    (tmp_path / "monitoring-health.yml").write_text(planned["record"])
    assert plan(stack, directory=str(tmp_path))["jobs"]["vault"] == ["lost-b", "lost.a", "secrets"]


@pytest.mark.parametrize(("receiver", "is_installed"), [("null", True), ("snitch", True), ("pager", False)])
def test_watchdog_needs_a_receiver_of_its_own(stack, receiver, is_installed):
    route = {"receiver": "pager", "routes": [{"matchers": ["alertname=Watchdog"], "receiver": receiver}]}
    snitch = {"name": "snitch", "webhook_configs": [{"url": f"{stack.hooks.http}/snitch"}]}
    stack.alertmanager.config_file.write_text(
        json.dumps({"route": route, "receivers": [*stack.routing["receivers"], snitch]})
    )
    requests.post(f"{stack.alertmanager.url}/-/reload", timeout=30).raise_for_status()
    for options in ({}, {"install": True, "alertmanagers": [stack.alertmanager.address]}):
        assert ("Watchdog" in list_alerts(plan(stack, **options))) is is_installed


def test_with_one_scrape_a_minute_only_a_dead_backend_fires(tmp_path):
    planned = STANDARD | {"intervals": {"fluent-bit": 60, "prometheus": 60}, "shortest_interval": 60}
    (tmp_path / "rules.yml").write_text(json.dumps(monitoring_rules(SOURCE, ["fluent_bit"], "a", _plan=planned)))
    output = 'fluentbit_output_proc_records_total{job="fluent-bit", name="%s"}'
    series = {
        'up{job="prometheus"}': "1x10",
        'up{job="fluent-bit"}': "1x10",
        # One scrape sees records between the input and the output.
        'fluentbit_input_records_total{job="fluent-bit", name="tail.0"}': "0x2 9x7",
        output % "local": "0x3 9x6",
        output % "es.0": "0+9x5 45x4",
        'fluentbit_output_retries_total{job="fluent-bit", name="es.0"}': "0x5 1+1x4",
    }
    fired = 'count by (alertname, name) (count_over_time(ALERTS{alertstate="firing", alertname!="Watchdog"}[1h]))'
    expected = [{"labels": '{alertname="LogPipelineDown", name="es.0"}', "value": 1}]
    test = {
        "interval": "1m",
        "input_series": [{"series": name, "values": values} for name, values in series.items()],
        "promql_expr_test": [{"eval_time": "9m", "expr": fired, "exp_samples": expected}],
    }
    (tmp_path / "test.yml").write_text(
        json.dumps({"rule_files": ["rules.yml"], "evaluation_interval": "10s", "tests": [test]})
    )
    subprocess.run([debian_program("prometheus", "promtool"), "test", "rules", tmp_path / "test.yml"], check=True)


def make_playbook(directory, groups, **variables):
    host = {"ansible_connection": "local", "ansible_python_interpreter": sys.executable, "ansible_become": False}
    inventory = directory / "inventory.json"
    inventory.write_text(json.dumps({group: {"hosts": {"mon": host | variables}} for group in groups}))
    return Playbook({}, directory / "run", inventory, "playbooks/deploy_monitoring.yml")


def test_one_run_pages_for_a_dead_log_backend_and_for_nothing_else(tmp_path):
    with start_stack(tmp_path) as stack:
        stack.certificate = f"probe_ssl_earliest_cert_expiry {time.time() + 86400}\n"
        server, file = stack.prometheus, stack.prometheus.config_file
        text = yaml.safe_dump(json.loads(file.read_text())).replace("rule_files: []", "rule_files: # ours\n- own.yml")
        playbook = make_playbook(tmp_path, ["prometheus", "alertmanager"], monitoring_rules_url=server.url)
        entry = f"{file.parent}/rules/*.yml"

        file.write_text(f"# Managed by Puppet\n{text}")
        result = playbook.run("--check")
        assert result.rc != 0
        assert entry in result.flat_output, result.output

        # Only the reload finds the invalid rule file.
        file.write_text(text)
        file.with_name("own.yml").write_text("groups: {}")
        assert "rejected its configuration" in playbook.run().flat_output
        assert file.read_text() == text
        assert not list(file.parent.glob("rules/*"))

        file.with_name("own.yml").write_text("groups: []")
        playbook.variables = {**playbook.variables, "monitoring_rules_overrides": {"Watchdog": {"enabled": False}}}
        result = playbook.run(monitoring_rules_lables={}, custodes_accept_risks="ignored:monitoring_rules_lables")
        assert result.rc == 0, result.output
        assert "monitoring_rules_lables" in result.output.partition("Notes:")[2]
        assert "Could not match" not in result.output
        assert file.read_text() == text.replace("- own.yml", f'- "{entry}"\n- own.yml')
        assert file.with_name(f"{file.name}.before-custodes").read_text() == text
        assert json.loads(stack.alertmanager.config_file.read_text()) == stack.routing
        assert "LogPipelineDown" in (playbook.cwd / "monitoring-assessment.json").read_text(), result.output

        stack.backend_died = time.time()
        result = playbook.run("--check")
        assert re.search(r"mon : ok=\d+ changed=0 unreachable=0 failed=0", result.flat_output), result.output
        wait_for("the page", lambda: stack.hooks.arrived("pager"), 180)
        paged = {alert["labels"]["alertname"] for one in stack.hooks.arrived("pager") for alert in one.body["alerts"]}
        assert paged == {"LogPipelineDown"}
        assert not server.query('ALERTS{name!="es.0"}')


def test_the_documented_import_reads_the_operators_directory(stack, tmp_path):
    page = (ROOT / "docs/reference/alert-routing.md").read_text()
    playbook = make_playbook(
        tmp_path,
        ["alertmanager"],
        **yaml.safe_load(re.search(r"`(alertmanager_routes_config: .*?)`", page)[1]),
        alertmanager_routes_critical=["pager"],
        alertmanager_routes_config_file=str(tmp_path / "written.yml"),
        alertmanager_routes_group=grp.getgrgid(os.getgid()).gr_name,
        alertmanager_routes_amtool="/bin/true",
        alertmanager_routes_service="",
        alertmanager_routes_reload=False,
    )
    (playbook.cwd / "alertmanager.yml").write_text(json.dumps(stack.routing))
    result = playbook.run(
        "--limit=mon", monitoring_rules_lables={}, custodes_accept_risks="ignored:monitoring_rules_lables"
    )
    assert result.rc == 0, result.output
    assert "monitoring_rules_lables" in result.output.partition("Notes:")[2]
    assert "Cannot assess" not in result.output
    assert stack.hooks.http in (tmp_path / "written.yml").read_text()


def test_the_run_ends_with_its_remarks_also_if_the_assessment_cannot_run(tmp_path):
    with start_stack(tmp_path) as stack:
        file = stack.prometheus.config_file
        file.write_text(yaml.safe_dump(json.loads(file.read_text())))
        playbook = make_playbook(tmp_path, ["prometheus"], monitoring_rules_url=stack.prometheus.url)
        result = playbook.run(monitoring_prometheus=f"http://127.0.0.1:{free_port()}")
    open_points = result.flat_output.partition("Open points:")[2].partition("Notes:")[0]
    assert result.rc != 0
    assert "Cannot assess the monitoring" in open_points, result.output
    assert "does not install Watchdog" in open_points
    assert file.with_name("rules").joinpath("monitoring-health.yml").exists()
