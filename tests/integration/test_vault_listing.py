# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""List on a real server. On OpenBao, the token's policy has a pagination limit."""

from __future__ import annotations

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import VaultPermissionError
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.vault_pki import VaultPki
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.secrets_objects import Cluster
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import Connection, VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.listing import list_entries, list_keys
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.survey import Survey
from lab.processes import wait_for

pytestmark = pytest.mark.quick

NAMES = ["a", "a-b", "a/", "b c+&", "\u00e4"]
SECRET_IDS = "auth/listing/role/app/secret-id"


@pytest.fixture(scope="module")
def root(lab):
    cluster = lab.cluster("listing", nodes=1, awskms=False)
    cluster.initialize()
    client = VaultClient(Connection(cluster.leader().address, ca_cert=str(lab.authority.ca_file)), cluster.root_token)
    yield client
    cluster.stop()


@pytest.fixture(scope="module")
def expected(root):
    for path, kind in (
        ("mounts/kv", "kv-v2"),
        ("mounts/kv1", "kv"),
        ("mounts/pki", "pki"),
        ("auth/listing", "approle"),
    ):
        root.request("POST", f"sys/{path}", json={"type": kind})
    wait_for("the KV engine", lambda: root.status("kv/config")[0] == 200)
    root.request("POST", "auth/listing/role/app", json={"token_ttl": 60})
    accessors = []
    for number, name in enumerate(NAMES):
        for prefix in ("kv/data", "kv1"):
            root.request("POST", f"{prefix}/{name.replace('/', '/x')}", json={"data": {"a": "b"}})
        root.request("POST", f"pki/roles/{number}", json={"ttl": "1h"})
        accessors.append(root.request("POST", SECRET_IDS)["data"]["secret_id_accessor"])
    return {"kv/metadata": NAMES, "kv1": NAMES, SECRET_IDS: sorted(accessors), "pki/roles": list("01234"), "kv1/no": []}


def log_in(root, rules):
    is_openbao = "enterprise" not in root.status("sys/health")[1]
    rules = rules if is_openbao else "allowed_parameters = { other = [] }"
    root.request(
        "PUT", "sys/policies/acl/lister", json={"policy": f'path "*" {{\ncapabilities = ["list"]\n{rules}\n}}'}
    )
    token = root.request("POST", "auth/token/create", json={"policies": ["lister"]})["auth"]["client_token"]
    return VaultClient(root.connection, token)


@pytest.mark.parametrize(
    "rules",
    ["", "pagination_limit = 1", "pagination_limit = 2", 'pagination_limit = 2\nrequired_parameters = ["limit"]'],
)
def test_every_caller_gets_the_whole_list(root, expected, rules):
    client = log_in(root, rules)
    for read in (lambda path: list_keys(client, path), Survey(client, 600).keys, Cluster(client).list_keys):
        assert {path: sorted(read(path)) for path in expected} == expected
    assert VaultPki(client.request)._list("roles") == expected["pki/roles"]


@pytest.mark.parametrize(("denied", "count"), [(False, 1), (True, 3)])
def test_a_path_that_ignores_after_does_not_loop(root, expected, denied, count):
    queries = []

    def read(path, query):
        queries.append(query)
        assert len(queries) <= count
        # Vault has no pagination limit, so only a simulated denial makes the client ask for pages.
        if denied and len(queries) == 1:
            raise VaultPermissionError("permission denied")
        return root.request("GET", path, params=query)["data"]

    assert list(list_entries(read, "kv1")) == expected["kv1"]
    assert len(queries) == count


def test_a_missing_permission_is_an_error(root, expected):
    token = root.request("POST", "auth/token/create", json={"policies": ["default"]})["auth"]["client_token"]
    with pytest.raises(VaultPermissionError):
        list_keys(VaultClient(root.connection, token), next(iter(expected)))
