# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a step of protect_vault on the controller. The decisions are in module_utils/protection/preparation.py."""

from __future__ import annotations

import base64
import os
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleError
from ansible.module_utils.basic import missing_required_lib
from ansible.template import Templar
from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.action.vault_recovery_kit_info import read_kit_hosts
from ansible_collections.custodes.security_dr.plugins.filter.controller_connection import controller_connection
from ansible_collections.custodes.security_dr.plugins.filter.controller_path import controller_path
from ansible_collections.custodes.security_dr.plugins.module_utils.backup.recovery_kit import VAULT_CA
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError, ProtectionError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.files import new_file
from ansible_collections.custodes.security_dr.plugins.module_utils.catalog.history import History
from ansible_collections.custodes.security_dr.plugins.module_utils.module import AUTH_SPEC, CONNECTION_SPEC
from ansible_collections.custodes.security_dr.plugins.module_utils.protection import agents, pod_proof, proof
from ansible_collections.custodes.security_dr.plugins.module_utils.protection.nodes import Host
from ansible_collections.custodes.security_dr.plugins.module_utils.protection.preparation import Preparation
from ansible_collections.custodes.security_dr.plugins.module_utils.protection.questions import ask_for_token
from ansible_collections.custodes.security_dr.plugins.module_utils.protection.second_site import SecondSite
from ansible_collections.custodes.security_dr.plugins.module_utils.protection.site import SETTINGS, Site
from ansible_collections.custodes.security_dr.plugins.module_utils.protection.work import HostPlan
from ansible_collections.custodes.security_dr.plugins.module_utils.stores.options import parse_stores
from ansible_collections.custodes.security_dr.plugins.module_utils.vault import auth
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.client import HVAC_IMPORT_ERROR
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.connection import Connection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.environment import read_option, read_options
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.pod_route import find_route
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.pod_selection import (
    LONG,
    SHORT,
    select_pods,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils import wheels
from ansible_collections.custodes.security_dr.plugins.plugin_utils.agent_results import Registered
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action, as_template
from ansible_collections.custodes.security_dr.plugins.plugin_utils.current_kit import CurrentKit
from ansible_collections.custodes.security_dr.plugins.plugin_utils.prompts import ask
from ansible_collections.custodes.security_dr.plugins.plugin_utils.sandbox_channel import Channel
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ssh_hosts import allow_ssh
from ansible_collections.custodes.security_dr.plugins.plugin_utils.values import (
    hide,
    list_login_secrets,
    read_set,
    to_plain,
)

SPEC: dict[str, dict[str, Any]] = {
    "step": {"type": "str", "required": True, "choices": ["prepare", "prove"]},
    "options": {"type": "dict", "required": True},
}
_PREFIX = "custodes.security_dr."


class ActionModule(Action):
    """See the module of the same name for documentation."""

    _variables: dict[str, Any]

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        allow_ssh(task_vars)
        args, self._variables = self.validate_argument_spec(argument_spec=SPEC)[1], task_vars or {}
        if not self._task.no_log:
            return {"failed": True, "msg": "Cannot run this step: its result has secrets. Set no_log: true."}
        if HVAC_IMPORT_ERROR is not None:
            return {"problem": missing_required_lib("hvac")}
        options = to_plain(args["options"])
        try:
            if args["step"] == "prepare":
                return self._prepare(options)
            verdict = self._prove({**options, "key_shares": []} if self._task.check_mode else options)
            shares = options["key_shares"] or options.get("escrow", {}).get("key_shares")
            text = _hide(verdict.text, options["store"], [shares, options["login"].get("secret_id")])
            return {
                **verdict._asdict(),
                "text": text,
                "changed": verdict.is_proven and bool(shares or options.get("pods")),
            }
        finally:
            self.cleanup(force=True)

    def _prove(self, request: Mapping[str, Any]) -> proof.Verdict:
        if request.get("pods"):
            return pod_proof.prove(request, self, os.environ)
        if not request.get("runs_on_host"):
            return proof.prove(request, self, os.environ)
        try:
            channel = Channel.open(self._low_level_execute_command, self._variables, request["host"])
            if request["key_shares"]:
                channel.run("equip", {})
            return proof.Verdict(**channel.run("prove_snapshot", request))
        except (CustodesError, AnsibleError) as error:
            return proof.Verdict(f"Not proven: {error}")

    def _prepare(self, options: Mapping[str, Any]) -> dict[str, Any]:
        """Return the plan, or ``problem``. A failed task would hide its message."""
        preparation, given, token = None, {}, None
        reader = SiteReader(self._templar, self._variables)
        try:
            given = reader.read_settings(options["nodes"])
            site = ask_for_token(reader.read_site(options, given, check_mode=self._task.check_mode))
            token = site.admin.get("token")
            reader.kit.require_lasting_place()
            with auth.session(Connection.from_options(site.admin), site.admin) as client:
                preparation = Preparation(site, client)
                work = preparation.run()
            add_packages(work.hosts, site)
            work.controller.kit_before.update(reader.kit.fingerprint)
            return {**asdict(work), "problem": ""}
        except (CustodesError, AnsibleError, ValueError) as error:
            done = preparation.done if preparation else []
            message = _hide(str(error), given, [token, preparation.interview.secrets if preparation else []])
            state = f"These steps are done: {'; '.join(done)}." if done else "Nothing was changed."
            return {"changed": bool(done), "problem": f"{message.replace(' Nothing was changed.', '')} {state}"}

    def read_history(self, directory: str) -> History | None:
        """See `proof.Node`."""
        facts = self._call(f"{_PREFIX}vault_protection_host_info", directories=[directory])["host"]
        history: History | None = facts["directories"].get(directory)
        return history

    def fetch(self, path: str, dest: Path, *, as_root: bool) -> None:
        """See `proof.Node`."""
        if as_root:
            with new_file(dest) as file:
                file.write(base64.b64decode(self._call("ansible.builtin.slurp", src=path)["content"]))
            return
        try:
            self._connection.fetch_file(path, str(dest))
        except AnsibleError as error:
            raise ProtectionError(f"Cannot copy {path} from the node: {error}") from error

    def put(self, source: Path, path: str) -> None:
        """See `proof.Node`."""
        owner = self._call("ansible.builtin.stat", path=str(Path(path).parent), follow=True)["stat"]
        content = base64.b64encode(source.read_bytes()).decode()
        self._call(f"{_PREFIX}safe_file", path=path, content=content, mode="0600", uid=owner["uid"], gid=owner["gid"])

    def _call(self, module: str, **options: Any) -> dict[str, Any]:
        try:
            result: dict[str, Any] = self._execute_module(module, options, task_vars=self._variables)
        except AnsibleError as error:
            result = {"failed": True, "msg": str(error)}
        if result.get("failed"):
            raise ProtectionError(f"The module {module} failed on {self._task.delegate_to}: {result.get('msg')}")
        return result


class SiteReader:
    """Reads the input of protect_vault from Ansible's variables. The methods raise CustodesError and AnsibleError.

    Attributes:
        kit: the kit of `read_site`.
    """

    kit: CurrentKit

    def __init__(self, templar: Templar, task_vars: Mapping[str, Any]) -> None:
        self._templar, self._variables = templar, task_vars

    def read_settings(self, nodes: list[str]) -> dict[str, Any]:
        """Return the variables of the cluster. They may belong to the group all, or only to the group vault."""
        names = (*SETTINGS, "vault_key_shares", "vault_protect_vault", LONG, SHORT)
        names += tuple(f"vault_recovery_{name}" for name in ("ca_cert", "tls_server_name", "resolve"))
        settings = {key: one for host in ("localhost", *nodes[:1]) for key, one in self._read(host, names).items()}
        if pods := select_pods(settings.get(LONG), settings.pop(SHORT, None)):
            settings[LONG] = pods
        if "vault_key_shares" in settings:
            settings.setdefault("vault_protect_key_shares", settings.pop("vault_key_shares"))
        # Its value may refer to secrets that the user passes only to the playbooks of the escrow.
        with suppress(AnsibleError):
            settings.update(self._read(next(iter(nodes), "localhost"), ("vault_escrow_stores",)))
        for name in ("vault_store", "vault_escrow_stores"):
            settings[name] = parse_stores(settings.get(name), name)
        for store in (
            one for one in (*settings["vault_store"], *settings["vault_escrow_stores"]) if one.get("ca_cert")
        ):
            store["ca_cert"] = controller_path(store["ca_cert"])
        return settings

    def _read(self, host: str, names: tuple[str, ...]) -> dict[str, Any]:
        return read_set(self._variables["hostvars"][host], names)

    def _read_role_variables(self, host: str) -> dict[str, Any]:
        """Return the variables as a role on this host would see them. hostvars lacks the `vars` of import_playbook."""
        of_play = {name: self._variables[name] for name in agents.VARIABLES if self._is_set_by_play(name)}
        # As templates, only those variables of the host are evaluated that a value refers to.
        of_host = {
            name: as_template(f"{{{{ hostvars[__role_host]['{name}'] }}}}")
            for name in self._variables["hostvars"][host]
            if name.isidentifier()
        }
        variables = {**self._variables, **of_host, **of_play, "__role_host": host}
        on_host = self._templar.copy_with_new_env(available_variables=variables)
        values = {name: on_host.template(value) for name, value in of_play.items()}
        return {**self._read(host, agents.VARIABLES), **read_set(values, values)}

    def _is_set_by_play(self, name: str) -> bool:
        if not name.startswith("vault_") or self._variables.get(name) is None:
            return False
        inventory = self._variables["hostvars"][self._variables["inventory_hostname"]]
        if name not in inventory:
            return True
        # The value may refer to a variable that only other hosts have.
        with suppress(AnsibleError):
            return bool(to_plain(self._templar.template(self._variables[name])) != to_plain(inventory[name]))
        return False

    def read_host(self, name: str, inspection: str) -> Host:
        """Return a host. `inspection` is the variable with the result of vault_protection_host_info."""
        result = to_plain(self._variables["hostvars"][name].get(inspection, {"msg": "it is not in the play."}))
        if "host" not in result:
            login = Registered.LOGIN.read(self._variables, name)
            failure = login if login.get("unreachable") else result
            raise ProtectionError(f"Cannot inspect {name}: {failure.get('msg')}")
        return Host(name, self._read_role_variables(name), result["host"])

    def read_site(self, options: Mapping[str, Any], settings: Mapping[str, Any], *, check_mode: bool) -> Site:
        """Return the input for the options of the step prepare."""
        hosts, sites = {}, options.get("sites")
        outdated = sites["record"]["outdated"] if sites else ()
        for name in {name for group in ("nodes", "agents", "testers") for name in options[group]}:
            if name in outdated:
                hosts[name] = Host(name, self._read(name, ("vault_api_addr",)), {"server": {}})
            else:
                hosts[name] = self.read_host(name, options["facts"])
        nodes, agent_hosts, testers = (
            [hosts[name] for name in options[key] if name not in outdated] for key in ("nodes", "agents", "testers")
        )
        kit = self.kit = CurrentKit(self._templar, self._variables, settings.get("vault_kit_directory", ""))
        settings = {**settings, "vault_kit_directory": str(kit.path)}
        if kit.is_inside:
            settings = _prefer_environment(settings, kit.path)
            settings["vault_kit_password"] = kit.find_password() or settings.get("vault_kit_password")
        second, kit_hosts = None, read_kit_hosts(kit.path)
        if sites and options["nodes"]:
            second = SecondSite(sites, {name: hosts[name] for name in options["nodes"]}, kit_hosts)
            second.check()
            nodes = second.running
        admin, extra = _read_admin(settings, nodes), options.get("extra", {})
        if second:
            admin["url"] = second.choose_url(admin["url"])
        ways = (ask, Display().display, kit.read, kit.write)
        site = Site(settings, admin, *ways, nodes, agent_hosts, testers, extra, check_mode, second)
        return replace(site, kit_hosts=list(kit_hosts), is_in_kit=kit.is_inside)


def add_packages(plans: Mapping[str, HostPlan], site: Site) -> None:
    """Add to each plan the Python packages that its host lacks."""
    source = wheels.Source(uses_controller=True, check_mode=site.check_mode, warn=Display().warning)
    for host in {host.name: host for host in (*site.agents, *site.testers)}.values():
        plan = plans.get(host.name)
        if plan and (stores := plan.list_stores()):
            rpo = (plan.snapshot or {}).get("vault_rpo")
            plan.packages = source.plan(host.variables, host.facts["python"], stores, rpo)


def _prefer_environment(settings: Mapping[str, Any], kit: Path) -> dict[str, Any]:
    """Return the settings of a run inside a kit, whose own CA and server name count only if nothing else is set."""
    current, own_ca = dict(settings), kit / VAULT_CA
    given = settings.get("vault_recovery_ca_cert")
    if given and Path(controller_path(given)).resolve() == own_ca.resolve():
        current["vault_recovery_ca_cert"] = read_option(os.environ, "ca_cert") or given
    if name := read_option(os.environ, "tls_server_name"):
        current["vault_recovery_tls_server_name"] = name
    return current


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


def _hide(message: str, options: Mapping[str, Any], secrets: list[Any]) -> str:
    return hide(message, options, [secrets, list_login_secrets(options.get("vault_protect_vault", {}))])
