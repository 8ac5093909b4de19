# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Follow docs/guides/kubernetes.md on real pods, as a service account that has only the shipped Role."""

from __future__ import annotations

import json
import os
import re
from pathlib import Path
from typing import Any
from unittest import mock

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.pod_locks import (
    check_pods,
    lock_pods,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.manifest import known_dependencies
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.pods.statefulset import open_statefulset
from integration.run_ansible import Ansible, task
from lab import Lab
from lab.binaries import OPENBAO, VAULT, Program, binary, identify
from lab.kubernetes import Kubernetes
from lab.playbook import ROOT, Finished, Playbook
from lab.processes import wait_for
from lab.vault_pods import PODS, VaultPods

ROLE = yaml.safe_load((ROOT / "manifests/rbac/vault-recovery.yml").read_text())
GUIDE = (ROOT / "docs/guides/kubernetes.md").read_text()
CANARY = "secret/dr/canary"


class Site:
    """The pods, and an operator's machine with the variables of the guide."""

    def __init__(self, cluster: Kubernetes, namespace: str, directory: Path, program: Program, **seal: Any) -> None:
        self.pods = VaultPods(cluster, namespace, directory, identify(binary(program)), **seal)
        self.directory = directory
        kubeconfig = cluster.write_kubeconfig(namespace, cluster.create_account(namespace, "operator", [ROLE]))
        self.env = {**cluster.environment, "KUBECONFIG": str(kubeconfig)}
        self.connection = {"kubernetes": {"namespace": namespace}, "ca_cert": str(self.pods.ca_file)}

    def deploy(self, **options: str) -> None:
        self.pods.install(**options)
        self.pods.initialize()
        self.pods.vault("secrets", "enable", "-path=secret", "kv")
        self.write("before the snapshot")

    def write(self, value: str) -> None:
        self.pods.vault("write", CANARY, f"value={value}")

    def read(self) -> set[str]:
        return {self.pods.vault("read", "-field=value", CANARY, pod=pod) for pod in PODS}

    def playbook(self, name: str) -> Playbook:
        snapshots, directory = self.directory / "snapshots", self.directory / Path(name).stem
        snapshots.mkdir(exist_ok=True)
        variables = {
            "vault_recovery_kubernetes": self.connection["kubernetes"],
            "vault_recovery_ca_cert": self.connection["ca_cert"],
            "vault_recovery_snapshot": f"{snapshots}/",
            "vault_snapshot_dest": f"{snapshots}/",
            "vault_recovery_canaries": [CANARY],
            "custodes_accept_risks": ["unseen_source"],
            "vault_recovery_auth": {"token": self.pods.root_token},
            "vault_key_shares": self.pods.keys,
            "vault_recovery_directory": str(directory),
            "vault_quorum_directory": str(directory),
        }
        env = {**self.env, "VAULT_TOKEN": self.pods.root_token, "VAULT_CACERT": str(self.pods.ca_file)}
        return Playbook(variables, directory, name=name, env=env)

    def run(self, name: str, *arguments: str, fails: str = "", **variables: Any) -> Finished:
        finished = self.playbook(f"playbooks/{name}.yml").run("-vvv", *arguments, timeout=900, **variables)
        errors = "\n".join(re.findall(r"(?ms)^\[ERROR\].*?(?=^Origin:|\Z)", finished.output))
        assert finished.rc == (2 if fails else 0), errors or finished.output[-3000:]
        assert fails in " ".join(errors.split()), errors
        assert not any(secret in finished.output for secret in (self.pods.root_token, *self.pods.keys) if secret)
        return finished

    def run_example(self, name: str) -> None:
        """Run a playbook from the guide."""
        [text] = [block for block in re.findall(r"(?s)```yaml\n(.*?)```", GUIDE) if block.startswith(f"- name: {name}")]
        text = text.replace("namespace: vault", f"namespace: {self.pods.namespace}")
        file = self.pods.ca_file.with_name("example.yml")
        file.write_text(text)
        # There is no terminal, so an extra variable replaces the result of the prompt.
        finished = self.playbook(str(file)).run(timeout=900, shares={"user_input": " ".join(self.pods.keys)})
        assert finished.rc == 0, finished.output

    def start_in_parallel(self) -> None:
        spec = json.loads(self.pods.kubectl("get", "statefulset/vault", "--output=json"))["spec"]
        self.pods.kubectl("delete", "statefulset/vault", "--cascade=orphan")
        path = f"/apis/apps/v1/namespaces/{self.pods.namespace}/statefulsets"
        self.pods.kubernetes.create(path, "vault", spec={**spec, "podManagementPolicy": "Parallel"})

    def uids(self) -> set[str]:
        return set(self.pods.kubectl("get", "pods", "--output=jsonpath={.items[*].metadata.uid}").split())


@pytest.mark.parametrize(
    ("program", "shamir"), [(OPENBAO, False), (VAULT, True)], ids=["openbao-static", "vault-shamir"]
)
def test_recovers_from_a_total_loss_and_then_from_a_lost_quorum(
    kubernetes: Kubernetes, namespace: str, tmp_path: Path, program: Program, shamir: bool
) -> None:
    site = Site(kubernetes, namespace, tmp_path, program, shamir=shamir)
    pods = site.pods
    site.deploy()
    # The first pod must not be the leader, so that the leader is only known by an unreachable IP address.
    pods.vault("operator", "step-down")
    wait_for("another leader", lambda: pods.count_voters() > 0 and not pods.status("vault-0").get("is_self"))
    site.run("snapshot_vault")
    site.write("after the snapshot")

    old_volume = pods.kubectl("get", "pvc/data-vault-1", "--output=jsonpath={.spec.volumeName}")
    pods.uninstall()
    # The next claim of vault-1 gets the old data, which no preflight can know.
    kubernetes.request("PATCH", f"/api/v1/persistentvolumes/{old_volume}", {"spec": {"claimRef": {"uid": None}}})
    pods.install("OrderedReady")
    assert "Kubernetes starts it when the previous pods are ready" in site.run("recover_vault", "--check").flat_output
    assert not pods.status("vault-0")["initialized"]
    assert pods.kubectl("get", "leases", "--output=name") == ""
    site.run("recover_vault", fails="Cannot join the pod vault-1")
    assert pods.status("vault-1")["sealed"] is shamir
    pods.lose("vault-1")
    record = site.run("recover_vault").record
    assert (record["status"], record["redundant"]) == ("recovered", True)
    assert [check["result"] for check in record["checks"] if check["name"] == "free space on every node"] == ["passed"]
    assert site.read() == {"before the snapshot"}

    site.run("recover_vault_quorum", fails="Change the policy to Parallel")
    site.start_in_parallel()
    site.write("before the loss of the quorum")
    wait_for("every pod has the write", lambda: len({pods.status(pod)["raft_applied_index"] for pod in PODS}) == 1)
    kubernetes.create_volumes(2)
    if shamir:
        pods.lose("vault-0")
        # Such a pod reports that it is initialized, although it has no data.
        wait_for("vault-0 has begun to join", lambda: pods.status("vault-0").get("initialized", False), 180)
    pods.lose("vault-2", *([] if shamir else ["vault-0"]))
    pods.wait_running()
    wait_for("the survivor has no leader", lambda: not pods.status("vault-1").get("is_self"))
    if shamir:
        lost = {"vault_quorum_lost": ["vault-0", "vault-2"], "vault_key_shares": pods.keys[:1]}
        site.run("recover_vault_quorum", fails="Cannot recover with 1 distinct key share", **lost)
    else:
        site.run("recover_vault", fails="run recover_vault_quorum instead")
    site.run("recover_vault_quorum", fails="Unresponsive or empty nodes: vault-0, vault-2.")
    record = site.run("recover_vault_quorum", vault_quorum_lost=["vault-0", "vault-2"]).record
    assert (record["status"], record["redundant"]) == ("recovered", True)
    assert site.read() == {"before the loss of the quorum"}
    assert pods.kubectl("exec", "vault-1", "--", "sh", "-c", "ls /vault/data/custodes-backup-*/vault.db")
    assert pods.kubectl("get", "leases", "--output=name") == ""


def assert_standby_restarts_alone(site: Site) -> None:
    """A standby is ready and forwards reads even if it gets no data, so only its Raft index counts."""
    pods = site.pods
    leader = next(pod for pod in PODS if pods.status(pod).get("is_self"))
    standby = next(pod for pod in PODS if pod != leader)
    pods.restart(standby)
    pods.vault("write", CANARY, "value=after the restart", pod=leader)
    index = pods.status(leader)["raft_applied_index"]
    wait_for(f"{standby} has the write", lambda: pods.status(standby).get("raft_applied_index", 0) >= index, 90)


def test_standby_restarts_alone_after_a_recovery_with_a_cluster_name(
    kubernetes: Kubernetes, namespace: str, tmp_path: Path
) -> None:
    """The KMS is simulated."""
    with Lab(address=kubernetes.node.host_address) as lab:
        site = Site(kubernetes, namespace, tmp_path, VAULT, kms=lab.moto)
        site.deploy(cluster_name="prod")
        site.run("snapshot_vault")
        site.pods.uninstall()
        site.pods.install(cluster_name="prod")
        assert site.run("recover_vault").record["redundant"] is True
        assert_standby_restarts_alone(site)


def test_ordered_shamir_pods_restart_after_a_restore_in_place(
    kubernetes: Kubernetes, namespace: str, tmp_path: Path
) -> None:
    site = Site(kubernetes, namespace, tmp_path, OPENBAO, shamir=True)
    site.deploy(policy="OrderedReady", cluster_name="prod")
    site.run("snapshot_vault")
    before = site.uids()
    finished = site.run(
        "recover_vault", vault_recovery_confirm="prod", vault_recovery_target_token=site.pods.root_token
    )
    assert finished.record["redundant"] is True
    assert not site.uids() & before
    assert_standby_restarts_alone(site)


def test_restarts_and_unseals_and_stops_at_a_pod_that_stays_sealed(
    kubernetes: Kubernetes, namespace: str, tmp_path: Path, ansible: Ansible
) -> None:
    site = Site(kubernetes, namespace, tmp_path, OPENBAO, shamir=True)
    site.deploy()
    before = site.uids()

    def restart(**options: Any) -> str:
        return str(ansible.run([task("vault_pods_restart", **site.connection, **options)], env=site.env)[0]["msg"])

    assert "needs 2 key shares, but key_shares has 1. Nothing was changed." in restart(key_shares=site.pods.keys[:1])
    assert site.uids() == before
    assert "Restarted before: none. Not restarted: vault-2, vault-0." in restart(key_shares=["AAAA" * 11, "BBBB" * 11])
    assert len(site.uids() & before) == 2
    assert "vault-1.vault-internal:8200 is sealed. A restart of another pod" in restart(key_shares=site.pods.keys)
    assert len(site.uids() & before) == 2

    site.run_example("Unseal Vault")
    wait_for("vault-1 has a leader", lambda: "https" in site.pods.status("vault-1").get("leader_address", ""))
    before = site.uids()
    site.run_example("Restart Vault")
    assert not site.uids() & before
    assert site.read() == {"before the snapshot"}


def test_replaces_the_data_of_running_pods_and_refuses_what_would_get_stuck(
    kubernetes: Kubernetes, namespace: str, tmp_path: Path
) -> None:
    site = Site(kubernetes, namespace, tmp_path, OPENBAO, shamir=False)
    pods = site.pods
    site.deploy()
    site.run("snapshot_vault")
    site.write("wrong data")
    name = pods.status("vault-0")["cluster_name"]
    replace = {"vault_recovery_confirm": name, "vault_recovery_target_token": pods.root_token}

    selected = {"namespace": namespace, "statefulset": "vault"}
    holder = {"id": "0a1b2c3d", "user": "alice", "host": "laptop"}
    with mock.patch.dict(os.environ, site.env):
        assert lock_pods(open_statefulset(selected), holder, "", writes=True)[0]["locked"]
    site.run("recover_vault", fails="started by alice on the controller laptop", **replace)
    assert pods.kubectl("get", "lease", "vault-recovery", "--output=jsonpath={.spec.holderIdentity}") == holder["id"]
    site.run("recover_vault", vault_recovery_force_unlock=holder["id"], **replace)
    assert site.read() == {"before the snapshot"}

    devices = [{"type": "file", "path": "a/", "file_path": path} for path in ("/vault/audit/log", "/vault/data/log")]
    with mock.patch.dict(os.environ, site.env):
        checks = check_pods(
            open_statefulset(selected), known_dependencies({"dependencies": {"audit_devices": devices}})
        )
    assert checks[0]["audit_devices"] == ["/vault/audit does not exist in the pod", ""]

    # Two pods cannot start, but still have their data.
    patch = json.dumps({"spec": {"template": {"spec": {"nodeSelector": {"zone": "lost"}}}}})
    pods.kubectl("patch", "statefulset/vault", f"--patch={patch}")
    pods.kubectl("delete", "pods", "vault-1", "vault-2")
    wait_for("the leader steps down", lambda: not pods.status("vault-0").get("is_self"))
    lost = {"vault_quorum_lost": ["vault-1", "vault-2"]}
    site.run("recover_vault_quorum", fails="The lost pods vault-1, vault-2 still have their volumes.", **lost)
    pods.kubectl("scale", "statefulset/vault", "--replicas=1")
    site.run("recover_vault_quorum", fails="are not lost: the StatefulSet vault is scaled down to 1")

    pods.uninstall()
    pods.install()
    site.run("recover_vault")
    assert site.read() == {"before the snapshot"}
    rules = [{**rule, "verbs": [verb for verb in rule["verbs"] if verb != "delete"]} for rule in ROLE["rules"]]
    reader = kubernetes.create_account(namespace, "reader", [{**ROLE, "rules": rules}])
    site.env["KUBECONFIG"] = str(kubernetes.write_kubeconfig("reader", reader))
    site.run("recover_vault", fails="Cannot confirm the permission to delete pod/vault-0")
