# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A real Kubernetes API server with etcd and RBAC, optionally with controllers, a scheduler and one node.

To keep one cluster for many runs of tests/k8s, set LAB_KUBERNETES to a short, new, absolute path, and start:

    python -m lab.kubernetes hold
"""

from __future__ import annotations

import json
import os
import secrets
import sys
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import requests

from .binaries import Downloaded, Packaged, binary
from .debian import debian_program
from .holder import Holder
from .kubernetes_node import NAME, SERVICES, Node, NodeClient, run
from .pki import LOOPBACK, Authority, write_private
from .processes import LabError, Server, free_port, wait_for

API_SERVER, CONTROLLER_MANAGER, SCHEDULER, KUBECTL = (
    Downloaded(name, name, f"kubernetes-{package}=1.34.3=h6950dcc_0", sha256)
    for name, package, sha256 in (
        ("kube-apiserver", "server", "05062aeefc3ba1cd7cf8cbd5c8a69f03655f3b034c35a61f3e2fddc20993e5bb"),
        ("kube-controller-manager", "server", "ad5d27036dbfc02ba7b512ff7e3b924e38702a2366ca0dc2628de195ef8d77d9"),
        ("kube-scheduler", "server", "2a1ceda5d5bb23ff2c63c7a0fbd955bb5d4efa7446a0bf7170fbd07db63d86fa"),
        ("kubectl", "client", "2b517868691cbf8eb1d628969c6233f8d82ea30397e9ccac92d5cf680e8ea83a"),
    )
)
HELM = Downloaded(
    "helm",
    "Helm",
    "kubernetes-helm=4.2.0=h519d9b9_0",
    "8101057a541c4e16ef20c83f0f4422ee36b4675219a3284125c28af66bec03ba",
)
COLLECTION = Packaged(
    "kubernetes.core", "kubernetes.core", "ansible", "ansible_collections/kubernetes/core/MANIFEST.json", "50 MB"
)
CLIENT = Packaged("kubernetes-python", "the Kubernetes client", "kubernetes-python", "kubernetes/__init__.py", "3 MB")
_RBAC = "rbac.authorization.k8s.io"


def client_directory() -> Path:
    """Return the directory to add to the import path for the Python package `kubernetes`."""
    return binary(CLIENT).parents[1]


class KubernetesClient:
    """Sends requests to a cluster as its administrator."""

    def __init__(self, directory: Path, url: str, ca_file: Path, token: str, node: NodeClient | None) -> None:
        self.directory, self.url, self.ca_file = directory, url, ca_file
        self.kubeconfig = directory / "admin.kubeconfig"
        self._token, self._node_client = token, node
        # The cache depends on HOME, which a test may change.
        self._kubectl = binary(KUBECTL) if node else Path("kubectl")
        self._helm = binary(HELM) if node else Path("helm")
        self._session = requests.Session()
        self._session.trust_env, self._session.verify = False, str(ca_file)

    def close(self) -> None:
        """Close the connections."""
        self._session.close()

    @property
    def node(self) -> NodeClient:
        """The node. Raises LabError if there is none."""
        if self._node_client is None:
            raise LabError("This cluster has no node. Set with_node.")
        return self._node_client

    @property
    def environment(self) -> dict[str, str]:
        """Variables that give a playbook kubectl, helm, kubernetes.core and the administrator's kubeconfig."""
        collections = self.directory / "collections"
        if not collections.exists():
            # Ansible would scan all collections of the package.
            (collections / "ansible_collections").mkdir(parents=True)
            (collections / "ansible_collections" / "kubernetes").symlink_to(binary(COLLECTION).parents[1])
        ours = Path(__file__).parents[2] / ".venv" / "collections"
        return {
            "PATH": f"{self._kubectl.parent}:{self._helm.parent}:{os.environ['PATH']}",
            "KUBECONFIG": str(self.kubeconfig),
            "ANSIBLE_COLLECTIONS_PATH": f"{ours}:{collections}",
            "PYTHONPATH": f"{os.environ.get('PYTHONPATH', '')}:{client_directory()}",
        }

    def kubectl(self, *arguments: str, stdin: str | None = None) -> str:
        """Run kubectl, and return its output. Raises LabError."""
        options = [f"--kubeconfig={self.kubeconfig}", f"--cache-dir={self.directory}/kubectl"]
        return run(str(self._kubectl), *options, *arguments, stdin=stdin)

    def helm(self, *arguments: str, stdin: str | None = None) -> str:
        """Run helm, and return its output. Raises LabError."""
        return run(str(self._helm), f"--kubeconfig={self.kubeconfig}", *arguments, stdin=stdin)

    def create_namespace(self, name: str) -> None:
        """Create a namespace, and wait until it accepts pods. This needs a node."""
        self.create("/api/v1/namespaces", name)
        account = f"/api/v1/namespaces/{name}/serviceaccounts/default"
        wait_for("the default service account", lambda: self.send("GET", account).ok)

    def create_volumes(self, count: int) -> None:
        """Create empty local volumes for claims that have no storage class. A volume is never used twice."""
        terms = [{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [NAME]}]}]
        for _number in range(count):
            path = self.directory / f"volume-{secrets.token_hex(4)}"
            path.mkdir()
            spec = {"capacity": {"storage": "10Gi"}, "accessModes": ["ReadWriteOnce"], "local": {"path": str(path)}}
            affinity = {"nodeAffinity": {"required": {"nodeSelectorTerms": terms}}}
            self.create("/api/v1/persistentvolumes", path.name, spec={**spec, **affinity})

    def send(self, method: str, path: str, body: object = None) -> requests.Response:
        """Send a request. PATCH is a JSON merge patch."""
        content_type = "application/merge-patch+json" if method == "PATCH" else "application/json"
        headers = {"Authorization": f"Bearer {self._token}", "Content-Type": content_type}
        return self._session.request(method, self.url + path, json=body, headers=headers, timeout=60)

    def request(self, method: str, path: str, body: object = None) -> Any:
        """Return the parsed response. Raises LabError if the server refuses the request."""
        response = self.send(method, path, body)
        if not response.ok:
            raise LabError(f"{method} {path}: HTTP {response.status_code}, {response.text}")
        return response.json()

    def create(self, path: str, name: str, **fields: Any) -> Any:
        """Create an object in the collection at `path`."""
        return self.request("POST", path, {**fields, "metadata": {"name": name, **fields.get("metadata", {})}})

    def define(self, api_version: str, kind: str, plural: str, scope: str = "Namespaced") -> None:
        """Create a custom resource definition that accepts any fields and has a status subresource."""
        group, version = api_version.split("/")
        schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
        served = {"name": version, "served": True, "storage": True, "schema": schema, "subresources": {"status": {}}}
        spec = {"group": group, "scope": scope, "names": {"kind": kind, "plural": plural}, "versions": [served]}
        self.create("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", f"{plural}.{group}", spec=spec)
        wait_for(f"the resource {plural}", lambda: self.send("GET", f"/apis/{api_version}/{plural}").ok)

    def create_account(self, namespace: str, name: str, roles: Sequence[dict[str, Any]]) -> str:
        """Create a service account with these Roles and ClusterRoles, and return its token."""
        accounts = f"/api/v1/namespaces/{namespace}/serviceaccounts"
        self.create(accounts, name)
        subjects = [{"kind": "ServiceAccount", "namespace": namespace, "name": name}]
        for number, role in enumerate(roles):
            kind, role_name = role["kind"], f"{namespace}-{name}-{number}"
            path = f"/apis/{_RBAC}/v1/" + (f"namespaces/{namespace}/role" if kind == "Role" else "clusterrole")
            self.create(f"{path}s", role_name, rules=role["rules"])
            self.create(f"{path}bindings", role_name, subjects=subjects, roleRef={"kind": kind, "name": role_name})
        return str(self.request("POST", f"{accounts}/{name}/token", {"spec": {}})["status"]["token"])

    def write_kubeconfig(self, name: str, token: str | None = None) -> Path:
        """Write a kubeconfig (mode 0600) for a token, or for the administrator."""
        config = {
            "clusters": [{"name": "lab", "cluster": {"server": self.url, "certificate-authority": str(self.ca_file)}}],
            "users": [{"name": "lab", "user": {"token": token or self._token}}],
            "contexts": [{"name": "lab", "context": {"cluster": "lab", "user": "lab"}}],
            "current-context": "lab",
        }
        file = self.directory / f"{name}.kubeconfig"
        write_private(file, json.dumps(config).encode())
        return file


class Kubernetes(KubernetesClient):
    """Context manager for one cluster.

    Without a node, the API server listens on loopback, and there are no controllers, so no garbage collector.
    """

    def __init__(self, directory: Path, *, with_node: bool = False) -> None:
        authority = Authority(directory, "custodes lab Kubernetes")
        self._node = Node(directory, authority) if with_node else None
        address = self._node.host_address if self._node else "127.0.0.1"
        service = ("kubernetes.default.svc", SERVICES.replace("0/24", "1"))
        certificate, key = authority.issue("server", [*LOOPBACK, address, *service])
        port = free_port()
        super().__init__(directory, f"https://{address}:{port}", authority.ca_file, secrets.token_urlsafe(), self._node)
        write_private(directory / "tokens.csv", f"{self._token},admin,admin,system:masters\n".encode())
        self.write_kubeconfig("admin")
        etcd_url, peer_url = (f"https://127.0.0.1:{free_port()}" for _ in range(2))
        tls = [f"cert-file={certificate}", f"key-file={key}", f"trusted-ca-file={self.ca_file}", "client-cert-auth"]
        etcd = [
            str(debian_program("etcd-server", "etcd")),
            *(f"--{prefix}{option}" for prefix in ("", "peer-") for option in tls),
            *(f"--{option}-client-urls={etcd_url}" for option in ("listen", "advertise")),
            f"--listen-peer-urls={peer_url}",
            "--unsafe-no-fsync",
        ]
        api_server = [
            str(binary(API_SERVER)),
            *(f"--etcd-servers={etcd_url}", f"--etcd-cafile={self.ca_file}"),
            *(f"--etcd-certfile={certificate}", f"--etcd-keyfile={key}"),
            *(f"--bind-address={address}", f"--secure-port={port}", f"--service-cluster-ip-range={SERVICES}"),
            *(f"--advertise-address={address}", f"--endpoint-reconciler-type={'lease' if with_node else 'none'}"),
            *(f"--kubelet-client-certificate={certificate}", f"--kubelet-client-key={key}"),
            *(f"--kubelet-certificate-authority={self.ca_file}", "--kubelet-preferred-address-types=InternalIP"),
            # The watch cache needs a newer etcd than Debian 12 has.
            "--watch-cache=false",
            *(f"--tls-cert-file={certificate}", f"--tls-private-key-file={key}"),
            *("--token-auth-file=tokens.csv", "--authorization-mode=RBAC", f"--service-account-issuer={self.url}"),
            *(f"--service-account-key-file={certificate}", f"--service-account-signing-key-file={key}"),
        ]
        self._etcd = Server("etcd", etcd, directory, ready=lambda: True)
        self.server = Server("kube-apiserver", api_server, directory, ready=self._is_ready)
        shared = [f"--kubeconfig={self.kubeconfig}", "--leader-elect=false", "--secure-port=0"]
        manager = [f"--root-ca-file={self.ca_file}", f"--service-account-private-key-file={key}"]
        # By default, a new volume is bound to a waiting claim only every 15 s.
        manager += ["--pvclaimbinder-sync-period=2s"]
        self._controllers = [
            Server(program.name, [str(binary(program)), *shared, *options], directory, ready=lambda: True)
            for program, options in ((CONTROLLER_MANAGER, manager), (SCHEDULER, []))
            if with_node
        ]

    def __enter__(self) -> Kubernetes:
        with ExitStack() as on_failure:
            on_failure.push(self)
            if self._node:
                self._node.connect()
            self._etcd.start()
            self.server.start(300)
            for controller in self._controllers:
                controller.start()
            if self._node:
                self._node.join()
                self._node.server.wait_ready()
                wait_for("the node is ready", self._accepts_pods, 300)
            on_failure.pop_all()
        return self

    def __exit__(self, *_error: object) -> None:
        for server in (*self._controllers, self.server, self._etcd):
            server.kill()
        if self._node:
            self._node.stop()
        self.close()

    def _accepts_pods(self) -> bool:
        response = self.send("GET", f"/api/v1/nodes/{NAME}")
        return response.ok and not response.json()["spec"].get("taints")

    def _is_ready(self) -> bool:
        with suppress(requests.RequestException):
            return self.send("GET", "/readyz").ok
        return False


def attach(directory: Path) -> KubernetesClient:
    """Return a client for the cluster that another process holds in this directory."""
    config = json.loads((directory / "admin.kubeconfig").read_text())
    cluster, user = config["clusters"][0]["cluster"], config["users"][0]["user"]
    node = NodeClient(directory, urlsplit(cluster["server"]).hostname)
    return KubernetesClient(directory, cluster["server"], Path(cluster["certificate-authority"]), user["token"], node)


if __name__ == "__main__":
    held = Path(os.environ.get("LAB_KUBERNETES") or sys.exit(__doc__))
    holder = Holder(held, lambda: Kubernetes(held, with_node=True), {}, lambda _cluster: None)
    sys.exit(holder.main(sys.argv[1:], __doc__))
