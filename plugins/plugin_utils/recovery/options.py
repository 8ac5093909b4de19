# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read the options of a recovery from the variables, and convert them to its settings."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from dataclasses import fields
from pathlib import Path
from typing import Any

from ansible.module_utils.common.arg_spec import ArgumentSpecValidator
from ansible.template import Templar

from ...filter.controller_path import controller_path
from ...module_utils.base.door.marks import as_lookup
from ...module_utils.base.durations import SECONDS
from ...module_utils.base.errors import RecoveryError
from ...module_utils.base.hiding.secret_values import clean_secrets
from ...module_utils.module import PODS_SPEC
from ...module_utils.net.addresses import normalize_address
from ...module_utils.vault.catalog.sources import find_namesake, read_request
from ...module_utils.vault.recovery.engine.procedure_options import (
    ProcedureOptions,
    QuorumOptions,
    ReplaceOptions,
    RestoreOptions,
)
from ...module_utils.vault.recovery.engine.settings import Host, Settings, normalize_lists
from ...module_utils.vault.stores import STORES_SPEC
from ...module_utils.vault.stores.options import is_url, locate_snapshot, parse_stores
from ...module_utils.vault_api.environment import read_option
from ...module_utils.vault_api.sites.active import get_active_hosts, get_all_hosts
from ...module_utils.vault_api.sites.record import GROUPS
from ..inputs.paths import controller_connection, controller_kubeconfig
from ..inputs.pods import pods
from ..inputs.variables import Reader, list_role_variables

_TYPES: dict[str, dict[str, Any]] = {
    **{name: {"type": name} for name in ("str", "bool", "int")},
    "float": {"type": SECONDS},
    "list[str]": {"type": "list", "elements": "str"},
    "list[dict[str, Any]]": {"type": "list", "elements": "dict"},
    "dict[str, Any]": {"type": "dict"},
    "dict[str, str]": {"type": "dict"},
    "bool | None": {"type": "bool"},
    "str | None": {"type": "str"},
}
_PREFIXES: dict[type[Any], str] = {RestoreOptions: "", QuorumOptions: "quorum_", ReplaceOptions: "replace_"}
"""The prefix that a procedure's own options have among the options of a recovery."""
_OPTIONS = {
    **{field.name: _TYPES[str(field.type)] for field in fields(Settings) if field.type in _TYPES},
    **{prefix + field.name: _TYPES[str(field.type)] for kind, prefix in _PREFIXES.items() for field in fields(kind)},
    "quorum": {"type": "bool"},
    "replaces_node": {"type": "bool"},
    "kubernetes": PODS_SPEC,
    "drill": {"type": "dict"},
    "failover": {"type": "dict"},
}
"""Converts the variables, which -e NAME=VALUE sets as strings. The role's argument spec has validated them."""
_PREFIX = "vault_recovery_"
_OTHER_VARIABLES = {
    "binary": "vault_binary",
    "previous_auth": "vault_protect_previous_auth",
    "replace_confirm": "vault_replace_confirm",
}


@as_lookup
def read_options(names: Sequence[str] = (), *, variables: Mapping[str, Any], templar: Templar) -> dict[str, Any]:
    """Return the options with these names, or else all, from the variables that the role vault_recovery declares."""
    reader = Reader("recover_vault", templar, variables)
    options = {}
    for name in names or _list_options():
        if name in _OTHER_VARIABLES:
            options[name] = reader.get(_OTHER_VARIABLES[name]) or None
        elif name == "store":
            # The step adds vault_store, but only if the run needs a store.
            options[name] = reader.get(_PREFIX + name)
        else:
            options[name] = reader.find(_PREFIX + name)
    if "kubernetes" in options:
        options["kubernetes"] = pods(options["kubernetes"] or {}, reader.get("vault_kubernetes") or "")
    if options.get("rpo") == "":
        options["rpo"] = None
    return options


def _list_options() -> list[str]:
    """The role's other variables can differ for each host."""
    of_run = {"drill", "failover", *(field.name for field in (*fields(Settings), *fields(RestoreOptions)))}
    declared = [name.removeprefix(_PREFIX) for name in list_role_variables("vault_recovery")]
    return [name for name in declared if name in of_run] + list(_OTHER_VARIABLES)


def is_outside_store(snapshot: str) -> bool:
    """Return whether vault_recovery_snapshot names a file, a directory or a URL, and not a snapshot in a store."""
    is_path = read_request(snapshot, has_store=True).is_path
    return is_path or bool(find_namesake(snapshot, controller_path))


def read_settings(options: Mapping[str, Any], variables: Mapping[str, Any]) -> Settings:
    """Return the settings from the role's variables and the inventory. Raises RecoveryError."""
    options = clean_secrets(normalize_lists(options))
    names_url = is_url(str(options.get("snapshot") or ""))
    options = {**options, **_read_stores(options)}
    for name, spec in _OPTIONS.items():
        if spec["type"] is SECONDS and options.get(name) is not None:
            try:
                SECONDS(options[name])
            except ValueError as error:
                variable = f"vault_{name}" if name.startswith("quorum_") else f"vault_recovery_{name}"
                raise RecoveryError(f"Cannot use {variable}: {error}. Nothing was changed.") from None
    result = ArgumentSpecValidator(_OPTIONS).validate(
        {name: value for name, value in options.items() if value not in (None, {})}
    )
    if result.error_messages:
        raise RecoveryError(f"Cannot start the recovery: {'; '.join(result.error_messages)}. Nothing was changed.")
    values = {name: value for name, value in result.validated_parameters.items() if value is not None}
    drill, failover, store = values.get("drill"), values.get("failover"), values.get("store")
    procedure = _take_procedure(values)
    values["store"], *values["other_stores"] = map(convert_store, [store or {}, *values.get("other_stores", ())])
    values["auth"] = clean_secrets(
        {name: _convert_login(name, value) for name, value in values.get("auth", {}).items()}
    )
    values["tls_server_name"] = values.get("tls_server_name") or read_option(os.environ, "tls_server_name") or ""
    snapshot = values.get("snapshot", "")
    try:
        if not (names_url or isinstance(procedure, QuorumOptions)):
            values["namesake"] = find_namesake(snapshot, controller_path)
        values["snapshot"] = read_request(snapshot, controller_path, has_store=bool(store)).text
        for name in ("directory", "ca_cert", "metrics_file"):
            values[name] = controller_path(values.get(name, ""))
        values["auth"] = controller_connection(values["auth"], environment=False)
        values["kubernetes"] = controller_kubeconfig(values.get("kubernetes", {}))
    except ValueError as error:
        raise RecoveryError(f"{error} Nothing was changed.") from None
    hosts = [_read_host(name, variables) for name in get_active_hosts(variables)]
    production = [_read_host(name, variables) for name in get_all_hosts(variables)]
    settings = Settings(**values, procedure=procedure, hosts=hosts, production=production)
    if failover:
        groups = variables["groups"]
        members = [
            _read_host(name, variables)._replace(site=site) for site in GROUPS for name in groups.get(GROUPS[site], ())
        ]
        return settings.for_failover(members, {**failover, "directory": controller_path(failover["directory"])})
    if not drill:
        return settings
    hosts = [_read_host(name, variables) for name in drill["hosts"]]
    return settings.for_drill(hosts, controller_path(drill["directory"]), str(drill["lock_id"]), float(drill["rto"]))


def _take_procedure(values: dict[str, Any]) -> ProcedureOptions:
    """Remove the options of all procedures, and return those of the selected one. Raises RecoveryError.

    A drill and a failover begin as a restore, because `for_drill` and `for_failover` need the finished settings.
    """
    selected = [name for name in ("drill", "failover", "quorum", "replaces_node") if values.pop(name, None)]
    if len(selected) > 1:
        raise RecoveryError(
            f"Cannot start the recovery: the options {' and '.join(selected)} select different procedures. Nothing "
            "was changed. Only the playbooks set vault_recovery_drill and vault_recovery_failover, so remove yours."
        )
    options: dict[type[Any], ProcedureOptions] = {}
    for kind, prefix in _PREFIXES.items():
        names = [field.name for field in fields(kind) if prefix + field.name in values]
        options[kind] = kind(**{name: values.pop(prefix + name) for name in names})
    if "quorum" in selected:
        return options[QuorumOptions]
    return options[ReplaceOptions if "replaces_node" in selected else RestoreOptions]


def _read_stores(options: Mapping[str, Any]) -> dict[str, Any]:
    """Return the options store and other_stores as dictionaries. A snapshot that is a URL replaces both."""
    stores = parse_stores(options.get("store"), "vault_recovery_store", controller_path)
    others = parse_stores(options.get("other_stores"), "vault_recovery_other_stores", controller_path)
    if not is_url(url := str(options.get("snapshot") or "")):
        return {"store": stores[0] if stores else {}, "other_stores": stores[1:] + others}
    store, snapshot = locate_snapshot(url, "vault_recovery_snapshot", stores + others)
    if store["type"] == "filesystem":
        return _read_stores({**options, "snapshot": ""}) | {"snapshot": parse_stores(url, "")[0]["path"]}
    return {"store": store, "other_stores": [], "snapshot": snapshot}


def convert_store(store: Mapping[str, Any]) -> dict[str, Any]:
    """Return a store with converted options. An invalid store stays unchanged, because `open_store` explains it."""
    result = ArgumentSpecValidator(STORES_SPEC).validate({"stores": [dict(store)]})
    converted = store if result.error_messages else result.validated_parameters["stores"][0]
    return {name: converted[name] for name in store}


def _convert_login(name: str, value: object) -> object:
    if value is None:
        return None
    return str(Path(str(value)).expanduser()) if name.endswith(("_path", "_public_key", "_private_key")) else str(value)


def _read_host(name: str, variables: Mapping[str, Any]) -> Host:
    host = variables["hostvars"][name]
    seal = host.get("vault_server_seal_options") if host.get("vault_server_seal_type") == "transit" else None
    names = ("vault_api_addr", "vault_product", "vault_quorum_node_id")
    url, product, node_id = (str(host.get(variable) or "") for variable in names)
    return Host(name, normalize_address(url).rstrip("/"), product, str((seal or {}).get("address") or ""), node_id)
