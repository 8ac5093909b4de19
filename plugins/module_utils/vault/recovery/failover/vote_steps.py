# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of a failover without a snapshot: promote a copy, let the other nodes join, and move the votes."""

from __future__ import annotations

from typing import Any

from ....base.errors import RecoveryError
from ....vault_api.nodes.cluster import wait_for
from ....vault_api.nodes.health import NodeHealth
from ....vault_api.sites import voters
from ..common.join_steps import join_nodes, unseal_members
from ..engine.context import Context
from ..engine.facts import Failover
from ..engine.operations import get_host, make_timestamp
from ..engine.run import Operation
from ..report.record import REDUNDANCY_STEP
from .progress import get_facts, get_leader_url, get_node_ids, get_plan, get_progress, get_urls, list_target, save_facts
from .site_requests import on_host, require


def intend_promotion(context: Context) -> None:
    """Choose the node with the most advanced copy, unless a node of the target site already leads or can."""
    nodes = _unseal_copies(context)
    has_leader = any(node.http_status == 200 for node in nodes.values())
    if has_leader or not all(_follows_old_site(context, host) for host in nodes):
        return
    if silent := [node.url for node in nodes.values() if node.raft_committed_index is None]:
        raise RecoveryError(f"Cannot find the most advanced copy: {', '.join(silent)} reports no Raft index.")
    indexes = {host: node.raft_committed_index or 0 for host, node in nodes.items()}
    if "promoted" not in get_facts(context):
        best = max(nodes, key=lambda host: (indexes[host], nodes[host].raft_applied_index or 0))
        save_facts(context, {"promoted": best, "missing_entries": count_missing(get_facts(context), indexes[best])})
    promoted = get_progress(context).to_promote = get_facts(context)["promoted"]
    listed = [f"{host}={index}" for host, index in indexes.items()]
    context.record("Choose the most advanced copy", node=promoted, indexes=listed)


def _unseal_copies(context: Context) -> dict[str, NodeHealth]:
    """Return the state of each node of the target site that has current data. Only an unsealed one has an index."""
    reports = get_progress(context).reports
    hosts = [host for host in list_target(context) if reports[host]["peers"] and host not in get_plan(context).to_reset]
    urls = get_urls(context, hosts)
    timeout = context.settings.wait_timeout
    wait_for(context.pollers(urls), "reachable", timeout, 0.1)
    unseal_members(context, urls)
    nodes = wait_for(context.pollers(urls), "unsealed", timeout, 0.1).nodes
    return dict(zip(hosts, nodes))


def _get_peers(context: Context, host: str) -> list[dict[str, Any]]:
    return list(get_progress(context).reports[host]["peers"])


def _follows_old_site(context: Context, host: str) -> bool:
    """Return whether the Raft configuration on this host has a voter outside of the target site."""
    own_ids = get_node_ids(context).values()
    return any(not peer["non_voter"] and peer["id"] not in own_ids for peer in _get_peers(context, host))


def count_missing(facts: Failover, index: int) -> int | None:
    """Return how many Raft entries of the old site a copy with this index is known to lack, or None if unknown."""
    newest = max(facts.get("old_indexes", {}).values(), default=0)
    if newest > index:
        return newest - index
    return 0 if facts.get("knows_last_write") else None


def request_promotion(context: Context) -> list[Operation]:
    """Ask the chosen node to restart as the only voter.

    Of three voters, two that are behind could elect each other. And with any peer, even a non-voter, the node waits
    15 to 30 seconds before its first election. The other nodes serve reads until it leads.
    """
    host = get_progress(context).to_promote
    if not host:
        return []
    node_id = get_node_ids(context)[host]
    peers = [{**peer, "non_voter": False} for peer in _get_peers(context, host) if peer["id"] == node_id]
    if not peers:
        raise RecoveryError(f"Cannot promote {host}: its node ID '{node_id}' is not in its Raft configuration.")
    # With the stored address of a node that has moved since, no later leader would reach it.
    if address := get_progress(context).reports[host].get("cluster_address"):
        peers = [{**peer, "address": address} for peer in peers]
    return [on_host(context, host, ["promote"], peers=peers)]


def note_promotion(context: Context) -> None:
    """Wait for the new leader."""
    require("restart that node as the leader")(context)
    timeout = context.settings.wait_timeout
    urls = get_urls(context, map(get_host, context.answers))
    if urls:
        wait_for(context.pollers(urls), "reachable", timeout, 0.05)
        unseal_members(context, urls)
        wait_for(context.pollers(urls), "serving", timeout, 0.05)
    leader = context.pollers(context.nodes)[0].for_listed_leader([*urls, *context.nodes], timeout)
    get_progress(context).leader = context.run.hosts[leader.connection.url]
    context.record("The new site accepts writes")


def request_empty_followers(context: Context) -> list[Operation]:
    """Ask the nodes that still follow the old site to set their copy aside, so that they can join the promoted node."""
    ready = [get_progress(context).leader, *get_plan(context).to_reset]
    hosts = [host for host in list_target(context) if host not in ready and _follows_old_site(context, host)]
    timestamp = make_timestamp()
    return [on_host(context, host, ["stop", "set_aside", "start"], timestamp=timestamp) for host in hosts]


def join_target(context: Context) -> None:
    """Let the nodes of the target site join the leader, unseal them, and wait until they serve requests."""
    leader = get_leader_url(context)
    followers = [url for url in context.nodes if url != leader]
    join_nodes(context, [leader, *followers])


def move_votes(context: Context) -> None:
    """Make the nodes of the target site the only voters, and one of them the leader."""
    timeout = context.settings.wait_timeout
    outdated = get_progress(context).record["outdated"]
    current = [host.url for host in context.settings.production if host.name not in outdated]
    candidates = list(dict.fromkeys([*context.nodes, get_leader_url(context), *current]))
    node_ids = list(get_node_ids(context).values())
    with context.session() as client:
        poller = context.pollers(candidates, client.token)[0]
        state = voters.move_votes(lambda: poller.for_listed_leader(candidates, timeout), node_ids, timeout)
    count = len(state["voters"])
    problem = "" if count > 2 else f"the number of voters is {count}, and three are needed"
    context.record(REDUNDANCY_STEP, {"redundant": not problem}, voters=state["voters"], problem=problem)
