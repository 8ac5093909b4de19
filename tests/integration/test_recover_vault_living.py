# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that playbooks/recover-vault.yml never overwrites the newer data of a live cluster or duplicates the cluster."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from lab import Lab
from lab.playbook import FORKED_MODULES, Origin, Playbook, make_origin
from lab.processes import wait_for
from lab.vault import VaultCluster, VaultNode

NEWER_SECRET = {"value": "written after the snapshot"}
PLAN_TASK = "Show the recovery plan"


@pytest.fixture(scope="module")
def origin(lab: Lab) -> Iterator[Origin]:
    """A cluster of two nodes with a secret that is newer than its snapshot."""
    origin = make_origin(lab, "living", nodes=2, database=False, wait_voters=True)
    origin.cluster.client().secrets.kv.v2.create_or_update_secret("dr/newer", secret=NEWER_SECRET)
    yield origin
    origin.cluster.stop()


@pytest.fixture
def target(lab: Lab, tmp_path: Path) -> Iterator[VaultCluster]:
    """One empty node, which is not started yet."""
    cluster = lab.cluster(tmp_path.name, nodes=1, start=False)
    yield cluster
    cluster.destroy()


def has_newer_secret(origin: Origin, node: VaultNode) -> bool:
    response = node.request("GET", "secret/data/dr/newer", token=origin.root_token)
    return bool(response.ok and response.json()["data"]["data"] == NEWER_SECRET)


def shared_inventory(lab: Lab, origin: Origin, target: VaultCluster) -> Path:
    """Return an inventory with the target's node and the nodes of the live cluster."""
    file, groups = lab.inventory(target), json.loads(origin.inventory.read_text())
    groups["vault"]["hosts"]["target"] = json.loads(file.read_text())["vault"]["hosts"]["vault-1"]
    file.write_text(json.dumps(groups))
    return file


def recovery(origin: Origin, node: VaultNode, directory: Path, **variables: Any) -> Playbook:
    """Return the recovery of one node, run by an operator who is logged in to the live cluster."""
    playbook = origin.playbook(
        directory,
        login=origin.seed.recovery,
        vault_recovery_nodes=[node.address],
        vault_recovery_redundancy_timeout=0,
        **variables,
    )
    playbook.env = {**FORKED_MODULES, "VAULT_TOKEN": origin.root_token}
    return playbook


def test_node_that_joins_the_live_cluster_after_the_preflight_is_not_restored(
    lab: Lab, origin: Origin, target: VaultCluster, tmp_path: Path
) -> None:
    (node,) = target.nodes
    storage = json.loads(node.config_file.read_text())["storage"]
    storage["raft"]["retry_join"] = [
        {"leader_api_addr": address, "leader_ca_cert_file": str(target.ca_file)} for address in origin.cluster.addresses
    ]
    target.configure(storage=storage)
    origin.cluster.stop()
    target.start()
    assert node.health() == 501

    playbook = recovery(origin, node, tmp_path)
    playbook.inventory = shared_inventory(lab, origin, target)
    run = playbook.start()
    run.wait_for_task(PLAN_TASK)
    run.pause()
    # The network works again while the operator looks for key shares.
    origin.cluster.start()
    origin.cluster.wait_ready_all()
    wait_for("the node has joined the live cluster", lambda: node.health() == 429)
    run.resume()
    failed = run.finish()

    assert failed.rc == 2, failed.output
    assert f"Cannot initialize {node.address}: the node was empty during the preflight" in failed.flat_output
    assert "Nothing was restored, and no data was changed" in failed.flat_output
    assert failed.record["status"] == "failed"
    assert all(has_newer_secret(origin, member) for member in (*origin.cluster.nodes, node))
    assert not (failed.directory / "init.json").exists()


def test_snapshot_is_not_restored_while_its_origin_is_live(
    lab: Lab, origin: Origin, target: VaultCluster, tmp_path: Path
) -> None:
    (node,) = target.nodes
    target.start()
    playbook = recovery(origin, node, tmp_path, vault_recovery_ca_cert=str(target.ca_file))
    playbook.inventory = shared_inventory(lab, origin, target)
    refused = playbook.run()
    assert refused.rc == 2, refused.output
    assert "The source cluster, which the snapshot was taken from, is still running" in refused.flat_output
    # The check runs on the node's own host, because reachability matters from there.
    assert all(f"{address} (queried from target)" in refused.flat_output for address in origin.cluster.addresses)
    assert "queried from the controller" not in refused.flat_output
    assert node.health() == 501

    # If there is no inventory, the controller queries the source cluster's nodes. Check mode does the same.
    playbook.inventory = None
    refused = playbook.run("--check")
    assert refused.rc == 2, refused.output
    assert "(queried from the controller)" in refused.flat_output
    assert all(has_newer_secret(origin, member) for member in origin.cluster.nodes)


def test_origin_that_returns_after_the_preflight_stops_the_restore(
    origin: Origin, target: VaultCluster, tmp_path: Path
) -> None:
    target.start()
    origin.cluster.stop()
    run = recovery(origin, target.nodes[0], tmp_path).start()
    run.wait_for_task(PLAN_TASK)
    run.pause()
    origin.cluster.start()
    origin.cluster.wait_ready_all()
    run.resume()
    failed = run.finish()
    assert failed.rc == 2, failed.output
    assert "which the snapshot was taken from, responds again at" in failed.record["problem"]
    assert failed.record["restore"] is None
