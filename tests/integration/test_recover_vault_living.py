# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a recovery never overwrites the newer data of a live cluster or duplicates the cluster."""

from __future__ import annotations

import json
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.steps import Step
from lab import Lab
from lab.playbook import Origin, make_origin
from lab.processes import wait_for
from lab.recovery import Recovery
from lab.vault import VaultCluster, VaultNode

NEWER_SECRET = {"value": "written after the snapshot"}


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


@pytest.fixture
def recovery(lab, origin, target, tmp_path, monkeypatch):
    """Return the recovery of the target, run by an operator who is logged in to the live cluster."""
    monkeypatch.setenv("VAULT_TOKEN", origin.root_token)
    shared = replace(origin, inventory=shared_inventory(lab, origin, target))
    return Recovery.of(shared, tmp_path, nodes=target.addresses)


@pytest.mark.parametrize(
    ("method", "step"),
    [("write", Step.WRITE), ("api", Step.INITIALIZE)],
    ids=["written", "api"],
)
def test_node_that_joins_the_live_cluster_after_the_preflight_is_not_restored(origin, target, recovery, method, step):
    (node,) = target.nodes
    storage = json.loads(node.config_file.read_text())["storage"]
    storage["raft"]["retry_join"] = [
        {"leader_api_addr": address, "leader_ca_cert_file": str(target.ca_file)} for address in origin.cluster.addresses
    ]
    target.configure(storage=storage)
    origin.cluster.stop()
    target.start()
    assert node.health() == 501

    def heal_the_network():
        origin.cluster.start()
        origin.cluster.wait_ready_all()
        wait_for("the node has joined the live cluster", lambda: node.health() == 429)

    failed = recovery.run(method=method, after={Step.CHECK_RISKS: heal_the_network})
    assert (failed.failed_step, failed.record["restore"]) == (step, None), failed.output
    assert not list(node.data.glob("*/vault.db"))
    wait_for("the node serves the live cluster again", lambda: node.health() == 429 and node.forwards())
    assert all(has_newer_secret(origin, member) for member in (*origin.cluster.nodes, node))
    assert not (failed.directory / "init.json").exists()
    assert not Path(recovery.variables["target"]["vault_recovery_lock_path"]).exists()
    # Two such voters would cost the live cluster its quorum when they end.
    origin.cluster.client().sys.remove_raft_node(node.name)


def test_snapshot_is_not_restored_while_its_origin_is_live(origin, target, recovery):
    target.start()
    refused = recovery.run()
    assert refused.failed_step is Step.PLAN, refused.output
    # The check runs on the node's own host, because reachability matters from there.
    assert all(f"{address} (queried from target)" in refused.output for address in origin.cluster.addresses)
    assert "queried from the controller" not in refused.output
    assert target.nodes[0].health() == 501

    # If there is no inventory, the controller queries the source cluster's nodes. Check mode does the same.
    refused = recovery.run(check=True, hosts=[], production=[])
    assert (refused.rc, "-e vault_recovery_origin_isolated=true" in refused.output) == (2, True), refused.output
    assert "(queried from the controller)" in refused.flat_output
    assert all(has_newer_secret(origin, member) for member in origin.cluster.nodes)


def test_origin_is_found_without_the_node_that_took_the_snapshot(lab, target, tmp_path):
    source = make_origin(lab, "majority", database=False, wait_voters=True)
    try:
        manifest = json.loads(Path(f"{source.snapshot}.json").read_text())
        (lost,) = (node for node in source.cluster.nodes if node.address == manifest["node"])
        lost.stop()
        target.start()
        new_site = replace(source, inventory=lab.inventory(target))
        refused = Recovery.of(new_site, tmp_path, nodes=target.addresses).run()
        assert refused.failed_step is Step.PLAN, refused.output
        found = [address for address in source.cluster.addresses if f"{address} (queried from" in refused.flat_output]
        assert found == [address for address in source.cluster.addresses if address != lost.address], refused.output
        assert target.nodes[0].health() == 501
    finally:
        source.cluster.destroy()


@pytest.mark.vault
def test_origin_that_returns_during_the_prompt_stops_the_restore(origin, target, recovery):
    class Operator(dict):
        def get(self, question):
            if question == "risks":
                return None
            origin.cluster.start()
            origin.cluster.wait_ready_all()
            return " ".join(origin.keys)

    target.start()
    origin.cluster.stop()
    recovery.typed = Operator()
    # Without a login, the recovery needs the key shares.
    failed = recovery.run(key_shares=[], auth={}, generate_root_enabled=True)
    assert failed.failed_step is Step.QUERY_ORIGIN, failed.output
    assert target.nodes[0].health() == 501
