# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the ConfigMaps of trust_store, with exactly the roles in manifests/rbac. trust-manager is SIMULATED."""

from __future__ import annotations

import json
import secrets
import sys
from collections.abc import Iterator
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.roots import split_bundle
from integration.run_ansible import Ansible
from lab.cert_manager import create_ca
from lab.kubernetes import Kubernetes, client_directory
from lab.playbook import ROOT, Playbook
from lab.trust_manager import API, bundle_resource, trust_manager
from pki.test_cert_manager import NEW, OLD, pem

PEMS = {"old": pem(OLD), "new": pem(NEW), "other": pem(create_ca("other root"))}
NAMES = {next(iter(split_bundle(text.encode(), name))): name for name, text in PEMS.items()}


def roots(present: str, absent: str = "") -> list[dict[str, str]]:
    states = {**dict.fromkeys(absent.split(), "absent"), **dict.fromkeys(present.split(), "present")}
    return [{"name": name, "content": PEMS[name], "state": state} for name, state in states.items()]


def scan(root: str) -> list[dict[str, Any]]:
    anchor = {"fingerprint_sha256": next(key for key, name in NAMES.items() if name == root)}
    return [{"name": "www:443", "anchor": anchor, "checked_at": datetime.now(timezone.utc).isoformat()}]


def read_role(suffix: str, configmap: str = "internal-ca") -> Any:
    text = (ROOT / "manifests/rbac/trust-store.yml").read_text().replace("internal-ca", configmap)
    return next(
        role for role in yaml.safe_load(text)["items"] if role["metadata"]["name"] == f"custodes-trust-store{suffix}"
    )


def read_roots(cluster: Kubernetes, namespace: str, name: str, key: str = "ca.crt") -> str | None:
    """Return the sorted names of the roots in a ConfigMap, or None if it does not exist."""
    response = cluster.send("GET", f"/api/v1/namespaces/{namespace}/configmaps/{name}")
    if not response.ok:
        return None
    return " ".join(sorted(NAMES[one] for one in split_bundle(response.json()["data"][key].encode(), name)))


class Site:
    """Three namespaces, of which the first two have the label, and an account with one role of the manifest."""

    def __init__(self, cluster: Kubernetes, ansible: Ansible, role: str) -> None:
        self.cluster, self.ansible, self.name = cluster, ansible, f"ca-{secrets.token_hex(3)}"
        self.namespaces = [f"{self.name}-{number}" for number in range(3)]
        for namespace, value in zip(self.namespaces, (self.name, self.name, "no"), strict=True):
            cluster.create("/api/v1/namespaces", namespace, metadata={"labels": {"trust": value}})
        self.role = read_role(role, self.name)
        self.token = cluster.create_account(self.namespaces[0], "publisher", [self.role])
        self.kubeconfig = str(cluster.write_kubeconfig(self.name, self.token))
        ansible.secrets.append(self.token)

    def run(self, present: str, absent: str = "", **options: Any) -> Any:
        defaults = {"kubeconfig": self.kubeconfig, "name": self.name, "namespace_selector": {"trust": self.name}}
        return self.ansible.one(
            "_call",
            on_host="pki.configmap_tasks.publish_roots",
            **{**defaults, "roots": roots(present, absent), **options},
        )

    def changes(self, present: str, absent: str = "", **options: Any) -> list[Any]:
        """Run in check mode and in normal mode, twice."""
        results = [self.run(present, absent, check=check, **options) for check in (True, False, True, False)]
        return [result.get("msg", result["changed"]) for result in results]

    def contents(self, key: str = "ca.crt") -> list[str | None]:
        return [read_roots(self.cluster, namespace, self.name, key) for namespace in self.namespaces]

    def edit(self, number: int, **fields: Any) -> Any:
        return self.cluster.request(
            "PATCH", f"/api/v1/namespaces/{self.namespaces[number]}/configmaps/{self.name}", fields
        )

    def label(self, number: int, value: str) -> None:
        labels = {"metadata": {"labels": {"trust": value}}}
        self.cluster.request("PATCH", f"/api/v1/namespaces/{self.namespaces[number]}", labels)

    def assert_every_permission_is_needed(self, **options: Any) -> None:
        for number, rule in enumerate(self.role["rules"]):
            for verb in rule["verbs"]:
                reduced = {**rule, "verbs": [other for other in rule["verbs"] if other != verb] or ["watch"]}
                rules = [reduced if other is rule else other for other in self.role["rules"]]
                token = self.cluster.create_account(
                    self.namespaces[0], f"no-{verb}-{number}", [{**self.role, "rules": rules}]
                )
                assert "manifests/rbac" in self.run("old", check=True, api_key=token, **options)["msg"]


@pytest.fixture(autouse=True)
def _client(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.syspath_prepend(client_directory())


@pytest.fixture
def with_bundles(kubernetes: Kubernetes) -> Iterator[None]:
    with bundle_resource(kubernetes):
        yield


def test_role_writes_one_configmap_with_the_rules_of_hosts(
    kubernetes: Kubernetes, ansible: Ansible, tmp_path: Path
) -> None:
    site = Site(kubernetes, ansible, "")
    play = [{"hosts": "all", "gather_facts": False, "roles": ["custodes.security_dr.trust_store"]}]
    (tmp_path / "play.json").write_text(json.dumps(play))
    host = {"ansible_connection": "local", "ansible_python_interpreter": sys.executable}
    (tmp_path / "hosts.json").write_text(json.dumps({"apps": {"hosts": {"app-1": host, "app-2": host}}}))
    connection = {"host": kubernetes.url, "ca_cert": str(kubernetes.ca_file), "api_key": site.token}
    variables = {
        "ansible_become": False,
        "trust_store_system": False,
        "trust_store_roots": roots("old new"),
        "trust_store_configmap": {"name": site.name, "namespace": site.namespaces[0]},
        "trust_store_kubernetes": connection,
    }
    env = kubernetes.environment
    playbook = Playbook(variables, tmp_path / "run", tmp_path / "hosts.json", str(tmp_path / "play.json"), env)
    check = playbook.run("--check", "--diff")
    assert (check.rc, "changed=1" in check.output, site.contents()[0]) == (0, True, None), check.output
    first, second = playbook.run("-vvv"), playbook.run()
    assert (first.rc, site.contents()) == (0, ["new old", None, None]), first.output
    assert site.token not in first.output
    assert (second.rc, second.output.count("changed=0")) == (0, 2), second.output

    bundles = [{"path": f"{tmp_path}/{{{{ inventory_hostname }}}}.pem"}]
    refused = playbook.run(trust_store_roots=roots("new", "old"), trust_store_bundles=bundles)
    assert "without an endpoint scan" in refused.flat_output
    assert not list(tmp_path.glob("*.pem"))
    site.edit(0, data={"other": "kept"})
    removed = playbook.run(trust_store_roots=roots("", "old new"), trust_store_endpoint_scan=scan("other"))
    assert (removed.rc, site.edit(0)["data"]) == (0, {"ca.crt": "", "other": "kept"}), removed.output

    def fail(**options: Any) -> Any:
        defaults = {**connection, "name": site.name, "namespace": site.namespaces[0], "roots": roots("new")}
        return ansible.one("_call", on_host="pki.configmap_tasks.publish_roots", **{**defaults, **options})["msg"]

    assert "HTTP 403" in fail(namespace=site.namespaces[1])
    assert "HTTP 401" in fail(api_key="invalid-token")
    assert "namespace is set but empty" in fail(namespace="")
    admin = {"kubeconfig": str(kubernetes.kubeconfig), "name": site.name, "roots": roots("new")}
    assert (
        'namespaces "missing" not found'
        in ansible.one("_call", on_host="pki.configmap_tasks.publish_roots", namespace="missing", **admin)["msg"]
    )
    site.edit(0, data={"ca.crt": None}, binaryData={"ca.crt": "MIIBAA=="})
    assert "Cannot replace or remove the ConfigMap" in fail()


def test_configmaps_in_namespaces_with_a_label(kubernetes: Kubernetes, ansible: Ansible) -> None:
    site = Site(kubernetes, ansible, "-configmaps")
    site.assert_every_permission_is_needed()
    assert (
        "No active namespace has the labels trust=typo" in site.run("old", namespace_selector={"trust": "typo"})["msg"]
    )
    assert "2 of 2 ConfigMaps" in site.run("old", publish=False)["msg"]
    assert site.changes("old") == [True, True, False, False]
    assert site.changes("other", key="second.crt") == [True, True, False, False]
    assert (site.contents(), site.contents("second.crt")) == (["old", "old", None], ["other", "other", None])

    site.edit(1, data={"ca.crt": ""})
    assert site.run("old", check=True)["drift"] == [f"ConfigMap {site.namespaces[1]}/{site.name} lacks old."]
    assert site.changes("old new") == [True, True, False, False]
    assert site.run("new")["msg"].count("is not listed in roots") == 2
    assert "still chains to old" in site.run("new", "old", endpoint_scan=scan("old"))["msg"]

    # A namespace without the label cannot block the others.
    site.label(1, "no")
    site.edit(1, immutable=True)
    site.label(2, site.name)
    for check, changed in ((True, True), (False, True), (False, False)):
        result = site.run("new", "old", check=check, endpoint_scan=scan("new"))
        assert (result["changed"], [one["kind"] for one in result["remarks"]]) == (changed, ["open_point"])
    first, unselected, last = contents = site.contents()
    assert (first, set(str(unselected).split()), last) == ("new", {"old", "new"}, "new")

    site.edit(2, immutable=True)
    refused = site.run("new other")
    assert ("immutable" in refused["msg"], refused["changed"], site.contents()) == (True, False, contents)
    kubernetes.request("DELETE", f"/api/v1/namespaces/{site.namespaces[2]}/configmaps/{site.name}")
    kubernetes.request("DELETE", f"/api/v1/namespaces/{site.namespaces[2]}")
    assert site.run("new other")["namespaces"] == site.namespaces[:1]


@pytest.mark.usefixtures("with_bundles")
def test_bundle_counts_only_when_every_configmap_has_the_roots(kubernetes: Kubernetes, ansible: Ansible) -> None:
    site = Site(kubernetes, ansible, "-bundle")
    path, admin = f"{API}/bundles/{site.name}", str(kubernetes.kubeconfig)
    site.assert_every_permission_is_needed()
    assert site.run("old", trust_manager=False, kubeconfig=admin)["uses_bundle"] is False
    assert "is not listed in roots" in site.run("new", keep_unlisted=True)["msg"]
    stopped = site.run("old new", wait_timeout=0)
    assert stopped["changed"]
    assert "2 of 2 ConfigMaps" in stopped["msg"]
    assert "Check that trust-manager is running" in stopped["msg"]
    assert site.run("old new", check=True)["changed"]
    with trust_manager(kubernetes):
        assert site.run("old new")["uses_bundle"]
        assert site.contents() == ["new old", "new old", None]
        assert "without an endpoint scan" in site.run("new", "old")["msg"]
        assert site.changes("new", "old", endpoint_scan=scan("new")) == [True, True, False, False]
        assert site.contents() == ["new", "new", None]
    assert "at least one root" in site.run("", "new", endpoint_scan=scan("other"))["msg"]
    assert "belongs to a Bundle" in site.run("new", trust_manager=False)["msg"]
    for options in ({"key": "other.crt"}, {"namespace_selector": {"trust": "no"}}):
        assert "Cannot change the key or the selector" in site.run("new", **options)["msg"]

    site.edit(1, data={"ca.crt": PEMS["new"] + PEMS["other"]})
    assert site.run("new", check=True)["changed"]
    assert "1 of 2 ConfigMaps" in site.run("new", publish=False, wait_timeout=0)["msg"]

    # Another owner adds a source and a format.
    formats = {"pkcs12": {"key": "ca.p12"}}
    sources = [*kubernetes.request("GET", path)["spec"]["sources"], {"useDefaultCAs": True}]
    kubernetes.request("PATCH", path, {"spec": {"sources": sources, "target": {"additionalFormats": formats}}})
    with trust_manager(kubernetes):
        assert site.changes("new old") == [True, True, False, False]
    spec = kubernetes.request("GET", path)["spec"]
    assert {"useDefaultCAs": True} in spec["sources"]
    assert spec["target"]["additionalFormats"]["pkcs12"]["key"] == "ca.p12"
