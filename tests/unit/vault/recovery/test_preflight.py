# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that the recovery plan replaces a cluster's data only if the operator confirmed the cluster name."""

from __future__ import annotations

from dataclasses import asdict, replace
from datetime import datetime, timedelta, timezone
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.plan import (
    CONTINUE,
    INITIALIZE,
    NOTHING,
    REPLACE,
    VERIFY,
    Plan,
    PlanInputs,
    plan,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.planning.plan_summary import (
    describe_plan,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.planning.requirements import (
    get_needed_bytes,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.health import NodeHealth
from hypothesis import given
from hypothesis import strategies as st

NOW = datetime(2026, 11, 24, 3, 30, tzinfo=timezone.utc)
SEAL = {"type": "awskms"}
URL, OTHER, THIRD = (f"https://vault-{number}:8200" for number in (1, 2, 3))


def node(url: str = URL, **facts: Any) -> dict[str, Any]:
    return NodeHealth(**{"url": url, "reachable": True, "version": "1.21.0", "seal": SEAL, **facts}).to_dict()


def fresh_node(url: str = URL, **facts: Any) -> dict[str, Any]:
    return node(url, **{"http_status": 501, "initialized": False, "sealed": True, **facts})


def sealed_node(url: str = URL) -> dict[str, Any]:
    return node(url, http_status=503, initialized=True, sealed=True)


def serving_node(url: str = URL, name: str | None = "prod", cluster_id: str | None = "id-1") -> dict[str, Any]:
    return node(url, http_status=200, initialized=True, sealed=False, cluster_name=name, cluster_id=cluster_id)


def dead_node(url: str = URL) -> dict[str, Any]:
    return node(url, reachable=False, problem=f"{url}: connection refused.", version=None, seal=None)


SNAPSHOT: dict[str, Any] = {
    "path": "/backups/prod.snap",
    "taken_at": "2026-11-24T02:00:00+00:00",
    "state_size": 100 * 2**20 + 1,
    "manifest": {"vault_version": "1.21.0", "seal_type": "awskms"},
}
BASE_INPUTS = PlanInputs([fresh_node(URL), fresh_node(OTHER), fresh_node(THIRD)], SNAPSHOT)
STARTED: dict[str, Any] = {"restore": "begun"}
KEYS: dict[str, Any] = {"has_init_file": True}
SNAPSHOT_OF_ID_2 = {"snapshot": {**SNAPSHOT, "manifest": {**SNAPSHOT["manifest"], "cluster_id": "id-2"}}}
RENAMED = [serving_node(name="temporary"), *({**serving_node(url), "http_status": 429} for url in (OTHER, THIRD))]


def decide(nodes: list[dict[str, Any]], **facts: Any) -> Plan:
    return plan(replace(BASE_INPUTS, nodes=nodes, **facts))


@pytest.mark.parametrize(
    ("nodes", "facts", "action"),
    [
        ([fresh_node(), fresh_node(OTHER)], {}, INITIALIZE),
        # An earlier attempt left its keys and its journal, but the data on its nodes was wiped.
        ([fresh_node(), fresh_node(OTHER)], {**KEYS, "restore": "done"}, INITIALIZE),
        # The run was killed between initialization and restore. The token identifies the cluster, unless it is sealed.
        ([serving_node(), serving_node(OTHER)], {**KEYS, "temporary_token_valid": True}, CONTINUE),
        ([serving_node(), fresh_node(OTHER)], {**KEYS, "temporary_token_valid": True}, CONTINUE),
        ([sealed_node(), fresh_node(OTHER)], KEYS, CONTINUE),
        # The run was killed during the restore. If the temporary token is still valid, nothing has been restored.
        ([serving_node()], {**KEYS, **STARTED, "temporary_token_valid": True}, CONTINUE),
        ([serving_node()], {**KEYS, **STARTED, "temporary_token_valid": False}, VERIFY),
        ([sealed_node()], {**KEYS, **STARTED}, VERIFY),
        ([sealed_node()], STARTED, VERIFY),
        # After a restore, the nodes were wiped and initialized again. The token identifies the cluster.
        ([serving_node()], {**KEYS, "temporary_token_valid": True, "restore": "done"}, CONTINUE),
        # The run was killed after the restore.
        ([serving_node()], {"restore": "done"}, VERIFY),
        ([sealed_node()], {**KEYS, "restore": "done"}, VERIFY),
        ([serving_node()], {"restore": "done", "confirm": "prod"}, VERIFY),
        ([serving_node()], {**SNAPSHOT_OF_ID_2, "restore": "done", "temporary_cluster_id": "id-1"}, VERIFY),
        (
            [serving_node(cluster_id="id-2")],
            {**SNAPSHOT_OF_ID_2, "restore": "done", "temporary_cluster_id": "id-1"},
            VERIFY,
        ),
        # The cluster has data, and the operator confirmed its name.
        ([serving_node()], {**SNAPSHOT_OF_ID_2, "restore": "done", "confirm": "prod"}, REPLACE),
        ([serving_node(), {**serving_node(OTHER), "http_status": 429}], {"confirm": "prod"}, REPLACE),
        ([serving_node()], {**KEYS, "temporary_token_valid": False, "confirm": "prod"}, REPLACE),
        ([serving_node()], {**STARTED, "confirm": "prod"}, REPLACE),
        ([serving_node(name=None)], {"confirm": "vault"}, REPLACE),
        (RENAMED, {"confirm": "prod"}, REPLACE),
        (RENAMED, {"confirm": "temporary"}, REPLACE),
        ([sealed_node(), serving_node(OTHER)], {"confirm": "prod"}, REPLACE),
    ],
)
def test_selects_the_action(nodes: list[dict[str, Any]], facts: dict[str, Any], action: str) -> None:
    decision = decide(nodes, **facts)
    assert (decision.action, decision.problems) == (action, [])
    assert any("canaries" in step for step in decision.steps)
    assert any("/backups/prod.snap" in step for step in decision.steps) is (action != VERIFY)


@pytest.mark.parametrize(
    ("nodes", "facts", "expected"),
    [
        ([serving_node()], {}, f"{URL} is initialized and holds the data of the cluster 'prod'. To replace that data"),
        ([serving_node()], {"confirm": "production"}, "vault_recovery_confirm is 'production'"),
        ([serving_node()], {"confirm": "PROD"}, "with the cluster's name in vault_recovery_confirm"),
        ([serving_node()], {"confirm": " prod"}, "The playbook takes a safety snapshot first"),
        ([serving_node()], {"confirm": "*"}, "run the playbook again with"),
        ([serving_node(name=None)], {"confirm": ""}, "the cluster 'vault'. To replace that data"),
        ([serving_node(), fresh_node(OTHER)], {}, "holds the data of the cluster"),
        # The keys belong to another cluster.
        ([serving_node()], {**KEYS, "temporary_token_valid": False}, "holds the data of the cluster"),
        ([serving_node()], STARTED, "holds the data of the cluster"),
        ([sealed_node()], {**STARTED, "restore_keeps_keys": True}, "is initialized but sealed"),
        # A restore was recorded, but the nodes are neither in the source cluster nor in the temporary cluster.
        ([serving_node()], {**SNAPSHOT_OF_ID_2, "restore": "done"}, "holds the data of the cluster"),
        (
            [serving_node()],
            {**SNAPSHOT_OF_ID_2, **KEYS, **STARTED, "temporary_token_valid": False},
            "holds the data of the cluster",
        ),
        # Two clusters can have the same name.
        (
            [serving_node(), serving_node(OTHER, cluster_id="id-2")],
            {"confirm": "prod"},
            f"{OTHER} is in 'prod' with the ID id-2",
        ),
        ([serving_node(cluster_id=None)], {"confirm": "prod"}, "no node reports its cluster ID"),
        (
            [serving_node(), serving_node(OTHER, "test", "id-2")],
            {"confirm": "prod"},
            "belong to different clusters",
        ),
        (RENAMED, {}, "the data of the cluster 'prod'"),
        # Without a manifest, only a recorded ID identifies the restored cluster.
        ([serving_node()], {"restore": "done", "temporary_cluster_id": "id-0"}, "cannot confirm"),
        ([serving_node()], {"restore": "done", "replaced_cluster_id": "id-0"}, "cannot confirm"),
        ([serving_node()], {"restore": "done", "restored_cluster_id": "id-2"}, "To replace that data"),
        ([sealed_node()], {"init_file_empty": True}, "may hold data, do not wipe it. Instead, remove init.json"),
        (
            [serving_node()],
            {"init_file_empty": True, "confirm": "prod"},
            "init.json in the recovery directory has no keys",
        ),
        ([sealed_node()], {}, "initialized but sealed. The cluster may hold data"),
        ([sealed_node()], {"confirm": "prod"}, "initialized but sealed"),
        ([sealed_node(), fresh_node(OTHER)], {"confirm": "prod"}, "initialized but sealed"),
        ([fresh_node(), dead_node(OTHER)], {}, f"{OTHER}: connection refused."),
        ([dead_node()], {"restore": "done"}, "connection refused"),
        ([fresh_node(), fresh_node(OTHER, removed_from_cluster=True)], {}, f"{OTHER} was removed from its cluster"),
        (
            [fresh_node(version="1.20.9")],
            {},
            f"{URL} runs Vault 1.20.9, but the snapshot's cluster has run Vault 1.21.0",
        ),
        ([fresh_node(seal={"type": "shamir"})], {}, "sealed with 'awskms', but the nodes have a 'shamir' seal"),
        ([fresh_node(), fresh_node(OTHER, seal={"type": "shamir"})], {}, "have different seal types (awskms, shamir)"),
        (
            [fresh_node()],
            {"free_bytes": {"vault-1": get_needed_bytes(SNAPSHOT["state_size"]) - 1}},
            "vault-1 has 348 MiB free for Vault's data, but the restore needs 349 MiB",
        ),
    ],
)
def test_refuses(nodes: list[dict[str, Any]], facts: dict[str, Any], expected: str) -> None:
    decision = decide(nodes, **facts)
    assert decision.action is None
    assert any(expected in problem for problem in decision.problems), decision.problems
    assert "failed" in {check["result"] for check in decision.checks}


def test_refuses_other_storage_and_points_a_leaderless_cluster_to_the_quorum_recovery() -> None:
    assert "operator migrate" in " ".join(decide([fresh_node(seal={**SEAL, "storage_type": "file"})]).problems)
    survivor = {**serving_node(), "http_status": 429, "serving": False, "leader_address": None}
    assert "run recover_vault_quorum instead" in " ".join(decide([survivor, fresh_node(OTHER)]).problems)


def test_reports_all_problems_together() -> None:
    decision = decide(
        [serving_node(), node(OTHER, version="1.2.0", seal={"type": "shamir"})], free_bytes={"a": 0, "b": 0}
    )
    assert len(decision.problems) == 5


@pytest.mark.parametrize(
    ("version", "wanted", "passes"),
    [
        ("1.21.0", "1.21.0", True),
        ("1.21.1", "1.21.0", True),
        ("1.100.0", "1.21.9", True),
        ("1.21.0+ent.hsm", "1.21.0", True),
        ("1.9.10", "1.21.0", False),
        (None, "1.21.0", True),
    ],
)
def test_compares_versions_as_numbers(version: str | None, wanted: str, passes: bool) -> None:
    snapshot = {**SNAPSHOT, "manifest": {"vault_version": wanted, "seal_type": "awskms"}}
    assert (decide([fresh_node(version=version)], snapshot=snapshot).action is not None) is passes


def test_an_origin_that_pods_cannot_see_is_a_risk() -> None:
    assert [risk.name for risk in decide([fresh_node()], origin=("unseen", "No kit.")).risks] == ["unseen_source"]


def test_a_running_origin_is_a_risk() -> None:
    alive = decide([fresh_node()], origin=("failed", "It is alive."))
    (risk,) = alive.risks
    assert (risk.text.startswith("It is alive."), risk.setting) == (True, ("vault_recovery_origin_isolated", "true"))
    unknown = decide([fresh_node()], origin=("not checked", "It is sealed."))
    assert unknown.action == INITIALIZE
    assert "Not checked: the source cluster is not running (It is sealed.)" in describe_plan(BASE_INPUTS, unknown, NOW)


@pytest.mark.parametrize(
    ("target", "risks"),
    [(serving_node(cluster_id="id-2"), []), (serving_node(cluster_id="id-1"), ["living_source"])],
    ids=["the origin itself", "another cluster"],
)
def test_running_origin_is_accepted_only_if_it_is_the_target(target: dict[str, Any], risks: list[str]) -> None:
    decision = decide([target], confirm="prod", origin=("failed", "It is alive."), **SNAPSHOT_OF_ID_2)
    assert [risk.name for risk in decision.risks] == ["replace_cluster:prod", *risks]


OPENBAO = {"version": "2.6.2", "product": "OpenBao"}


@pytest.mark.parametrize(
    ("target", "facts", "refused"),
    [
        (fresh_node(**OPENBAO), {"verify_with_key_shares": True}, True),
        (fresh_node(**OPENBAO), {"verify_with_key_shares": True, "generate_root_enabled": True}, False),
        (fresh_node(**OPENBAO), {"replace_with_key_shares": True}, False),
        (fresh_node(), {"verify_with_key_shares": True}, False),
        (serving_node(), {"replace_with_key_shares": True, "confirm": "prod"}, False),
        (serving_node(), {"replace_with_key_shares": True, "confirm": "prod", "generate_root": True}, False),
        (serving_node(), {"replace_with_key_shares": True, "confirm": "prod", "generate_root": False}, True),
        (serving_node(), {"confirm": "prod", "generate_root": False}, False),
        (serving_node(), {"restore": "done", "replace_with_key_shares": True, "generate_root": False}, False),
    ],
)
def test_refuses_if_a_required_root_token_cannot_be_generated(
    target: dict[str, Any], facts: dict[str, Any], refused: bool
) -> None:
    decision = decide([target], **facts)
    assert (decision.action is None) is refused
    assert any("a root token from key shares" in problem for problem in decision.problems) is refused


@pytest.mark.parametrize(
    ("nodes", "restarted"),
    [
        ([fresh_node(**OPENBAO), fresh_node(OTHER, **OPENBAO)], True),
        ([fresh_node(**OPENBAO)], False),
        (
            [fresh_node(version="2.4.4", product="OpenBao"), fresh_node(OTHER, version="2.4.4", product="OpenBao")],
            False,
        ),
        ([fresh_node(version="2.6.0", product="Vault"), fresh_node(OTHER, version="2.6.0", product="Vault")], False),
        (
            [fresh_node(**OPENBAO, seal={"type": "shamir"}), fresh_node(OTHER, **OPENBAO, seal={"type": "shamir"})],
            False,
        ),
    ],
)
def test_restarts_openbao_if_standbys_answer_reads(nodes: list[dict[str, Any]], restarted: bool) -> None:
    seal = nodes[0]["seal"]["type"]
    decision = decide(nodes, snapshot={**SNAPSHOT, "manifest": {"seal_type": seal}})
    assert (decision.problems, decision.standby_reads) == ([], restarted)
    assert any("restart OpenBao on every node" in step for step in decision.steps) is restarted


UNTYPED_AUTO_SEAL = {"type": None, "recovery_seal": True}


@pytest.mark.parametrize(
    ("seals", "wanted", "result"),
    [
        # Vault up to 1.14 reports an auto-unseal, but not its type.
        ([UNTYPED_AUTO_SEAL], "awskms", "not checked"),
        ([UNTYPED_AUTO_SEAL, SEAL], "awskms", "passed"),
        ([UNTYPED_AUTO_SEAL], "shamir", "failed"),
        ([UNTYPED_AUTO_SEAL, {"type": "shamir"}], "awskms", "failed"),
        ([SEAL, {"type": "gcpckms"}], "awskms", "failed"),
        ([{"type": "gcpckms"}], "awskms", "failed"),
        ([SEAL], None, "not checked"),
    ],
)
def test_unknown_seal_type(seals: list[dict[str, Any]], wanted: str | None, result: str) -> None:
    manifest = {"vault_version": "1.21.0", "seal_type": wanted}
    nodes = [fresh_node(f"https://vault-{number}:8200", seal=seal) for number, seal in enumerate(seals)]
    decision = decide(nodes, snapshot={**SNAPSHOT, "manifest": manifest})
    (check,) = [check for check in decision.checks if check["name"] == "the nodes have the snapshot's seal type"]
    assert check["result"] == result


def test_does_not_trust_the_seal_type_shamir_in_old_manifests() -> None:
    manifest = {"vault_version": "1.14.8", "seal_type": "shamir"}
    assert decide([fresh_node()], snapshot={**SNAPSHOT, "manifest": manifest}).action == INITIALIZE


def test_plan_has_the_id_of_the_confirmed_cluster() -> None:
    assert decide([serving_node(), fresh_node(OTHER)], confirm="prod").cluster_id == "id-1"
    assert decide([fresh_node()]).cluster_id is None


def get_check_results(decision: Plan) -> list[str]:
    return [check["result"] for check in decision.checks]


def test_incomplete_checks_are_reported_as_not_checked() -> None:
    assert get_check_results(plan(BASE_INPUTS)) == [
        "passed",
        "passed",
        "passed",
        "not checked",
        "passed",
        "not checked",
        "passed",
    ]
    assert get_check_results(plan(replace(BASE_INPUTS, free_bytes={"vault-1": 2**40}))) == [
        *["passed"] * 5,
        "not checked",
        "passed",
    ]
    for snapshot in ({**SNAPSHOT, "manifest": None}, {"path": "x", "state_size": 1}):
        assert get_check_results(plan(replace(BASE_INPUTS, snapshot=snapshot)))[1:3] == ["not checked"] * 2
    assert get_check_results(decide([dead_node()])) == ["failed", *["not checked"] * 4, "passed"]


def test_accepts_the_minimum_free_space() -> None:
    required_bytes = get_needed_bytes(SNAPSHOT["state_size"])
    assert decide([fresh_node()], free_bytes={"vault-1": required_bytes}).action == INITIALIZE


def test_plan_has_the_seal_type() -> None:
    assert plan(BASE_INPUTS).seal_type == "awskms"
    assert plan(BASE_INPUTS).to_dict() == asdict(plan(BASE_INPUTS))


NODES = st.lists(
    st.sampled_from(
        [fresh_node(), sealed_node(), serving_node(), serving_node(name="other"), serving_node(name=None), dead_node()]
    ),
    min_size=1,
    max_size=5,
)
SITUATIONS = st.builds(
    PlanInputs,
    nodes=NODES,
    snapshot=st.just(SNAPSHOT),
    temporary_token_valid=st.sampled_from([None, True, False]),
    has_init_file=st.booleans(),
    restore=st.sampled_from([None, "begun", "done"]),
    confirm=st.sampled_from(["", "prod", "other", "vault", "Prod"]),
    free_bytes=st.sampled_from([{}, {"vault-1": 0}, {"vault-1": 2**40}]),
)


@given(SITUATIONS)
def test_random_situations_never_lose_unconfirmed_data(inputs: PlanInputs) -> None:
    decision = plan(inputs)
    names = [health["cluster_name"] or "vault" for health in inputs.nodes if health["initialized"]]
    # A plan has either an action or problems. It never has an action if a node is unreachable.
    assert (decision.action is None) is bool(decision.problems)
    if not all(health["reachable"] for health in inputs.nodes):
        assert decision.action is None
    if decision.action == REPLACE:
        assert inputs.confirm in names
        assert inputs.restore != "done"
        assert decision.cluster_id
    if decision.action == INITIALIZE:
        assert not names
    if decision.action == CONTINUE:
        assert inputs.has_init_file
        assert inputs.temporary_token_valid is not False
    if decision.action == VERIFY:
        assert inputs.restore is not None
    assert decision.action is not None or decision.steps == []


@pytest.mark.parametrize(
    ("manifest", "server", "expected"),
    [
        (
            {"vault_version": "1.21.0"},
            ("OpenBao", "2.6.2"),
            "runs OpenBao 2.6.2, but the snapshot is from Vault 1.21.0",
        ),
        ({"vault_version": "2.6.2", "product": "OpenBao"}, ("Vault", "1.21.0"), "is from OpenBao 2.6.2"),
        ({"vault_version": "2.0.1", "product": "Vault"}, ("OpenBao", "2.6.2"), "is from Vault 2.0.1"),
    ],
)
def test_a_snapshot_of_the_other_product_is_a_risk(
    manifest: dict[str, str], server: tuple[str, str], expected: str
) -> None:
    nodes, snapshot = [fresh_node(product=server[0], version=server[1])], {**SNAPSHOT, "manifest": manifest}
    (risk,) = decide(nodes, snapshot=snapshot).risks
    assert expected in risk.text
    assert risk.setting == ("vault_recovery_allow_other_product", "true")


@pytest.mark.parametrize(
    ("method", "options", "expected"),
    [
        ("token", {"role_id": True, "secret_id": True}, "neither a token nor an auth_method"),
        ("token", {"token": False}, "no value for token"),
        ("aprole", {"auth_method": True}, "unknown auth_method 'aprole'"),
        ("userpass", {"auth_method": True, "username": True}, "needs password"),
    ],
)
def test_refuses_a_login_that_cannot_work(method: str, options: dict[str, bool], expected: str) -> None:
    (problem,) = decide([fresh_node()], login_method=method, login_options=options).problems
    assert expected in problem


@pytest.mark.parametrize(
    ("nodes", "confirm", "action"),
    [
        ([serving_node()], "", NOTHING),
        ([serving_node()], "prod", REPLACE),
        ([fresh_node()], "", INITIALIZE),
        ([serving_node(cluster_id="id-2")], "", None),
        ([serving_node(), sealed_node(OTHER)], "", None),
    ],
)
def test_rerun_is_a_no_op_only_if_the_recovered_cluster_is_serving(
    nodes: list[dict[str, Any]], confirm: str, action: str | None
) -> None:
    assert decide(nodes, confirm=confirm, recovered_cluster_id="id-1").action == action


def test_summary_has_the_age_the_rejected_snapshots_and_the_required_throughput() -> None:
    snapshot = {**SNAPSHOT, "size": 900_000_000, "rejected": [{"name": "newer.snap", "problem": "it is truncated"}]}
    inputs = replace(BASE_INPUTS, snapshot=snapshot, login_method="approle")
    text = "\n".join(describe_plan(inputs, plan(inputs), NOW))
    for expected in (
        "1 h 30 min ago",
        "Skipped newer.snap in its store: it is truncated",
        "30 MB/s",
        THIRD,
        "Login: approle",
    ):
        assert expected in text


def test_a_node_that_is_not_initialized_cannot_be_the_leader() -> None:
    assert decide([fresh_node(URL, http_status=200), serving_node(OTHER)]).leader == OTHER


def test_node_without_a_seal_status_stops_the_recovery() -> None:
    assert "Cannot read sys/seal-status" in " ".join(decide([fresh_node(seal=None)]).problems)


@pytest.mark.parametrize("restore", [None, "begun", "done"])
def test_removed_node_points_to_the_source_cluster_only_after_a_restore(restore):
    problems = decide([fresh_node(), fresh_node(OTHER, removed_from_cluster=True)], restore=restore).problems
    assert any("source cluster" in problem for problem in problems) == bool(restore)


def member(url, status=200, cluster_id="temporary", leader=URL, index=40, **seal):
    """Return an unsealed node of a cluster that has one recovery key share."""
    facts = {"initialized": True, "sealed": False, "cluster_name": "prod", "raft_committed_index": index}
    seal = {**SEAL, "shares": 1, "threshold": 1, **seal}
    return node(url, http_status=status, cluster_id=cluster_id, leader_address=leader, seal=seal, **facts)


def sealed_member(url=URL, **seal):
    return {**sealed_node(url), "seal": {**SEAL, "shares": 1, "threshold": 1, **seal}}


HOSTS = {**SNAPSHOT_OF_ID_2, "controls": True, "movable": {URL, OTHER, THIRD}}
LOST_KEYS = {**HOSTS, "lost_shares": 1, "init_file_empty": True}
SPLIT = {**HOSTS, **KEYS, **STARTED, "temporary_cluster_id": "temporary", "temporary_token_valid": True}
MAJORITY = [member(OTHER, leader=OTHER), member(THIRD, 429, leader=OTHER)]
DIED = member(URL, 429, "id-2", leader=None)


@pytest.mark.parametrize(
    ("nodes", "facts", "urls"),
    [
        pytest.param([member(URL)], LOST_KEYS, [URL], id="the keys were not saved"),
        pytest.param(
            [member(URL), member(OTHER, 429), fresh_node(THIRD)],
            LOST_KEYS,
            [URL, OTHER, THIRD],
            id="one has joined, and one can still join",
        ),
        pytest.param(
            [member(URL), fresh_node(OTHER)], {**LOST_KEYS, "movable": {URL}}, [URL], id="an empty node without a host"
        ),
        pytest.param([sealed_member()], LOST_KEYS, [URL], id="never unsealed"),
        pytest.param([member(URL, shares=0, threshold=0)], LOST_KEYS, [URL], id="died before it made key shares"),
        pytest.param([fresh_node(), fresh_node(OTHER)], LOST_KEYS, [URL, OTHER], id="died with only its Raft state"),
        pytest.param([DIED, *MAJORITY], SPLIT, [URL, OTHER, THIRD], id="the leader died during the restore"),
        pytest.param(
            [fresh_node(), member(OTHER, 429)],
            {**LOST_KEYS, "unusable_cluster_id": "temporary"},
            [URL, OTHER],
            id="a killed run has emptied only the first node",
        ),
    ],
)
def test_data_that_only_this_recovery_has_written_is_set_aside(nodes, facts, urls):
    decision = decide(nodes, **facts)
    assert (decision.action, decision.set_aside, decision.problems) == (INITIALIZE, urls, [])
    assert decide(nodes, **{**facts, "movable": {OTHER, THIRD}}).set_aside == []


@pytest.mark.parametrize(
    ("nodes", "facts"),
    [
        pytest.param([member(URL)], {**LOST_KEYS, "lost_shares": None}, id="the journal has no request"),
        pytest.param([member(URL, index=5000)], LOST_KEYS, id="clients have written"),
        pytest.param([member(URL, index=None)], LOST_KEYS, id="no index"),
        pytest.param([member(URL, shares=5, threshold=3)], LOST_KEYS, id="initialized by an operator"),
        pytest.param([sealed_member(shares=5, threshold=3)], LOST_KEYS, id="sealed, with other key shares"),
        pytest.param([{**sealed_node(), "seal": None}], LOST_KEYS, id="no seal status"),
        pytest.param([member(URL, type="shamir")], {**LOST_KEYS, "snapshot": {}}, id="somebody has unsealed it"),
        pytest.param([sealed_member(), sealed_member(OTHER)], LOST_KEYS, id="a sealed cluster"),
        pytest.param([member(URL), sealed_member(OTHER)], LOST_KEYS, id="another node is sealed"),
        pytest.param([fresh_node(), member(OTHER, leader=OTHER)], LOST_KEYS, id="another node was initialized"),
        pytest.param([member(URL, 429, leader="https://other:8200")], LOST_KEYS, id="follows another leader"),
        pytest.param([fresh_node(), member(OTHER)], {**LOST_KEYS, "unusable_cluster_id": "other"}, id="a later one"),
        pytest.param([member(URL, 429, leader=None)], LOST_KEYS, id="has no leader"),
        pytest.param([member(URL, cluster_id="id-2")], LOST_KEYS, id="the source cluster"),
        pytest.param([member(URL), member(OTHER, 429, "id-3")], LOST_KEYS, id="two clusters"),
        pytest.param([DIED, *MAJORITY], {**SPLIT, "temporary_token_valid": False}, id="the majority was restored"),
        pytest.param([DIED, *MAJORITY], {**SPLIT, "restore": "done"}, id="the restore had finished"),
        pytest.param([DIED, *MAJORITY], {**SPLIT, "snapshot": SNAPSHOT}, id="no manifest identifies the data"),
        pytest.param(
            [DIED, member(OTHER, 429, leader=None), member(THIRD, 429, leader=None)],
            {**SPLIT, "temporary_token_valid": None},
            id="the others may only have missed the keys",
        ),
        pytest.param([member(URL, 200, "id-2"), *MAJORITY], SPLIT, id="the restored node accepts writes"),
        pytest.param([member(URL, 429, "id-2", "https://source:8200"), *MAJORITY], SPLIT, id="standby of the source"),
        pytest.param([member(URL, 429, "id-3", None), *MAJORITY], SPLIT, id="node of another cluster"),
        pytest.param([sealed_member(), *MAJORITY], SPLIT, id="sealed node"),
        pytest.param([DIED, MAJORITY[0], member(THIRD, 429, "id-2", None)], SPLIT, id="two nodes were restored"),
    ],
)
def test_data_that_may_have_another_source_is_never_set_aside(nodes, facts):
    assert decide(nodes, **facts).set_aside == []


@pytest.mark.parametrize("facts", [{"movable": ()}, {"snapshot": SNAPSHOT}])
def test_a_leader_that_died_during_the_restore_is_named_if_its_data_cannot_be_set_aside(facts):
    (problem,) = decide([DIED, *MAJORITY], **{**SPLIT, **facts}).problems
    assert "during the restore" in problem


@pytest.mark.parametrize("replay", [False, True])
def test_summary_has_no_negative_age(replay: bool) -> None:
    tomorrow = (NOW + timedelta(days=1)).isoformat()
    dates = {"replay": {"recovered_to": tomorrow}} if replay else {"taken_at": tomorrow}
    inputs = replace(BASE_INPUTS, snapshot={**SNAPSHOT, **dates})
    assert f"{tomorrow}, 1 d in the future." in "\n".join(describe_plan(inputs, plan(BASE_INPUTS), NOW))


@pytest.mark.parametrize("facts", [{"confirm": "O'Hare"}, {"offers_replacement": True}])
def test_every_replacement_is_a_risk_with_the_name_of_its_cluster(facts: dict[str, Any]) -> None:
    decision = decide([serving_node(name="O'Hare")], **facts)
    (risk,) = decision.risks
    assert (decision.action, risk.setting) == (REPLACE, ("vault_recovery_confirm", "O'Hare"))
    assert "REPLACES all data of the cluster O'Hare" in risk.text


def test_a_wrong_name_gets_no_offer() -> None:
    assert decide([serving_node()], confirm="staging", offers_replacement=True).action is None
