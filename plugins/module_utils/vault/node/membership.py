# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare the members in a node's Raft data with the place that its server has now.

Raft dials only the stored addresses, and a node whose ID is not stored never starts an election. Neither changes
when the server starts with other settings.
"""

from __future__ import annotations

import ipaddress
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, TypedDict
from urllib.parse import urlsplit

from ...base.errors import RecoveryError, VaultConfigError
from ...base.host.commands import Runner
from ...base.host.systemd import Systemd
from ...net.addresses import resolve_name
from ...proc.network import list_tcp_sockets
from ...vault_api.configuration import Configuration
from . import raft_data
from .own_addresses import is_own
from .server.config import read_configuration
from .server.identity import Identity, read_identity
from .server.listeners import Listener, list_tcp_listeners
from .server.process import find_server


class Place(TypedDict):
    """The settings with which a server starts the next time. An unknown value is "".

    Attributes:
        address: the host and the port of its cluster_addr.
        aliases: the stored addresses that are another spelling of `address`.
        is_local: whether `address` leads to this host without a translation.
    """

    node_id: str
    address: str
    aliases: list[str]
    is_local: bool


def inspect_member(path: Path, urls: Sequence[str], run: Runner, service: str | None, port: int) -> dict[str, Any]:
    """Return the result of `raft_data.inspect_data` with ``reachable_addresses`` and ``place``. Raises FileError.

    Args:
        urls: the API addresses of all nodes. Without any, the host probes no address, and the place is unknown.
        service, port: identify the server, as for `process.find_server`.
    """
    data = raft_data.inspect_data(path)
    place = Place(node_id="", address="", aliases=[], is_local=False)
    if not urls:
        return {**data, "reachable_addresses": [], "place": place}
    if data["in_use"] and (identity := _read_identity(path, run, service, port)):
        place = describe_place(identity, data["peers"])
    members = [*data["peers"], {"address": place["address"]}]
    return {**data, "reachable_addresses": raft_data.reachable_addresses(members, urls), "place": place}


def describe_place(identity: Identity, peers: Sequence[Mapping[str, Any]]) -> Place:
    """Return the place of a server. This resolves names, and sends nothing else."""
    own = _resolve(identity.cluster_address)
    aliases = [peer["address"] for peer in peers if own and _resolve(peer["address"]) & own]
    is_local = any(is_own(ip) for ip, _port in own)
    return Place(node_id=identity.node_id, address=identity.cluster_address, aliases=aliases, is_local=is_local)


def is_unserved(address: str, config: Configuration) -> bool:
    """Return whether a cluster address certainly reaches no cluster port. Another host's address may be translated."""
    try:
        parts, listeners = urlsplit(f"//{address}"), list_tcp_listeners(config)
        host, port = parts.hostname or "", parts.port
    except ValueError:
        return False
    if port is None:
        return bool(address)
    if any(listener.cluster_port == port and _may_accept(listener, host) for listener in listeners):
        return False
    is_api_port = any(listener.port == port for listener in listeners)
    has_proxy = not is_api_port and any(one.port == port for one in list_tcp_sockets())
    return not has_proxy and any(is_own(ip) for ip, _port in _resolve(address))


def _may_accept(listener: Listener, host: str) -> bool:
    """Only IP addresses are compared, because the peers may resolve a name differently."""
    bound = listener.get("cluster_address").rpartition(":")[0] if listener.get("cluster_address") else listener.host
    with suppress(ValueError):
        ip = ipaddress.ip_address(bound.strip("[]"))
        return ip.is_unspecified or ip == ipaddress.ip_address(host)
    return True


def _read_identity(path: Path, run: Runner, service: str | None, port: int) -> Identity | None:
    """Return None unless the server that was found is the one with this data."""
    with suppress(RecoveryError, VaultConfigError, OSError):
        server = find_server(Systemd(run).find(service).main_pid, port)
        identity = read_identity(server, read_configuration(server))
        if identity.open_path and path.samefile(identity.open_path):
            return identity
    return None


def _resolve(address: str) -> set[tuple[str, int | None]]:
    with suppress(ValueError):
        parts = urlsplit(f"//{address}")
        if parts.hostname:
            return {(ipaddress.ip_address(ip).compressed, parts.port) for ip in resolve_name(parts.hostname)}
    return set()
