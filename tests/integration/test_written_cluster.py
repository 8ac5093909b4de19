# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Real servers start on data directories that were written from a snapshot, and work like any other cluster."""

import os
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.archive import verify_file
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.database import (
    Member,
    Written,
    is_empty,
    read_written,
    write_database,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.rewrite import open_snapshot

pytestmark = pytest.mark.both_products

# The long names give the tree several levels of branches, which the server merges again during the deletions.
SECRETS = {f"{number:03}{'n' * 900}": {"value": os.urandom(number * 20).hex()} for number in range(150)}
SECRETS["large"] = {"value": os.urandom(300_000).hex()}


def take_snapshot(cluster, path):
    response = cluster.leader().request("GET", "sys/storage/raft/snapshot", token=cluster.root_token)
    response.raise_for_status()
    path.write_bytes(response.content)
    return verify_file(path)


def inspect(node, read):
    with (node.data / "vault.db").open("rb") as file:
        return read(file.fileno())


def read_secrets(cluster):
    client = cluster.client()
    return {name: client.read(f"kv/{name}")["data"] for name in client.list("kv")["data"]["keys"]}


@pytest.fixture(scope="module")
def source(lab, tmp_path_factory):
    """The snapshot and the root token of a cluster with another node. It stays up, and must not disturb the new one."""
    cluster = lab.cluster("written-source", nodes=1)
    was_empty = inspect(cluster.nodes[0], is_empty)
    cluster.initialize()
    client = cluster.client()
    client.sys.enable_secrets_engine("kv", path="kv")
    for name, data in SECRETS.items():
        client.write_data(f"kv/{name}", data=data)
    path = tmp_path_factory.mktemp("written") / "source.snap"
    yield SimpleNamespace(
        cluster=cluster, was_empty=was_empty, path=path, info=take_snapshot(cluster, path), token=cluster.root_token
    )
    cluster.destroy()


def test_a_database_of_a_server_is_empty_until_its_initialization(source):
    [node] = source.cluster.nodes
    assert source.was_empty
    assert not inspect(node, is_empty)
    assert inspect(node, read_written) is None


@pytest.mark.parametrize("count", [1, 3], ids=["first node written", "all nodes written"])
def test_the_cluster_takes_changes_outlives_its_leader_and_is_backed_up(lab, source, tmp_path, count):
    cluster = lab.cluster(f"written-{count}")
    cluster.destroy()
    cluster.root_token = source.token
    written = cluster.nodes[:count]
    members = [Member(node.name, f"127.0.0.1:{node.cluster_port}") for node in written]
    for node in written:
        node.data.mkdir(mode=0o700)
        with os.fdopen(os.open(node.data / "vault.db", os.O_WRONLY | os.O_CREAT, 0o600), "wb") as file:
            write_database(source.path, source.info.sha256, members, file)
        assert inspect(node, read_written) == Written(source.info.sha256, is_unused=True)
    try:
        cluster.start()
        leaders = {node.request("GET", "sys/leader").json().get("leader_address") for node in written}
        assert leaders.isdisjoint(source.cluster.addresses)
        cluster.wait_ready_all()
        cluster.wait_voters()
        assert read_secrets(cluster) == SECRETS
        assert inspect(cluster.leader(), read_written) == Written(source.info.sha256, is_unused=False)

        client = cluster.client()
        expected = {name: SECRETS[name] for name in list(SECRETS)[::40]}
        for name in SECRETS.keys() - expected.keys():
            client.delete(f"kv/{name}")
        client.sys.rotate_encryption_key()
        expected["new"] = {"value": "written after the recovery"}
        client.write_data("kv/new", data=expected["new"])

        cluster.leader().kill()
        cluster.wait_active()
        assert read_secrets(cluster) == expected
        backup = take_snapshot(cluster, tmp_path / "next.snap")
        assert backup.index > source.info.index
        with open_snapshot(tmp_path / "next.snap") as snapshot:
            names = [key.rpartition(b"/")[2].decode() for key, _value, _size in snapshot.iter_entries()]
        assert set(names) & {*SECRETS, "new"} == set(expected)
    finally:
        cluster.destroy()
