# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The PrometheusRule, without the discovery, applied with our Role.

The Prometheus Operator does not run. The definition of the PrometheusRule accepts any fields.
"""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import Any

import yaml
from lab.kubernetes import Kubernetes
from lab.playbook import ROOT, Finished, Playbook

RBAC = ROOT / "manifests" / "rbac"
LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"


def read_example(page: str) -> tuple[dict[str, Any], str]:
    """Return the variables and the playbook in the section Kubernetes of a page."""
    section = (ROOT / page).read_text().split("\n## Kubernetes\n")[1].split("\n## ")[0]
    variables = yaml.safe_load(section.split("```yaml\n")[1].split("```")[0])
    return variables, re.findall(r"ansible-playbook (custodes\.\S+)", section)[0]


def log_in(kubernetes: Kubernetes, namespace: str, account: str, *manifests: str) -> dict[str, str]:
    """Return the environment for a new account that has only the Roles in these manifests."""
    documents = [yaml.safe_load((RBAC / manifest).read_text()) for manifest in manifests]
    roles = [role for document in documents for role in document.get("items", [document])]
    kubeconfig = kubernetes.write_kubeconfig(account, kubernetes.create_account(namespace, account, roles))
    return {**kubernetes.environment, "KUBECONFIG": str(kubeconfig)}


def count_changes(result: Finished) -> int:
    assert result.rc == 0, result.output
    return sum(map(int, re.findall(r"changed=(\d+)", result.output)))


def assert_kubectl_applies(kubernetes: Kubernetes, manifest: Path) -> None:
    """Check that kubectl reads the same values as Ansible, and that half of the annotation limit is unused."""
    applied = json.loads(kubernetes.kubectl("apply", "-f", str(manifest), "-o", "json"))
    annotation = applied["metadata"]["annotations"][LAST_APPLIED]
    expected = yaml.safe_load(manifest.read_text())
    assert json.loads(annotation) == {**expected, "metadata": {**expected["metadata"], "annotations": {}}}
    assert len(annotation) < 2**17


def test_prometheus_rule(kubernetes: Kubernetes, namespace: str, tmp_path: Path) -> None:
    variables, name = {"monitoring_rules_kubernetes_apply": True}, "custodes.security_dr.deploy_monitoring"
    manifest = tmp_path / "manifest.yml"
    variables.update(
        monitoring_rules_kubernetes_manifest=str(manifest), monitoring_rules_kubernetes_namespace=namespace
    )
    path = f"/apis/monitoring.coreos.com/v1/namespaces/{namespace}/prometheusrules/monitoring-health"
    environment = log_in(kubernetes, namespace, "rules", "monitoring-rules.yml")
    playbook = Playbook(variables, tmp_path / "run", None, name, environment)
    kubernetes.kubectl("delete", "--ignore-not-found", "crd/prometheusrules.monitoring.coreos.com")
    refused = playbook.run()
    assert refused.rc != 0
    assert "Failed to find exact match for monitoring.coreos.com/v1.PrometheusRule" in refused.flat_output

    kubernetes.define("monitoring.coreos.com/v1", "PrometheusRule", "prometheusrules")
    assert [count_changes(playbook.run()) for _run in range(2)] == [1, 0]
    spec = kubernetes.request("GET", path)["spec"]
    assert spec == yaml.safe_load(manifest.read_text())["spec"]

    kubernetes.request("PATCH", path, {"spec": {"groups": spec["groups"][1:]}})
    assert count_changes(playbook.run("--check")) == 1
    assert kubernetes.request("GET", path)["spec"] != spec
    # Without quotes, kubectl reads these values as a boolean and as a number.
    labels = {"enabled": "y", "commit": "12e3"}
    assert count_changes(playbook.run(monitoring_rules_kubernetes_labels=labels)) == 2
    repaired = kubernetes.request("GET", path)
    assert (repaired["spec"], repaired["metadata"]["labels"]) == (spec, labels)
    assert_kubectl_applies(kubernetes, manifest)

    assert [count_changes(playbook.run(monitoring_rules_state="absent")) for _run in range(2)] == [2, 0]
    assert not kubernetes.send("GET", path).ok


def test_kustomization_creates_every_role(kubernetes: Kubernetes, namespace: str) -> None:
    files = [file for file in RBAC.iterdir() if file.name != "kustomization.yml"]
    documents = [yaml.safe_load(file.read_text()) for file in files]
    names = {role["metadata"]["name"] for document in documents for role in document.get("items", [document])}
    created = kubernetes.kubectl("-n", namespace, "apply", "-k", str(RBAC), "-o", "name")
    assert {line.split("/")[1] for line in created.split()} == names
