# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The work of a host with the agent that runs a sandbox for the controller. The agent's Python runs these functions."""

from __future__ import annotations

import os
from typing import Any, cast

from ....base.door.marks import on_host
from ....base.door.tasks import HostTask
from ....base.errors import RestoredNodeError
from ...node.agent.environment import INTERPRETER, install_wheels
from ...node.packages import install_bubblewrap
from ...sandbox.bubblewrap import find_obstacle
from ...sandbox.place import Place, SandboxHost
from ..host import inspect_host
from . import proof
from .sandbox_place import Candidate, judge_node


@on_host
def survey(task: HostTask, place: Place) -> dict[str, Any]:
    """Return this host as a ``candidate``, and the agent's ``python``."""
    host = cast(SandboxHost, place.host)
    options = {"python": INTERPRETER, "name": host.agent, "service": host.service, "port": host.port}
    facts, store = inspect_host({**options, "directories": []}, task.run_program), host.stores[0]
    if not host.is_node or not host.server:
        candidate = Candidate(host.name, find_obstacle(), is_node=False)
    elif obstacle := host.server.find_obstacle():
        candidate = Candidate(host.name, obstacle)
    else:
        candidate = judge_node(host.name, facts, store, is_standby=True, is_only_node=host.is_only_node)
    return {"candidate": candidate._asdict(), "python": facts["python"]}


@on_host
def equip(task: HostTask, place: Place) -> dict[str, bool]:
    """Install bubblewrap on a node, and the uploaded wheels."""
    changes: list[str] = []
    if cast(SandboxHost, place.host).is_node:
        changes, problems = install_bubblewrap(task.run_program)
        if obstacle := find_obstacle():
            raise RestoredNodeError(" ".join([f"Cannot set up the sandbox: {obstacle}.", *problems]))
    for wheels in place.uploads.values():
        changes += install_wheels(wheels, INTERPRETER, task.run_program)
    return {"changed": bool(changes)}


@on_host
def prove(request: proof.Request, place: Place) -> dict[str, Any]:
    """Return the ``verdict`` of `proof.prove`. The caller masks the secrets of the request."""
    return {"verdict": proof.prove(request, None, os.environ, place)._asdict()}


@on_host
def make_escrow(job: proof.FirstEscrow, place: Place) -> dict[str, Any]:
    """Make an escrow snapshot with the first store, the seal and the sandbox of this host's restore test."""
    return proof.make_first_escrow(job, cast(SandboxHost, place.host).stores[0], os.environ, place)
