# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the input of protect_vault from Ansible's variables."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any, cast

from ansible.errors import AnsibleError
from ansible.template import Templar
from ansible.utils.display import Display

from ...filter.controller_path import controller_path
from ...module_utils.base.errors import ProtectionError
from ...module_utils.module import AUTH_SPEC, CONNECTION_SPEC
from ...module_utils.report.risks import Consent
from ...module_utils.settings.declaration import Basis
from ...module_utils.settings.parsers import to_bool
from ...module_utils.vault.kit.content import VAULT_CA
from ...module_utils.vault.protection.discovery import CLIENT_VARIABLES, get_clients_address
from ...module_utils.vault.protection.nodes import Host
from ...module_utils.vault.protection.run import Run
from ...module_utils.vault.protection.second_site import SecondSite
from ...module_utils.vault.protection.settings import (
    HostSettings,
    PackageSettings,
    PodSettings,
    RestoreTestSettings,
    RunSettings,
    read_given_stores,
)
from ...module_utils.vault.protection.work import HostPlan
from ...module_utils.vault.stores.spec import StoreSpec
from ...module_utils.vault_api.environment import read_option, read_options
from ...module_utils.vault_api.login.own_token import read_cluster_id, require_own_token
from ...module_utils.vault_api.pods.route import find_route
from ...module_utils.vault_api.pods.selection import LONG, SHORT, select_pods
from ...module_utils.vault_api.sites.active import Sites
from .. import run_state
from ..ansible_core import as_template
from ..inputs.paths import controller_connection
from ..inputs.variables import read_set, render
from ..kit.current_kit import CurrentKit
from ..kit.files import read_kit_hosts
from ..kit.locked_kit import read_agent_settings
from ..terminal.prompts import ask
from ..values import to_plain
from . import wheels
from .agent_results import Registered
from .manifest_file import read_manifest

_ESCROW_STORES, _REPLACE_KEYS = "vault_escrow_stores", "vault_protect_replace_keys"
_OF_CLUSTER = [
    *(name for name in RunSettings.list_variables() if name != _ESCROW_STORES),
    *(f"vault_snapshot_{name}" for name in ("destinations", "recovery_role", "heartbeat")),
    *(f"vault_recovery_{name}" for name in ("ca_cert", "tls_server_name", "resolve")),
    *("vault_protect_vault", LONG, SHORT),
]
_OF_HOST = [*HostSettings.list_variables(), *RestoreTestSettings.list_variables(), "vault_api_addr", "ansible_host"]


@dataclass(frozen=True)
class Hosts:
    """The hosts of protect_vault, by their names in the inventory.

    Attributes:
        sites: the result of `active_site.find`, if there are two sites.
    """

    nodes: Sequence[str]
    agents: Sequence[str]
    testers: Sequence[str]
    sites: Mapping[str, Any] | None = None


class RunReader:
    """Reads the input of protect_vault from Ansible's variables. The methods raise CustodesError and AnsibleError.

    Attributes:
        kit: the kit of `read_run`.
    """

    kit: CurrentKit

    def __init__(self, templar: Templar, task_vars: Mapping[str, Any]) -> None:
        self._templar, self._variables = templar, task_vars

    def read_variables(self, nodes: Sequence[str]) -> dict[str, Any]:
        """Return the variables of the cluster. They may belong to the group all, or only to the group vault."""
        variables = self._read("localhost", _OF_CLUSTER)
        if nodes:
            variables.update(self._read(nodes[0], _OF_CLUSTER))
        if pods := select_pods(variables.get(LONG), variables.pop(SHORT, None)):
            variables[LONG] = pods
        # Its value may refer to secrets that the user passes only to the playbooks of the escrow.
        with suppress(AnsibleError):
            variables.update(self._read(next(iter(nodes), "localhost"), [_ESCROW_STORES]))
        for name in ("vault_store", _ESCROW_STORES):
            if stores := read_given_stores(variables, name):
                variables[name] = list(map(_locate_ca, stores))
            else:
                variables.pop(name, None)
        return variables

    def _read(self, host: str, names: Sequence[str]) -> dict[str, Any]:
        return read_set(self._variables["hostvars"][host], names)

    def _read_role_variables(self, host: str, names: Sequence[str]) -> dict[str, Any]:
        """Return the variables as a role on this host would see them. hostvars lacks the `vars` of import_playbook."""
        of_play = {name: self._variables[name] for name in names if self._is_set_by_play(name)}
        # As templates, only those variables of the host are evaluated that a value refers to.
        of_host = {
            name: as_template(f"{{{{ hostvars[__role_host]['{name}'] }}}}")
            for name in self._variables["hostvars"][host]
            if name.isidentifier()
        }
        variables = {**self._variables, **of_host, **of_play, "__role_host": host}
        on_host = self._templar.copy_with_new_env(available_variables=variables)
        values = {name: render(on_host, value) for name, value in of_play.items()}
        return self._read(host, names) | read_set(values, values)

    def _is_set_by_play(self, name: str) -> bool:
        if not name.startswith("vault_") or self._variables.get(name) is None:
            return False
        inventory = self._variables["hostvars"][self._variables["inventory_hostname"]]
        if name not in inventory:
            return True
        # The value may refer to a variable that only other hosts have.
        with suppress(AnsibleError):
            return bool(render(self._templar, self._variables[name]) != to_plain(inventory[name]))
        return False

    def read_host(self, name: str) -> Host:
        """Return a host with the result of its inspection."""
        result = to_plain(Registered.INSPECTION.read(self._variables, name)) or ({"msg": "it is not in the play."})
        if "host" not in result:
            login = Registered.LOGIN.read(self._variables, name)
            failure = login if login.get("unreachable") else result
            raise ProtectionError(f"Cannot inspect {name}: {failure.get('msg')}")
        return Host(name, self._read_role_variables(name, _OF_HOST), result["host"])

    def _is_unreachable(self, name: str) -> bool:
        return bool(Registered.LOGIN.read(self._variables, name).get("unreachable"))

    def read_run(self, names: Hosts, variables: Mapping[str, Any], consent: Consent) -> Run:
        """Return the input for these hosts, and for the result of `read_variables`."""
        hosts, sites = {}, names.sites
        all_names = {*names.nodes, *names.agents, *names.testers}
        may_leave_out = to_bool(variables.get(_REPLACE_KEYS, False)) and not sites
        unreachable = sorted(filter(self._is_unreachable, all_names)) if may_leave_out else []
        outdated = sites["record"]["outdated"] if sites else unreachable
        for name in all_names:
            if name in outdated:
                hosts[name] = Host(name, self._read(name, ["vault_api_addr"]), {"server": {}})
            else:
                hosts[name] = self.read_host(name)

        def list_inspected(group: Sequence[str]) -> list[Host]:
            return [hosts[name] for name in group if name not in outdated]

        kit = self.kit = CurrentKit(self._templar, self._variables, variables.get("vault_kit_directory", ""))
        variables = dict(variables, vault_kit_directory=str(kit.path))
        if kit.is_inside:
            variables = _prefer_environment(variables, kit.path)
            variables["vault_kit_password"] = kit.find_password() or variables.get("vault_kit_password")
        nodes, second, kit_hosts = list_inspected(names.nodes), None, read_kit_hosts(kit.path)
        if sites and names.nodes:
            second = SecondSite(cast(Sites, sites), {name: hosts[name] for name in names.nodes}, kit_hosts)
            second.check()
            nodes = second.running
        admin = _read_admin(variables, nodes)
        is_chosen = bool(variables.get("vault_protect_vault", {}).get("url"))
        if kit.is_inside and not is_chosen and nodes and _has_dead_shell_address(admin):
            admin["url"] = nodes[0].configured_address or admin["url"]
        if second:
            admin["url"] = second.choose_url(admin["url"])
        if not is_chosen and admin["url"] != read_option(os.environ, "url"):
            of_clients = get_clients_address(read_set(self._variables["hostvars"]["localhost"], CLIENT_VARIABLES))
            require_own_token(admin, [of_clients, *(host.configured_address for host in hosts.values())], os.environ)
        if admin.get("kubernetes"):
            variables = self._read_role_variables("localhost", PodSettings.list_variables()) | variables
        return Run(
            variables,
            admin,
            ask,
            Display().display,
            kit.read,
            kit.write,
            nodes=nodes,
            agents=list_inspected(names.agents),
            testers=list_inspected(names.testers),
            check_mode=consent.is_plan,
            second=second,
            kit=read_agent_settings(kit.path),
            kit_hosts=list(kit_hosts),
            unreachable={name: {**kit_hosts.get(name, {}), **hosts[name].variables} for name in unreachable},
            is_in_kit=kit.is_inside,
            read_manifest=read_manifest,
            locate=controller_path,
            consent=consent,
        )


def add_packages(plans: Mapping[str, HostPlan], run: Run) -> None:
    """Add to each plan the Python packages that its host lacks."""
    source = wheels.Source(uses_controller=True, check_mode=run.check_mode, report=run_state.report)
    for host in {host.name: host for host in (*run.agents, *run.testers)}.values():
        if plan := plans.get(host.name):
            plan.packages = source.plan(plan, host.facts["python"], PackageSettings.read(Basis(host.variables)))


def _locate_ca(store: StoreSpec) -> StoreSpec:
    return store | {"ca_cert": controller_path(store["ca_cert"])} if store.get("ca_cert") else store


def _prefer_environment(settings: Mapping[str, Any], kit: Path) -> dict[str, Any]:
    """Return the settings of a run inside a kit, whose own CA and server name count only if nothing else is set."""
    current, own_ca = dict(settings), kit / VAULT_CA
    given = settings.get("vault_recovery_ca_cert")
    if given and Path(controller_path(given)).resolve() == own_ca.resolve():
        current["vault_recovery_ca_cert"] = read_option(os.environ, "ca_cert") or given
    if name := read_option(os.environ, "tls_server_name"):
        current["vault_recovery_tls_server_name"] = name
    return current


def _has_dead_shell_address(admin: Mapping[str, Any]) -> bool:
    """Return whether the address is a VAULT_ADDR that serves nothing. After a recovery, it often names a lost node."""
    return not admin.get("kubernetes") and bool(read_option(os.environ, "url")) and read_cluster_id(admin) is None


def _read_admin(settings: Mapping[str, Any], nodes: list[Host]) -> dict[str, Any]:
    """Return the options of the controller's connection and login. Raises CustodesError."""
    admin = read_options(os.environ)
    for name in ("ca_cert", "tls_server_name", "resolve", "kubernetes"):
        admin[name] = settings.get(f"vault_recovery_{name}") or admin.get(name)
    options: dict[str, Any] = {
        name: value for name, value in {**admin, **settings.get("vault_protect_vault", {})}.items() if value
    }
    if unknown := sorted(options.keys() - {*CONNECTION_SPEC, *AUTH_SPEC}):
        raise ProtectionError(
            f"vault_protect_vault has {len(unknown)} unknown options. Use those of the Vault modules."
        )
    options = controller_connection(options, environment=False)
    if options.get("kubernetes"):
        return {**options, **find_route({**options, "kubernetes": select_pods(options["kubernetes"])})}
    if not nodes:
        raise ProtectionError(
            "The inventory group vault has no hosts. Select the inventory with -i, or set vault_kubernetes."
        )
    return {**options, "url": options.get("url") or nodes[0].configured_address}
