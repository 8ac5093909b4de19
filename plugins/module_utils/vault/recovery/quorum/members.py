# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Match the hosts to the members that Raft has stored, and find those that have another ID or address now."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Optional

from .nodes import Node, find_node_id

Peer = Mapping[str, Any]


@dataclass(frozen=True)
class Member:
    """A surviving node and its entry in the stored list. A setting that is unknown counts as unchanged."""

    node: Node
    stored: Peer

    @property
    def node_id(self) -> str:
        """The ID with which the node runs."""
        return self.node.own_id or str(self.stored["id"])

    @property
    def address(self) -> str:
        """The address at which the others must dial the node."""
        return self.node.own_address or str(self.stored["address"])

    @property
    def has_new_address(self) -> bool:
        """True if the stored address no longer leads to the node."""
        return self.stored["address"] not in (self.address, *self.node.own_aliases)

    @property
    def has_moved(self) -> bool:
        """True if the stored entry no longer describes the node."""
        return self.has_new_address or self.node_id != self.stored["id"]

    def to_peer(self) -> dict[str, Any]:
        """Return the node's entry for peers.json."""
        return {**self.stored, "id": self.node_id, "address": self.address}

    def describe_move(self) -> str:
        """Return a clause with both places."""
        stored = f"{self.stored['id']} at {self.stored['address']}"
        return f"{self.node.name} is stored as {stored}, but is now {self.node_id} at {self.address}"


def match_hosts(nodes: Sequence[Node], peers: Sequence[Peer]) -> dict[str, Optional[str]]:
    """Return the stored ID of each host, or None if it has no match."""
    ids = {node.name: find_node_id(node, peers) for node in nodes}
    unmatched = [node for node in nodes if ids[node.name] is None]
    unclaimed = [peer for peer in peers if peer["id"] not in ids.values()]
    # Nothing links a node with a new ID and a new address to its entry. But if exactly as many entries are left, and
    # they differ in nothing else, the pairing does not matter.
    are_members = all(node.is_alive and node.own_id and _stores_members(node, peers) for node in unmatched)
    are_alike = len({peer["non_voter"] for peer in unclaimed}) == 1
    if are_members and are_alike and len(unmatched) == len(unclaimed):
        ids.update({node.name: str(peer["id"]) for node, peer in zip(unmatched, unclaimed)})
    return ids


def _stores_members(node: Node, peers: Sequence[Peer]) -> bool:
    """A node of another cluster, or one that was removed, has another list."""
    own = {(peer["id"], peer["address"]) for peer in node.data.get("peers") or ()}
    return own == {(peer["id"], peer["address"]) for peer in peers}


def list_members(survivors: Sequence[Node], ids: Mapping[str, Optional[str]], peers: Sequence[Peer]) -> list[Member]:
    """Return the survivors that have a match, in the order of the stored list."""
    return [Member(node, peer) for peer in peers for node in survivors if ids[node.name] == peer["id"]]


def describe_moves(members: Sequence[Member]) -> str:
    """Return a sentence about the members that have moved, or ""."""
    moves = "; ".join(member.describe_move() for member in members if member.has_moved)
    return f"{moves}." if moves else ""


def advise_with_leader(members: Sequence[Member]) -> str:
    """Return the repair for a cluster that has a leader, or "" if no member has moved."""
    if not (moves := describe_moves(members)):
        return ""
    return (
        f"The Raft member list is outdated: {moves} For one such node at a time, remove its stored ID with 'vault "
        "operator raft remove-peer', and let it join with an empty data directory (runbook vault-node-lost.md)."
    )


def list_doubts(members: Sequence[Member]) -> list[str]:
    """Return why the settings of a node may hide that it has a new address."""
    doubts = []
    for member in members:
        node = member.node
        if "place" in node.data and not node.own_address:
            doubts.append(
                f"The cluster address of {node.name} is not known, so it cannot be compared with the stored "
                f"{member.stored['address']}. Its cluster_addr is a template, or vault_recovery_service does not name "
                "its unit. If the node has a new address, write it into cluster_addr, and run this again."
            )
        elif node.own_address and not node.receives_at_own_address:
            doubts.append(
                f"The cluster_addr of {node.name} has {node.own_address}, which is not an address of that host, and "
                "accepts no connection. If the host has a new address, correct cluster_addr, and run this again."
            )
    return doubts


def check_new_list(members: Sequence[Member], nodes: Sequence[Node]) -> list[str]:
    """Return why the members must not form a cluster in their present places."""
    if not any(member.has_moved for member in members):
        return []
    problems = [*list_doubts(members), *_check_unique(members), *_check_old_addresses(members, nodes)]
    if problems:
        problems.insert(0, f"Cannot repair the Raft member list: {describe_moves(members)} Nothing was changed.")
    return problems


def _check_unique(members: Sequence[Member]) -> list[str]:
    hosts: dict[str, list[str]] = {}
    for member in members:
        for setting in (f"node_id {member.node_id}", f"cluster_addr {member.address}"):
            hosts.setdefault(setting, []).append(member.node.name)
    return [
        f"{' and '.join(names)} have the same {setting}. Give each node its own, and run this again."
        for setting, names in hosts.items()
        if len(names) > 1
    ]


def _check_old_addresses(members: Sequence[Member], nodes: Sequence[Node]) -> list[str]:
    """The nodes may be copies of machines that still run. They would then become a second cluster."""
    reachable = {address for node in nodes for address in node.data.get("reachable_addresses", ())}
    foreign = reachable - list_taken_addresses(nodes)
    return [
        f"The previous address of {member.node.name}, {member.stored['address']}, accepts connections, so the original "
        "node may still run. Stop that server, or block the address on these hosts, and run this again."
        for member in members
        if member.has_new_address and member.stored["address"] in foreign
    ]


def list_taken_addresses(nodes: Sequence[Node]) -> set[str]:
    """Return the cluster addresses at which a responding node listens, whichever member had them before."""
    return {address for node in nodes if node.is_alive for address in (node.own_address, *node.own_aliases)}
