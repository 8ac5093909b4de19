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
from ...vault_api.configuration import Configuration, is_true
from ...vault_api.products import read_variable
from . import log_directory
from .agent.status import find_agent
from .checks import inspect_server
from .lock import RECOVERY_LOCK, lock_node
from .membership import is_unserved
from .new_host.isolation import is_isolated
from .origin_query import query_nodes
from .raft_data import PEERS, UPLOAD_DIRECTORY
from .server.config import read_configuration
from .server.identity import Identity, read_identity
from .server.process import ServerProcess, find_data_directory, find_server

if TYPE_CHECKING:
    from ..snapshot.chosen import ChosenSnapshot

QUERY_SECONDS = 3.0


class Membership(TypedDict):
    """The facts that decide whether a recovery can write a node's data directory. An unknown text is "".

    Attributes:
        id, address: its node ID, and the host and the port of its cluster address.
        is_unserved: none of its listeners accepts a connection to that address.
        is_non_voter: its setting retry_join_as_non_voter.
        doubt: why the recovery cannot be sure of its files or its place, as the predicate of a sentence.
        peers_file: the path of a peers.json in its data directory.
        upload_bytes: the free space for an uploaded snapshot.
        log_bytes: the free space of its directory raft/, or None unless that is on a mount of its own.
    """

    id: str
    address: str
    is_unserved: bool
    is_non_voter: bool
    doubt: str
    peers_file: str
    upload_bytes: int
    log_bytes: int | None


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
        return describe_membership(server, read_configuration(server))
    except (VaultConfigError, OSError):
        return None


def describe_membership(server: ServerProcess, config: Configuration) -> Membership:
    """Return the facts of a server. One that does not run has the process ID 0. Raises OSError."""
    identity = read_identity(server, config)
    data_path = identity.open_path if server.pid else identity.data_path
    has_variable = bool(read_variable(server.environment, "RAFT_RETRY_JOIN_AS_NON_VOTER"))
    peers_file = Path(data_path, PEERS)
    has_peers_file = bool(data_path) and os.path.lexists(peers_file)
    doubt = _find_doubt(server, identity)
    return Membership(
        id=identity.node_id,
        address=identity.cluster_address,
        is_unserved=not doubt and is_unserved(identity.cluster_address, config),
        is_non_voter=has_variable or is_true(config.raft_options.get("retry_join_as_non_voter")),
        doubt=doubt,
        peers_file=str(peers_file) if has_peers_file else "",
        upload_bytes=shutil.disk_usage(UPLOAD_DIRECTORY).free,
        log_bytes=log_directory.read_own_space(data_path) if data_path else None,
    )


def _find_doubt(server: ServerProcess, identity: Identity) -> str:
    is_openbao = "bao" in os.path.basename("".join(server.arguments[:1]))
    for name in ("BAO_CLUSTER_ADDR", "BAO_RAFT_NODE_ID", "BAO_RAFT_PATH"):
        if name in server.environment and not is_openbao:
            return f"has the variable {name}, which only OpenBao reads"
    paths = identity.open_path, identity.data_path
    if all(paths) and not (os.path.isdir(identity.data_path) and os.path.samefile(*paths)):
        return f"has its database in {identity.open_path}, but the path {identity.data_path} in its configuration"
    entries = [os.path.join(identity.data_path, log_directory.NAME, name) for name in log_directory.ENTRIES]
    if links := list(filter(os.path.islink, entries)):
        return f"has the link {links[0]}, which is not followed"
    return ""
