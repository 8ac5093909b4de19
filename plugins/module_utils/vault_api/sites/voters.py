# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Move the votes of an OpenBao cluster to a set of its nodes. All other nodes become permanent non-voters."""

from __future__ import annotations

import time
from collections.abc import Callable, Collection
from contextlib import suppress

from ...base import activity
from ...base.errors import VaultApiError, VaultSealedError, VaultUnreachableError
from ...base.waiting import attempts
from ..client import VaultClient
from ..nodes.health import PERMANENT_NON_VOTERS, Autopilot, read_autopilot

PERMISSIONS = {
    "sys/storage/raft/autopilot/state": "read",
    "sys/storage/raft/promote": "update",
    "sys/storage/raft/demote": "update",
    "sys/step-down": "update sudo",
}


def find_next_change(state: Autopilot, wanted: Collection[str]) -> tuple[str, list[str]] | None:
    """Return ``promote``, ``demote``, ``step-down`` or ``wait`` with the IDs, or None if only `wanted` vote.

    No node loses its vote before all wanted nodes have theirs, so the cluster always has a quorum.
    """
    servers, voters = {server["id"]: server for server in state["servers"]}, set(state["voters"])
    listed = {name for name, server in servers.items() if server["node_type"] in PERMANENT_NON_VOTERS}
    others = set(servers) - set(wanted)
    changes = (
        ("wait", {name for name in wanted if name not in servers or not servers[name]["healthy"]}),
        ("promote", listed & set(wanted)),
        ("wait", set(wanted) - voters),
        ("demote", others - listed),
        # Autopilot never demotes the leader. Once it is the last of its site, only a wanted node can replace it.
        ("wait", (others & voters) - {state["leader"]}),
        ("step-down", others & voters),
        ("wait", set(wanted) if len(wanted) > 2 and not state["failure_tolerance"] else set()),
    )
    return next(((change, sorted(names)) for change, names in changes if names), None)


@activity.waiting("for the votes to move")
def move_votes(find_leader: Callable[[], VaultClient], wanted: Collection[str], timeout: float) -> Autopilot:
    """Change the cluster until exactly the wanted nodes vote, and return its state. Raises VaultError."""
    sent: dict[tuple[str, str], float] = {}
    problem = "the autopilot state cannot be read"
    for _attempt in attempts(timeout, 0.2):
        try:
            leader = find_leader()
            if state := read_autopilot(leader):
                if not (pending := find_next_change(state, wanted)):
                    return state
                change, names = pending
                unhealthy = [server["id"] for server in state["servers"] if not server["healthy"]]
                problem = f"the voters are {', '.join(state['voters'])}; unhealthy: {', '.join(unhealthy) or 'none'}"
                # Autopilot shows a change only after some seconds.
                for name in names if change != "wait" else ():
                    if time.monotonic() > sent.get((change, name), 0):
                        sent[change, name] = time.monotonic() + 15
                        _send(leader, change, name)
        except (VaultUnreachableError, VaultSealedError, VaultApiError) as error:
            problem = str(error).rstrip(".")
    raise VaultUnreachableError(
        f"Cannot make {', '.join(sorted(wanted))} the only voters within {timeout:g} s: {problem}. Compare this with "
        "'bao operator raft autopilot state', and read the logs of the nodes that do not follow the leader."
    )


def _send(leader: VaultClient, change: str, name: str) -> None:
    if change == "step-down":
        leader.request("PUT", "sys/step-down")
        return
    # The server refuses a change that it has already made. The next state shows whether one is still needed.
    with suppress(VaultApiError):
        leader.request("POST", f"sys/storage/raft/{change}", json={"server_id": name})
