# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the parts of playbooks/recover-vault.yml that depend on Ansible: prompts, connections and skipped tasks."""

import json
import os
import shutil
from dataclasses import replace

import pytest
from integration.test_store_contract import IDENTITY, RECIPIENTS, put
from lab.playbook import ROOT, Playbook, Run, ansible_playbook, make_origin, take_snapshot
from lab.processes import free_port, spawn, wait_for
from lab.stores import open_store
from lab.terminal import Terminal


@pytest.fixture(scope="module")
def origin(lab):
    origin = make_origin(lab, "playbook", nodes=1, database=False)
    origin.cluster.wipe_and_start()
    yield origin
    origin.cluster.destroy()


def is_untouched(origin):
    nodes = origin.cluster.nodes
    return all(node.health() == 501 and not node.config_file.with_name("recovery.lock").exists() for node in nodes)


@pytest.mark.openbao
@pytest.mark.parametrize("fault", ["unreachable", "no unit"])
def test_stop_command_that_cannot_work_is_found_before_a_change(lab, tmp_path, request, fault):
    """A standby of OpenBao must restart. A script simulates systemctl on a host without the unit."""
    origin = make_origin(lab, fault.replace(" ", "-"), nodes=2, database=False)
    request.addfinalizer(origin.cluster.destroy)
    origin.cluster.wipe_and_start()
    (systemctl := tmp_path / "systemctl").write_text(f'#!/bin/sh\necho "$1" >>{tmp_path}/calls; exit 4\n')
    systemctl.chmod(0o700)
    groups = json.loads(origin.inventory.read_text())
    hosts = groups["vault"]["hosts"]
    hosts["vault-1"]["vault_recovery_stop_command"] = "systemctl stop vault"
    if fault == "unreachable":
        hosts["vault-1"].update(ansible_connection="ssh", ansible_host="127.0.0.1", ansible_port=free_port())
    (inventory := tmp_path / "inventory.json").write_text(json.dumps(groups))
    playbook = origin.playbook(tmp_path, login=origin.seed.recovery)
    path = f"{tmp_path}:{playbook.environment['PATH']}"

    refused = replace(playbook, inventory=inventory, env={"PATH": path}).run("-vvv")

    assert refused.rc == 2, refused.output
    assert "vault_recovery_stop_command" in refused.record["problem"]
    assert is_untouched(origin)
    assert origin.seed.recovery.secret_id not in refused.output
    if fault == "no unit":
        assert (tmp_path / "calls").read_text().split() == ["status"]


def test_skipped_steps_do_not_report_a_recovery(origin, tmp_path):
    playbook = origin.playbook(tmp_path, login=origin.seed.recovery)
    skipped = playbook.run("--start-at-task", "Step 7*")
    assert skipped.rc == 2, skipped.output
    assert "--start-at-task" in skipped.flat_output
    assert is_untouched(origin)
    assert not playbook.directory.exists()


def test_operator_types_the_age_key_and_the_key_shares(lab, tmp_path, request):
    origin = make_origin(lab, "prompts", nodes=1, awskms=False, database=False)
    request.addfinalizer(origin.cluster.destroy)
    origin.cluster.wipe_and_start()
    (tmp_path / "store").mkdir(mode=0o700)
    options = {"type": "filesystem", "path": str(tmp_path / "store"), **RECIPIENTS}
    put(store := open_store(options), origin.snapshot.read_bytes(), origin.snapshot.name)
    manifest = json.loads(origin.snapshot.with_suffix(".snap.json").read_text())
    store.write_manifest(origin.snapshot.name, manifest)
    playbook = origin.playbook(
        tmp_path,
        login=origin.seed.recovery,
        vault_recovery_snapshot="latest",
        vault_recovery_store=options,
        vault_key_shares=[],
    )
    (variables := tmp_path / "variables.json").write_text(json.dumps(playbook.variables))
    request.addfinalizer((terminal := Terminal()).close)
    command = terminal.attach([*ansible_playbook(), "-vvv"])
    # As in the root of a clone.
    command += ["-i", str(origin.inventory), "-e", f"@{variables}", "recover-vault.yml"]
    with (log_file := tmp_path / "output").open("wb") as log:
        process = spawn(command, log, env={**playbook.environment, "TERM": "xterm", "PYTHONUNBUFFERED": "1"}, cwd=ROOT)
    run = Run(process, log_file, playbook.directory)
    request.addfinalizer(lambda: process.poll() is None and run.kill_all())

    def answer(prompt, text):
        wait_for(prompt, lambda: prompt in run.output and terminal.is_read_by(process.pid), 120)
        terminal.type(text)

    answer("Enter the private age key", f"# created: 2026-12-01T02:00:00Z\r# public key: age1\r{IDENTITY}\r")
    answer("Enter key share 1", "".join(f"Unseal Key {n}: {key}\r" for n, key in enumerate(origin.keys, 1)))
    finished = run.finish()

    assert finished.rc == 0, finished.output
    assert origin.cluster.client(token=origin.root_token).read(origin.seed.canary_v1)["data"] == origin.seed.value
    texts = finished.output + "".join(file.read_text() for file in playbook.directory.glob("recovery-*"))
    assert not [secret for secret in (str(IDENTITY), *origin.keys) if secret in texts]


@pytest.mark.openbao
def test_an_inventory_and_vault_store_are_enough(lab, tmp_path, request):
    origin = make_origin(lab, "kitless", nodes=1, awskms=False, database=False)
    request.addfinalizer((cluster := origin.cluster).destroy)
    client = cluster.client()
    client.sys.enable_secrets_engine("kv", path="custodes", options={"version": "1"})
    client.write("custodes/canary", value="ok")
    snapshot = take_snapshot(cluster, tmp_path / "store")
    manifest_file = snapshot.with_suffix(".snap.json")
    protected = {"recovery_login": {"role": "auth/custodes/role/recovery"}, "mounts": [{"path": "custodes/"}]}
    manifest_file.write_text(json.dumps({**json.loads(manifest_file.read_text()), "dependencies": protected}))
    cluster.wipe_and_start()
    playbook = Playbook({}, tmp_path / "vault-recovery")
    request.addfinalizer((terminal := Terminal()).close)
    command = terminal.attach([*ansible_playbook(), "-vvv", "-i", str(origin.inventory), "-e", "vault_store=./store"])
    environment = {**playbook.environment, "TERM": "xterm", "PYTHONUNBUFFERED": "1", "PWD": str(tmp_path)}
    environment["VAULT_CACERT"] = str(cluster.ca_file)
    with (log_file := tmp_path / "output").open("wb") as log:
        process = spawn([*command, "custodes.security_dr.recover_vault"], log, env=environment, cwd=tmp_path)
    run = Run(process, log_file, playbook.directory)
    request.addfinalizer(lambda: run.has_ended or run.kill_all())

    def answer(prompt, text):
        wait_for(prompt, lambda: run.has_ended or (prompt in run.output and terminal.is_read_by(process.pid)), 300)
        assert not run.has_ended, run.output[-3000:]
        terminal.type(f"{text}\r")

    answer("enter a token", origin.root_token)
    answer("Enter key share 1", " ".join(origin.keys))
    finished = run.finish()

    assert finished.rc == 0, finished.output[-3000:]
    assert [(read["path"], read["readable"]) for read in finished.record["secrets"]] == [("custodes/canary", True)]
    texts = finished.output + "".join(file.read_text() for file in playbook.directory.glob("*.*"))
    assert origin.root_token not in texts


def test_names_in_latin_1_and_with_a_quote(lab, tmp_path, request):
    origin = make_origin(lab, "latin", nodes=1, database=False)
    request.addfinalizer(origin.cluster.destroy)
    (directory := tmp_path / os.fsdecode(b"O'Hare caf\xe9")).mkdir()
    snapshot = directory / os.fsdecode(b"\xe9t\xe9.snap")
    shutil.copy(origin.snapshot, snapshot)
    origin.cluster.wipe_and_start()
    playbook = replace(origin.playbook(tmp_path, login=origin.seed.recovery), env={"PWD": str(directory)})

    recovered = playbook.run("-e", f"vault_recovery_snapshot=./{snapshot.name}")

    assert recovered.rc == 0, recovered.output
    assert recovered.record["snapshot"]["path"] == str(snapshot)
