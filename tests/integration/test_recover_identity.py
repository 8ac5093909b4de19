# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a recovery recognizes its cluster without a configured name and without a manifest."""

from __future__ import annotations

import json

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import Code
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.journal import Journal
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.steps import Step
from lab.playbook import Origin, accessors, take_snapshot
from lab.processes import wait_for
from lab.recovery import Recovery, kill
from lab.seed import seed


def read_names(cluster):
    return [node.request("GET", "sys/health").json()["cluster_name"] for node in cluster.nodes]


@pytest.fixture
def lose_cluster(lab, tmp_path, request):
    """Return a function that wipes an unnamed cluster. It returns the cluster, its name, its token and a recovery."""

    def lose(nodes, awskms):
        cluster = lab.cluster(f"unnamed-{tmp_path.name}", nodes=nodes, awskms=awskms, start=False)
        request.addfinalizer(cluster.destroy)
        cluster.configure(cluster_name=None)
        cluster.start()
        cluster.initialize(wait_voters=False)
        seeded, name, token = seed(cluster, None), read_names(cluster)[0], cluster.root_token
        snapshot = take_snapshot(cluster, tmp_path / "snapshots", manifest=False)
        origin = Origin(cluster, seeded, token, cluster.keys, cluster.threshold, (), lab.inventory(cluster), snapshot)
        cluster.wipe_and_start()
        return cluster, name, token, Recovery.of(origin, tmp_path)

    return lose


def assert_continued(finished):
    assert finished.rc == 0, finished.output
    assert [step["name"] for step in finished.record["steps"]].count("Begin the restore") == 1
    assert finished.record["cluster_id"]


@pytest.mark.both_products
def test_nodes_that_cannot_restart_continue_and_can_be_recovered_again(lose_cluster):
    cluster, name, token, recovery = lose_cluster(nodes=3, awskms=False)
    recovery.set_commands(stop="false", start="false")
    failed = recovery.run(auth={"token": "wrong"})
    assert failed.code is Code.LOGIN_REFUSED, failed.output
    assert read_names(cluster)[0] != name
    assert recovery.run(check=True).rc == 0
    finished = recovery.run()
    assert_continued(finished)
    assert [action for action in finished.record["required_actions"] if read_names(cluster)[0] in action]

    again = recovery.run(confirm=name, target_token=token)
    assert (again.rc, again.record["status"]) == (2, "recovered"), again.output
    assert "The playbook could not restart them" in again.flat_output
    (manifest,) = recovery.directory.glob(f"{name}-*.snap.json")
    assert json.loads(manifest.read_text())["cluster_name"] == name


@pytest.mark.both_products
def test_run_that_is_killed_before_it_records_the_id_continues(lose_cluster):
    cluster, name, _token, recovery = lose_cluster(nodes=2, awskms=False)
    assert recovery.run(before={Step.AWAIT_LEADER: kill}).rc == -9
    wait_for("the nodes have started", lambda: all(node.health() for node in cluster.nodes))
    cluster.unseal_all(recovery.settings.key_shares)
    cluster.wait_ready_all()
    assert_continued(recovery.run())
    assert read_names(cluster) == [name] * 2


@pytest.mark.vault
def test_auto_unseal_continues_with_key_shares_after_a_kill_during_the_restore(lose_cluster):
    cluster, name, token, recovery = lose_cluster(nodes=1, awskms=True)
    assert recovery.run(method="api", before={Step.RESTART: kill}).rc == -9
    # Simulate a kill between the upload and its journal entry.
    Journal.load(recovery.directory).record_facts(restore="begun", restored_cluster_id=None)
    cluster.restart()
    tokens = accessors(cluster, token)
    assert_continued(recovery.run(auth={}))
    assert (read_names(cluster), accessors(cluster, token)) == ([name], tokens)


@pytest.mark.parametrize("method", ["write", "api"])
def test_other_cluster_at_the_same_address_is_refused_even_with_a_valid_login(lose_cluster, method):
    cluster, _name, _token, recovery = lose_cluster(nodes=1, awskms=False)
    recovery.run(method=method, before={Step.AWAIT_LEADER: kill, Step.JOIN: kill})
    assert (recovery.journal["restore"], recovery.journal.get("restored_cluster_id")) == ("done", None)
    cluster.wipe_and_start()
    cluster.initialize(wait_voters=False)
    seed(cluster, None)
    refused = recovery.run(auth={"token": cluster.root_token})
    assert refused.failed_step is Step.PLAN, refused.output
    assert ("stop", "vault-1") not in refused.commands
    assert "vault_recovery_confirm" in refused.record["problem"]
