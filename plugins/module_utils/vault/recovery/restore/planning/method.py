# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Choose how empty nodes get the snapshot: the recovery writes their data directories, or uses the server's API.

A lone voter leads within a second, and the other nodes then copy its data. For that, they hold about four times the
data in memory. If all nodes are written, nothing is copied, but the first election comes only after 16 to 19 s.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import NamedTuple, TypedDict

from .....vault_api.products import format_program
from ....node.raft_data import UPLOAD_DIRECTORY
from ....snapshot.chosen import ChosenSnapshot
from .plan_inputs import PlanInputs

LARGE_BYTES = 256 * 2**20
"""From this size on, all nodes are written. A joining node would need 1 GiB of memory, and more time than it saves."""


class WrittenNode(TypedDict):
    """A node whose data directory the recovery writes, with its ID and its cluster address for the member list."""

    url: str
    id: str
    address: str


class Method(NamedTuple):
    """Either the nodes to write, or the reason for the server's API, as the end of a sentence."""

    nodes: list[WrittenNode]
    api_reason: str = ""

    def describe(self) -> str:
        """Return the text for the plan."""
        if not self.nodes:
            return f"the server's API, because {self.api_reason}"
        if len(self.nodes) == 1:
            return f"write the data directory of {self.nodes[0]['url']}"
        return "write the data directory of every node"


def choose_method(inputs: PlanInputs) -> Method:
    """Return the method for nodes that are all empty."""
    if reason := _find_obstacle_of_cluster(inputs):
        return Method([], reason)
    first, *_others = urls = [node["url"] for node in inputs.nodes]
    if reason := _find_obstacle_of_node(inputs, first):
        return Method([], reason)
    has_unfit_joiner = bool(set(_list_separate_logs(inputs)) - {first})
    writes_all = (is_large(inputs.snapshot) or has_unfit_joiner) and _can_write_all(inputs, urls)
    return Method([_describe_node(inputs, url) for url in (urls if writes_all else [first])])


def find_log_problems(inputs: PlanInputs, method: Method) -> list[str]:
    """Return a problem for each node that would have to receive the snapshot from a server, but cannot."""
    written = [node["url"] for node in method.nodes]
    reason = method.api_reason or "not every node can be written as a voter"
    return [
        f"{url} has its directory raft/ on a mount of its own, from which the server cannot install a snapshot. The "
        f"playbook cannot write its data directory, because {reason}. Put raft/ on the mount of vault.db."
        for url in _list_separate_logs(inputs)
        if url not in written
    ]


def is_large(snapshot: ChosenSnapshot) -> bool:
    """Return whether the snapshot has LARGE_BYTES of data. Check mode knows only the size of its file."""
    return (snapshot.get("state_size") or _get_file_size(snapshot)) >= LARGE_BYTES


def find_obstacle_of_server(method: str, product: str | None, version: str | None, writable: Collection[str]) -> str:
    """Return the reason for the server's API that is known before a server runs, or "".

    Args:
        writable: the programs with which a restore test has tried a written data directory.
    """
    if method == "api":
        return "vault_recovery_method is api"
    program = format_program(product, version)
    if method == "auto" and program not in writable:
        return f"no restore test has proven a written data directory with {program or 'this server'}"
    return ""


def _find_obstacle_of_cluster(inputs: PlanInputs) -> str:
    if inputs.is_in_pods:
        return "the nodes are pods"
    if not inputs.controls:
        return "the playbook cannot stop and start every node"
    # The server's API cannot work with such a node, so the lack of evidence is no reason for it.
    method = "write" if inputs.method == "auto" and _list_separate_logs(inputs) else inputs.method
    programs = inputs.writable_programs
    reasons = [find_obstacle_of_server(method, node["product"], node["version"], programs) for node in inputs.nodes]
    return next(filter(None, reasons), "")


def _list_separate_logs(inputs: PlanInputs) -> list[str]:
    """A server receives a snapshot in raft/, and renames it to vault.db. That fails between two mounts."""
    return [url for url, member in inputs.members.items() if member["log_bytes"] is not None]


def _find_obstacle_of_node(inputs: PlanInputs, url: str) -> str:
    member = inputs.members.get(url)
    if url not in inputs.movable or member is None:
        return f"the data directory or the configuration of {url} is unknown"
    if not (member["id"] and member["address"]):
        return f"the configuration of {url} has no node ID or no literal cluster_addr"
    if member["doubt"]:
        return f"{url} {member['doubt']}"
    if member["upload_bytes"] < _get_file_size(inputs.snapshot):
        return f"{UPLOAD_DIRECTORY} on the host of {url} has no room for the snapshot"
    return ""


def _can_write_all(inputs: PlanInputs, urls: list[str]) -> bool:
    """A node that must not vote is left to the server's own join."""
    if any(_find_obstacle_of_node(inputs, url) for url in urls):
        return False
    return not any(inputs.members[url]["is_non_voter"] for url in urls)


def _describe_node(inputs: PlanInputs, url: str) -> WrittenNode:
    member = inputs.members[url]
    return WrittenNode(url=url, id=member["id"], address=member["address"])


def _get_file_size(snapshot: ChosenSnapshot) -> int:
    manifest = snapshot.get("manifest") or {}
    return snapshot.get("size") or manifest.get("size") or 0
