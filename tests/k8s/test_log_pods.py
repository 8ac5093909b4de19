# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The log playbooks without hosts, with only the permissions of manifests/rbac/fluent-bit.yml.

Loki is simulated. So is the chart, unless FLUENT_BIT_CHART names its directory. One test needs a real Fluent Bit. In
the other tests, a shell loop simulates it.
"""

from __future__ import annotations

import json
import os
from pathlib import Path

import pytest
import requests
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import LogsError
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends.search import Backend
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.pods import chart, daemon_set, marker_pods
from ansible_collections.custodes.security_dr.plugins.module_utils.net.kubectl import Kubectl
from lab.fluent_bit import WHERE_FROM, fluent_bit_binary
from lab.kubernetes import Kubernetes
from lab.kubernetes_node import NAME as NODE
from lab.loki import Loki
from lab.pki import Authority
from lab.playbook import Playbook
from lab.processes import wait_for

from .test_applied_resources import RBAC, assert_kubectl_applies, count_changes, log_in, read_example

TOKEN = "token-of-the-first-backend"
PROVEN = "have the marker of each node"
BUSYBOX = {"image": "lab/busybox", "imagePullPolicy": "Never"}
SIMULATED_FLUENT_BIT = r"""
while sleep 1; do
  cat /var/log/containers/*_marker-*.log | while read -r line; do
    body='{"streams": [{"stream": {"job": "fluent-bit"}, "values": [["'$(date +%s)'000000000", "'$line'"]]}]}'
    for url; do wget -qO- --header 'Content-Type: application/json' --post-data "$body" "$url/loki/api/v1/push"; done
  done
done
"""


class Estate:
    """A namespace and two backends. The secondary one has the name of a Service, whose pod relays to this machine."""

    def __init__(self, kubernetes, namespace, directory, request, *, tls):
        self.kubernetes, self.namespace, self.directory = kubernetes, namespace, directory
        address, service = kubernetes.node.host_address, f"search.{namespace}.svc"
        self.authority = Authority(directory, "logs")
        self.primary = Loki(directory / "primary", address)
        self.secondary = Loki(directory / "secondary", address, self.authority if tls else None)
        self.authority.issue("loki", [address, service])
        for server in (self.primary, self.secondary):
            request.addfinalizer(server.kill)
            server.start()
        command = ["nc", "-ll", "-p", "8000", "-e", "nc", address, str(self.secondary.port)]
        self.kubectl("run", "search", "--image=lab/busybox", "--image-pull-policy=Never", "--command", "--", *command)
        self.kubectl("expose", "pod", "search", "--port=3100", "--target-port=8000")
        self.kubectl("wait", "pod/search", "--for=condition=Ready", "--timeout=300s")
        self.environment = {**log_in(kubernetes, namespace, namespace, "fluent-bit.yml"), "PWD": str(directory)}
        primary = {"type": "loki", "host": address, "port": self.primary.port, "tls": False, "token_env": "TOKEN"}
        encryption = {"ca_file": self.authority.ca_file.name} if tls else {"tls": False}
        self.variables = {
            "fluent_bit_kubernetes": namespace,
            "fluent_bit_inputs": [{"type": "containers", "path": f"/var/log/containers/*_{namespace}_*.log"}],
            "fluent_bit_primary": primary,
            "fluent_bit_secondary": {"type": "loki", "host": service, "port": 3100, **encryption},
            # Ansible masks this address in the result of a module.
            "fluent_bit_secrets": {"TOKEN": TOKEN, "NO_PROXY": address},
            "fluent_bit_storage_directory": f"/var/lib/{namespace}/storage",
            "fluent_bit_local_directory": f"/var/lib/{namespace}/local",
            "fluent_bit_manifest_apply": True,
            "log_pipeline_wait": 120,
        }
        self.values = directory / "fluent-bit-values.json"

    def kubectl(self, *arguments, stdin=None):
        return self.kubernetes.kubectl("-n", self.namespace, *arguments, stdin=stdin)

    def run(self, verb, *arguments, rc=0, **overrides):
        name = f"custodes.security_dr.{verb}_log_pipeline"
        playbook = Playbook(self.variables, self.directory / "run", None, name, self.environment)
        result = playbook.run("-vvv", "--diff", *arguments, **overrides)
        assert result.rc == rc, result.output[-5000:]
        assert TOKEN not in result.output
        return result

    def simulate_chart(self, **overrides):
        values = json.loads(self.values.read_text().replace("{{ .Values.busyboxImage }}", "lab/busybox"))
        container = {name: values[name] for name in ("args", "env", "readinessProbe")}
        mounts = [*values["daemonSetVolumeMounts"], {"name": "config", "mountPath": "/fluent-bit/etc/conf"}]
        ports = [{"name": "http", "containerPort": values["metricsPort"]}]
        container.update(BUSYBOX, name="fluent-bit", volumeMounts=mounts, ports=ports, **overrides)
        config = {"name": "config", "configMap": {"name": values["existingConfigMap"]}}
        pod = {name: values[name] for name in ("tolerations", "nodeSelector")}
        pod.update(containers=[container], initContainers=yaml.safe_load(values["initContainers"]))
        pod.update(volumes=[*values["daemonSetVolumes"], config], terminationGracePeriodSeconds=1)
        labels = {"app": "shipper"}
        template = {"metadata": {"labels": labels, "annotations": values["podAnnotations"]}, "spec": pod}
        spec = {"selector": {"matchLabels": labels}, "template": template}
        self.kubernetes.create(f"/apis/apps/v1/namespaces/{self.namespace}/daemonsets", "fluent-bit", spec=spec)

    def simulate_fluent_bit(self, *servers):
        arguments = [SIMULATED_FLUENT_BIT, "sh", *(server.url for server in servers)]
        self.simulate_chart(command=["sh", "-c"], args=arguments, readinessProbe=None)

    def run_in_shipper(self, *command):
        return self.kubectl("exec", "daemonset/fluent-bit", "--", *command).strip()

    def read_markers(self, server):
        """Return the labels of each stream that has a marker."""
        query = {"query": '{job="fluent-bit"} |= "log delivery check"'}
        with requests.Session() as session:
            session.trust_env, session.verify = False, str(self.authority.ca_file)
            response = session.get(f"{server.url}/loki/api/v1/query_range", params=query, timeout=60)
        return [stream["stream"] for stream in response.json()["data"]["result"]]


@pytest.fixture
def estate(kubernetes, namespace, tmp_path, request):
    return Estate(kubernetes, namespace, tmp_path, request, tls=False)


def test_deploy_rotate_and_remove(estate):
    objects = ("get", "configmap/fluent-bit-config", "secret/fluent-bit-secrets", "--ignore-not-found", "-o", "name")
    secret_file = estate.directory / "fluent-bit-secret.json"
    unasked = estate.run("deploy", fluent_bit_manifest_apply=False)
    assert "context lab" in unasked.flat_output
    assert "not verified" in unasked.flat_output
    assert not estate.kubectl(*objects)
    assert secret_file.stat().st_mode & 0o777 == 0o600
    assert TOKEN not in estate.values.read_text()

    estate.kubectl("apply", "-f", str(secret_file), "-f", str(estate.directory / "fluent-bit.yaml"))
    estate.simulate_fluent_bit(estate.primary, estate.secondary)
    estate.run("prove", "--check")
    assert not estate.read_markers(estate.primary)
    assert estate.run_in_shipper("stat", "-c%a", estate.variables["fluent_bit_local_directory"]) == "700"

    estate.variables["fluent_bit_secrets"]["TOKEN"] = f"{TOKEN}-2"
    assert PROVEN in estate.run("deploy").flat_output
    assert estate.run_in_shipper("sh", "-c", "echo $TOKEN $NODE_NAME") == f"{TOKEN}-2 {NODE}"
    assert estate.primary.address in estate.run_in_shipper("cat", "/fluent-bit/etc/conf/fluent-bit.yaml")
    assert not secret_file.exists()
    assert count_changes(estate.run("deploy")) == 0
    estate.kubectl("wait", "--for=delete", "pods", "--selector=custodes/log-marker", "--timeout=120s")

    generation = ("get", "daemonset/fluent-bit", "-o", "jsonpath={.metadata.generation}")
    before = estate.kubectl(*generation)
    assert "not verified" in estate.run("deploy", fluent_bit_storage_directory="/var/lib/other").flat_output
    assert estate.kubectl(*generation) == before

    estate.run("deploy", fluent_bit_state="absent", rc=2)
    assert len(estate.kubectl(*objects).split()) == 2
    estate.kubectl("delete", "daemonset/fluent-bit")
    estate.run("deploy", fluent_bit_state="absent")
    assert not estate.kubectl(*objects)
    assert not list(estate.directory.glob("fluent-bit*"))


def test_the_proof_fails_with_the_reason(estate, monkeypatch):
    estate.run("deploy")
    for name in ("PATH", "KUBECONFIG"):
        monkeypatch.setenv(name, estate.environment[name])
    targets = [Backend("primary", "loki", estate.primary.url), Backend("secondary", "loki", estate.secondary.url)]

    def assert_fails(reason, selector=""):
        with pytest.raises(LogsError, match=reason):
            marker_pods.prove(Kubectl(estate.namespace), targets, selector, 1)

    def enforce(level):
        estate.kubectl("label", "--overwrite", "ns", estate.namespace, f"pod-security.kubernetes.io/enforce={level}")

    assert_fails("No DaemonSet")
    enforce("restricted")
    estate.simulate_fluent_bit(estate.primary)
    wait_for("the refusal", lambda: "FailedCreate" in estate.kubectl("get", "events"))
    with monkeypatch.context() as patch:
        patch.setattr(daemon_set, "PATIENCE", 0)
        assert_fails(f"{NODE}: .*no pod.*violates PodSecurity")
    enforce("privileged")
    estate.kubectl("rollout", "status", "daemonset/fluent-bit", "--timeout=300s")
    # The marker's pod needs no privileges.
    enforce("restricted")
    assert_fails(f"{NODE}: .*secondary did not return")
    assert_fails("no node", selector="pool=none")
    with monkeypatch.context() as patch:
        patch.setattr(chart, "INIT_CONTAINER", "none")
        # With this name, the kubelet contacts no registry.
        patch.setattr(chart, "IMAGE", "lab/INVALID")
        assert_fails("InvalidImageName")
    estate.kubectl("patch", "secret/fluent-bit-secrets", "--patch", '{"stringData": {"TOKEN": "other"}}')
    assert_fails("older than its ConfigMap or Secret")


@pytest.mark.skipif(not fluent_bit_binary(), reason=f"Fluent Bit is not installed. {WHERE_FROM}")
def test_real_fluent_bit_delivers_with_the_values(kubernetes, namespace, tmp_path, request):
    estate = Estate(kubernetes, namespace, tmp_path, request, tls=True)
    estate.variables["fluent_bit_binary"] = str(fluent_bit_binary())
    kubernetes.node.import_programs("lab/fluent-bit", {"/fluent-bit/bin/fluent-bit": fluent_bit_binary()})
    estate.run("deploy")
    if real_chart := os.environ.get("FLUENT_BIT_CHART"):
        images = "image.repository=lab/fluent-bit,image.tag=latest,image.pullPolicy=Never,busyboxImage=lab/busybox"
        # A ClusterRole would outlive the namespace.
        settings = [f"--values={estate.values}", f"--set={images},rbac.create=false"]
        kubernetes.helm("install", "fluent-bit", real_chart, f"--namespace={namespace}", *settings)
    else:
        estate.simulate_chart(image="lab/fluent-bit", command=["/fluent-bit/bin/fluent-bit"])
    estate.run("prove")
    assert [labels["host"] for labels in estate.read_markers(estate.secondary)] == [NODE]

    estate.variables["fluent_bit_primary"]["labels"] = {"site": "new"}
    estate.run("deploy")
    assert "new" in [labels.get("site") for labels in estate.read_markers(estate.primary)]
    local_file = estate.run_in_shipper("cat", f"{estate.variables['fluent_bit_local_directory']}/all.log")
    assert local_file.count("log delivery check") == 2

    untrusted = estate.run(
        "prove", "--check", rc=2, log_pipeline_search={"secondary": {"ca_cert": str(kubernetes.ca_file)}}
    )
    assert "certificate" in untrusted.flat_output.partition("Cannot search")[2]


def test_config_map_without_the_chart(kubernetes: Kubernetes, tmp_path: Path) -> None:
    variables, name = read_example("docs/guides/logs.md")
    manifest, path = tmp_path / "manifest.yml", "/api/v1/namespaces/logging/configmaps/fluent-bit-config"
    variables.update(fluent_bit_kubernetes="", fluent_bit_manifest=str(manifest), fluent_bit_manifest_apply=True)
    kubernetes.send("POST", "/api/v1/namespaces", {"metadata": {"name": "logging"}})
    nobody = log_in(kubernetes, "logging", "no-logs")
    refused = Playbook(variables, tmp_path / "run", None, name, nobody).run("--check")
    assert refused.rc != 0
    assert 'cannot get resource "configmaps"' in refused.flat_output.replace("\\", "")

    role = yaml.safe_load((RBAC / "fluent-bit.yml").read_text())["items"][0]
    kubeconfig = kubernetes.write_kubeconfig("logs", kubernetes.create_account("logging", "logs", [role]))
    playbook = Playbook(variables, tmp_path / "run", None, name, {**nobody, "K8S_AUTH_KUBECONFIG": str(kubeconfig)})
    assert count_changes(playbook.run("--check")) == 2
    assert not manifest.exists()
    assert not kubernetes.send("GET", path).ok
    assert count_changes(playbook.run()) == 2
    data = kubernetes.request("GET", path)["data"]
    assert data == yaml.safe_load(manifest.read_text())["data"]
    assert count_changes(playbook.run("--check")) == 0

    kubernetes.request("PATCH", path, {"data": {"fluent-bit.yaml": "edited by hand"}})
    drift = playbook.run("--check", "--diff")
    assert count_changes(drift) == 1
    assert "edited by hand" not in drift.output
    assert kubernetes.request("GET", path)["data"] != data
    assert [count_changes(playbook.run()) for _run in range(2)] == [1, 0]
    assert kubernetes.request("GET", path)["data"] == data

    assert count_changes(playbook.run(fluent_bit_format="classic")) == 2
    assert "fluent-bit.yaml" not in kubernetes.request("GET", path)["data"]
    assert_kubectl_applies(kubernetes, manifest)
    assert [count_changes(playbook.run(fluent_bit_state="absent")) for _run in range(2)] == [2, 0]
    assert not kubernetes.send("GET", path).ok
