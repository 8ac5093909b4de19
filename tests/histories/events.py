# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The events of a history. One that returns a function lasts through the next event, and that function ends it."""

import json
import math
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError, SnapshotError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.destinations import moves
from lab import backup
from lab.disasters import rotate_root_key, store_escrow
from lab.playbook import take_snapshot
from lab.processes import LabError, wait_for
from lab.proof import run_proof
from lab.stores import spec
from lab.writer import MOUNT

from . import trials
from .ledger import Kind, Trial

STORE_DELAY = 11
LARGE_MOUNT_KEYS = 200
LOGINS = 100


def restart(estate):
    estate.cluster.stop()
    estate.start(estate.cluster)


def rekey(estate):
    estate.keys = tuple(backup.rekey(estate.admin, estate.keys, estate.product == "openbao")[:2])
    estate.ledger.keys_changed_at = time.time()


def rotate_root(estate):
    if estate.product == "vault" and not estate.seal:
        # There, only a rekey replaces the root key.
        rekey(estate)
    else:
        rotate_root_key(estate.cluster, estate.keys)
        estate.ledger.keys_changed_at = time.time()


def rotate_seal(estate):
    estate.kms.client().write(f"transit/keys/{estate.name}/rotate")
    # The server encrypts its root key again when it starts.
    restart(estate)
    estate.ledger.keys_changed_at = time.time()


def retire_seal(estate):
    rotate_seal(estate)
    kms, path = estate.kms.client(), f"transit/keys/{estate.name}"
    kms.write(f"{path}/config", min_decryption_version=kms.read(path)["data"]["latest_version"])
    estate.ledger.retired_at = time.time()


def upgrade(estate):
    estate.is_upgraded = True
    estate.install(estate.cluster, estate.seal, is_upgraded=True)
    restart(estate)


def delete_mount(estate):
    path = f"app-{next(estate.numbers)}"
    estate.admin.sys.enable_secrets_engine("kv", path)
    _write_many(estate.admin, path)
    estate.moments.append(estate.mark("mounted"))
    estate.admin.sys.disable_secrets_engine(path)


def delete_most(estate):
    """A mass deletion: the removed mount has most of the keys. A recovery may have brought the mount back."""
    if "large/" not in estate.admin.sys.list_mounted_secrets_engines()["data"]:
        estate.admin.sys.enable_secrets_engine("kv", "large")
    for number in range(LARGE_MOUNT_KEYS):
        estate.admin.write(f"large/{number}", value="filler")
    back_up(estate)
    estate.admin.sys.disable_secrets_engine("large")
    estate.ledger.is_suspect = True
    estate.mark("deleted")
    back_up(estate)


def revoke_logins(estate):
    """The logins have most of the keys, but their end is no loss of data."""
    estate.admin.write("auth/token/roles/app", orphan=True)
    for _number in range(LOGINS):
        estate.admin.write("auth/token/create/app", policies=["default"], ttl="1h")
    back_up(estate)
    estate.admin.write("sys/leases/revoke-prefix/auth/token/create/app", sync=True)
    estate.mark("revoked")
    back_up(estate)


def move_store(estate):
    """Do what protect_vault does for a new store, which the agent can reach. Somebody keeps the old kit."""
    estate.agent.kill()
    estate.survey()
    old = estate.store
    estate.add_store()
    file = estate.agent.directory / "snapshot.json"
    config = json.loads(file.read_text())
    config["destinations"][0]["bucket"] = estate.bucket.name
    file.write_text(json.dumps(config))
    estate.ledger.escrow_keys = ()
    _heal_store(estate)
    back_up(estate)
    estate.start_agent()
    cluster_id = estate.admin.sys.read_seal_status()["cluster_id"]
    record = {"cluster_id": cluster_id, "versions": [], "nodes": {}, "obstacle": "", "has_program": True}
    moves.write_from_controller([spec(old)], [spec(estate.store)], record)


def back_up(estate):
    estate.run_backup(estate.agent)
    estate.survey()


def escrow(estate):
    store_escrow(estate.lab, estate.cluster, estate.keys, estate.store, estate.make_directory("escrow"))
    estate.ledger.escrow_keys = estate.keys


def prove(estate):
    if estate.wait_archived(estate.agent):
        with suppress(LabError):
            estate.agent.run("raft-log", "--prove")
    with suppress(CustodesError):
        directory, login = estate.make_directory("proof"), {"token": estate.token}
        started_at = time.time()
        try:
            record, checks = run_proof(
                estate.lab, estate.cluster, estate.store, directory, login=login, key_shares=estate.keys
            )
        except SnapshotError:
            # A proof that can choose no snapshot stores its failure too.
            estate.has_failed_proof = True
            return
        estate.has_failed_proof |= any(check["result"] == "failed" for check in checks.values())
        has_present_keys = started_at - record["source"]["age_seconds"] > estate.ledger.keys_changed_at
        if has_present_keys and checks.get("escrow", {}).get("result") == "proven":
            trials.require_survival(estate, "seal_key_lost", "the assessment agrees with the proof")


def slow_store(estate):
    """The store delays a backup, and the cluster accepts writes meanwhile."""
    estate.proxy.seen.clear()
    with ThreadPoolExecutor() as pool, estate.proxy.holding():
        job = pool.submit(back_up, estate)
        wait_for("the backup lists the store", lambda: job.done() or "ListObjectsV2" in estate.proxy.seen)
        time.sleep(STORE_DELAY)
        estate.moments.append(estate.mark("delayed"))
        estate.mark("mistake")
    job.result()


def absent_store(estate):
    """Only the agents lose the store. The operator still reaches it."""
    estate.proxy.fail("unavailable")
    estate.absent_since = min(estate.absent_since, time.time())
    return lambda: _heal_store(estate)


def _heal_store(estate):
    estate.proxy.heal()
    estate.absent_since = math.inf


def stop_agent(estate):
    estate.agent.kill()
    estate.is_agent_stopped = True

    def end():
        estate.is_agent_stopped = False
        estate.start_agent()

    return end


def step_clock(estate):
    """Simulated: the agent's wall clock is a day ahead."""
    file = estate.agent.directory / "clock-ahead"
    file.touch()
    estate.ledger.is_suspect = True
    return file.unlink


def damage_snapshot(estate):
    _damage_newest(estate, Kind.BACKUP)


def damage_log(estate):
    _damage_newest(estate, Kind.SEGMENT)


def _damage_newest(estate, kind):
    """A new store can still be empty."""
    if stored := [one for one in estate.survey() if one.kind is kind]:
        estate.bucket.damage(max(stored, key=lambda one: one.name).key)


def foreign(estate):
    """The cluster that has the seal key stores a snapshot under production's prefix."""
    for file in take_snapshot(estate.kms, estate.make_directory("foreign")).parent.iterdir():
        estate.bucket.write(f"prod/{file.name}", file.read_bytes())
    estate.ledger.is_suspect = True


def clone_snapshot(estate):
    staging = estate.create_cluster("staging")
    estate.restore(staging, take_snapshot(estate.cluster, estate.make_directory("clone")))
    _use_clone(estate, staging, estate.create_agent(staging.nodes[0]))


def clone_disk(estate):
    staging = estate.create_cluster("staging")
    agent = estate.create_agent(staging.nodes[0])
    estate.copy_disk(staging, agent)
    estate.start(staging)
    _use_clone(estate, staging, agent)


def _use_clone(estate, staging, agent):
    """Staging uses production's store for a while, and production is idle."""
    staging.client().write(f"{MOUNT}/markers/{next(estate.numbers):03}-STAGING", value="staging")
    _write_many(staging.client(), MOUNT)
    if estate.has_log:
        agent.launch()
        estate.wait_archived(agent, 20)
    else:
        estate.run_backup(agent)
    agent.kill()
    staging.destroy()
    estate.ledger.is_suspect = True
    estate.moments.append(time.time())


def restore_by_hand(estate):
    """The agent keeps running. The abandoned branch has the higher Raft index, and a snapshot."""
    snapshot, names = take_snapshot(estate.cluster, estate.make_directory("by-hand")), estate.read_markers()
    _write_many(estate.admin, MOUNT, 40)
    estate.mark("abandoned")
    back_up(estate)
    estate.wait_archived(estate.agent)
    estate.survey()
    estate.node.kill()
    estate.ledger.fork(time.time(), names, is_by_hand=True)
    estate.ledger.is_suspect = True
    estate.restore(estate.cluster, snapshot)
    estate.mark("restored")
    back_up(estate)
    estate.moments.append(time.time())


def recover(estate):
    """Lose the cluster, recover its latest state, and carry on."""
    trials.lose_cluster(estate, [Trial()], carries_on=True)


def rewind(estate):
    """Recover to the moment before the previous event, and carry on."""
    marker = estate.ledger.list_markers()[-2:][0]
    trials.lose_cluster(estate, [Trial(marker.acknowledged)], carries_on=True)


def _write_many(client, mount, count=10):
    for number in range(count):
        client.write(f"{mount}/filler/{number % 10}", value="filler")
