# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run steps of a recovery on the controller. The procedures are in module_utils/vault/recovery."""

from __future__ import annotations

import os
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import fields, replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ansible.errors import AnsibleError
from ansible.module_utils.basic import missing_required_lib
from ansible.module_utils.common.arg_spec import ArgumentSpecValidator
from ansible_collections.custodes.security_dr.plugins.filter.controller_path import controller_path
from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError, RecoveryError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.hiding.redaction import list_named_secrets
from ansible_collections.custodes.security_dr.plugins.module_utils.base.hiding.secret_values import clean_secrets
from ansible_collections.custodes.security_dr.plugins.module_utils.module import PODS_SPEC, register_secrets
from ansible_collections.custodes.security_dr.plugins.module_utils.net.addresses import normalize_address
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Note
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.recovery_kit import drop_backup_options
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import LATEST
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.sources import (
    find_namesake,
    read_request,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.location import find_kit
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.namespace import read_namespace
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery import procedures
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine import opening
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.context import (
    Context,
    Terminal,
    hide_secrets,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.inventory import Inventory
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.procedure_options import (
    ProcedureOptions,
    QuorumOptions,
    ReplaceOptions,
    RestoreOptions,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.settings import (
    Host,
    Settings,
    normalize_lists,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores import STORES_SPEC
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.options import (
    is_url,
    locate_snapshot,
    parse_stores,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import HVAC_IMPORT_ERROR
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.environment import read_option
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.sites.active import (
    get_active_hosts,
    get_all_hosts,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.sites.record import GROUPS
from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action, evaluate
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.paths import (
    controller_connection,
    controller_kubeconfig,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.ssh_hosts import allow_ssh
from ansible_collections.custodes.security_dr.plugins.plugin_utils.kit.files import read_kit_hosts
from ansible_collections.custodes.security_dr.plugins.plugin_utils.kit.locked_kit import (
    find_edition,
    read_former_records,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.protection.manifest_file import parse_manifest
from ansible_collections.custodes.security_dr.plugins.plugin_utils.recovery.terminal import open_terminal
from ansible_collections.custodes.security_dr.plugins.plugin_utils.recovery.typed_answers import (
    add_answers,
    read_answers,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.terminal.progress import showing_progress
from ansible_collections.custodes.security_dr.plugins.plugin_utils.values import to_plain

if TYPE_CHECKING:
    from ...plugin_utils.kit.current_kit import CurrentKit

SPEC: dict[str, dict[str, Any]] = {
    "options": {"type": "dict", "required": True},
    "through": {"type": "int"},
    "previous": {"type": "dict"},
    "answers": {"type": "list", "elements": "dict", "default": []},
}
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
"""The prefix that a procedure's own options have among the options of this action."""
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


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        args = self.validate_argument_spec(argument_spec=SPEC)[1]
        previous = args["previous"]
        if HVAC_IMPORT_ERROR is not None:
            return {"failed": True, "msg": missing_required_lib("hvac")}
        if previous and previous.get("ended"):
            return {**previous, "changed": False, "skipped": True}
        through = args["through"] or (previous or {}).get("through", 0)
        self._apply_environment()
        settings = Settings(directory="")
        try:
            settings = read_settings(self._add_common_store(args["options"]), task_vars or {})
            settings = replace(settings, escrow_stores=self._read_optional_stores("vault_escrow_stores"))
            _register_secrets(settings)
            allow_ssh(task_vars, settings.list_node_hosts())
            with showing_progress(self._task.name) as progress:
                terminal = open_terminal(progress, self.open_consent(task_vars or {}))
                context = self._open(settings, terminal, previous, task_vars or {})
                try:
                    result = procedures.advance(context, through, to_plain(args["answers"]))
                finally:
                    # The messages below must also hide the secrets that the operator has typed.
                    settings = context.settings
            return add_answers(result, settings.typed)
        except CustodesError as error:
            return {"failed": True, "msg": hide_secrets(settings, str(error)), "error_type": type(error).__name__}
        except Exception as error:
            # Ansible prints the message of an unexpected exception without masking anything.
            error.args = tuple(hide_secrets(settings, item) if isinstance(item, str) else item for item in error.args)
            raise

    def _open(
        self, settings: Settings, terminal: Terminal, previous: Mapping[str, Any] | None, variables: Mapping[str, Any]
    ) -> Context:
        inventories = to_plain(variables.get("ansible_inventory_sources", []))
        if not variables["groups"]["all"]:
            # Without -i, Ansible names its default file, even if that does not exist.
            inventories = [source for source in inventories if Path(source).exists()]
        is_in_kit = "vault_kit_url" in variables["hostvars"]["localhost"]
        settings = replace(settings, inventories=inventories, is_in_kit=is_in_kit, typed=read_answers(previous))
        if isinstance(settings.procedure, ReplaceOptions):
            # With a common journal, a later recovery would take the new node for a server that it may overwrite.
            settings = replace(settings, directory=f"{settings.directory}/replace-node")
        if previous is None:
            context = opening.prepare(settings, terminal, self._task.check_mode)
        else:
            context = opening.resume(settings, terminal, to_plain(previous))
        kit = find_kit(inventories)
        context.inventory = Inventory(
            hostvars=variables["hostvars"],
            kit=kit,
            read_kit_hosts=read_kit_hosts,
            find_edition=partial(find_edition, variables),
            read_former_records=partial(read_former_records, variables),
            ask_takeover_keys=lambda: self._open_kit(variables).ask_takeover_keys(lambda text: context.say([text])),
        )
        context.decrypt = lambda content: self._open_kit(variables, str(kit)).decrypt(content)
        context.parse = parse_manifest
        if settings.is_quorum and settings.kubernetes:
            context.check_cronjob = partial(_check_cronjob, context)
        return context

    def _open_kit(self, variables: Mapping[str, Any], directory: str = "") -> CurrentKit:
        # Ansible compiles each import in every run, and few recoveries need the code of protect_vault.
        from ...plugin_utils.kit.current_kit import CurrentKit  # noqa: PLC0415

        return CurrentKit(self._templar, variables, directory)

    def _add_common_store(self, options: Mapping[str, Any]) -> Mapping[str, Any]:
        """Return the options with vault_store, which is read only if the recovery needs a store and has none."""
        snapshot = str(options.get("snapshot") or "")
        if options.get("store") or options.get("quorum") or is_outside_store(snapshot):
            return options
        read = self._read_optional_stores if options.get("failover") else self._read_stores
        if stores := [drop_backup_options(store) for store in read("vault_store")]:
            return {**options, "store": stores, "has_default_store": True, "snapshot": snapshot or LATEST}
        return options

    def _read_stores(self, name: str) -> list[dict[str, Any]]:
        value = evaluate(self._templar, f"{name} if {name} is defined else []")
        return parse_stores(value, name, controller_path)

    def _read_optional_stores(self, name: str) -> list[dict[str, Any]]:
        """Return stores that most runs do not need, so a mistake in their variable must not stop a run."""
        try:
            return [_convert_store(store) for store in self._read_stores(name)]
        except (AnsibleError, CustodesError, ValueError) as error:
            run_state.report(Note(f"This recovery ignores {name}, which is invalid ({type(error).__name__})."))
            return []

    def _apply_environment(self) -> None:
        """Apply the keyword `environment`, as a module would get it. Each task has its own process."""
        for variables in self._task.environment or ():
            os.environ.update({name: str(value) for name, value in self._templar.template(variables).items()})


def _register_secrets(settings: Settings) -> None:
    """The variables with these secrets also have ordinary values, so the role's argument spec cannot mark them."""
    register_secrets([*settings.shares, *settings.target_key_shares])
    for login in (settings.auth, *settings.previous_auth):
        register_secrets(list_named_secrets(login))


def _check_cronjob(context: Context) -> tuple[bool | None, str]:
    from ...module_utils.vault.protection.pods.check import check_cronjob  # noqa: PLC0415 - see _open_kit

    kit, saved = context.inventory.kit, None
    # The kit only knows whether the CronJob is in another namespace.
    with suppress(CustodesError):
        saved = read_namespace(kit) if kit else None
    return check_cronjob(context.run.kubernetes or {}, saved)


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
    values["store"], *values["other_stores"] = map(_convert_store, [store or {}, *values.get("other_stores", ())])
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


def _convert_store(store: Mapping[str, Any]) -> dict[str, Any]:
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
