# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find out which nodes are behind an address, such as that of a node or that of the clients. Changes nothing.

Only what was observed counts. A node that does not respond, or that changes its state once, proves nothing.
"""

from __future__ import annotations

import ipaddress
import os
import socket
import ssl
from collections.abc import Callable, Hashable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import datetime, timezone
from functools import partial
from itertools import combinations, cycle, groupby, islice
from typing import TypeVar
from urllib.parse import urlsplit

from ...base.errors import CustodesError, VaultError, VaultUnreachableError
from ...base.text import escape_line
from ...net.addresses import format_host_port, resolve_name
from ..client import VaultClient
from ..connection import Connection
from ..environment import find_proxy_variable
from ..route import Route, get_address
from .addresses import spelled_as
from .health import HEALTH_CODES
from .listener import Target, has_own_headers, make_context, shake_hands

_Answer = TypeVar("_Answer", bound=Hashable)
_Recognize = Callable[[VaultClient], bool]

_SAMPLES = 8
"""Connections that must all get the same answer. A round robin over seven nodes reaches each of them."""
_MAX_SAMPLES = 32
_NODE_HEADERS = ("X-Vault-Raft-Node-ID", "X-Vault-Hostname")
"""A node sends these headers only if its configuration enables them."""
_CLIENT_CONNECTIONS = 16
"""All of these must reach the cluster, because a load balancer may still send some clients to an old node."""


@dataclass
class Findings:
    """The result of `inspect_addresses`.

    Attributes:
        shared: the observation for each address that has several nodes.
        same_node: the positions of each two addresses that reach the same node.
    """

    shared: dict[str, str] = field(default_factory=dict)
    same_node: list[tuple[int, int]] = field(default_factory=list)


@dataclass
class _Address:
    """One address. It has a `ticket` only if TLS ends at Vault itself."""

    connection: Connection
    observation: str = ""
    target: Target | None = None
    ticket: ssl.SSLSession | None = None


def inspect_addresses(connections: Sequence[Connection]) -> Findings:
    """Connect to each address several times, without a token. All connections must have the same TLS settings."""
    # kubectl connects to one pod by its name.
    if not connections or connections[0].kubernetes:
        return Findings()
    context = None
    with suppress(OSError, CustodesError):
        context = make_context(connections[0])
    quick = [replace(connection, retries=0, connect_timeout=2.0, timeout=5.0) for connection in connections]
    with ThreadPoolExecutor(16) as pool:
        addresses = list(pool.map(partial(_inspect, context), quick))
    findings = Findings({one.connection.url: one.observation for one in addresses if one.observation})
    for first, second in combinations(range(len(addresses)), 2):
        if _is_same_node(context, addresses[first], addresses[second]):
            findings.same_node.append((first, second))
    return findings


def _inspect(context: ssl.SSLContext | None, connection: Connection) -> _Address:
    address = _Address(connection)
    # Other checks report a node that is down, and invalid options.
    with suppress(VaultError):
        client = VaultClient(connection)
        headers = client.read_health_anew()[2]
        may_end_at_vault = connection.url.startswith("https://") and has_own_headers(headers)
        if context and may_end_at_vault and not client.uses_proxy:
            _compare_listeners(context, address)
        has_one_listener = address.ticket and not address.observation
        if not has_one_listener and (states := _find_alternation(_read_states(client))):
            address.observation = f"sys/health answered in turn with '{min(states)}' and '{max(states)}'"
    return address


def _find_alternation(answers: Iterator[_Answer]) -> tuple[_Answer, _Answer] | None:
    """Return two answers that came in the order A, B, A, B. A node that restarts or takes the lead does not do that."""
    seen = list(islice(answers, _SAMPLES))
    if len(set(seen)) > 1:
        seen += islice(answers, _MAX_SAMPLES - _SAMPLES)
    for pair in combinations(dict.fromkeys(seen), 2):
        turns = list(groupby(answer for answer in seen if answer in pair))
        if len(turns) >= 4:
            return pair
    return None


def _read_states(client: VaultClient) -> Iterator[str]:
    """Yield a description of the node that answers each new connection, until a request fails."""
    with suppress(VaultError):
        for _sample in range(_MAX_SAMPLES):
            status, health, headers = client.read_health_anew()
            # A proxy's own error page is not another node.
            if status in HEALTH_CODES and "initialized" in health:
                details = [health.get("version"), health.get("cluster_id"), *map(headers.get, _NODE_HEADERS)]
                known = [escape_line(detail)[:64] for detail in details if detail]
                yield ", ".join([HEALTH_CODES[status], *known])


def _compare_listeners(context: ssl.SSLContext, address: _Address) -> None:
    """Note that the address has several listeners, or else a ticket of its listener."""
    for group in _group_targets(address.connection):
        tickets = {}
        for target in group:
            with suppress(VaultError):
                tickets[target] = shake_hands(address.connection, context, target).ticket
        if not tickets or not all(tickets.values()):
            continue
        target, ticket = next(iter(tickets.items()))
        if _find_alternation(_offer(context, address.connection, list(tickets), ticket)):
            hosts = ", ".join(host for host, _port in tickets)
            address.observation = f"connections to {hosts} reached different TLS listeners in turn"
            return
        if not address.ticket:
            address.target, address.ticket = target, ticket


def _offer(
    context: ssl.SSLContext, connection: Connection, targets: Sequence[Target], ticket: ssl.SSLSession | None
) -> Iterator[bool]:
    """Yield whether each new connection resumes the ticket, until one fails."""
    with suppress(VaultError):
        for target in cycle(targets):
            yield shake_hands(connection, context, target, ticket).is_resumed


def _group_targets(connection: Connection) -> list[list[Target]]:
    """Return the IP addresses of a host by their kind. One node may have a listener for IPv4, IPv6 and loopback."""
    groups: dict[Hashable, list[Target]] = {}
    if destination := Route(connection).destination:
        if Route.detour.is_used(destination):
            return [[destination]]
        host, port = destination
        with suppress(OSError, ValueError):
            for family, *_unused, address in socket.getaddrinfo(host, port, type=socket.SOCK_STREAM):
                is_loopback = ipaddress.ip_address(address[0]).is_loopback
                groups.setdefault((family, is_loopback), []).append((str(address[0]), port))
    return list(groups.values())


def _is_same_node(context: ssl.SSLContext | None, first: _Address, second: _Address) -> bool:
    url = first.connection.url
    if spelled_as([second.connection.url], [url]) == [url]:
        return True
    if first.observation or second.observation:
        return False
    with suppress(VaultError):
        if context and first.ticket and second.target:
            return shake_hands(second.connection, context, second.target, first.ticket).is_resumed
    return False


def find_general_proxy(url: str) -> str:
    """Return a variable such as HTTPS_PROXY. Unlike VAULT_PROXY_ADDR, it is for the controller, not for the clients."""
    variable = find_proxy_variable(os.environ, url)
    return "" if variable.startswith(("VAULT_", "BAO_")) else variable


def drop_own_ways(connection: Connection) -> Connection:
    """Return the connection without the controller's own ways, which would bypass DNS and the load balancer."""
    proxies: dict[str, str] | None = {} if find_general_proxy(connection.url) else None
    return replace(connection, resolve=None, kubernetes=None, proxies=proxies, validate_certs=True)


def explain_for_clients(connection: Connection, problem: str) -> str:
    """Add to a problem what the test ignores. The usual advice names variables that the clients do not have."""
    if "(or VAULT_" in problem:
        return f"{problem} This test ignores these variables, because the clients must accept the certificate."
    if proxy := connection.proxies == {} and find_general_proxy(connection.url):
        return f"{problem} This test ignores {proxy}. If the clients use a proxy, export VAULT_PROXY_ADDR."
    return problem


def ask_as_client(connection: Connection, is_right_cluster: _Recognize, label: str = "") -> datetime:
    """Return the time of the first answer, if each of several connections reaches the cluster. Raises VaultError."""
    answered_at = []
    for _connection in range(_CLIENT_CONNECTIONS):
        if not is_right_cluster(VaultClient(connection)):
            raise VaultError(f"{label or connection.url} leads to another cluster, such as an old node or a copy.")
        answered_at.append(datetime.now(timezone.utc))
    return answered_at[0]


def ask_each_address(connection: Connection, is_right_cluster: _Recognize) -> None:
    """Ask all IP addresses of the name. A connection takes the first that works, but clients get another order."""
    host, port = get_address(urlsplit(connection.url))
    addresses = resolve_name(host)
    if len(addresses) < 2:
        return
    dead = []
    for address in addresses:
        resolve = {format_host_port(host, port): format_host_port(address, port)}
        try:
            ask_as_client(replace(connection, resolve=resolve), is_right_cluster, f"The address {address} of {host}")
        except VaultUnreachableError:
            dead.append(address)
    # If no address of an IP version responds, the controller may just lack a route.
    working = {ipaddress.ip_address(address).version for address in addresses if address not in dead}
    if dead := [address for address in dead if ipaddress.ip_address(address).version in working]:
        raise VaultError(f"{host} has addresses that do not respond: {', '.join(dead)}.")
