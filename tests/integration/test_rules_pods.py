# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The rules for pods, played by promtool on simulated series of kube-prometheus-stack."""

from __future__ import annotations

import json
import re
import subprocess

import pytest
from ansible_collections.custodes.security_dr.plugins.filter.monitoring_rules import monitoring_rules
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.pods.alerts import PodRules
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.pods.record import Record
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.pods.workloads import (
    BACKUP,
    VAULT,
    Workload,
)
from lab.debian import debian_program

ONE, ZERO = "1+0x30", "0+0x30"
FALLS, RISES, ENDS = "1+0x20 0+0x10", "0+0x20 1+0x10", "1+0x20 stale"
"""A fault begins after 210 s, and the alerts are read after 260 s."""
CRONJOB = '{namespace="v", cronjob="vault-snapshot"}'
HEALTHY = {
    f"kube_cronjob_created{CRONJOB}": ZERO,
    f"kube_cronjob_spec_suspend{CRONJOB}": ZERO,
    f"kube_cronjob_status_last_successful_time{CRONJOB}": "0+10x30",
    'kube_pod_status_ready{namespace="m", pod="prometheus-0", condition="true"}': ONE,
    'kube_daemonset_status_desired_number_scheduled{namespace="m", daemonset="node"}': "2+0x30",
}
for number in range(2):
    target = f'{{job="vault", namespace="v", pod="vault-{number}", instance="v/vault-{number}"}}'
    HEALTHY |= {
        f"up{target}": ONE,
        f"vault_core_unsealed{target}": ONE,
        f"vault_core_active{target}": ZERO if number else ONE,
        f'kube_pod_status_ready{{namespace="v", pod="vault-{number}", condition="true"}}': ONE,
        f'up{{job="prometheus", namespace="m", pod="prometheus-{number}", container="prometheus"}}': ONE,
        f'up{{job="prometheus", namespace="m", pod="prometheus-{number}", container="config-reloader"}}': ONE,
        f'up{{job="node", instance="node-{number}"}}': ONE,
    }


def play(directory, changes, job="vault", overrides=None, seconds=260, on_hosts=()):
    """Return each firing alert with its pod or reason. `changes` has new values by a pattern for series."""
    vault = Workload(VAULT, "v", "vault", ["vault-0", "vault-1"], job=job, has_state=True)
    backup = Workload(BACKUP, "v", "vault-snapshot", max_age=180, has_state=True)
    rules = PodRules(Record("stack", [vault, backup], list(on_hosts), containers={"prometheus": ["prometheus"]}), "m")
    del rules.source["groups"][2:]
    rules.expect_pod("m", "prometheus-1", "prometheus")
    rules.expect_daemons("node", {"namespace": "m", "daemonset": "node"})
    (directory / "rules.yml").write_text(
        json.dumps(monitoring_rules(rules.source, ["vault"], "stack", overrides=overrides))
    )
    series = dict(HEALTHY)
    for pattern, values in changes.items():
        matching = [name for name in series if re.search(pattern, name)]
        assert matching, pattern
        series.update(dict.fromkeys(matching, values))
    query = 'label_join(ALERTS{alertstate="firing"}, "result", " ", "alertname", "pod", "reason")'
    test = {
        "interval": "10s",
        "input_series": [{"series": name, "values": values} for name, values in series.items()],
        "promql_expr_test": [{"expr": query, "eval_time": f"{seconds}s"}],
    }
    file = directory / "test.yml"
    file.write_text(json.dumps({"rule_files": ["rules.yml"], "evaluation_interval": "10s", "tests": [test]}))
    command = [debian_program("prometheus", "promtool"), "test", "rules", file]
    output = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False).stdout
    results = [" ".join(result.split()) for result in re.findall(r'result="([^"]*)"', output)]
    assert "Watchdog" in results, output
    return sorted(result for result in results if result != "Watchdog")


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        pytest.param({}, [], id="healthy"),
        pytest.param({"vault-1": ENDS, "active.*vault-1": "_"}, ["VaultDown vault-1"], id="deleted pod"),
        pytest.param({"(up|ready).*vault-1": FALLS}, ["VaultDown vault-1"], id="crash"),
        pytest.param({"ready.*vault-1": FALLS}, ["VaultDown vault-1"], id="not ready"),
        pytest.param({"ready.*vault-1": "1+0x23 0 _ _ 1"}, [], id="not ready in one scrape of 30 s"),
        pytest.param({"(unsealed|ready).*vault-1": FALLS}, ["VaultSealed vault-1"], id="sealed"),
        pytest.param({"up.*vault-1": ENDS}, ["VaultDown vault-1"], id="no longer scraped"),
        pytest.param({"prometheus-1": ENDS}, ["PrometheusDown prometheus-1"], id="deleted Prometheus"),
        pytest.param({"config-reloader": FALLS}, [], id="sidecar"),
        pytest.param({"suspend": RISES}, ["VaultSnapshotStale suspended"], id="suspended"),
        pytest.param({"successful": ZERO}, ["VaultSnapshotStale overdue"], id="stuck"),
        pytest.param({"successful": "_"}, ["VaultSnapshotStale overdue"], id="never succeeded"),
        pytest.param({"cronjob": "_"}, ["VaultSnapshotStale deleted"], id="deleted CronJob"),
        pytest.param({"kube_": "_"}, ["MonitoringTargetDown"], id="no kube-state-metrics"),
        pytest.param({"node-1": "1+0x16 stale", "desired": "2+0x16 1+0x14"}, [], id="removed node"),
        pytest.param({"node-1": "_"}, ["MonitoringTargetVanished"], id="node without its pod"),
    ],
)
def test_a_fault_fires_its_alert_and_no_other(tmp_path, changes, expected):
    assert play(tmp_path, changes) == expected


@pytest.mark.parametrize(("readiness", "expected"), [(ONE, []), (FALLS, ["VaultDown vault-1"])])
def test_without_telemetry_the_readiness_decides(tmp_path, readiness, expected):
    assert play(tmp_path, {'job="vault"': "_", "ready.*vault-1": readiness}, job="") == expected


def test_the_loss_of_kube_state_metrics_resolves_no_page(tmp_path):
    changes = {'job="vault"': "_", "kube_": ENDS, "ready.*vault-1": "0+0x20 stale", "successful": "0+10x20 stale"}
    expected = ["MonitoringTargetDown", "VaultDown vault-1", "VaultSnapshotStale suspended"]
    assert play(tmp_path, changes, job="") == expected


def test_a_new_prometheus_does_not_miss_the_targets_that_it_has_not_scraped_yet(tmp_path):
    assert play(tmp_path, {'job="(vault|prometheus)"|kube_': "_"}, seconds=50) == []


@pytest.mark.parametrize("overrides", [{}, {"VaultSnapshotStale": {"threshold": "1h"}}])
@pytest.mark.parametrize(("changes", "reason"), [({"suspend": RISES}, "suspended"), ({"cronjob": "_"}, "deleted")])
def test_a_cronjob_does_not_wait_like_the_agents_on_hosts(tmp_path, monkeypatch, changes, reason, overrides):
    monkeypatch.setitem(HEALTHY, "vault_snapshot_last_success_timestamp_seconds", "-100000+0x30")
    assert play(tmp_path, changes, overrides=overrides, on_hosts=[BACKUP]) == [f"VaultSnapshotStale {reason}"]


def test_a_threshold_replaces_only_the_age_of_the_cronjob(tmp_path):
    overrides = {"VaultSnapshotStale": {"threshold": "1h"}}
    assert play(tmp_path, {"successful": ZERO, "suspend": ONE}, overrides=overrides) == ["VaultSnapshotStale suspended"]
