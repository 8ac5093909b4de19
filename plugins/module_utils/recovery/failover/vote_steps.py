# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of a failover without a snapshot: promote a copy, let the other nodes join, and move the votes."""

from __future__ import annotations

from ...base.errors import RecoveryError
from ...vault import voters
from ...vault.cluster import wait_for
from ..engine.context import Context
from ..engine.facts import Failover, Operation
from ..report.html_page import REDUNDANCY_STEP
from ..restore import verify_steps as verify
from . import operations as requests
from .operations import get_facts, get_node_ids, get_plan, get_urls, require, save_facts


def request_promotion(context: Context) -> list[Operation]:
    """Ask the node with the most advanced copy to restart as the only voter.

    Of three voters, two that are behind could elect each other. And with any peer, even a non-voter, the node waits
    15 to 30 seconds before its first election. The other nodes serve reads until it leads.
    """
    reports, ids = context.run["site_reports"], get_node_ids(context)
    hosts = [host for host in ids if reports[host]["peers"] and host not in get_plan(context)["to_reset"]]
    urls = get_urls(context, hosts)
    wait_for(context.pollers(urls), "reachable", context.settings.wait_timeout, 0.1)
    _unseal(context, urls)
    nodes = wait_for(context.pollers(urls), "unsealed", context.settings.wait_timeout, 0.1).nodes
    voter_ids = [{peer["id"] for peer in reports[host]["peers"] if not peer["non_voter"]} for host in hosts]
    if any(node.http_status == 200 for node in nodes) or any(names <= set(ids.values()) for names in voter_ids):
        return []
    if silent := [node.url for node in nodes if node.raft_committed_index is None]:
        raise RecoveryError(f"Cannot find the most advanced copy: {', '.join(silent)} reports no Raft index.")
    indexes = {host: (node.raft_committed_index or 0, node.raft_applied_index or 0) for host, node in zip(hosts, nodes)}
    best = get_facts(context).get("promoted") or max(hosts, key=indexes.__getitem__)
    if "promoted" not in get_facts(context):
        save_facts(context, {"promoted": best, "missing_entries": count_missing(get_facts(context), indexes[best][0])})
    context.record("Choose the most advanced copy", node=best, indexes=[f"{host}={indexes[host][0]}" for host in hosts])
    peers = [{**peer, "non_voter": False} for peer in reports[best]["peers"] if peer["id"] == ids[best]]
    if not peers:
        raise RecoveryError(f"Cannot promote {best}: its node ID '{ids[best]}' is not in its Raft configuration.")
    return [requests.on(context, best, ["promote"], peers=peers)]


def count_missing(facts: Failover, index: int) -> int | None:
    """Return how many Raft entries of the old site a copy with this index is known to lack, or None if unknown."""
    newest = max(facts.get("old_indexes", {}).values(), default=0)
    if newest > index:
        return newest - index
    return 0 if facts.get("knows_last_write") else None


def _unseal(context: Context, urls: list[str]) -> None:
    for url in urls if context.plan["seal_type"] == "shamir" else ():
        verify.unseal_node(context, url, None)


def note_promotion(context: Context) -> None:
    """Wait for the new leader."""
    require("restart that node as the leader")(context)
    timeout, urls = context.settings.wait_timeout, get_urls(context, [one["item"]["host"] for one in context.answers])
    if urls:
        wait_for(context.pollers(urls), "reachable", timeout, 0.05)
        _unseal(context, urls)
        wait_for(context.pollers(urls), "serving", timeout, 0.05)
    leader = context.pollers(context.nodes)[0].for_listed_leader([*urls, *context.nodes], timeout)
    get_plan(context)["leader"] = context.run["hosts"][leader.connection.url]
    context.record("The new site accepts writes")


def join_target(context: Context) -> None:
    """Let the nodes of the target site join the leader, unseal them, and wait until they serve requests."""
    context.run["nodes"] = list(dict.fromkeys([*get_urls(context, [get_plan(context)["leader"]]), *context.nodes]))
    try:
        verify.join_nodes(context)
    finally:
        del context.run["nodes"]


def move_votes(context: Context) -> None:
    """Make the nodes of the target site the only voters, and one of them the leader."""
    found, timeout = get_plan(context), context.settings.wait_timeout
    urls = list(dict.fromkeys([*context.nodes, *get_urls(context, [found["leader"]])]))
    others = [host.url for host in context.settings.production if host.name not in found["record"]["outdated"]]
    with context.session() as client:
        poller = context.pollers(urls, client.token)[0]
        state = voters.move_votes(
            lambda: poller.for_listed_leader([*urls, *others], timeout), list(get_node_ids(context).values()), timeout
        )
    count = len(state["voters"])
    problem = "" if count > 2 else f"the number of voters is {count}, and three are needed"
    context.record(REDUNDANCY_STEP, {"redundant": not problem}, voters=state["voters"], problem=problem)
