# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test cert-manager renewals on a real API server, with exactly the permissions in manifests/rbac.

The controller is SIMULATED, unless CERT_MANAGER_BIN is set: see lab/cert_manager.py.
"""

from __future__ import annotations

import base64
import json
import os
import secrets
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml
from integration.run_ansible import Ansible, task
from integration.test_ca_rotation import NO_SEARCH
from lab import Lab
from lab.cert_manager import API, CLUSTER_NAMESPACE, EXTERNAL_API, cert_manager, create_ca, get_condition
from lab.endpoint import TlsServer, connect, keep_connecting
from lab.kubernetes import Kubernetes, client_directory
from lab.playbook import ROOT, Playbook
from lab.processes import wait_for

MODULE = "cert_manager_certificate"
OLD, NEW = create_ca("old root"), create_ca("new root")


def pem(data: dict[str, str], key: str = "tls.crt") -> str:
    return base64.b64decode(data[key]).decode()


def read_documented_roles() -> list[Any]:
    role, cluster_role = yaml.safe_load((ROOT / "manifests/rbac/cert-manager.yml").read_text())["items"]
    # The manifest asks for this rule if there is an external issuer.
    cluster_role["rules"].append({"apiGroups": ["pki.example.com"], "resources": ["authorities"], "verbs": ["get"]})
    return [role, cluster_role]


class App:
    """A namespace with the Certificates api and web from the old root, and an account with the documented roles."""

    def __init__(self, cluster: Kubernetes, ansible: Ansible, kind: str = "Issuer") -> None:
        self.cluster, self.ansible, self.name = cluster, ansible, f"app-{secrets.token_hex(4)}"
        self.api, self.secrets = f"{API}/namespaces/{self.name}", f"/api/v1/namespaces/{self.name}/secrets"
        cluster.create("/api/v1/namespaces", self.name)
        self.token = cluster.create_account(self.name, "rotation", read_documented_roles())
        self.kubeconfig = cluster.write_kubeconfig(self.name, self.token)
        headers = ["-----BEGIN PRIVATE", "-----BEGIN EC PRIVATE"]
        ansible.secrets += [self.token, *headers, *(base64.b64encode(text.encode()).decode() for text in headers)]
        ca_secrets = self.secrets if kind == "Issuer" else f"/api/v1/namespaces/{CLUSTER_NAMESPACE}/secrets"
        cluster.create(ca_secrets, self.name, data=OLD)
        issuers, version, spec = {
            "Issuer": (f"{self.api}/issuers", API, {"ca": {"secretName": self.name}}),
            "ClusterIssuer": (f"{API}/clusterissuers", API, {"ca": {"secretName": self.name}}),
            "Authority": (f"{EXTERNAL_API}/authorities", EXTERNAL_API, {"secretName": self.name}),
        }[kind]
        cluster.create(issuers, self.name, apiVersion=version.removeprefix("/apis/"), kind=kind, spec=spec)
        self.issuer, self.ca_secret = f"{issuers}/{self.name}", f"{ca_secrets}/{self.name}"
        reference = {"name": self.name, "kind": kind, "group": version.split("/")[2]}
        common = {"dnsNames": ["localhost"], "privateKey": {"algorithm": "ECDSA"}, "issuerRef": reference}
        self.certificates = [{"namespace": self.name, "name": name} for name in ("api", "web")]
        for name in ("api", "web"):
            fields = {"apiVersion": "cert-manager.io/v1", "kind": "Certificate"}
            cluster.create(f"{self.api}/certificates", name, **fields, spec={**common, "secretName": f"{name}-tls"})
        wait_for("the first certificates", lambda: self.revisions() == [1, 1], 180)

    def revisions(self) -> list[int]:
        items = self.cluster.request("GET", f"{self.api}/certificates")["items"]
        return [item.get("status", {}).get("revision", 0) for item in items]

    def secret(self, name: str = "api") -> Any:
        secret = self.cluster.request("GET", f"{self.secrets}/{name}-tls")
        self.ansible.secrets += [secret["data"]["tls.key"], pem(secret["data"], "tls.key").splitlines()[1]]
        return secret

    def switch(self, ca: dict[str, str] = NEW, **spec: str) -> None:
        self.cluster.request("PATCH", self.ca_secret, {"data": ca})
        self.cluster.request("PATCH", self.issuer, {"spec": spec})

    def run(self, root: dict[str, str] = NEW, **options: Any) -> Any:
        defaults = {"kubeconfig": str(self.kubeconfig), "certificates": self.certificates, "wait_timeout": 180}
        return self.ansible.one(MODULE, **{**defaults, "root": pem(root), **options})


@pytest.fixture(scope="module")
def cluster(lab: Lab) -> Iterator[Kubernetes]:
    with (
        Kubernetes(lab.directory / "kubernetes") as running,
        cert_manager(running),
        pytest.MonkeyPatch.context() as patch,
    ):
        patch.syspath_prepend(client_directory())
        patch.setenv("PYTHONPATH", str(client_directory()), prepend=os.pathsep)
        yield running


@pytest.fixture
def app(cluster: Kubernetes, ansible: Ansible) -> App:
    return App(cluster, ansible)


@pytest.mark.parametrize("kind", ["Issuer", "ClusterIssuer", "Authority"])
def test_renews_once_and_keeps_the_secret(cluster: Kubernetes, ansible: Ansible, kind: str) -> None:
    app = App(cluster, ansible, kind)
    before = app.secret()
    app.switch(create_ca("intermediate", NEW))
    assert (app.run(check=True)["changed"], app.revisions()) == (True, [1, 1])
    assert get_condition(cluster.request("GET", f"{app.api}/certificates/api"), "Issuing") == {}
    results = [app.run(), app.run(check=True), app.run()]
    assert [(result.get("msg"), result["changed"]) for result in results] == [(None, True), *[(None, False)] * 2]
    assert [entry["issuer"] for entry in results[0]["certificates"]] == ["CN=intermediate"] * 2
    assert app.revisions() == [2, 2]
    assert app.secret()["metadata"]["uid"] == before["metadata"]["uid"]
    cluster.request("DELETE", f"{app.api}/certificaterequests")
    assert not app.run(renew=False).get("failed")


def test_ready_issuer_with_the_old_key_fails(app: App) -> None:
    result = app.run()
    assert (result["failed"], result["changed"], app.revisions()) == (True, True, [2, 1])
    assert "(issuer CN=old root) does not verify with the new root" in result["certificates"][0]["problem"]
    assert "issued a wrong chain" in result["certificates"][1]["problem"]
    app.switch()
    assert not app.run().get("failed")


def test_broken_issuer_leaves_the_secret(app: App) -> None:
    before = app.secret()["data"]
    app.cluster.request("DELETE", app.ca_secret)
    wait_for("the issuer", lambda: get_condition(app.cluster.request("GET", app.issuer), "Ready")["status"] == "False")
    for result in (app.run(check=True), app.run()):
        assert not result["changed"]
        assert result["msg"].count("is not ready: ErrGetKeyPair") == 2
    assert app.secret()["data"] == before


def test_root_with_the_same_key_updates_ca_crt(app: App) -> None:
    renewed = create_ca("old root", key_of=OLD)
    assert "ca.crt of the Secret api-tls" in app.run(renewed, renew=False)["msg"]
    app.switch(renewed)
    assert not app.run(renewed).get("failed")
    assert app.secret()["data"]["ca.crt"] == renewed["tls.crt"]


@pytest.mark.parametrize(
    ("answer", "message"),
    [("fail", "the HSM is offline"), ("deny", "was denied: Policy: name not allowed"), ("wait", "still in progress")],
)
def test_unsuccessful_request_is_reported_and_can_be_repeated(
    cluster: Kubernetes, ansible: Ansible, answer: str, message: str
) -> None:
    app = App(cluster, ansible, "Authority")
    before = app.secret()["data"]
    app.switch(answer=answer)
    assert app.run(wait_timeout=0 if answer == "wait" else 180)["msg"].count(message) >= 2
    assert app.secret()["data"] == before
    app.switch(answer="sign")
    if answer == "deny":
        cluster.request("DELETE", f"{app.api}/certificaterequests")
    assert app.run().get("msg") is None
    assert app.revisions() == [2, 2]


def test_every_documented_rule_is_needed(cluster: Kubernetes, ansible: Ansible, app: App) -> None:
    role = read_documented_roles()[0]
    for number, rule in enumerate(role["rules"]):
        rules = [other for other in role["rules"] if other is not rule]
        token = cluster.create_account(app.name, f"without-{number}", [{**role, "rules": rules}])
        assert f'resource "{rule["resources"][0]}"' in app.run(check=True, api_key=token)["msg"]


def test_connection_options(app: App, tmp_path: Path) -> None:
    step = task(MODULE, certificates=app.certificates, root=pem(OLD))
    env = {"K8S_AUTH_HOST": app.cluster.url, "K8S_AUTH_API_KEY": app.token}
    assert "CERTIFICATE_VERIFY_FAILED" in app.ansible.run([step], env=env)[0]["msg"]
    assert "msg" not in app.ansible.run([step], env={**env, "K8S_AUTH_SSL_CA_CERT": str(app.cluster.ca_file)})[0]
    assert "Cannot load" in app.run(context="other")["msg"]
    (tmp_path / "broken").write_text(f"token: !{app.token} [")
    assert "Cannot load" in app.run(kubeconfig=str(tmp_path / "broken"))["msg"]


def test_playbook_keeps_the_old_root_until_every_secret_has_the_new_root(app: App, tmp_path: Path) -> None:
    files = {name: tmp_path / f"{name}.pem" for name in ("old", "new", "bundle", "server", "next")}
    for name, text in {"old": pem(OLD), "new": pem(NEW), "bundle": pem(OLD)}.items():
        files[name].write_text(text)

    def mount() -> None:
        """Simulate the kubelet, which copies the Secret to the pod."""
        data = app.secret("web")["data"]
        files["next"].write_text(pem(data) + pem(data, "tls.key"))
        files["next"].rename(files["server"])

    mount()
    server = TlsServer(files["server"])
    host = {"ansible_connection": "local", "ansible_python_interpreter": "{{ ansible_playbook_python }}"}
    (tmp_path / "hosts.json").write_text(json.dumps({"all": {"hosts": {"client": host}}}))
    variables = {
        **NO_SEARCH,
        "ansible_become": False,
        "trust_store_system": False,
        "trust_store_bundles": [{"path": str(files["bundle"])}],
        "ca_rotation_provider": "files",
        **{f"ca_rotation_{name}": name for name in ("old", "new")},
        **{f"ca_rotation_{name}_file": str(files[name]) for name in ("old", "new")},
        "ca_rotation_bundle": str(files["bundle"]),
        "ca_rotation_endpoints": [{"host": "localhost", "port": server.port}],
        "ca_rotation_cert_manager": app.certificates,
        "ca_rotation_kubernetes": {"kubeconfig": str(app.kubeconfig)},
        "ca_rotation_wait": "180",
        "ca_rotation_retire": "old",
    }
    playbook = Playbook(variables, tmp_path / "run", tmp_path / "hosts.json", "playbooks/rotate_root_ca.yml")
    with keep_connecting("cert-manager rotation", [(files["bundle"], server.port)]):
        failed = playbook.run("-vvv", timeout=900)
        assert "(issuer CN=old root) does not verify with the new root" in failed.flat_output, failed.output
        assert failed.rc != 0
        assert pem(OLD) in files["bundle"].read_text()
        app.switch()
        # The pod reloads late. In the meantime, another program puts the old root into the Secret without an endpoint.
        run = playbook.start("-vvv")
        run.wait_for_task("Check every server, and retire the old root if that is confirmed", 900)
        app.cluster.request("PATCH", f"{app.secrets}/api-tls", {"data": {"ca.crt": OLD["tls.crt"]}})
        mount()
        restored = run.finish(900)
        assert "1 of 2 Certificates have problems" in restored.flat_output, restored.output
        assert pem(OLD) in files["bundle"].read_text()
        finished = playbook.run("-vvv", timeout=900)
        assert finished.rc == 0, finished.output
    assert pem(OLD) not in files["bundle"].read_text()
    assert connect(files["new"], server.port) == "new root"
    server.stop()
    assert app.revisions() == [4, 2]
    assert not any(secret in failed.output + restored.output + finished.output for secret in app.ansible.secrets)
