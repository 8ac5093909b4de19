# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A SIMULATED cert-manager with its CA issuer, and a simulated external issuer, for a real API server.

If CERT_MANAGER_BIN and CERT_MANAGER_CRDS are set, that real controller replaces the simulated cert-manager.
"""

from __future__ import annotations

import base64
import datetime as dt
import os
import secrets
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

import yaml
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from .kubernetes import Kubernetes
from .pki import usage
from .processes import LabError, Server, free_port, wait_for

API = "/apis/cert-manager.io/v1"
EXTERNAL_API = "/apis/pki.example.com/v1beta1"
"""The external issuer has the kind Authority. Its spec has `secretName`, and `answer`: sign, fail, deny or wait.
If `deployment` is the API path of a Deployment, the issuer answers only while that Deployment has a ready pod."""
CLUSTER_NAMESPACE = "kube-system"
"""Namespace of the Secrets of cluster-wide issuers."""
_REVISION = "cert-manager.io/certificate-revision"
_PEM = serialization.Encoding.PEM


def create_ca(name: str, parent: dict[str, str] | None = None, key_of: dict[str, str] | None = None) -> dict[str, str]:
    """Return the data of a Secret with a root, or with an intermediate of `parent`. `key_of` reuses another key."""
    key = _load_key(key_of) if key_of else ec.generate_private_key(ec.SECP256R1())
    subject = x509.Name.from_rfc4514_string(f"CN={name}")
    builder = (
        _start_certificate(subject, key.public_key())
        .add_extension(x509.BasicConstraints(ca=True, path_length=None), critical=True)
        .add_extension(usage(certificates=True), critical=True)
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), critical=False)
    )
    if parent:
        return {"tls.crt": _encode(_sign(builder, parent)), "tls.key": _dump_key(key), "ca.crt": parent["tls.crt"]}
    root = builder.issuer_name(subject).sign(key, hashes.SHA256())
    return {"tls.crt": _encode(root.public_bytes(_PEM)), "tls.key": _dump_key(key)}


def get_condition(resource: Any, kind: str) -> Any:
    """Return a condition, or an empty dictionary."""
    return next((item for item in resource.get("status", {}).get("conditions", []) if item["type"] == kind), {})


@contextmanager
def cert_manager(cluster: Kubernetes) -> Iterator[None]:
    """Define the resources and run the controllers."""
    program, stopped = os.environ.get("CERT_MANAGER_BIN"), threading.Event()
    cluster.define("pki.example.com/v1beta1", "Authority", "authorities", "Cluster")
    server = _start_real_controller(cluster, program) if program else None
    for kind in () if program else ("Certificate", "CertificateRequest", "Issuer", "ClusterIssuer"):
        cluster.define("cert-manager.io/v1", kind, f"{kind.lower()}s", "Cluster" if "Cluster" in kind else "Namespaced")
    simulation = _Simulation(cluster, external_only=bool(program))

    def run() -> None:
        while not stopped.wait(0.5):
            simulation.reconcile()

    thread = threading.Thread(target=run, daemon=True)
    thread.start()
    try:
        yield
    finally:
        stopped.set()
        thread.join()
        if server:
            server.kill()


def _start_real_controller(cluster: Kubernetes, program: str) -> Server:
    for file in Path(os.environ["CERT_MANAGER_CRDS"]).glob("*.yaml"):
        definition = yaml.safe_load(file.read_text())
        cluster.request("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", definition)
    wait_for("the resources of cert-manager", lambda: cluster.send("GET", f"{API}/issuers").ok)
    command = [program, f"--kubeconfig={cluster.write_kubeconfig('admin')}", "--leader-elect=false"]
    command += [f"--cluster-resource-namespace={CLUSTER_NAMESPACE}"]
    command += [f"--{name}-listen-address=127.0.0.1:{free_port()}" for name in ("metrics", "internal-healthz")]
    server = Server("cert-manager", command, cluster.directory, ready=lambda: True)
    server.start()
    return server


class _Simulation:
    def __init__(self, cluster: Kubernetes, *, external_only: bool) -> None:
        self._cluster = cluster
        self._external_only = external_only
        self._keys: dict[str, str] = {}

    def reconcile(self) -> None:
        steps = [(EXTERNAL_API, "authorities", self._check_issuer), (API, "certificaterequests", self._answer)]
        if not self._external_only:
            steps += [(API, plural, self._check_issuer) for plural in ("issuers", "clusterissuers")]
            steps += [(API, "certificates", self._issue)]
        for api, plural, step in steps:
            for item in self._cluster.request("GET", f"{api}/{plural}")["items"]:
                namespace = item["metadata"].get("namespace")
                scope = f"/namespaces/{namespace}" if namespace else ""
                # After a conflict, the next pass tries again.
                with suppress(LabError):
                    if changes := step(item):
                        item["status"] = {**item.get("status", {}), **changes}
                        self._cluster.request("PUT", f"{api}{scope}/{plural}/{item['metadata']['name']}/status", item)

    def _read_ca(self, issuer: Any) -> Any:
        namespace = issuer["metadata"].get("namespace", CLUSTER_NAMESPACE)
        name = issuer["spec"].get("ca", issuer["spec"])["secretName"]
        return self._cluster.request("GET", f"/api/v1/namespaces/{namespace}/secrets/{name}")["data"]

    def _check_issuer(self, issuer: Any) -> Any:
        ready = _condition("Ready", "True", "KeyPairVerified")
        try:
            self._read_ca(issuer)
        except LabError:
            ready = _condition("Ready", "False", "ErrGetKeyPair", "secret not found")
        return get_condition(issuer, "Ready").get("status") != ready["status"] and {"conditions": [ready]}

    def _answer(self, request: Any) -> Any:
        reference = request["spec"]["issuerRef"]
        kind = reference.get("kind", "Issuer")
        if get_condition(request, "Ready") or (self._external_only and kind != "Authority"):
            return None
        collection = {
            "Issuer": f"{API}/namespaces/{request['metadata']['namespace']}/issuers",
            "ClusterIssuer": f"{API}/clusterissuers",
            "Authority": f"{EXTERNAL_API}/authorities",
        }[kind]
        issuer = self._cluster.request("GET", f"{collection}/{reference['name']}")
        answer, approved = issuer["spec"].get("answer", "sign"), _condition("Approved", "True", "Lab")
        deployment = issuer["spec"].get("deployment")
        is_down = deployment and not self._cluster.request("GET", deployment)["status"].get("readyReplicas")
        if answer == "wait" or is_down:
            return None
        if answer != "sign":
            first = _condition("Denied", "True", "Policy", "name not allowed") if answer == "deny" else approved
            ready = _condition("Ready", "False", "Denied" if answer == "deny" else "Failed", "the HSM is offline")
            return {"conditions": [first, ready], "failureTime": ready["lastTransitionTime"]}
        ca, csr = self._read_ca(issuer), x509.load_pem_x509_csr(base64.b64decode(request["spec"]["request"]))
        builder = _start_certificate(csr.subject, csr.public_key())
        chain = _sign(builder.add_extension(x509.SubjectAlternativeName([x509.DNSName("localhost")]), False), ca)
        chain += base64.b64decode(ca["tls.crt"]) if "ca.crt" in ca else b""
        status = {"conditions": [approved, _condition("Ready", "True", "Issued")], "certificate": _encode(chain)}
        return status if kind == "Authority" else {**status, "ca": ca.get("ca.crt", ca["tls.crt"])}

    def _issue(self, certificate: Any) -> Any:
        metadata, issuing = certificate["metadata"], get_condition(certificate, "Issuing")
        if "status" not in certificate:
            return {"conditions": [_condition("Issuing", "True", "DoesNotExist")]}
        if issuing.get("status") != "True":
            return None
        revision, key = certificate["status"].get("revision", 0) + 1, metadata["uid"]
        requests = f"{API}/namespaces/{metadata['namespace']}/certificaterequests"
        path = f"{requests}/{metadata['name']}-{revision}"
        response = self._cluster.send("GET", path)
        if not response.ok:
            self._keys[key] = self._create_request(requests, certificate, revision)
            return None
        ready, status = get_condition(response.json(), "Ready"), response.json().get("status", {})
        if ready.get("reason") == "Failed" and status["failureTime"] < issuing["lastTransitionTime"]:
            self._cluster.request("DELETE", path)
            return None
        if "certificate" not in status:
            cause = get_condition(response.json(), "Denied") or ready
            failed = [_condition("Issuing", "False", cause["reason"], cause["message"])] if cause else None
            return failed and {"conditions": failed, "lastFailureTime": failed[0]["lastTransitionTime"]}
        data = {"tls.crt": status["certificate"], "tls.key": self._keys[key], "ca.crt": status.get("ca", "")}
        collection, name = f"/api/v1/namespaces/{metadata['namespace']}/secrets", certificate["spec"]["secretName"]
        if not self._cluster.send("PATCH", f"{collection}/{name}", {"data": data}).ok:
            self._cluster.create(collection, name, data=data)
        return {"revision": revision, "conditions": [_condition("Ready", "True", "Ready")]}

    def _create_request(self, collection: str, certificate: Any, revision: int) -> str:
        """Create a CertificateRequest, and return its private key."""
        key, metadata = ec.generate_private_key(ec.SECP256R1()), certificate["metadata"]
        subject = x509.Name.from_rfc4514_string(f"CN={secrets.token_hex(4)}")
        csr = x509.CertificateSigningRequestBuilder(subject).sign(key, hashes.SHA256())
        types = {"apiVersion": "cert-manager.io/v1", "kind": "CertificateRequest"}
        owner = {**types, "kind": "Certificate", "name": metadata["name"], "uid": metadata["uid"]}
        self._cluster.create(
            collection,
            f"{metadata['name']}-{revision}",
            **types,
            metadata={"annotations": {_REVISION: str(revision)}, "ownerReferences": [owner]},
            spec={"issuerRef": certificate["spec"]["issuerRef"], "request": _encode(csr.public_bytes(_PEM))},
        )
        return _dump_key(key)


def _condition(kind: str, status: str, reason: str, message: str = "simulated") -> dict[str, str]:
    now = f"{dt.datetime.now(dt.timezone.utc):%Y-%m-%dT%H:%M:%SZ}"
    return {"type": kind, "status": status, "reason": reason, "message": message, "lastTransitionTime": now}


def _start_certificate(subject: x509.Name, key: Any) -> x509.CertificateBuilder:
    now, day = dt.datetime.now(dt.timezone.utc), dt.timedelta(days=1)
    return x509.CertificateBuilder(None, subject, key, x509.random_serial_number(), now - day, now + 100 * day)


def _sign(builder: x509.CertificateBuilder, ca: dict[str, str]) -> bytes:
    key, issuer = _load_key(ca), x509.load_pem_x509_certificate(base64.b64decode(ca["tls.crt"])).subject
    builder = builder.add_extension(x509.AuthorityKeyIdentifier.from_issuer_public_key(key.public_key()), False)
    return builder.issuer_name(issuer).sign(key, hashes.SHA256()).public_bytes(_PEM)


def _load_key(data: dict[str, str]) -> Any:
    return serialization.load_pem_private_key(base64.b64decode(data["tls.key"]), None)


def _dump_key(key: Any) -> str:
    return _encode(key.private_bytes(_PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))


def _encode(pem: bytes) -> str:
    return base64.b64encode(pem).decode()
