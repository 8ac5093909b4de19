# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run steps of a recovery on the controller. The procedures are in module_utils/recovery."""

from __future__ import annotations

import os
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import fields, replace
from functools import partial
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleError
from ansible.module_utils.basic import missing_required_lib
from ansible.module_utils.common.arg_spec import ArgumentSpecValidator
from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.action.vault_recovery_kit_info import read_kit_hosts
from ansible_collections.custodes.security_dr.plugins.filter.controller_connection import controller_connection
from ansible_collections.custodes.security_dr.plugins.filter.controller_kubeconfig import controller_kubeconfig
from ansible_collections.custodes.security_dr.plugins.filter.controller_path import controller_path
from ansible_collections.custodes.security_dr.plugins.module_utils.backup.recovery_kit import drop_backup_options
from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import SECONDS
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError, RecoveryError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.files import read_json
from ansible_collections.custodes.security_dr.plugins.module_utils.base.secret_values import clean_secrets
from ansible_collections.custodes.security_dr.plugins.module_utils.catalog.request import LATEST
from ansible_collections.custodes.security_dr.plugins.module_utils.catalog.sources import find_namesake, read_request
from ansible_collections.custodes.security_dr.plugins.module_utils.kit.location import MARKER, find_kit
from ansible_collections.custodes.security_dr.plugins.module_utils.kit.namespace import read_namespace
from ansible_collections.custodes.security_dr.plugins.module_utils.kit.servers import SavedServers, read_servers
from ansible_collections.custodes.security_dr.plugins.module_utils.module import PODS_SPEC
from ansible_collections.custodes.security_dr.plugins.module_utils.net.addresses import normalize_address
from ansible_collections.custodes.security_dr.plugins.module_utils.protection.pods.check import check_cronjob
from ansible_collections.custodes.security_dr.plugins.module_utils.recovery import procedures
from ansible_collections.custodes.security_dr.plugins.module_utils.recovery.engine import discovery, opening
from ansible_collections.custodes.security_dr.plugins.module_utils.recovery.engine.context import (
    Context,
    Terminal,
    hide_secrets,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.recovery.engine.loop import Answers
from ansible_collections.custodes.security_dr.plugins.module_utils.recovery.engine.settings import (
    Host,
    Settings,
    normalize_lists,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.recovery.rebuild import namespace_steps, survey
from ansible_collections.custodes.security_dr.plugins.module_utils.recovery.rebuild.progress import (
    KitRun,
    NamespaceRun,
    RebuildRun,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.recovery.replace import survey as replace_survey
from ansible_collections.custodes.security_dr.plugins.module_utils.stores.options import (
    STORES_SPEC,
    is_url,
    locate_snapshot,
    parse_stores,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.active_site import (
    get_active_hosts,
    get_all_hosts,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.client import HVAC_IMPORT_ERROR
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.environment import read_option
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.route import Route
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sites import GROUPS
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action, evaluate
from ansible_collections.custodes.security_dr.plugins.plugin_utils.current_kit import CurrentKit
from ansible_collections.custodes.security_dr.plugins.plugin_utils.locked_kit import find_edition, read_former_records
from ansible_collections.custodes.security_dr.plugins.plugin_utils.manifest_file import parse_manifest
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ssh_hosts import allow_ssh
from ansible_collections.custodes.security_dr.plugins.plugin_utils.values import to_plain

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
_OPTIONS = {
    **{field.name: _TYPES[str(field.type)] for field in fields(Settings) if field.type in _TYPES},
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
        self._apply_environment()
        settings = Settings(directory="")
        try:
            settings = read_settings(self._add_common_store(args["options"]), task_vars or {})
            settings = replace(settings, escrow_stores=self._read_optional_stores("vault_escrow_stores"))
            allow_ssh(task_vars, settings.list_node_hosts())
            begun = self._begin(settings, previous, args["answers"], task_vars or {})
            through = args["through"] or previous["through"]
            if isinstance(begun, Context):
                if kit := begun.journal.get(NamespaceRun).kit:
                    begun.decrypt = CurrentKit(self._templar, task_vars or {}, kit).decrypt
                    begun.parse = parse_manifest
                if settings.quorum and begun.run.kubernetes:
                    begun.check_cronjob = partial(_check_cronjob, begun.run.kubernetes, task_vars or {})
                for url, host in begun.run.hosts.items():
                    Route.detour.assign(url, host)
                return procedures.advance(begun, through, args["answers"])
            return {"changed": False, "ended": False, "again": True, "through": through, **begun}
        except CustodesError as error:
            return {"failed": True, "msg": hide_secrets(settings, str(error)), "error_type": type(error).__name__}
        except Exception as error:
            # Ansible prints the message of an unexpected exception without masking anything.
            error.args = tuple(hide_secrets(settings, item) if isinstance(item, str) else item for item in error.args)
            raise

    def _begin(
        self, settings: Settings, previous: Mapping[str, Any] | None, answers: Answers, variables: Mapping[str, Any]
    ) -> Context | dict[str, Any]:
        """Return the run, or the request whose answers it needs before it knows its nodes."""
        terminal, hostvars = Terminal(Display().display, Display().warning), variables.get("hostvars", {})
        if settings.replaces_node:
            return self._begin_replacement(settings, terminal, previous, answers, variables)
        rebuild = RebuildRun()
        if previous is None:
            _check_kit_is_loaded(settings, variables)
            saved = _read_saved_servers(variables)
            if saved.servers and survey.may_be_blank(settings):
                return {"is_surveying": True, "request": survey.request_survey(settings, saved.servers, hostvars)}
        elif previous.get("is_surveying"):
            if survey.finds_blank_host(answers):
                saved = _read_saved_servers(variables)
                rebuild = RebuildRun(saved.servers, saved.stored, saved.own_pki)
                settings = survey.accept_hosts(settings, rebuild, to_plain(answers), hostvars)
        elif previous.get("is_discovering"):
            settings = discovery.complete_hosts(settings, answers, hostvars)
        else:
            return opening.resume(settings, terminal, previous)

        if hosts := discovery.list_hosts_to_ask(settings):
            return {"is_discovering": True, "request": discovery.request_reports(hosts, hostvars)}
        settings, pods = _survey_namespace(settings, variables)
        context = opening.start(settings, terminal, self._task.check_mode, pods.missing_urls)
        if edition := find_edition(variables):
            records = read_former_records(variables, settings.stores) if settings.store and not settings.quorum else {}
            former = {label: record._asdict() for label, record in records.items()}
            context.journal.put(KitRun(edition._asdict(), former))
        context.journal.put(pods)
        context.journal.put(rebuild)
        return context

    def _begin_replacement(
        self,
        settings: Settings,
        terminal: Terminal,
        previous: Mapping[str, Any] | None,
        answers: Answers,
        variables: Mapping[str, Any],
    ) -> Context | dict[str, Any]:
        # With a common journal, a later recovery would take the new node for a server that it may overwrite.
        settings = replace(settings, directory=f"{settings.directory}/replace-node")
        if previous is not None and not previous.get("is_surveying"):
            return opening.resume(settings, terminal, previous)
        kit, rebuild = _read_kit(variables)
        hostvars = variables["hostvars"]
        if previous is None:
            return {"is_surveying": True, "request": replace_survey.request_survey(settings, kit, rebuild, hostvars)}
        settings, progress = replace_survey.accept_hosts(settings, kit, rebuild, to_plain(answers), hostvars)
        context = opening.start(settings, terminal, self._task.check_mode)
        context.journal.put(rebuild)
        context.journal.put(progress)
        return context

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
            Display().warning(f"This recovery ignores {name}, which is invalid ({type(error).__name__}).")
            return []

    def _apply_environment(self) -> None:
        """Apply the keyword `environment`, as a module would get it. Each task has its own process."""
        for variables in self._task.environment or ():
            os.environ.update({name: str(value) for name, value in self._templar.template(variables).items()})


def _check_kit_is_loaded(settings: Settings, variables: Mapping[str, Any]) -> None:
    lacks_variables = not (settings.snapshot or settings.quorum or "vault_kit_url" in variables)
    if lacks_variables and (kit := find_kit()):
        raise RecoveryError(
            f"Cannot start the recovery: Ansible reads the kit's variables only for an inventory file in {kit}. "
            "Nothing was changed. Copy your inventory there, and name that copy with -i."
        )


def _read_kit(variables: Mapping[str, Any]) -> tuple[replace_survey.Kit, RebuildRun]:
    path = find_kit(variables.get("ansible_inventory_sources", ()))
    if path is None:
        raise replace_survey.refuse("Run this playbook in the recovery kit, which protect_vault writes.")
    urls = {name: host["vault_api_addr"] for name, host in read_kit_hosts(path).items() if "vault_api_addr" in host}
    has_second_site = bool(read_kit_hosts(path, GROUPS["b"]))
    kit = replace_survey.Kit(read_json(path / MARKER)["cluster_id"], urls, has_second_site)
    saved = read_servers(path)
    return kit, RebuildRun(saved.servers, saved.stored, saved.own_pki)


def _read_saved_servers(variables: Mapping[str, Any]) -> SavedServers:
    kit = find_kit(variables.get("ansible_inventory_sources", ()))
    try:
        return read_servers(kit) if kit else SavedServers()
    except CustodesError as error:
        Display().warning(f"This recovery needs running servers, because it cannot build them. {error}")
        return SavedServers()


def _check_cronjob(pods: Mapping[str, str], variables: Mapping[str, Any]) -> tuple[bool | None, str]:
    kit, saved = find_kit(variables.get("ansible_inventory_sources", ())), None
    # The kit only knows whether the CronJob is in another namespace.
    with suppress(CustodesError):
        saved = read_namespace(kit) if kit else None
    return check_cronjob(pods, saved)


def _survey_namespace(settings: Settings, variables: Mapping[str, Any]) -> tuple[Settings, NamespaceRun]:
    kit, saved = find_kit(variables.get("ansible_inventory_sources", ())), None
    if kit and settings.kubernetes and not settings.quorum:
        try:
            saved = read_namespace(kit)
        except CustodesError as error:
            Display().warning(f"This recovery needs running pods, and does not start the backups. {error}")
    if not (kit and saved):
        return settings, NamespaceRun()
    settings, pods = namespace_steps.survey(settings, kit, saved)
    if pods.lost_context:
        current = settings.kubernetes["context"]
        Display().warning(f"The kubeconfig lacks the kit's context {pods.lost_context}, so this run uses {current}.")
    return settings, pods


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
    drill, failover, store = values.pop("drill", None), values.pop("failover", None), values.get("store")
    values["store"], *values["other_stores"] = map(_convert_store, [store or {}, *values.get("other_stores", ())])
    values["auth"] = clean_secrets(
        {name: _convert_login(name, value) for name, value in values.get("auth", {}).items()}
    )
    values["tls_server_name"] = values.get("tls_server_name") or read_option(os.environ, "tls_server_name") or ""
    snapshot = values.get("snapshot", "")
    try:
        if not (names_url or values.get("quorum")):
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
    settings = Settings(**values, hosts=hosts, production=production)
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
