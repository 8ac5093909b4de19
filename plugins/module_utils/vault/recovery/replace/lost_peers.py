# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find out whether the peers to remove still respond. Autopilot also reports a sealed or cut-off node as unhealthy."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any
from urllib.parse import urlsplit

from ..engine.operations import get_host, list_problems
from .progress import ReplaceRun


def list_probes(progress: ReplaceRun) -> list[str]:
    """Return the addresses to query from the hosts. The controller may have no route to a peer."""
    return [url for node_id in progress.lost for url in _list_urls(progress, node_id)]


def note_probes(progress: ReplaceRun, answers: Sequence[Mapping[str, Any]]) -> None:
    """Keep the result of each peer for the plan."""
    for node_id in progress.lost:
        progress.signs_of_life[node_id] = _describe(_list_urls(progress, node_id), answers)


def _list_urls(progress: ReplaceRun, node_id: str) -> list[str]:
    """Raft knows only a peer's cluster port, which a sealed node closes. Nodes usually share their API port."""
    address, leader = progress.lost[node_id], urlsplit(progress.leader)
    host = address.rpartition(":")[0]
    port = f":{leader.port}" if leader.port else ""
    return [f"{leader.scheme}://{host}{port}", f"https://{address}"]


def _describe(urls: Sequence[str], answers: Sequence[Mapping[str, Any]]) -> str:
    for answer in answers:
        for response in answer.get("responses", ()):
            if response["url"] in urls and response["reachable"]:
                state = ", and is sealed" if response["sealed"] else ""
                return (
                    f"It STILL RESPONDS to {get_host(answer)} at {response['url']}{state}. If that node has its data, "
                    "you may not need to replace it. Otherwise, stop its server first."
                )
    if problems := list_problems(answers):
        return f"It is not known whether it still responds. {problems}"
    return f"It does not respond at {' or '.join(urls)}."
