# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that playbooks/recover-vault.yml never overwrites the newer data of a live cluster or duplicates the cluster."""

from __future__ import annotations

import json
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from lab import Lab
from lab.playbook import FORKED_MODULES, Origin, Playbook, make_origin
from lab.processes import wait_for
from lab.vault import VaultNode

pytestmark = pytest.mark.both_products

NEWER_SECRET = {"value": "written after the snapshot"}
PLAN_TASK = "Show the recovery plan"


@pytest.fixture(scope="module")
def origin(lab: Lab) -> Iterator[Origin]:
    """A cluster of three nodes with a secret that is newer than its snapshot."""
    origin = make_origin(lab, "living", database=False, wait_voters=True)
    write_newer_secret(origin)
    yield origin
    origin.cluster.stop()


def write_newer_secret(origin: Origin) -> None:
    origin.cluster.client().secrets.kv.v2.create_or_update_secret("dr/newer", secret=NEWER_SECRET)


def has_newer_secret(origin: Origin, node: VaultNode) -> bool:
    response = node.request("GET", "secret/data/dr/newer", token=origin.root_token)
    return bool(response.ok and response.json()["data"]["data"] == NEWER_SECRET)


def wipe_standby(origin: Origin) -> VaultNode:
    """Wipe a standby node and keep it stopped. The other two nodes keep running."""
    leader = origin.cluster.wait_active()
    node = next(node for node in reversed(origin.cluster.nodes) if node is not leader)
    node.kill()
    shutil.rmtree(node.data)
    node.data.mkdir(mode=0o700)
    return node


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


def test_node_that_joins_the_live_cluster_after_the_preflight_is_not_restored(origin: Origin, tmp_path: Path) -> None:
    node = wipe_standby(origin)
    others = [other for other in origin.cluster.nodes if other is not node]
    for other in others:
        other.stop()
    node.start()
    assert node.health() == 501

    run = recovery(origin, node, tmp_path).start()
    run.wait_for_task(PLAN_TASK)
    run.pause()
    # The network works again while the operator looks for key shares.
    for other in others:
        other.launch()
    origin.cluster.wait_ready_all()
    run.resume()
    failed = run.finish()

    assert failed.rc == 2, failed.output
    assert f"Cannot initialize {node.address}: the node was empty during the preflight" in failed.flat_output
    assert "Nothing was restored, and no data was changed" in failed.flat_output
    assert failed.record["status"] == "failed"
    assert all(has_newer_secret(origin, member) for member in origin.cluster.nodes)
    assert not (failed.directory / "init.json").exists()


def test_snapshot_is_not_restored_while_its_origin_is_live(origin: Origin, tmp_path: Path) -> None:
    node = wipe_standby(origin)
    others = [other for other in origin.cluster.nodes if other is not node]
    original_config = node.config_file.read_text()
    node.config_file.write_text(
        original_config.replace('"leader_api_addr": "https://', '"leader_api_addr": "https://nowhere.invalid')
    )
    node.start()
    try:
        refused = recovery(origin, node, tmp_path).run()
        assert refused.rc == 2, refused.output
        assert "The source cluster, which the snapshot was taken from, is still running" in refused.flat_output
        assert all(other.address in refused.flat_output for other in others)
        assert node.health() == 501
        # The check runs on the node's own host, because reachability matters from there.
        assert "(queried from " in refused.flat_output
        assert "queried from the controller" not in refused.flat_output

        # If there is no inventory, the controller queries the source cluster's nodes. Check mode does the same.
        standalone_playbook = recovery(
            origin, node, tmp_path / "alone", vault_recovery_ca_cert=str(origin.cluster.ca_file)
        )
        standalone_playbook.inventory = None
        refused = standalone_playbook.run("--check")
        assert refused.rc == 2, refused.output
        assert "(queried from the controller)" in refused.flat_output

        check_run = recovery(origin, node, tmp_path / "isolated", vault_recovery_origin_isolated="true").run("--check")
        assert check_run.rc == 0, check_run.output
        assert all(has_newer_secret(origin, other) for other in others)
    finally:
        node.stop()
        node.config_file.write_text(original_config)
        node.start()


def test_origin_that_returns_after_the_preflight_stops_the_restore(lab: Lab, origin: Origin, tmp_path: Path) -> None:
    copy = lab.cluster("late", nodes=1)
    # Wait for all nodes first, because a node that is stopped while it joins cannot join again.
    origin.cluster.wait_ready_all()
    origin.cluster.stop()
    run = recovery(origin, copy.nodes[0], tmp_path).start()
    run.wait_for_task(PLAN_TASK)
    run.pause()
    origin.cluster.start()
    origin.cluster.wait_active()
    run.resume()
    failed = run.finish()
    copy.stop()
    assert failed.rc == 2, failed.output
    assert "which the snapshot was taken from, responds again at" in failed.record["problem"]
    assert failed.record["restore"] is None


def test_restore_targets_the_copy_even_if_it_advertises_the_origin_address(
    lab: Lab, origin: Origin, tmp_path: Path
) -> None:
    """A rehearsal copy has the source cluster's ID and tokens. A cloned configuration also gives it the api_addr."""
    origin.cluster.wait_ready_all()
    copy = lab.cluster("copy", nodes=1)
    (node,) = copy.nodes
    config = json.loads(node.config_file.read_text())
    prepared = origin.playbook(
        tmp_path / "prepare",
        login=origin.seed.recovery,
        vault_recovery_nodes=[node.address],
        vault_recovery_ca_cert=str(copy.ca_file),
        vault_recovery_origin_isolated=True,
        vault_recovery_redundancy_timeout=0,
    )
    prepared.inventory = None
    prepared.env = FORKED_MODULES
    result = prepared.run()
    assert result.rc == 0, result.output
    node.stop()
    node.config_file.write_text(json.dumps({**config, "api_addr": origin.cluster.leader().address}))
    node.start()
    wait_for("the copy is active", lambda: node.health() == 200)
    node.request("POST", "kv1/mark", token=origin.root_token, json={"value": "only in the copy"})

    replaced = prepared.run(
        vault_recovery_directory=str(tmp_path / "replace"),
        vault_recovery_confirm=node.request("GET", "sys/health").json()["cluster_name"],
        vault_recovery_target_token=origin.root_token,
    )
    assert replaced.rc == 0, replaced.output
    assert all(has_newer_secret(origin, member) for member in origin.cluster.nodes)
    wait_for("the copy is active again", lambda: node.health() == 200)
    assert node.request("GET", "kv1/mark", token=origin.root_token).status_code == 404
    copy.stop()
