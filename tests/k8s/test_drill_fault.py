# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test a fault with real pods, as a service account that has only the Role in manifests/rbac/drill-fault.yml."""

from __future__ import annotations

import json
import os
import shlex
import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import requests
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.faults import rollback_timer
from lab.alertmanager import Alertmanager
from lab.kubernetes import Kubernetes
from lab.playbook import ROOT
from lab.processes import wait_for
from unit.fake_systemd import FakeSystemd
from unit.modules.runner import Runner

ROLE = yaml.safe_load((ROOT / "manifests/rbac/drill-fault.yml").read_text())
LABELS = {"app": "loki", "tier": "logs"}
EXPRESSIONS = [
    {"key": "app", "operator": "In", "values": ["loki", "mimir"]},
    {"key": "app", "operator": "NotIn", "values": ["tempo"]},
    {"key": "tier", "operator": "Exists"},
    {"key": "canary", "operator": "DoesNotExist"},
]
# As process 1, sleep ignores SIGTERM, so a pod is terminating for its whole grace period.
POD: dict[str, Any] = {
    "terminationGracePeriodSeconds": 3,
    "containers": [{"name": "main", "image": "lab/busybox", "imagePullPolicy": "Never", "command": ["sleep", "9999"]}],
}


class Site:
    """One workload, and the module with the options for it."""

    def __init__(self, cluster: Kubernetes, namespace: str, fault: Runner) -> None:
        self.cluster, self.namespace, self.fault = cluster, namespace, fault
        self.target = fault.options["kubernetes"]

    def kubectl(self, *arguments: str, stdin: str | None = None) -> str:
        return self.cluster.kubectl(f"--namespace={self.namespace}", *arguments, stdin=stdin)

    def deploy(self, kind: str, replicas: int, **spec: Any) -> None:
        template = {"metadata": {"labels": LABELS}, "spec": POD}
        spec = {"replicas": replicas, "selector": {"matchLabels": LABELS}, "template": template, **spec}
        self.cluster.create(f"/apis/apps/v1/namespaces/{self.namespace}/{kind}s", "loki", spec=spec)
        self.target["workload"] = f"{kind}/loki"
        self.kubectl("rollout", "status", f"{kind}/loki", "--timeout=300s")

    def create_pod(self, name: str, labels: dict[str, str], **spec: Any) -> None:
        """Create a pod that has another owner, so that the workload does not adopt it."""
        owner = self.cluster.create(f"/api/v1/namespaces/{self.namespace}/configmaps", name)["metadata"]
        reference = {"apiVersion": "v1", "kind": "ConfigMap", "name": name, "uid": owner["uid"], "controller": True}
        metadata = {"labels": labels, "ownerReferences": [reference]}
        self.cluster.create(f"/api/v1/namespaces/{self.namespace}/pods", name, metadata=metadata, spec={**POD, **spec})

    def pods(self) -> list[str]:
        """Return the STATUS column of the workload's pods."""
        return [line.split()[2] for line in self.kubectl("get", "pods").splitlines() if line.startswith("loki-")]

    def replicas(self) -> int:
        return int(self.kubectl("get", self.target["workload"], "--output=jsonpath={.spec.replicas}"))

    def log_in(self, name: str, rules: list[Any]) -> str:
        token = self.cluster.create_account(self.namespace, name, [{**ROLE, "rules": rules}])
        return str(self.cluster.write_kubeconfig(f"{self.namespace}-{name}", token))

    def refusal(self, **target: str) -> str:
        """Return the message with which both a rehearsal and a drill refuse the fault."""
        first, second = (self.fault.fails(check=check, kubernetes=self.target | target) for check in (True, False))
        assert first["msg"] == second["msg"]
        assert first["msg"].startswith("Nothing was injected: ")
        return str(first["msg"])


@pytest.fixture
def site(
    kubernetes: Kubernetes,
    namespace: str,
    capsys: pytest.CaptureFixture[str],
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> Iterator[Site]:
    monkeypatch.setenv("PATH", kubernetes.environment["PATH"])
    monkeypatch.setenv("HOME", str(tmp_path))
    # A test must not create units on this machine.
    monkeypatch.setattr(rollback_timer, "SYSTEMD", tmp_path / "missing")
    fault = Runner(
        capsys,
        "drill.faults.fault_tasks.ensure_fault",
        kubernetes={"namespace": namespace},
        directory=str(tmp_path / "state"),
    )
    fault.options.update(name="logs", wait=180)
    site = Site(kubernetes, namespace, fault)
    site.target["kubeconfig"] = site.log_in("drill", ROLE["rules"])
    yield site
    for file in tmp_path.glob("state/*.json"):
        rollback_timer.RollbackTimer(FakeSystemd()).stop("logs", json.loads(file.read_text()))


@pytest.mark.parametrize(
    ("kind", "selector"), [("deployment", {"matchExpressions": EXPRESSIONS}), ("statefulset", {"matchLabels": LABELS})]
)
def test_rehearse_inject_repeat_and_undo(site: Site, kind: str, selector: dict[str, Any]) -> None:
    site.create_pod("neighbor", {"app": "loki"})
    site.create_pod(
        "failed", LABELS, restartPolicy="Never", containers=[{**POD["containers"][0], "command": ["false"]}]
    )
    site.deploy(kind, 2, selector=selector)
    assert site.fault(check=True)["changed"] is True
    assert site.pods() == ["Running"] * 2
    injected = site.fault()
    assert (injected["changed"], site.pods()) == (True, []), injected
    assert site.fault(check=True)["changed"] is False
    assert site.fault() == {**injected, "changed": False}

    # The rollback must not follow a change of the current context.
    kubeconfig = Path(site.target["kubeconfig"])
    kubeconfig.write_text(json.dumps({**json.loads(kubeconfig.read_text()), "current-context": "staging"}))
    assert site.fault(state="rolled_back")["fault"]["rolled_back_by"] == "drill"
    assert site.pods() == ["Running"] * 2
    assert site.fault(state="rolled_back")["changed"] is False


@pytest.mark.filterwarnings("ignore:.*fork.*:DeprecationWarning")
def test_unexpected_alert_scales_the_workload_up(site: Site, tmp_path: Path) -> None:
    site.deploy("statefulset", 1)
    alertmanager = Alertmanager(tmp_path / "am", "http://127.0.0.1:1")
    alertmanager.start()
    try:
        site.fault(stop_condition={"urls": [alertmanager.url], "target_alerts": [{"alertname": "LokiNotReady"}]})
        for pod in ("loki-0", "loki-secondary-0"):
            labels = {"alertname": "LokiNotReady", "namespace": site.namespace, "pod": pod}
            assert requests.post(f"{alertmanager.url}/api/v2/alerts", json=[{"labels": labels}], timeout=30).ok
        wait_for("the workload is scaled up", site.replicas)
        reason = site.fault(state="rolled_back")["stop_reason"]
    finally:
        alertmanager.kill()
    assert reason == f"an unexpected alert is firing: LokiNotReady (namespace={site.namespace}, pod=loki-secondary-0)"
    assert site.pods() == ["Running"]


def test_refusals(site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    site.deploy("statefulset", 1)
    for number, rule in enumerate(ROLE["rules"]):
        message = site.refusal(kubeconfig=site.log_in(f"less-{number}", [r for r in ROLE["rules"] if r is not rule]))
        assert f'cannot {rule["verbs"][0]} resource "{rule["resources"][-1]}"' in message
        assert "manifests/rbac/drill-fault.yml" in message
    assert 'context "staging" does not exist' in site.refusal(context="staging")
    assert '"mimir" not found' in site.refusal(workload="statefulset/mimir")
    assert "You must be logged in" in site.refusal(kubeconfig=str(site.cluster.write_kubeconfig("expired", "invalid")))
    with monkeypatch.context() as patch:
        patch.setenv("PATH", "/nonexistent")
        assert "Install kubectl" in site.refusal()
    policy = {"spec": {"persistentVolumeClaimRetentionPolicy": {"whenScaled": "Delete"}}}
    site.kubectl("patch", "statefulset/loki", "--patch", json.dumps(policy))
    assert "would delete its volumes" in site.refusal()
    assert (site.replicas(), site.pods()) == (1, ["Running"])


def test_terminating_pod_is_neither_stopped_nor_back(site: Site) -> None:
    site.deploy("statefulset", 1)
    site.kubectl("patch", "pod/loki-0", "--patch", '{"metadata": {"finalizers": ["example.com/hold"]}}')
    message = site.fault.fails(wait=5)["msg"]
    assert "still has pods that match its selector: loki-0 (Terminating)" in message
    assert "not healthy after the rollback" in message
    assert site.replicas() == 1
    site.kubectl("patch", "pod/loki-0", "--patch", '{"metadata": {"finalizers": null}}')
    assert site.fault(state="rolled_back")["fault"]["rolled_back_by"] == "drill"
    assert site.pods() == ["Running"]


def test_autoscaler_pauses_and_another_controller_is_reported(site: Site) -> None:
    site.deploy("deployment", 1)
    site.kubectl("autoscale", "deployment/loki", "--min=1", "--max=3")
    assert site.fault()["changed"] is True
    wait_for("the autoscaler pauses", lambda: "ScalingDisabled" in site.kubectl("get", "hpa", "--output=json"), 120)
    assert site.pods() == []
    # This simulates a GitOps controller.
    site.kubectl("scale", "deployment/loki", "--replicas=2")
    assert site.fault(state="rolled_back")["fault"]["rolled_back_by"] == "other"
    assert site.pods() == ["Running"] * 2


def test_timer_outlasts_an_api_server_outage(site: Site, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    # Count the timer's attempts instead of waiting between them.
    attempts = tmp_path / "attempts"
    attempts.touch()
    script = rollback_timer._ROLLBACK_SCRIPT.replace("sleep 5", f"echo >>{attempts}; sleep 0.2")
    monkeypatch.setattr(rollback_timer, "_ROLLBACK_SCRIPT", script)
    site.deploy("deployment", 1)
    assert site.fault()["changed"] is True
    timer = json.loads((tmp_path / "state/logs.json").read_text())["timer_pid"]
    site.cluster.server.kill()
    try:
        assert "Cannot check the injected fault" in site.fault.fails()["msg"]
        message = site.fault.fails(state="rolled_back", wait=1)["msg"]
        assert "refused" in message
        # End the timer's delay.
        os.kill(int(Path(f"/proc/{timer}/task/{timer}/children").read_text()), signal.SIGTERM)
        wait_for("the timer has tried 12 times", lambda: len(attempts.read_text()) >= 12, 120)
    finally:
        site.cluster.server.start(300)
    wait_for("the timer has rolled back", (tmp_path / "state/logs.rolled-back").exists, 120)
    assert site.replicas() == 1
    assert site.fault(state="rolled_back")["fault"]["rolled_back_by"] == "timer"
    assert site.pods() == ["Running"]
    printed = shlex.split(message.partition("To roll back manually: ")[2].partition(" (")[0])
    assert "--request-timeout=10s" in printed
    subprocess.run(printed, check=True, capture_output=True)
