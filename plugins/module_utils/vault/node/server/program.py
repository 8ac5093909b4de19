# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Judge whether a machine can run a saved program, or the operator's vault_binary."""

from __future__ import annotations

import os
from collections.abc import Collection

from ....base.disk.files import explain
from ....base.errors import RecoveryError
from ....vault_api.products import parse_version
from ...streams import open_large
from .large_files import identify
from .saved import Entry, SavedServer, get_program_entry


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
    problem = find_file_problem(get_program_entry(server), machine, available)
    return problem and f"{subject} {problem}"


def read_binary(path: str) -> Entry:
    """Return the path, the checksum, the size and the processor of vault_binary. Raises RecoveryError."""
    real_path = os.path.realpath(path)
    try:
        with open_large(real_path) as file:
            binary = identify(file)
    except OSError as error:
        raise refuse_binary(path, explain(error)) from error
    if not binary["machine"]:
        raise refuse_binary(path, "it is not a program for Linux")
    return {**binary, "path": real_path}


def find_file_problem(entry: Entry, machine: str, available: Collection[str]) -> str:
    """Return why a saved file is unusable, as the predicate of a sentence, or ""."""
    if entry["machine"] not in ("", machine):
        return f"is for {entry['machine']}, but the host has {machine}"
    return "" if entry["sha256"] in available else "is not available from the store"


def refuse_binary(path: str, reason: str) -> RecoveryError:
    """Return the error for an unusable vault_binary."""
    return RecoveryError(
        f"Cannot use vault_binary {path}: {reason}. Nothing was changed. Set it to the unpacked program for the hosts."
    )
