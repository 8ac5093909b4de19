# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Detect a live cluster that only appears to have lost quorum. Its nodes must not be stopped or changed."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Optional

from ...node.raft_data import BACKUP_PREFIXES
from .members import list_taken_addresses
from .nodes import Node, find_node_id


def check_single_cluster(nodes: Sequence[Node]) -> Optional[str]:
    """Return a problem if the nodes belong to several clusters or several nodes are active, else None."""
    active = [node for node in nodes if node.is_active]
    ids = {str(node.health["cluster_id"]) for node in nodes if node.health.get("cluster_id")}
    if len(active) < 2 and len(ids) < 2:
        return None
    node_states = [
        f"{node.name} is {node.health.get('state')} in cluster {node.health.get('cluster_id') or 'not reported'}"
        for node in nodes
        if node.api_reachable
    ]
    return (
        f"Found more than one cluster or more than one active node: {', '.join(node_states)}. Nothing was changed. If "
        "the inventory group 'vault' contains nodes from several clusters, correct it. Otherwise the cluster may have "
        "split in two: block client traffic, and compare the latest writes on each side before you stop a node."
    )


def may_have_peers_json(nodes: Sequence[Node], earlier_plan: Mapping[str, Any]) -> bool:
    """Return True if the earlier run may have written peers.json. A run writes it only after it copies the data."""
    if "timestamp" not in earlier_plan:
        return True
    copies = {f"{prefix}{earlier_plan['timestamp']}" for prefix in BACKUP_PREFIXES}
    survivors = [node for node in nodes if node.name in earlier_plan["survivors"]]
    return any(copies.intersection(node.data.get("backups", copies)) for node in survivors)


def describe_stopped_survivors(nodes: Sequence[Node], earlier_plan: Mapping[str, Any]) -> str:
    """Return the message for an earlier run that stopped nodes but changed no data. The cluster may still recover."""
    responding = ", ".join(node.name for node in nodes if node.api_reachable)
    stopped = ", ".join(
        node.name for node in nodes if node.name in earlier_plan["survivors"] and not node.api_reachable
    )
    return (
        f"An earlier run was killed before it changed the data on {stopped}. These nodes are responding: {responding}. "
        f"The cluster may recover without any loss. Nothing was changed. Start Vault on {stopped}, unseal every node, "
        "wait for a leader, and run this again."
    )


def check_lost_nodes_are_down(lost: Sequence[str], nodes: Sequence[Node], *, joined: bool) -> list[str]:
    """Return a problem for each lost node that does not respond to this controller, but may be alive.

    Args:
        lost: Names of hosts, and the node_id of each node that is not in the inventory.
        joined: True if the survivors are serving requests, so lost nodes may have joined them. The recovery then
            changes only reachable hosts, so only these hosts are checked.
    """
    by_name, problems = {node.name: node for node in nodes}, []
    by_index = sorted(nodes, key=lambda node: int(node.data.get("index") or 0))
    peers = {str(peer["id"]): peer for node in by_index for peer in node.data.get("peers") or []}
    living_ids = {find_node_id(node, list(peers.values())) for node in nodes if node.is_alive}
    for name in lost:
        node = by_name.get(name)
        if (node and node.api_reachable) or (joined and not (node and node.connected)):
            continue
        node_id = find_node_id(node, list(peers.values())) if node else name
        # After a recovery, only the survivors are stored. A lost node at the same IP address then matches one of them.
        peer = None if node_id in living_ids else peers.get(node_id or "")
        addresses = {node.url if node else None, peer["address"] if peer else None} - list_taken_addresses(nodes)
        evidence = [
            f"{observer.name} can reach {address}"
            for observer in nodes
            for address in observer.data.get("reachable_addresses", [])
            if address in addresses
        ]
        if node and node.data.get("in_use"):
            evidence.insert(0, "Vault is running there (its database is open)")
        if evidence:
            problems.append(
                f"{name} is not responding to this controller, but may be alive: {'; '.join(evidence)}. Nothing was "
                f"changed. Run 'vault status' on the host of {name}. If Vault responds there, the node is not lost: "
                "repair the network between the controller and the node, or correct vault_api_addr. If Vault hangs, "
                "read its log."
            )
    return problems
