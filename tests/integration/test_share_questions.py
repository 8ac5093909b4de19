# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The playbooks ask for key shares on a terminal, and ask again after a wrong one. The KMS is simulated."""

import json
import os

import pytest
from integration.test_prove import spoil
from lab.disasters import start_worlds
from lab.operator_shell import create_home, type_command
from lab.playbook import Playbook, take_snapshot
from lab.restored import node_options


@pytest.fixture(scope="module")
def worlds(lab):
    with start_worlds(lab, "asked") as get:
        yield get


def protect(worlds, kind, directory):
    world = worlds(kind).reset(directory)
    world.protected()
    return world, node_options(world.lab, world.cluster, directory / "work")


def type_shares(world, playbook, answers=None, status=0, **variables):
    """The first holder makes a mistake, and corrects it after the second holder."""
    first, second = world.shares
    answers = answers or {"key share 1 of 2": spoil(first), "key share 2 of 2": second, "corrected key share": first}
    (world.directory / "own.json").write_text(json.dumps(variables))
    environment = create_home(world.directory, has_collection=True)
    environment["PATH"] += f"{os.pathsep}{world.cluster.server.path.parent}"
    command = f"ansible-playbook custodes.security_dr.{playbook} -e @own.json"
    run = type_command(command, world.directory, environment, answers, timeout=300)
    assert (run.rc, [pattern for pattern in answers if pattern not in run.asked]) == (status, []), run.output
    assert not [share for share in world.shares if share in run.output]
    return run.output


@pytest.mark.parametrize("kind", ["shamir", "one"])
def test_the_comparison_of_objects_asks(worlds, tmp_path, kind):
    world, node = protect(worlds, kind, tmp_path)
    world.cluster.client().write_data("secret/data/added", data={"data": {"a": "b"}})
    world.backed_up()
    variables = {"vault_store": world.store, "vault_secrets_node": node, "vault_diff_depth": "objects"}
    assert "secret/added" in type_shares(world, "diff_vault_snapshots", **variables)


def test_the_escrow_asks_again_if_its_node_refuses_the_shares(worlds, tmp_path):
    world, node = protect(worlds, "one", tmp_path)
    own = {"snapshot": str(take_snapshot(world.cluster, tmp_path / "source")), "stores": [str(tmp_path / "escrow")]}
    own |= {"seal": node["seal_options"], "seal_credentials": node["seal_credentials"], "binary": node["vault_binary"]}
    type_shares(world, "escrow_vault_snapshot", **{f"vault_escrow_{name}": value for name, value in own.items()})
    assert len(list(tmp_path.glob("escrow/*.snap"))) == 1


def test_an_escrow_snapshot_tests_the_recovery_shares_for_a_restore_of_secrets(worlds, tmp_path):
    world, node = protect(worlds, "one", tmp_path)
    world.escrowed()
    world.cluster.client().delete("secret/metadata/dr/canary")
    first, second = world.shares
    answers = {"key share 1 of 2": spoil(first), "key share 2 of 2": second, "corrected key share": first}
    live = {"url": world.connection.url, "ca_cert": str(world.cluster.ca_file), "token": world.origin.root_token}
    own = {"node": node, "paths": "secret/dr/canary", "vault": live}
    variables = {f"vault_secrets_{name}": value for name, value in own.items()}
    variables["vault_store"] = world.store
    type_shares(world, "recover_vault_secrets", {**answers, "Type yes": "yes"}, **variables)
    assert world.is_readable()


def test_the_rescue_asks(worlds, tmp_path):
    world, node = protect(worlds, "shamir", tmp_path)
    own = {"node": node, "paths": "secret/dr/canary", "to": "rescued.json"}
    variables = {f"vault_secrets_{name}": value for name, value in own.items()}
    variables["vault_store"] = world.store
    type_shares(world, "recover_vault_secrets", **variables)
    assert list(json.loads((tmp_path / "rescued.json").read_text())) == ["secret/dr/canary"]


def test_the_proof_tests_each_share_and_is_open_without_any(worlds, tmp_path):
    world, node = protect(worlds, "one", tmp_path)
    world.escrowed()
    first, second, third = world.origin.keys
    variables = {"vault_store": world.store, "vault_recovery_auth": world.login, "vault_secrets_node": node}
    answers = {"key share 1 of 1": third, "key share 1\\.": f"{first} {second} {spoil(third)}", "key share 4": ""}
    assert "All 3 different shares are right" in " ".join(
        type_shares(world, "prove_vault", answers, **variables).split()
    )
    unattended = Playbook(variables, tmp_path / "unattended", None, "playbooks/prove_vault.yml").run()
    assert (unattended.rc, "2 open points" in unattended.flat_output) == (2, True), unattended.output


def test_the_snapshot_of_another_cluster_is_a_risk(worlds, tmp_path):
    other, node = protect(worlds, "shamir", tmp_path)
    world = worlds("one").reset(tmp_path / "live")
    live = {"url": world.connection.url, "ca_cert": str(world.cluster.ca_file), "token": world.origin.root_token}
    own = {"node": node, "paths": "secret/dr/canary", "vault": live}
    variables = {"vault_key_shares": other.shares, **{f"vault_secrets_{name}": value for name, value in own.items()}}
    variables["vault_store"] = other.store
    playbook = Playbook(variables, tmp_path / "run", None, "playbooks/recover_vault_secrets.yml")
    refused = playbook.run()
    assert (refused.rc, "-e vault_secrets_allow_other_cluster=true" in refused.flat_output) == (2, True), refused.output
    accepted = playbook.run("--check", custodes_accept_risks="other_cluster")
    assert (accepted.rc, "Accepted risk" in accepted.output) == (0, True), accepted.output


def test_without_an_escrow_the_restore_of_secrets_asks_again(worlds, tmp_path):
    world, node = protect(worlds, "one", tmp_path)
    world.cluster.client().delete("secret/metadata/dr/canary")
    first, second = world.shares
    answers = {"key share 1 of 2": spoil(first), "key share 2 of 2": second, "corrected key share": first}
    live = {"url": world.connection.url, "ca_cert": str(world.cluster.ca_file), "token": world.origin.root_token}
    own = {"node": node, "paths": "secret/dr/canary", "vault": live}
    variables = {f"vault_secrets_{name}": value for name, value in own.items()}
    variables["vault_store"] = world.store
    type_shares(world, "recover_vault_secrets", {**answers, "Type yes": "yes"}, **variables)
    assert world.is_readable()


def test_without_an_escrow_the_rescue_asks_again(worlds, tmp_path):
    world, node = protect(worlds, "one", tmp_path)
    own = {"node": node, "paths": "secret/dr/canary", "to": "rescued.json"}
    variables = {f"vault_secrets_{name}": value for name, value in own.items()}
    variables["vault_store"] = world.store
    type_shares(world, "recover_vault_secrets", **variables)
    assert list(json.loads((tmp_path / "rescued.json").read_text())) == ["secret/dr/canary"]


def test_without_an_escrow_the_proof_asks_again(worlds, tmp_path):
    world, node = protect(worlds, "one", tmp_path)
    first, second, third = world.origin.keys
    variables = {"vault_store": world.store, "vault_recovery_auth": world.login, "vault_secrets_node": node}
    answers = {"key share 1 of 1": third, "key share 1\\.": f"{first} {second} {spoil(third)}", "key share 4": ""}
    # The check of the escrow snapshot fails.
    output = type_shares(world, "prove_vault", answers, status=2, **variables)
    assert "All 3 different shares are right" in " ".join(output.split())


def test_the_failure_of_a_comparison_without_key_shares_is_not_hidden(worlds, tmp_path):
    world, node = protect(worlds, "shamir", tmp_path)
    live = {"url": world.connection.url, "ca_cert": str(world.cluster.ca_file), "token": world.origin.root_token}
    own = {"node": node, "paths": "secret/dr/canary", "vault": live}
    variables = {f"vault_secrets_{name}": value for name, value in own.items()}
    variables["vault_store"] = world.store
    run = Playbook(variables, tmp_path / "run", None, "playbooks/recover_vault_secrets.yml").run()
    assert (run.rc, "neither restored_role_id nor key_shares is set" in run.flat_output) == (2, True), run.output
