# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test clusters that this collection did not set up: other storage, limited tokens, a failing seal."""

from __future__ import annotations

import json
from contextlib import nullcontext

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    Code,
    CustodesError,
    VaultAuthError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.download import take_snapshot
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.job import run_job
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.api_restore.upload import (
    inspect_target,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.mounts import canaries
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes import operator
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.cluster import (
    wait_for,
    wait_for_peers,
)


def connect(cluster, token=None):
    return VaultClient(
        Connection(cluster.leader().address, str(cluster.ca_file), proxies={}), token or cluster.root_token
    )


def create_token(cluster, **options):
    return cluster.client().auth.token.create(**options)["auth"]["client_token"]


def start_in_memory(lab, name, raft_for_ha=False):
    cluster = lab.cluster(name, nodes=1, awskms=False)
    cluster.destroy()
    raft = json.loads(cluster.nodes[0].config_file.read_text())["storage"]
    cluster.configure(storage={"inmem": {}}, ha_storage=raft if raft_for_ha else None)
    cluster.start()
    node = cluster.nodes[0].client()
    keys = node.sys.initialize(1, 1)
    node.sys.submit_unseal_key(keys["keys"][0])
    cluster.root_token = keys["root_token"]
    cluster.wait_active()
    return cluster


@pytest.fixture(scope="module")
def in_memory(lab):
    cluster = start_in_memory(lab, "in-memory")
    yield cluster
    cluster.destroy()


def assert_storage_is_named(*operations):
    for operation in operations:
        with pytest.raises(CustodesError, match=r"'inmem'.*operator migrate") as caught:
            operation()
        assert caught.value.cause is Code.NOT_RAFT


def test_every_raft_operation_names_the_storage(in_memory, tmp_path):
    client = connect(in_memory)
    assert_storage_is_named(
        lambda: take_snapshot(client, tmp_path, 30),
        lambda: inspect_target(client),
        lambda: wait_for_peers(client, 1, 30),
        lambda: wait_for([client], "redundant", 30),
        lambda: operator.promote(client, ["a"], 30),
        lambda: client.request("POST", "sys/storage/raft/join", json={"leader_api_addr": client.connection.url}),
    )


def test_raft_as_ha_storage_has_no_snapshots(lab, tmp_path):
    cluster = start_in_memory(lab, "ha-storage", raft_for_ha=True)
    client = connect(cluster)
    assert_storage_is_named(lambda: take_snapshot(client, tmp_path, 30), lambda: inspect_target(client))
    cluster.destroy()


def test_wrong_token_is_told_from_a_missing_policy(in_memory):
    def read(token):
        return canaries.read_secrets(lambda: nullcontext(connect(in_memory, token)), [], ["secret/a"], None)

    assert not read(create_token(in_memory, policies=["unknown"], no_default_policy=True)).readable
    with pytest.raises(VaultAuthError):
        read("s.aaaaaaaaaaaaaaaaaaaaaaaa")


def test_token_with_one_use_is_enough(cluster, tmp_path):
    assert take_snapshot(connect(cluster, create_token(cluster, num_uses=1)), tmp_path, 30).path.exists()
    vault = {"url": cluster.addresses[-1], "ca_cert": str(cluster.ca_file), "token": create_token(cluster, num_uses=1)}
    stores = [{"type": "filesystem", "path": str(tmp_path / "store")}]
    report = run_job({"vault": vault, "destinations": stores, "state_directory": str(tmp_path / "state")}, {})
    assert report.result == "success", report.problem


def test_revoked_token_of_the_transit_seal(lab, in_memory, tmp_path):
    transit, token = in_memory.client(), create_token(in_memory)
    transit.sys.enable_secrets_engine("transit")
    transit.secrets.transit.create_key("seal")
    cluster = lab.cluster("transit-revoked", nodes=1, awskms=False)
    cluster.destroy()
    seal = {"address": in_memory.addresses[0], "tls_ca_cert": str(in_memory.ca_file), "token": token}
    cluster.configure(seal={"transit": {**seal, "key_name": "seal", "mount_path": "transit/"}})
    cluster.auto_unseal = True
    cluster.start()
    cluster.initialize(wait_voters=False)
    transit.auth.token.revoke(token)
    with pytest.raises(CustodesError, match="transit seal") as caught:
        take_snapshot(connect(cluster), tmp_path, 30)
    assert caught.value.cause is Code.SEAL_FAILED
    assert not list(tmp_path.iterdir())
    cluster.destroy()
