# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Join empty nodes to a cluster. Source: Vault's API documentation of sys/storage/raft/join."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from ...base import activity
from ...base.disk.files import read_regular
from ...base.errors import VaultConfigError, VaultError, VaultUnreachableError
from ...base.untrusted import MAX_BYTES
from ...base.waiting import attempts
from ...formats.pem import decode_certificates
from ...report.model import Note, Remark
from ..client import VaultClient
from ..failures import MAX_WAIT
from .operator import is_initialized, unseal, wait_initialized

RETRY_JOIN_SECONDS = 15.0
"""Seconds that a node has to join through its own retry_join, which tries every two seconds."""
HAS_RAFT_STATE = "cluster already has state"
"""Part of the server's answer if a node has a Raft configuration, but has never received data."""


class HalfJoinedError(VaultError):
    """The nodes in `urls` were interrupted while they joined. They have no data, and can never join again."""

    def __init__(self, urls: Sequence[str]) -> None:
        super().__init__(
            f"Cannot join {', '.join(urls)}: the server reports '{HAS_RAFT_STATE}', because an earlier attempt was "
            "interrupted before the node received data. Stop Vault there, move its data aside, and start Vault."
        )
        self.urls = list(urls)


@activity.waiting("for the nodes to join")
def join_empty_nodes(
    leader: VaultClient,
    nodes: Sequence[VaultClient],
    timeout: float,
    *,
    address: str = "",
) -> list[str]:
    """Send a join request to each node that does not join the leader's cluster within half of `timeout` seconds.

    The wait lasts at most RETRY_JOIN_SECONDS. A node's own retry_join comes first, because it may have settings that
    the request lacks, such as a client certificate. `address` replaces the one that the leader advertises.

    Returns:
        One sentence for each failed request. That node may still join through retry_join.

    Raises:
        HalfJoinedError: a node cannot join until it is emptied.
    """
    for _attempt in attempts(min(RETRY_JOIN_SECONDS, timeout / 2), 0.1):
        nodes = [node for node in nodes if _is_empty(node)]
        if not nodes:
            break
    problems, half_joined = [], []
    for node in nodes:
        try:
            node.request(
                "POST", "sys/storage/raft/join", json=_describe_leader(leader, address or _find_address(leader))
            )
        except (VaultError, OSError) as error:
            problems.append(f"Cannot join {node.connection.url} through the API: {str(error).rstrip('.')}.")
            if HAS_RAFT_STATE in str(error) and _is_empty(node):
                half_joined.append(node.connection.url)
    if half_joined:
        raise HalfJoinedError(half_joined)
    return problems


def join_and_unseal(
    client: VaultClient,
    leader_url: str | None,
    key_shares: Sequence[str],
    timeout: float,
    report: Callable[[Remark], None],
    migrate: bool = False,
    reset: bool = False,
) -> dict[str, Any]:
    """Unseal a node, which first joins the leader if it is empty. Return its seal status. Raises VaultError."""
    for problem in join_empty_nodes(client.for_node(leader_url), [client], timeout) if leader_url else ():
        report(Note(problem))
    wait_initialized(client, timeout)
    try:
        return unseal(client, key_shares, migrate, reset)
    except VaultError as error:
        # With a Shamir seal, the last key share completes the join.
        if HAS_RAFT_STATE in str(error):
            raise HalfJoinedError([client.connection.url]) from error
        raise


def choose_join_pause(quotas: Sequence[Mapping[str, Any]], followers: int) -> float:
    """Return the seconds to wait before each follower gets its key shares. `quotas` are those of a manifest.

    A join takes two requests to the leader, and the last key share hangs while a rate limit rejects them.
    Nodes share a quota if the leader sees one address for them, as it does behind a load balancer.
    """
    tight = [quota for quota in quotas if quota["path"] in ("", "sys/") and quota["rate"] <= 2 * followers]
    pauses: list[float] = [quota["interval"] + quota["block_interval"] for quota in tight]
    return min(max(pauses, default=0), MAX_WAIT)


def _is_empty(node: VaultClient) -> bool:
    with suppress(VaultError):
        return not is_initialized(node)
    return False


def _is_shared(leader: VaultClient, address: str, own: dict[str, Any]) -> bool:
    """Return whether another server answers at the leader's advertised address, as it does behind a load balancer.

    A join request for that address could reach an empty node, or another cluster.
    """
    if address.rstrip("/") == leader.connection.url.rstrip("/") or leader.connection.kubernetes:
        return False
    try:
        probe = replace(leader.connection, url=address, timeout=2.0, connect_timeout=2.0, retries=0)
        # Each client has its own connection, for which a load balancer chooses a node.
        answers = [VaultClient(probe).request("GET", "sys/leader") for _attempt in range(3)]
    except (VaultUnreachableError, VaultConfigError):
        return False
    except VaultError:
        return True
    return any(
        answer.get(name) != own.get(name) for answer in answers for name in ("is_self", "leader_cluster_address")
    )


def _find_address(leader: VaultClient) -> str:
    connection = leader.connection
    # The nodes may not reach the leader at the address that the controller uses.
    own = leader.request("GET", "sys/leader")
    address = str((own.get("is_self") and own.get("leader_address")) or connection.url)
    return connection.url if _is_shared(leader, address, own) else address


def _describe_leader(leader: VaultClient, address: str) -> dict[str, str]:
    connection = leader.connection
    body = {"leader_api_addr": address}
    if connection.ca_cert and Path(connection.ca_cert).is_file():
        body["leader_ca_cert"] = decode_certificates(read_regular(Path(connection.ca_cert).resolve(), MAX_BYTES))
    if connection.tls_server_name:
        body["leader_tls_servername"] = connection.tls_server_name
    elif connection.kubernetes:
        # A certificate lacks the pod's IP address. The controller verifies this name through its port-forward.
        body["leader_tls_servername"] = "127.0.0.1"
    return body
