# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check before a planned change that the cluster works: the login, the canaries, and the followers."""

from __future__ import annotations

from contextlib import AbstractContextManager, nullcontext, suppress

from ....base import activity
from ....base.errors import RecoveryError, VaultPermissionError
from ....base.waiting import attempts
from ....vault_api.client import VaultClient
from ....vault_api.mounts.canaries import read_secrets
from ....vault_api.nodes.cluster import read_cluster
from ....vault_api.nodes.health import Autopilot, read_autopilot, read_health
from ....vault_api.nodes.operator import find_missing_permissions
from ....vault_api.sites import voters
from ...backup.download import SNAPSHOT_API
from ..engine.context import Context
from .progress import get_leader_url, get_node_ids, get_plan, get_progress, get_urls

_REPLICATION_SECONDS = 15.0

_HEALTH_SECONDS = 30.0
"""After an election, autopilot reports every follower as unhealthy until it has updated its state."""


def log_in(context: Context) -> AbstractContextManager[VaultClient]:
    """Return a session with the leader."""
    connection = context.connection(get_leader_url(context), context.settings.login_namespace)
    return context.logins.session(connection)


def check_login(context: Context, client: VaultClient) -> None:
    """Fail unless the login can read the canaries and make the change."""
    settings = context.settings
    needed = voters.PERMISSIONS if get_plan(context).follows else {SNAPSHOT_API: "read"}
    lacking = _list_missing_permissions(client, needed)
    namespace = settings.canary_namespace
    reads = read_secrets(lambda: nullcontext(client), [], settings.canaries, namespace)
    # The same canaries decide at the end whether the new site works.
    if unreadable := [str(one["problem"]) for one in reads.describe() if not one["readable"]]:
        raise RecoveryError(
            f"Not every canary is readable on the active site: {' '.join(unreadable)} Correct vault_recovery_canaries."
        )
    if lacking:
        raise RecoveryError(
            f"The login lacks permissions: {'; '.join(lacking)}. Run protect_vault again with both sites in the "
            "inventory, or set vault_recovery_auth to an administrator's login."
        )


def _list_missing_permissions(client: VaultClient, needed: dict[str, str]) -> list[str]:
    with suppress(VaultPermissionError):
        missing = find_missing_permissions(client, needed)
        return [f"{allowed} on {path}" for path, allowed in missing.items()]
    return []


def list_followers(context: Context) -> list[str]:
    """Return the hosts of the target site that run, have data, and are not sealed."""
    reports = get_progress(context).reports
    nodes = read_cluster(context.pollers(context.nodes)).nodes
    hosts = [context.run.hosts[url] for url, node in zip(context.nodes, nodes) if not node.sealed]
    return [host for host in hosts if host not in get_plan(context).to_start and reports[host]["peers"]]


def check_health(context: Context, client: VaultClient, followers: list[str]) -> None:
    """Fail unless autopilot would give these hosts a vote."""
    node_ids = get_node_ids(context)
    for _attempt in attempts(min(_HEALTH_SECONDS, context.settings.wait_timeout), 0.25):
        autopilot = read_autopilot(client) or Autopilot()
        healthy = [server["id"] for server in autopilot.get("servers", ()) if server["healthy"]]
        behind = [host for host in followers if node_ids[host] not in healthy]
        if not behind:
            return
    raise RecoveryError(
        f"Cannot move the votes: autopilot does not report {', '.join(behind)} as healthy. Wait until these "
        "nodes follow the leader. If they cannot, and you accept the loss of writes, stop the other site first."
    )


@activity.waiting("for the other site to catch up")
def check_replication(context: Context, followers: list[str]) -> None:
    """Fail unless the followers reach the leader's index. Autopilot is content with their heartbeats."""
    leader, *pollers = context.pollers([get_leader_url(context), *get_urls(context, followers)])
    wanted = read_health(leader).raft_applied_index or 0
    for _attempt in attempts(min(_REPLICATION_SECONDS, context.settings.wait_timeout), 0.25):
        nodes = read_cluster(pollers).nodes if pollers else []
        behind = [host for host, node in zip(followers, nodes) if (node.raft_committed_index or 0) < wanted]
        if not behind:
            return
    raise RecoveryError(
        f"Cannot move the votes: the leader's Raft index {wanted} does not reach {', '.join(behind)}. With "
        "these nodes as voters, the cluster could lose its quorum. Check that the leader can connect to their "
        "cluster port, and read their logs."
    )
