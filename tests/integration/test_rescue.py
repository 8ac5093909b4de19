# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read a secret from the backup while the cluster is down. The KMS is simulated."""

import json
import os
import signal
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.times import format_exact_time, parse_time
from integration.test_prove import spoil
from integration.test_replayed_snapshots import begin, write
from lab.disasters import start_worlds
from lab.playbook import Playbook
from lab.processes import wait_for
from lab.restored import node_options

pytestmark = pytest.mark.both_products
PATH, VALUE = "secret/infra/hypervisor", {"password": 'hunter2 {{ 1 + 1 }} "ä\\\n', "port": 22}


@pytest.fixture(scope="module")
def lost(lab, tmp_path_factory):
    """The log has two values of kv1/later that the escrow opens, and a third one after a new root key."""
    with start_worlds(lab, "rescued") as get:
        world = get("one").reset(tmp_path_factory.mktemp("lost"))
        world.store["log_key"] = "5c" * 32
        world.protected()
        world.escrowed()
        root = world.cluster.client()
        for name in ("hypervisor", "deleted"):
            root.secrets.kv.v2.create_or_update_secret(f"infra/{name}", VALUE)
        root.delete("secret/data/infra/deleted")
        root.sys.create_or_update_policy("one", 'path "secret/data/infra/hypervisor" { capabilities = ["read"] }')
        token = root.auth.token.create(policies=["one"], display_name="alice")["auth"]["client_token"]
        chain = begin(world)
        write(world, chain, "first")
        moment = format_exact_time(chain.complete_until)
        write(world, chain, "second")
        world.root_key_rotated()
        write(world, chain, "third")
    return SimpleNamespace(world=world, token=token, moment=moment)


def prepare(lost, directory, paths, has_kms=False, **variables):
    node = node_options(lost.world.lab, lost.world.cluster, directory / "work")
    if not has_kms:
        node["seal_options"]["kms_key_id"] = "alias/deleted"
    own = {"node": node, "paths": paths, "to": "rescued.json", "directory": "records"}
    variables = {"vault_store": lost.world.store, "vault_key_shares": lost.world.shares, **variables}
    variables |= {f"vault_secrets_{name}": value for name, value in own.items()}
    return Playbook(variables, directory / "run", None, "playbooks/recover_vault_secrets.yml")


def rescue(lost, directory, paths, *arguments, **variables):
    playbook = prepare(lost, directory, paths, **variables)
    finished = playbook.run("-vvv", *arguments)
    file, record = playbook.cwd / "rescued.json", playbook.cwd / "records/record.jsonl"
    values, event = (json.loads(one.read_text()) if one.exists() else None for one in (file, record))
    assert not [one for one in ("hunter2", lost.token, *lost.world.shares) if one in finished.output + str(event)]
    assert not (directory / "work/node").exists()
    output = " ".join(finished.output.split())
    return SimpleNamespace(rc=finished.rc, output=output, file=file, values=values, event=event)


def test_the_escrow_gives_a_second_of_the_log_and_no_file_is_replaced(lost, tmp_path):
    run = rescue(lost, tmp_path, ["secret/infra/", "kv1/later"], vault_secrets_snapshot=lost.moment)
    assert (run.rc, run.values) == (0, {PATH: VALUE, "kv1/later": {"value": "first"}}), run.output
    assert "Using the awskms seal" not in run.output
    assert "secret/infra/deleted" in run.output
    assert run.file.stat().st_mode & 0o777 == 0o600
    assert run.event["paths"] == ["kv1/later", PATH]
    assert parse_time(run.event["snapshot"]["moment"]) == parse_time(lost.moment)
    again = rescue(lost, tmp_path, "kv1/later")
    assert (again.rc, again.values) == (2, run.values)


def test_after_a_new_root_key_only_the_kms_gives_the_last_value(lost, tmp_path):
    newest = rescue(lost, tmp_path / "kms", "kv1/later", has_kms=True)
    assert newest.values == {"kv1/later": {"value": "third"}}, newest.output
    older = rescue(lost, tmp_path / "escrow", "kv1/later")
    assert older.values == {"kv1/later": {"value": "second"}}, older.output
    assert ["NEWER VALUES" in run.output for run in (newest, older)] == [False, True]


def test_a_login_gets_only_what_it_may_read(lost, tmp_path):
    login = {"vault_key_shares": [], "vault_secrets_vault": {"token": lost.token}}
    run = rescue(lost, tmp_path, [PATH, "secret/dr/canary"], has_kms=True, **login)
    assert (run.rc, run.values) == (2, {PATH: VALUE}), run.output
    assert run.event["operator"]["display_name"] == "token-alice"


def test_check_mode_explains_wrong_paths_and_writes_nothing(lost, tmp_path):
    paths = [f"{PATH} ", "secret/infra/deleted", "kv1/later"]
    run = rescue(lost, tmp_path, paths, "--check", vault_recovery_seal_lost=True)
    assert (run.rc, run.values, run.event) == (2, None, None)
    assert f"can see: {PATH}," in run.output
    assert "secret/infra/deleted is deleted" in run.output


def test_wrong_shares_do_not_wait_for_the_kms(lost, tmp_path):
    run = rescue(lost, tmp_path, PATH, vault_key_shares=[spoil(lost.world.shares[0]), lost.world.shares[1]])
    assert (run.rc, run.values) == (2, None)
    assert "unseal no escrow" in run.output
    assert "Using the awskms seal" not in run.output


def test_ctrl_c_leaves_no_data(lost, tmp_path):
    run = prepare(lost, tmp_path, PATH, has_kms=True).start()
    wait_for("the node starts", (tmp_path / "work/node/downloads/server.log").exists, 300)
    os.kill(run.pid, signal.SIGINT)
    assert run.finish().rc
    wait_for("its files are removed", lambda: not (tmp_path / "work/node").exists())


def test_an_inventory_can_call_the_controller_by_its_address(lost, tmp_path):
    (tmp_path / "hosts").write_text("[vault]\n127.0.0.1 ansible_connection=local\n")
    run = rescue(lost, tmp_path, PATH, "-i", str(tmp_path / "hosts"))
    assert run.values == {PATH: VALUE}, run.output
