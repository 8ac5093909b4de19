# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The snapshot CronJob of the guide: kubectl applies it, and its pod takes a snapshot of a Vault in pods.

moto simulates S3.
"""

from __future__ import annotations

import json
import re
import subprocess
import sys
import sysconfig
import tarfile
import tempfile
import time
from pathlib import Path
from typing import Any

from lab.binaries import OPENBAO, binary, identify
from lab.kubernetes import KUBECTL, Kubernetes
from lab.lab import Lab
from lab.playbook import ROOT, Playbook
from lab.processes import LabError, wait_for
from lab.vault_pods import VaultPods

from .test_applied_resources import log_in, read_example

PACKAGES = "hvac requests urllib3 idna certifi charset_normalizer boto3 botocore s3transfer jmespath dateutil six.py"
UNUSED = re.compile(r"/(__pycache__|test|site-packages|config-3[^/]*)$|/botocore/data/(?!s3$|sts$)[^/.]+$")


def import_python(kubernetes: Kubernetes, image: str) -> None:
    """Create an image with the Python of the tests, and with only the packages that the agent needs."""
    python, stdlib = Path(sys.executable).resolve(), Path(sysconfig.get_path("stdlib"))
    linked = subprocess.run(["ldd", python, *stdlib.glob("lib-dynload/*.so")], capture_output=True, check=False)
    files = {path: path for path in (python, stdlib, *map(Path, re.findall(r"(/\S+) \(0x", linked.stdout.decode())))}
    installed = Path(sysconfig.get_path("purelib"))
    files.update({stdlib / path.name: path for name in (*PACKAGES.split(), "*mypyc*") for path in installed.glob(name)})
    with tempfile.TemporaryFile() as layer:
        with tarfile.open(fileobj=layer, mode="w", dereference=True) as archive:
            for target, source in files.items():
                archive.add(source, target, filter=lambda entry: None if UNUSED.search(entry.name) else entry)
            link = tarfile.TarInfo("usr/local/bin/python3")
            link.type, link.linkname = tarfile.SYMTYPE, str(python)
            archive.addfile(link)
        kubernetes.node.import_image(image, layer)


def start_vault(kubernetes: Kubernetes, namespace: str, directory: Path) -> VaultPods:
    """Start a cluster with the policy and the role that the guide describes."""
    pods = VaultPods(kubernetes, namespace, directory, identify(binary(OPENBAO)))
    pods.install()
    pods.initialize()
    reviewer = ("--clusterrole=system:auth-delegator", f"--serviceaccount={namespace}:default")
    kubernetes.kubectl("create", "clusterrolebinding", namespace, *reviewer)
    pods.vault("auth", "enable", "kubernetes")
    pods.vault("write", "auth/kubernetes/config", f"kubernetes_host={kubernetes.url}")
    pods.vault("policy", "write", "snapshot", "-", stdin='path "sys/storage/raft/snapshot" { capabilities = ["read"] }')
    account = ("bound_service_account_names=vault-snapshot", f"bound_service_account_namespaces={namespace}")
    pods.vault("write", "auth/kubernetes/role/vault-snapshot", *account, "policies=snapshot")
    return pods


def wait_for_login(pods: VaultPods, pod: str) -> None:
    """A standby of OpenBao loads the CA of a new auth/kubernetes/config late, and answers 403 until then."""
    jwt = pods.kubectl("create", "token", "vault-snapshot").strip()

    def logs_in() -> bool:
        try:
            pods.vault("write", "auth/kubernetes/login", "role=vault-snapshot", "jwt=-", pod=pod, stdin=jwt)
        except LabError:
            time.sleep(2)
            return False
        return True

    wait_for(f"{pod} accepts the login", logs_in, 120)


def create_job(kubernetes: Kubernetes, namespace: str, name: str) -> None:
    """Create a suspended Job from the CronJob."""
    create = ("create", "job", name, "--from=cronjob/vault-snapshot", "--dry-run=client", "--output=json")
    job = json.loads(kubernetes.kubectl("-n", namespace, *create))
    job["spec"].update(suspend=True, backoffLimit=0)
    job["spec"]["template"]["spec"]["containers"][0]["imagePullPolicy"] = "Never"
    kubernetes.request("POST", f"/apis/batch/v1/namespaces/{namespace}/jobs", job)


def run_job(kubernetes: Kubernetes, namespace: str, name: str) -> str:
    """Resume a Job, and return the log of its successful pod."""
    path = f"/apis/batch/v1/namespaces/{namespace}/jobs/{name}"
    kubernetes.request("PATCH", path, {"spec": {"suspend": False}})
    results = {"succeeded", "failed"}
    wait_for("the Job ends", lambda: not results.isdisjoint(kubernetes.request("GET", path)["status"]), 180)
    log = kubernetes.kubectl("-n", namespace, "logs", f"job/{name}")
    assert kubernetes.request("GET", path)["status"].get("succeeded"), log
    return log


def test_jobs_take_snapshots_before_and_after_an_upgrade(
    kubernetes: Kubernetes, namespace: str, tmp_path: Path
) -> None:
    variables, name = read_example("roles/vault_snapshot/README.md")
    manifest = tmp_path / "cronjob.yml"
    import_python(kubernetes, "lab/python")
    with Lab(address=kubernetes.node.host_address) as lab:
        pods = start_vault(kubernetes, namespace, tmp_path)
        restricted = {"pod-security.kubernetes.io/enforce": "restricted"}
        kubernetes.request("PATCH", f"/api/v1/namespaces/{namespace}", {"metadata": {"labels": restricted}})
        objects = f"/api/v1/namespaces/{namespace}"
        keys = {"access-key": lab.moto.access_key, "secret-key": lab.moto.secret_key}
        kubernetes.create(f"{objects}/secrets", "vault-snapshot", stringData=keys)
        kubernetes.create(f"{objects}/configmaps", "vault-ca", data={"ca.pem": pods.ca_file.read_text()})
        kubernetes.create_volumes(1)
        claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
        kubernetes.create(f"{objects}/persistentvolumeclaims", "vault-snapshot", spec=claim)
        (destination,) = variables["vault_snapshot_destinations"]
        bucket = lab.moto.create_bucket(destination["bucket"])
        destination.update(endpoint_url=lab.moto.endpoint, prefix="old/")
        # This standby has no name in the certificate, and neither has the leader's api_addr.
        standby = f"https://vault-1.vault-internal.{namespace}.svc:8200"
        variables["vault_snapshot_vault"].update(url=standby, tls_server_name=f"vault.{namespace}.svc")
        variables.update(
            vault_snapshot_kubernetes_manifest=str(manifest),
            vault_snapshot_kubernetes_namespace=namespace,
            vault_snapshot_kubernetes_image="lab/python",
        )
        playbook = Playbook(variables, tmp_path / "run", None, name)
        environment = log_in(kubernetes, namespace, "deployer", "vault-snapshot.yml")

        def deploy(**overrides: Any) -> list[str]:
            written = playbook.run(**overrides)
            assert written.rc == 0, written.output
            command = [str(binary(KUBECTL)), "apply", f"--cache-dir={tmp_path}/cache", "-f", str(manifest)]
            applied = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
            assert (applied.returncode, applied.stderr) == (0, "")
            return [line.split()[1] for line in applied.stdout.splitlines()]

        assert deploy() == ["created"] * 3
        assert deploy() == ["unchanged"] * 3
        create_job(kubernetes, namespace, "old")
        destination["prefix"], variables["vault_snapshot_kubernetes_claim"] = "new/", ""
        # OpenShift would assign such IDs.
        identity = {"runAsUser": 1000680000, "fsGroup": 1000680000, "runAsNonRoot": True}
        variables.update(
            vault_snapshot_kubernetes_security_context={**identity, "seccompProfile": {"type": "RuntimeDefault"}},
            vault_snapshot_kubernetes_labels={"azure.workload.identity/use": True, "answer": "y"},
            vault_snapshot_kubernetes_annotations={"linkerd.io/inject": "disabled"},
        )
        upgraded = ["unchanged", "created", "configured"]
        assert deploy() == upgraded
        create_job(kubernetes, namespace, "new")

        wait_for_login(pods, "vault-1")
        for job in ("old", "new"):
            log = run_job(kubernetes, namespace, job)
            assert f"{bucket}/{job}" in log
            stored = lab.moto.s3().list_objects_v2(Bucket=bucket, Prefix=f"{job}/")["Contents"]
            assert len([entry for entry in stored if entry["Key"].endswith(".snap")]) == 1
        labeled = pods.kubectl("get", "pods", "--selector=azure.workload.identity/use=true", "--output=json")
        (pod,) = json.loads(labeled)["items"]
        assert pod["metadata"]["annotations"]["linkerd.io/inject"] == "disabled"
        assert "65532" not in json.dumps(pod["spec"])


def test_kustomize_applies_all_rendered_manifests(kubernetes: Kubernetes, tmp_path: Path) -> None:
    guide = (ROOT / "docs" / "guides" / "kubernetes.md").read_text()
    (tmp_path / "kustomization.yml").write_text(guide.split("```yaml\n# kustomization.yml\n")[1].split("```")[0])
    # Without quotes, this name is a number.
    namespace = "2024"
    overrides: dict[str, Any] = {
        "vault_snapshot_kubernetes_namespace": namespace,
        "monitoring_rules_kubernetes_namespace": namespace,
        "monitoring_rules_kubernetes_apply": False,
        "fluent_bit_manifest_apply": False,
    }
    environment = {"PWD": str(tmp_path)}
    rules = {"monitoring_rules_kubernetes_manifest": "prometheusrule.yml"}, "custodes.security_dr.deploy_monitoring"
    for variables, name in (read_example("roles/vault_snapshot/README.md"), read_example("docs/guides/logs.md"), rules):
        written = Playbook(variables, tmp_path / "run", None, name, environment).run(**overrides)
        assert written.rc == 0, written.output
    for name in (namespace, "logging"):
        kubernetes.send("POST", "/api/v1/namespaces", {"metadata": {"name": name}})
    if not kubernetes.send("GET", "/apis/monitoring.coreos.com/v1").ok:
        kubernetes.define("monitoring.coreos.com/v1", "PrometheusRule", "prometheusrules")
    for outcome in ("created", "unchanged"):
        assert kubernetes.kubectl("apply", "-k", str(tmp_path)).split()[1::2] == [outcome] * 5
    kubernetes.kubectl("delete", "-k", str(tmp_path))
