# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""protect_vault from written files to the removal of the CronJob, with only the shipped Roles. moto simulates S3."""

from __future__ import annotations

import re

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ProtectionError
from ansible_collections.custodes.security_dr.plugins.module_utils.net.kubectl import Kubectl
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.pods import job as pod_job
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.pods.manifest import IMAGE
from lab.binaries import OPENBAO, binary, identify
from lab.cloud import ACCEPTS_FULL_KEY
from lab.lab import Lab
from lab.playbook import Playbook
from lab.vault_pods import VaultPods

from .test_applied_resources import count_changes, log_in


@pytest.fixture(scope="module", autouse=True)
def _image(kubernetes):
    kubernetes.node.import_official_python(IMAGE)


def test_takes_over_files_that_were_applied_by_hand_and_removes_them(kubernetes, namespace, tmp_path):
    pods = VaultPods(kubernetes, namespace, tmp_path, identify(binary(OPENBAO)), shamir=True, tls=False)
    pods.install()
    pods.initialize()

    def list_objects():
        return set(pods.kubectl("get", "cronjobs,jobs,configmaps,secrets,serviceaccounts", "--output=name").split())

    with Lab(address=kubernetes.node.host_address) as lab:
        variables = {
            "vault_kubernetes": namespace,
            "vault_kit_password": "the password",
            "vault_key_shares": [],
            "vault_store": f"s3://{lab.moto.create_bucket('protected')}/prod?endpoint_url={lab.moto.endpoint}",
            "vault_store_credentials": {"access_key": lab.moto.access_key, "secret_key": lab.moto.secret_key},
            **ACCEPTS_FULL_KEY,
        }
        environment = log_in(kubernetes, namespace, "protector", "vault-recovery.yml", "vault-snapshot.yml")
        environment.update(VAULT_TOKEN=pods.root_token, AWS_EC2_METADATA_DISABLED="true")
        playbook = Playbook(variables, tmp_path / "run", None, "playbooks/protect_vault.yml", environment)
        manifest, secret = playbook.cwd / "vault-cronjob.yml", playbook.cwd / "vault-cronjob-secret.json"
        others = list_objects()
        choices = {"vault_snapshot_kubernetes_pull_policy": "Never", "vault_snapshot_kubernetes_deadline": "15m"}
        assert count_changes(playbook.run(vault_rpo="48h", **choices))
        assert list_objects() == others
        pods.kubectl("apply", "-f", str(secret), "-f", str(manifest))
        by_hand = list_objects()
        (keep_before,) = re.findall('"keep_before": .*', manifest.read_text())
        manifest.unlink()

        applied = playbook.run(vault_rpo="49h", vault_protect_apply=True)
        assert count_changes(applied)
        assert "has read it back" in applied.output
        assert keep_before in manifest.read_text()
        assert "imagePullPolicy: Never" in pods.kubectl("get", "cronjobs", "--output=yaml")
        assert "activeDeadlineSeconds: 900" in pods.kubectl("get", "cronjobs", "--output=yaml")
        assert not secret.exists()
        assert len(by_hand - list_objects()) == 1, "the ConfigMap of the first revision"
        checked = playbook.run("--check")
        assert not count_changes(checked), checked.output

        cluster = pods.status("vault-0")["cluster_name"]
        assert count_changes(playbook.run(vault_protect_state="absent", vault_protect_confirm=cluster))
        assert list_objects() == others


@pytest.mark.parametrize(
    ("container", "pod", "reason"),
    [
        ({"image": "lab/missing"}, {}, "cannot start: ErrImageNeverPull"),
        ({"command": ["python3", "-c", "exit('no access')"]}, {}, "Error. Its log: no access"),
        ({}, {"serviceAccountName": "missing"}, 'serviceaccount "missing" not found'),
        ({}, {"nodeSelector": {"missing": "label"}}, "FailedScheduling"),
        ({"volumeMounts": [{"name": "ca", "mountPath": "/ca"}]}, {}, 'configmap "missing" not found'),
    ],
)
def test_a_job_without_a_snapshot_gives_its_reason(kubernetes, namespace, monkeypatch, container, pod, reason):
    monkeypatch.setenv("PATH", kubernetes.environment["PATH"])
    monkeypatch.setattr(pod_job, "_WARNING_SECONDS", 4)
    container = {"name": "custodes", "image": IMAGE, "imagePullPolicy": "Never", **container}
    volumes = [{"name": "ca", "configMap": {"name": "missing"}}]
    pod = {"restartPolicy": "Never", "containers": [container], "volumes": volumes, **pod}
    spec = {"schedule": "@yearly", "suspend": True, "jobTemplate": {"spec": {"template": {"spec": pod}}}}
    cronjob = {"apiVersion": "batch/v1", "kind": "CronJob", "metadata": {"name": pod_job.NAME}, "spec": spec}
    kubectl = Kubectl(namespace, str(kubernetes.kubeconfig))
    pod_job.apply(kubectl, [cronjob])
    with pytest.raises(ProtectionError, match=reason):
        pod_job.run_job(kubectl)
    assert not pod_job.is_tested(pod_job.read_cronjob(kubectl))
    assert not kubectl.run("get", "jobs", "--output=name")
