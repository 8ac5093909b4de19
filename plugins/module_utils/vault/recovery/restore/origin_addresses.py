# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Derive the API addresses of the source cluster's members, of which a snapshot has only the cluster addresses.

Without a manifest, the search for a running source has only the inventory, the kit, and the port below each member's
cluster port.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import NamedTuple

from ....net.addresses import split_host_port

MAX_MEMBERS = 16
"""Further members get no address, because anyone who can write to the store can list any number of them."""

_ADDRESS = r"(?:\[[0-9a-fA-F:.]+\]|[\w.-]+)(?::[0-9]+)?"
_DEFAULT_DISTANCE = 1
"""By default, the cluster port of a listener is the one after its API port."""
_MAX_PORT = 65535


class _Endpoint(NamedTuple):
    host: str
    port: int


def read_node_url(text: str) -> str:
    """Return the scheme, the host and the port of a manifest's node, or "". The rest is untrusted and not needed."""
    match = re.match(rf"(?i)(https?://)(?:[^/]*@)?({_ADDRESS})", text)
    return "".join(match.groups()) if match else ""


def get_cluster_address(member: str) -> str:
    """Return HOST:PORT from an item of the passport's field ``nodes``."""
    return member.rpartition(" ")[2]


def derive_urls(members: Sequence[str], node_url: str, default_scheme: str = "https") -> dict[str, list[str]]:
    """Return the possible API addresses of each member. The list is empty if none can be derived.

    Args:
        members: the passport's field ``nodes``.
        node_url: the result of `read_node_url`. It is the address of a member or of a load balancer.
        default_scheme: the scheme for a snapshot without a manifest, whose `node_url` is empty.
    """
    urls: dict[str, list[str]] = {member: [] for member in members}
    node = _parse(node_url)
    scheme = node_url.lower().partition("://")[0] if node else default_scheme
    endpoints = {}
    for member in members[:MAX_MEMBERS]:
        address = get_cluster_address(member)
        if re.fullmatch(_ADDRESS, address) and (endpoint := _parse(address)):
            endpoints[member] = endpoint
    for member, endpoint in endpoints.items():
        host = f"[{endpoint.host}]" if ":" in endpoint.host else endpoint.host
        default_ports = [endpoint.port - _DEFAULT_DISTANCE]
        ports = _list_api_ports(endpoint, node, list(endpoints.values())) if node else default_ports
        urls[member] = [f"{scheme}://{host}:{port}" for port in dict.fromkeys(ports) if 0 < port <= _MAX_PORT]
    return urls


def _parse(address: str) -> _Endpoint | None:
    try:
        return _Endpoint(*split_host_port(address))
    except ValueError:
        return None


def _list_api_ports(member: _Endpoint, node: _Endpoint, members: Sequence[_Endpoint]) -> list[int]:
    """Members have either the same API port, or the same distance between their two ports."""
    distances = [one.port - node.port for one in members if one.host == node.host]
    has_own_host = [one.host for one in members].count(member.host) == 1
    if len(distances) == 1:
        ports = [member.port - distances[0]]
    elif has_own_host or _DEFAULT_DISTANCE in distances:
        ports = [member.port - _DEFAULT_DISTANCE]
    else:
        ports = []
    return [node.port, *ports] if has_own_host else ports
