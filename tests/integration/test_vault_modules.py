# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test every Vault module with real clusters, in check mode and in repeated runs."""

from __future__ import annotations

import base64
import json
import os
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.archive import verify_file
from integration.run_ansible import Ansible, check_and_apply_twice, task
from lab import Lab
from lab.playbook import Playbook, take_snapshot
from lab.processes import free_port, wait_for
from lab.seed import Seed
from lab.vault import VaultCluster, VaultNode

pytestmark = pytest.mark.quick


@pytest.fixture
def fresh(lab: Lab, tmp_path: Path) -> Iterator[VaultCluster]:
    """Provide an uninitialized cluster of one node with a Shamir seal."""
    fresh = lab.cluster(tmp_path.name, nodes=1, awskms=False)
    yield fresh
    fresh.stop()


@pytest.fixture
def standby(cluster: VaultCluster) -> VaultNode:
    return next(node for node in cluster.nodes if node is not cluster.leader())


def _connection_options(cluster: VaultCluster, node: VaultNode | None = None) -> dict[str, Any]:
    return {"url": (node or cluster.nodes[0]).address, "ca_cert": str(cluster.ca_file)}


def _as_root(cluster: VaultCluster) -> dict[str, Any]:
    return {**_connection_options(cluster), "token": cluster.root_token}


def _as_recovery(cluster: VaultCluster, seeded: Seed) -> dict[str, Any]:
    role = seeded.recovery
    return {
        **_connection_options(cluster),
        "auth_method": "approle",
        "role_id": role.role_id,
        "secret_id": role.secret_id,
    }


def _changed(results: list[dict[str, Any]]) -> list[bool]:
    assert not any(result.get("failed") for result in results), results
    return [result["changed"] for result in results]


@pytest.mark.slow
@pytest.mark.vault
def test_playbook_hides_keys_tokens_and_values_and_refuses_to_show_them(
    ansible: Ansible, cluster: VaultCluster, seeded: Seed, fresh: VaultCluster
) -> None:
    """Test Ansible's part of no_log. Vault is needed because OpenBao does not generate a root token by default."""
    keys, read = cluster.keys[: cluster.threshold], {"path": [seeded.canary], "token": cluster.root_token}
    ansible.secrets += [*cluster.keys, *seeded.value.values()]
    created, generated, with_values, without_values, *refused = ansible.run_by_playbook(
        [
            task("vault_operator_init", no_log=True, url=fresh.addresses[0]),
            task("vault_generate_root", no_log=True, key_shares=keys),
            task("vault_secret_info", no_log=True, values=True, **read),
            task("vault_secret_info", **read),
            task("vault_generate_root", key_shares=keys),
            task("vault_secret_info", values=True, **read),
        ],
        **_connection_options(cluster),
    )
    assert len(created["init"]["unseal_keys_b64"]) == 5
    fresh.unseal_all(created["init"]["unseal_keys_b64"])
    assert cluster.leader().request("POST", "auth/token/revoke-self", token=generated["token"]).status_code == 204
    assert [result["secrets"][0]["values"] for result in (with_values, without_values)] == [seeded.value, None]
    assert ["no_log" in result["msg"] for result in refused] == [True, True]


@pytest.mark.both_products
def test_reports_health_of_leader_and_standby(ansible: Ansible, cluster: VaultCluster, standby: VaultNode) -> None:
    leader = cluster.leader()
    without_token = [
        *check_and_apply_twice("vault_health_info", url=leader.address),
        task("vault_health_info", url=standby.address),
    ]
    results = ansible.run(without_token, ca_cert=str(cluster.ca_file))
    assert _changed(results) == [False] * 5
    active, other = results[1], results[4]
    assert (active["state"], active["http_status"], active["is_leader"]) == ("active", 200, True)
    assert (other["state"], other["http_status"], other["is_leader"]) == ("standby", 429, False)
    for result in (active, other):
        assert result["leader_address"] == leader.address
        assert (result["serving"], result["sealed"], result["initialized"]) == (True, False, True)
        assert (result["cluster_name"], result["seal"]["type"], result["autopilot"]) == (
            "shared",
            cluster.seal_type,
            None,
        )


@pytest.mark.both_products
def test_health_has_the_autopilot_state_with_a_privileged_token(
    ansible: Ansible, cluster: VaultCluster, seeded: Seed, standby: VaultNode
) -> None:
    root, login = _as_root(cluster), _as_recovery(cluster, seeded)
    bad = "hvs.not-a-token-of-this-cluster"
    results = ansible.run(
        [
            task("vault_health_info", **root),
            task("vault_health_info", **login),
            task("vault_health_info", **{**root, "url": standby.address}),
            task("vault_health_info", **{**root, "token": bad}),
            task("vault_health_info", **{**login, "secret_id": "no-such-secret-id"}),
        ]
    )
    for result in results[:3]:
        assert sorted(server["id"] for server in result["autopilot"]["servers"]) == ["shared-1", "shared-2", "shared-3"]
        assert result["problem"] is None
    for result in results[3:]:
        assert (result["reachable"], result["autopilot"]) == (True, None)
    assert "was refused" in results[4]["problem"]


@pytest.mark.both_products
def test_reports_the_health_of_unavailable_nodes(ansible: Ansible, fresh: VaultCluster) -> None:
    unreachable = f"https://127.0.0.1:{free_port()}"
    uninitialized, down = ansible.run(
        [
            task("vault_health_info", **_connection_options(fresh)),
            task("vault_health_info", **{**_connection_options(fresh), "url": unreachable}),
        ]
    )
    assert (uninitialized["state"], uninitialized["http_status"]) == ("not initialized", 501)
    assert (uninitialized["initialized"], uninitialized["serving"]) == (False, False)
    assert (down["reachable"], down["serving"], down["http_status"]) == (False, False, None)
    assert unreachable in down["problem"]
    fresh.initialize(shares=5, threshold=3)
    fresh.stop()
    fresh.start()
    sealed = ansible.one("vault_health_info", **_as_root(fresh))
    assert (sealed["state"], sealed["http_status"], sealed["sealed"]) == ("sealed", 503, True)
    seal = sealed["seal"]
    assert (seal["type"], seal["threshold"], seal["shares"], seal["progress"]) == ("shamir", 3, 5, 0)


@pytest.mark.both_products
def test_cluster_info_supports_every_wait_for_value(ansible: Ansible, cluster: VaultCluster, seeded: Seed) -> None:
    goals = ("reachable", "unsealed", "serving", "redundant")
    results = ansible.run(
        [
            *check_and_apply_twice("vault_cluster_info"),
            *(task("vault_cluster_info", token=cluster.root_token, wait_for=goal) for goal in goals),
            task("vault_cluster_info", **_as_recovery(cluster, seeded), wait_for="redundant"),
        ],
        ca_cert=str(cluster.ca_file),
        nodes=cluster.addresses,
    )
    assert _changed(results) == [False] * 9
    for result in results:
        assert [node["url"] for node in result["nodes"]] == cluster.addresses
        assert result["leader_address"] == cluster.leader().address
        assert result["waiting_for"] == []
    assert [result["peers"] for result in results[:4]] == [None] * 4
    for result in results[4:]:
        assert [peer["voter"] for peer in result["peers"]] == [True] * 3
    for result in results[7:]:
        assert (result["autopilot"]["healthy"], result["autopilot"]["failure_tolerance"]) == (True, 1)


def test_init_refuses_to_show_or_lose_the_keys(ansible: Ansible, fresh: VaultCluster, tmp_path: Path) -> None:
    existing_file = tmp_path / "taken.json"
    existing_file.write_text('{"root_token": "of-another-cluster"}')
    results = ansible.run(
        [
            task("vault_operator_init"),
            task("vault_operator_init", output_file=str(existing_file)),
            task("vault_operator_init", output_file=str(tmp_path / "no" / "directory")),
            task("vault_operator_init", output_file=str(tmp_path / "init.json"), key_shares=3, key_threshold=4),
            task("vault_operator_init", check=True, no_log=True),
        ],
        **_connection_options(fresh),
    )
    types = [result.get("error_type") for result in results]
    assert types == ["VaultConfigError", "FileError", "FileError", "VaultConfigError", None]
    assert "no_log" in results[0]["msg"]
    assert "not overwritten" in results[1]["msg"]
    assert results[4]["changed"] is True
    assert existing_file.read_text() == '{"root_token": "of-another-cluster"}'
    assert fresh.nodes[0].health() == 501


@pytest.mark.both_products
def test_init_writes_the_keys_to_a_file(ansible: Ansible, fresh: VaultCluster, tmp_path: Path) -> None:
    file = tmp_path / "init.json"
    options = {**_connection_options(fresh), "output_file": str(file), "key_shares": 3, "key_threshold": 2}
    assert _changed(ansible.run([task("vault_operator_init", check=True, **options)])) == [True]
    assert not file.exists()
    assert fresh.nodes[0].health() == 501
    assert _changed(ansible.run([task("vault_operator_init", **options)])) == [True]
    assert file.stat().st_mode & 0o777 == 0o600
    before = file.read_bytes()
    init = json.loads(before)
    assert (len(init["unseal_keys_b64"]), init["unseal_threshold"]) == (3, 2)
    ansible.secrets += [init["root_token"], *init["unseal_keys_b64"]]
    rerun = ansible.run(
        [
            task("vault_operator_init", check=True, **options),
            task("vault_operator_init", **options),
            task("vault_unseal", **_connection_options(fresh), key_shares=init["unseal_keys_b64"]),
        ]
    )
    assert _changed(rerun) == [False, False, True]
    assert file.read_bytes() == before
    fresh.wait_active()
    assert fresh.nodes[0].request("GET", "auth/token/lookup-self", token=init["root_token"]).status_code == 200


@pytest.mark.both_products
def test_init_returns_working_unseal_keys_if_no_log_is_set(ansible: Ansible, fresh: VaultCluster) -> None:
    connection = _connection_options(fresh)
    runs = check_and_apply_twice("vault_operator_init", no_log=True, key_threshold=2, **connection)
    created, rerun = ansible.run(runs)[1:4:2]
    assert (created["changed"], rerun["changed"]) == (True, False)
    assert "init" not in rerun
    keys = created["init"]["unseal_keys_b64"]
    wrong_share = base64.b64encode(os.urandom(33)).decode()
    results = ansible.run(
        [
            task("vault_unseal", check=True, key_shares=keys),
            task("vault_unseal", key_shares=keys[:1]),
            task("vault_unseal", key_shares=keys[:1]),
            task("vault_unseal", key_shares=[wrong_share]),
            task("vault_unseal", key_shares=keys[:1]),
            task("vault_unseal", key_shares=keys[1:2], reset=True),
            *check_and_apply_twice("vault_unseal", key_shares=keys[:2]),
        ],
        **connection,
    )
    assert (results[0]["changed"], results[0]["sealed"], results[0]["progress"]) == (True, True, 0)
    assert (results[1]["changed"], results[1]["sealed"], results[1]["progress"]) == (True, True, 1)
    assert (results[2]["changed"], results[2]["progress"]) == (False, 1)
    assert results[3]["error_type"] == "VaultConfigError"
    assert "key share 1 of 1" in results[3]["msg"]
    assert fresh.nodes[0].address in results[3]["msg"]
    assert (results[4]["progress"], results[5]["progress"]) == (1, 1)
    assert _changed(results[6:]) == [True, True, False, False]
    assert (results[7]["sealed"], results[7]["threshold"], results[7]["shares"]) == (False, 2, 5)
    fresh.wait_active()


@pytest.mark.both_products
def test_takes_snapshots_to_a_file_and_to_a_directory(
    ansible: Ansible, cluster: VaultCluster, seeded: Seed, standby: VaultNode, tmp_path: Path
) -> None:
    role, file, directory = seeded.snapshot, tmp_path / "one.snap", tmp_path / "many"
    directory.mkdir()
    results = ansible.run(
        [
            *check_and_apply_twice("vault_raft_snapshot", dest=str(file), max_age=3600),
            *check_and_apply_twice("vault_raft_snapshot", dest=str(directory), max_age=3600),
            task("vault_raft_snapshot", dest=str(file)),
            *check_and_apply_twice("vault_raft_snapshot_info", path=str(file)),
            *check_and_apply_twice("vault_raft_snapshot_find", path=str(directory)),
        ],
        **_connection_options(cluster, standby),
        auth_method="approle",
        role_id=role.role_id,
        secret_id=role.secret_id,
    )
    assert _changed(results) == [True, True, False, False] * 2 + [True] + [False] * 8
    assert sorted(path.name for path in tmp_path.iterdir()) == ["ansible-home", "many", "one.snap", "one.snap.json"]
    names = sorted(path.name for path in directory.iterdir())
    assert [name[:9] for name in names] == ["shared-20"] * 2
    assert names[1] == f"{names[0]}.json"
    assert results[5]["path"] == results[7]["path"] == str(directory / names[0])
    snapshot, first, info, found = results[8], results[1], results[9], results[13]
    assert snapshot["sha256"] == info["sha256"] == verify_file(file).sha256 != first["sha256"]
    assert found["sha256"] == results[5]["sha256"]
    assert found["rejected"] == []
    assert snapshot["cluster_id"] == cluster.nodes[0].request("GET", "sys/health").json()["cluster_id"]
    assert info["manifest"]["node"] == cluster.leader().address
    assert snapshot["key_counts"]["logical"] > 5
    assert {path.stat().st_mode & 0o777 for path in (file, *directory.iterdir())} == {0o600}


@pytest.mark.slow
@pytest.mark.usefixtures("seeded")
def test_playbooks_take_list_and_compare_snapshots(cluster: VaultCluster, tmp_path: Path) -> None:
    old = take_snapshot(cluster, store := tmp_path / "store")
    cluster.client().sys.create_or_update_policy("between-snapshots", 'path "none" { capabilities = ["deny"] }')
    login = {"token": cluster.client().auth.token.create(num_uses=1)["auth"]["client_token"]}
    variables = {
        "vault_snapshot_ca_cert": str(cluster.ca_file),
        "vault_snapshot_auth": login,
        "vault_snapshot_nodes": [f"https://127.0.0.1:{free_port()}", *cluster.addresses],
        "vault_snapshot_dest": str(store),
        "vault_recovery_store": {"type": "filesystem", "path": str(store), "log_key": "5c" * 32},
        "vault_secrets_node": {"work_directory": str(tmp_path / "work")},
        "vault_recovery_snapshot": "2026-12-01/node.snap",
        "vault_diff_old": f"file://{old}",
    }
    playbook = Playbook(variables, tmp_path / "run", None, "playbooks/diff_vault_snapshots.yml")
    run = playbook.run("playbooks/snapshot_vault.yml", "playbooks/list_vault_snapshots.yml")
    cluster.client().sys.delete_policy("between-snapshots")
    assert run.rc == 0, run.output
    [new] = set(store.glob("*.snap")) - {old}
    taken, listed, compared = re.split(r"PLAY \[(?:List|Compare) ", run.output, maxsplit=2)
    assert (new.name in taken, new.name in listed, old.name in listed) == (True, True, True)
    assert "between-snapshots" in compared
    assert (", authentic" in listed, "5c" * 32 in run.output) == (True, False)


@pytest.mark.vault
def test_generates_and_revokes_root_tokens(ansible: Ansible, cluster: VaultCluster) -> None:
    # The first node of an inventory can be a standby.
    standby = next(node for node in cluster.nodes if node is not cluster.leader())
    connection, keys = _connection_options(cluster, standby), cluster.keys[: cluster.threshold]
    ansible.secrets += cluster.keys
    refused, too_few_shares, wrong_shares, *results = ansible.run(
        [
            task("vault_generate_root", key_shares=keys),
            task("vault_generate_root", no_log=True, key_shares=keys[:1]),
            task("vault_generate_root", no_log=True, key_shares=["ab" * 33, "cd" * 33]),
            *check_and_apply_twice("vault_generate_root", no_log=True, key_shares=keys),
        ],
        **connection,
    )
    assert [result["error_type"] for result in (refused, too_few_shares, wrong_shares)] == ["VaultConfigError"] * 3
    assert "no_log" in refused["msg"]
    assert "2 key shares are required" in too_few_shares["msg"]
    assert "refused key share 2 of 2" in wrong_shares["msg"]
    assert _changed(results) == [True] * 4
    assert [result.get("token") is None for result in results] == [True, False, True, False]
    tokens = [results[1]["token"], results[3]["token"]]
    assert tokens[0] != tokens[1]
    for token in tokens:
        looked_up = cluster.leader().request("GET", "auth/token/lookup-self", token=token).json()
        assert looked_up["data"]["policies"] == ["root"]
        cluster.leader().request("POST", "auth/token/revoke-self", token=token)
    assert cluster.leader().request("GET", "sys/generate-root/attempt").json()["started"] is False


@pytest.mark.vault
def test_cancels_an_existing_attempt_only_on_request(ansible: Ansible, cluster: VaultCluster) -> None:
    leader, keys = cluster.leader(), cluster.keys[: cluster.threshold]
    attempt = leader.request("PUT", "sys/generate-root/attempt", json={}).json()
    refusal, replacement = ansible.run(
        [
            task("vault_generate_root", no_log=True, key_shares=keys),
            task("vault_generate_root", no_log=True, key_shares=keys, cancel_existing=True),
        ],
        **_connection_options(cluster, leader),
    )
    assert attempt["started"] is True
    assert refusal["error_type"] == "VaultApiError"
    assert "another attempt is in progress" in refusal["msg"]
    assert replacement["changed"] is True
    assert leader.request("POST", "auth/token/revoke-self", token=replacement["token"]).status_code == 204


def test_reads_secrets_and_revokes_their_leases(
    ansible: Ansible, lab: Lab, cluster: VaultCluster, seeded: Seed
) -> None:
    paths = [seeded.canary, seeded.canary_v1, "database/creds/readonly"]
    bad = ["secret/dr/missing", "secret/app/api", "nowhere/at/all"]
    # Use a token instead of a login, because logging out would also revoke the leases.
    token = cluster.client().auth.token.create(policies=["recovery-verify"])["auth"]["client_token"]
    ansible.secrets += seeded.value.values()
    before = _roles(lab)
    readable, unreadable, refused, with_values, all_nodes = ansible.run(
        [
            task("vault_secret_info", path=paths, check=True),
            task("vault_secret_info", path=[*paths, *bad]),
            task("vault_secret_info", path=paths[:1], values=True),
            task("vault_secret_info", path=paths[:2], values=True, no_log=True),
            task("vault_secret_info", path=paths[:2], nodes=cluster.addresses, wait_timeout=30),
        ],
        **{**_connection_options(cluster), "token": token},
    )
    for result in (readable, unreadable):
        kv2, kv1, dynamic = result["secrets"][:3]
        assert (kv2["kind"], kv2["fields"], kv2["version"], kv2["values"]) == ("kv2", ["value"], 1, None)
        assert (kv1["kind"], kv1["fields"], kv1["values"]) == ("kv1", ["value"], None)
        assert (dynamic["kind"], dynamic["fields"]) == ("dynamic", ["password", "username"])
        assert (dynamic["lease_duration"], dynamic["lease_revoked"]) == (3600, True)
        revoked = {"lease_id": dynamic["lease_id"]}
        response = cluster.leader().request("PUT", "sys/leases/lookup", token=cluster.root_token, json=revoked)
        assert response.status_code == 400, response.text
    assert (readable["readable"], unreadable["readable"]) == (True, False)
    missing, forbidden, no_mount = unreadable["secrets"][3:]
    assert [secret["readable"] for secret in (missing, forbidden, no_mount)] == [False] * 3
    assert "The secret secret/dr/missing does not exist at" in missing["problem"]
    assert "permission denied" in forbidden["problem"]
    assert no_mount["problem"]
    assert refused["error_type"] == "VaultConfigError"
    assert [secret["values"] for secret in with_values["secrets"]] == [seeded.value] * 2
    assert [secret["node"] for secret in all_nodes["secrets"]] == [
        url for url in cluster.addresses for _unused in range(2)
    ]
    wait_for("the roles of the leases are dropped", lambda: _roles(lab) <= before)


def _roles(lab: Lab) -> set[str]:
    """Return the database roles that Vault created, including those of deleted clusters."""
    return {name for (name,) in lab.postgres.query("SELECT rolname FROM pg_roles WHERE rolname LIKE 'v-%'")}
