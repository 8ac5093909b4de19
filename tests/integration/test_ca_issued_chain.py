# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check with a real Vault that issuers are judged by their keys and signatures, not by the chains that Vault lists."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CaError, VaultApiError
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.authority import NewRoot
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.limits import read_limits
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation.forecast import Forecast
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.vault_pki import VaultPki
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Remark
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Consent
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from integration.run_ansible import Ansible, Result, Task, check_and_apply_twice, task
from lab import Lab
from lab.endpoint import TlsServer, connect
from lab.vault import VaultCluster
from unit.pki.rotations import make_rotation

pytestmark = pytest.mark.both_products


class Mount:
    """A PKI mount with the root `old`, which is the default issuer, and the role `web`."""

    def __init__(self, cluster: VaultCluster, ansible: Ansible, directory: Path) -> None:
        self.cluster, self.ansible, self.directory = cluster, ansible, directory
        self.client, self.path = cluster.client(), directory.name
        self.client.sys.enable_secrets_engine("pki", path=self.path, config={"max_lease_ttl": "1000h"})
        self.old = self.root("old")
        self.bind("default")

    def write(self, path: str, **data: Any) -> Any:
        return self.client.write_data(f"{self.path}/{path}", data=data)["data"]

    def root(self, name: str, kind: str = "internal", **options: str) -> Any:
        options = {"common_name": name, **(options or {"key_type": "ec"})}
        root = self.write(f"issuers/generate/root/{kind}", issuer_name=name, ttl="900h", **options)
        (self.directory / f"{name}.pem").write_text(root["certificate"])
        return root

    def intermediate(self, *roots: str) -> list[str]:
        """Sign one intermediate key with each root. Return the issuer IDs."""
        csr = self.write("issuers/generate/intermediate/internal", common_name="sub", key_type="ec")["csr"]
        signed = [self.write(f"issuer/{root}/sign-intermediate", csr=csr, ttl="100h") for root in roots]
        return [self.write("issuers/import/cert", pem_bundle=s["certificate"])["imported_issuers"][0] for s in signed]

    def bind(self, issuer: str) -> None:
        self.write("roles/web", allow_any_name=True, key_type="ec", ttl="1h", issuer_ref=issuer)

    def run(self, *tasks: Task, token: str = "") -> list[Result]:
        login = {"url": self.cluster.addresses[0], "ca_cert": str(self.cluster.ca_file)}
        return self.ansible.run(
            tasks, **login, token=token or self.cluster.root_token, provider="vault_pki", pki_mount=self.path
        )

    def connect(self, token: str = "") -> VaultClient:
        connection = Connection(self.cluster.addresses[0], ca_cert=str(self.cluster.ca_file))
        return VaultClient(connection, token or self.cluster.root_token)

    def add_child(self, parent: str, name: str, namespace: str = "") -> str:
        """Create a mount with one intermediate, which the default issuer of `parent` signs. Return its path."""
        post, path = self.client.write_data, f"{namespace}{self.path}-{name}"
        post(f"{namespace}sys/mounts/{self.path}-{name}", data={"type": "pki"})
        csr = post(f"{path}/intermediate/generate/internal", data={"common_name": name, "key_type": "ec"})["data"][
            "csr"
        ]
        signed = post(
            f"{parent}/root/sign-intermediate", data={"csr": csr, "ttl": "9h" if parent == self.path else "1h"}
        )
        post(f"{path}/intermediate/set-signed", data={"certificate": signed["data"]["certificate"]})
        post(f"{path}/issuer/default", data={"issuer_name": name})
        return path

    def forecast(self, token: str = "", **changes: Any) -> str:
        """Return the remarks of a dry run."""
        rotation = make_rotation(**{"mount": self.path, "old": "old", "new": "new", "ttl": "999h", **changes})
        remarks: list[Remark] = []
        Forecast(self.connect(token), rotation, [], Consent(report=remarks.append, is_plan=True)).check(dry_run=True)
        return " ".join(map(str, remarks))

    def probe(self, root: str) -> Result:
        return self.run(task("ca_issue_probe", role="web", name="a.test", root=f"{self.directory}/{root}.pem"))[0]

    def retire_old(self, token: str = "") -> Result:
        return self.run(task("ca_issuer", name="old", state="retired", confirm=True), token=token)[0]


@pytest.fixture(scope="module")
def cluster(lab: Lab) -> VaultCluster:
    new_cluster = lab.cluster("issued-chain", nodes=1)
    new_cluster.initialize()
    return new_cluster


@pytest.fixture
def mount(cluster: VaultCluster, ansible: Ansible, tmp_path: Path) -> Mount:
    return Mount(cluster, ansible, tmp_path)


def test_manual_chain_does_not_hide_the_old_key(mount: Mount) -> None:
    mount.root("new", common_name="old", key_type="ec")
    mount.write("config/issuers", default="new")
    (new,) = mount.probe("new")["anchors"]
    mount.bind("old")
    assert "does not verify" in mount.probe("new")["msg"]
    mount.write("issuer/old", issuer_name="old", manual_chain=["self", "new"])
    assert new in mount.probe("old")["issuer_fingerprints"]
    refused = mount.probe("new")
    assert f"The role {mount.path}/web issued a certificate from CN=old that does not verify" in refused["msg"]
    assert "Details: " in refused["msg"]
    assert "Distribute" not in refused["msg"]
    assert "Cannot read the root" in mount.probe("missing")["msg"]


def test_cross_signed_intermediate_counts_if_the_chain_verifies(mount: Mount) -> None:
    mount.root("new")
    by_old, by_new = mount.intermediate("old", "new")
    # Vault lists the new root in this chain, but OpenSSL follows only the first of two equivalent intermediates.
    mount.write(f"issuer/{by_old}", manual_chain=["self", by_new, "old", "new"])
    mount.bind(by_old)
    assert "does not verify" in mount.probe("new")["msg"]
    mount.bind(by_new)
    mount.write(f"issuer/{by_new}", manual_chain=["self"])
    accepted = mount.probe("new")
    assert accepted["anchors"][0] not in accepted["issuer_fingerprints"]


def test_root_is_not_retired_while_a_role_uses_its_intermediate(mount: Mount) -> None:
    mount.root("new")
    mount.write("config/issuers", default="new")
    by_old, by_new = mount.intermediate("old", "new")
    mount.bind(by_old)
    assert "still use it: web" in mount.retire_old()["msg"]
    mount.bind(by_new)
    assert mount.retire_old()["changed"]
    # A run with swapped names must not distribute the retired root again.
    assert "is retired" in mount.run(task("ca_issuer", name="old", state="prepared", ttl="1h"))[0]["msg"]


@pytest.mark.parametrize("denied", ["roles", "roles/web"])
def test_root_is_not_retired_if_a_role_cannot_be_read(mount: Mount, denied: str) -> None:
    mount.root("new")
    mount.write("config/issuers", default="new")
    mount.bind("old")
    rules = {"*": '"read", "list", "update"', denied: '"deny"', f"{denied}/": '"deny"'}
    policy = "".join(f'path "{mount.path}/{path}" {{capabilities = [{rights}]}}\n' for path, rights in rules.items())
    mount.client.sys.create_or_update_acl_policy("retire", policy)
    token = mount.client.auth.token.create(policies=["retire"])["auth"]["client_token"]
    refusal = mount.retire_old(token)["msg"]
    assert f"{mount.path}/{denied} at" in refusal
    assert "permission denied" in refusal


def test_issuer_that_may_not_issue_is_not_activated(mount: Mount) -> None:
    mount.root("new")
    mount.write("issuer/new", issuer_name="new", usage="read-only,crl-signing")
    assert "issuing-certificates" in mount.run(task("ca_issuer", name="new", state="active"))[0]["msg"]


def test_retiring_a_renewed_root_does_not_put_it_on_the_shared_crl(mount: Mount, tmp_path: Path) -> None:
    mount.root("new", "existing", common_name="old", key_ref=mount.old["key_id"])
    mount.write("config/issuers", default="new")
    results = mount.run(*check_and_apply_twice("ca_issuer", name="old", state="retired", confirm=True))
    assert [result["changed"] for result in results] == [True, True, False, False]
    assert results[-1]["issuer"]["state"] == "retired"
    issued = mount.write("issue/web", common_name="localhost")
    (tmp_path / "server.pem").write_text(f"{issued['private_key']}\n{issued['certificate']}\n")
    (tmp_path / "crl.pem").write_text(mount.client.read(f"{mount.path}/issuer/new/crl")["data"]["crl"])
    server = TlsServer(tmp_path / "server.pem")
    # Hosts lose the old root only after its retirement.
    assert [connect(tmp_path / f"{root}.pem", server.port, tmp_path / "crl.pem") for root in ("old", "new")]
    server.stop()
    mount.bind("old")
    assert "issuing-certificates" in mount.probe("new")["msg"]


def test_new_root_has_the_limits_of_the_old_root(mount: Mount) -> None:
    limits = {"permitted_dns_domains": "a.test", "max_path_length": "1"}
    # Vault sets only the first, and OpenBao at most the second.
    others = {"excluded_ip_ranges": "10.0.0.0/8", "ext_key_usage_oids": "1.3.6.1.5.5.7.3.1"}
    old = mount.root("limited", key_type="ec", **limits, **others)["certificate"]
    mount.write("config/issuers", default="limited")
    pki = VaultPki(mount.connect().request, mount.path)
    pki.prepare(NewRoot("new", "new", "1h", "ec"))
    assert read_limits(pki.issuer("new").certificate) == read_limits(old)
    with pytest.raises(CaError, match=r"max_path_length=1; permitted_dns_domains=a\.test"):
        pki.prepare(NewRoot("old", "old", "1h"))
    with pytest.raises(CaError, match="would be valid for 41 days"):
        pki.prepare(NewRoot("long", "long", "10y"), dry_run=True)


def test_root_is_not_retired_while_another_mount_depends_on_it(mount: Mount) -> None:
    has_namespaces = mount.connect().status("sys/namespaces/team")[1].get("errors") == []
    if has_namespaces:
        mount.client.write_data("sys/namespaces/team")
    child = mount.add_child(mount.path, "child")
    grandchild = mount.add_child(child, "grandchild", "team/" if has_namespaces else "")
    mount.client.write_data(
        f"{child}/root/rotate/internal", data={"common_name": "x", "issuer_name": "x", "key_type": "ec"}
    )
    mount.client.write_data(f"{child}/config/issuers", data={"default": "x"})
    paths = [f"{child}/issuer/child", f"{grandchild}/issuer/grandchild"]
    assert ", ".join(paths) in mount.forecast(retire="old", activate_tasks="activate.yml")
    mount.root("new")
    mount.write("config/issuers", default="new")
    assert ", ".join(paths) in mount.retire_old()["msg"]
    for path in paths:
        with pytest.raises(CaError, match=f"depend on it: {path}"):
            mount.forecast(retire="old")
        mount.client.write_data(path, data={"usage": "read-only,crl-signing"})
    assert mount.forecast(retire="old") == ""


def test_dry_run_finds_the_refusals_of_later_steps(mount: Mount) -> None:
    child = mount.add_child(mount.path, "child")
    mount.client.write_data(f"{child}/roles/web", data={"allow_any_name": True})
    tokens = {}
    for right in ("read", "update"):
        mount.client.sys.create_or_update_acl_policy(
            right, f'path "{mount.path}/*" {{capabilities = ["read", "list", "{right}"]}}'
        )
        tokens[right] = mount.client.auth.token.create(policies=[right])["auth"]["client_token"]
    cases: dict[str, Any] = {
        "an intermediate that CN=old signed": {"mount": child, "old": "child"},
        "would expire before old": {"ttl": "1h"},
        "has no role typo": {"probes": [{"role": "typo"}]},
        "child/web does not verify with new": {"probes": [{"role": "web", "mount": child}]},
        "lacks update on .*/root/rotate": {"token": tokens["read"]},
    }
    for message, options in cases.items():
        with pytest.raises(CaError, match=message):
            mount.forecast(**options)
    assert mount.forecast(tokens["update"], probes=[{"role": "web"}]) == ""
    assert "intermediates is incomplete" in mount.forecast(tokens["update"], retire="old")


@pytest.mark.parametrize("place", ["issuer/old", "config/urls"])
def test_a_new_root_gets_the_settings_of_the_old_one(mount: Mount, place: str) -> None:
    crl, ocsp = f"http://vault.test/v1/{mount.path}/issuer/%s/crl/der", "http://ca.test/ocsp"
    pki = VaultPki(mount.connect().request, mount.path)
    urls = {"crl_distribution_points": crl % "old", "ocsp_servers": ocsp}
    mount.write(place, **urls, **({"issuer_name": "old"} if place == "issuer/old" else {}))
    pki.patch("issuer/old", leaf_not_after_behavior="truncate")
    assert mount.forecast() == ""
    root = NewRoot("new", "new", "24h", "ec")
    new_id, _is_changed = pki.prepare(root)
    assert pki.issuer("new").settings == {
        "crl_distribution_points": [crl % new_id],
        "ocsp_servers": [ocsp],
        "leaf_not_after_behavior": "truncate",
    }
    assert pki.prepare(root) == (new_id, False)


def test_dry_run_refuses_the_same_names_as_the_role(mount: Mount) -> None:
    names = ("probe.example.com", "vault.test", "A.b.vault.test", "xvault.test", "*.vault.test", "web.a.x", "localhost")
    pki = VaultPki(mount.connect().request, mount.path)
    for options in (
        {"allow_subdomains": True},
        {"allow_bare_domains": True, "allow_localhost": False},
        {"allow_glob_domains": True},
        {"allow_any_name": True, "allow_wildcard_certificates": False},
    ):
        mount.write("roles/narrow", allowed_domains="vault.test,w*.x", key_type="ec", ttl="1h", **options)
        for name in names:
            probes = [{"role": "narrow", "name": name}]
            try:
                pki.issue(name, "narrow")
            except (CaError, VaultApiError):
                with pytest.raises(CaError, match="narrow does not allow the name"):
                    mount.forecast(probes=probes)
            else:
                assert mount.forecast(probes=probes) == ""
