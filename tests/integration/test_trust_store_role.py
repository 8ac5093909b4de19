# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of the role trust_store with a ConfigMap. Simulated modules of kubernetes.core store it in a file.

molecule/trust_store tests the role on hosts.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

import ansible_collections.custodes.security_dr as collection
import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.tls.roots import split_bundle
from lab.cases import refusals
from lab.pki import Authority
from lab.playbook import FORKED_MODULES, Finished, Playbook

# The documented interface: k8s_info returns `resources`; k8s takes `definition` and `state`, and returns `changed`.
_MODULES = {
    "k8s_info": """
spec = {name: {"type": "str"} for name in ("api_version", "kind", "name", "namespace")}
module = AnsibleModule(spec, supports_check_mode=True)
now = json.loads(FILE.read_text())
same = [one for one in now if [one["metadata"][key] for key in ("name", "namespace")] == [
    module.params[key] for key in ("name", "namespace")]]
module.exit_json(changed=False, resources=same)
""",
    "k8s": """
spec = {"definition": {"type": "dict"}, "state": {"type": "str"}}
module = AnsibleModule(spec, supports_check_mode=True)
desired = [module.params["definition"]] if module.params["state"] == "present" else []
changed = json.loads(FILE.read_text()) != desired
if changed and not module.check_mode:
    FILE.write_text(json.dumps(desired))
module.exit_json(changed=changed)
""",
}
_PLAY = [{"hosts": "all", "gather_facts": False, "roles": ["custodes.security_dr.trust_store"]}]


@dataclass
class Site:
    cluster: Path
    bundle: Path
    playbook: Playbook

    def converge(self, *arguments: str, **variables: Any) -> Finished:
        return self.playbook.run(*arguments, timeout=120, **variables)

    @property
    def configmap(self) -> dict[str, str]:
        """Return the data of the ConfigMap, empty if it does not exist."""
        resources: list[dict[str, Any]] = json.loads(self.cluster.read_text())
        data: dict[str, str] = resources[0]["data"] if resources else {}
        return data


@pytest.fixture
def site(tmp_path: Path) -> Site:
    cluster, bundle = tmp_path / "cluster.json", tmp_path / "app.pem"
    cluster.write_text("[]")
    directory = tmp_path / "collections/ansible_collections/kubernetes/core/plugins/modules"
    directory.mkdir(parents=True)
    for name, text in _MODULES.items():
        head = "import json\nfrom pathlib import Path\nfrom ansible.module_utils.basic import AnsibleModule\n"
        (directory / f"{name}.py").write_text(f"#!/usr/bin/python\n{head}FILE = Path({str(cluster)!r})\n{text}")
    (tmp_path / "play.json").write_text(json.dumps(_PLAY))
    host = {"ansible_connection": "local", "ansible_python_interpreter": sys.executable}
    (tmp_path / "inventory.json").write_text(json.dumps({"apps": {"hosts": {"app-1": host, "app-2": host}}}))
    variables = {
        "ansible_become": False,
        "ansible_python_interpreter": sys.executable,
        "trust_store_system": False,
        "trust_store_bundles": [{"path": f"{bundle}-{{{{ inventory_hostname }}}}"}],
        "trust_store_configmap": {"name": "internal-ca", "namespace": "app"},
    }
    collections_path = Path(next(iter(collection.__path__))).parents[2]
    env = {**FORKED_MODULES, "ANSIBLE_COLLECTIONS_PATH": f"{tmp_path / 'collections'}:{collections_path}"}
    playbook = Playbook(variables, tmp_path / "run", tmp_path / "inventory.json", str(tmp_path / "play.json"), env)
    return Site(cluster, bundle, playbook)


def make_root(name: str, authority: Authority, state: str = "present") -> dict[str, str]:
    return {"name": name, "content": authority.ca_file.read_text(), "state": state}


def make_scan(authority: Authority) -> list[Mapping[str, Any]]:
    """Return an endpoint scan with one certificate that chains to the given root."""
    fingerprint = next(iter(split_bundle(authority.ca_file.read_bytes(), "test bundle")))
    now = datetime.now(timezone.utc).isoformat()
    return [{"name": "www:443", "anchor": {"fingerprint_sha256": fingerprint}, "checked_at": now}]


def test_configmap_follows_the_same_rules_as_hosts(site: Site, tmp_path: Path) -> None:
    old, new = Authority(tmp_path / "old", "Old"), Authority(tmp_path / "new", "New")
    check_run = site.converge("--check", trust_store_roots=[make_root("old", old)])
    assert (check_run.rc, site.configmap) == (0, {}), check_run.output

    both = [make_root("old", old), make_root("new", new)]
    result = site.converge(trust_store_roots=both)
    assert result.rc == 0, result.output
    assert site.configmap == {"ca.crt": f"# old\n{old.ca_file.read_text()}# new\n{new.ca_file.read_text()}"}
    rerun = site.converge(trust_store_roots=both)
    assert (rerun.rc, rerun.output.count("changed=0")) == (0, 2), rerun.output

    # After the files are removed, only the ConfigMap contains the old root.
    for host in ("app-1", "app-2"):
        Path(f"{site.bundle}-{host}").unlink()
    without_old_root = [make_root("old", old, "absent"), make_root("new", new)]
    cases = {
        "none": {"trust_store_roots": without_old_root, "trust_store_endpoint_scan": []},
        "old": {"trust_store_roots": without_old_root, "trust_store_endpoint_scan": make_scan(old)},
        "unnamed": {"trust_store_roots": [make_root("new", new)]},
    }
    errors = refusals(site.playbook, "trust_store", cases, "--limit", "app-1")
    assert "without an endpoint scan" in errors["none"]
    assert "still chains to old" in errors["old"]
    assert "external_bundle has a certificate that would be removed" in errors["unnamed"]
    assert old.ca_file.read_text() in site.configmap["ca.crt"]

    resources = site.cluster.read_text()
    binary = {"metadata": json.loads(resources)[0]["metadata"], "binaryData": {"ca.crt": "MIIBAA=="}}
    site.cluster.write_text(json.dumps([binary]))
    assert "Cannot replace or remove external_bundle" in site.converge(trust_store_roots=both).output
    site.cluster.write_text(resources)

    result = site.converge(trust_store_roots=without_old_root, trust_store_endpoint_scan=make_scan(new))
    assert result.rc == 0, result.output
    assert site.configmap == {"ca.crt": f"# new\n{new.ca_file.read_text()}"}
    rerun = site.converge(trust_store_roots=without_old_root)
    assert (rerun.rc, rerun.output.count("changed=0")) == (0, 2), rerun.output
