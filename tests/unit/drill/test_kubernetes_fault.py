# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the Kubernetes fault with a simulated kubectl. tests/k8s/test_drill_fault.py uses a real cluster."""

from __future__ import annotations

import json
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError, DrillError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.commands import Completed
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.faults.fault import FaultInjector
from ansible_collections.custodes.security_dr.plugins.module_utils.drill.faults.kubernetes_fault import kubernetes_fault
from unit.fake_systemd import answer

FAULT = kubernetes_fault("logs", {"workload": "statefulset/loki", "namespace": "logging"})
READY = {"metadata": {}, "status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}}
TERMINATING = {**READY, "metadata": {"deletionTimestamp": "2026-11-27T09:00:30Z"}}
EVICTED = {"metadata": {}, "status": {"phase": "Failed", "reason": "Evicted"}}


class Kubectl:
    """Return a workload whose status reports two ready replicas. A command that contains `failing` fails."""

    def __init__(self, replicas: int, *pods: dict[str, Any], observed: int = 2, failing: str = "") -> None:
        spec = {"replicas": replicas, "selector": {"matchLabels": {"app": "loki"}}}
        status = {"readyReplicas": 2, "observedGeneration": observed}
        self.workload = {"metadata": {"generation": 2}, "spec": spec, "status": status}
        self.pods = [{**pod, "metadata": {**pod["metadata"], "name": f"loki-{n}"}} for n, pod in enumerate(pods)]
        self.failing = failing

    def __call__(self, argv: Sequence[str], **_options: object) -> Completed:
        if self.failing in argv:
            return Completed(1, "error: the reason")
        if "config" in argv:
            return Completed(0, "production\n")
        return Completed(0, json.dumps({"items": self.pods} if "pods" in argv else self.workload))


@pytest.mark.parametrize(
    ("kubectl", "is_active", "is_healthy"),
    [
        (Kubectl(2, READY, READY, EVICTED), False, True),
        (Kubectl(2, READY, TERMINATING), False, False),
        (Kubectl(2, READY, READY, observed=1), False, False),
        (Kubectl(3, READY, READY, READY), False, False),
        (Kubectl(2), False, False),
        (Kubectl(0, TERMINATING), False, False),
        (Kubectl(0, observed=1), False, False),
        (Kubectl(0, EVICTED), True, False),
    ],
)
def test_pods_decide(kubectl: Kubectl, is_active: bool, is_healthy: bool) -> None:
    assert (not FAULT.why_inactive(kubectl), not FAULT.why_unhealthy(kubectl)) == (is_active, is_healthy)


def test_failed_request_confirms_nothing() -> None:
    with pytest.raises(DrillError, match="the reason"):
        FAULT.why_inactive(Kubectl(0, failing="pods"))
    assert "the reason" in FAULT.why_unhealthy(Kubectl(2, READY, READY, failing="pods"))


def test_request_timeout_is_left_out_only_for_the_service_account_of_a_pod(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "10.0.0.1")
    assert " ".join(FAULT.prepare(Kubectl(2, READY, READY), []).rollback) == (
        "kubectl --context=production --namespace=logging --request-timeout=10s scale statefulset/loki --replicas=2"
    )
    in_pod = FAULT.prepare(Kubectl(2, READY, READY, failing="config"), [])
    assert " ".join(in_pod.rollback) == "kubectl --namespace=logging scale statefulset/loki --replicas=2"


def test_kubectl_must_work_in_the_environment_of_the_systemd_timer(tmp_path: Path) -> None:
    with pytest.raises(DrillError, match="Nothing was injected: kubectl fails with the rollback timer's environment"):
        FaultInjector(tmp_path, Kubectl(2, READY, READY, failing="env"), systemd=True).inject(FAULT, 600, 5)


@pytest.mark.parametrize(("cause", "is_permission"), [('User "drill" cannot list', True), ("exceeded quota", False)])
def test_failure_has_the_reason_without_the_noise_of_kubectl(cause, is_permission):
    empty = json.dumps({"items": [], "metadata": {"resourceVersion": ""}}, indent=4)
    reason = f"Error from server (Forbidden): pods is forbidden: {cause}"
    message = FAULT.why_unhealthy(answer(1, f"{empty}\nE1226 11:00:00.1 1 memcache.go:265] retry\n{reason}\n"))
    assert f"status 1: {reason}." in message
    assert ("manifests/rbac/drill-fault.yml" in message) is is_permission


def test_the_content_of_a_kubeconfig_does_not_reach_a_command_line() -> None:
    fault = kubernetes_fault(
        "logs", {"workload": "statefulset/loki", "namespace": "a", "kubeconfig": "users:\n- token"}
    )
    with pytest.raises(CustodesError, match="not the path of a file"):
        fault._choose_options(lambda argv: pytest.fail(str(argv)))


CHART = {"image": "mirror/a", "command": ["/bin/sh", "-ec"], "args": ["docker-entrypoint.sh bao server -config=/a.hcl"]}
SHAMIR = (0, '{"sealed": false, "recovery_seal": false}')
AUTO_UNSEAL = (0, '{"sealed": false, "recovery_seal": true, "type": "shamir"}')


def simulate_server(container, seal_status):
    pod = {**READY, "spec": {"containers": [{"name": "main", **container}]}}
    return lambda argv: Completed(*seal_status) if "exec" in argv else Kubectl(2, pod, pod)(argv)


@pytest.mark.parametrize("container", [CHART, {"image": "hashicorp/vault:1.21"}, {"args": ["server", "-dev"]}])
@pytest.mark.parametrize(
    ("status", "reason"), [(SHAMIR, "Shamir"), ((1, "Forbidden"), "Forbidden"), ((0, "?"), "read")]
)
def test_a_server_that_could_stay_sealed_is_refused(container, status, reason, tmp_path):
    with pytest.raises(DrillError, match=f"Nothing was injected: .*{reason}.*NetworkPolicy"):
        FaultInjector(tmp_path, simulate_server(container, status), systemd=False).would_inject(FAULT)


@pytest.mark.parametrize(
    ("container", "status"),
    [
        (CHART, AUTO_UNSEAL),
        ({"image": "hashicorp/vault:1.21", "args": ["agent", "-config=/a.hcl"]}, SHAMIR),
        ({"image": "hashicorp/vault-k8s:1.7", "args": ["agent-inject"]}, SHAMIR),
        ({"image": "minio/minio", "args": ["server", "/data"]}, SHAMIR),
    ],
)
def test_auto_unseal_and_other_programs_are_accepted(container, status, tmp_path):
    assert FaultInjector(tmp_path, simulate_server(container, status), systemd=False).would_inject(FAULT)


def test_a_ready_pod_with_a_sealed_server_is_not_healthy():
    assert "is sealed" in FAULT.why_unhealthy(simulate_server(CHART, (2, '{"sealed": true}')))
    assert FAULT.why_unhealthy(simulate_server(CHART, AUTO_UNSEAL)) == ""
