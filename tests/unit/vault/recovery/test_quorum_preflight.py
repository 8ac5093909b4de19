# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the quorum recovery plan and the reasons to refuse a recovery."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.quorum.nodes import Node, find_node_id
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.quorum.plan import (
    NOTHING,
    RECOVER,
    REJOIN,
    plan,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.nodes.health import NodeHealth
from hypothesis import given
from hypothesis import strategies as st

PEERS = [{"id": f"vault-{number}", "address": f"10.0.0.{number}:8201", "non_voter": False} for number in (1, 2, 3)]
NODES = "vault-1 at 10.0.0.1:8201, vault-2 at 10.0.0.2:8201, vault-3 at 10.0.0.3:8201"
BACKUP_DIRECTORY = "custodes-backup-20261218T000000Z"
DATA = {
    "present": True,
    "in_use": True,
    "index": 42,
    "peers": PEERS,
    "applied": {"term": 3, "index": 42},
    "logged": {"term": 3, "index": 42},
    "data_bytes": 100,
    "free_bytes": 1000,
    "backups": [BACKUP_DIRECTORY],
    "reachable_addresses": [],
}
STATES: dict[str, dict[str, Any]] = {
    "dead": {"reachable": False},
    "standby": {"http_status": 429, "state": "standby", "sealed": False},
    "empty": {"http_status": 501, "state": "not initialized", "sealed": True, "initialized": False},
    "sealed": {"http_status": 503, "state": "sealed", "sealed": True},
    "active": {"http_status": 200, "state": "active", "leader_address": "https://10.0.0.1:8200"},
    "serving": {"http_status": 429, "state": "standby", "leader_address": "https://10.0.0.1:8200"},
}


def node(number: int, state: str, *, connected: bool = True, url: str = "", node_id: str = "", **data: Any) -> Node:
    facts = {"reachable": True, "seal": {"type": "shamir"}, **STATES[state]}
    address = url or f"https://10.0.0.{number}:8200"
    raft_data = {**DATA, "in_use": state != "dead", **data} if connected else {}
    return Node(f"vault-{number}", address, connected, raft_data, NodeHealth(url=address, **facts).to_dict(), node_id)


def cluster(*states: str) -> list[Node]:
    return [node(number, state) for number, state in enumerate(states, 1)]


EARLIER_PLAN = {
    "survivors": ["vault-1"],
    "lost": ["vault-2", "vault-3"],
    "peers": PEERS[:1],
    "seal_type": "shamir",
    "timestamp": BACKUP_DIRECTORY.removeprefix("custodes-backup-"),
}
LOST = ["vault-3", "vault-2"]


@pytest.mark.parametrize("state", ["standby", "sealed"])
def test_one_of_three_survives(state: str) -> None:
    decision = plan(cluster(state, "dead", "dead"), LOST, None)
    assert (decision.action, decision.problems) == (RECOVER, [])
    assert (decision.survivors, decision.lost) == (["vault-1"], ["vault-2", "vault-3"])
    assert decision.peers == PEERS[:1]
    assert (decision.to_reset, decision.to_rejoin, decision.follow_ups) == (
        ["vault-2", "vault-3"],
        ["vault-2", "vault-3"],
        [],
    )
    assert decision.seal_type == "shamir"


def test_a_node_that_has_restarted_without_data_is_lost_and_is_not_reset() -> None:
    empty = [node(number, "empty", peers=[], index=0, has_volume=True) for number in (1, 2, 3)]
    for earlier_plan in (None, EARLIER_PLAN):
        decision = plan([node(1, "standby"), *empty[1:]], LOST, earlier_plan)
        assert (decision.action, decision.problems, decision.peers) == (RECOVER, [], PEERS[:1])
        assert (decision.to_reset, decision.to_rejoin) == ([], ["vault-2", "vault-3"])
    joining = node(2, "sealed", peers=[], index=0)
    joining = replace(joining, health={**joining.health, "initialized": True})
    assert plan([node(1, "standby"), joining, empty[2]], LOST, None).to_reset == ["vault-2"]
    assert "Every node that responds is empty" in plan(empty, LOST, None).problems[0]


@pytest.mark.parametrize(("volumes", "refused"), [((True, True), True), ((True, False), False)])
def test_refuses_if_enough_lost_pods_could_return_with_their_data(volumes: tuple[bool, bool], refused: bool) -> None:
    lost = [
        replace(node(number, "dead", connected=False), data={"has_volume": has_volume})
        for number, has_volume in enumerate(volumes, 2)
    ]
    problems = plan([node(1, "standby"), *lost], LOST, None).problems
    assert ["vault-2, vault-3 still have their volumes" in problem for problem in problems] == [True] * refused


def test_auto_unseal_of_unknown_type_is_not_mistaken_for_shamir() -> None:
    nodes = cluster("standby", "dead", "dead")
    nodes[0] = replace(nodes[0], health={**nodes[0].health, "seal": {"type": None, "recovery_seal": True}})
    assert plan(nodes, LOST, None).seal_type is None


def test_an_unreachable_lost_host_causes_a_warning() -> None:
    decision = plan([*cluster("standby", "dead"), node(3, "dead", connected=False)], LOST, None)
    assert (decision.action, decision.to_reset, decision.to_rejoin) == (RECOVER, ["vault-2"], ["vault-2"])
    [remark] = decision.follow_ups
    assert remark.startswith("vault-3 is unreachable")


@pytest.mark.parametrize(
    ("nodes", "lost", "why"),
    [
        (cluster("dead", "dead", "dead"), LOST, "Either no node survived, or the network"),
        (cluster("standby", "dead", "dead"), [], "In vault_quorum_lost: nothing"),
        (cluster("standby", "dead", "dead"), ["vault-2"], "In vault_quorum_lost: vault-2"),
        (cluster("standby", "dead", "dead"), [*LOST, "vault-1"], "Unresponsive or empty nodes: vault-2, vault-3"),
        (
            cluster("standby", "sealed", "dead"),
            ["vault-3"],
            "A majority of the 3 voters is alive (vault-1 is standby, ",
        ),
        (cluster("active", "serving", "dead"), ["vault-3"], "vault-1 is the leader"),
        (
            cluster("standby", "dead"),
            ["vault-2"],
            "Vault's Raft configuration also lists vault-3 at 10.0.0.3:8201, but the inventory ",
        ),
        ([*cluster("standby", "dead"), node(3, "dead", in_use=True)], LOST, "Vault is running there"),
        (
            [node(1, "standby", peers=[]), node(2, "dead"), node(3, "dead")],
            LOST,
            "Raft data was not found: no Raft peers were read",
        ),
        ([node(1, "standby", connected=False), node(2, "dead"), node(3, "dead")], LOST, "the host cannot be reached"),
        ([node(1, "standby", free_bytes=100), node(2, "dead"), node(3, "dead")], LOST, "Free some space on that host"),
        ([node(1, "standby", node_id="other"), node(2, "dead"), node(3, "dead")], LOST, "Set vault_quorum_node_id"),
    ],
)
def test_the_recovery_is_refused(nodes: list[Node], lost: list[str], why: str) -> None:
    decision = plan(nodes, lost, None)
    assert why in " ".join(decision.problems)
    assert (decision.to_reset, decision.to_rejoin) == ([], [])


MIXED_PEERS = [
    *PEERS,
    *({"id": f"vault-{number}", "address": f"10.0.0.{number}:8201", "non_voter": True} for number in (4, 5)),
]


def make_mixed_cluster(*states: str) -> list[Node]:
    return [node(number, state, peers=MIXED_PEERS) for number, state in enumerate(states, 1)]


def test_non_voters_do_not_count_for_the_majority_and_stay_non_voters() -> None:
    decision = plan(make_mixed_cluster("standby", "dead", "dead", "standby", "standby"), LOST, None)
    assert (decision.action, decision.problems) == (RECOVER, [])
    assert decision.peers == [MIXED_PEERS[0], *MIXED_PEERS[3:]]
    assert decision.survivors == ["vault-1", "vault-4", "vault-5"]


def test_non_voters_become_voters_if_no_voter_survives() -> None:
    decision = plan(make_mixed_cluster("dead", "dead", "dead", "standby", "sealed"), ["vault-1", *LOST], None)
    assert decision.problems == []
    assert [(peer["id"], peer["non_voter"]) for peer in decision.peers] == [("vault-4", False), ("vault-5", False)]


def test_losing_non_voters_does_not_lose_the_quorum() -> None:
    decision = plan(
        make_mixed_cluster("standby", "standby", "dead", "dead", "dead"), ["vault-3", "vault-4", "vault-5"], None
    )
    assert "A majority of the 3 voters is alive (vault-1 is standby, vault-2 is standby)" in decision.problems[0]


def test_a_lost_node_without_a_host_is_named_by_its_node_id() -> None:
    nodes = cluster("standby", "dead")
    [problem] = plan(nodes, [], None).problems
    assert "list them in vault_quorum_lost" in problem
    assert "-e " not in problem
    decision = plan(nodes, LOST, None)
    assert (decision.action, decision.problems, decision.lost) == (RECOVER, [], ["vault-2", "vault-3"])
    assert (decision.to_reset, decision.to_rejoin, decision.peers) == (["vault-2"], ["vault-2"], PEERS[:1])
    assert decision.follow_ups[0].startswith("vault-3 has no host")
    earlier_plan = {**EARLIER_PLAN, "survivors": decision.survivors, "lost": decision.lost, "peers": decision.peers}
    second_decision = plan(cluster("active", "dead"), LOST, earlier_plan)
    assert (second_decision.action, second_decision.to_rejoin, second_decision.follow_ups) == (
        REJOIN,
        ["vault-2"],
        decision.follow_ups,
    )


@pytest.mark.parametrize(
    ("nodes", "lost", "why"),
    [
        # The host `db` could be either of the two nodes whose IDs match no host name.
        (
            [node(1, "standby"), Node("db", "https://10.0.0.9:8200", False, {}, {"reachable": False})],
            ["db"],
            f"Cannot match the host db to one of Vault's nodes: {NODES}. Set vault_quorum_node_id",
        ),
        (
            [*cluster("standby", "dead", "dead"), Node("db", "https://db:8200", False, {}, {"reachable": False})],
            [*LOST, "db"],
            f"the host db to one of Vault's nodes: {NODES}. Set vault_quorum_node_id for that host to its ID in that ",
        ),
        (
            [node(1, "standby"), node(2, "dead"), node(3, "dead", node_id="vault-2")],
            LOST,
            "vault-2 and vault-3 match the same node vault-2",
        ),
        (
            [node(1, "standby"), node(2, "dead", node_id="vault-3")],
            ["vault-2", "vault-2"],
            "vault-2 is the name of a host and the node_id of another node",
        ),
    ],
)
def test_hosts_that_do_not_match_exactly_one_node(nodes: list[Node], lost: list[str], why: str) -> None:
    assert why in " ".join(plan(nodes, lost, None).problems)


def test_serving_cluster_needs_no_action() -> None:
    assert plan(cluster("active", "serving", "serving"), LOST, None).action == NOTHING


# ---- an earlier run was interrupted


def test_survivors_that_an_earlier_run_stopped_are_not_lost() -> None:
    decision = plan(cluster("dead", "dead", "dead"), LOST, EARLIER_PLAN)
    assert (decision.action, decision.survivors, decision.peers) == (RECOVER, ["vault-1"], PEERS[:1])
    assert decision.seal_type == "shamir"


def test_only_the_rejoin_remains_if_the_survivors_already_have_a_leader() -> None:
    decision = plan(cluster("active", "sealed", "dead"), LOST, EARLIER_PLAN)
    assert (decision.action, decision.to_reset, decision.to_rejoin) == (REJOIN, ["vault-3"], ["vault-2", "vault-3"])
    # A node that has joined can become the leader later.
    assert plan(cluster("serving", "active", "dead"), LOST, EARLIER_PLAN, survivors_served=True).action == REJOIN


@pytest.mark.parametrize(
    ("nodes", "lost", "why"),
    [
        (cluster("dead", "dead", "dead"), ["vault-2"], "An earlier run started with vault_quorum_lost"),
        (cluster("standby", "active", "serving"), LOST, "vault-2, which an earlier run declared lost, is the leader"),
        (
            [node(1, "active"), node(2, "dead", in_use=True), node(3, "dead")],
            LOST,
            "vault-2 is not responding to this contr",
        ),
        (
            [node(1, "dead", connected=False), *cluster("dead", "dead", "dead")[1:]],
            LOST,
            "Cannot reach the hosts of these survivors: vault-1.",
        ),
    ],
)
def test_refuses_to_resume_an_earlier_run(nodes: list[Node], lost: list[str], why: str) -> None:
    decision = plan(nodes, lost, EARLIER_PLAN)
    assert why in " ".join(decision.problems)
    assert decision.to_reset == []


def test_does_not_rewrite_peers_json_if_lost_nodes_may_be_running_again() -> None:
    decision = plan(cluster("sealed", "sealed", "sealed"), LOST, EARLIER_PLAN, survivors_served=True)
    assert "Another peers.json could create a second cluster" in " ".join(decision.problems)
    decision = plan(cluster("sealed", "standby", "dead"), LOST, EARLIER_PLAN)
    assert "vault-2, which an earlier run declared lost, is responding again" in " ".join(decision.problems)


@pytest.mark.parametrize("earlier_plan", [None, EARLIER_PLAN])
def test_data_directory_of_a_lost_host_may_be_empty_but_must_exist(earlier_plan: dict[str, Any] | None) -> None:
    empty = node(3, "dead", present=False, index=0, peers=[], backups=[])
    assert plan([*cluster("standby", "dead"), empty], LOST, earlier_plan).to_rejoin == ["vault-2", "vault-3"]
    missing = replace(
        empty, data={"problem": "Cannot read Vault's data directory /nowhere: No such file or directory."}
    )
    decision = plan([*cluster("standby", "dead"), missing], LOST, earlier_plan)
    assert "vault-3 is reachable, but its data was not found: Cannot read Vault's data" in " ".join(decision.problems)
    assert (decision.to_reset, decision.to_rejoin) == ([], [])


# ---- the cluster is running, but the controller cannot reach it


@pytest.mark.parametrize("seen", ["https://10.0.0.3:8200", "10.0.0.3:8201"])
def test_node_declared_lost_is_alive_if_a_survivor_reaches_it(seen: str) -> None:
    unreachable_nodes = [node(number, "dead", connected=False) for number in (2, 3)]
    for nodes in (
        [node(1, "standby", reachable_addresses=[seen]), *unreachable_nodes],
        [node(1, "standby", reachable_addresses=[seen]), unreachable_nodes[0]],
    ):
        if len(nodes) == 2 and seen.startswith("https"):
            continue  # The API address of a node without a host is not known.
        [problem] = plan(nodes, LOST, None).problems
        assert problem.startswith("vault-3 ")
        assert f"vault-1 can reach {seen}" in problem


@pytest.mark.parametrize(
    ("states", "why"),
    [
        # The cluster has recovered without changes, but its followers do not answer the controller.
        (("active", "dead", "dead"), "The quorum is not lost: vault-1 is the leader"),
        (("standby", "active", "dead"), "The quorum is not lost: vault-2 is the leader"),
        # The earlier run has only stopped the survivor.
        (
            ("dead", "active", "serving"),
            "was killed before it changed the data on vault-1. These nodes are responding: vault-2, vault-3.",
        ),
        (("dead", "standby", "dead"), "Start Vault on vault-1, unseal every node, wait for a leader"),
    ],
)
def test_an_earlier_run_was_killed_before_it_changed_data(states: tuple[str, ...], why: str) -> None:
    nodes = [node(number, state, backups=[]) for number, state in enumerate(states, 1)]
    decision = plan(nodes, LOST, EARLIER_PLAN)
    assert why in " ".join(decision.problems)
    assert (decision.to_reset, decision.to_rejoin) == ([], [])
    assert plan(
        [node(number, "serving", backups=[]) for number in (2, 3)] + [node(1, "active", backups=[])], [], EARLIER_PLAN
    ) == (plan(cluster("active", "serving", "serving"), [], None))


def test_nodes_of_two_clusters_are_refused() -> None:
    def with_cluster_id(member: Node, cluster_id: str) -> Node:
        return replace(member, health={**member.health, "cluster_id": cluster_id})

    leader, follower = node(1, "active"), node(2, "serving")
    for nodes in (
        [with_cluster_id(leader, "a"), with_cluster_id(node(2, "active"), "b")],
        [leader, node(2, "active")],
        [with_cluster_id(leader, "a"), with_cluster_id(follower, "b")],
    ):
        [problem] = plan(nodes, [], None).problems
        assert "more than one cluster" in problem
    assert plan([with_cluster_id(leader, "a"), with_cluster_id(follower, "a")], [], None).action == NOTHING


# ---- every combination of states


@given(st.lists(st.sampled_from(sorted(STATES)), min_size=3, max_size=3), st.sets(st.sampled_from([1, 2, 3])))
def test_moves_data_only_on_unreachable_nodes_declared_lost(states: list[str], named: set[int]) -> None:
    lost = [f"vault-{number}" for number in named]
    nodes = cluster(*states)
    for earlier_plan in (None, EARLIER_PLAN):
        decision = plan(nodes, lost, earlier_plan)
        assert set(decision.to_reset) <= set(lost)
        assert not any(member.api_reachable for member in nodes if member.name in decision.to_reset)
    if sum(state != "dead" for state in states) > 1:
        assert plan(nodes, lost, None).action != RECOVER or plan(nodes, lost, None).problems


# ---- the node_id of a host


@pytest.mark.parametrize(
    ("one", "wanted"),
    [
        (Node("vault-2", "https://elsewhere:8200", True, {}, {}), "vault-2"),
        (Node("db", "https://10.0.0.3:8200", True, {}, {}), "vault-3"),
        (Node("db", "https://10.0.0.9:8200", True, {}, {}), None),
        (Node("vault-1", "https://10.0.0.3:8200", True, {}, {}, "vault-2"), "vault-2"),
        (Node("vault-1", "https://10.0.0.3:8200", True, {}, {}, "typo"), None),
    ],
)
def test_the_node_id_of_a_host(one: Node, wanted: str | None) -> None:
    assert find_node_id(one, PEERS) == wanted


def test_the_node_id_of_an_ipv6_host() -> None:
    peers = [{**PEERS[0], "address": "[2001:db8:0::1]:8201"}, {**PEERS[1], "address": "[2001:db8::2]:8201"}]
    assert find_node_id(Node("db", "https://[2001:db8::1]:8200", True, {}, {}), peers) == "vault-1"


def test_a_shared_address_does_not_identify_a_node() -> None:
    same_host_peers = [{**peer, "address": f"127.0.0.1:{number}"} for number, peer in enumerate(PEERS, 1)]
    assert find_node_id(Node("db", "https://127.0.0.1:8200", True, {}, {}), same_host_peers) is None


@pytest.mark.parametrize("others", ["dead", "empty"])
@pytest.mark.parametrize("remedy", ["", "kubectl patch"])
def test_a_crashing_pod_with_its_volume_is_no_reason_for_a_restore(others: str, remedy: str) -> None:
    survivor = replace(node(1, "dead", connected=False), data={"volume": "data-vault-1", "probe_remedy": remedy})
    [problem] = plan([survivor, node(2, others, peers=[]), node(3, others, peers=[])], LOST, None).problems
    assert "data-vault-1" in problem
    assert "recover-vault.yml" not in problem
    assert ("kubectl patch" in problem) is bool(remedy)


def test_pods_with_a_leader_get_no_advice_to_restart() -> None:
    nodes = [node(1, "active"), node(2, "serving"), node(3, "dead", probe_remedy="kubectl delete")]
    [problem] = plan(nodes, ["vault-3"], None).problems
    assert "The quorum is not lost" in problem
