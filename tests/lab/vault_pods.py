# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Vault or OpenBao in pods, with the settings that matter from their Helm charts.

These are: `api_addr` is the IP address of the pod, which is not in the certificate. The node IDs are random. The image
has no Python, and the server is not root.
"""

from __future__ import annotations

import base64
import json
import secrets
from pathlib import Path
from typing import Any

from .binaries import Server
from .kubernetes import Kubernetes
from .pki import Authority
from .processes import LabError, wait_for

PODS = ("vault-0", "vault-1", "vault-2")


class VaultPods:
    """The StatefulSet `vault` with three pods, and the Service `vault`.

    Attributes:
        ca_file: the CA of the certificate, which is for ``*.vault-internal`` and ``vault.NAMESPACE.svc``.
        root_token: empty before `initialize`.
        keys: two key shares, which are both needed.
    """

    def __init__(
        self, kubernetes: Kubernetes, namespace: str, directory: Path, server: Server, *, shamir: bool = False
    ) -> None:
        self.kubernetes, self.namespace, self.shamir = kubernetes, namespace, shamir
        self.root_token = ""
        self.keys: list[str] = []
        self._image = f"lab/{server.product.lower()}"
        kubernetes.node.import_programs(self._image, {"vault": server.path})
        authority = Authority(directory / "pods")
        self.ca_file = authority.ca_file
        certificate, key = authority.issue("tls", ["*.vault-internal", f"vault.{namespace}.svc", "127.0.0.1"])
        join = [
            {"leader_api_addr": f"https://{pod}.vault-internal:8200", "leader_ca_cert_file": "/config/ca.crt"}
            for pod in PODS
        ]
        tls = {"tls_cert_file": "/config/tls.crt", "tls_key_file": "/config/tls.key"}
        config: dict[str, Any] = {
            "disable_mlock": True,
            "listener": [{"tcp": {"address": "[::]:8200", "cluster_address": "[::]:8201", **tls}}],
            "storage": {"raft": {"path": "/vault/data", "retry_join": join}},
        }
        if not shamir:
            # Only OpenBao has this seal.
            seal_key = base64.b64encode(secrets.token_bytes(32)).decode()
            config["seal"] = [{"static": {"current_key_id": "lab", "current_key": seal_key}}]
        files = {"tls.crt": certificate, "tls.key": key, "ca.crt": self.ca_file}
        data = {"config.json": json.dumps(config), **{name: file.read_text() for name, file in files.items()}}
        core = f"/api/v1/namespaces/{namespace}"
        kubernetes.create(f"{core}/secrets", "vault", stringData=data)
        service = {"selector": {"app": "vault"}, "ports": [{"port": 8200}], "publishNotReadyAddresses": True}
        kubernetes.create(f"{core}/services", "vault-internal", spec={**service, "clusterIP": "None"})
        kubernetes.create(f"{core}/services", "vault", spec=service)

    def kubectl(self, *arguments: str, stdin: str | None = None) -> str:
        """Run kubectl in the namespace."""
        return self.kubernetes.kubectl(f"--namespace={self.namespace}", *arguments, stdin=stdin)

    def install(self, policy: str = "Parallel") -> None:
        """Create the StatefulSet with new volumes. If pods start in parallel, wait until they respond."""
        fields = {"POD_IP": "status.podIP", "POD": "metadata.name"}
        values = {
            "VAULT_ADDR": "https://127.0.0.1:8200",
            "VAULT_CACERT": "/config/ca.crt",
            "VAULT_API_ADDR": "https://$(POD_IP):8200",
            "VAULT_CLUSTER_ADDR": "https://$(POD).vault-internal:8201",
            "HOME": "/tmp",
        }
        container = {
            "name": "vault",
            "image": self._image,
            "imagePullPolicy": "Never",
            "command": ["vault", "server", "-config=/config/config.json"],
            "env": [
                *({"name": name, "valueFrom": {"fieldRef": {"fieldPath": path}}} for name, path in fields.items()),
                *({"name": name, "value": value} for name, value in values.items()),
            ],
            "volumeMounts": [{"name": "data", "mountPath": "/vault/data"}, {"name": "config", "mountPath": "/config"}],
        }
        pod = {
            "containers": [container],
            "terminationGracePeriodSeconds": 10,
            "enableServiceLinks": False,
            "securityContext": {"runAsUser": 100, "runAsGroup": 1000, "fsGroup": 1000},
            "volumes": [{"name": "config", "secret": {"secretName": "vault"}}],
        }
        claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
        spec = {
            "replicas": len(PODS),
            "serviceName": "vault-internal",
            "podManagementPolicy": policy,
            "updateStrategy": {"type": "OnDelete"},
            "selector": {"matchLabels": {"app": "vault"}},
            "template": {"metadata": {"labels": {"app": "vault"}}, "spec": pod},
            "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": claim}],
        }
        self.kubernetes.create_volumes(len(PODS))
        self.kubernetes.create(f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets", "vault", spec=spec)
        if policy == "Parallel":
            self.wait_running()

    def initialize(self) -> None:
        """Initialize the cluster, unseal it, and wait until all pods are voters."""
        kind = "key" if self.shamir else "recovery"
        keys = json.loads(self.vault("operator", "init", "-format=json", f"-{kind}-shares=2", f"-{kind}-threshold=2"))
        self.root_token, self.keys = keys["root_token"], keys["unseal_keys_b64" if self.shamir else "recovery_keys_b64"]
        for pod in PODS if self.shamir else ():
            wait_for(f"{pod} has joined", lambda pod=pod: self.status(pod).get("initialized", False), 120)  # type: ignore[misc]
            for key in self.keys:
                self.vault("write", "sys/unseal", "key=-", pod=pod, stdin=key)
        wait_for("three voters", lambda: self.count_voters() == len(PODS), 180)

    def lose(self, *pods: str) -> None:
        """Delete pods with their volumes. Kubernetes recreates them, and they are pending until there are volumes."""
        self.kubectl("delete", "--wait=false", *(f"pvc/data-{pod}" for pod in pods))
        self.kubectl("delete", "--grace-period=1", *(f"pod/{pod}" for pod in pods))

    def uninstall(self) -> None:
        """Delete the StatefulSet, its pods and their volumes."""
        self.kubectl("delete", "statefulset/vault", "--cascade=foreground")
        self.kubectl("delete", "pvc", "--all")

    def wait_running(self) -> None:
        """Wait until the server responds in every pod."""
        for pod in PODS:
            wait_for(f"{pod} responds", lambda pod=pod: bool(self.status(pod)), 180)  # type: ignore[misc]

    def vault(self, *arguments: str, pod: str = PODS[0], stdin: str = "") -> str:
        """Run the command line client in a pod, with the root token. Raises LabError."""
        script = 'read -r VAULT_TOKEN; export VAULT_TOKEN; exec vault "$@"'
        return self.kubectl(
            "exec", "-i", pod, "--", "sh", "-c", script, "sh", *arguments, stdin=f"{self.root_token}\n{stdin}"
        )

    def status(self, pod: str) -> dict[str, Any]:
        """Return the seal status, or an empty dict if the server does not respond."""
        try:
            return dict(json.loads(self.kubectl("exec", pod, "--", "sh", "-c", "vault status -format=json || true")))
        except (LabError, ValueError):
            return {}

    def count_voters(self) -> int:
        """Return the number of Raft voters, or 0 if there is no leader."""
        try:
            peers = json.loads(self.vault("operator", "raft", "list-peers", "-format=json"))
        except LabError:
            return 0
        return sum(server["voter"] for server in peers["data"]["config"]["servers"])
