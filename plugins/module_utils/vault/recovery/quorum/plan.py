# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check, before anything is changed, that the quorum is lost, and plan the recovery from the surviving nodes."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, field
from typing import Any, Optional

from ..engine.stored import Stored
from .liveness import check_lost_nodes_are_down, check_single_cluster, describe_stopped_survivors, may_have_peers_json
from .members import Member, advise_with_leader, check_new_list, describe_moves, list_doubts, list_members, match_hosts
from .newer_data import count_newer_entries
from .nodes import Node

RECOVER, REJOIN, NOTHING = "recover", "rejoin", "nothing"
"""The actions. ``recover``: create a cluster of the survivors, then let the other nodes join. ``rejoin``: only let the
other nodes join, because an earlier run has created the cluster. ``nothing``: every node is already serving
requests."""

FREE_SPACE_FACTOR = 1.1
"""Free space that the copy of the data needs, as a multiple of its size."""


@dataclass
class Plan(Stored):
    """The plan of a quorum recovery.

    Attributes:
        action: One of the constants above, or None if the recovery is refused.
        problems: The reasons for the refusal, in sentences.
        survivors: Host names of the surviving nodes.
        lost: Host names of the lost nodes, and the node_id of each lost node that is not in the inventory.
        to_reset: Host names of the lost nodes whose data must be moved to a backup directory. Their hosts
            are reachable, but Vault does not respond, or is stuck while it joins.
        to_rejoin: Host names of the lost nodes whose host is reachable.
        newer_entries: The lost nodes that are ahead of every survivor, each with the number of Raft entries.
        may_have_peers_json: True if an earlier run may have written peers.json.
        peers: The content of peers.json.
        moves: A sentence about the survivors whose ID or address differs from the stored one, or "".
        follow_ups: Follow-up tasks for the operator.
        seal_type: Seal type of the survivors. None if they use auto-unseal and Vault does not report the type.
        product, key_threshold: The product of the nodes, and the number of key shares that the survivors need.
    """

    action: Optional[str] = None
    problems: list[str] = field(default_factory=list)
    survivors: list[str] = field(default_factory=list)
    lost: list[str] = field(default_factory=list)
    to_reset: list[str] = field(default_factory=list)
    to_rejoin: list[str] = field(default_factory=list)
    newer_entries: dict[str, int] = field(default_factory=dict)
    may_have_peers_json: bool = False
    peers: list[dict[str, Any]] = field(default_factory=list)
    moves: str = ""
    follow_ups: list[str] = field(default_factory=list)
    seal_type: Optional[str] = None
    product: Optional[str] = None
    key_threshold: int = 0

    def to_dict(self) -> dict[str, Any]:
        """Return the plan as a dictionary for the journal."""
        return asdict(self)


def plan(
    nodes: Sequence[Node],
    lost: Sequence[str],
    earlier_plan: Optional[Mapping[str, Any]],
    survivors_served: bool = False,
) -> Plan:
    """Return the plan of the recovery without changing anything.

    Args:
        nodes: All hosts of the inventory group ``vault``.
        lost: Names of the nodes that the operator has declared permanently lost. A node that is not in the inventory is
            identified by its node_id.
        earlier_plan: The plan of an earlier run that was interrupted. None if there is none.
        survivors_served: True if the survivors served requests during that run.
    """
    active = any(node.is_active for node in nodes)
    if problem := check_single_cluster(nodes):
        return Plan(problems=[problem])
    if earlier_plan is not None and not survivors_served and not may_have_peers_json(nodes, earlier_plan):
        responding = {node.name for node in nodes if node.is_alive}
        if responding.issuperset(earlier_plan["survivors"]):
            earlier_plan = None
        elif active or responding.intersection(earlier_plan["lost"]):
            return Plan(problems=[describe_stopped_survivors(nodes, earlier_plan)])
    if earlier_plan is None and active and all(node.health.get("serving") for node in nodes):
        advice = advise_with_leader(_match_members(nodes, _read_newest_peers(nodes)))
        return Plan(NOTHING, follow_ups=[advice] if advice else [])
    if not active and (problem := _check_probes(nodes)):
        return Plan(problems=[problem])
    result = (
        _create_plan(nodes, lost)
        if earlier_plan is None
        else _continue_plan(nodes, lost, earlier_plan, survivors_served)
    )
    by_name = {node.name: node for node in nodes}
    lost_nodes = [by_name[name] for name in result.lost if name in by_name]
    if not result.problems:
        result.problems = check_lost_nodes_are_down(result.lost, nodes, joined=result.action == REJOIN)
        result.problems += _check_lost_directories(lost_nodes)
    if not result.problems and result.action == RECOVER:
        result.problems = _check_lost_volumes(lost_nodes, len(nodes))
    if result.problems:
        return result
    survivors = [by_name[name] for name in result.survivors]
    result.seal_type = _choose_seal_type(survivors, earlier_plan)
    # Once the survivors have a leader, they have their own history, and the indexes cannot be compared.
    if result.action == RECOVER:
        result.newer_entries = count_newer_entries(lost_nodes, survivors)
        result.may_have_peers_json = earlier_plan is not None and may_have_peers_json(nodes, earlier_plan)
    result.to_rejoin = [node.name for node in lost_nodes if node.connected]
    # An empty node that has begun to join waits for a leader that no longer exists.
    joining = [node.name for node in lost_nodes if node.is_empty and node.health.get("initialized")]
    result.to_reset = [node.name for node in lost_nodes if node.connected and not node.api_reachable] + joining
    result.follow_ups = _build_follow_ups(lost_nodes, [name for name in result.lost if name not in by_name])
    return result


def _read_newest_peers(survivors: Sequence[Node]) -> list[Mapping[str, Any]]:
    newest = max(survivors, key=lambda node: int(node.data.get("index") or 0), default=None)
    return list(newest.data.get("peers") or []) if newest else []


def _match_members(nodes: Sequence[Node], peers: Sequence[Mapping[str, Any]]) -> list[Member]:
    return list_members(nodes, match_hosts(nodes, peers), peers)


def _check_probes(nodes: Sequence[Node]) -> str:
    """Between two restarts, a pod may respond. But it would not run for long enough, and a survivor may seem lost."""
    restarted = [node for node in nodes if node.data.get("probe_remedy")]
    if not restarted:
        return ""
    names = ", ".join(node.name for node in restarted)
    return (
        f"Cannot recover the quorum: Kubernetes has restarted the server in {names}, which has a liveness probe. The "
        f"chart's probe ends a server that is sealed or empty. {_describe_volumes(nodes)} Nothing was changed. Remove "
        "the probe until the cluster works, and run this again. Under GitOps, first set "
        "server.livenessProbe.enabled=false. These commands need the Role in manifests/rbac/vault-install.yml, and "
        f"keep the volumes: `{restarted[0].data['probe_remedy']}`."
    )


def _describe_volumes(nodes: Sequence[Node]) -> str:
    """Return which pods may have the newest data."""
    sentences = []
    for node in nodes:
        if node.data.get("peers"):
            newest = node.data.get("applied") or node.data
            sentences.append(f"{node.name} has Raft data up to the index {newest['index']}.")
        elif node.data.get("volume"):
            sentences.append(f"{node.name} cannot be inspected, but has its volume ({node.data['volume']}).")
    if not sentences:
        return "No pod has Raft data."
    return f"{' '.join(sentences)} Keep these volumes, because a restore loses their writes since the snapshot."


def _may_have_pod_data(node: Node) -> bool:
    has_raft_data = node.data.get("has_volume") and node.data.get("peers")
    return bool(has_raft_data or node.data.get("volume"))


def _choose_seal_type(survivors: Sequence[Node], earlier_plan: Optional[Mapping[str, Any]]) -> Optional[str]:
    """Return the seal type. It is Shamir only if the survivors agree, because each of them then gets the key shares."""
    seals = [seal for node in survivors if (seal := node.health.get("seal"))]
    # A node with a wrong seal stanza waits for a seal migration, and may report either type.
    types = [seal["type"] for seal in seals if not seal.get("migration")] or [seal["type"] for seal in seals]
    if earlier_plan and len(seals) < len(survivors):
        types.append(earlier_plan.get("seal_type"))
    return next((kind for kind in types if kind != "shamir"), "shamir" if types else None)


def _check_lost_directories(lost_nodes: Sequence[Node]) -> list[str]:
    """Return a problem for each reachable lost host whose data directory was not found and so cannot be moved aside."""
    return [
        f"{node.name} is reachable, but its data was not found: {node.data['problem'].rstrip('.')}. Its old data could "
        "create a second cluster. Nothing was changed. Set vault_quorum_data_path to the 'path' value from the storage "
        "stanza in Vault's configuration. If the host was reinstalled, install Vault there first."
        for node in lost_nodes
        if node.connected and node.data.get("problem")
    ]


def _check_lost_volumes(lost_nodes: Sequence[Node], count: int) -> list[str]:
    """Return a problem if Kubernetes could restart enough lost pods with their old data to form a second cluster."""
    names = [node.name for node in lost_nodes if node.data.get("has_volume") and not node.api_reachable]
    problem = (
        f"The lost pods {', '.join(names)} still have their volumes. Kubernetes starts these pods again as soon as it "
        "can, and they would form a second cluster. Nothing was changed. If the pods can start again, wait for them. "
        "Otherwise replace their volumes as described in docs/guides/kubernetes.md, and run this again."
    )
    return [problem] if len(names) * 2 > count else []


def _build_follow_ups(lost_nodes: Sequence[Node], without_host: Sequence[str]) -> list[str]:
    unreachable = [
        f"{node.name} is unreachable: make sure that Vault never starts there again with its old data. Two lost nodes "
        "that start with their old data would form a second cluster."
        for node in lost_nodes
        if not node.connected
    ]
    unknown = [
        f"{name} has no host in the inventory: make sure that Vault never starts there again with its old data. Two "
        "lost nodes that start with their old data would form a second cluster."
        for name in without_host
    ]
    return unreachable + unknown


def _continue_plan(
    nodes: Sequence[Node], lost: Sequence[str], earlier_plan: Mapping[str, Any], survivors_served: bool
) -> Plan:
    """Continue the plan of an earlier run, which may have stopped the survivors."""
    result = Plan(
        survivors=list(earlier_plan["survivors"]), lost=list(earlier_plan["lost"]), peers=list(earlier_plan["peers"])
    )
    if sorted(lost) != sorted(result.lost):
        result.problems.append(
            f"An earlier run started with vault_quorum_lost {', '.join(result.lost)}, but now it is "
            f"{', '.join(lost) or 'empty'}. Nothing was changed. To continue that run, use the same value. If that "
            "incident is over, move that run's journal.json aside."
        )
        return result
    active = [node for node in nodes if node.is_active]
    if active and not survivors_served and any(node.name in result.lost for node in active):
        result.problems.append(
            f"{active[0].name}, which an earlier run declared lost, is the leader. That run may have created a second "
            f"cluster from {', '.join(result.survivors)}. Nothing was changed. Block client traffic to both clusters, "
            "and compare their latest writes before you stop a node or move data."
        )
        return result
    result.action = REJOIN if active else RECOVER
    responding_again = [node.name for node in nodes if node.name in result.lost and node.is_alive]
    if result.action == RECOVER and survivors_served:
        result.problems.append(
            "There is no leader. The survivors served requests during the earlier run, so other nodes may have joined "
            "them as voters. Another peers.json could create a second cluster. Nothing was changed. Start and unseal "
            "every node, wait for a leader, and run this again."
        )
    elif result.action == RECOVER and responding_again:
        result.problems.append(
            f"{', '.join(responding_again)}, which an earlier run declared lost, is responding again. That run may "
            f"have written a peers.json on {', '.join(result.survivors)}, so there could be two clusters. Nothing was "
            "changed. Block client traffic to both clusters, and compare their latest writes before you stop a node or "
            "move data."
        )
    unreachable = [node.name for node in nodes if node.name in result.survivors and not node.connected]
    if result.action == RECOVER and unreachable:
        result.problems.append(
            f"Cannot reach the hosts of these survivors: {', '.join(unreachable)}. Nothing was changed. Repair the "
            "connection, and run this again."
        )
    if result.action == RECOVER and not result.problems:
        _follow_settings(result, nodes)
    return result


def _follow_settings(result: Plan, nodes: Sequence[Node]) -> None:
    """Update the list of an earlier run. The operator may have corrected an address, because no leader was elected."""
    members = _match_members([node for node in nodes if node.name in result.survivors], result.peers)
    current = {member.stored["id"]: member.to_peer() for member in members}
    result.peers = [current.get(peer["id"], peer) for peer in result.peers]
    result.moves = describe_moves(members)
    result.problems += check_new_list([member for member in members if member.node.is_alive], nodes)


def _create_plan(nodes: Sequence[Node], lost: Sequence[str]) -> Plan:
    survivors = [node for node in nodes if node.is_alive]
    unresponsive = [node.name for node in nodes if not node.is_alive]
    peers = _read_newest_peers(survivors)
    ids = match_hosts(nodes, peers)
    members = list_members(survivors, ids, peers)
    without_host = _find_ids_without_host(ids, peers)
    result = Plan(RECOVER, survivors=[node.name for node in survivors], lost=unresponsive + without_host)
    problems = result.problems
    if not survivors:
        problems.append(_describe_no_survivor(nodes))
        return result
    if any(node.is_active for node in survivors):
        problems.append(
            f"The quorum is not lost: {next(node.name for node in survivors if node.is_active)} is the leader. To "
            "replace a lost node, start a node with an empty data directory. It joins the cluster automatically."
        )
        problems += filter(None, [advise_with_leader(members)])
    unmatched = _check_host_matches(survivors, ids, peers) if peers else []
    if not unmatched and sorted(lost) != sorted(result.lost):
        problems.append(
            _describe_lost_mismatch(lost, unresponsive, [peer for peer in peers if peer["id"] in without_host])
        )
    problems += unmatched + _check_survivor_data(survivors)
    if problems:
        return result
    voters = [peer["id"] for peer in peers if not peer["non_voter"]]
    voting = [member for member in members if not member.stored["non_voter"]]
    # Raft does not reach a voter that has moved, however healthy that node is.
    in_place = [member.node for member in voting if not member.has_moved]
    # A follower's data may be outdated, so `voting` can miss a node that was recently promoted to voter. The survivors
    # may then be a majority although this check does not detect it. That is safe in both possible cases. If they are
    # unsealed, they elect a leader, which is reported above. If they are sealed, they hold every committed write, so
    # the recovery loses no data.
    if len(in_place) * 2 > len(voters):
        voter_states = ", ".join(f"{node.name} is {node.health.get('state')}" for node in in_place)
        problems.append(
            f"A majority of the {len(voters)} voters is alive ({voter_states}): the quorum is not lost. Unseal the "
            "sealed nodes and wait for a leader. If no leader is elected, read the logs and check the network "
            "between the nodes."
        )
        problems += list_doubts(members)
    else:
        problems += check_new_list(members, nodes)
    result.moves = describe_moves(members)
    # Non-voters stay non-voters, because autopilot promotes them later if needed. If no voter survives, every survivor
    # becomes a voter, because a cluster without voters has no leader.
    result.peers = [{**one.to_peer(), "non_voter": one.stored["non_voter"] and bool(voting)} for one in members]
    return result


def _describe_no_survivor(nodes: Sequence[Node]) -> str:
    if any(map(_may_have_pod_data, nodes)):
        return (
            f"No pod with data is responding. {_describe_volumes(nodes)} Nothing was changed. Find the reason with "
            "'kubectl describe pods' and 'kubectl logs', start these pods, and run this again."
        )
    if any(node.api_reachable for node in nodes):
        return (
            "Every node that responds is empty. Nothing was changed. If the other nodes have lost their data too, run "
            "recover-vault.yml."
        )
    return (
        "No node is responding to this controller. Either no node survived, or the network is down. Nothing was "
        "changed. Run 'vault status' on the hosts. Run recover-vault.yml only if all data is lost."
    )


def _find_ids_without_host(ids: Mapping[str, Optional[str]], peers: Sequence[Mapping[str, Any]]) -> list[str]:
    """Return the node_ids that have no host.

    If any host's node_id is unknown, return an empty list, because that host could match any of these IDs.
    """
    unmatched_ids = [str(peer["id"]) for peer in peers if peer["id"] not in ids.values()]
    return [] if None in ids.values() else unmatched_ids


def _check_host_matches(
    survivors: Sequence[Node], ids: Mapping[str, Optional[str]], peers: Sequence[Mapping[str, Any]]
) -> list[str]:
    """Return a problem for each host that cannot be matched to exactly one of Vault's nodes."""
    peer_list = ", ".join(f"{peer['id']} at {peer['address']}" for peer in peers)
    unknown = [name for name, node_id in ids.items() if node_id is None]
    # If there are as many hosts as Raft peers, assume that every peer has a host. Only survivors then need a node_id.
    unmatched_names = unknown if len(ids) != len(peers) else [node.name for node in survivors if node.name in unknown]
    problems = [
        f"Cannot match the host {name} to one of Vault's nodes: {peer_list}. Set vault_quorum_node_id for that host to "
        "its ID in that list. If it is not a node of this cluster, remove it from the inventory group "
        "'vault'."
        for name in unmatched_names
    ]
    claims: dict[str, list[str]] = {}
    for name, node_id in ids.items():
        claims.setdefault(node_id or "", []).append(name)
    problems += [
        f"{' and '.join(names)} match the same node {node_id}: set vault_quorum_node_id for each host."
        for node_id, names in claims.items()
        if node_id and len(names) > 1
    ]
    return problems + [
        f"{name} is the name of a host and the node_id of another node: rename the host in the inventory."
        for name in _find_ids_without_host(ids, peers)
        if name in ids
    ]


def _describe_lost_mismatch(
    lost: Sequence[str], unresponsive: Sequence[str], without_host: Sequence[Mapping[str, Any]]
) -> str:
    """Return the message for a vault_quorum_lost value that does not match the unresponsive nodes."""
    declared = ", ".join(lost) or "nothing"
    peer_list = ", ".join(f"{peer['id']} at {peer['address']}" for peer in without_host)
    missing_host_hint = (
        f" Vault's Raft configuration also lists {peer_list}, but the inventory group 'vault' has no such host. If "
        "that node may be alive, add it to the group with its vault_api_addr. If it is lost, use its node_id in "
        "vault_quorum_lost."
        if peer_list
        else ""
    )
    return (
        f"vault_quorum_lost must name exactly the lost nodes. Unresponsive or empty nodes: "
        f"{', '.join(unresponsive) or 'none'}. In vault_quorum_lost: {declared}.{missing_host_hint} "
        "Nothing was changed. The recovery discards all writes that the survivors have not received. If the nodes are "
        "permanently lost, list them in vault_quorum_lost."
    )


def _check_survivor_data(survivors: Sequence[Node]) -> list[str]:
    problems = [
        f"{node.name} is responding, but its Raft data was not "
        f"found{'' if node.connected else ', as the host cannot be reached'}: "
        f"{str(node.data.get('problem') or 'no Raft peers were read').rstrip('.')}. Correct vault_quorum_data_path, or "
        "repair Ansible's connection to the host."
        for node in survivors
        if not node.data.get("peers")
    ]
    problems += [
        f"{node.name} is responding, but Vault is not using the Raft data in vault_quorum_data_path. The data is an "
        "old copy, or belongs to another Vault. Nothing was changed. Correct vault_quorum_data_path."
        for node in survivors
        if node.data.get("peers") and not node.data.get("in_use")
    ]
    return problems + [
        f"{node.name} has {node.data['free_bytes'] // 2**20} MiB of free space, but a copy of its data needs "
        f"{math.ceil(FREE_SPACE_FACTOR * node.data['data_bytes'] / 2**20)} MiB. Free some space on that host."
        for node in survivors
        if node.data.get("peers") and node.data["free_bytes"] < FREE_SPACE_FACTOR * node.data["data_bytes"]
    ]
