# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the settings of a recovery from the variables of its role, and select the procedure."""

from __future__ import annotations

import os
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from ansible.release import __version__

from ...filter.controller_path import controller_path
from ...module_utils.base.errors import ConfigError, RecoveryError
from ...module_utils.net.addresses import normalize_address
from ...module_utils.settings.declaration import Basis, Variables
from ...module_utils.settings.parsers import to_bool, to_text
from ...module_utils.vault.recovery.engine.procedure_options import QuorumOptions, ReplaceOptions, RestoreOptions
from ...module_utils.vault.recovery.engine.settings import Host, Settings
from ...module_utils.vault_api.environment import read_option
from ...module_utils.vault_api.pods.selection import LONG, SHORT
from ...module_utils.vault_api.sites.active import get_active_hosts, get_all_hosts
from ...module_utils.vault_api.sites.record import GROUPS
from ..door.task import Task
from ..inputs.paths import controller_connection
from ..inputs.pods import pods
from ..inputs.variables import Reader
from . import stores

_SELECTORS = {
    "drill": "vault_recovery_drill",
    "failover": "vault_recovery_failover",
    "quorum": "__vault_quorum_is_selected",
    "replaces_node": "__vault_recovery_replaces_node",
}
"""The variables with which a playbook selects another procedure than the restore."""
_OF_QUORUM = (
    *("ca_cert", "tls_server_name", "resolve", "namespace", "auth", "previous_auth", "key_shares"),
    *("generate_root_enabled", "canaries", "dynamic_canaries", "rpo", "rto", "wait_timeout", "redundancy_timeout"),
    *("metrics_file", "force_unlock", "log_command"),
)
"""The settings that the role vault_quorum takes from the variables of the role vault_recovery."""
_OPTIONAL = (
    *("vault_key_shares", "vault_ask_token", "vault_store", "vault_escrow_stores"),
    *("vault_failover_command", "vault_certificate_command"),
)
"""Other playbooks read these too, so they may refer to a file of secrets that the operator has not passed."""


def read_settings(task: Task) -> Settings:
    """Return the settings from the role's variables and the inventory. Raises RecoveryError and AnsibleError."""
    reader = Reader("recover_vault", task.templar, task.variables, _OPTIONAL)
    selected = {name: value for name, variable in _SELECTORS.items() if (value := reader.get(variable))}
    if len(selected) > 1:
        raise RecoveryError(
            f"Cannot start the recovery: the options {' and '.join(selected)} select different procedures. Nothing "
            "was changed. Only the playbooks set vault_recovery_drill and vault_recovery_failover, so remove yours."
        )
    try:
        if "quorum" in selected:
            settings = _read_quorum(reader)
        else:
            kind = ReplaceOptions if "replaces_node" in selected else RestoreOptions
            procedure: Any = kind.read(Basis(reader.collect(kind)))
            settings = replace(parse_settings(reader.collect(Settings)), procedure=procedure)
            settings = stores.choose_stores(settings, reader, is_optional="failover" in selected)
        settings = _add_nodes(settings, reader, task.variables)
    except (ConfigError, ValueError) as error:
        raise RecoveryError(f"{error} Nothing was changed.") from None
    if failover := selected.get("failover"):
        settings = _for_failover(settings, failover, task.variables)
    if drill := selected.get("drill"):
        hosts = [_read_host(name, task.variables) for name in drill["hosts"]]
        directory = controller_path(drill["directory"])
        settings = settings.for_drill(hosts, directory, str(drill["lock_id"]), float(drill["rto"]))
    return replace(
        stores.add_common_key(settings, reader),
        escrow_stores=stores.read_optional_stores(reader, "vault_escrow_stores"),
        versions={"ansible": __version__},
    )


def parse_settings(variables: Variables) -> Settings:
    """Return the declared settings with absolute paths, but without stores. Raises ConfigError and ValueError."""
    settings = Settings.read(Basis(variables))
    return replace(
        settings,
        directory=controller_path(settings.directory),
        ca_cert=controller_path(settings.ca_cert),
        client_ca_cert=controller_path(settings.client_ca_cert),
        metrics_file=controller_path(settings.metrics_file),
        auth=controller_connection(settings.auth, environment=False),
        tls_server_name=settings.tls_server_name or read_option(os.environ, "tls_server_name") or "",
    )


def _read_quorum(reader: Reader) -> Settings:
    settings = parse_settings(reader.collect(Settings, _OF_QUORUM))
    return replace(
        stores.add_stores(settings, reader.get(stores.STORE)),
        procedure=QuorumOptions.read(Basis(reader.collect(QuorumOptions))),
        directory=controller_path(to_text(reader.get("vault_quorum_directory"))),
        ca_cert=settings.ca_cert or controller_path(read_option(os.environ, "ca_cert") or ""),
        ask_token=to_bool(reader.get("vault_ask_token")),
    )


def _add_nodes(settings: Settings, reader: Reader, variables: Variables) -> Settings:
    selection = pods(reader.get(LONG), reader.get(SHORT))
    return replace(
        settings,
        kubernetes={"context": None, **selection} if selection else {},
        hosts=[_read_host(name, variables) for name in get_active_hosts(variables)],
        production=[_read_host(name, variables) for name in get_all_hosts(variables)],
    )


def _for_failover(settings: Settings, options: Mapping[str, Any], variables: Variables) -> Settings:
    groups = variables["groups"]
    members = [
        _read_host(name, variables)._replace(site=site) for site in GROUPS for name in groups.get(GROUPS[site], ())
    ]
    return settings.for_failover(members, {**options, "directory": controller_path(options["directory"])})


def _read_host(name: str, variables: Variables) -> Host:
    host = variables["hostvars"][name]
    seal = host.get("vault_server_seal_options") if host.get("vault_server_seal_type") == "transit" else None
    names = ("vault_api_addr", "vault_product", "vault_quorum_node_id")
    url, product, node_id = (str(host.get(variable) or "") for variable in names)
    return Host(name, normalize_address(url).rstrip("/"), product, str((seal or {}).get("address") or ""), node_id)
