# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A Vault node on an inventory host: the state of its API, its data directory, and its node_id."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from ipaddress import ip_address
from typing import Any, Optional
from urllib.parse import urlsplit

from ....vault_api.nodes.health import NodeState


@dataclass(frozen=True)
class Node:
    """A Vault node on an inventory host.

    Attributes:
        name: Name of the host in the inventory.
        url: Address of Vault's API.
        connected: True if Ansible can connect to the host.
        data: Result of `membership.inspect_member`. Empty if the host is unreachable. A pod has no ``place``.
        health: Result of `NodeHealth.to_dict`.
        node_id: Vault's node_id from the inventory. Empty if not set.
    """

    name: str
    url: str
    connected: bool
    data: Mapping[str, Any]
    health: NodeState
    node_id: str = ""

    @property
    def api_reachable(self) -> bool:
        """True if Vault's API responds."""
        return bool(self.health.get("reachable"))

    @property
    def is_alive(self) -> bool:
        """True if Vault's API responds, and the node is not empty."""
        return self.api_reachable and not self.is_empty

    @property
    def is_empty(self) -> bool:
        """True if Vault has restarted without data. With a Shamir seal, it is "initialized" while it joins."""
        return bool(self.health.get("sealed") and self.data.get("peers") == [] and self.data.get("in_use"))

    @property
    def is_active(self) -> bool:
        """True if the node reports that it is the active node."""
        return self.health.get("http_status") == 200

    @property
    def own_id(self) -> str:
        """The node_id in the server's settings. Empty if it is not known."""
        return str(self.data.get("place", {}).get("node_id", ""))

    @property
    def own_address(self) -> str:
        """The cluster address in the server's settings. Empty if it is not known."""
        return str(self.data.get("place", {}).get("address", ""))

    @property
    def own_aliases(self) -> Sequence[str]:
        """The stored addresses that lead to `own_address`."""
        return list(self.data.get("place", {}).get("aliases", ()))

    @property
    def receives_at_own_address(self) -> bool:
        """True if `own_address` belongs to the host, or accepts connections, as a translated address does."""
        is_local = self.data.get("place", {}).get("is_local")
        return bool(is_local) or self.own_address in self.data.get("reachable_addresses", ())


def find_node_id(node: Node, peers: Sequence[Mapping[str, Any]]) -> Optional[str]:
    """Return the ID of the Raft peer that matches the server's own settings, or else what the inventory says.

    The inventory has the host's vault_quorum_node_id, its name, and its API address. Return None if there is no match.
    """
    ids = [str(peer["id"]) for peer in peers]
    if node.own_id in ids:
        return node.own_id
    at_own_address = [str(peer["id"]) for peer in peers if peer["address"] in (node.own_address, *node.own_aliases)]
    if len(at_own_address) == 1 and node.node_id not in ids:
        return at_own_address[0]
    for name in (node.node_id, node.name):
        if name:
            if name in ids:
                return name
            if name == node.node_id:
                return None
    host = _parse_host(node.url)
    matches = [str(peer["id"]) for peer in peers if _parse_host(f"//{peer['address']}") == host]
    return matches[0] if len(matches) == 1 else None


def _parse_host(url: str) -> str:
    """Return the host of an address. An IPv6 address is returned in its shortest form."""
    host = urlsplit(url).hostname or ""
    with suppress(ValueError):
        return ip_address(host).compressed
    return host
