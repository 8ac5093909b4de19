# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a recovery recognizes its cluster without a configured name and without a manifest."""

from __future__ import annotations

import base64
import json

import pytest
from lab.playbook import FORKED_MODULES, Playbook, accessors, take_snapshot
from lab.seed import seed


def read_names(cluster):
    return [node.request("GET", "sys/health").json()["cluster_name"] for node in cluster.nodes]


@pytest.fixture
def lose_cluster(lab, tmp_path, request):
    """Return a function that wipes an unnamed cluster. It returns the cluster, its name, its token and a playbook."""

    def lose(nodes, awskms):
        cluster = lab.cluster(f"unnamed-{tmp_path.name}", nodes=nodes, awskms=awskms, start=False)
        request.addfinalizer(cluster.destroy)
        cluster.configure(cluster_name=None)
        cluster.start()
        cluster.initialize(wait_voters=False)
        seeded, name, token = seed(cluster, None), read_names(cluster)[0], cluster.root_token
        login = {"auth_method": "approle", "role_id": seeded.recovery.role_id, "secret_id": seeded.recovery.secret_id}
        variables = {
            "vault_recovery_snapshot": str(take_snapshot(cluster, tmp_path / "snapshots", manifest=False)),
            "vault_recovery_directory": str(tmp_path / "recovery"),
            "vault_recovery_key_shares": cluster.keys[: cluster.threshold],
            "vault_recovery_canaries": [seeded.canary],
            "vault_recovery_auth": login,
            "vault_recovery_redundancy_timeout": 0,
        }
        cluster.wipe_and_start()
        return (
            cluster,
            name,
            token,
            Playbook(variables, tmp_path / "recovery", lab.inventory(cluster), env=FORKED_MODULES),
        )

    return lose


def assert_continued(finished):
    assert finished.rc == 0, finished.output
    assert [step["name"] for step in finished.record["steps"]].count("Begin the restore") == 1
    assert finished.record["cluster_id"]


@pytest.mark.both_products
def test_nodes_that_cannot_restart_continue_and_can_be_recovered_again(lose_cluster):
    cluster, name, token, playbook = lose_cluster(nodes=3, awskms=False)
    inventory = json.loads(playbook.inventory.read_text())
    for host in inventory["vault"]["hosts"].values():
        host.update(vault_recovery_stop_command="false", vault_recovery_start_command="false")
    playbook.inventory.write_text(json.dumps(inventory))
    failed = playbook.run(vault_recovery_auth={"token": "wrong"})
    assert failed.rc == 2, failed.output
    assert "Unseal every node" in [step["name"] for step in failed.record["steps"]], failed.output
    assert read_names(cluster)[0] != name
    assert playbook.run("--check").rc == 0
    finished = playbook.run()
    assert_continued(finished)
    assert [action for action in finished.record["required_actions"] if read_names(cluster)[0] in action]

    again = playbook.run(vault_recovery_confirm=name, vault_recovery_target_token=token)
    assert again.rc == 0, again.output
    (manifest,) = playbook.directory.glob(f"{name}-*.snap.json")
    assert json.loads(manifest.read_text())["cluster_name"] == name


@pytest.mark.both_products
def test_run_that_is_killed_before_it_records_the_id_continues(lose_cluster):
    cluster, name, _token, playbook = lose_cluster(nodes=3, awskms=False)
    run = playbook.start()
    run.wait_for_task("Wait until every node serves requests and reports the same leader")
    run.kill_all()
    cluster.wait_ready_all()
    assert_continued(playbook.run())
    assert read_names(cluster) == [name] * 3


@pytest.mark.vault
def test_auto_unseal_continues_with_key_shares_after_a_kill_during_the_restore(lose_cluster):
    cluster, name, token, playbook = lose_cluster(nodes=1, awskms=True)
    run = playbook.start()
    run.wait_for_task("Stop Vault on every node")
    run.kill_all()
    # Simulate a kill between the upload and its journal entry.
    journal = playbook.directory / "journal.json"
    journal.write_text(json.dumps({**json.loads(journal.read_text()), "restore": "begun", "restored_cluster_id": None}))
    cluster.restart()
    tokens = accessors(cluster, token)
    assert_continued(playbook.run(vault_recovery_auth={}))
    assert (read_names(cluster), accessors(cluster, token)) == ([name], tokens)


def test_other_cluster_at_the_same_address_is_refused_even_with_a_valid_login(lose_cluster):
    cluster, _name, _token, playbook = lose_cluster(nodes=1, awskms=False)
    wrong_shares = [base64.b64encode(letter * 33).decode() for letter in (b"v", b"w")]
    failed = playbook.run(vault_recovery_key_shares=wrong_shares, vault_recovery_accept_risks=["key_shares"])
    assert failed.record["restore"] == "done", failed.output
    cluster.wipe_and_start()
    cluster.initialize(wait_voters=False)
    seed(cluster, None)
    refused = playbook.run(vault_recovery_auth={"token": cluster.root_token})
    assert refused.record["failed_task"] == "Check every node and plan the recovery", refused.output
    assert "vault_recovery_confirm" in refused.record["problem"]
