# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The hosts of the inventory as an assessment sees them: the Raft peer on each, and the state of its agent."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import PurePath
from typing import Any
from urllib.parse import urlsplit

from ...logs.host.shippers import Shippers
from ..node.start.check import NodeStart
from .facts import MISSING, RUNNING, UNSEEN


@dataclass(frozen=True)
class Host:
    """A host without its secrets.

    Attributes:
        node_id: the Raft ID of its running server, or "" if that was not seen.
        aliases: its other names, and its addresses.
        timer, archiver: the states of the snapshot timer, and of the service that archives the Raft log.
        access_problem: why the agent's own test of its login and its stores has failed, or "".
        is_leader_only: whether its agent skips the snapshot while another node leads.
        is_node: whether the inventory has it in a group of Vault nodes.
        audit_files: those that its server shows.
        server_mark: identifies the program and the seal of that server, or "".
        shippers: its log shippers, or None if it was not inspected.
        start: the check of its server's next start, or None.
    """

    name: str
    node_id: str = ""
    aliases: Sequence[str] = ()
    timer: str = UNSEEN
    archiver: str = UNSEEN
    is_leader_only: bool = True
    is_node: bool = False
    audit_files: Sequence[str] = ()
    shippers: Shippers | None = None
    access_problem: str = ""
    server_mark: str = ""
    start: NodeStart | None = None

    def runs_peer(self, node_id: str, peer_host: str) -> bool:
        """Return whether a Raft peer is on this host. Names count only if the server's ID was not seen."""
        if self.node_id:
            return self.node_id == node_id
        return not {node_id, peer_host}.isdisjoint([self.name, *self.aliases])


def describe_host(name: str, url: str, facts: Mapping[str, Any]) -> Host:
    """Return a host from its API address and the facts of its inspection. Both may be empty."""
    aliases = [urlsplit(url).hostname, facts.get("hostname"), *facts.get("addresses", ())]
    server = facts.get("server", {})
    host = Host(
        name,
        server.get("node_id", ""),
        list(filter(None, aliases)),
        audit_files=server.get("audit_files", ()),
        shippers=facts.get("shippers"),
        server_mark=server.get("mark", ""),
        start=facts.get("start"),
    )
    config = facts.get("configs", {}).get("snapshot")
    if not config:
        return host if _may_hide_agent(facts) else replace(host, timer=MISSING, archiver=MISSING)
    archiver = facts["archiver_problem"] or RUNNING
    return replace(
        host,
        timer=facts["timer_problem"] or RUNNING,
        archiver=archiver if config.get("raft_log") else MISSING,
        access_problem=facts.get("access_problem") or "",
        is_leader_only=bool(config.get("only_on_leader")),
    )


def _may_hide_agent(facts: Mapping[str, Any]) -> bool:
    """An inspection shows an agent only to root, and only if it asks for that agent's name."""
    if not facts or facts["problems"] or facts["unreadable"]:
        return True
    return any(PurePath(path).name == "snapshot.json" for path in facts["files"])


def select_peers(peers: Mapping[str, str], hosts: Sequence[Host]) -> dict[str, str]:
    """Return those of the Raft addresses, by ID, that are on these hosts."""
    selected: dict[str, str] = {}
    for node_id, address in peers.items():
        peer_host = address.rpartition(":")[0].strip("[]")
        if any(host.runs_peer(node_id, peer_host) for host in hosts):
            selected[node_id] = address
    return selected
