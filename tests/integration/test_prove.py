# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run prove_vault against real servers. The KMS is simulated."""

from __future__ import annotations

import base64
import json
import sys

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.facts import Regions
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof import restore_test
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.proof.report import find_failure
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.node_options import NodeOptions
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.own_objects import CANARY
from lab.binaries import OPENBAO, OPENBAO_2_7, binary
from lab.disasters import start_worlds
from lab.playbook import Playbook
from lab.processes import wait_for
from lab.proof import VALUE, furnished_world, run_proof
from lab.restored import node_options
from lab.stores import open_store


@pytest.fixture(scope="module")
def worlds(lab):
    with start_worlds(lab, "proven") as get:
        yield get


def spoil(share):
    data = base64.b64decode(share) if len(share) < 64 else bytes.fromhex(share)
    return base64.b64encode(bytes([data[0] ^ 1]) + data[1:]).decode()


def prove(world, **request):
    request = {"login": world.login, "key_shares": world.shares, **request}
    return run_proof(world.lab, world.cluster, world.store, world.directory, **request)


def list_results(checks):
    return {name: check["result"] for name, check in checks.items()}


def test_each_disaster_is_proven_until_the_keys_change(worlds, tmp_path):
    world = worlds("one").reset(tmp_path)
    world.protected()
    world.escrowed()
    world.backed_up()
    assert not world.assess()["no_login"]["proven_at"]
    index = world.cluster.client().sys.read_leader_status()["raft_committed_index"]

    record, checks = prove(world, key_shares=world.origin.keys)

    assert list_results(checks) == dict.fromkeys(("key_shares", "restore", "login", "secret", "escrow"), "proven")
    assert (find_failure(record), record["notes"]) == ("", [])
    assert world.cluster.client().sys.read_leader_status()["raft_committed_index"] == index
    proven = ("site_lost", "cluster_lost", "seal_key_lost", "secret_deleted", "no_login")
    world.regions = Regions("site-a", "site-c")
    rows = world.assess()
    assert {name: rows[name]["proven_at"] for name in proven} == dict.fromkeys(proven, record["proven_at"])
    world.rekeyed()
    world.backed_up()
    assert not world.assess()["no_login"]["proven_at"]


@pytest.mark.both_products
def test_a_rotated_seal_key_needs_a_later_restore_and_a_failed_proof_counts(worlds, tmp_path):
    world = worlds("transit").reset(tmp_path)
    transit = world.transit.client()

    def observe():
        rows = world.assess()
        return rows["cluster_lost"]["verdict"], "seal_key_rotated" in rows

    world.protected()
    assert observe() == ("survives", False)
    transit.write("transit/keys/seal/rotate")
    assert observe() == ("unknown", True)
    world.backed_up()
    assert prove(world, key_shares=())[1]["restore"]["result"] == "proven"
    assert observe() == ("survives", True)

    transit.write("transit/keys/seal/config", min_decryption_version=2)
    assert prove(world, key_shares=())[1]["restore"]["result"] == "failed"
    assert (observe(), world.assess()["cluster_lost"]["proven_at"]) == (("unknown", True), None)

    # This is the finding's fix.
    transit.write("transit/keys/seal/config", min_decryption_version=1)
    world.cluster.client().sys.step_down()
    wait_for("the root key has the new seal key", lambda: "seal_key_rotated" not in world.assess())
    world.backed_up()
    assert observe() == ("survives", False)


@pytest.mark.openbao
def test_a_canary_in_a_namespace_is_proven_and_recovered(worlds, tmp_path):
    world = worlds("one").reset(tmp_path)
    world.protected()
    root = world.cluster.client()
    root.write("sys/namespaces/team")
    root.write("team/sys/mounts/own", type="kv")
    root.write("team/own/canary", value=VALUE)
    root.write("team/sys/auth/userpass", type="userpass")
    root.write("team/sys/policies/acl/reader", policy='path "own/*" { capabilities = ["read"] }')
    root.write("team/auth/userpass/users/me", password=VALUE, token_policies="reader")
    world.backed_up()
    login = {"auth_method": "userpass", "username": "me", "password": VALUE}
    recovery = {"namespace": "team", "canaries": ["own/canary"]}
    checks = prove(world, login=login, recovery=recovery, key_shares=())[1]
    assert (checks["restore"]["result"], checks["login"]["result"]) == ("proven", "proven"), checks
    # The run fails, because this login cannot check the mounts of the other namespaces.
    assert not world.recover(world.store, login, **recovery)
    assert "RECOVERED. 1 open point." in world.outcome.output
    assert [subject.partition(" (")[0] for subject in world.outcome.record["postcheck"]["unchecked"]] == [
        "mounts in the child namespaces of the root namespace"
    ]


def test_wrong_shares_a_stale_login_and_a_missing_escrow_are_named(worlds, tmp_path):
    world = worlds("one").reset(tmp_path)
    world.protected()
    first, second, third = world.origin.keys
    login = {**world.login, "secret_id": "from-an-old-kit"}
    record, checks = prove(world, key_shares=[spoil(first), second, third[:-5], third], login=login)
    expected = {"key_shares": "failed", "restore": "proven", "login": "failed", "secret": "proven", "escrow": "failed"}
    assert list_results(checks) == expected
    assert [f"position {number}" in checks["key_shares"]["detail"] for number in range(1, 5)] == [True, False] * 2
    assert find_failure(record)
    assert world.assess()["no_login"]["verdict"] == "unknown"


def test_without_access_to_the_kms_the_escrow_proves_the_rest(worlds, tmp_path):
    world = worlds("one").reset(tmp_path)
    world.protected()
    world.escrowed()
    record, checks = prove(world, has_kms=False)
    assert [name for name, check in checks.items() if check["result"] != "proven"] == ["restore"]
    assert (checks["restore"]["result"], find_failure(record)) == ("not tested", "")
    world.root_key_rotated()
    world.backed_up()
    assert "another root key" in prove(world)[1]["escrow"]["detail"]


@pytest.fixture
def with_ldap(lab, tmp_path):
    with furnished_world(lab, OPENBAO, tmp_path) as world:
        yield world


def test_the_playbook_names_the_mounts_that_openbao_2_7_breaks(with_ldap, tmp_path):
    world, new = with_ldap, str(binary(OPENBAO_2_7))
    variables = {
        "vault_recovery_store": world.store,
        "vault_recovery_auth": world.login,
        "vault_recovery_canaries": [CANARY],
        "vault_secrets_node": node_options(world.lab, world.cluster, tmp_path / "work"),
        "vault_key_shares": world.shares,
        "vault_binary": new,
    }
    local = {"ansible_connection": "local", "ansible_become": False, "ansible_python_interpreter": sys.executable}
    node = {**local, "vault_api_addr": world.cluster.nodes[0].address, "vault_recovery_service": "custodes-lab-none"}
    inventory = tmp_path / "inventory.json"
    inventory.write_text(json.dumps({"vault": {"hosts": {"node": node}}}))
    playbook = Playbook(variables, tmp_path / "run", inventory, "playbooks/prove_vault.yml")
    finished = playbook.run("-v")
    assert finished.rc == 2, finished.output
    record = json.loads((playbook.cwd / "vault-proof.json").read_text())
    assert {check["result"] for check in record["checks"]} == {"proven"}
    upgrade = record["upgrade"]
    assert (upgrade["verdict"], upgrade["old_program_works"], len(upgrade["breaks"])) == ("breaks", False, 1)
    assert upgrade["dead_mounts"] == ["auth/my-ldap/", "auth/my-radius/", "my-ldap/"]
    assert all(one["total"] for one in upgrade["compared"])
    assert not [text for text in upgrade["not_tested"] if "configuration" in text]
    shown = finished.output + (playbook.cwd / "vault-proof.html").read_text() + json.dumps(record)
    assert not [secret for secret in (VALUE, *world.shares, world.login["secret_id"]) if secret in shown]


def test_the_restore_test_fails_if_its_program_lacks_a_plugin(with_ldap, tmp_path):
    options = node_options(with_ldap.lab, with_ldap.cluster, tmp_path / "work")
    node = NodeOptions(**{**options, "vault_binary": str(binary(OPENBAO_2_7)), "key_shares": with_ldap.shares})
    settings = restore_test.Settings([open_store(with_ldap.store)], node, [CANARY], 50, tmp_path / "report", None)
    report = restore_test.run(settings, {})
    assert (report["result"], "auth/my-ldap/ (ldap)" in report["problem"]) == ("failed", True)
