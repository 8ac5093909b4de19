# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the state of all nodes of a cluster, and wait for a state."""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Any, Optional

from ...base import activity
from ...base.errors import (
    Code,
    VaultApiError,
    VaultConfigError,
    VaultError,
    VaultMissedRestoreError,
    VaultSealedError,
    VaultUnreachableError,
)
from ...base.waiting import attempts
from ..client import VaultClient
from ..failures import check_raft
from .health import CANNOT_DECRYPT, PERMANENT_NON_VOTERS, Autopilot, NodeHealth, read_health, read_peers

GOALS = ("reachable", "unsealed", "serving", "redundant")
"""States to wait for, from the weakest to the strongest. The vault_cluster_info module documents them."""

ELECTION_SECONDS = 10
"""Seconds that a previous leader has to step down. Its lease lasts 2.5 seconds with Vault's default settings."""

KEY_RELOAD_TIMEOUT = 15.0
"""Seconds that a node has to load the restored keys. After that time, the node counts as having missed the keys."""

_QUIET_SECONDS = 15.0
"""Seconds between two queries of all nodes, while some of them start."""


@dataclass(frozen=True)
class ClusterState:
    """State of a cluster at a point in time.

    Attributes:
        nodes: state of the nodes, in the order of the clients.
        peers: Raft configuration, or None if there is no leader, or the leader does not return it for this token.
        autopilot: result of `read_autopilot`.
        waiting_for: reasons why the goal is not reached, one for each node. Empty if the goal is reached.
        config_errors: problems that waiting does not resolve, such as an untrusted certificate, by node address.
    """

    nodes: list[NodeHealth]
    peers: Optional[list[dict[str, Any]]] = None
    autopilot: Optional[Autopilot] = None
    waiting_for: list[str] = field(default_factory=list)
    config_errors: dict[str, str] = field(default_factory=dict)

    def check_config(self) -> ClusterState:
        """Return this state, or raise VaultConfigError with the state of every node if there are `config_errors`.

        Call this method before you treat an unreachable node as down. A node with an untrusted certificate is running.
        """
        if not self.config_errors:
            return self
        others = "; ".join(
            (node.problem or f"{node.url} is {node.state}").rstrip(".")
            for node in self.nodes
            if node.url not in self.config_errors
        )
        raise VaultConfigError(" ".join(self.config_errors.values()) + (f" Other nodes: {others}." if others else ""))

    @property
    def leader_address(self) -> Optional[str]:
        """Address of the leader, or None if the nodes report different leaders.

        If the listener redacts the address, this is the address at which the active node responded.
        """
        leaders = {node.leader_address for node in self.nodes if node.leader_address}
        leaders = leaders or {node.url for node in self.nodes if node.http_status == 200}
        return leaders.pop() if len(leaders) == 1 else None

    def to_dict(self) -> dict[str, Any]:
        """Return the state as a module result."""
        return {
            "nodes": [node.to_dict() for node in self.nodes],
            "leader_address": self.leader_address,
            "peers": self.peers,
            "autopilot": self.autopilot,
            "waiting_for": self.waiting_for,
            "config_errors": self.config_errors,
        }


def read_cluster(clients: Sequence[VaultClient], goal: Optional[str] = None) -> ClusterState:
    """Query all nodes simultaneously. Also read the Raft peers and autopilot if there is a token.

    A node with an invalid address or certificate is returned as unreachable. See `ClusterState.check_config`.

    Raises VaultConfigError if there is no node, or if every node has such a problem.
    """
    if not clients:
        raise VaultConfigError(
            "The list of nodes is empty. Set the nodes option to the addresses of all nodes of the cluster."
        )
    config_errors: dict[str, str] = {}

    def read_node(client: VaultClient) -> NodeHealth:
        try:
            return read_health(client)
        except VaultConfigError as error:
            config_errors[client.connection.url] = str(error)
            return NodeHealth(url=client.connection.url, reachable=False, problem=str(error))

    with ThreadPoolExecutor(max_workers=min(16, len(clients))) as pool:
        nodes = list(pool.map(read_node, clients))
    state = ClusterState(nodes, config_errors=dict(sorted(config_errors.items())))
    if all(node.url in config_errors for node in nodes):
        state.check_config()
    active = next((client for client, node in zip(clients, nodes) if node.http_status == 200 and client.token), None)
    if active is not None:
        try:
            peers = read_peers(active)
        except VaultError:
            peers = None
        state = replace(state, peers=peers, autopilot=nodes[clients.index(active)].autopilot)
    if goal is None:
        return state
    return replace(state, waiting_for=unmet_conditions(state, goal))


def read_settled_cluster(clients: Sequence[VaultClient], sleep: Callable[[float], None] = time.sleep) -> ClusterState:
    """Return `read_cluster`, but wait up to ELECTION_SECONDS while several nodes of one cluster are active.

    During an election, the previous leader can still report that it is active.
    """
    # This counts attempts, because one query of a lost node can outlast the election.
    for _attempt in range(ELECTION_SECONDS):
        state = read_cluster(clients)
        active = {node.url: node.cluster_id for node in state.nodes if node.http_status == 200}
        if len(set(active.values())) == len(active):
            break
        sleep(1)
    return state


def unmet_conditions(state: ClusterState, goal: str) -> list[str]:
    """Return the reasons why the cluster has not reached a goal of `wait_for`. Empty if it has."""
    missing = [node.problem or f"{node.url} is not responding" for node in state.nodes if not node.reachable]
    if goal == "reachable" or missing:
        return missing
    missing = [f"{node.url} is {node.state}" for node in state.nodes if node.sealed or not node.initialized]
    if goal == "unsealed" or missing:
        return missing
    if goal == "active":
        return [] if any(node.http_status == 200 for node in state.nodes) else ["no node is active"]
    missing = _report_stale_keys(state) or [
        f"{node.url} is {node.state}, leader {node.leader_address or 'unknown'}"
        for node in state.nodes
        if not node.serving
    ]
    if not missing and state.leader_address is None:
        missing = ["the nodes report different leaders"]
    # If the caller listed only some nodes of the cluster, the leader may be an unlisted node.
    listed_urls = {node.url.rstrip("/") for node in state.nodes}
    leader_is_listed = (state.leader_address or "").rstrip("/") in listed_urls
    if not missing and leader_is_listed and not any(node.http_status == 200 for node in state.nodes):
        missing = ["no node is active"]
    if goal == "serving" or missing:
        return missing
    if state.autopilot is None:
        return [
            "the autopilot state cannot be read (this needs a token that can read sys/storage/raft/autopilot/state)"
        ]
    healthy, tolerance = state.autopilot["healthy"], state.autopilot["failure_tolerance"] or 0
    non_voters = [server["id"] for server in state.autopilot["servers"] if server["node_type"] in PERMANENT_NON_VOTERS]
    # After a restore or a peers.json, a permanent non-voter can have a vote. Autopilot counts that vote until it
    # demotes the node: a follower within seconds, and the leader after the next election.
    to_demote = [name for name in state.autopilot["voters"] if name in non_voters]
    voters = len(state.autopilot["voters"]) - len(to_demote)
    if to_demote and voters < 3:
        advice = f"on OpenBao, run 'bao operator raft promote ID' for each of {', '.join(non_voters)} that has to vote"
        return [f"autopilot will demote the permanent non-voters {', '.join(to_demote)} ({advice})"]
    servers = state.autopilot["servers"]
    # The non-voters of a second site are not among the nodes, and their loss does not endanger the quorum.
    elsewhere = min(len(non_voters), max(0, len(servers) - len(state.nodes)))
    if elsewhere and not healthy:
        healthy = all(server["healthy"] for server in servers if server["id"] not in non_voters)
    expected_voters = len(state.nodes) - len(non_voters) + elsewhere
    if not healthy or voters < expected_voters or (expected_voters > 2 and tolerance < 1):
        note = f" (and the permanent non-voters {', '.join(non_voters)})" if non_voters else ""
        return [
            f"autopilot: healthy {healthy}, {voters} of {expected_voters} voters{note}, failure tolerance {tolerance}"
        ]
    return []


def _report_stale_keys(state: ClusterState) -> list[str]:
    """Return a message for each unsealed node that missed the restored keys.

    Vault announces the new keys with an entry in the Raft log (physical/raft/raft.go, RestoreSnapshot). A follower
    that receives the restored data through a later Raft snapshot never processes that entry. Such a follower cannot
    decrypt its data and does not know the cluster ID. It can forward requests, but it can never become the leader.
    """
    cluster_id = next((node.cluster_id for node in state.nodes if node.http_status == 200), None)
    return [
        f"{node.url} failed to load the restored keys and cannot decrypt its data: restart Vault on all nodes "
        "simultaneously (if that does not help, stop Vault on this node, move its data directory aside, and start "
        "Vault so that the node rejoins the cluster)"
        for node in state.nodes
        if cluster_id and node.reachable and node.initialized and not node.sealed and node.cluster_id != cluster_id
    ]


def _has_stale_node(state: ClusterState) -> bool:
    """Return whether a node missed the restored keys. Waiting does not resolve this."""
    return bool(_report_stale_keys(state)) or {200, CANNOT_DECRYPT} <= {node.http_status for node in state.nodes}


def _has_isolated_node(state: ClusterState) -> bool:
    """Return whether a node cannot reach the existing leader. After a restore, waiting may not help."""
    statuses = {node.http_status for node in state.nodes}
    return {200, 474} <= statuses


def _find_unreachable_leader(state: ClusterState) -> str | None:
    """Return the leader's address if no node is active and a standby reports that it cannot reach that leader."""
    if any(node.http_status == 200 for node in state.nodes):
        return None
    return next((node.leader_address for node in state.nodes if node.http_status == 474), None)


def wait_for(
    clients: Sequence[VaultClient],
    goal: str,
    timeout: float,
    interval: float = 0.2,
    sleep: Callable[[float], None] = time.sleep,
    monotonic: Callable[[], float] = time.monotonic,
) -> ClusterState:
    """Read the state of the cluster until it reaches the goal.

    Args:
        goal: one of GOALS, or ``active`` for unsealed nodes of which one leads.
        timeout: timeout in seconds. 0 reads the state once.
        interval: seconds between two queries.

    Raises:
        VaultMissedRestoreError: a node still has the old keys after KEY_RELOAD_TIMEOUT or `timeout`, or still cannot
            reach the leader after `timeout`.
        VaultUnreachableError: the timeout has expired. The message includes the reasons from the last query.
        VaultConfigError: an address or a certificate is invalid. The message includes the state of every node.
    """
    start_time = monotonic()
    subject = "for autopilot to make the nodes voters" if goal == "redundant" else f"until the nodes are {goal}"
    while True:
        # A rate limit can delay a query, whose first answers are then outdated.
        had_time_for_keys = monotonic() - start_time >= KEY_RELOAD_TIMEOUT
        with activity.waiting(subject):
            state = read_cluster(clients, goal).check_config()
        if not state.waiting_for:
            return state
        for node in state.nodes if goal == "redundant" and state.autopilot is None else ():
            check_raft("check the fault tolerance", node.url, node.storage_type)
        elapsed, stale = monotonic() - start_time, _has_stale_node(state)
        if elapsed >= timeout or (had_time_for_keys and stale):
            advice = "Read the logs of these nodes, fix the cause, and run this again."
            if _report_stale_keys(state):
                advice = "Waiting does not help."
            if leader := _find_unreachable_leader(state):
                advice = (
                    f"The nodes cannot reach their leader {leader}. Read the leader's log. If Vault is hung there, "
                    "stop Vault on all nodes, start it on all nodes, and run this again with all nodes listed."
                )
            if goal == "redundant" and not unmet_conditions(state, "serving"):
                advice = (
                    "The nodes are already serving requests. Run 'vault operator raft autopilot state' until it "
                    "reports a healthy cluster."
                )
            error = (VaultMissedRestoreError if stale or _has_isolated_node(state) else VaultUnreachableError)(
                f"The cluster is not {goal}{f' after {elapsed:.0f} s' if timeout else ''}: "
                f"{'; '.join(state.waiting_for).rstrip('.')}. {advice}"
            )
            error.fields = {"missed_keys": stale or any(node.http_status == CANNOT_DECRYPT for node in state.nodes)}
            raise error.with_code(error.cause or Code.NOT_SERVING)
        with activity.waiting(subject):
            sleep(interval)
            # The other nodes are left alone, because a joining node may need the leader's rate limit quota.
            starting = [client for client, node in zip(clients, state.nodes) if _is_starting(node, goal)]
            next_query = start_time + min(timeout, elapsed + _QUIET_SECONDS)
            while len(starting) < len(clients) and monotonic() < next_query and _are_starting(starting, goal):
                sleep(interval)


def _is_starting(node: NodeHealth, goal: str) -> bool:
    """Return whether this node alone shows that the goal is not reached, because it is down, empty or sealed."""
    if not node.reachable:
        return node.http_status != CANNOT_DECRYPT
    return goal != "reachable" and bool(node.sealed or not node.initialized)


def _are_starting(clients: Sequence[VaultClient], goal: str) -> bool:
    # The next query reports this error with the state of every node.
    with suppress(VaultConfigError):
        return bool(clients) and all(_is_starting(read_health(client, use_token=False), goal) for client in clients)
    return False


@activity.waiting("for the nodes to join")
def wait_for_peers(
    client: VaultClient,
    count: int,
    timeout: float,
    sleep: Callable[[float], None] = time.sleep,
    monotonic: Callable[[], float] = time.monotonic,
) -> None:
    """Wait until the Raft configuration has at least `count` peers, including non-voters.

    This queries only one node, because a node that is joining does not respond for several seconds.

    Args:
        timeout: timeout in seconds. 0 reads the state once.

    Raises:
        VaultUnreachableError: the timeout has expired. The message includes the existing peers.
        VaultError: the token cannot read the configuration, or the CA certificate is invalid.
    """
    if count <= 0:
        return
    for _attempt in attempts(timeout, 0.1, sleep, monotonic):
        try:
            peers = read_peers(client)
            problem = f"it has {len(peers)}: {', '.join(str(peer['address']) for peer in peers)}"
            if len(peers) >= count:
                return
        except (VaultUnreachableError, VaultSealedError, VaultApiError) as error:
            # A node that was just initialized is not the leader yet.
            problem = str(error).rstrip(".")
    raise VaultUnreachableError(
        f"The cluster at {client.connection.url} does not have {count} Raft peers after {timeout:g} s: "
        f"{problem}. Read the log of the missing node, and check retry_join in its configuration. If the node "
        "is permanently lost, list only the other nodes in vault_recovery_nodes."
    )
