# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test a recovery that writes data directories: with key shares, on all nodes, after kills, and with nodes that fail.

test_recover_vault.py has the usual case. The KMS and the kills of the controller are simulated.
"""

from __future__ import annotations

import base64
import json
from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path
from unittest import mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.common.failure_steps import (
    FailureStep,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.step import BaseStep
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.planning import method, risks
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.steps import (
    RollbackStep,
    Step,
)
from lab import Lab
from lab.playbook import Finished, Origin, make_origin, take_snapshot
from lab.processes import wait_for
from lab.recovery import Recovery, kill
from lab.vault import VaultNode, audit_stanza

UNTESTABLE_SHARES = mock.patch.object(risks, "shares_match", return_value=None)
"""Simulates a snapshot without a check value. Otherwise, the plan refuses wrong shares."""
WRONG_SHARES = [base64.b64encode(letter * 33).decode() for letter in (b"v", b"x")]
KILLS = (Step.STOP_EMPTY, Step.HALT, Step.START_DOWN, Step.WRITE, Step.HALT, Step.WITHDRAW, Step.START_WRITTEN)
"""Each run is killed at the next of these steps, when the hosts have done its work."""

Replace = Callable[..., Origin]


@pytest.fixture(scope="module")
def auto(lab: Lab) -> Origin:
    """A lost cluster that unsealed itself."""
    origin = make_origin(lab, "written-auto", nodes=1, database=False)
    origin.cluster.destroy()
    return origin


@pytest.fixture(scope="module")
def shamir(lab: Lab) -> Origin:
    """A lost cluster that was unsealed with key shares."""
    origin = make_origin(lab, "written-shamir", nodes=1, awskms=False, database=False)
    origin.cluster.destroy()
    return origin


@pytest.fixture
def on_new_nodes(lab: Lab, tmp_path: Path) -> Iterator[Replace]:
    """Return a function that replaces the nodes of a lost cluster with running, empty nodes."""
    clusters = []

    def start(origin: Origin, nodes: int) -> Origin:
        clusters.append(cluster := lab.cluster(tmp_path.name, nodes=nodes, awskms=origin.cluster.auto_unseal))
        return replace(origin, cluster=cluster, inventory=lab.inventory(cluster))

    yield start
    for cluster in clusters:
        cluster.destroy()


@pytest.fixture
def large(monkeypatch: pytest.MonkeyPatch) -> None:
    """Simulate a large snapshot with a lower limit."""
    monkeypatch.setattr(method, "LARGE_BYTES", 1)


def list_written(finished: Finished) -> list[str]:
    """Return the nodes that the last run has written."""
    *_earlier, last = (step for step in finished.record["steps"] if step["name"] == "Write the data directories")
    return list(last["detail"]["nodes"])


def assert_recovered(origin: Origin, finished: Finished) -> None:
    assert finished.rc == 0, finished.output
    cluster = origin.cluster
    for node in cluster.nodes:
        assert node.client(origin.root_token).read(origin.seed.canary_v1)["data"] == origin.seed.value, node.name
        assert not list(node.data.glob(".*"))
    members = cluster.client(token=origin.root_token).sys.read_raft_config()["data"]["config"]["servers"]
    assert sorted(member["node_id"] for member in members) == [node.name for node in cluster.nodes]
    cluster.client(token=origin.root_token).write("kv1/later", written="after the recovery")


def assert_moved_aside(node: VaultNode, failed: Finished) -> None:
    assert (failed.rc, failed.record["restore"]) == (2, None), failed.output
    (database,) = node.data.glob("*/vault.db")
    assert str(database.parent) in failed.record["problem"]
    assert not node.config_file.with_name("recovery.lock").exists()


def wait_empty(origin: Origin) -> None:
    wait_for("every node is empty", lambda: all(node.health() == 501 for node in origin.cluster.nodes))


@pytest.mark.vault
def test_the_playbook_takes_back_data_that_wrong_shares_cannot_unseal(
    shamir: Origin, on_new_nodes: Replace, tmp_path: Path
) -> None:
    origin = on_new_nodes(shamir, 3)
    first = origin.cluster.nodes[0]
    playbook = origin.playbook(tmp_path, login=origin.seed.recovery)

    refused = playbook.run(vault_key_shares=WRONG_SHARES, custodes_accept_risks=["key_shares", "wrong_key_shares"])
    assert (refused.rc, "do not unseal this snapshot" in refused.record["problem"]) == (2, True)
    wait_empty(origin)
    with UNTESTABLE_SHARES:
        failed = Recovery.of(origin, tmp_path / "untested").run(key_shares=WRONG_SHARES)

    assert_moved_aside(first, failed)
    assert "message authentication failed" in failed.record["problem"]
    assert "The snapshot needs 2 of the 3 key shares" in failed.record["problem"]
    assert not [share for share in WRONG_SHARES if share in failed.output]
    wait_empty(origin)

    finished = playbook.run()

    assert_recovered(origin, finished)
    assert f"Method write the data directory of {first.address}" in finished.flat_output
    assert (list_written(finished), finished.record["redundant"]) == ([first.address], True)


@pytest.mark.both_products
def test_a_node_with_another_seal_key_is_empty_again(
    lab: Lab, auto: Origin, on_new_nodes: Replace, tmp_path: Path
) -> None:
    origin = on_new_nodes(auto, 1)
    cluster, (node,) = origin.cluster, origin.cluster.nodes
    recovery = Recovery.of(origin, tmp_path)
    with Lab() as other_account:
        # With the same key ID, the plan cannot see the difference.
        other = other_account.cluster("other", nodes=1, start=False)
        own_environment, node.env = node.env, {**node.env, **other.nodes[0].env}
        same_id = {"current_key_id": lab.moto.key_id} if "static" in other.seal else {}
        cluster.configure(seal={kind: {**options, **same_id} for kind, options in other.seal.items()})
        cluster.wipe_and_start()

        failed = recovery.run(wait_timeout=8)

        assert_moved_aside(node, failed)
        assert "The seal cannot decrypt the keys of the snapshot" in failed.record["problem"]
        assert "Log of vault-1: '[" in failed.record["problem"]
        wait_empty(origin)
    cluster.stop()
    node.env = own_environment
    cluster.configure(seal=cluster.seal)
    cluster.start()
    assert_recovered(origin, recovery.run())


@pytest.mark.both_products
def test_a_server_that_cannot_start_gives_its_reason(auto: Origin, on_new_nodes: Replace, tmp_path: Path) -> None:
    """The running server has loaded its certificate, so only its next start misses the file."""
    origin = on_new_nodes(auto, 1)
    cluster, (node,) = origin.cluster, origin.cluster.nodes
    recovery = Recovery.of(origin, tmp_path)
    listener = json.loads(node.config_file.read_text())["listener"]
    broken = {"tcp": {**listener["tcp"], "tls_cert_file": str(tmp_path / "missing.crt")}}

    def wait_for_the_exit() -> None:
        wait_for("the server exits", lambda: not node.running)

    hooks = {Step.WRITE: lambda: cluster.configure(listener=broken), Step.START_WRITTEN: wait_for_the_exit}
    failed = recovery.run(wait_timeout=2, before=hooks)

    assert_moved_aside(node, failed)
    assert "missing.crt: no such file or directory" in failed.record["problem"]
    assert "The cause was not recognized" not in failed.record["problem"]
    wait_for_the_exit()
    cluster.configure(listener=listener)
    assert_recovered(origin, recovery.run())


@pytest.mark.parametrize("step", [FailureStep.FAIL, *RollbackStep], ids=lambda step: step.code)
def test_a_kill_during_the_rollback_resumes(
    shamir: Origin, on_new_nodes: Replace, tmp_path: Path, step: BaseStep
) -> None:
    origin = on_new_nodes(shamir, 1)
    recovery = Recovery.of(origin, tmp_path)
    with UNTESTABLE_SHARES:
        assert recovery.run(key_shares=WRONG_SHARES, before={step: kill}).rc == -9
    if origin.cluster.nodes[0].running:
        wait_empty(origin)
    assert_recovered(origin, recovery.run())


def run_with_kills(origin: Origin, recovery: Recovery, *steps: Step) -> None:
    for step in steps:
        killed = recovery.run(before={step: kill})
        assert killed.rc == -9, f"{step}: {killed.output}"
        # A playbook takes longer to start than a server.
        for node in origin.cluster.nodes:
            if node.running:
                node.wait_ready()


@pytest.mark.both_products
def test_a_shamir_recovery_resumes_after_a_kill_at_each_step(
    shamir: Origin, on_new_nodes: Replace, tmp_path: Path
) -> None:
    origin = on_new_nodes(shamir, 2)
    recovery = Recovery.of(origin, tmp_path)
    run_with_kills(origin, recovery, *KILLS, Step.AWAIT_LEADER, Step.JOIN)
    finished = recovery.run()
    assert_recovered(origin, finished)
    assert (finished.action, finished.commands) == ("verify", ())


@pytest.mark.both_products
def test_data_that_a_server_has_used_after_a_kill_is_kept(auto: Origin, on_new_nodes: Replace, tmp_path: Path) -> None:
    origin = on_new_nodes(auto, 2)
    recovery = Recovery.of(origin, tmp_path)
    run_with_kills(origin, recovery, Step.WRITE, Step.START_WRITTEN)
    origin.cluster.wait_active().client(origin.root_token).write("kv1/acknowledged", value="kept")
    origin.cluster.nodes[0].kill()

    finished = recovery.run()

    assert_recovered(origin, finished)
    assert finished.action == "verify"
    assert origin.cluster.client(token=origin.root_token).read("kv1/acknowledged")["data"] == {"value": "kept"}


@pytest.mark.both_products
@pytest.mark.usefixtures("large")
def test_a_large_snapshot_is_written_to_all_nodes(auto: Origin, on_new_nodes: Replace, tmp_path: Path) -> None:
    origin = on_new_nodes(auto, 3)
    cluster, recovery = origin.cluster, Recovery.of(origin, tmp_path, redundancy_timeout=60)

    finished = recovery.run()

    assert_recovered(origin, finished)
    assert "Method write the data directory of every node" in finished.flat_output
    assert (list_written(finished), finished.record["redundant"]) == (cluster.addresses, True)
    cluster.leader().kill()
    assert cluster.wait_active().client(origin.root_token).read("kv1/later") is not None


@pytest.mark.both_products
@pytest.mark.usefixtures("large")
def test_all_nodes_with_a_shamir_seal_resume_after_kills(shamir: Origin, on_new_nodes: Replace, tmp_path: Path) -> None:
    origin = on_new_nodes(shamir, 3)
    recovery = Recovery.of(origin, tmp_path, redundancy_timeout=60)
    run_with_kills(origin, recovery, Step.WRITE, Step.AWAIT_LEADER)
    # One unsealed voter of three cannot be elected, so its data stays unused.
    origin.cluster.nodes[0].client().sys.submit_unseal_keys(list(origin.keys))

    finished = recovery.run()

    assert_recovered(origin, finished)
    assert (list_written(finished), finished.record["redundant"]) == (origin.cluster.addresses, True)


@pytest.mark.openbao
def test_a_missing_audit_stanza_is_found_before_a_node_stops(lab: Lab, tmp_path: Path) -> None:
    origin = make_origin(lab, "written-audit", nodes=1, database=False)
    cluster = origin.cluster
    cluster.configure(audit=audit_stanza(tmp_path))
    cluster.restart()
    recovery = Recovery.of(origin, tmp_path, snapshot=str(take_snapshot(cluster, tmp_path / "bare", manifest=False)))
    cluster.configure(audit=None)
    cluster.wipe_and_start()

    refused = recovery.run()

    cluster.destroy()
    assert (refused.failed_step, refused.commands) == (Step.CHECK_RISKS, ()), refused.output
    assert "has 0 audit stanzas, but the snapshot has 1" in refused.flat_output


def test_the_hosts_check_the_audit_devices_of_a_snapshot_without_a_manifest(lab: Lab, tmp_path: Path) -> None:
    origin = make_origin(lab, "audit-bare", nodes=1, awskms=False, database=False)
    cluster = origin.cluster
    cluster.configure(unsafe_allow_api_audit_creation=True)
    cluster.stop()
    cluster.start()
    cluster.unseal_all()
    cluster.wait_active()
    for name in ("kept", "lost"):
        (tmp_path / name).mkdir()
        options = {"file_path": str(tmp_path / name / "audit.log")}
        cluster.client().sys.enable_audit_device("file", path=name, options=options)
    snapshot = take_snapshot(cluster, tmp_path / "bare", manifest=False)
    cluster.wipe_and_start()
    (tmp_path / "lost").rename(tmp_path / "moved")
    (tmp_path / "lost").touch()

    playbook = origin.playbook(tmp_path, login=origin.seed.recovery)
    # Without a manifest, OpenBao's devices from the API look like missing stanzas.
    finished = playbook.run(vault_recovery_snapshot=str(snapshot), custodes_accept_risks="audit_removal")

    cluster.destroy()
    assert (finished.rc, finished.record["status"]) == (2, "recovered"), finished.output
    postcheck = finished.record["postcheck"]
    [problem] = [text for text in postcheck["problems"] if "cannot log to" in text]
    assert problem.startswith("The audit device lost/")
    assert postcheck["unchecked"] == []
