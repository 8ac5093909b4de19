# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The work of a recovery on the data directory of a stopped node. The host needs only Python."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from ...base.door.marks import FilePath, Seconds, on_host
from ..node import raft_data, written_data
from ..snapshot.database import Member
from .node_tasks import Peer


@on_host
def write(
    path: FilePath, snapshot: FilePath, sha256: str, peers: list[Peer], wait_timeout: Seconds = 60.0
) -> dict[str, Any]:
    """Wait until the server has closed its empty database, then replace that with the snapshot's data."""
    raft_data.wait_until_closed(Path(path), wait_timeout)
    members = [Member(peer.id, peer.address) for peer in peers]
    written_data.write(Path(path), Path(snapshot), sha256, members)
    return {"changed": True}


@on_host
def inspect(path: FilePath, wait_timeout: Seconds = 60.0, is_running: bool = False) -> dict[str, Any]:
    """Wait until the server has closed its database, then return whether it has used data that a recovery wrote.

    Args:
        is_running: the server is unsealed and was not stopped. It can use its data at any moment.
    """
    if not is_running:
        raft_data.wait_until_closed(Path(path), wait_timeout)
    origin = written_data.inspect(Path(path))
    return {"is_used": origin is not None and (is_running or not origin.is_unused)}


@on_host
def withdraw(path: FilePath, timestamp: str | None = None) -> dict[str, Any]:
    """Move written data that no server has used to a subdirectory. Without a timestamp, delete it."""
    backup_path = written_data.withdraw(Path(path), timestamp)
    return {"changed": True, "backup_path": str(backup_path or "")}
