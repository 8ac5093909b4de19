# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A real Kubernetes API server with etcd and RBAC. There are no nodes and no controllers, so no garbage collector."""

from __future__ import annotations

import json
import secrets
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any

import requests

from .binaries import Downloaded, Packaged, binary
from .debian import debian_program
from .pki import Authority, write_private
from .processes import LabError, Server, free_port, wait_for

API_SERVER = Downloaded(
    "kube-apiserver",
    "kube-apiserver",
    conda="kubernetes-server=1.34.3=h6950dcc_0",
    sha256="05062aeefc3ba1cd7cf8cbd5c8a69f03655f3b034c35a61f3e2fddc20993e5bb",
)
CLIENT = Packaged("kubernetes-python", "the Kubernetes client", "kubernetes-python", "kubernetes/__init__.py", "3 MB")
_RBAC = "rbac.authorization.k8s.io"


def client_directory() -> Path:
    """Return the directory to add to the import path for the Python package `kubernetes`."""
    return binary(CLIENT).parents[1]


class Kubernetes:
    """Context manager for one cluster on loopback. Its methods send requests as an administrator."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        authority = Authority(directory, "custodes lab Kubernetes")
        self.ca_file = authority.ca_file
        certificate, key = authority.issue("server")
        port, self._token = free_port(), secrets.token_urlsafe()
        self.url = f"https://127.0.0.1:{port}"
        self._session = requests.Session()
        self._session.trust_env, self._session.verify = False, str(self.ca_file)
        write_private(directory / "tokens.csv", f"{self._token},admin,admin,system:masters\n".encode())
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
            *("--bind-address=127.0.0.1", f"--secure-port={port}", "--service-cluster-ip-range=10.0.0.0/24"),
            *("--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none"),
            # The watch cache needs a newer etcd than Debian 12 has.
            "--watch-cache=false",
            *(f"--tls-cert-file={certificate}", f"--tls-private-key-file={key}"),
            *("--token-auth-file=tokens.csv", "--authorization-mode=RBAC", f"--service-account-issuer={self.url}"),
            *(f"--service-account-key-file={certificate}", f"--service-account-signing-key-file={key}"),
        ]
        self._etcd = Server("etcd", etcd, directory, ready=lambda: True)
        self.server = Server("kube-apiserver", api_server, directory, ready=self._is_ready)

    def __enter__(self) -> Kubernetes:
        with ExitStack() as on_failure:
            on_failure.push(self)
            self._etcd.start()
            self.server.start(300)
            on_failure.pop_all()
        return self

    def __exit__(self, *_error: object) -> None:
        self.server.kill()
        self._etcd.kill()
        self._session.close()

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
        for role in roles:
            kind, role_name = role["kind"], f"{namespace}-{name}"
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

    def _is_ready(self) -> bool:
        with suppress(requests.RequestException):
            return self.send("GET", "/readyz").ok
        return False
