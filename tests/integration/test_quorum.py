# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""playbooks/recover_vault_quorum.yml recovers a cluster that has lost the majority of its nodes and their data."""

from __future__ import annotations

import base64
import json
import shutil
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any
from unittest import mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError, QuorumError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.membership import inspect_member
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.quorum.observation import check_quorum
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.quorum.steps import Step
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from lab import Lab
from lab.playbook import Origin, Playbook, accessors, make_origin
from lab.processes import wait_for
from lab.quorum import QuorumRecovery
from lab.recovery import Killed
from lab.recovery_settings import change_settings
from lab.seed import seed
from lab.vault import VaultNode
from unit.fake_systemd import answer

STEPS = [
    *(Step.LOCK_HOSTS, Step.STOP_LOST, Step.MOVE_LOST, Step.STOP_SURVIVORS, Step.COPY_SURVIVORS, Step.WRITE_PEERS),
    *(Step.START_SURVIVORS, Step.WAIT_LEADER, Step.START_LOST, Step.JOIN, Step.READ_AGAIN, Step.FINISH),
]


def kill():
    raise Killed


def read_raft_data(directory: str, urls: Sequence[str], port: int) -> dict[str, Any]:
    """Return the answer of a host to the operation read_data."""
    try:
        return inspect_member(Path(directory), urls, answer(127, ""), None, port)
    except FileError as error:
        return {"msg": str(error)}


@dataclass(frozen=True)
class QuorumLoss:
    """A cluster of three voters that loses two nodes. It has a secret that is not in any snapshot.

    Attributes:
        survivor: A standby node.
        lost: The other nodes, the active node last.
    """

    origin: Origin
    survivor: VaultNode
    lost: tuple[VaultNode, VaultNode]

    def names(self, *nodes: VaultNode) -> list[str]:
        """Return the names of the nodes' hosts in the inventory."""
        return [f"vault-{self.origin.cluster.nodes.index(node) + 1}" for node in nodes]

    def destroy_nodes(self) -> None:
        """Kill two of the nodes and delete their data. The hosts stay, with empty data directories."""
        for node in self.lost:
            node.kill()
            shutil.rmtree(node.data)
            node.data.mkdir(mode=0o700)
        wait_for("the survivor is not the leader", lambda: self.survivor.health() != 200)

    def playbook(self, directory: Path, *lost: VaultNode) -> Playbook:
        """Return the recovery playbook. It reads the canaries with a root token from key shares (Vault) or a login."""
        origin, role = self.origin, self.origin.seed.recovery
        login = {"auth_method": "approle", "role_id": role.role_id, "secret_id": role.secret_id}
        return Playbook(
            {
                "vault_quorum_lost": self.names(*lost),
                "vault_quorum_directory": str(directory / "quorum"),
                "vault_key_shares": list(origin.keys[: origin.threshold]),
                "vault_recovery_auth": {} if origin.cluster.server.product == "Vault" else login,
                "vault_recovery_canaries": [origin.seed.canary, "kv1/dr/last"],
            },
            directory / "quorum",
            origin.inventory,
            name="playbooks/recover_vault_quorum.yml",
        )

    def recovery(self, directory: Path, *lost: VaultNode) -> QuorumRecovery:
        """Return the same recovery as `playbook`, for this process."""
        variables = self.playbook(directory, *lost).variables
        options = {name: variables[f"vault_recovery_{name}"] for name in ("auth", "canaries")}
        options["key_shares"] = variables["vault_key_shares"]
        cluster, inventory = self.origin.cluster, self.origin.inventory
        return QuorumRecovery.of_cluster(cluster, inventory, directory / "quorum", lost=self.names(*lost), **options)

    def locks(self) -> list[Path]:
        """Return the locks on the hosts."""
        return list(self.origin.cluster.directory.glob("*/recovery.lock"))

    def run_preflight(
        self, *lost: VaultNode, data: str = "", unreachable: Sequence[VaultNode] = (), earlier_plan: Any = None
    ) -> dict[str, Any]:
        """Run the preflight without the playbook, and return the result.

        Args:
            lost: Nodes in vault_quorum_lost.
            data: Wrong data directory for the lost nodes, if any.
            unreachable: Nodes whose API and host are unreachable from the controller.
            earlier_plan: The plan of an interrupted run.
        """
        cluster = self.origin.cluster
        directories = [data if data and node in lost else str(node.data) for node in cluster.nodes]
        urls = [node.address for node in cluster.nodes]
        raft_results = [
            read_raft_data(path, urls, node.port) for path, node in zip(directories, cluster.nodes, strict=True)
        ]
        nodes = [
            {
                "name": name,
                "url": "https://127.0.0.1:1" if node in unreachable else node.address,
                "node_id": node.name,
                "data": {"unreachable": True} if node in unreachable else raft_data,
            }
            for name, node, raft_data in zip(self.names(*cluster.nodes), cluster.nodes, raft_results, strict=True)
        ]
        connections = [Connection(node["url"], ca_cert=str(cluster.ca_file), timeout=2, retries=0) for node in nodes]
        clients = list(map(VaultClient, connections))
        try:
            return check_quorum(clients, nodes, self.names(*lost), earlier_plan, False, False, False).to_dict()
        except QuorumError as error:
            return {"msg": str(error)}

    def assert_untouched(self, pid: int | None) -> None:
        """Check that the survivor was not restarted and its data was not copied."""
        assert pid is not None
        assert self.survivor.pid == pid
        assert list(self.survivor.data.glob("custodes-backup-*")) == []

    def assert_recovered(self) -> None:
        """Check that every node has the latest write, and that the cluster is fault-tolerant again."""
        origin, cluster = self.origin, self.origin.cluster
        for node in cluster.nodes:
            client = cluster.client(node, origin.root_token)
            assert client.read("kv1/dr/last")["data"] == {"written": "before the loss"}
            assert client.read("secret/data/dr/canary")["data"]["data"] == origin.seed.value
        state = cluster.client(token=origin.root_token).read("sys/storage/raft/autopilot/state")["data"]
        assert (state["healthy"], state["failure_tolerance"], len(state["voters"])) == (True, 1, 3)


def start(lab: Lab, name: str, *, awskms: bool) -> QuorumLoss:
    origin = make_origin(lab, name, awskms=awskms, wait_voters=True, database=False)
    client = origin.cluster.client(token=origin.root_token)
    client.secrets.kv.v1.create_or_update_secret("dr/last", {"written": "before the loss"}, mount_point="kv1")
    leader = origin.cluster.leader()
    survivor, other = (node for node in origin.cluster.nodes if node is not leader)
    return QuorumLoss(origin, survivor, (other, leader))


@pytest.fixture(scope="module")
def kms_cluster(lab: Lab) -> Iterator[QuorumLoss]:
    loss = start(lab, "quorum", awskms=True)
    yield loss
    loss.origin.cluster.stop()


@pytest.fixture(scope="module")
def shamir(lab: Lab) -> Iterator[QuorumLoss]:
    loss = start(lab, "quorum-shamir", awskms=False)
    yield loss
    loss.origin.cluster.stop()


def test_nodes_that_return_after_the_preflight_are_not_stopped(kms_cluster: QuorumLoss, tmp_path: Path) -> None:
    loss, cluster = kms_cluster, kms_cluster.origin.cluster
    pid = loss.survivor.pid
    for node in loss.lost:
        node.kill()
    wait_for("the survivor is not the leader", lambda: loss.survivor.health() != 200)

    def return_nodes():
        assert len(loss.locks()) == 3
        cluster.start()
        cluster.wait_active()

    refused = loss.recovery(tmp_path, *loss.lost).run(before={Step.CONFIRM_PLAN: return_nodes})
    assert refused.rc == 2, refused.output
    assert "the state of the cluster has changed since the preflight" in refused.flat_output
    loss.assert_untouched(pid)
    assert list(cluster.directory.glob("*/data/custodes-backup-*")) == loss.locks() == []


def test_the_recovery_is_refused_unless_the_operator_names_exactly_the_lost_nodes(
    kms_cluster: QuorumLoss, tmp_path: Path
) -> None:
    loss, (first_lost, second_lost) = kms_cluster, kms_cluster.lost
    pid = loss.survivor.pid
    first_lost.stop()
    loss.origin.cluster.wait_active()
    assert "The quorum is not lost: " in loss.run_preflight(first_lost)["msg"]
    # A node that hangs may still be running behind a broken network.
    second_lost.pause()
    wait_for("the survivor is not the leader", lambda: loss.survivor.health() != 200)
    hang_message = loss.run_preflight(first_lost, second_lost)["msg"]
    assert (
        f"{loss.names(second_lost)[0]} is not responding to this controller, but may be alive: "
        f"{loss.origin.cluster.server.product} is running" in hang_message
    )
    hang_message = loss.run_preflight(first_lost, second_lost, unreachable=[first_lost, second_lost])["msg"]
    assert f"may be alive: {loss.names(loss.survivor)[0]} can reach " in hang_message
    second_lost.kill()
    no_data_message = loss.run_preflight(first_lost, second_lost, data="/nowhere")["msg"]
    assert f"{loss.names(first_lost)[0]} is reachable, but its data was not found: Cannot read " in no_data_message
    assert "In vault_quorum_lost: " + loss.names(first_lost)[0] in loss.run_preflight(first_lost)["msg"]
    assert loss.run_preflight(first_lost, second_lost)["action"] == "recover"

    refused = loss.recovery(tmp_path).run()
    assert refused.rc == 2, refused.output
    assert "In vault_quorum_lost: nothing" in refused.flat_output
    first, second = sorted(loss.names(first_lost, second_lost))
    assert f"Unresponsive or empty nodes: {first}, {second}." in refused.flat_output
    loss.assert_untouched(pid)
    recovery = loss.recovery(tmp_path, first_lost, second_lost)
    check_run = recovery.run(check=True)
    assert check_run.rc == 0, check_run.output
    for settings, cause in (
        ({"auth": {"token": "hvs.to\nken"}}, "vault_recovery_auth"),
        ({"auth": {}, "key_shares": [], "generate_root_enabled": True}, "0 distinct key shares"),
    ):
        refused = recovery.run(**settings)
        assert (refused.rc, cause in refused.output) == (2, True), refused.output
    assert loss.locks() == []

    # Another controller holds the lock of one host.
    lock = Path(recovery.variables[first]["vault_recovery_lock_path"])
    lock.mkdir()
    (lock / "0").touch()
    assert "another recovery of this cluster" in recovery.run().output
    assert loss.locks() == [lock]
    shutil.rmtree(lock)
    loss.assert_untouched(pid)
    assert list(loss.origin.cluster.directory.glob("*/data/custodes-backup-*")) == []


@pytest.mark.both_products
def test_recover_after_the_loss_of_two_nodes_and_their_data(kms_cluster: QuorumLoss, tmp_path: Path) -> None:
    loss, origin = kms_cluster, kms_cluster.origin
    loss.destroy_nodes()
    # The products differ only in the procedure, so one of them is enough for the playbook.
    recover = loss.playbook if origin.cluster.server.product == "OpenBao" else loss.recovery
    result = recover(tmp_path, *loss.lost).run()
    assert result.rc == 0, result.output
    assert [key for key in (*origin.keys, origin.root_token) if key in result.output] == []
    loss.assert_recovered()
    assert accessors(origin.cluster, origin.root_token) == list(origin.accessors)
    assert result.record["redundant"] is True
    [backup] = loss.survivor.data.glob("custodes-backup-*")
    assert (backup / "vault.db").is_file()
    assert not (loss.survivor.data / "raft" / "peers.json").exists()
    assert loss.locks() == []
    rerun = loss.recovery(tmp_path, *loss.lost).run()
    assert rerun.rc == 0, rerun.output
    assert "Every node is serving requests. There is nothing to recover." in rerun.flat_output


def test_a_sealed_majority_has_not_lost_the_quorum(shamir: QuorumLoss) -> None:
    cluster, lost = shamir.origin.cluster, shamir.lost[0]
    # Two nodes are running, but the controller reaches neither their API nor their hosts.
    message = shamir.run_preflight(*shamir.lost, unreachable=shamir.lost)["msg"]
    for name in shamir.names(*shamir.lost):
        assert (
            f"{name} is not responding to this controller, but may be alive: {shamir.names(shamir.survivor)[0]} can"
            in message
        )
    lost.kill()
    sealed = [node for node in cluster.nodes if node is not lost]
    for node in sealed:
        node.stop()
        node.start()
    sealed_summary = ", ".join(f"{name} is sealed" for name in shamir.names(*sealed))
    assert f"A majority of the 3 voters is alive ({sealed_summary})" in shamir.run_preflight(lost)["msg"]


def test_recovery_resumes_after_a_kill_at_every_step(shamir: QuorumLoss, tmp_path: Path) -> None:
    cluster = shamir.origin.cluster
    cluster.start()
    cluster.unseal_all(shamir.origin.keys[: shamir.origin.threshold])
    cluster.wait_ready_all()
    for node in shamir.lost:
        node.kill()
    wait_for("the survivor is not the leader", lambda: shamir.survivor.health() != 200)
    run = shamir.recovery(tmp_path, *shamir.lost)
    for step in STEPS:
        killed = run.run(before={step: kill})
        assert killed.rc == -9, (step, killed.output)
    journal = json.loads((run.directory / "journal.json").read_text())
    # Without this fact, a later run could write peers.json for a cluster that already works.
    assert journal["survivors_served"] is True
    earlier_plan = journal["quorum"]
    message = shamir.run_preflight(shamir.lost[0], earlier_plan=earlier_plan)["msg"]
    assert f"An earlier run started with vault_quorum_lost {', '.join(earlier_plan['lost'])}, but now it is " in message
    result = run.run()
    assert result.rc == 0, result.output
    shamir.assert_recovered()
    assert result.record["runs"] == len(STEPS) + 1
    # The old data is kept on each host.
    for node in cluster.nodes:
        [backup] = node.data.glob("custodes-backup-*")
        assert (backup / "vault.db").is_file(), node.name


def test_a_wrong_typed_share_is_asked_for_again(shamir: QuorumLoss, tmp_path: Path) -> None:
    right, *others = shamir.origin.keys[: shamir.origin.threshold]
    shamir.destroy_nodes()
    run = shamir.recovery(tmp_path, *shamir.lost)
    wrong = base64.b64encode(b"w" * 33).decode()
    run.typed = {"key_shares": " ".join([wrong, *others]), "corrected_share": right}
    result = run.run(key_shares=[])
    assert result.rc == 0, result.output
    shamir.assert_recovered()


def test_a_lost_node_with_newer_data_stops_the_recovery(lab: Lab, tmp_path: Path) -> None:
    loss = start(lab, "quorum-lag", awskms=False)
    origin, cluster = loss.origin, loss.origin.cluster
    try:
        loss.survivor.stop()
        cluster.client(loss.lost[1], origin.root_token).write_data("kv1/dr/late", data={"written": "on two nodes"})
        for node in loss.lost:
            node.kill()
        loss.survivor.start()
        pid = loss.survivor.pid
        refused = loss.recovery(tmp_path, *loss.lost).run()
        assert refused.rc == 2, refused.output
        assert f"{loss.names(loss.lost[1])[0]} is declared lost, but has newer data" in refused.flat_output
        loss.assert_untouched(pid)
        assert list(cluster.directory.glob("*/data/custodes-backup-*")) == loss.locks() == []
    finally:
        cluster.stop()


def test_failures_on_hosts_stop_the_recovery_before_the_next_change(lab: Lab, tmp_path: Path) -> None:
    loss = start(lab, "quorum-faults", awskms=False)
    first, second = sorted(loss.lost, key=loss.origin.cluster.nodes.index)
    for node in loss.lost:
        node.kill()
    wait_for("the survivor is not the leader", lambda: loss.survivor.health() != 200)
    run, pid = loss.recovery(tmp_path, *loss.lost), loss.survivor.pid
    survivor, stray = (run.variables[name] for name in loss.names(loss.survivor, first))

    with mock.patch.dict(survivor, vault_recovery_stop_command="false"):
        assert run.run().record["failed_task"].startswith("Step 4")
    loss.assert_untouched(pid)
    assert len(loss.locks()) == 3

    # The node is configured with another directory than the inventory says.
    (tmp_path / "other").mkdir()
    with mock.patch.dict(stray, vault_quorum_data_path=str(tmp_path / "other")):
        failed = replace(run, open_seconds=0).run()
    assert failed.record["failed_task"].startswith("Step 5"), failed.output
    assert (first.pid, second.pid, loss.survivor.health()) == (None, None, 200)
    assert not (second.data / "vault.db").exists()

    result = replace(run, unreachable=tuple(loss.names(second))).run(redundancy_timeout=0)
    assert (result.rc, result.record["redundant"]) == (0, False), result.output
    assert loss.names(second)[0] in result.record["steps"][-1]["detail"]["problem"]
    assert {secret["node"] for secret in result.record["secrets"]} == {loss.survivor.address, first.address}
    loss.origin.cluster.stop()


@pytest.mark.openbao
def test_emptied_nodes_of_an_active_site_b_vote_again(lab, tmp_path):
    cluster = lab.cluster("active-site-b", nodes=4, awskms=False, start=False)
    survivor, *lost, standby = cluster.nodes
    for node in (*lost, standby):
        config = json.loads(node.config_file.read_text())
        config["storage"]["raft"]["retry_join_as_non_voter"] = True
        node.config_file.write_text(json.dumps(config))
    cluster.start()
    cluster.initialize(shares=1, threshold=1, wait_voters=False)
    cluster.client().write("sys/storage/raft/autopilot/configuration", server_stabilization_time="1s")
    seeded = seed(cluster, None)
    for node in lost:
        cluster.client().write("sys/storage/raft/promote", server_id=node.name)
    wait_for("the site has three voters", lambda: cluster.voters() == 3)
    inventory = lab.inventory(cluster)
    for node in (*lost, standby):
        node.kill()
    wait_for("the survivor has lost the leadership", lambda: survivor.health() != 200)
    options = {"key_shares": cluster.keys, "auth": {"token": cluster.root_token}, "canaries": [seeded.canary]}
    recovery = QuorumRecovery.of_cluster(cluster, inventory, tmp_path / "run", **options)
    hosts = recovery.settings.hosts
    names = [hosts[1].name, hosts[2].name, standby.name]
    recovery.settings = change_settings(recovery.settings, hosts=hosts[:3], production=hosts, lost=names)

    result = recovery.run()
    assert result.rc == 0, result.output
    assert cluster.voters() == 3


@pytest.mark.openbao
def test_promoted_non_voters_stay_voters(lab: Lab, tmp_path: Path) -> None:
    cluster = lab.cluster("second-site", nodes=4, awskms=False, start=False)
    lost, *survivors = cluster.nodes
    for node in survivors:
        config = json.loads(node.config_file.read_text())
        config["storage"]["raft"]["retry_join_as_non_voter"] = True
        node.config_file.write_text(json.dumps(config))
    cluster.start()
    cluster.initialize(shares=1, threshold=1, wait_voters=False)
    cluster.client().write("sys/storage/raft/autopilot/configuration", server_stabilization_time="1s")
    seeded = seed(cluster, None)
    inventory = lab.inventory(cluster)
    index = lost.client().sys.read_leader_status()["raft_committed_index"]
    wait_for(
        "the non-voters have the canary",
        lambda: all(node.client().sys.read_leader_status()["raft_applied_index"] >= index for node in survivors),
    )
    lost.kill()

    def recovery(name, **login):
        options = {"lost": ["vault-1"], "key_shares": cluster.keys, "auth": login, "canaries": [seeded.canary]}
        return QuorumRecovery.of_cluster(cluster, inventory, tmp_path / name, **options)

    role = seeded.recovery
    denied = recovery("denied", auth_method="approle", role_id=role.role_id, secret_id=role.secret_id)
    assert denied.run(before={Step.START_LOST: kill}).rc == -9
    wait_for("autopilot has demoted the survivors", lambda: cluster.voters() == 1)
    # Both logins resume the same interrupted recovery.
    shutil.copytree(tmp_path / "denied", tmp_path / "allowed")

    result = denied.run()
    assert (result.rc, result.record["redundant"]) == (2, False), result.output
    assert all(f"bao operator raft promote {node.name}" in result.flat_output for node in survivors), result.output

    result = recovery("allowed", token=cluster.root_token).run()
    assert result.rc == 0, result.output
    state = cluster.client().read("sys/storage/raft/autopilot/state")["data"]
    # Autopilot demotes the nodes of any other type.
    assert {name: server["node_type"] for name, server in state["servers"].items()} == {
        node.name: "voter" for node in cluster.nodes
    }
    assert (cluster.voters(), result.record["redundant"]) == (4, True)
    cluster.stop()
