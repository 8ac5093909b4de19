# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The protection and the kit of docs/guides/kubernetes.md, with only our Roles. moto simulates S3 and KMS."""

from __future__ import annotations

import itertools
import json
import re
import subprocess
from copy import copy

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.kit_record import OUTDATED
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.pods.manifest import IMAGE
from lab.binaries import OPENBAO, binary, identify
from lab.cloud import ACCEPTS_FULL_KEY
from lab.lab import Lab
from lab.playbook import Playbook
from lab.processes import LabError, wait_for
from lab.vault_pods import PODS, VaultPods

from .test_applied_resources import count_changes, log_in

ROLES = ("vault-recovery.yml", "vault-snapshot.yml")
BINDING = "clusterrolebinding/vault-server-binding"
PASSWORD = "the password of the kit"


def list_snapshots(moto):
    stored = moto.s3().list_objects_v2(Bucket="protected")["Contents"]
    return {entry["Key"] for entry in stored if entry["Key"].endswith(".snap")}


class Operator:
    """An operator's machine, on which protect_vault writes the kit."""

    def __init__(self, pods, directory):
        self.pods, self.directory = pods, directory
        self.kit = directory / "vault-kit"
        self.password_file = directory / "password"
        self.password_file.write_text(PASSWORD)
        self._numbers = itertools.count()

    def log_in(self, namespace, *roles):
        account = f"operator-{next(self._numbers)}"
        return {**log_in(self.pods.kubernetes, namespace, account, *ROLES, *roles), "AWS_EC2_METADATA_DISABLED": "true"}

    def protect(self, **variables):
        pods = self.pods
        variables.update(vault_kubernetes=pods.namespace, vault_kit_password=PASSWORD, vault_protect_apply=True)
        environment = self.log_in(pods.namespace)
        environment.update(VAULT_TOKEN=pods.root_token, VAULT_CACERT=str(pods.ca_file))
        directory = self.directory / f"protect-{next(self._numbers)}"
        playbook = Playbook(variables, directory, None, "playbooks/protect_vault.yml", environment)
        manifest = self.directory / "cronjob.yml"
        finished = playbook.run(vault_kit_directory=str(self.kit), vault_snapshot_kubernetes_manifest=str(manifest))
        assert finished.rc == 0, finished.output
        return finished

    def run_in_kit(self, name, *roles, namespace="", rc=0, **variables):
        environment = self.log_in(namespace or self.pods.namespace, *roles)
        environment.update(PWD=str(self.kit), ANSIBLE_CONFIG=str(self.kit / "ansible.cfg"))
        environment.update(ANSIBLE_ASK_VAULT_PASS="false", ANSIBLE_VAULT_PASSWORD_FILE=str(self.password_file))
        if namespace:
            variables["vault_kubernetes"] = namespace
        finished = Playbook(variables, self.directory / f"run-{next(self._numbers)}", None, name, environment).run()
        assert finished.rc == rc, finished.output
        return finished

    def is_kit_outdated(self):
        self.run_in_kit("assess-vault.yml", vault_assess_directory=str(self.directory))
        assessment = json.loads((self.directory / "vault-assessment.json").read_text())
        assert assessment["kit_rebuilds"] == "yes"
        return "kit_outdated" in [finding["id"] for finding in assessment["findings"]]


def protect_twice(operator, moto):
    first = operator.protect(
        vault_store=f"s3://{moto.create_bucket('protected')}/prod?endpoint_url={moto.endpoint}",
        vault_store_credentials={"access_key": moto.access_key, "secret_key": moto.secret_key},
        vault_key_shares=operator.pods.keys,
        **ACCEPTS_FULL_KEY,
    )
    assert count_changes(first)
    assert "Proven" in first.output, first.output
    assert not re.search("The kit.s chart|Cannot (check|read|record)", first.output), first.output
    assert any("/escrow/" in key for key in list_snapshots(moto)), first.output
    second = operator.protect()
    assert not count_changes(second), second.output
    # This includes the output of both runs.
    for file in operator.directory.rglob("*"):
        if file.is_file() and file.name != "variables.json":
            assert moto.secret_key.encode() not in file.read_bytes(), file
    page = (operator.kit / "README.md").read_text()
    assert "vault-seal" in page
    assert "vault-tls" in page


def enable_logins(pods):
    rule = {"apiGroups": ["authentication.k8s.io"], "resources": ["tokenreviews"], "verbs": ["create"]}
    token = pods.kubernetes.create_account(pods.namespace, "reviewer", [{"kind": "ClusterRole", "rules": [rule]}])
    pods.vault("auth", "enable", "-path=apps", "kubernetes")
    host = "kubernetes_host=" + pods.kubernetes.url
    pods.vault("write", "auth/apps/config", host, "token_reviewer_jwt=-", stdin=token)
    pods.vault(
        "write", "auth/apps/role/app", "bound_service_account_names=default", "bound_service_account_namespaces=*"
    )
    assert log_in_as_application(pods)


def log_in_as_application(pods):
    token = "@/var/run/secrets/kubernetes.io/serviceaccount/token"
    return pods.vault("write", "-field=token", "auth/apps/login", "role=app", f"jwt={token}")


def repair_logins(pods, summary):
    pods.kubectl("create", "serviceaccount", "reviewer")
    with pytest.raises(LabError, match="403"):
        log_in_as_application(pods)
    command = re.search(r"The mount auth/apps/ has (?s:.*?) run:\n +(.*)", summary)[1]
    script = f"cd /tmp; read -r VAULT_TOKEN; export VAULT_TOKEN; cat > FILE; {command}"
    tokens = f"{pods.root_token}\n{pods.kubectl('create', 'token', 'reviewer')}"
    pods.kubectl("exec", "-i", PODS[0], "--", "sh", "-ec", script, stdin=tokens)
    assert log_in_as_application(pods)


def rehearse_beside_production(operator, moto):
    production, pods = operator.pods, copy(operator.pods)
    pods.namespace += "-copy"

    def read_production():
        versions = "--output=jsonpath={.items[*].metadata.resourceVersion}"
        return production.kubectl("get", BINDING, "configmap/vault-config", versions), read_record(moto)

    before = read_production()
    pods.kubernetes.create_namespace(pods.namespace)
    try:
        pods.kubernetes.create_volumes(len(PODS))
        pods.create_secrets()
        purpose = {"vault_recovery_takeover": False, "vault_recovery_origin_isolated": True}
        operator.run_in_kit("recover-vault.yml", "vault-install.yml", namespace=pods.namespace, **purpose)
        assert pods.vault("read", "-field=value", "secret/app") == "before the loss"
    finally:
        pods.kubectl("delete", "namespace", pods.namespace, "--wait=false")
    assert read_production() == before


def read_record(moto):
    return json.load(moto.s3().get_object(Bucket="protected", Key="prod/kit-record.snap.json")["Body"])


def recover_namespace(operator, moto):
    pods = operator.pods
    pods.kubectl("delete", "namespace", pods.namespace)
    before = list_snapshots(moto)
    pods.kubernetes.create_volumes(len(PODS))
    pods.kubernetes.create_namespace(pods.namespace)
    pods.create_secrets()
    finished = operator.run_in_kit("recover-vault.yml", "vault-install.yml", vault_recovery_takeover=True)
    assert {pods.vault("read", "-field=value", "secret/app", pod=pod) for pod in PODS} == {"before the loss"}
    assert pods.count_voters() == len(PODS)
    assert pods.kubectl("get", "cronjob/vault-snapshot", "--output=jsonpath={.spec.suspend}") == "false"
    after = list_snapshots(moto)
    assert after > before
    assert any(key.removeprefix("prod/") in finished.output for key in after - before), finished.output
    assert len(read_record(moto)["nodes"]) == len(PODS)
    return finished.output


def recover_quorum_with_probe(operator):
    pods = operator.pods
    pods.vault("write", "secret/app", "value=in no snapshot")
    pods.kubectl("delete", "statefulset/vault", "--cascade=orphan")
    pods.upgrade(podManagementPolicy="Parallel", livenessProbe=True, failingHook=False)
    wait_for("every pod has the write", lambda: len({pods.status(pod)["raft_applied_index"] for pod in PODS}) == 1)
    pods.kubernetes.create_volumes(2)
    pods.lose(*PODS[1:])
    pods.kubectl("delete", "pod", PODS[0])
    pods.wait_running(PODS[1])
    crashes = "--for=jsonpath={.status.containerStatuses[0].state.waiting.reason}=CrashLoopBackOff"
    pods.kubectl("wait", f"pod/{PODS[1]}", crashes, "--timeout=240s")

    refusal = operator.run_in_kit("recover-vault-quorum.yml", "vault-install.yml", rc=2).flat_output
    assert re.search(r"vault-0 has Raft data|volume \(data-vault-0", refusal), refusal
    assert "recover-vault.yml" not in refusal
    remedy = re.search(r"keep the volumes: `(.*?)`", refusal)[1]
    subprocess.run(["sh", "-c", remedy], env=operator.log_in(pods.namespace), cwd=pods.kubernetes.directory, check=True)
    pods.wait_running()
    finished = operator.run_in_kit("recover-vault-quorum.yml", vault_quorum_lost=PODS[1:])
    assert "Backups run." in finished.flat_output, finished.output
    assert pods.vault("read", "-field=value", "secret/app") == "in no snapshot"


def run_backup(pods):
    pods.kubectl("create", "job", "backup", "--from=cronjob/vault-snapshot")
    pods.kubectl("wait", "job/backup", "--for=condition=Complete", "--timeout=180s")
    return pods.kubectl("logs", "job/backup")


def test_protects_and_recovers_a_deleted_namespace_until_the_backups_run(kubernetes, namespace, tmp_path, request):
    kubernetes.node.import_official_python(IMAGE)
    request.addfinalizer(lambda: kubernetes.kubectl("delete", BINDING, "--ignore-not-found"))
    with Lab(address=kubernetes.node.host_address) as lab:
        pods = VaultPods(kubernetes, namespace, tmp_path, identify(binary(OPENBAO)), kms=lab.moto, retry_join=False)
        pods.install("OrderedReady", authDelegator=True, serviceRegistration=False)
        pods.initialize()
        pods.vault("secrets", "enable", "-path=secret", "kv")
        pods.vault("write", "secret/app", "value=before the loss")
        enable_logins(pods)
        operator = Operator(pods, tmp_path)
        protect_twice(operator, lab.moto)
        rehearse_beside_production(operator, lab.moto)

        # With only the Roles, the recovery could not install the ClusterRoleBinding of the deployed revision.
        with pytest.raises(LabError, match="post-upgrade"):
            pods.upgrade(authDelegator=False, serviceRegistration=True, failingHook=True)
        assert "The kit has revision 2" in operator.protect().flat_output
        summary = recover_namespace(operator, lab.moto)
        repair_logins(pods, summary)
        assert not operator.is_kit_outdated()

        # The pods with new volumes have new Raft IDs.
        recover_quorum_with_probe(operator)
        assert operator.is_kit_outdated()
        assert OUTDATED in run_backup(pods)
        operator.protect()
        assert "//vault-active." in (tmp_path / "cronjob.yml").read_text()
        assert not operator.is_kit_outdated()
