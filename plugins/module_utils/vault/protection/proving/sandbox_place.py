# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide where an operator's run gets its sandbox. This sends no request.

The order is: the controller, a host of the restore test, a standby node.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from ...sandbox.bubblewrap import NO_BUBBLEWRAP
from ...stores.spec import StoreSpec
from ..host import Facts
from ..observation import Cluster
from ..run import Run
from .placement import ON_NODES, find_server_obstacle


class Candidate(NamedTuple):
    """A host with the agent. `obstacle` is why it cannot run a sandbox, or ""."""

    name: str
    obstacle: str = ""
    is_node: bool = True
    lacks_bubblewrap: bool = False


class SandboxPlace(NamedTuple):
    """The decision.

    Attributes:
        host: None for the controller, and if there is no place.
        reason: why the controller has no sandbox, or "".
        problem: why there is no place, or "".
    """

    host: Candidate | None = None
    reason: str = ""
    problem: str = ""

    def describe(self) -> str:
        """Return the sentences that tell the operator where the key shares go."""
        if self.host is None:
            return ""
        name = self.host.name
        package = f" The package bubblewrap gets installed on {name}." if self.host.lacks_bubblewrap else ""
        return (
            f"The controller has no sandbox, because {self.reason}. The isolated node runs on {name}, with the limits "
            f"of the restore test. The key shares go to {name} through Ansible's connection, and stay in its memory."
            f"{package}"
        )


def choose_place(controller_obstacle: str, candidates: Sequence[Candidate], *, allows_nodes: bool) -> SandboxPlace:
    """Return the place. `controller_obstacle` is the result of `sandbox.find_obstacle`."""
    if not controller_obstacle:
        return SandboxPlace()
    if not allows_nodes:
        candidates = [one._replace(obstacle=f"{ON_NODES} is false") if one.is_node else one for one in candidates]
    if usable := [one for one in candidates if not one.obstacle]:
        best = min(usable, key=lambda one: (one.is_node, one.lacks_bubblewrap))
        return SandboxPlace(best, controller_obstacle)
    reasons = "; ".join(f"{one.name}: {one.obstacle}" for one in candidates)
    problem = (
        f"the controller cannot have the sandbox, because {controller_obstacle}. No host can run it instead "
        f"({reasons or 'this run includes no node and no host of the restore test'})"
    )
    return SandboxPlace(None, controller_obstacle, problem)


def judge_node(name: str, facts: Facts, store: StoreSpec, *, is_standby: bool, is_only_node: bool) -> Candidate:
    """Return a Vault node as a candidate."""
    if not is_standby and not is_only_node:
        return Candidate(name, "it is not a standby")
    obstacle = find_server_obstacle(facts, store, is_only_node=is_only_node)
    return Candidate(name, obstacle, lacks_bubblewrap=facts["sandbox_obstacle"] == NO_BUBBLEWRAP)


def place_shamir_proof(controller_obstacle: str, run: Run, cluster: Cluster, store: StoreSpec) -> SandboxPlace:
    """Return the place for protect_vault. With a Shamir seal, only the nodes get an agent."""
    agents, candidates = [host.name for host in run.agents], []
    for host in run.nodes:
        health = cluster.nodes.get(host.name)
        if health and health.serving and host.name in agents:
            is_standby, is_only_node = not cluster.leads(host.name), cluster.has_one_node
            candidates.append(
                judge_node(host.name, host.facts, store, is_standby=is_standby, is_only_node=is_only_node)
            )
    return choose_place(controller_obstacle, candidates, allows_nodes=run.settings.test_on_nodes)
