# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test playbooks/recover-vault.yml with killed, concurrent and refused runs, and with wrong keys."""

from __future__ import annotations

import json
import re
import shutil
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from pathlib import Path

import pytest
import requests
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import VaultMissedRestoreError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.cluster import wait_for as wait_until
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.connection import Connection
from integration.run_ansible import Ansible
from lab import Lab, LabError
from lab.pki import write_private
from lab.playbook import (
    FORKED_MODULES,
    RESTART,
    RESTART_STANDBYS,
    Finished,
    Origin,
    Playbook,
    Run,
    make_origin,
)
from lab.processes import free_port, wait_for
from lab.vault import VaultNode

SKIP_REDUNDANCY_WAIT = {"vault_recovery_redundancy_timeout": 0}
"""For the tests that do not check whether the cluster is fault-tolerant again."""
PREFLIGHT = "Check every node and plan the recovery"
INITIALISE = "Initialize the first node"
RECORD_RESTORE = "Record the start of the restore"
RESTORE = "Wait for the Raft peers and restore the snapshot on the leader"
UNSEAL = "Unseal every node with the key shares of the source cluster"
READ = "Read every canary on every node"


@pytest.fixture(scope="module")
def single(lab: Lab) -> Origin:
    """A lost cluster of one node that was unsealed by KMS."""
    origin = make_origin(lab, "faults", nodes=1, database=False)
    origin.cluster.destroy()
    return origin


@contextmanager
def three_new_nodes(lab: Lab, origin: Origin, name: str) -> Iterator[Origin]:
    """Replace the nodes of a lost cluster with three empty nodes, which are not started yet."""
    cluster = lab.cluster(name, awskms=origin.cluster.auto_unseal, start=False)
    try:
        yield replace(origin, cluster=cluster, inventory=lab.inventory(cluster))
    finally:
        cluster.destroy()


@pytest.fixture
def lost(lab: Lab, single: Origin, tmp_path: Path) -> Iterator[Origin]:
    """Three new nodes for the snapshot of a cluster that was unsealed by KMS."""
    with three_new_nodes(lab, single, tmp_path.name) as origin:
        yield origin


@pytest.fixture
def shamir(lab: Lab) -> Iterator[Origin]:
    """Three new nodes for the snapshot of a cluster that was unsealed with key shares."""
    source = make_origin(lab, "faults-shamir", nodes=1, awskms=False, database=False)
    source.cluster.destroy()
    with three_new_nodes(lab, source, "faults-shamir-new") as origin:
        yield origin


def assert_recovered(origin: Origin) -> None:
    for node in origin.cluster.nodes:
        read = origin.cluster.client(node, origin.root_token).read("secret/data/dr/canary")
        assert read["data"]["data"] == origin.seed.value, node.name


def restart_all(origin: Origin) -> None:
    for node in origin.cluster.nodes:
        node.stop()
    for node in origin.cluster.nodes:
        node.start()


def read_journal(playbook: Playbook) -> dict[str, object]:
    """Return the state that a killed run recorded."""
    state: dict[str, object] = json.loads((playbook.directory / "journal.json").read_text())
    return state


def has_origin_data(origin: Origin) -> bool:
    """Return whether the first node has the source cluster's data."""
    return serves_origin_data(origin, origin.cluster.nodes[0])


def serves_origin_data(origin: Origin, node: VaultNode) -> bool:
    return bool(node.request("GET", "secret/data/dr/canary", token=origin.root_token, timeout=30).ok)


def test_recovery_finishes_after_a_kill_at_every_step_and_a_wrong_login(
    single: Origin, tmp_path: Path, request: pytest.FixtureRequest
) -> None:
    cluster, [node] = single.cluster, single.cluster.nodes
    # The other tests need the source cluster to be down.
    request.addfinalizer(cluster.destroy)
    cluster.start()
    playbook = single.playbook(tmp_path, login=single.seed.recovery, **SKIP_REDUNDANCY_WAIT)
    playbook.env = FORKED_MODULES

    # A concurrent recovery is refused, and the first one continues.
    first = playbook.start()
    first.wait_for_task(PREFLIGHT)
    first.pause()
    playbook.env = {**FORKED_MODULES, "TZ": "Asia/Tokyo"}
    second = playbook.run()
    playbook.env = FORKED_MODULES
    assert second.rc == 2, second.output
    assert f"Another recovery is running: ansible-playbook with process id {first.pid} " in second.flat_output
    assert node.health() == 501
    first.resume()

    # Running modules still finish, as they do when the controller loses its terminal.
    first.wait_for_task(INITIALISE)
    # Ansible prints a task's name before the module runs, so wait for the module's effect.
    wait_for("the module has initialized the node", lambda: node.health() != 501)
    first.kill()
    temporary_token = json.loads((playbook.directory / "init.json").read_text())["root_token"]
    assert "restore" not in read_journal(playbook)
    cluster.wait_active()
    assert node.request("GET", "auth/token/lookup-self", token=temporary_token).ok

    # Kill all processes after Vault has accepted the snapshot, but before the module returns.
    run = playbook.start()
    run.wait_for_task(RESTORE)
    wait_for("the restored cluster serves the origin's secret", lambda: has_origin_data(single))
    run.kill_all()
    assert read_journal(playbook)["restore"] == "begun"
    assert not node.request("GET", "auth/token/lookup-self", token=temporary_token).ok

    wrong_login = {"auth_method": "approle", "role_id": single.seed.recovery.role_id, "secret_id": "wrong"}
    failed = playbook.run(vault_recovery_auth=wrong_login)
    assert failed.rc == 2, failed.output
    assert "Login with auth_method approle (mount approle) was refused" in failed.flat_output
    assert failed.record["status"] == "failed"

    run = playbook.start()
    run.wait_for_task(READ)
    run.kill_all()
    rerun = playbook.run()
    assert rerun.rc == 0, rerun.output
    assert "skip the upload: a previous run sent the snapshot" in rerun.flat_output
    assert_recovered(single)
    assert rerun.record["runs"] == 5
    assert "init.json" not in [file.name for file in rerun.directory.iterdir()]


def test_shamir_recovery_without_inventory_finishes_after_a_kill(shamir: Origin, tmp_path: Path) -> None:
    """Recover without an inventory, as on Kubernetes, and with more key shares than the source cluster's threshold."""
    cluster = shamir.cluster
    cluster.start()
    base_playbook = shamir.playbook(
        tmp_path,
        login=shamir.seed.recovery,
        vault_recovery_nodes=cluster.addresses,
        vault_recovery_ca_cert=str(cluster.ca_file),
        vault_recovery_key_shares=list(shamir.keys),
    )
    assert len(shamir.keys) > shamir.threshold
    playbook = Playbook(base_playbook.variables, base_playbook.directory, env=FORKED_MODULES)
    too_few = playbook.run(vault_recovery_key_shares=[shamir.keys[0]] * 2)
    assert "Cannot recover with 1 distinct key shares: the snapshot needs at least 2." in too_few.flat_output
    assert {node.health() for node in cluster.nodes} == {501}
    for task, restored in ((RECORD_RESTORE, False), (UNSEAL, True)):
        run = playbook.start()
        run.wait_for_task(task)
        run.kill_all()
        assert (read_journal(playbook).get("restore") == "done") is restored
    finished = playbook.run()
    assert finished.rc == 0, finished.output
    assert_recovered(shamir)
    record = finished.record
    assert (record["runs"], record["redundant"]) == (4, True)
    space = next(check for check in record["checks"] if check["name"] == "free space on every node")
    assert space["result"] == "not checked"


def run_until_the_restore(lost: Origin, playbook: Playbook) -> Run:
    """Start the nodes and the playbook, and keep the first node the only voter of the temporary cluster.

    In a new cluster, autopilot promotes a node as soon as it joins. If a test killed that voter before the third node
    joins, the quorum would be lost.
    """
    configs = {node.config_file: node.config_file.read_text() for node in lost.cluster.nodes}
    for file, text in configs.items():
        config = json.loads(text)
        config["storage"]["raft"]["autopilot_reconcile_interval"] = "1h"
        file.write_text(json.dumps(config))
    lost.cluster.start()
    # After the next restart, autopilot works as usual.
    for file, text in configs.items():
        file.write_text(text)
    playbook.env = FORKED_MODULES
    run = playbook.start()
    run.wait_for_task(RECORD_RESTORE)
    return run


def recover_while_a_node_is_down(lost: Origin, playbook: Playbook) -> Finished:
    """Run the playbook, and make the last node miss the key change of the restore."""
    late_node = lost.cluster.nodes[2]
    run = run_until_the_restore(lost, playbook)
    run.pause()
    wait_for("it has joined", lambda: late_node.health() == 429)
    late_node.kill()
    run.resume()
    try:
        wait_for("the restored cluster serves the origin's secret", lambda: has_origin_data(lost))
    except LabError as error:
        run.kill_all()
        logs = "\n".join(node.log_tail() for node in lost.cluster.nodes)
        raise LabError(f"{error}\n{run.output[-3000:]}\n{logs}") from None
    late_node.start()
    return run.finish(600)


@pytest.mark.vault
def test_node_that_missed_the_key_change_is_reported_and_restarted(lost: Origin, tmp_path: Path) -> None:
    """Vault lets a node that was down during the restore join the restored cluster with its old keys."""
    cluster, late_node = lost.cluster, lost.cluster.nodes[2]
    nodes = {"vault_recovery_nodes": cluster.addresses, "vault_recovery_ca_cert": str(cluster.ca_file)}
    playbook = lost.playbook(tmp_path, login=lost.seed.recovery, **nodes)

    # Without an inventory, the playbook can only ask for a restart.
    stopped = recover_while_a_node_is_down(lost, replace(playbook, inventory=None))
    assert stopped.rc == 2, stopped.output
    assert "a node missed the restored keys" in stopped.record["problem"]
    assert "Stop Vault on all nodes, then start it on all nodes" in stopped.record["problem"]
    assert "not recognized" not in stopped.record["problem"]

    # The node is reported even if it serves requests. In another outcome of the race, it never reaches the leader.
    with suppress(LabError, requests.RequestException):
        wait_for("it has the restored data", lambda: serves_origin_data(lost, late_node), 30)
    clients = [VaultClient(Connection(url, ca_cert=str(cluster.ca_file))) for url in cluster.addresses]
    with pytest.raises(
        VaultMissedRestoreError,
        match=f"{late_node.address} (failed to load the restored keys|is standby without a path|returned HTTP 500)",
    ):
        wait_until(clients, "serving", 3)

    playbook.env = FORKED_MODULES
    finished = playbook.run()
    assert "Stop Vault on every node" in finished.flat_output
    assert RESTART in [step["name"] for step in finished.record["steps"]]
    if finished.rc != 0:
        # A node that was disconnected receives the restored data only now, and reads its keys at the next start.
        restart_all(lost)
        finished = playbook.run()
    assert finished.rc == 0, finished.output
    assert finished.record["redundant"] is True
    assert wait_until(clients, "serving", 60).leader_address == cluster.leader().address
    assert_recovered(lost)


@pytest.mark.both_products
def test_node_that_stays_down_is_excluded_and_joins_later(lost: Origin, tmp_path: Path) -> None:
    cluster = lost.cluster
    first, second, dead = cluster.nodes
    playbook = lost.playbook(tmp_path, login=lost.seed.recovery, **SKIP_REDUNDANCY_WAIT)
    run_until_the_restore(lost, playbook).kill_all()
    dead.kill()
    shutil.rmtree(dead.data)

    refused = playbook.run("--check")
    assert refused.rc == 2, refused.output
    partial_run = playbook.run(vault_recovery_nodes=[first.address, second.address])
    assert partial_run.rc == 0, partial_run.output
    for node in (first, second):
        assert serves_origin_data(lost, node), node.name
    # Simulate the node joining days later, on a new host with an empty data directory.
    dead.data.mkdir(mode=0o700)
    dead.start()
    wait_for("the node that was left out joins and serves", lambda: dead.health() in (200, 429, 473), 60)
    wait_for("the node serves the restored secret", lambda: serves_origin_data(lost, dead), 30)


@pytest.mark.openbao
def test_openbao_standbys_use_the_restored_mounts(lost: Origin, tmp_path: Path) -> None:
    """If standby reads are enabled (the default), each node serves root token requests without the active node."""
    cluster = lost.cluster
    cluster.configure(disable_standby_reads=None)
    cluster.start()
    # An address with a trailing slash refers to the same node.
    lost.inventory.write_text(re.sub(r'("vault_api_addr": "[^"]+)"', r'\1/"', lost.inventory.read_text()))
    playbook = lost.playbook(tmp_path, login=lost.seed.recovery, **SKIP_REDUNDANCY_WAIT)
    playbook.env = FORKED_MODULES
    finished = playbook.run()
    assert finished.rc == 0, finished.output
    # A separate race can also make a node miss the key change. The record then gives that as the reason.
    steps = [step["name"] for step in finished.record["steps"]]
    assert {RESTART, RESTART_STANDBYS} & set(steps), steps[-4:]
    assert [serves_origin_data(lost, node) for node in cluster.nodes] == [True] * 3


def test_every_reason_to_refuse_is_reported(lab: Lab, single: Origin, tmp_path: Path) -> None:
    """Report a node that is down, a node that is older than the snapshot, and a different seal."""
    cluster = lab.cluster("other-seal", nodes=1, awskms=False)
    snapshot = tmp_path / single.snapshot.name
    shutil.copy2(single.snapshot, snapshot)
    manifest = json.loads(single.snapshot.with_name(f"{snapshot.name}.json").read_text())
    changed = {**manifest, "vault_version": "99.0.0"}
    write_private(snapshot.with_name(f"{snapshot.name}.json"), json.dumps(changed).encode())
    down = f"https://127.0.0.1:{free_port()}"
    playbook = single.playbook(
        tmp_path,
        login=single.seed.recovery,
        vault_recovery_snapshot=str(snapshot),
        vault_recovery_nodes=[*cluster.addresses, down],
    )
    playbook.env = FORKED_MODULES
    refused = playbook.run()
    assert refused.rc == 2
    assert f"{down}: connection refused" in refused.flat_output
    older = f"runs {cluster.server}, but the snapshot is from {cluster.server.product} 99.0.0: install that version"
    assert older in refused.flat_output
    assert (
        f"The snapshot was sealed with '{single.cluster.seal_type}', but the nodes have a 'shamir' seal"
        in refused.flat_output
    )
    assert cluster.nodes[0].health() == 501
    assert refused.record["status"] == "failed"
    cluster.stop()


def test_the_manifest_of_another_snapshot_is_refused(single: Origin, ansible: Ansible, tmp_path: Path) -> None:
    snapshot = tmp_path / single.snapshot.name
    shutil.copy2(single.snapshot, snapshot)
    manifest = json.loads(single.snapshot.with_name(f"{snapshot.name}.json").read_text())
    write_private(snapshot.with_name(f"{snapshot.name}.json"), json.dumps({**manifest, "sha256": "0" * 64}).encode())
    assert "describes a different snapshot" in ansible.one("vault_raft_snapshot_find", path=str(snapshot))["msg"]


def test_latest_snapshot_without_a_store_is_refused(tmp_path: Path) -> None:
    variables = {"vault_recovery_nodes": ["https://127.0.0.1:1"], "vault_recovery_snapshot": "latest"}
    refused = Playbook(variables, tmp_path / "recovery", env=FORKED_MODULES).run()
    assert refused.rc == 2
    assert "The snapshot 'latest' needs vault_recovery_store" in refused.flat_output
    assert not (tmp_path / "recovery").exists()


def test_all_three_playbook_names_list_the_same_tasks(tmp_path: Path) -> None:
    names = ["custodes.security_dr.recover_vault", "playbooks/recover_vault.yml", "playbooks/recover-vault.yml"]
    listing = Playbook({}, tmp_path / "names", name=names[-1], env=FORKED_MODULES).run("--list-tasks", *names[:-1])
    assert listing.rc == 0, listing.output
    # Compare the task lists without the line that names the playbook.
    tasks = [section.partition("\n\n")[2].strip() for section in listing.output.split("\nplaybook: ")[1:]]
    assert len(tasks) == 3
    assert "play #1" in tasks[0]
    assert tasks == tasks[:1] * 3
