# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Recover from a kit that was moved, as an operator who has only the Python packages and a terminal."""

import json
import os
import shlex
import shutil
import subprocess
import sys
import time
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.kit_record import (
    describe_kit,
    leave_note,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit import directory as kit_directory
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.content import Request
from integration.test_store_contract import put
from lab.canary import enable_audit
from lab.cloud import SeaweedFS
from lab.documented import commands
from lab.playbook import ROOT, Run, accessors, ansible_playbook, make_origin, take_snapshot
from lab.processes import spawn, wait_for
from lab.recovery import Recovery
from lab.restored import node_options
from lab.seed import seed
from lab.stores import open_store, spec
from lab.terminal import Terminal
from unit.vault.kit.test_kit import Cipher

PASSWORD = "pass {{ word }} ä"
READ_LOST_WINDOW = """
path "sys/audit" { capabilities = ["read", "sudo"] }
path "sys/audit-hash/*" { capabilities = ["update"] }
path "sys/namespaces/*" { capabilities = ["list"] }
path "auth/token/accessors/" { capabilities = ["list", "sudo"] }
path "auth/token/lookup-accessor" { capabilities = ["update"] }
"""


def describe_store(lab, bucket):
    return {
        "type": "s3",
        "bucket": bucket,
        "region": lab.moto.region,
        "endpoint_url": lab.moto.endpoint,
        "addressing_style": "path",
        "access_key": lab.moto.access_key,
        "secret_key": "store-secret-key",
        "on_missing_protection": "warn",
    }


def write_kit(lab, cluster, seeded, directory):
    """Write a kit whose bucket has a new snapshot, and move it through a ZIP file. Return its new path."""
    store = describe_store(lab, lab.moto.create_bucket(cluster.name))
    snapshot = take_snapshot(cluster, directory / "snapshots")
    put(opened := open_store(store), snapshot.read_bytes(), snapshot.name)
    opened.write_manifest(snapshot.name, json.loads(snapshot.with_suffix(".snap.json").read_text()))
    login = {"auth_method": "approle", "role_id": seeded.recovery.role_id}
    variables = {
        "vault_recovery_store": store,
        "vault_recovery_ca_cert": str(cluster.ca_file),
        # The snapshot knows only the oldest login.
        "vault_recovery_auth": {**login, "secret_id": "issued-last"},
        "vault_protect_previous_auth": [
            {**login, "secret_id": one} for one in (seeded.recovery.secret_id, "issued-second", "issued-third")
        ],
        "vault_recovery_canaries": [seeded.canary],
    }
    group = json.loads(lab.inventory(cluster).read_text())["vault"]
    local = {**group["vars"], "ansible_python_interpreter": sys.executable}
    hosts = {name: {**local, **host} for name, host in group["hosts"].items()}
    request = Request("id", "kit", variables, hosts)
    kit_directory.write_kit(directory / "first", request, Cipher(PASSWORD), ROOT, check_mode=False)
    shutil.unpack_archive(shutil.make_archive(directory / "kit", "zip", directory / "first"), directory / "moved kit")
    shutil.rmtree(directory / "first")
    return directory / "moved kit"


def run_in_kit(kit, command, *answers, records="vault-recovery", rc=0):
    """Run ansible-playbook with an empty home directory, and type the password and the other answers."""
    (home := kit.with_name("home")).mkdir(exist_ok=True)
    path = os.pathsep.join([str(Path(sys.executable).parent), os.environ["PATH"]])
    env = {"PATH": path, "HOME": str(home), "LANG": "C.UTF-8", "TERM": "xterm", "PYTHONUNBUFFERED": "1"}
    env["ANSIBLE_VERBOSITY"] = "3"
    terminal = Terminal()
    with (log_file := kit.with_name("output")).open("wb") as log:
        process = spawn(terminal.attach([*ansible_playbook(), *shlex.split(command)]), log, env=env, cwd=kit)
    run = Run(process, log_file, kit / records)

    def answer(prompt, text, is_asked):
        wait_for(prompt, lambda: process.poll() is not None or is_asked(prompt), 300)
        assert process.poll() is None, run.output[-5000:]
        terminal.type(f"{text}\r")

    try:
        answer("Vault password", PASSWORD, lambda prompt: prompt.encode() in terminal.read_echo())
        for prompt, text in answers:
            answer(prompt, text, lambda prompt: prompt in run.output and terminal.is_read_by(process.pid))
        finished = run.finish()
    finally:
        if process.poll() is None:
            run.kill_all()
        terminal.close()
    assert finished.rc == rc, finished.output[-5000:]
    assert PASSWORD not in finished.output
    return finished


def type_shares(cluster):
    return "Enter key share 1", " ".join(cluster.keys[: cluster.threshold])


def take_turns(cluster):
    assert cluster.threshold > 1
    prompts = [f"Enter key share {number + 1} of {cluster.threshold}" for number in range(cluster.threshold)]
    return list(zip(prompts, cluster.keys, strict=False))


def test_one_command_gives_a_report_that_passes_the_audit_of_the_guide(lab, tmp_path, request):
    origin = make_origin(lab, "kit-drill", nodes=1, awskms=False, database=False)
    request.addfinalizer((cluster := origin.cluster).destroy)
    kit = write_kit(lab, cluster, origin.seed, tmp_path)
    own = {"vault_secrets_node": node_options(lab, cluster, tmp_path / "work")}
    (kit / "group_vars/all/local.yml").write_text(json.dumps(own))
    shares = [(f"key share {number}.", share) for number, share in enumerate([*cluster.keys, ""], 1)]

    assert "canceled" in run_in_kit(kit, "dr-drill.yml", (shares[0][0], "\x03"), rc=2).output
    assert not list(kit.glob("dr-drills/*.json"))
    drilled = run_in_kit(kit, "dr-drill.yml", *shares)

    [file] = kit.glob("dr-drills/drill-*.json")
    record = json.loads(file.read_text())
    assert (record["mode"], record["scope"], record["verdict"]) == ("drill", ["vault"], "passed")
    assert record["not_drilled"]["alerting"] == ["dr_drill_alertmanagers"]
    assert "one isolated node" in (kit / "dr-drills/report.html").read_text()
    assert not [key for key in cluster.keys if key in drilled.output + file.read_text()]
    without_password = ["ssh-keygen", "-y", "-P", "", "-f", kit / "dr-drill-key/id_ed25519"]
    assert "passphrase" in subprocess.run(without_password, capture_output=True, text=True, check=False).stderr
    shutil.copytree(kit / "dr-drills", kit / "records")
    shutil.copy(kit / "dr-drill-key/allowed_signers", kit)
    guide = [command.text for command in commands((ROOT / "docs/guides/drills.md").read_text())]
    in_kit, by_auditor = (text.replace("HASH", record["sha256"]) for text in guide if "HASH" in text)
    for audit in (in_kit, by_auditor):
        output = run_in_kit(kit, audit.removeprefix("ansible-playbook ").replace("\\\n", "")).output
        assert "Each record has a valid signature" in output
        assert "Not checked" not in output


def test_a_moved_kit_runs_the_rehearsal_of_the_guide_which_keeps_its_own_records(lab, tmp_path, request):
    """The emptied node of the source cluster is the spare node."""
    origin = make_origin(lab, "kit-rehearsal", nodes=1, awskms=False, database=False)
    request.addfinalizer(origin.cluster.destroy)
    kit = write_kit(lab, origin.cluster, origin.seed, tmp_path)
    files = [file.read_text() for file in kit.rglob("*") if file.is_file()]
    assert not [text for text in (ROOT, sys.prefix, tmp_path, origin.cluster.ca_file) if str(text) in "".join(files)]
    (kit / "inventory.yml").rename(kit / "spare-nodes.yml")
    [command] = commands((ROOT / "docs/guides/recovery.md").read_text().split("## Rehearse\n")[1].split("\n#")[0])
    shares = take_turns(origin.cluster)
    origin.cluster.wipe_and_start()

    finished = run_in_kit(kit, command.text.removeprefix("ansible-playbook "), *shares, records="rehearsal")

    assert finished.record["status"] == "recovered"
    assert not (kit / "vault-recovery").exists()
    assert origin.cluster.client(token=origin.root_token).read(origin.seed.canary_v1)["data"] == origin.seed.value
    assert not [key for key in origin.keys if key in finished.output + finished.record_file.read_text()]
    assert f"task path: {kit}/collections/" in finished.output
    assert f"task path: {ROOT}" not in finished.output


def test_a_single_secret_comes_back_with_a_typed_token(lab, tmp_path, request):
    origin = make_origin(lab, "kit-secret", nodes=1, awskms=False, database=False)
    request.addfinalizer((cluster := origin.cluster).destroy)
    kit = write_kit(lab, cluster, origin.seed, tmp_path)
    own = {"vault_secrets_node": node_options(lab, cluster, tmp_path / "work")}
    (kit / "group_vars/all/local.yml").write_text(json.dumps(own))
    cluster.client().delete("secret/metadata/dr/canary")

    finished = run_in_kit(
        kit,
        "recover-vault-secrets.yml -e vault_secrets_paths=secret/dr/canary",
        ("Enter a token", cluster.root_token),
        type_shares(cluster),
        ("Type yes", "yes"),
    )

    assert cluster.client().read("secret/data/dr/canary")["data"]["data"] == origin.seed.value
    assert cluster.root_token not in finished.output
    assert (kit / "vault-secrets/record.jsonl").exists()


def test_a_quorum_recovery_stops_if_the_backups_have_left_the_store_of_its_kit(lab, tmp_path, request):
    origin = make_origin(lab, "kit-moved", nodes=1, awskms=False, database=False)
    request.addfinalizer((cluster := origin.cluster).destroy)
    kit = write_kit(lab, cluster, origin.seed, tmp_path)
    leave_note(spec(describe_store(lab, cluster.name)), describe_kit("id", [], {}, "", True), ["s3://new"], time.time())

    refused = run_in_kit(kit, "recover-vault-quorum.yml", ("Type yes", "no"), rc=2)

    assert "s3://new" in refused.output
    assert not list(kit.glob("vault-*/*.json"))


def test_the_lost_window_needs_a_token_only_for_the_repair(lab, tmp_path, request):
    origin = make_origin(lab, "kit-window", nodes=1, awskms=False, database=False)
    request.addfinalizer((cluster := origin.cluster).destroy)
    audit_log = enable_audit(cluster, tmp_path)
    client = cluster.client()
    policy = client.sys.read_acl_policy("recovery-verify")["data"]["policy"]
    client.sys.create_or_update_acl_policy("recovery-verify", policy + READ_LOST_WINDOW)
    leaked = client.auth.token.create(policies=["default"])["auth"]["accessor"]
    kit = write_kit(lab, cluster, origin.seed, tmp_path)
    client.auth.token.revoke_accessor(leaked)
    (fetched := kit / "audit-logs/vault-1/var/log/vault").mkdir(parents=True)
    shutil.copy(audit_log, fetched)
    cluster.wipe_and_start()
    recovery = Recovery.of(origin, tmp_path, snapshot=str(tmp_path / "snapshots")).run()
    shutil.copytree(recovery.directory, kit / "vault-recovery")
    # As the page describes for other addresses.
    (kit / "inventory.yml").rename(kit / "new-nodes.yml")

    run_in_kit(kit, "-i new-nodes.yml review-lost-window.yml", rc=2)
    assert leaked in accessors(cluster, origin.root_token)
    finished = run_in_kit(
        kit,
        "-i new-nodes.yml review-lost-window.yml -e vault_lost_window_until=end",
        ("Enter a token", origin.root_token),
        ("Objects to withdraw", "yes"),
    )

    assert leaked not in accessors(cluster, origin.root_token)
    assert origin.root_token not in finished.output


@pytest.mark.openbao
def test_the_quorum_recovery_asks_for_a_token_to_promote_non_voters(lab, tmp_path, request):
    cluster = lab.cluster("kit-quorum", nodes=3, awskms=False, start=False)
    request.addfinalizer(cluster.destroy)
    lost, *survivors = cluster.nodes
    for node in survivors:
        config = json.loads(node.config_file.read_text())
        config["storage"]["raft"]["retry_join_as_non_voter"] = True
        node.config_file.write_text(json.dumps(config))
    cluster.start()
    cluster.initialize(shares=1, threshold=1, wait_voters=False)
    cluster.client().write("sys/storage/raft/autopilot/configuration", server_stabilization_time="1s")
    kit = write_kit(lab, cluster, seed(cluster, None), tmp_path)
    index = lost.client().sys.read_leader_status()["raft_committed_index"]
    wait_for(
        "the non-voters have the canary",
        lambda: all(node.client().sys.read_leader_status()["raft_applied_index"] >= index for node in survivors),
    )
    lost.kill()

    finished = run_in_kit(
        kit,
        "recover-vault-quorum.yml -e vault_quorum_lost=vault-1",
        type_shares(cluster),
        ("Enter a token", cluster.root_token),
        records="vault-quorum",
    )

    assert (finished.record["status"], finished.record["redundant"]) == ("recovered", True)
    servers = cluster.client().read("sys/storage/raft/autopilot/state")["data"]["servers"]
    assert {server["node_type"] for server in servers.values()} == {"voter"}
    assert cluster.root_token not in finished.output + finished.record_file.read_text()


def test_a_kit_with_a_rotated_key_asks_for_the_new_one(lab, tmp_path, request):
    """SeaweedFS checks keys, unlike moto."""
    origin = make_origin(lab, "kit-key", nodes=1, awskms=False, database=False)
    request.addfinalizer(origin.cluster.destroy)
    (tmp_path / "s3").mkdir()
    (s3 := SeaweedFS(tmp_path / "s3")).start()
    request.addfinalizer(s3.kill)
    kit = write_kit(lab, origin.cluster, origin.seed, tmp_path)
    store = {"type": "s3", "bucket": s3.create_bucket("rotated"), "region": s3.region, "endpoint_url": s3.endpoint}
    store |= {"addressing_style": "path", "server_side_encryption": "none"}
    key = {"access_key": s3.access_key, "secret_key": s3.secret_key}
    put(open_store(store | key), origin.snapshot.read_bytes(), origin.snapshot.name)
    outdated = {"vault_recovery_store": store | dict.fromkeys(key, "rotated-key")}
    (kit / "group_vars/all/local.yml").write_text(json.dumps(outdated))
    answers = [*((f"Enter the {name}", value) for name, value in key.items()), type_shares(origin.cluster)]
    origin.cluster.wipe_and_start()

    finished = run_in_kit(kit, "recover-vault.yml", *answers)

    assert (finished.record["status"], finished.record["backups"]["running"]) == ("recovered", False)
    assert s3.secret_key not in finished.output + finished.record_file.read_text()
