# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test root CA rotation in a real Vault. Repeating a step must change nothing."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest
import requests
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CaError
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.authority import NewRoot
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.vault_pki import VaultPki
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from integration.run_ansible import Ansible, check_and_apply_twice, task
from lab import Lab
from lab.vault import VaultCluster

pytestmark = pytest.mark.quick


@pytest.fixture
def server(lab: Lab, tmp_path: Path) -> Iterator[VaultCluster]:
    cluster = lab.cluster(f"pki-{tmp_path.name}", nodes=1, awskms=False)
    cluster.initialize()
    yield cluster
    cluster.stop()


def test_a_root_is_rotated(server: VaultCluster) -> None:
    client = server.client()
    client.sys.enable_secrets_engine("pki", config={"max_lease_ttl": "1000h"})
    vault_client = VaultClient(Connection(server.addresses[0], ca_cert=str(server.ca_file)))
    vault_client.token = server.root_token
    pki = VaultPki(vault_client.request)
    assert pki.issuers() == []
    old, created = pki.prepare(NewRoot("old", "Root 1", "1000h", "ec"))
    assert created
    pki.activate("old")
    new, created = pki.prepare(NewRoot("new", "Root 2", "1000h", "ec"))
    assert created
    assert pki.prepare(NewRoot("new", "Root 2", "1000h", "ec")) == (new, False)
    assert pki.default_issuer_id() == old
    with pytest.raises(CaError, match="still the default"):
        pki.retire("old")
    assert [pki.activate("new"), pki.activate("new")] == [True, False]
    assert pki.default_issuer_id() == new
    client.write_data("pki/roles/web", data={"allow_any_name": True, "issuer_ref": "old", "max_ttl": "48h"})
    client.write_data("pki/roles/mail", data={"allow_any_name": True})
    with pytest.raises(
        CaError,
        match=r"was not revoked because these roles in pki still use it: web\. .* for example: "
        r"vault patch pki/roles/web issuer_ref=default",
    ):
        pki.retire("old")
    headers = {"X-Vault-Token": server.root_token, "Content-Type": "application/merge-patch+json"}
    url, body = f"{server.addresses[0]}/v1/pki/roles/web", b'{"issuer_ref": "default"}'
    requests.patch(url, body, headers=headers, verify=str(server.ca_file), timeout=30).raise_for_status()
    assert client.read("pki/roles/web")["data"]["max_ttl"] == 48 * 3600
    assert [pki.retire("old"), pki.retire("old")] == [True, False]
    assert pki.issuer("old").revoked
    assert not pki.issuer("new").revoked


def test_ca_modules_work_end_to_end(server: VaultCluster, ansible: Ansible) -> None:
    client = server.client()
    client.sys.enable_secrets_engine("pki", config={"max_lease_ttl": "87600h"})
    client.sys.enable_secrets_engine("pki", path="default")
    client.write_data("pki/roles/servers", data={"allow_any_name": True})
    provider = {"provider": "vault_pki"}
    results = ansible.run(
        [
            *check_and_apply_twice("ca_issuer", **provider, name="old", key_type="ec", state="prepared"),
            # Only this root has the default RSA key, which takes seconds to generate.
            *check_and_apply_twice("ca_issuer", **provider, name="new", common_name="Root 2", state="prepared"),
            *check_and_apply_twice("ca_issuer", **provider, name="new", state="active"),
            task("ca_issuer", **provider, name="old", state="retired"),
            *check_and_apply_twice("ca_issuer", **provider, name="old", state="retired", confirm=True),
            task("ca_issuer", **provider, name="new", state="retired", confirm=True),
            task("ca_issuer", **provider, name="none", state="active"),
            task("ca_issuer", **provider, state="prepared"),
            task("ca_issuer_info", **provider),
            task("ca_issue_probe", **provider, role="servers", name="drill.example.com", ttl="5m"),
            task("ca_issue_probe", **provider, role="none", name="drill.example.com"),
            task("ca_issuer_info", **provider, pki_mount="elsewhere"),
            task("ca_issuer", **provider, name="short", state="prepared", key_type="ec", pki_mount="default"),
        ],
        url=server.addresses[0],
        ca_cert=str(server.ca_file),
        token=server.root_token,
    )
    for first in (0, 4, 8, 13):
        assert [result["changed"] for result in results[first : first + 4]] == [True, True, False, False]
    assert results[0]["issuer"] is None
    states = [results[number]["issuer"]["state"] for number in (1, 5, 9, 14)]
    assert states == ["active", "standby", "active", "retired"]
    assert "Set confirm: true" in results[12]["msg"]
    assert "still the default" in results[17]["msg"]
    assert results[18]["error_type"].startswith("Vault")
    assert "The name option is missing" in results[19]["msg"]
    issuers = results[20]["issuers"]
    assert sorted((row["name"], row["state"], row["subject"]) for row in issuers) == [
        ("new", "active", "CN=Root 2"),
        ("old", "retired", "CN=old"),
    ]
    (new,) = [row for row in issuers if row["name"] == "new"]
    assert results[21]["issuer_fingerprints"] == [new["fingerprint_sha256"]]
    assert results[21]["issuer"] == "CN=Root 2"
    assert [result["error_type"] for result in results[22:24]] == ["VaultApiError", "CaError"]
    assert "secrets enable" in results[23]["msg"]
    # The maximum TTL of a mount is 32 days by default.
    assert "valid for 32 days, not for 87600h" in results[24]["msg"]
