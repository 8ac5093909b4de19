# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Lock a node and collect what the plan of a recovery needs from its host."""

from __future__ import annotations

import os
import shutil
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypedDict, cast

from ...base.door.marks import FilePath
from ...base.errors import RecoveryError, VaultConfigError
from ...base.host.commands import Runner
from ...base.host.systemd import Systemd
from ...report.model import Remark
from ...vault_api.configuration import is_true
from ...vault_api.products import read_variable
from .agent.status import find_agent
from .checks import inspect_server
from .lock import RECOVERY_LOCK, lock_node
from .new_host.isolation import is_isolated
from .origin_query import query_nodes
from .raft_data import PEERS, UPLOAD_DIRECTORY
from .server.config import read_configuration
from .server.identity import read_identity
from .server.process import ServerProcess, find_data_directory, find_server

if TYPE_CHECKING:
    from ..snapshot.chosen import ChosenSnapshot

QUERY_SECONDS = 3.0


class Membership(TypedDict):
    """The facts that decide whether a recovery can write a node's data directory. An unknown text is "".

    Attributes:
        id, address: its node ID, and the host and the port of its cluster address.
        has_wal, is_non_voter: its settings raft_wal and retry_join_as_non_voter.
        peers_file: the path of a peers.json in its data directory.
        upload_bytes: the free space for an uploaded snapshot.
    """

    id: str
    address: str
    has_wal: bool
    is_non_voter: bool
    peers_file: str
    upload_bytes: int


@dataclass(frozen=True)
class Inspection:
    """What a recovery asks of a host.

    Attributes:
        holder: the recovery that takes the lock, with its ``id``.
        snapshot: the chosen snapshot, with its ``manifest``.
        force_unlock: the ID of a recovery whose lock may be removed.
        data_path: the place to measure the free space, unless the server's configuration names one.
        service: the server's systemd unit. Without it, `port` identifies the server.
        create_directories: the missing directories of audit logs that the operator has confirmed.
        directory_prefixes: the directories in which those may be created.
        origin_urls: the nodes of the source cluster.
    """

    holder: dict[str, Any]
    snapshot: dict[str, Any]
    lock_path: FilePath = RECOVERY_LOCK
    force_unlock: str = ""
    data_path: FilePath = "/opt/vault/data"
    service: str | None = None
    port: int = 8200
    create_directories: Sequence[str] = ()
    directory_prefixes: Sequence[str] = ("/var/log",)
    origin_urls: Sequence[str] = ()
    ca_certificates: str | None = None


def inspect_node(
    options: Inspection,
    run: Runner,
    report: Callable[[Remark], None],
    writes: bool,
) -> dict[str, Any]:
    """Return the lock, the checks of the server, and the responses of the source cluster."""
    server, directory = None, None
    checks: dict[str, Any] = {}
    try:
        server = find_server(Systemd(run).find(options.service).main_pid, options.port)
        directory = find_data_directory(server)
    except RecoveryError as error:
        checks = {"msg": str(error)}
    space = Path(directory or options.data_path)
    lock = lock_node(options.lock_path, options.holder, options.force_unlock, space, writes)
    try:
        if server and not lock["other_holder"]:
            directories = options.create_directories, options.directory_prefixes
            checks = inspect_server(server, cast("ChosenSnapshot", options.snapshot), *directories, writes, report)
            checks["is_isolated"] = is_isolated(run, server.uid)
    except RecoveryError as error:
        checks = {"msg": str(error)}
    return {
        "changed": lock["changed"] or checks.get("changed", False),
        "lock": lock,
        "server": checks,
        "data_directory": directory,
        "membership": _read_membership(server) if server else None,
        "has_agent": find_agent() is not None,
        "origin_responses": query_nodes(options.origin_urls, options.ca_certificates, QUERY_SECONDS),
    }


def _read_membership(server: ServerProcess) -> Membership | None:
    try:
        config = read_configuration(server)
        upload_bytes = shutil.disk_usage(UPLOAD_DIRECTORY).free
    except (VaultConfigError, OSError):
        return None
    identity, options = read_identity(server, config), config.raft_options
    has_variable = bool(read_variable(server.environment, "RAFT_RETRY_JOIN_AS_NON_VOTER"))
    peers_file = Path(identity.open_path, PEERS)
    has_peers_file = bool(identity.open_path) and os.path.lexists(peers_file)
    return Membership(
        id=identity.node_id,
        address=identity.cluster_address,
        has_wal=is_true(options.get("raft_wal")),
        is_non_voter=has_variable or is_true(options.get("retry_join_as_non_voter")),
        peers_file=str(peers_file) if has_peers_file else "",
        upload_bytes=upload_bytes,
    )
