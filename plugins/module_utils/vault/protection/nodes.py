# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The hosts of the inventory, and the search for their API addresses."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any, NamedTuple
from urllib.parse import urlsplit

from ...base.errors import ProtectionError, VaultConfigError
from ...net.addresses import format_host_port, normalize_address
from ...report.model import Fix, Note, OpenPoint, Remark
from ...vault_api.client import VaultClient
from ...vault_api.nodes.health import NodeHealth, read_health
from ...vault_api.route import Route
from ..stores.spec import StoreSpec
from .destinations import storage
from .host import Facts
from .hosts.installed import InstalledAgent
from .settings import read_given_stores


@dataclass(frozen=True)
class Host:
    """A host of the inventory, with the variables that the user has set for it."""

    name: str
    variables: Mapping[str, Any]
    facts: Facts

    @property
    def configured_address(self) -> str:
        """The address that the user or the server's configuration names, or "". The latter may be a load balancer."""
        address = str(self.variables.get("vault_api_addr") or self.facts["server"].get("api_addr") or "")
        return "" if "{{" in address else normalize_address(address).rstrip("/")

    @cached_property
    def agent(self) -> InstalledAgent:
        """Its installed snapshot agent, which may be empty."""
        return InstalledAgent.from_facts(self.facts)

    def list_credentials(self, model: InstalledAgent) -> dict[str, str]:
        """Return the secrets of an agent, with those of the inventory."""
        return model.credentials | dict(self.variables.get("vault_snapshot_credentials") or {})

    def list_own_stores(self, model: InstalledAgent) -> list[StoreSpec]:
        """Return the destinations that the user has chosen without vault_store. Raises StoreError."""
        variable = "vault_snapshot_destinations"
        if variable not in self.variables:
            return [store for store in model.destinations if store.label not in model.added_labels]
        stores = []
        for store in read_given_stores(self.variables, variable):
            # The inventory does not have the key that protect_vault has generated.
            installed = store.find_in(model.destinations) or store
            stores.append(store.merge(storage.select_log_key(store) or storage.select_log_key(installed)))
        return stores

    def describe_for_controller(self, destinations: Sequence[StoreSpec]) -> list[StoreSpec]:
        """Return destinations of this host with their secrets, and without its files."""
        credentials = self.list_credentials(self.agent)
        return [storage.for_controller(StoreSpec(storage.resolve(store, credentials))) for store in destinations]


class _UnverifiedError(ProtectionError):
    """No address of a host has answered, and TLS has failed at one of them."""


class Nodes(NamedTuple):
    """The state of each host's node by the name of the host, and the name that their certificates were verified for."""

    health: dict[str, NodeHealth]
    tls_server_name: str | None


def read_members(client: VaultClient) -> list[dict[str, Any]]:
    """Return the nodes that the leader has recently heard from. Raises VaultError."""
    status = client.request("GET", "sys/ha-status")
    return list((status.get("data") or status).get("nodes") or [])


def find_nodes(
    client: VaultClient,
    hosts: Sequence[Host],
    remarks: list[Remark],
    peers: Sequence[Mapping[str, Any]],
    members: Sequence[Mapping[str, Any]],
    *,
    may_be_outdated: bool = False,
) -> Nodes:
    """Return the state of each host's node at an address that works.

    Args:
        peers, members: the results of `read_peers` and `read_members`. Each is empty if no login may read it.
        may_be_outdated: if vault_api_addr does not work, also try the other addresses of that host.

    Raises:
        ProtectionError: a host has no such address, is sealed, or belongs to another cluster.
        VaultError: a request failed.
    """
    cluster_id = read_health(client, use_token=False).cluster_id
    advertised = [host.configured_address for host in hosts], [str(one.get("api_address")) for one in members]
    # Several nodes advertise the same address if it is that of a load balancer.
    shared = {url for urls in advertised for url in urls if urls.count(url) > 1}
    urls: dict[str, list[str]] = {}
    for host in hosts:
        candidates = [url for url in _guess(host, client.connection.url, peers, members) if url and url not in shared]
        if not peers and len(hosts) == 1:
            candidates.append(client.connection.url)
        explicit = [host.configured_address] if host.variables.get("vault_api_addr") else []
        tried = [*explicit, *candidates] if may_be_outdated else explicit or candidates
        urls[host.name] = list(dict.fromkeys(tried))
    nodes, tls_server_name = _choose_own_first(client, hosts, urls, cluster_id)
    if len({node.url for node in nodes.values()}) < len(nodes):
        listed = ", ".join(f"{name} has {node.url}" for name, node in nodes.items())
        raise ProtectionError(f"Several hosts have the same address: {listed}. Set vault_api_addr for each host.")
    if len(peers) > len(hosts):
        problem = f"The cluster has {len(peers)} nodes, but this run has reached {len(hosts)} of them."
        if not any(node.http_status == 200 for node in nodes.values()):
            raise ProtectionError(f"{problem} None of them is the leader, which takes the snapshots. Add the others.")
        fix = Fix("Run protect_vault when it can reach all nodes. Remove only a lost node from the Raft peers.")
        if sum(peer["voter"] for peer in peers) > len(hosts):
            remarks.append(OpenPoint(f"{problem} While another node is the leader, no snapshot is taken.", fix))
        else:
            remarks.append(Note(f"{problem} The kit cannot install the others.", fix))
    return Nodes(nodes, tls_server_name)


def _choose_own_first(
    client: VaultClient, hosts: Sequence[Host], urls: Mapping[str, list[str]], cluster_id: str | None
) -> Nodes:
    """A single node also answers at the operator's address, but that may be a load balancer."""
    join_name, (first, *others) = _find_join_name(hosts), hosts
    if join_name and not others and first.configured_address != client.connection.url:
        own = [url for url in urls[first.name] if url != client.connection.url]
        with suppress(ProtectionError):
            return _choose_all(client, {first.name: own}, join_name, cluster_id)
    return _choose_all(client, urls, join_name, cluster_id)


def _find_join_name(hosts: Sequence[Host]) -> str:
    """Return the one leader_tls_servername of these hosts, or "". The first node often has no retry_join."""
    names = {host.facts["server"].get("join_name", "") for host in hosts} - {""}
    return names.pop() if len(names) == 1 else ""


def _choose_all(client: VaultClient, urls: Mapping[str, list[str]], join_name: str, cluster_id: str | None) -> Nodes:
    """Nodes that share a certificate verify each other by one name, and the controller and the agents can do so too."""
    own_name = client.connection.tls_server_name
    try:
        return Nodes({host: _choose(client, host, urls[host], cluster_id) for host in urls}, own_name)
    except _UnverifiedError:
        if own_name or not join_name:
            raise
    try:
        return _choose_all(VaultClient(replace(client.connection, tls_server_name=join_name)), urls, "", cluster_id)
    except ProtectionError as error:
        raise ProtectionError(
            f"{error} This attempt has expected {join_name} from leader_tls_servername in the certificate, because TLS "
            "had failed with the nodes' own addresses."
        ) from error


def _guess(
    host: Host, url: str, peers: Sequence[Mapping[str, Any]], members: Sequence[Mapping[str, Any]]
) -> Iterator[str]:
    """Yield the addresses that the node advertises, and then its host's names with the cluster's port."""
    yield host.configured_address
    names = [str(name) for name in (host.variables.get("ansible_host"), host.name, host.facts["hostname"]) if name]
    node_id = host.facts["server"].get("node_id")
    own = [str(peer["address"]) for peer in peers if peer["node_id"] == node_id]
    names += [address.rpartition(":")[0].strip("[]") for address in own]
    for member in members:
        address = urlsplit(str(member.get("cluster_address")))
        if address.netloc in own or (not own and {member.get("hostname"), address.hostname} & set(names)):
            yield str(member.get("api_address") or "")
    if len(peers) == 1:
        yield url
    cluster = urlsplit(url)
    for port in (cluster.port or 8200, 8200):
        yield from (f"{cluster.scheme}://{format_host_port(name, port)}" for name in names)


def _choose(client: VaultClient, host: str, urls: Sequence[str], cluster_id: str | None) -> NodeHealth:
    problems, has_answered, has_tls_failed = [], False, False
    if not client.connection.resolve and not client.uses_proxy:
        urls = Route.detour.prefer_direct(urls)
    for url in urls:
        try:
            node = read_health(VaultClient(replace(client.connection, url=url).for_polling()))
        except VaultConfigError as error:
            node = NodeHealth(url, reachable=False, problem=str(error))
            has_tls_failed = True
        has_answered = has_answered or node.reachable
        if node.serving and node.cluster_id == cluster_id:
            return node
        state = "belongs to another cluster" if node.serving else f"is {node.state}"
        problems.append(f"{url} {state}." if node.reachable else str(node.problem))
    kind = _UnverifiedError if has_tls_failed and not has_answered else ProtectionError
    raise kind(
        f"Cannot find a working node of this cluster on {host}. {' '.join(problems[:3])} Start and unseal "
        "the node, or set vault_api_addr for that host to an address at which the host reaches its own node. For a "
        "tunnel of your own, set vault_recovery_resolve."
    )
