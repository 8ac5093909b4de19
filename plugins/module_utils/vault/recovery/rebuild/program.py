# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Choose the program and the plugins of a new host: the saved ones, or the operator's vault_binary."""

from __future__ import annotations

import os
from collections.abc import Collection
from copy import deepcopy

from ....base.disk.files import explain
from ....base.errors import RecoveryError
from ....vault_api.products import parse_version
from ...node.server.large_files import identify
from ...node.server.saved import Entry, SavedServer, get_program_entry, select
from ...streams import open_large
from .rewrite import HostPlan


def find_program_problem(server: SavedServer, machine: str, snapshot_version: str, available: Collection[str]) -> str:
    """Return a clause that says why the host needs vault_binary, or "".

    Args:
        machine: the host's processor.
        snapshot_version: the version that wrote the snapshot, or "" if it is unknown.
        available: the checksums of the files that the controller or the host has.
    """
    subject = f"the saved {server['product']} {server['version']}"
    if parse_version(server["version"]) < parse_version(snapshot_version):
        return f"{subject} is older than the snapshot, which is from {snapshot_version}"
    problem = _find_problem(get_program_entry(server), machine, available)
    return problem and f"{subject} {problem}"


def read_binary(path: str) -> Entry:
    """Return the path, the checksum, the size and the processor of vault_binary. Raises RecoveryError."""
    real_path = os.path.realpath(path)
    try:
        with open_large(real_path) as file:
            binary = identify(file)
    except OSError as error:
        raise _refuse(path, explain(error)) from error
    if not binary["machine"]:
        raise _refuse(path, "it is not a program for Linux")
    return {**binary, "path": real_path}


def choose_programs(plan: HostPlan, machine: str, available: Collection[str], binary: Entry | None = None) -> HostPlan:
    """Return the plan with the result of `read_binary`, and without the unusable plugins. Raises RecoveryError."""
    plan = deepcopy(plan)
    server = plan["server"]
    program = get_program_entry(server)
    if binary and binary["machine"] != machine:
        raise _refuse(binary["path"], f"it is for {binary['machine']}, but {plan['node_id']} has {machine}")
    if binary and binary["sha256"] != program["sha256"]:
        program.update({**binary, "path": program["path"]})
        server["version"] = ""
        plan["notes"].append(f"The program is {binary['path']}.")
    for entry in select(server["entries"], "large"):
        if entry is not program and (problem := _find_problem(entry, machine, available)):
            server["entries"].remove(entry)
            plan["todo"].append(f"Copy {entry['path']} to each new node yourself: the saved file {problem}.")
    return plan


def _find_problem(entry: Entry, machine: str, available: Collection[str]) -> str:
    if entry["machine"] not in ("", machine):
        return f"is for {entry['machine']}, but the host has {machine}"
    return "" if entry["sha256"] in available else "is not available from the store"


def _refuse(path: str, reason: str) -> RecoveryError:
    return RecoveryError(
        f"Cannot use vault_binary {path}: {reason}. Nothing was changed. Set it to the unpacked program for the hosts."
    )
