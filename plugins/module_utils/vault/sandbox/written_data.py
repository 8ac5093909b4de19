# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Give a node in a sandbox its data as a recovery does: write its database before the server starts."""

from __future__ import annotations

from pathlib import Path

from ...base.disk.files import explain, new_file
from ...base.errors import FileError
from ...vault_api.sites.stored_votes import DATABASE
from ..snapshot.database import Member, write_database
from .bubblewrap import Sandbox


def write_data(sandbox: Sandbox, snapshot: Path, sha256: str, node: Member) -> None:
    """Write the database of a cluster with one node. Raises SnapshotError and FileError."""
    try:
        with new_file(sandbox.data_directory / DATABASE, sync=False) as file:
            write_database(snapshot, sha256, [node], file)
    except OSError as error:
        raise FileError(f"Cannot write the node's data from {snapshot}: {explain(error)}.") from error
