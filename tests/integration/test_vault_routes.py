# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reach real nodes by other addresses. kubectl is simulated with answers of kubectl 1.34; tests/k8s has real pods."""

from __future__ import annotations

import json
import os
from collections import deque
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.net import kubectl
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.pod_locks import (
    list_log_commands,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.pods.statefulset import (
    StatefulSet,
    open_statefulset,
)
from integration.run_ansible import Ansible, task
from lab.processes import free_port, wait_for
from lab.vault import VaultCluster

KUBECTL = """#!/bin/sh
cd "$(dirname "$0")"
echo "$*" >> calls
case "$*" in
*"config view"*) printf prod ;;
*"get statefulset/vault"*) cat statefulset.json ;;
*port-forward*) echo $$ >> pids; pod=$(echo "$*" | sed 's|.*pod/||; s| .*||'); . ./"$pod" ;;
esac
"""
CONTAINER = {"name": "openbao", "volumeMounts": [{"name": name, "mountPath": f"/{name}"} for name in ("data", "audit")]}
BY_IP = {"name": "BAO_CLUSTER_ADDR", "value": "https://$(POD_IP):8201"}
SPEC = {
    "replicas": 3,
    "serviceName": "vault-internal",
    "podManagementPolicy": "Parallel",
    "volumeClaimTemplates": [{"metadata": {"name": "audit"}}, {"metadata": {"name": "data"}}],
    "template": {"spec": {"containers": [{**CONTAINER, "name": "sidecar"}, CONTAINER]}},
}
URLS = [f"https://vault-{number}.vault-internal:8200" for number in range(3)]


class Pods:
    """The simulated kubectl. The last pod is the leader."""

    def __init__(self, directory: Path, ansible: Ansible, cluster: VaultCluster) -> None:
        self.directory, self._ansible, self._cluster = directory, ansible, cluster
        (directory / "kubectl").write_text(KUBECTL)
        (directory / "kubectl").chmod(0o700)
        self.define()
        leader = cluster.leader()
        self.ports = [
            node.address.rpartition(":")[2] for node in sorted(cluster.nodes, key=lambda node: node is leader)
        ]
        for number, port in enumerate(self.ports):
            self.forward(number, port)

    def define(self, **changes: Any) -> None:
        (self.directory / "statefulset.json").write_text(json.dumps({"spec": {**SPEC, **changes}}))

    def forward(self, number: int, port: object, then: str = "exec sleep 600") -> None:
        (self.directory / f"vault-{number}").write_text(f"echo 'Forwarding from 127.0.0.1:{port} -> 8200'; {then}")

    def open(self) -> StatefulSet:
        return open_statefulset({"namespace": "vault", "statefulset": "vault"})

    def run(self, module: str, **options: Any) -> dict[str, Any]:
        options = {"kubernetes": {"namespace": "vault"}, "ca_cert": str(self._cluster.ca_file), "retries": 0, **options}
        environment = {"PATH": f"{self.directory}:{os.defpath}", "HTTPS_PROXY": "http://127.0.0.1:1"}
        return self._ansible.run([task(module, **options)], env=environment)[0]


@pytest.fixture
def pods(tmp_path: Path, ansible: Ansible, cluster: VaultCluster, monkeypatch: pytest.MonkeyPatch) -> Pods:
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    return Pods(tmp_path, ansible, cluster)


def test_finds_the_leader_among_the_pods_and_stops_old_port_forwards(
    pods: Pods, cluster: VaultCluster, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(kubectl, "MAX_PORT_FORWARDS", 3)
    monkeypatch.setattr(kubectl.PortForward, "_running", deque())
    result = pods.run("vault_raft_snapshot", url=URLS[0], token=cluster.root_token, dest=str(tmp_path / "one.snap"))
    assert json.loads(Path(f"{result['path']}.json").read_text())["node"] == URLS[2]
    pids = (tmp_path / "pids").read_text().split()
    assert len(pids) > 3
    wait_for("only the newest three run", lambda: [pid for pid in pids if _is_running(pid)] == pids[-3:], 30)


def _is_running(pid: str) -> bool:
    try:
        return bool(Path(f"/proc/{pid}/cmdline").read_bytes())
    except OSError:
        return False


def test_resolve_reaches_the_leader_and_still_verifies_the_name(
    pods: Pods, ansible: Ansible, cluster: VaultCluster, tmp_path: Path
) -> None:
    resolve = {url.removeprefix("https://"): f"127.0.0.1:{port}" for url, port in zip(URLS, pods.ports, strict=True)}
    options = {"url": URLS[0], "resolve": resolve, "ca_cert": str(cluster.ca_file), "token": cluster.root_token}
    options["dest"] = str(tmp_path / "one.snap")
    assert "Or set tls_server_name" in ansible.one("vault_raft_snapshot", **options)["msg"]
    assert "another host name" in ansible.one("vault_raft_snapshot", **options, tls_server_name="vault.example")["msg"]
    result = ansible.one("vault_raft_snapshot", **options, tls_server_name="localhost")
    assert json.loads(Path(f"{result['path']}.json").read_text())["node"] == URLS[2]


@pytest.mark.parametrize(
    ("answer", "expected", "is_down"),
    [
        ("error: unable to forward port because pod is not running. Current status=Pending", "status=Pending", True),
        ("The connection to the server 127.0.0.1:1 was refused", "that this host can reach the API server", True),
        ('Error from server (NotFound): pods "vault-0" not found', "not found", True),
        ('error: error upgrading connection: pods "vault-0" is forbidden: User "a" cannot', "Grant the perm", False),
        (
            "error: You must be logged in to the server (Unauthorized)",
            "must be logged in to the server (Unauthorized). Log in",
            False,
        ),
    ],
)
def test_a_refused_user_is_not_a_node_that_is_down(pods: Pods, answer: str, expected: str, is_down: bool) -> None:
    (pods.directory / "vault-0").write_text(
        f"echo 'E1226 11:00:00.1 1 memcache.go:265] retry' >&2; echo '{answer}' >&2"
    )
    result = pods.run("vault_health_info", url=URLS[0])
    message = result["problem" if is_down else "msg"]
    assert expected in message
    assert "memcache" not in message


def test_the_content_of_a_kubeconfig_never_reaches_kubectl(pods: Pods) -> None:
    result = pods.run("vault_pods_restart", kubernetes={"namespace": "vault", "kubeconfig": "users:\n- name: sesame"})
    assert result["msg"] == "The kubeconfig option is not the path of a file. Set it to a path."
    assert not (pods.directory / "calls").exists()


def test_reports_a_pod_in_which_vault_does_not_listen(pods: Pods) -> None:
    pods.forward(0, free_port(), "echo 'error: dial tcp4 127.0.0.1:8200: connect: connection refused' >&2")
    assert "the pod refused the connection" in pods.run("vault_health_info", url=URLS[0])["problem"]


def test_pins_the_context_and_plans_the_restart_of_the_leader_last(pods: Pods) -> None:
    statefulset = pods.open()
    statefulset.check_recoverable()
    assert statefulset.options == {"namespace": "vault", "statefulset": "vault", "context": "prod"}
    assert list(statefulset.urls.values()) == URLS
    assert "--container=openbao" in list_log_commands(statefulset)["vault-0"]
    pods.forward(0, pods.ports[2])
    pods.forward(2, pods.ports[0])
    assert pods.run("vault_pods_restart", check=True)["pods"] == ["vault-1", "vault-2", "vault-0"]
    assert " delete pod/vault-1" not in (pods.directory / "calls").read_text()


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({"volumeClaimTemplates": []}, "deleting a pod could delete its data"),
        ({"volumeClaimTemplates": [{"metadata": {"name": "audit"}}]}, "deleting a pod could delete its data"),
        ({"template": {"spec": {"containers": [{**CONTAINER, "env": [BY_IP]}]}}}, "its Raft peers keep the old one"),
        ({"replicas": 0}, "has 0 replicas"),
        ({"replicas": "3"}, "the response is not valid"),
    ],
)
def test_refuses_a_statefulset_that_cannot_be_recovered(pods: Pods, changes: dict[str, Any], expected: str) -> None:
    pods.define(**changes)
    with pytest.raises(CustodesError, match=expected):
        pods.open().check_recoverable()
