# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The work of a recovery on the host of a node. The host needs only Python."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from ...base.door.marks import FilePath, Flat, Seconds, on_host
from ...base.door.tasks import HostTask
from ...base.errors import QuorumError, RecoveryError
from ...base.host.systemd import Systemd
from ...vault_api.server_log import search_log
from ..node import peers_json, raft_data
from ..node.checks import check_node
from ..node.inspection import QUERY_SECONDS, Inspection, inspect_node
from ..node.lock import RECOVERY_LOCK, lock_node
from ..node.membership import inspect_member
from ..node.origin_query import query_nodes
from ..node.server.process import find_server


@dataclass(frozen=True)
class Peer:
    """An entry of peers.json. `address` has the host and the cluster port."""

    id: str
    address: str
    non_voter: bool = False


@on_host
def lock(
    task: HostTask,
    holder: dict[str, Any],
    path: FilePath = RECOVERY_LOCK,
    force_unlock: str = "",
    data_path: FilePath = "/opt/vault/data",
) -> dict[str, Any]:
    """Lock the host, and read its free space. A lock that cannot be taken is a result: the controller judges all."""
    return lock_node(path, holder, force_unlock, Path(data_path), writes=not task.check_mode)


@on_host
def inspect(task: HostTask, inspection: Flat[Inspection]) -> dict[str, Any]:
    """Lock and inspect the host in one call, because each call takes seconds over a slow connection."""
    return inspect_node(inspection, task.run_program, task.report, writes=not task.check_mode)


@on_host
def check_audit(
    task: HostTask, devices: list[dict[str, Any]], service: str | None = None, port: int = 8200
) -> dict[str, Any]:
    """Check whether the server can log to these audit devices. A server that cannot be inspected is a result."""
    try:
        server = find_server(Systemd(task.run_program).find(service).main_pid, port)
        checks = check_node(server, "", {"audit_devices": devices, "plugins": []})
    except RecoveryError as error:
        return {"server": {"msg": str(error)}}
    return {"server": {"audit_devices": checks["audit_devices"]}}


@on_host
def query_origin(urls: list[str], ca_certificates: str | None = None) -> dict[str, Any]:
    """Ask the nodes of the source cluster for their cluster ID. An unreachable node is a result."""
    return {"responses": query_nodes(urls, ca_certificates, QUERY_SECONDS)}


@on_host
def read_log(command: str) -> dict[str, str]:
    """Search the output of a command for the reason why the server does not serve requests."""
    return search_log(command)


@on_host
def read_peers(
    task: HostTask, path: FilePath, urls: Sequence[str] = (), service: str | None = None, port: int = 8200
) -> dict[str, Any]:
    """Read the Raft configuration from the data directory. That needs no token and no leader, and Vault may run.

    Args:
        urls: API addresses. If there are any, the host also probes them and the addresses of the peers.
        service, port: identify the server, whose own ID and cluster address the result then has.
    """
    return inspect_member(Path(path), urls, task.run_program, service, port)


@on_host
def write_peers(task: HostTask, path: FilePath, peers: list[Peer]) -> dict[str, Any]:
    """Write peers.json. With a Shamir seal, Vault reads the file only after the node is unsealed."""
    if all(peer.non_voter for peer in peers):
        raise QuorumError(
            "Cannot write peers.json: a cluster without a voter never elects a leader. Nothing was changed."
        )
    entries = [asdict(peer) for peer in peers]
    changed, file = peers_json.write_peers(Path(path), entries, writes=not task.check_mode)
    return {"changed": changed, "file": str(file)}


@on_host
def back_up_data(
    task: HostTask, path: FilePath, timestamp: str, move: bool = False, wait_timeout: Seconds = 60.0
) -> dict[str, Any]:
    """Wait until a stopped Vault has closed its database, then copy or move its data to a subdirectory."""
    if not re.fullmatch(r"\w+", timestamp):
        raise QuorumError(
            f"The timestamp '{timestamp}' is invalid: use only letters, digits and underscores. Nothing was changed."
        )
    if not task.check_mode:
        raft_data.wait_until_closed(Path(path), wait_timeout)
    changed, backup_path = raft_data.back_up_data(Path(path), timestamp, move, writes=not task.check_mode)
    return {"changed": changed, "backup_path": str(backup_path)}


@on_host
def remove_data(task: HostTask, path: FilePath, wait_timeout: Seconds = 60.0) -> dict[str, Any]:
    """Wait until a stopped Vault has closed its database, then delete its Raft data permanently."""
    if not task.check_mode:
        raft_data.wait_until_closed(Path(path), wait_timeout)
    deleted = raft_data.delete(Path(path), writes=not task.check_mode)
    return {"changed": bool(deleted), "deleted": deleted}
