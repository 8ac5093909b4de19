# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read for an assessment which nodes vote, and whether the non-voters receive the leader's data."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from ...base.durations import parse_duration
from ...base.errors import VaultError
from ...base.untrusted import sanitize
from ...vault_api.nodes.health import PERMANENT_NON_VOTERS
from ..backup.sites.standby import MAX_LAG_SECONDS
from ..snapshot.passport import describe_node
from .facts import Elector, Follower, Unknown, Voters

AUTOPILOT = "sys/storage/raft/autopilot/state"
_NO_INDEX = Unknown("Autopilot reports no Raft index.")

_Server = Mapping[str, Any]
_Read = Callable[[str], Mapping[str, Any]]


def read_voters(
    read: _Read,
    known_index: int,
    sleep: Callable[[float], None] = time.sleep,
    monotonic: Callable[[], float] = time.monotonic,
) -> Voters | Unknown:
    """Return the members of the cluster. Wait up to MAX_LAG_SECONDS for its non-voters. Raises VaultError.

    Args:
        read: returns the data at a path of the API.
        known_index: a Raft index that the cluster has applied. Autopilot's own indexes are some seconds old.
    """
    state = read(AUTOPILOT)
    servers = state.get("servers") or {}
    voters = {name: servers.get(name) or {} for name in sorted(state.get("voters") or ())}
    if not voters:
        return Unknown("Autopilot reports no voters.")
    target = max(known_index, *map(_get_index, voters.values()))
    members = {**servers, **voters}
    followers = {
        name: server
        for name, server in sorted(members.items())
        if name not in voters and server.get("node_type") in PERMANENT_NON_VOTERS
    }
    delays = _watch_followers(read, followers, target, sleep, monotonic)
    return Voters(
        hosts=list(map(_get_host, voters.values())),
        unhealthy=[name for name, voter in voters.items() if not voter.get("healthy")],
        followers=[_describe_follower(name, server, target, delays.get(name)) for name, server in followers.items()],
        electors=[
            Elector(name, _get_host(server), name in voters)
            for name, server in sorted(members.items())
            if name not in followers
        ],
        leader=str(state.get("leader") or ""),
        members=[describe_node(name, str(server.get("address"))) for name, server in sorted(servers.items())],
    )


def _watch_followers(
    read: _Read,
    followers: Mapping[str, _Server],
    target: int,
    sleep: Callable[[float], None],
    monotonic: Callable[[], float],
) -> dict[str, float | Unknown]:
    """Return the seconds after which each healthy follower had the index `target`. Omit those that lag."""
    healthy = [name for name, server in followers.items() if server.get("healthy")]
    delays: dict[str, float | Unknown] = {
        name: _NO_INDEX for name in healthy if not target or "last_index" not in followers[name]
    }
    start, servers = monotonic(), followers
    while True:
        elapsed = monotonic() - start
        pending = [name for name in healthy if name not in delays]
        arrived = _list_arrived(pending, servers, target)
        delays.update(dict.fromkeys(arrived, elapsed))
        if arrived == pending or elapsed >= MAX_LAG_SECONDS:
            return delays
        sleep(1)
        try:
            servers = read(AUTOPILOT).get("servers") or {}
        except VaultError as error:
            return {**dict.fromkeys(pending, Unknown(str(error))), **delays}


def _list_arrived(names: Sequence[str], servers: Mapping[str, _Server], target: int) -> list[str]:
    return [name for name in names if _get_index(servers.get(name) or {}) >= target]


def _describe_follower(name: str, server: _Server, target: int, delay: float | Unknown | None) -> Follower:
    is_healthy, text = bool(server.get("healthy")), str(server.get("last_contact"))
    try:
        contact = 0 if text.endswith(("\N{MICRO SIGN}s", "ns")) else parse_duration(text)
    except ValueError:
        is_healthy, contact = False, 0
    entries_behind = max(target - _get_index(server), 0)
    return Follower(name, _get_host(server), is_healthy, entries_behind, contact, delay)


def _get_index(server: _Server) -> int:
    return int(sanitize(server.get("last_index"), int))


def _get_host(server: _Server) -> str:
    return str(server.get("address") or "").rpartition(":")[0].strip("[]")
