# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run rotate_root_ca.yml on a real Vault with new roots that share a key or a name with the old root."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from cryptography import x509
from integration.test_ca_rotation import HOSTS, RECOVER, ROTATE, VaultSite, assert_refused, assert_succeeded
from lab import Lab
from lab.endpoint import connect, keep_connecting


@pytest.fixture
def site(tmp_path: Path) -> Iterator[VaultSite]:
    with Lab() as lab:
        new_site = VaultSite(lab, tmp_path)
        yield new_site
        for server in new_site.servers.values():
            server.stop()


def write(site: VaultSite, path: str, **body: Any) -> Any:
    return site.vault.request("POST", f"pki/{path}", json=body)["data"]


def renew(site: VaultSite, name: str, ttl: str) -> str:
    options = {"issuer_name": name, "key_ref": "root-1", "common_name": "root-1", "ttl": ttl}
    return str(write(site, "issuers/generate/root/existing", **options)["certificate"])


def read_bundles(site: VaultSite) -> list[list[x509.Certificate]]:
    return [x509.load_pem_x509_certificates(site.bundle(host).read_bytes()) for host in HOSTS]


def test_root_with_the_same_key_is_rotated_and_retired(site: VaultSite, tmp_path: Path) -> None:
    (tmp_path / "old.pem").write_text(site.pki.issuer("root-1").certificate)
    new = x509.load_pem_x509_certificate(renew(site, "root-2", "87600h").encode())
    rotate = site.playbook(ROTATE, ca_rotation_old="root-1", ca_rotation_new="root-2")
    with keep_connecting("same-key rotation", site.connections()):
        assert_succeeded(rotate.run(), site)
        assert [len(bundle) for bundle in read_bundles(site)] == [2, 2]
        assert_succeeded(rotate.run(ca_rotation_retire="root-1"), site)
        assert read_bundles(site) == [[new]] * 2
        rerun = assert_succeeded(rotate.run(ca_rotation_retire="root-1"), site)
        assert rerun.output.count("changed=0") == len(HOSTS) + 1
    assert {row["name"]: row["state"] for row in site.pki.describe_issuers()} == {
        "root-1": "retired",
        "root-2": "active",
    }
    # A client outside the inventory still has the old root, and checks the CRL.
    (tmp_path / "crl.pem").write_text(site.vault.request("GET", "pki/issuer/root-2/crl")["data"]["crl"])
    assert connect(tmp_path / "old.pem", site.servers[HOSTS[0]].port, tmp_path / "crl.pem")


@pytest.mark.parametrize("kind", ["cross-certificate", "shorter lifetime", "same issuer"])
def test_unsuitable_root_is_refused_before_any_host_changes(site: VaultSite, kind: str) -> None:
    old, message = "root-1", "before root-1. No host was changed."
    if kind == "cross-certificate":
        # The subject equals the issuer, but the old key signs another key.
        csr = write(site, "issuers/generate/intermediate/internal", common_name="root-1", key_type="ec")["csr"]
        signed = write(site, "issuer/root-1/sign-intermediate", csr=csr, common_name="root-1", ttl="500h")
        (imported,) = write(site, "issuers/import/cert", pem_bundle=signed["certificate"])["imported_issuers"]
        write(site, f"issuer/{imported}", issuer_name="root-2")
        new, message = "root-2", "root-2 is not a root, because it is not signed by its own key. No host was changed."
    elif kind == "shorter lifetime":
        renew(site, new := "root-2", "200h")
    else:
        old, new, message = site.pki.issuer("root-1").id, "root-1", "are the same certificate. No host was changed."
    before = read_bundles(site), site.server_pems()
    assert_refused(site.playbook(ROTATE, ca_rotation_old=old, ca_rotation_new=new).run(ca_rotation_ttl="100h"), message)
    assert (read_bundles(site), site.server_pems()) == before
    assert site.default_issuer_name() == "root-1"


def test_recovery_reissues_nothing_from_an_untrusted_issuer(site: VaultSite) -> None:
    """The rebuilt mount has two roots with one name, and the role uses the one that no host receives."""
    site.inventory_roots = [{"name": "root-1", "content": site.pki.issuer("root-1").certificate, "state": "present"}]
    site.vault.request("DELETE", "sys/mounts/pki")
    site.mount("rebuilt")
    write(site, "root/rotate/internal", issuer_name="attempt", common_name="rebuilt", key_type="ec", ttl="100h")
    write(site, "issuer/attempt", issuer_name="attempt", manual_chain=["self", "rebuilt"])
    write(site, "roles/servers", allow_any_name=True, key_type="ec", ttl="24h", issuer_ref="attempt")
    with keep_connecting("refused recovery", site.connections()):
        assert_refused(site.playbook(RECOVER, ca_rotation_new="rebuilt").run(), "pki/servers issued a certificate from")
