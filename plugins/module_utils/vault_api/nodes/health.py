# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the state of a node: health, leader, seal and Raft.

Sources: Vault's API documentation for sys/health, sys/leader, sys/seal-status, sys/storage/raft/autopilot/state and
sys/storage/raft/configuration. Vault 1.14, Vault 1.21 and OpenBao return different fields. Missing fields are None.
"""

from __future__ import annotations

from dataclasses import asdict, dataclass
from typing import Any, Optional, TypedDict, cast

from ...base.errors import VaultApiError, VaultError, VaultUnreachableError
from ..client import VaultClient
from ..products import detect_product, replication_problem, seal_type

HEALTH_CODES = {
    200: "active",
    429: "standby",
    472: "disaster recovery secondary",
    473: "performance standby",
    474: "standby without a path to the active node",
    501: "not initialized",
    503: "sealed",
    530: "removed from the cluster",
}
"""Meaning of each status code of sys/health."""

REMOVED = 530
"""Status code of sys/health on a node that was removed from its cluster."""

CANNOT_DECRYPT = 500
"""Status code of sys/health on a node that cannot decrypt its data (tested with OpenBao 2.6.2 and Vault 1.14)."""

PERMANENT_NON_VOTERS = frozenset({"non-voter", "read-replica", "zone-standby"})
"""Autopilot node types that never vote. A new node that will vote later has the type ``voter``."""

SERVING = frozenset({200, 429, 473})
"""Status codes of a node that serves requests for secrets, directly or through the active node."""


class Seal(TypedDict, total=False):
    """The seal status of a node."""

    type: str | None
    recovery_seal_type: str | None
    storage_type: str | None
    recovery_seal: bool | None
    migration: bool | None
    threshold: int | None
    shares: int | None
    progress: int | None


class AutopilotServer(TypedDict):
    """A node as Raft autopilot reports it."""

    id: str
    address: str | None
    status: str | None
    node_type: str | None
    version: str | None
    healthy: bool | None
    last_index: int | None


class Autopilot(TypedDict, total=False):
    """The state of Raft autopilot."""

    healthy: bool | None
    failure_tolerance: int | None
    leader: str | None
    voters: list[str]
    servers: list[AutopilotServer]


class NodeState(TypedDict):
    """`NodeHealth` as a module result."""

    url: str
    reachable: bool
    serving: bool
    problem: str | None
    state: str | None
    version: str | None
    product: str | None
    cluster_name: str | None
    cluster_id: str | None
    leader_address: str | None
    replication_problem: str | None
    initialized: bool | None
    sealed: bool | None
    standby: bool | None
    removed_from_cluster: bool | None
    is_leader: bool | None
    http_status: int | None
    raft_committed_index: int | None
    raft_applied_index: int | None
    seal: Seal | None
    autopilot: Autopilot | None


@dataclass(frozen=True)
class NodeHealth:
    """State of a node.

    Values are None if they are not reported, not permitted, redacted, or if the node is unreachable.
    """

    url: str
    reachable: bool
    problem: Optional[str] = None
    http_status: Optional[int] = None
    state: Optional[str] = None
    initialized: Optional[bool] = None
    sealed: Optional[bool] = None
    standby: Optional[bool] = None
    removed_from_cluster: Optional[bool] = None
    version: Optional[str] = None
    product: Optional[str] = None
    cluster_name: Optional[str] = None
    cluster_id: Optional[str] = None
    leader_address: Optional[str] = None
    is_leader: Optional[bool] = None
    raft_committed_index: Optional[int] = None
    raft_applied_index: Optional[int] = None
    seal: Optional[Seal] = None
    autopilot: Optional[Autopilot] = None
    replication_problem: Optional[str] = None

    @property
    def serving(self) -> bool:
        """Whether the node serves requests for secrets."""
        # The listener of the active node may redact its own address.
        return self.http_status == 200 or (self.http_status in SERVING and bool(self.leader_address))

    @property
    def storage_type(self) -> Optional[str]:
        """Type of the storage stanza, such as ``raft`` or ``consul``."""
        return (self.seal or {}).get("storage_type")

    def to_dict(self) -> NodeState:
        """Return the state as a module result."""
        return cast("NodeState", {**asdict(self), "serving": self.serving})


def is_leader(client: VaultClient) -> bool:
    """Return whether the node is the leader. Raises VaultError."""
    return bool(client.request("GET", "sys/leader").get("is_self"))


def read_health(client: VaultClient, use_token: bool = True) -> NodeHealth:
    """Read all state that a node returns without a token. If the client has a token, also read autopilot.

    Without `use_token`, autopilot is not read, so a token with a limited number of uses loses none.
    Does not raise an error if the node is down, sealed or not initialized.

    Raises:
        VaultConfigError: the address or the CA certificate is invalid.
    """
    url = client.connection.url
    try:
        status, health = client.status("sys/health")
        if status == CANNOT_DECRYPT:
            return NodeHealth(
                url=url,
                reachable=False,
                http_status=status,
                problem=(
                    f"sys/health at {url} returned HTTP {status}. A node returns this status if it cannot decrypt its "
                    "data, for example because the node failed to load the restored keys. Check the node's log."
                ),
            )
        if status not in HEALTH_CODES:
            return NodeHealth(
                url=url,
                reachable=False,
                http_status=status,
                problem=(
                    f"sys/health at {url} returned HTTP {status}, which is not a Vault status code. Check that the "
                    "address points to a Vault server, not to a proxy or load balancer."
                ),
            )
        seal = _read_seal_status(client)
        if health.get("initialized") is None and seal.get("initialized") is None:
            problem = f"sys/health at {url} returned HTTP {status} without the state of a node. Use the node's own URL."
            return NodeHealth(url=url, reachable=False, http_status=status, problem=problem)
        leader = client.get_optional("sys/leader") or {}
        address = leader.get("leader_address") or None
        if leader.get("ha_enabled") and not leader.get("is_self") and status in SERVING:
            address = address or client.leader_from_redirect() or None
    except (VaultUnreachableError, VaultApiError) as error:
        return NodeHealth(url=url, reachable=False, problem=str(error))

    def get_field(name: str) -> Any:
        # A listener that redacts a field either returns it empty or omits it.
        values = (value for value in (health.get(name), seal.get(name)) if value not in (None, ""))
        return next(values, None)

    return NodeHealth(
        url=url,
        reachable=True,
        http_status=status,
        state=HEALTH_CODES[status],
        initialized=get_field("initialized"),
        sealed=get_field("sealed"),
        standby=health.get("standby"),
        removed_from_cluster=status == REMOVED or get_field("removed_from_cluster"),
        version=get_field("version"),
        product=detect_product(get_field("version"), health),
        cluster_name=get_field("cluster_name"),
        cluster_id=get_field("cluster_id"),
        leader_address=address,
        # OpenBao omits is_self on a standby.
        is_leader=leader.get("is_self", False) if leader else None,
        replication_problem=replication_problem(url, health),
        raft_committed_index=leader.get("raft_committed_index"),
        raft_applied_index=leader.get("raft_applied_index"),
        seal=_parse_seal_status(seal),
        autopilot=read_autopilot(client) if use_token and client.token and status in SERVING else None,
    )


def _read_seal_status(client: VaultClient) -> dict[str, Any]:
    try:
        return client.request("GET", "sys/seal-status")
    except VaultError as error:
        # A proxy's failure must not look like a node without key shares.
        is_proxy = isinstance(error, VaultApiError) and error.status >= 500 and not error.errors
        if is_proxy or isinstance(error, VaultUnreachableError):
            raise
        return {}


def _parse_seal_status(response: dict[str, Any]) -> Optional[Seal]:
    if not response:
        return None
    return {
        "type": seal_type(response),
        "recovery_seal": response.get("recovery_seal"),
        "recovery_seal_type": response.get("recovery_seal_type"),
        "threshold": response.get("t"),
        "shares": response.get("n"),
        "progress": response.get("progress"),
        "migration": response.get("migration"),
        "storage_type": response.get("storage_type"),
    }


def read_autopilot(client: VaultClient) -> Optional[Autopilot]:
    """Return the state of Raft autopilot, or None if the token cannot read it or the version does not have it."""
    try:
        response = client.get_optional("sys/storage/raft/autopilot/state")
    except VaultError:
        return None
    data = (response or {}).get("data") or response
    if not data or "healthy" not in data:
        return None
    return {
        "healthy": data.get("healthy"),
        "failure_tolerance": data.get("failure_tolerance"),
        "leader": data.get("leader"),
        "voters": sorted(data.get("voters") or []),
        "servers": [
            {
                "id": server.get("id") or name,
                "address": server.get("address"),
                "healthy": server.get("healthy"),
                "status": server.get("status"),
                "node_type": server.get("node_type"),
                "last_index": server.get("last_index"),
                "version": server.get("version"),
            }
            for name, server in sorted((data.get("servers") or {}).items())
        ],
    }


def read_peers(client: VaultClient) -> list[dict[str, Any]]:
    """Return the Raft configuration: node_id, address, voter and leader of each peer. Raises VaultError."""
    response = client.request("GET", "sys/storage/raft/configuration")
    servers = ((response.get("data") or response).get("config") or {}).get("servers") or []
    return [{name: server.get(name) for name in ("node_id", "address", "voter", "leader")} for server in servers]
