# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that a restore with a cloud KMS is forced only if the server refuses it otherwise. moto simulates the KMS."""

from dataclasses import replace
from datetime import datetime

import pytest
from lab import Lab
from lab.backup import rekey
from lab.playbook import make_origin
from lab.recovery import Recovery

pytestmark = pytest.mark.vault


def test_restore_is_forced_only_if_the_kms_cannot_decrypt_the_checksums(lab, tmp_path, request):
    origin = make_origin(lab, "kms", nodes=1, database=False)
    request.addfinalizer(origin.cluster.destroy)
    origin.cluster.wipe_and_start()
    finished = Recovery.of(origin, tmp_path / "same", method="api").run()
    assert (finished.rc, finished.details("forced")) == (0, [False]), finished.output
    origin.cluster.destroy()

    with Lab() as other_account:
        cluster = other_account.cluster("other-account", nodes=1)
        target = replace(origin, cluster=cluster, inventory=other_account.inventory(cluster))
        failed = Recovery.of(target, tmp_path / "other", method="api", wait_timeout=3).run()
        # This KMS cannot decrypt the restored keys either.
        assert (failed.rc, cluster.nodes[0].health()) == (2, 503), failed.output
        assert True in failed.details("forced"), failed.output


def test_token_that_may_only_force_a_restore_replaces_a_live_cluster(lab, tmp_path, request):
    origin = make_origin(lab, "force-only", nodes=1, database=False)
    request.addfinalizer(origin.cluster.destroy)
    client = origin.cluster.client()
    rules = {"snapshot": "read", "snapshot-force": "update", "configuration": "read"}
    policy = {"path": {f"sys/storage/raft/{path}": {"capabilities": [right]} for path, right in rules.items()}}
    client.sys.create_or_update_policy("replace", policy)
    token = client.auth.token.create(policies=["replace"])["auth"]["client_token"]
    finished = Recovery.of(origin, tmp_path, confirm="force-only", target_token=token).run()
    assert (finished.rc, finished.details("forced")[-1:]) == (0, [True]), finished.output
    assert finished.details("has_other_keys") == [False]


def test_a_rollback_reports_a_later_rekey_and_its_whole_loss(lab, tmp_path, request):
    origin = make_origin(lab, "rolled-back", nodes=1, database=False)
    request.addfinalizer(origin.cluster.destroy)
    recovery = Recovery.of(origin, tmp_path, target_token=origin.root_token)
    assert recovery.run().rc == 2
    rekey(origin.cluster.client(), origin.keys, is_openbao=False)
    rekeyed_at = datetime.now().astimezone()
    finished = recovery.run(confirm="rolled-back")
    assert (finished.rc, "rekey again" in finished.flat_output) == (0, True), finished.output
    taken_at = datetime.fromisoformat(finished.record["snapshot"]["taken_at"])
    assert finished.record["rpo_seconds"] >= (rekeyed_at - taken_at).total_seconds()


def test_the_safety_snapshot_undoes_a_rollback(lab, tmp_path, request):
    origin = make_origin(lab, "undone", nodes=1, database=False)
    request.addfinalizer(origin.cluster.destroy)
    origin.cluster.client().write("kv1/later", written="after the snapshot")
    recovery = Recovery.of(origin, tmp_path, target_token=origin.root_token, confirm="undone")
    rolled_back = recovery.run()
    assert origin.cluster.client().read("kv1/later") is None, rolled_back.output
    undone = recovery.run(snapshot=rolled_back.record["safety_snapshot"])
    assert undone.rc == 0, undone.output
    assert origin.cluster.client().read("kv1/later")["data"] == {"written": "after the snapshot"}
