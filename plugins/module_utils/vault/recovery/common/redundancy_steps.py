# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Wait until a cluster tolerates the loss of a node."""

from __future__ import annotations

from ....base.errors import VaultError
from ....vault_api.nodes.cluster import wait_for
from ....vault_api.nodes.health import Autopilot
from ....vault_api.nodes.operator import promote
from ..engine.context import Context
from ..report.record import REDUNDANCY_STEP


def record_redundancy(context: Context, voters: int, problem: str) -> None:
    """Record that the cluster tolerates the loss of a node, unless there is a problem."""
    settings = context.settings
    # A drill and a login in a child namespace do not wait for the votes.
    has_waited = settings.redundancy_timeout > 0 and not (settings.is_drill or settings.login_namespace)
    is_open = bool(problem) and has_waited and len(context.nodes) > 2
    context.record(REDUNDANCY_STEP, {"redundant": not problem}, voters=voters, problem=problem, is_open=is_open)


def await_voters(context: Context, timeout: float) -> tuple[int, str]:
    """Return the number of voters, or 0 if it is unknown, and why the cluster does not tolerate a loss, or ""."""
    # A token from a child namespace can never read the autopilot state.
    timeout = 0 if context.settings.login_namespace else timeout
    try:
        with context.session() as client:
            nodes = [client.for_node(url) for url in context.nodes]
            autopilot = wait_for(nodes, "redundant", timeout).autopilot or {}
            if node_ids := _list_missing_voters(context, autopilot):
                promote(client, node_ids, timeout)
                autopilot = wait_for(nodes, "redundant", timeout).autopilot or {}
    except VaultError as error:
        # A node without the restored keys forwards reads, but it can never become the leader.
        if error.fields.get("missed_keys"):
            raise
        return 0, context.hide(error)
    voters = len(autopilot.get("voters", ()))
    if autopilot.get("failure_tolerance"):
        return voters, ""
    return voters, f"the number of voters is {voters}, and three are needed"


def _list_missing_voters(context: Context, autopilot: Autopilot) -> list[str]:
    """Return the non-voters in the active one of two sites. An emptied node of site B joins as a non-voter."""
    settings = context.settings
    if settings.is_drill or len(settings.production) <= len(settings.hosts):
        return []
    own = [host.node_id or host.name for host in settings.hosts if host.url in context.nodes]
    return [one["id"] for one in autopilot.get("servers", ()) if one["id"] in own and one["node_type"] == "non-voter"]
