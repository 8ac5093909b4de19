# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the policy and the AppRole of a snapshot agent."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login import approle
from unit.vault_api.fake import URL, Answer, FakeVault, RecordedRequest
from unit.vault_api.granting import Granter

ROLE = "auth/approle/role/vault-snapshot"


class Server:
    """Simulate a Vault that stores policies, roles and auth mounts."""

    def __init__(self, vault: FakeVault) -> None:
        self.storage: dict[str, Any] = {"sys/auth": {"token/": {"type": "token"}}}
        for path in ("sys/auth", "sys/policies/acl/vault-snapshot", ROLE, f"{ROLE}/role-id"):
            vault.on("GET", path, call=self.read)
        for method, path in (("PUT", "sys/policies/acl/vault-snapshot"), ("POST", ROLE), ("POST", "sys/auth/approle")):
            vault.on(method, path, call=self.write)
        vault.on("POST", f"{ROLE}/secret-id", {"data": {"secret_id": "the-secret-id"}})

    def read(self, request: RecordedRequest) -> Answer:
        if request.path not in self.storage:
            return Answer(404, {"errors": []})
        return Answer(200, {"data": self.storage[request.path]})

    def write(self, request: RecordedRequest) -> Answer:
        if request.path == "sys/auth/approle":
            self.storage["sys/auth"]["approle/"] = request.json
        else:
            self.storage.setdefault(request.path, {}).update(request.json)
        if request.path == ROLE:
            self.storage[f"{ROLE}/role-id"] = {"role_id": "the-role-id"}
        return Answer(204)


@pytest.fixture
def server(vault: FakeVault) -> Server:
    return Server(vault)


@pytest.fixture
def access(server: Server) -> Granter:
    return Granter({"url": URL}, token="s.root", role="vault-snapshot")


def test_creates_policy_and_role(access: Granter, server: Server) -> None:
    results = access.check_and_apply_twice()
    assert [result["role_id"] for result in results] == [None, "the-role-id", "the-role-id", "the-role-id"]
    assert server.storage[ROLE]["token_policies"] == ["vault-snapshot"]
    assert server.storage[ROLE]["token_no_default_policy"] is True
    assert "sys/storage/raft/snapshot" in server.storage["sys/policies/acl/vault-snapshot"]["policy"]


@pytest.mark.parametrize(
    ("path", "drift"),
    [
        ("sys/policies/acl/vault-snapshot", {"policy": 'path "*" { capabilities = ["sudo"] }'}),
        (ROLE, {"token_policies": ["vault-snapshot", "root"]}),
        (ROLE, {"token_no_default_policy": False}),
        (ROLE, {"secret_id_bound_cidrs": None, "token_bound_cidrs": ["0.0.0.0/0"]}),
    ],
)
def test_corrects_drift(access: Granter, server: Server, path: str, drift: dict[str, Any]) -> None:
    access()
    original = dict(server.storage[path])
    server.storage[path].update(drift)
    access.check_and_apply_twice()
    assert server.storage[path] == original


def test_ignores_defaults_and_order_in_the_vault_response(access: Granter, server: Server) -> None:
    access(bound_cidrs=["192.0.2.1/32", "192.0.2.2/32"])
    server.storage[ROLE].update(bind_secret_id=True, token_bound_cidrs=["192.0.2.2/32", "192.0.2.1/32"])
    assert not access(bound_cidrs=["192.0.2.1/32", "192.0.2.2/32"])["changed"]


def test_hosts_can_enable_the_mount_simultaneously(access: Granter, server: Server, vault: FakeVault) -> None:
    def enabled_by_another_host(request: RecordedRequest) -> Answer:
        server.write(request)
        return Answer(400, {"errors": ["path is already in use at approle/"]})

    vault.clear("POST", "sys/auth/approle").on("POST", "sys/auth/approle", call=enabled_by_another_host)
    assert access()["role_id"] == "the-role-id"
    del server.storage["sys/auth"]["approle/"]
    vault.clear("POST", "sys/auth/approle").on("POST", "sys/auth/approle", {"errors": ["no handler"]}, 400)
    assert "no handler" in access.fails()["msg"]


def test_writes_only_the_policy_without_a_role(access: Granter, server: Server) -> None:
    access.options.pop("role")
    access.check_and_apply_twice()
    assert ROLE not in server.storage
    assert "approle/" not in server.storage["sys/auth"]


def test_returns_a_new_secret_id_only_on_request(access: Granter, vault: FakeVault) -> None:
    assert access(new_secret_id=True, check=True)["secret_id"] is None
    assert not [request for request in vault.seen if request.path.endswith("secret-id")]
    assert access(new_secret_id=True)["secret_id"] == "the-secret-id"
    assert access()["secret_id"] is None


def test_policy_grants_no_write_access_to_data() -> None:
    rules = approle.snapshot_policy("auth/approle/role/recovery").splitlines()
    writable = [rule.split('"')[1] for rule in rules if any(name in rule for name in ("create", "update", "delete"))]
    assert [path.rpartition("/")[2] for path in writable] == ["revoke-self", "*", "lookup", "lookup"]
    assert writable[1] == "sys/audit-hash/*"


@pytest.mark.parametrize(
    ("method", "path", "data"),
    [
        ("GET", ROLE, {"token_policies": [1]}),
        ("GET", ROLE, {"token_policies": 1}),
        ("GET", f"{ROLE}/role-id", {"other": 1}),
        ("GET", f"{ROLE}/role-id", {"role_id": []}),
        ("POST", f"{ROLE}/secret-id", None),
        ("POST", f"{ROLE}/secret-id/lookup", {"metadata": "text"}),
        ("POST", f"{ROLE}/secret-id/lookup", {"secret_id_ttl": 0, "expiration_time": "9999-12-31T23:59:59-23:00"}),
    ],
)
def test_rejects_an_invalid_response(access: Granter, vault: FakeVault, method: str, path: str, data: Any) -> None:
    vault.on("POST", f"{ROLE}/secret-id/lookup", {"data": None})
    vault.clear(method, path).on(method, path, {"data": data})
    assert "invalid response" in access.fails(new_secret_id=True, current_secret_id="s3cr3t")["msg"]
