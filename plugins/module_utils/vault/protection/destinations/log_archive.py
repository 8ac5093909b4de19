# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide whether protect_vault can archive the Raft log."""

from __future__ import annotations

from collections.abc import Iterator

from ....base.errors import ProtectionError
from ....vault_api.products import is_enterprise
from ...backup.objective import explain_refusal
from ..host import find_log_obstacle
from ..observation import Cluster
from ..run import Run


def check(run: Run, cluster: Cluster) -> None:
    """Raise ProtectionError if the objective needs an archive that this cluster cannot have."""
    if not run.objective.log:
        return
    if obstacles := [*iter_server_obstacles(run, cluster), *_iter_missing_agents(run, cluster)]:
        raise ProtectionError(explain_refusal("; ".join(obstacles)))


def iter_server_obstacles(run: Run, cluster: Cluster) -> Iterator[str]:
    """Yield the reasons why no agent can read the log of these servers."""
    if run.is_in_pods:
        yield "the servers run in pods, whose files the agent cannot read"
    if any(is_enterprise(node.version or "") for node in (cluster.health, *cluster.nodes.values())):
        yield "the log of Vault Enterprise is not supported"
    for host in run.agents:
        if host.name in cluster.nodes and (obstacle := find_log_obstacle(host.name, host.facts["server"])):
            yield obstacle


def _iter_missing_agents(run: Run, cluster: Cluster) -> Iterator[str]:
    """Any voter can become the leader, which ships the log. A user who selects no host at all runs the agents."""
    if not run.agents:
        return
    with_agent = {host.name for host in run.agents}
    if missing := sorted(cluster.nodes.keys() - with_agent):
        yield f"every node needs the agent, but vault_snapshot_hosts lacks {', '.join(missing)}"
    node_ids = [host.facts["server"].get("node_id") for host in run.nodes]
    unmatched = [voter for voter in cluster.voters if voter not in node_ids]
    hosts_without_id = sum(not node_id for node_id in node_ids)
    if len(unmatched) > hosts_without_id:
        yield f"every voter needs the agent, but the inventory does not have all of {', '.join(unmatched)}"


def describe(run: Run, *, proves: bool) -> Iterator[str]:
    """Yield the lines of the plan."""
    seconds = run.objective.log
    if seconds and run.agents:
        yield f"Archive the leader's Raft log in the same place, so that at most {seconds:g}s are lost"
        if proves:
            yield "Prove the archive now, by comparing a snapshot plus its log with the next snapshot"
    elif seconds:
        yield "Give the kit the key of the log archive. No host gets the agent, so run `custodes raft-log` on each node"
    elif any(agent.objective.log for agent in run.installed_agents):
        yield "Stop archiving the Raft log. The folder log/ stays in the store until you delete it"
