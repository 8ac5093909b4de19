# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The quorum recovery repairs the member list of nodes that return with their data, but in another place."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path

import pytest
from lab import Lab
from lab.playbook import Origin, make_origin
from lab.processes import free_port, wait_for
from lab.quorum import QuorumRecovery
from lab.recovery_settings import change_settings
from lab.vault import VaultNode


@pytest.fixture(scope="module", params=["shamir", "auto"])
def origin(lab: Lab, request) -> Iterator[Origin]:
    made = make_origin(lab, f"moved-{request.param}", awskms=request.param == "auto", wait_voters=True, database=False)
    yield made
    made.cluster.stop()


def configure(node: VaultNode, *, listens: int = 0, advertises: int = 0, node_id: str = "") -> None:
    config = json.loads(node.config_file.read_text())
    if listens:
        config["listener"]["tcp"]["cluster_address"] = f"127.0.0.1:{listens}"
    if advertises:
        config["cluster_addr"] = f"https://127.0.0.1:{advertises}"
    if node_id:
        config["storage"]["raft"]["node_id"] = node_id
    node.config_file.write_text(json.dumps(config))


def move(node: VaultNode) -> None:
    node.cluster_port = free_port()
    configure(node, listens=node.cluster_port, advertises=node.cluster_port)


def start_unsealed(origin: Origin) -> None:
    cluster = origin.cluster
    cluster.start()
    if not cluster.auto_unseal:
        cluster.unseal_all()
    wait_for("every node is unsealed", lambda: all(node.health() != 503 for node in cluster.nodes))


def make_recovery(origin: Origin, directory: Path) -> QuorumRecovery:
    """The inventory does not know the IDs, and no host has the name of one."""
    options = {"key_shares": list(origin.keys), "auth": {"token": origin.root_token}, "canaries": [origin.seed.canary]}
    recovery = QuorumRecovery.of_cluster(origin.cluster, origin.inventory, directory / "quorum", **options)
    hosts = [host._replace(node_id="") for host in recovery.settings.hosts]
    recovery.settings = change_settings(recovery.settings, hosts=hosts)
    return recovery


def assert_members_are_the_nodes(origin: Origin) -> None:
    expected = set()
    for node in origin.cluster.nodes:
        node_id = json.loads(node.config_file.read_text())["storage"]["raft"]["node_id"]
        expected.add((node_id, f"127.0.0.1:{node.cluster_port}", True))
    servers = origin.cluster.client().read("sys/storage/raft/configuration")["data"]["config"]["servers"]
    assert {(one["node_id"], one["address"], one["voter"]) for one in servers} == expected


def test_a_healthy_cluster_is_not_repaired_even_if_its_files_were_edited(origin, tmp_path):
    nodes = origin.cluster.nodes
    for node in nodes:
        configure(node, advertises=free_port())
    result = make_recovery(origin, tmp_path).run()
    for node in nodes:
        configure(node, advertises=node.cluster_port)
    assert (result.rc, result.action, result.commands) == (0, "nothing", ()), result.output


def test_a_partition_is_not_repaired(origin, tmp_path):
    cluster = origin.cluster
    cluster.stop()
    # This simulates the partition: each node advertises its stored address, and receives nothing there.
    for node in cluster.nodes:
        configure(node, listens=free_port())
    start_unsealed(origin)
    result = make_recovery(origin, tmp_path).run()
    cluster.stop()
    for node in cluster.nodes:
        configure(node, listens=node.cluster_port)
    start_unsealed(origin)
    cluster.wait_ready_all()
    assert (result.rc, result.commands) == (2, ()), result.output
    assert "the quorum is not lost" in result.flat_output
    assert list(cluster.directory.glob("*/data/custodes-backup-*")) == []


@pytest.mark.parametrize("change", ["address", "id", "both"])
def test_nodes_that_return_in_another_place_elect_a_leader(origin, tmp_path, change):
    cluster = origin.cluster
    cluster.client().secrets.kv.v1.create_or_update_secret("dr/last", {"before": change}, mount_point="kv1")
    cluster.stop()
    for number, node in enumerate(cluster.nodes):
        if change != "id":
            move(node)
        if change != "address":
            configure(node, node_id=f"{change}-{number}")
    # With a Shamir seal, the operator may or may not have unsealed the nodes.
    if change == "id":
        cluster.start()
    else:
        start_unsealed(origin)
    recovery = make_recovery(origin, tmp_path)
    planned = recovery.run(check=True)
    assert (planned.rc, planned.commands) == (0, ()), planned.output

    result = recovery.run()
    assert (result.rc, result.record["redundant"]) == (0, True), result.output
    assert_members_are_the_nodes(origin)
    cluster.client().secrets.kv.v1.create_or_update_secret("dr/next", {"after": change}, mount_point="kv1")
    for node in cluster.nodes:
        assert cluster.client(node).read("kv1/dr/last")["data"] == {"before": change}
    assert recovery.run().action == "nothing"
