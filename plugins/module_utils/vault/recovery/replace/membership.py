# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read and change the Raft membership of the living cluster. Each step finds the leader again."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager

from ....base import activity
from ....base.errors import Code, RecoveryError, VaultApiError, VaultError, VaultUnreachableError
from ....base.waiting import is_empty, poll
from ....vault_api.client import VaultClient
from ....vault_api.mounts.audit import list_audit_logs
from ....vault_api.nodes.cluster import read_cluster, wait_for
from ....vault_api.nodes.health import AutopilotServer, read_autopilot, read_health, read_peers
from ....vault_api.nodes.join import join_empty_nodes
from ..common.join_steps import unseal_node
from ..engine.context import Context
from ..rebuild.progress import RebuildRun
from ..rebuild.rewrite import get_raft_address
from .progress import ReplaceRun
from .questions import REMOVE_PEER, get_token

SETTLE_SECONDS = 30.0
"""The time after the loss of a node for an election, and for autopilot to notice that loss."""


def find_leader(context: Context, token: str | None = None) -> VaultClient:
    """Return a client for the leader of the kit's cluster. Raises CustodesError."""
    living = context.nodes[:-1]
    # Nothing is known about the new address before this run's server listens there.
    urls = context.nodes if _has_started(context) else living
    try:
        leader = context.pollers(urls)[0].for_listed_leader(urls, SETTLE_SECONDS)
    except VaultUnreachableError as error:
        nodes = read_cluster(context.pollers(living)).nodes
        states = " ".join(node.problem or f"{node.url} is {node.state}." for node in nodes)
        raise RecoveryError(
            f"Cannot replace a node: no node of the inventory is the leader. {states} If the cluster accepts writes, "
            "add its leader to the inventory. Otherwise it has no quorum: start and unseal all nodes that have their "
            "data. Only if they are too few to elect a leader, use recover-vault-quorum.yml."
        ) from error
    url, expected = leader.connection.url, context.journal.get(ReplaceRun).cluster_id
    found = read_health(leader).cluster_id
    if found != expected:
        raise RecoveryError(f"Cannot use this kit: it is for the cluster {expected}, but {url} belongs to {found}.")
    return context.client(url, token)


def _has_started(context: Context) -> bool:
    host = context.journal.get(ReplaceRun).host
    return context.journal.get(RebuildRun).reports[host]["survey"]["has_data"]


@contextmanager
def reading(context: Context) -> Iterator[VaultClient]:
    """Log in to the leader with the kit's login."""
    with context.logins.session(find_leader(context).connection) as client:
        yield client


def observe(context: Context) -> None:
    """Find the lost peers. Refuse a cluster without a quorum, and an inventory that omits a living node."""
    progress, rebuild = context.journal.get(ReplaceRun), context.journal.get(RebuildRun)
    with reading(context) as leader:
        wait_for(context.pollers(context.nodes[:-1]), "serving", SETTLE_SECONDS)
        peers = {peer["node_id"]: peer["address"] for peer in read_peers(leader)}
        _check_members(progress, peers)
        # A peer with this ID is removed before the new server starts for the first time.
        has_joined = _has_started(context) and progress.host in peers
        kept = {*progress.node_ids.values(), *([progress.host] if has_joined else [])}
        progress.lost = {node_id: address for node_id, address in peers.items() if node_id not in kept}
        _require_lost(leader, progress.lost, SETTLE_SECONDS)
        progress.audit_logs = list_audit_logs(leader)
        health = read_health(leader, use_token=False)
    address = get_raft_address(rebuild.plans[progress.host])
    progress.blocking = [one for one in progress.lost if one == progress.host or peers[one] == address]
    progress.leader, progress.version = health.url, health.version or ""

    # A node that restarts between its join and its first data can never join again.
    new_node = read_health(context.pollers(context.nodes)[-1]) if has_joined else None
    rebuild.installs = not (new_node and new_node.reachable)
    seal = health.seal or {}
    context.run.seal_type = seal.get("type")
    if context.run.is_shamir and not (new_node and new_node.serving):
        context.run.key_threshold = seal.get("threshold") or 0


def _check_members(progress: ReplaceRun, peers: Collection[str]) -> None:
    for host, node_id in progress.node_ids.items():
        if node_id not in peers:
            raise RecoveryError(
                f"Cannot tell which peer is lost: {host} has the node ID '{node_id}', but the cluster's peers are "
                f"{', '.join(peers)}. List only the nodes of this cluster, and one blank host."
            )
        if node_id == progress.host:
            raise RecoveryError(
                f"Cannot give the new node the ID {node_id}, because the living node on {host} has it. Give the new "
                "host another name in the inventory."
            )


def read_servers(leader: VaultClient) -> dict[str, AutopilotServer]:
    """Return autopilot's view of each peer. Raises RecoveryError."""
    autopilot = read_autopilot(leader)
    if not autopilot:
        raise RecoveryError(f"Cannot read sys/storage/raft/autopilot/state at {leader.connection.url}.")
    return {server["id"]: server for server in autopilot["servers"]}


def _require_lost(leader: VaultClient, node_ids: Collection[str], seconds: float) -> None:
    def describe_healthy() -> str:
        servers = read_servers(leader)
        return ", ".join(one for one in node_ids if one in servers and servers[one]["healthy"])

    if healthy := _poll(describe_healthy, seconds):
        raise RecoveryError(
            f"Cannot remove {healthy}: autopilot reports that as healthy, although the inventory lacks it. List all "
            "living nodes. To replace a node that still works, stop it first."
        )


@activity.waiting("for autopilot")
def _poll(find_problem: Callable[[], str], seconds: float) -> str:
    """Return "" when the problem has ended, or else the problem after that time."""
    return poll(find_problem, seconds, 0.5, until=is_empty)


def check_removal(admin: VaultClient) -> None:
    """Raise RecoveryError unless the token may remove a peer. It may be unable to read its own capabilities."""
    try:
        admin.request("POST", REMOVE_PEER, json={"server_id": ""})
    except VaultError as error:
        # The server checks the policy before it rejects the empty ID.
        if not (isinstance(error, VaultApiError) and error.status == 400):
            raise RecoveryError(
                f"Cannot remove a peer with this token, which must update {REMOVE_PEER}. {error}"
            ) from error


def remove_blocking(context: Context) -> None:
    """Remove the peers whose ID or address the new node needs. An empty node must not inherit their vote."""
    _remove(context, context.journal.get(ReplaceRun).blocking)


def remove_lost(context: Context) -> None:
    """Remove the other lost peers. Until now, they could still return."""
    progress = context.journal.get(ReplaceRun)
    _remove(context, [one for one in progress.lost if one not in progress.blocking])


def _remove(context: Context, node_ids: Collection[str]) -> None:
    for node_id in node_ids:
        with reading(context) as leader:
            _require_lost(leader, [node_id], 0)
            if _is_peer(leader, node_id):
                admin = VaultClient(leader.connection, get_token(context))
                admin.request("POST", REMOVE_PEER, json={"server_id": node_id})
            if _is_peer(leader, node_id):
                raise RecoveryError(
                    f"Cannot remove {node_id}: the leader has accepted the request, but still lists it."
                )
        context.run.preparations.append(f"The peer {node_id} is removed.")
        context.record("Remove a lost peer", node_id=node_id)


def _is_peer(leader: VaultClient, node_id: str) -> bool:
    return any(peer["node_id"] == node_id for peer in read_peers(leader))


def join(context: Context) -> None:
    """Let the new node join, and wait until it has the cluster's data and a vote."""
    host, timeout = context.journal.get(ReplaceRun).host, context.settings.wait_timeout
    rebuild = context.journal.get(RebuildRun)
    rebuild.reports[host]["survey"]["has_data"] = True
    leader, node = find_leader(context), context.pollers(context.nodes)[-1]
    try:
        # The leader may advertise a load balancer.
        for problem in join_empty_nodes(leader, [node], timeout, address=leader.connection.url):
            context.note(f"{problem} The leader is {leader.connection.url}.")
        if context.run.key_threshold:
            _unseal(context, node.connection.url)
        _await_service(node, timeout)
        _await_vote(context, node)
    except (VaultError, RecoveryError) as error:
        plan = rebuild.plans[host]
        raise RecoveryError(
            f"Cannot make {host} a voter. {error} To join, it needs the cluster's seal key or key shares, and the "
            f"living nodes must reach it at {get_raft_address(plan)}. For the cause, run 'journalctl -u "
            f"{plan['server']['service']}' there and on the leader {leader.connection.url}. The cluster may already "
            "list it as a peer."
        ) from error
    context.record("Join the new node", node_id=host)


def _unseal(context: Context, url: str) -> None:
    """A server whose join fails does not answer its last key share, so the usual advice for a timeout would mislead."""
    try:
        unseal_node(context, url, None)
    except VaultUnreachableError as error:
        if error.cause is not Code.NO_RESPONSE:
            raise
        raise RecoveryError(
            f"Cannot unseal {url}: it has accepted the connection, but has not answered within "
            f"{context.connection(url).timeout:g} s. Unless 'operator raft list-peers' lists it, restart its server "
            "before you run the playbook again."
        ) from error


def _await_service(node: VaultClient, timeout: float) -> None:
    """The error of `wait_for` would report an outage of the whole cluster."""
    if problem := _poll(lambda: "; ".join(read_cluster([node], "serving").waiting_for), timeout):
        raise RecoveryError(f"After {timeout:g} s, the new node does not serve: {problem.rstrip('.')}.")


def _await_vote(context: Context, node: VaultClient) -> None:
    host, timeout = context.journal.get(ReplaceRun).host, context.settings.redundancy_timeout
    with reading(context) as leader:
        committed = read_health(leader, use_token=False).raft_committed_index or 0

        def describe_lag() -> str:
            applied = read_health(node).raft_applied_index or 0
            if applied < committed:
                return f"it has applied the index {applied} of {committed}"
            server = read_servers(leader).get(host)
            return "" if server and is_healthy_voter(server) else "autopilot does not report it as a healthy voter"

        if lag := _poll(describe_lag, timeout):
            raise RecoveryError(f"After {timeout:g} s, {lag}.")


def is_healthy_voter(server: AutopilotServer) -> bool:
    """Return whether a peer counts for the quorum."""
    return bool(server["healthy"]) and server["status"] in ("leader", "voter")
