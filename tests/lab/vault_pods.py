# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Vault or OpenBao in pods, from the chart in ``chart``, which has the settings that matter from their Helm charts.

These are: `api_addr` is the IP address of the pod, which is not in the certificate. The node IDs are random. The image
has no Python, and the server is neither root nor PID 1. A sealed pod is not ready.
"""

from __future__ import annotations

import base64
import json
import secrets
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from .binaries import Server
from .cloud import Moto
from .kubernetes import KubernetesClient
from .pki import Authority
from .processes import LabError, wait_for

PODS = ("vault-0", "vault-1", "vault-2")
CHART = Path(__file__).with_name("chart")


class VaultPods:
    """The release and StatefulSet `vault` with three pods, and the Services `vault` and `vault-active`.

    The seal is Shamir, or `awskms` at `kms`, or else `static`, which only OpenBao has.

    Attributes:
        ca_file: the CA of the certificate, which is for ``*.vault-internal`` and ``vault.NAMESPACE.svc``.
        root_token: empty before `initialize`.
        keys: two key shares, which are both needed.
    """

    def __init__(
        self,
        kubernetes: KubernetesClient,
        namespace: str,
        directory: Path,
        server: Server,
        *,
        shamir: bool = False,
        kms: Moto | None = None,
        tls: bool = True,
        retry_join: bool = True,
    ) -> None:
        self.kubernetes, self.namespace, self.shamir, self.retry_join = kubernetes, namespace, shamir, retry_join
        self.root_token = ""
        self.keys: list[str] = []
        product = server.product.lower()
        self._program = "bao" if product == "openbao" else "vault"
        self._scheme = "https" if tls else "http"
        self._values: dict[str, Any] = {"product": product, "program": self._program, "scheme": self._scheme}
        self._secrets: dict[str, dict[str, str]] = {}
        kubernetes.node.import_programs(f"lab/{product}", {self._program: server.path})
        authority = Authority(directory / "pods")
        self.ca_file = authority.ca_file
        if tls:
            services = [f"{name}.{namespace}.svc" for name in ("vault", "vault-active")]
            certificate, key = authority.issue("tls", ["*.vault-internal", *services, "127.0.0.1"])
            files = {"tls.crt": certificate, "tls.key": key, "ca.crt": self.ca_file}
            self._secrets["vault-tls"] = {name: file.read_text() for name, file in files.items()}
        if kms:
            options = {"region": kms.region, "endpoint": kms.endpoint, "kms_key_id": kms.key_id}
            self._values["seal"] = {"awskms": options}
            self._secrets["vault-seal"] = {"AWS_ACCESS_KEY_ID": kms.access_key, "AWS_SECRET_ACCESS_KEY": kms.secret_key}
        elif not shamir:
            self._values["seal"] = {"static": {"current_key_id": "lab", "current_key": "env://SEAL_KEY"}}
            self._secrets["vault-seal"] = {"SEAL_KEY": base64.b64encode(secrets.token_bytes(32)).decode()}
        self._values["sealVariables"] = list(self._secrets.get("vault-seal", ()))
        self.create_secrets()

    def create_secrets(self) -> None:
        """Create the Secrets for TLS and the seal, which are not part of the release."""
        for name, data in self._secrets.items():
            self.kubernetes.create(f"/api/v1/namespaces/{self.namespace}/secrets", name, stringData=data)

    def kubectl(self, *arguments: str, stdin: str | None = None) -> str:
        """Run kubectl in the namespace."""
        return self.kubernetes.kubectl(f"--namespace={self.namespace}", *arguments, stdin=stdin)

    def install(self, policy: str = "Parallel", cluster_name: str = "", **other_values: Any) -> None:
        """Install the release with new volumes, and wait until the pods that Kubernetes starts respond."""
        options = {"podManagementPolicy": policy, "retryJoin": self.retry_join, "clusterName": cluster_name}
        values = json.dumps({**self._values, **options, **other_values})
        self.kubernetes.create_volumes(len(PODS))
        self.kubernetes.helm("install", "vault", str(CHART), "-n", self.namespace, "--values=-", stdin=values)
        self.wait_running(*(PODS if policy == "Parallel" else PODS[:1]))

    def upgrade(self, **values: Any) -> None:
        """Change values of the release. This restarts no pod."""
        options = ("-n", self.namespace, "--reuse-values", "--values=-")
        self.kubernetes.helm("upgrade", "vault", str(CHART), *options, stdin=json.dumps(values))

    def initialize(self) -> None:
        """Initialize the cluster, join and unseal its pods, and wait until all are voters."""
        kind = "key" if self.shamir else "recovery"
        keys = json.loads(self.vault("operator", "init", "-format=json", f"-{kind}-shares=2", f"-{kind}-threshold=2"))
        self.root_token, self.keys = keys["root_token"], keys["unseal_keys_b64" if self.shamir else "recovery_keys_b64"]
        self._unseal(PODS[0])
        _wait_for("a leader", lambda: self.count_voters() > 0, 120)
        for pod in PODS[1:]:
            if not self.retry_join:
                self._join(pod)
            self._unseal(pod)
        _wait_for("three voters", lambda: self.count_voters() == len(PODS), 180)

    def _join(self, pod: str) -> None:
        self.wait_running(pod)
        options = ["-leader-ca-cert=@/tls/ca.crt"] if self._scheme == "https" else []
        self.vault("operator", "raft", "join", *options, f"{self._scheme}://{PODS[0]}.vault-internal:8200", pod=pod)

    def _unseal(self, pod: str) -> None:
        if self.shamir:
            _wait_for(f"{pod} has joined", lambda: self.status(pod).get("initialized", False), 120)
            for key in self.keys:
                self.vault("write", "sys/unseal", "key=-", pod=pod, stdin=key)

    def restart(self, pod: str) -> None:
        """Delete a pod, wait until it runs again with its volume, and unseal it."""
        self.kubectl("delete", f"pod/{pod}")
        self.wait_running(pod)
        self._unseal(pod)

    def lose(self, *pods: str) -> None:
        """Delete pods with their volumes. Kubernetes recreates them, and they are pending until there are volumes."""
        self.kubectl("delete", "--wait=false", *(f"pvc/data-{pod}" for pod in pods))
        self.kubectl("delete", "--grace-period=1", *(f"pod/{pod}" for pod in pods))

    def uninstall(self) -> None:
        """Delete the release, its pods and their volumes."""
        self.kubectl("delete", "statefulset/vault", "--cascade=foreground")
        self.kubernetes.helm("uninstall", "vault", "-n", self.namespace)
        self.kubectl("delete", "pvc", "--all")

    def wait_running(self, *pods: str) -> None:
        """Wait until the server responds in these pods, or in every pod."""
        for pod in pods or PODS:
            _wait_for(f"{pod} responds", lambda pod=pod: bool(self.status(pod)), 180)  # type: ignore[misc]

    def vault(self, *arguments: str, pod: str = PODS[0], stdin: str = "") -> str:
        """Run the command line client in a pod, with the root token. Raises LabError."""
        script = f'read -r VAULT_TOKEN; export VAULT_TOKEN; exec {self._program} "$@"'
        return self.kubectl(
            "exec", "-i", pod, "--", "sh", "-c", script, "sh", *arguments, stdin=f"{self.root_token}\n{stdin}"
        )

    def status(self, pod: str) -> dict[str, Any]:
        """Return the seal status, or an empty dict if the server does not respond."""
        script = f"{self._program} status -format=json || true"
        try:
            return dict(json.loads(self.kubectl("exec", pod, "--", "sh", "-c", script)))
        except (LabError, ValueError):
            return {}

    def count_voters(self) -> int:
        """Return the number of Raft voters, or 0 if there is no leader."""
        try:
            peers = json.loads(self.vault("operator", "raft", "list-peers", "-format=json"))
        except LabError:
            return 0
        return sum(server["voter"] for server in peers["data"]["config"]["servers"])


def _wait_for(what: str, condition: Callable[[], bool], timeout: float) -> None:
    """Poll slowly, because each attempt starts kubectl and the server's program."""

    def check() -> bool:
        if condition():
            return True
        time.sleep(2)
        return False

    wait_for(what, check, timeout)
