# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Choose the program and the plugins of a new host: the saved ones, or the operator's vault_binary."""

from __future__ import annotations

from collections.abc import Collection
from copy import deepcopy

from ...node.server.program import find_file_problem, refuse_binary
from ...node.server.saved import Entry, get_program_entry, select
from .rewrite import HostPlan


def choose_programs(plan: HostPlan, machine: str, available: Collection[str], binary: Entry | None = None) -> HostPlan:
    """Return the plan with the result of `read_binary`, and without the unusable plugins. Raises RecoveryError."""
    plan = deepcopy(plan)
    server = plan["server"]
    program = get_program_entry(server)
    if binary and binary["machine"] != machine:
        raise refuse_binary(binary["path"], f"it is for {binary['machine']}, but {plan['node_id']} has {machine}")
    if binary and binary["sha256"] != program["sha256"]:
        program.update({**binary, "path": program["path"]})
        server["version"] = ""
        plan["notes"].append(f"The program is {binary['path']}.")
    for entry in select(server["entries"], "large"):
        if entry is not program and (problem := find_file_problem(entry, machine, available)):
            server["entries"].remove(entry)
            plan["todo"].append(f"Copy {entry['path']} to each new node yourself: the saved file {problem}.")
    return plan
