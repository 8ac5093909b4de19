# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check on each host the audit devices that only the restored cluster lists.

Only the leader runs the devices. A standby that cannot log looks healthy, but cannot become the leader.
"""

from __future__ import annotations

from ..common.canary_steps import Findings
from ..engine.context import Context
from ..engine.operations import get_host, get_port, on_nodes
from ..engine.run import Operation
from ..report.diagnosis import audit_target
from .planning.risks import group_results


def request_check(context: Context) -> list[Operation]:
    """Ask each node that is an inventory host whether its server can log to the devices."""
    devices = context.journal.get(Findings).unlisted_devices
    operations = []
    for url in context.nodes:
        if url in context.run.hosts:
            operations += on_nodes(context, [url], "check_audit", devices=devices, port=get_port(url))
    return operations


def note_check(context: Context) -> None:
    """Add the nodes that cannot log to the problems of the postcheck, and the unchecked nodes to its limits."""
    hosts = {get_host(answer): answer.get("server") or {"msg": answer.get("error")} for answer in context.answers}
    if len(hosts) < len(context.nodes):
        hosts["the other nodes" if hosts else "the nodes"] = {"msg": "not in the inventory"}
    problems, limits = [], []
    for index, device in enumerate(context.journal.get(Findings).unlisted_devices):
        subject, target = f"audit device {device['path']}", audit_target(device)
        for problem, names in group_results(hosts, "audit_devices", index).items():
            if problem:
                text = f"The {subject} cannot log to {target} on {names}: {problem}."
                problems.append(context.hide(f"{text} A node without a working audit device cannot take over."))
            else:
                limits.append(context.hide(f"whether the {subject} can log to {target} on {names}"))
    if postcheck := context.state["postcheck"]:
        postcheck["problems"] += problems
        postcheck["unchecked"] += limits
        postcheck["limits"] = [*postcheck.get("limits", ()), *limits]
        context.save({"postcheck": postcheck})
