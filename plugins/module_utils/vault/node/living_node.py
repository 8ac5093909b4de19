# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Refuse a deployment that would separate a node from its data, its membership or its seal."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from ...base.disk import owned_files
from ...base.errors import RecoveryError, VaultConfigError
from ...base.host.commands import Runner
from ...base.host.systemd import Systemd
from ...formats.hcl import MAX_LENGTH
from ...vault_api.configuration import Configuration, parse_environment
from .agent.units import RAFT_LOG
from .server.config import read_configuration
from .server.identity import Identity, read_identity
from .server.process import ServerProcess, find_server


@dataclass(frozen=True)
class Deployment:
    """The server that the role vault_server is about to install. `seal_types` includes the disabled seals."""

    service: str
    port: int
    config_file: str
    environment_file: str
    former_environment_file: str
    data_path: str
    node_id: str
    seal_types: list[str]
    protects_seal: bool


class _Present(NamedTuple):
    """A server as it is installed, or as it runs. `source` names it in a message."""

    source: str
    config: Configuration
    process: ServerProcess


def check(run: Runner, wanted: Deployment) -> None:
    """Raise VaultConfigError if the deployment would harm the node. Raises FileError."""
    for present in _iter_present(run, wanted):
        identity = read_identity(present.process, present.config)
        holders = [path for path in (wanted.data_path, identity.data_path) if _has_data(path)]
        if not holders:
            continue
        _check_identity(present.source, identity, wanted, holders)
        if wanted.protects_seal:
            _check_seal(present, wanted)


def keeps_old_log(wanted: Deployment) -> bool:
    """Return whether Vault must be told to keep its log in raft.db, the only format that the log archive reads.

    Since Vault 2.3, a node without that file gets raft_wal. A node with data and without an archive is left as it is,
    because the setting needs a restart.
    """
    if Path(wanted.data_path, "raft/wal").exists() and not Path(wanted.data_path, "raft/raft.db").exists():
        # The node would lose its log and its vote.
        return False
    was_chosen = bool(Configuration.parse(_read_text(wanted.config_file), wanted.config_file).log_store)
    has_archive = any(Path("/etc/systemd/system").glob(f"{RAFT_LOG}*.service"))
    return was_chosen or has_archive or not _has_data(wanted.data_path)


def _iter_present(run: Runner, wanted: Deployment) -> Iterator[_Present]:
    """The running server may have other files than those that the role replaces."""
    path = wanted.config_file
    environment = parse_environment(_read_text(wanted.environment_file) or _read_text(wanted.former_environment_file))
    stopped = ServerProcess(0, 0, [], [], environment, "/")
    yield _Present(path, Configuration.parse(_read_text(path), path), stopped)
    try:
        process = find_server(Systemd(run).find(wanted.service).main_pid, wanted.port)
    except RecoveryError:
        return
    yield _Present("the running server", read_configuration(process), process)


def _read_text(path: str) -> str:
    content = owned_files.read(path, MAX_LENGTH)
    return content.data.decode(errors="replace") if content else ""


def _has_data(directory: str) -> bool:
    return bool(directory) and Path(directory, "vault.db").exists()


def _check_identity(source: str, identity: Identity, wanted: Deployment, holders: Sequence[str]) -> None:
    if not identity.data_path:
        raise VaultConfigError(
            f"Cannot configure the node: it has Raft data in {holders[0]}, but no Raft storage was found in {source}, "
            "so it could lose its data, its node ID or its seal. Nothing was changed. If this role has installed the "
            "server, restore that file. To replace a node of another installation, see the runbook vault-node-lost.md."
        )
    node_id = identity.node_id
    # Two paths can lead to the same database, for example through a link.
    keeps_data = len(holders) == 2 and Path(holders[0], "vault.db").samefile(Path(holders[1], "vault.db"))
    if keeps_data and node_id == wanted.node_id:
        return
    raise VaultConfigError(
        f"Cannot configure the node: it has Raft data in {' and '.join(dict.fromkeys(holders))}, and its node ID in "
        f"{source} is '{node_id or '(unknown)'}'. With vault_server_node_id={wanted.node_id} and "
        f"vault_server_data_path={wanted.data_path}, it would lose its data or its cluster membership. Nothing was "
        "changed. Set both options to the existing values. To create a new node instead, remove the old one from the "
        "cluster with 'operator raft remove-peer', and wipe its data directory yourself."
    )


def _check_seal(present: _Present, wanted: Deployment) -> None:
    """A migration keeps the old stanza as a disabled one, and removes that stanza afterward."""
    active = [seal.type for seal in present.config.list_active_seals(present.process.environment)]
    if lost := [kind for kind in active if kind not in ("shamir", *wanted.seal_types)]:
        raise VaultConfigError(
            f"Cannot configure the node: it has data and the seal {lost[0]} in {present.source}, but the new "
            "configuration lacks that seal, so the node could not unseal. Nothing was changed. Set "
            "vault_server_seal_type, vault_server_seal_options and vault_server_environment to the existing values. "
            "If the change is intended, set vault_server_protect_data to false for one run."
        )
