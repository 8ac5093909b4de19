# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""One escrow snapshot opens the later snapshots of a real cluster. The KMS is simulated, or is a transit cluster."""

import json

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.steps import Step
from lab.binaries import server
from lab.disasters import start_worlds
from lab.playbook import take_snapshot
from lab.processes import wait_for
from lab.recovery import Recovery, kill


@pytest.fixture(scope="module")
def worlds(lab):
    with start_worlds(lab, "keyless") as get:
        yield get


def escrowed_world(worlds, kind, directory):
    world = worlds(kind).reset(directory)
    world.protected()
    world.escrowed()
    return world


def write(world, name):
    """Write a secret, and back it up."""
    world.cluster.client().write(f"kv1/{name}", value=name)
    return world.backed_up()


def list_written(world):
    keys = world.cluster.client(token=world.origin.root_token).list("kv1")["data"]["keys"]
    return [name for name in keys if name in ("first", "second", "third")]


def read_metric(world):
    lines = (world.directory / "metrics").read_text().splitlines()
    return [line.split()[1] for line in lines if line.startswith("vault_snapshot_escrow_outdated")]


def read_applied_index(node):
    return node.client().sys.read_leader_status().get("raft_applied_index", 0)


def return_to_the_kms(world, seal):
    """Follow the runbook vault-kms-lost.md: migrate each standby, and let one of them lead."""
    cluster, token = world.cluster, world.origin.root_token
    cluster.root_token = token
    cluster.wait_voters()
    cluster.configure(seal=seal)
    leader = cluster.leader()
    for node in [node for node in cluster.nodes if node is not leader] or [leader]:
        node.stop()
        node.start()
        for share in world.shares:
            node.client().sys.submit_unseal_key(share, migrate=True)
        wait_for("the node serves", lambda node=node: node.health() in (200, 429))
        wait_for("it knows the leader", lambda node=node: node.client().read("sys/leader").get("leader_address"))
    if len(cluster.nodes) > 1:
        leader.client(token).sys.step_down()
        wait_for(
            "another node leads", lambda: any(node.health() == 200 for node in cluster.nodes if node is not leader)
        )
    active = cluster.wait_active()
    wait_for("the migration is complete", lambda: not active.client().seal_status["migration"])
    index = active.client().sys.read_leader_status()["raft_committed_index"]
    for node in cluster.nodes:
        wait_for("it has the new seal", lambda node=node: read_applied_index(node) >= index)
    cluster.restart()


@pytest.mark.parametrize(
    "kind",
    [
        "one",
        pytest.param("three", marks=pytest.mark.vault),
        pytest.param("three-static", marks=pytest.mark.openbao),
        pytest.param("three-transit", marks=pytest.mark.both_products),
    ],
)
def test_the_last_write_comes_back_and_the_cluster_returns_to_a_kms(worlds, tmp_path, kind):
    is_openbao = server().product == "OpenBao"
    world = escrowed_world(worlds, kind, tmp_path)
    cluster, seal = world.cluster, world.cluster.seal
    cluster.client().sys.rotate_encryption_key()
    cluster.restart()
    client = cluster.client()
    namespace = "team/" if is_openbao else ""
    if namespace:
        client.write("sys/namespaces/team")
    client.write(f"{namespace}sys/mounts/later", type="kv")
    client.write(f"{namespace}later/secret", value="later")
    report = write(world, "first")
    assert (report.escrow_outdated, read_metric(world)) == (False, ["0"])
    assert not [remark for remark in report.remarks if "escrow" in remark.text]
    row = world.assess()["seal_key_lost"]
    assert (row["verdict"], row["fix"], report.snapshot["name"] in row["why"]) == ("survives", "", True)
    stored = world.s3.s3().list_objects_v2(Bucket=world.store["bucket"])["Contents"]

    # The login is older than the namespace, so it may not check it.
    assert world.seal_key_lost() is not bool(namespace)

    record = world.outcome.record
    open_points = [remark["text"] for remark in record["remarks"] if remark["kind"] == "open_point"]
    assert (record["status"], record["rpo_met"], world.is_readable()) == ("recovered", True, True)
    assert ["the namespace team/" in text for text in open_points] == [True] * bool(namespace)
    assert (record["snapshot"]["taken_at"], record["rejected_snapshots"]) == (report.snapshot["taken_at"], [])
    assert "vault-kms-lost.md" in record["required_actions"][0]
    assert world.s3.s3().list_objects_v2(Bucket=world.store["bucket"])["Contents"] == stored
    for node in cluster.nodes:
        assert node.client(world.origin.root_token).read(f"{namespace}later/secret")["data"] == {"value": "later"}
    return_to_the_kms(world, seal)
    assert list_written(world) == ["first"]
    assert cluster.client().seal_status["recovery_seal"]
    assert world.backed_up().escrow_outdated


@pytest.mark.both_products
def test_the_shares_of_its_day_open_later_snapshots_until_the_root_key_changes(worlds, tmp_path):
    world = escrowed_world(worlds, "one", tmp_path)
    old_shares = world.shares
    world.rekeyed()
    first = write(world, "first")
    assert (read_metric(world), "previous recovery key shares" in str(first.remarks)) == (["1"], True)
    # These are the steps of the guide for compromised key shares.
    world.root_key_rotated()
    world.cluster.client().sys.rotate_encryption_key()
    write(world, "second")
    newest = write(world, "third")
    assert (read_metric(world), "the root key" in str(newest.remarks)) == (["1"], True)
    world.save("rotated")

    world.rewind("rotated")
    assert not world.seal_key_lost(key_shares=[])
    assert (world.outcome.failed_step, ", empty" in world.outcome.output) == (Step.COMBINE, True)
    assert not world.seal_key_lost()
    assert (world.outcome.failed_step, world.cluster.nodes[0].health()) == (Step.COMBINE, 501)
    assert not world.seal_key_lost(key_shares=old_shares, snapshot=newest.snapshot["name"])
    assert (world.outcome.failed_step, world.cluster.nodes[0].health()) == (Step.COMBINE, 501)
    assert world.seal_key_lost(key_shares=old_shares)
    assert list_written(world) == ["first"]
    assert f"Skipped {newest.snapshot['name']}: it has another root key" in world.outcome.output

    world.rewind("rotated")
    world.escrowed()
    assert write(world, "third").escrow_outdated is False
    assert world.seal_key_lost()
    assert list_written(world) == ["first", "second", "third"]


def test_after_a_new_root_key_the_assessment_and_the_recovery_end_at_the_escrow_snapshot(worlds, tmp_path):
    world = escrowed_world(worlds, "one", tmp_path)
    world.root_key_rotated()
    write(world, "first")
    row = world.assess()["seal_key_lost"]
    assert ("-escrow-" in row["why"], "root key" in row["why"], bool(row["fix"])) == (True, True, True)

    assert world.seal_key_lost()

    assert "-escrow-" in world.outcome.record["snapshot"]["path"]
    assert list_written(world) == []


def test_an_escrow_snapshot_of_1_0_in_its_own_store_opens_a_directory_and_the_run_resumes(worlds, tmp_path):
    world = escrowed_world(worlds, "one", tmp_path)
    s3, bucket, own = world.s3.s3(), world.store["bucket"], tmp_path / "own"
    own.mkdir()
    for key in (one["Key"] for one in s3.list_objects_v2(Bucket=bucket, Prefix="prod/escrow/")["Contents"]):
        (own / key.rpartition("/")[2]).write_bytes(s3.get_object(Bucket=bucket, Key=key)["Body"].read())
    [file] = own.glob("*.json")
    manifest = json.loads(file.read_text())
    manifest["escrow_of"] = {name: manifest["escrow_of"][name] for name in ("sha256", "index")}
    manifest["passport"] = {name: value for name, value in manifest["passport"].items() if "_mark" not in name}
    file.write_text(json.dumps(manifest))
    write(world, "first")
    snapshot = take_snapshot(world.cluster, tmp_path / "cron", manifest=False)
    world.cluster.configure(seal=None)
    world.cluster.wipe_and_start()
    stores = [{"type": "filesystem", "path": str(own)}]
    recovery = Recovery.of(world.origin, tmp_path, snapshot=str(snapshot.parent), escrow_stores=stores, key_shares=[])
    recovery.typed = {"key_shares": " ".join(world.shares)}

    plan = recovery.run(check=True)
    assert (plan.rc, plan.action, recovery.directory.exists()) == (0, "initialize", False), plan.output
    assert recovery.run(after={Step.AWAIT_LEADER: kill}).rc == -9
    finished = recovery.run()

    assert (finished.rc, finished.action) == (0, "verify"), finished.output
    assert list_written(world) == ["first"]
    assert recovery.run().action == "nothing"
