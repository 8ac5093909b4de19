# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Refuse a deployment that would separate a node from its data, its membership or its seal."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple, TypedDict

from ..base import owned_files
from ..base.errors import RecoveryError, VaultConfigError
from ..formats.hcl import MAX_LENGTH
from ..vault.configuration import Configuration, parse_environment
from ..vault.products import read_variable
from .server_config import read_configuration
from .server_process import find_server, read_main_pid

Run = Callable[[Sequence[str]], tuple[int, str]]


class Deployment(TypedDict):
    """The server that the role vault_server is about to install. `seal_types` includes the disabled seals."""

    service: str
    port: int
    config_file: str
    environment_file: str
    data_path: str
    node_id: str
    seal_types: list[str]
    protects_seal: bool


class _Present(NamedTuple):
    """A server as it is installed, or as it runs. `source` names it in a message."""

    source: str
    config: Configuration
    environment: Mapping[str, str]
    directory: str = "/"

    @property
    def data_path(self) -> str:
        path = read_variable(self.environment, "RAFT_PATH") or self.config.raft_options.get("path")
        return os.path.join(self.directory, str(path)) if path else ""

    def read_node_id(self) -> str:
        """Without a setting, the server has generated an ID, and keeps it beside its data."""
        if node_id := read_variable(self.environment, "RAFT_NODE_ID") or self.config.raft_options.get("node_id"):
            return str(node_id)
        return _read_text(os.path.join(self.data_path, "node-id")).strip() if self.data_path else ""


def check(run: Run, wanted: Deployment) -> None:
    """Raise VaultConfigError if the deployment would harm the node. Raises FileError."""
    for present in _iter_present(run, wanted):
        holders = [path for path in (wanted["data_path"], present.data_path) if _has_data(path)]
        if not holders:
            continue
        _check_identity(present, wanted, holders)
        if wanted["protects_seal"]:
            _check_seal(present, wanted)


def _iter_present(run: Run, wanted: Deployment) -> Iterator[_Present]:
    """The running server may have other files than those that the role replaces."""
    path = wanted["config_file"]
    environment = parse_environment(_read_text(wanted["environment_file"]))
    yield _Present(path, Configuration.parse(_read_text(path), path), environment)
    try:
        process = find_server(read_main_pid(run, wanted["service"]), int(wanted["port"]))
    except RecoveryError:
        return
    yield _Present("the running server", read_configuration(process), process.environment, process.directory)


def _read_text(path: str) -> str:
    content = owned_files.read(path, MAX_LENGTH)
    return content.data.decode(errors="replace") if content else ""


def _has_data(directory: str) -> bool:
    return bool(directory) and Path(directory, "vault.db").exists()


def _check_identity(present: _Present, wanted: Deployment, holders: Sequence[str]) -> None:
    node_id = present.read_node_id()
    # Two paths can lead to the same database, for example through a link.
    keeps_data = len(holders) == 2 and Path(holders[0], "vault.db").samefile(Path(holders[1], "vault.db"))
    if keeps_data and node_id == wanted["node_id"]:
        return
    raise VaultConfigError(
        f"Cannot configure the node: it has Raft data in {' and '.join(dict.fromkeys(holders))}, and its node ID in "
        f"{present.source} is '{node_id or '(unknown)'}'. With vault_server_node_id={wanted['node_id']} and "
        f"vault_server_data_path={wanted['data_path']}, it would lose its data or its cluster membership. Nothing was "
        "changed. Set both options to the existing values. To create a new node instead, remove the old one from the "
        "cluster with 'operator raft remove-peer', and wipe its data directory yourself."
    )


def _check_seal(present: _Present, wanted: Deployment) -> None:
    """A migration keeps the old stanza as a disabled one, and removes that stanza afterward."""
    active = [seal.type for seal in present.config.list_active_seals(present.environment)]
    if lost := [kind for kind in active if kind not in ("shamir", *wanted["seal_types"])]:
        raise VaultConfigError(
            f"Cannot configure the node: it has data and the seal {lost[0]} in {present.source}, but the new "
            "configuration lacks that seal, so the node could not unseal. Nothing was changed. Set "
            "vault_server_seal_type, vault_server_seal_options and vault_server_environment to the existing values. "
            "If the change is intended, set vault_server_protect_data to false for one run."
        )
