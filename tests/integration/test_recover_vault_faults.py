# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the recovery with refused runs, wrong keys, and nodes that fail or cannot be stopped."""

from __future__ import annotations

import json
import shutil
import socket
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from pathlib import Path

import pytest
import requests
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import Code, VaultMissedRestoreError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.api_restore import upload
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore import write_steps
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.steps import Step
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.connection import Connection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.cluster import wait_for as wait_until
from integration.run_ansible import Ansible
from lab import Lab, LabError
from lab.balancer import balance_connections, balance_requests
from lab.pki import write_private
from lab.playbook import Origin, Playbook, make_origin
from lab.processes import free_port, wait_for
from lab.recovery import Recovery, kill
from lab.vault import VaultNode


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


def serves_origin_data(origin: Origin, node: VaultNode) -> bool:
    return bool(node.request("GET", "secret/data/dr/canary", token=origin.root_token, timeout=30).ok)


def test_wrong_login_is_corrected_without_a_second_restore(single, tmp_path, request):
    # The other tests need the source cluster to be down.
    request.addfinalizer(single.cluster.destroy)
    single.cluster.start()
    recovery = Recovery.of(single, tmp_path)
    failed = recovery.run(auth={**recovery.settings.auth, "secret_id": "not-the-secret-id"})
    assert (failed.failed_step, failed.code) == (Step.READ_CANARIES, Code.LOGIN_REFUSED), failed.output
    assert "not-the-secret-id" not in failed.output + json.dumps([recovery.journal, failed.record])
    (lock,) = (Path(host["vault_recovery_lock_path"]) for host in recovery.variables.values())
    assert lock.exists()
    other = recovery.run(directory=str(tmp_path / "other-controller"))
    assert (other.rc, "another recovery of this cluster" in other.output) == (2, True), other.output

    finished = recovery.run()
    assert (finished.rc, finished.action, finished.record["runs"]) == (0, "verify", 2), finished.output
    assert [name for name, _host in failed.commands + finished.commands] == ["stop", "write_data", "start"]
    assert_recovered(single)
    assert not lock.exists()


def test_login_from_another_network_is_not_blamed_on_its_age(single, tmp_path, request):
    request.addfinalizer(single.cluster.destroy)
    single.cluster.start()
    recovery = Recovery.of(single, tmp_path, canaries=["secret/missing"])
    assert recovery.run().failed_step is Step.POSTCHECK
    admin = single.cluster.client(token=single.root_token)
    for option, code in (
        ("token_bound_cidrs", Code.NEW_TOKEN_REFUSED),
        ("secret_id_bound_cidrs", Code.ADDRESS_REFUSED),
    ):
        admin.write_data(f"auth/approle/role/{option}", data={"role_id": option, option: ["192.0.2.0/24"]})
        secret_id = admin.write_data(f"auth/approle/role/{option}/secret-id")["data"]["secret_id"]
        failed = recovery.run(auth={"auth_method": "approle", "role_id": option, "secret_id": secret_id})
        assert (failed.failed_step, failed.code) == (Step.READ_CANARIES, code), failed.output
        assert option in failed.record["problem"]
        assert "expired" not in failed.record["problem"]
        assert "knows only the credentials" not in failed.record["problem"]


def test_shamir_recovery_without_inventory(shamir, tmp_path):
    """Recover with the API alone, and with more key shares than the source cluster's threshold."""
    shamir.cluster.start()
    assert len(shamir.keys) > shamir.threshold
    recovery = Recovery.of(shamir, tmp_path, hosts=False, key_shares=list(shamir.keys), redundancy_timeout=120)
    assert recovery.run(key_shares=[shamir.keys[0]] * 2).failed_step is Step.CHECK_RISKS
    assert {node.health() for node in shamir.cluster.nodes} == {501}
    finished = recovery.run()
    assert finished.rc == 0, finished.output
    assert_recovered(shamir)
    assert (finished.record["redundant"], finished.details("forced")) == (True, [True, True])
    space = next(check for check in finished.record["checks"] if check["name"] == "free space on every node")
    assert space["result"] == "not checked"


@contextmanager
def resolve_localhost(*hosts: str) -> Iterator[None]:
    """Simulate a DNS name with these loopback addresses."""
    resolve = socket.getaddrinfo

    def resolve_all(host, *arguments, **options):
        names = hosts if host == "localhost" else (host,)
        return [address for name in names for address in resolve(name, *arguments, **options)]

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(socket, "getaddrinfo", resolve_all)
        yield


@contextmanager
def name_with_two_addresses(first: VaultNode, second: VaultNode) -> Iterator[str]:
    """Yield a URL whose host name has one address for each node."""
    with (
        balance_connections([first]) as port,
        balance_connections([second], "127.0.0.2", port),
        resolve_localhost("127.0.0.1", "127.0.0.2"),
    ):
        yield f"https://localhost:{port}"


def add_ipv6_listener(node: VaultNode) -> None:
    config = json.loads(node.config_file.read_text())
    addresses = {"address": f"[::1]:{node.port}", "cluster_address": f"[::1]:{node.cluster_port}"}
    config["listener"] = [config["listener"], {"tcp": {**config["listener"]["tcp"], **addresses}}]
    write_private(node.config_file, json.dumps(config).encode())


def test_address_of_several_nodes_is_recognized(lab, lost, tmp_path):
    add_ipv6_listener(lost.cluster.nodes[2])
    lost.cluster.start()
    first, second, third = nodes = lost.cluster.nodes
    certificate = lab.authority.issue("balancer")
    recovery = Recovery.of(lost, tmp_path, hosts=False)
    several = "has more than one Vault server behind it"

    def assert_refused(outcome, cause):
        assert (outcome.rc, outcome.failed_step) == (2, Step.PLAN), outcome.output
        assert cause in outcome.output
        assert [node.health() for node in nodes] == [501] * 3

    def assert_accepted(*urls, **settings):
        planned = recovery.run(check=True, nodes=list(urls), **settings)
        assert (planned.rc, planned.action) == (0, "initialize"), planned.output

    with balance_connections(nodes) as port:
        url = f"https://127.0.0.1:{port}"
        assert_refused(recovery.run(nodes=[url]), f"{url} {several}")
        assert_accepted(url, accept_risks=["addresses"])
    with name_with_two_addresses(first, second) as url:
        assert_refused(recovery.run(nodes=[url]), f"{url} {several}")
    with name_with_two_addresses(first, first) as url:
        assert_accepted(url)
    with resolve_localhost("::1", "127.0.0.1"):
        assert_accepted(f"https://localhost:{third.port}")
    with balance_connections([first]) as port:
        url = f"https://127.0.0.1:{port}"
        assert_accepted(url, second.address, third.address)
        with_hosts = Recovery.of(lost, tmp_path)
        *others, last = with_hosts.settings.hosts
        refused = with_hosts.run(hosts=[*others, last._replace(url=url)])
        assert_refused(refused, f"{first.address} (vault-1) and {url} (vault-3) reach the same Vault server")
        assert not refused.commands
    with balance_requests([first], certificate, instances=2) as port:
        assert_accepted(f"https://127.0.0.1:{port}")

    # If the balancer ends TLS, empty nodes answer alike.
    with balance_requests(nodes, certificate) as port:
        url = f"https://127.0.0.1:{port}"
        for step in (Step.INITIALIZE, Step.PLAN):
            failed = recovery.run(nodes=[url])
            assert (failed.failed_step, failed.code) == (step, Code.SHARED_ADDRESS), failed.output
            assert f"{url} {several}" in failed.output
            assert "sys/health answered in turn" in failed.output
            assert "move its data aside" in failed.output
            assert "safety snapshot" not in failed.record["problem"]


def start_with_one_voter(cluster):
    """Start the nodes, and keep the first node the only voter of the temporary cluster.

    In a new cluster, autopilot promotes a node as soon as it joins. If a test killed that voter before the third node
    joins, the quorum would be lost.
    """
    configs = {node.config_file: node.config_file.read_text() for node in cluster.nodes}
    for file, text in configs.items():
        config = json.loads(text)
        config["storage"]["raft"]["autopilot_reconcile_interval"] = "1h"
        file.write_text(json.dumps(config))
    cluster.start()
    # After the next restart, autopilot works as usual.
    for file, text in configs.items():
        file.write_text(text)


@pytest.mark.vault
def test_node_that_missed_the_key_change_is_reported_and_restarted(lost, tmp_path, monkeypatch):
    """Vault lets a node that was down during a restore on all nodes join the restored cluster with its old keys."""
    cluster, late_node, restore = lost.cluster, lost.cluster.nodes[2], upload.restore

    def restore_while_a_node_is_down(*arguments, **options):
        wait_for("it has joined", lambda: late_node.health() == 429)
        late_node.kill()
        result = restore(*arguments, **options)
        wait_for("the restored cluster serves the secret", lambda: serves_origin_data(lost, cluster.nodes[0]))
        late_node.start()
        return result

    monkeypatch.setattr(upload, "restore", restore_while_a_node_is_down)
    start_with_one_voter(cluster)
    # Without an inventory, the recovery can only ask for a restart.
    stopped = Recovery.of(lost, tmp_path, hosts=False).run()
    assert (stopped.failed_step, stopped.code) == (Step.REPAIR, Code.MISSED_KEYS), stopped.output

    # The node is reported even if it serves requests. In another outcome of the race, it never reaches the leader.
    with suppress(LabError, requests.RequestException):
        wait_for("it has the restored data", lambda: serves_origin_data(lost, late_node), 30)
    clients = [VaultClient(Connection(url, ca_cert=str(cluster.ca_file))) for url in cluster.addresses]
    with pytest.raises(VaultMissedRestoreError, match=late_node.address):
        wait_until(clients, "serving", 3)

    recovery = Recovery.of(lost, tmp_path, redundancy_timeout=120)
    finished = recovery.run()
    assert ("stop", "vault-3") in finished.commands, finished.output
    if finished.rc != 0:
        # A node that was disconnected receives the restored data only now, and reads its keys at the next start.
        cluster.stop()
        cluster.start()
        finished = recovery.run()
    assert (finished.rc, finished.record["redundant"]) == (0, True), finished.output
    assert wait_until(clients, "serving", 60).leader_address == cluster.leader().address
    assert_recovered(lost)


@pytest.mark.both_products
def test_node_that_stays_down_is_excluded_and_joins_later(lost, tmp_path):
    """A run without hosts has left a temporary cluster of all nodes, so the next run continues through the API."""
    first, second, dead = lost.cluster.nodes
    start_with_one_voter(lost.cluster)
    assert Recovery.of(lost, tmp_path, hosts=False).run(before={Step.RESTORE: kill}).rc == -9
    wait_for("it has joined", lambda: second.health() == 429)
    dead.kill()
    shutil.rmtree(dead.data)

    recovery = Recovery.of(lost, tmp_path)
    assert recovery.run(check=True).failed_step is Step.PLAN
    serving = []
    before = {Step.RESTORE: lambda: serving.append(second.health())}
    finished = recovery.run(nodes=[first.address, second.address], before=before)
    assert (finished.rc, finished.action, serving) == (0, "continue", [429]), finished.output
    for node in (first, second):
        assert serves_origin_data(lost, node), node.name
    # Simulate the node joining days later, on a new host with an empty data directory.
    dead.data.mkdir(mode=0o700)
    dead.start()
    wait_for("the node that was left out joins and serves", lambda: dead.health() in (200, 429, 473), 60)
    wait_for("the node serves the restored secret", lambda: serves_origin_data(lost, dead), 30)


@pytest.mark.both_products
def test_stop_command_that_stops_nothing(lost, tmp_path, monkeypatch):
    """OpenBao's standbys need a restart, so its recovery is refused. Vault's uses the API instead."""
    monkeypatch.setattr(write_steps, "STOP_SECONDS", 0.5)
    lost.cluster.start()
    recovery = Recovery.of(lost, tmp_path)
    recovery.set_commands(stop="true")
    finished = recovery.run()
    assert finished.commands == (("stop", "vault-1"),)
    if lost.cluster.server.product == "OpenBao":
        assert finished.failed_step is Step.STOP_EMPTY, finished.output
        assert [node.health() for node in lost.cluster.nodes] == [501] * 3
        assert not any(Path(host["vault_recovery_lock_path"]).exists() for host in recovery.variables.values())
    else:
        # In a restore on all nodes, a standby can miss the keys. Only a restart repairs it.
        needs_restart = "The playbook could not restart them" in finished.flat_output
        assert needs_restart or finished.code is Code.MISSED_KEYS, finished.output
        assert (finished.rc, finished.record["restore"]) == (2, "done")
        assert serves_origin_data(lost, lost.cluster.leader())


def test_every_reason_to_refuse_is_reported(lab: Lab, single: Origin, tmp_path: Path) -> None:
    """Report a node that is down, a node that is older than the snapshot, and a different seal."""
    cluster = lab.cluster("other-seal", nodes=1, awskms=False)
    snapshot = tmp_path / single.snapshot.name
    shutil.copy2(single.snapshot, snapshot)
    manifest = json.loads(single.snapshot.with_name(f"{snapshot.name}.json").read_text())
    changed = {**manifest, "vault_version": "99.0.0"}
    write_private(snapshot.with_name(f"{snapshot.name}.json"), json.dumps(changed).encode())
    down = f"https://127.0.0.1:{free_port()}"
    refused = Recovery.of(single, tmp_path, snapshot=str(snapshot), nodes=[*cluster.addresses, down]).run()
    assert refused.failed_step is Step.PLAN
    assert f"{down}: connection refused" in refused.flat_output
    older = f"runs {cluster.server}, but the snapshot's cluster has run {cluster.server.product} 99.0.0"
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


def test_all_three_playbook_names_list_the_same_tasks(tmp_path: Path) -> None:
    names = ["custodes.security_dr.recover_vault", "playbooks/recover_vault.yml", "playbooks/recover-vault.yml"]
    listing = Playbook({}, tmp_path / "names", name=names[-1]).run("--list-tasks", *names[:-1])
    assert listing.rc == 0, listing.output
    # Compare the task lists without the line that names the playbook.
    tasks = [section.partition("\n\n")[2].strip() for section in listing.output.split("\nplaybook: ")[1:]]
    assert len(tasks) == 3
    assert "play #1" in tasks[0]
    assert tasks == tasks[:1] * 3
