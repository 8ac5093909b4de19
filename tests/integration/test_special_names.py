# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test with a real server that a name with the special characters of a URL selects its own object."""

from __future__ import annotations

from dataclasses import replace
from urllib.parse import quote

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import VaultConfigError, VaultError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.secrets_objects import (
    KV1,
    KV2,
    Cluster,
    Collection,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import Connection, VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.login.auth import authenticate
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.mounts.secrets import check_secret
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.survey import Survey
from lab.processes import wait_for

pytestmark = pytest.mark.quick

NAMES = ["a", "a#b", "a?b", "a%", "a%2Fb", "a/b", "a%23b", "a b", "a%20b", "a+b", "a;b", "ä€", "%2e%2e"]
MOUNTS = {KV1: "kv#1", KV2: "kv%32"}


@pytest.fixture(scope="module")
def server(lab):
    """Provide one node. Each secret's value is its name, and hvac writes it without the collection's client."""
    server = lab.cluster("special-names", nodes=1, awskms=False)
    server.initialize()
    admin = server.client()
    for kind, mount in MOUNTS.items():
        admin.sys.enable_secrets_engine("kv", path=mount, options={"version": kind[-1]})
    wait_for("KV version 2", lambda: isinstance(admin.adapter.get("/v1/kv%2532/config", raise_exception=False), dict))
    for name in NAMES:
        admin.secrets.kv.v1.create_or_update_secret(name, {"name": name}, method="POST", mount_point=MOUNTS[KV1])
        admin.secrets.kv.v2.create_or_update_secret(name, {"name": name}, mount_point=MOUNTS[KV2])
    yield server
    server.stop()


@pytest.fixture
def client(server):
    return VaultClient(Connection(server.addresses[0], ca_cert=str(server.ca_file)), server.root_token)


@pytest.mark.parametrize("mount", MOUNTS.values())
def test_canary_is_read_as_itself(client, mount):
    assert [check_secret(client, f"{mount}/{name}", True).values for name in NAMES] == [{"name": n} for n in NAMES]
    for name in ("a#nope", "a?nope", "a?version=1", "%61", "a;nope", "a "):
        assert not check_secret(client, f"{mount}/{name}").readable, name
    with pytest.raises(VaultConfigError):
        check_secret(client, f"{mount}/b/../a")


@pytest.mark.parametrize("fast", [True, False])
def test_listed_secret_is_read_as_itself(client, fast):
    connection = client.connection if fast else replace(client.connection, tls_server_name="localhost")
    cluster = Cluster(VaultClient(connection, client.token))
    for kind, mount in MOUNTS.items():
        listed = cluster.list_names(Collection(kind, f"{mount}/"), "")
        assert sorted(listed) == sorted(name.replace("/b", "/") for name in NAMES)
    for name in NAMES:
        assert cluster.read(f"{MOUNTS[KV1]}/{name}") == Survey(client).read(f"{MOUNTS[KV1]}/{name}") == {"name": name}
        path = f"{MOUNTS[KV2]}/data/{name}"
        version = cluster.write(path, {"data": {"name": name}})["version"]
        assert version > 1
        assert cluster.read(path, "?version=1")["metadata"]["version"] == 1
        assert cluster.read(path)["metadata"]["version"] == version


def test_login_uses_the_given_mount_and_user(server, client):
    admin, users, roles = server.client(), "users#%41", "roles#%41"
    admin.sys.enable_auth_method("userpass", path=users)
    admin.adapter.post(f"/v1/auth/{quote(users)}/users/ann", json={"password": "example"})
    admin.sys.enable_auth_method("approle", path=roles)
    role = f"/v1/auth/{quote(roles)}/role/app"
    admin.adapter.post(role, json={"role_id": "app", "bind_secret_id": False, "token_bound_cidrs": ["127.0.0.0/8"]})
    userpass = {"auth_method": "userpass", "mount_point": users, "username": "ann", "password": "example"}
    for options in (userpass, {"auth_method": "approle", "mount_point": roles, "role_id": "app"}):
        user = VaultClient(client.connection)
        authenticate(user, options, {})
        path = user.request("GET", "auth/token/lookup-self")["data"]["path"]
        assert path.startswith(f"auth/{options['mount_point']}/login")
    with pytest.raises(VaultError):
        authenticate(VaultClient(client.connection), {**userpass, "username": "ann#nope"}, {})
