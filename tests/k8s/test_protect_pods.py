# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The two commands of docs/guides/kubernetes.md, with only the shipped Roles. moto simulates S3 and KMS."""

from __future__ import annotations

from ansible_collections.custodes.security_dr.plugins.module_utils.protection.pods.manifest import IMAGE
from lab.binaries import OPENBAO, binary, identify
from lab.lab import Lab
from lab.playbook import Playbook
from lab.vault_pods import PODS, VaultPods

from .test_applied_resources import count_changes, log_in

ROLES = ("vault-recovery.yml", "vault-snapshot.yml")
PASSWORD = "the password of the kit"


def list_snapshots(moto):
    stored = moto.s3().list_objects_v2(Bucket="protected")["Contents"]
    return {entry["Key"] for entry in stored if entry["Key"].endswith(".snap")}


def protect(pods, moto, directory):
    """Run protect_vault twice, and return the kit."""
    variables = {
        "vault_kubernetes": f"{pods.namespace}/vault",
        "vault_kit_password": PASSWORD,
        "vault_protect_apply": True,
    }
    environment = log_in(pods.kubernetes, pods.namespace, "protector", *ROLES)
    environment.update(VAULT_TOKEN=pods.root_token, VAULT_CACERT=str(pods.ca_file), AWS_EC2_METADATA_DISABLED="true")
    playbook = Playbook(variables, directory, None, "playbooks/protect_vault.yml", environment)
    first = playbook.run(
        vault_store=f"s3://{moto.create_bucket('protected')}/prod?endpoint_url={moto.endpoint}",
        vault_store_credentials={"access_key": moto.access_key, "secret_key": moto.secret_key},
        vault_key_shares=pods.keys,
    )
    assert count_changes(first)
    assert "Proven" in first.output, first.output
    assert any("/escrow/" in key for key in list_snapshots(moto)), first.output
    second = playbook.run()
    assert not count_changes(second), second.output
    # This includes the output of both runs.
    for file in playbook.cwd.rglob("*"):
        if file.is_file() and file.name != "variables.json":
            assert moto.secret_key.encode() not in file.read_bytes(), file
    return playbook.cwd / "vault-kit"


def recover(pods, kit, directory):
    environment = log_in(pods.kubernetes, pods.namespace, "rescuer", *ROLES, "vault-install.yml")
    environment.update(PWD=str(kit), ANSIBLE_CONFIG=str(kit / "ansible.cfg"), AWS_EC2_METADATA_DISABLED="true")
    password_file = directory.with_name("password")
    password_file.write_text(PASSWORD)
    environment.update(ANSIBLE_ASK_VAULT_PASS="false", ANSIBLE_VAULT_PASSWORD_FILE=str(password_file))
    finished = Playbook({"vault_recovery_takeover": True}, directory, None, "recover-vault.yml", environment).run()
    assert finished.rc == 0, finished.output
    return finished


def test_protects_and_recovers_a_deleted_namespace_until_the_backups_run(kubernetes, namespace, tmp_path):
    kubernetes.node.import_official_python(IMAGE)
    with Lab(address=kubernetes.node.host_address) as lab:
        pods = VaultPods(kubernetes, namespace, tmp_path, identify(binary(OPENBAO)), kms=lab.moto, retry_join=False)
        pods.install("OrderedReady")
        pods.initialize()
        pods.vault("secrets", "enable", "-path=secret", "kv")
        pods.vault("write", "secret/app", "value=before the loss")
        kit = protect(pods, lab.moto, tmp_path / "protect")
        page = (kit / "README.md").read_text()
        assert "vault-seal" in page
        assert "vault-tls" in page

        kubernetes.kubectl("delete", "namespace", namespace)
        before = list_snapshots(lab.moto)
        kubernetes.create_volumes(len(PODS))
        kubernetes.create_namespace(namespace)
        pods.create_secrets()
        finished = recover(pods, kit, tmp_path / "recover")

        assert {pods.vault("read", "-field=value", "secret/app", pod=pod) for pod in PODS} == {"before the loss"}
        assert pods.count_voters() == len(PODS)
        assert pods.kubectl("get", "cronjob/vault-snapshot", "--output=jsonpath={.spec.suspend}") == "false"
        after = list_snapshots(lab.moto)
        assert after > before
        assert any(key.removeprefix("prod/") in finished.output for key in after - before), finished.output
