# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a step of the agent's installation. The decisions are in module_utils/protection/agent_settings.py."""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import asdict
from functools import cached_property, partial
from typing import Any

from ansible.errors import AnsibleError, AnsibleFilterError
from ansible.module_utils.basic import missing_required_lib
from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.filter.site_state import site_state
from ansible_collections.custodes.security_dr.plugins.filter.unit_documentation import unit_documentation
from ansible_collections.custodes.security_dr.plugins.module_utils.agent.first_runs import make_escrow
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError, ProtectionError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.text import escape_line
from ansible_collections.custodes.security_dr.plugins.module_utils.catalog.kit_record import OUTDATED
from ansible_collections.custodes.security_dr.plugins.module_utils.node.agent_jobs import SECRET_ID, FirstRuns, Job
from ansible_collections.custodes.security_dr.plugins.module_utils.protection import (
    agent_settings,
    agents,
    restore_test_settings,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.protection.agent_login import AgentLogin
from ansible_collections.custodes.security_dr.plugins.module_utils.protection.agent_settings import Agent
from ansible_collections.custodes.security_dr.plugins.module_utils.protection.host import Facts
from ansible_collections.custodes.security_dr.plugins.module_utils.protection.nodes import Host
from ansible_collections.custodes.security_dr.plugins.module_utils.protection.work import HostPlan, Packages
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.client import HVAC_IMPORT_ERROR
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.pod_server import read_pod_server
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sites import GROUPS
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.statefulset import open_statefulset
from ansible_collections.custodes.security_dr.plugins.plugin_utils import admin_login, wheels
from ansible_collections.custodes.security_dr.plugins.plugin_utils.agent_results import Registered
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action
from ansible_collections.custodes.security_dr.plugins.plugin_utils.pod_program import install_program
from ansible_collections.custodes.security_dr.plugins.plugin_utils.sandbox_channel import feed
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ssh_hosts import allow_ssh
from ansible_collections.custodes.security_dr.plugins.plugin_utils.values import (
    hide,
    list_login_secrets,
    read_set,
    to_plain,
)

Result = dict[str, Any]

SPEC: dict[str, dict[str, Any]] = {
    "step": {"type": "str", "required": True, "choices": ["check", "grant", "install", "verify", "roll_back"]},
}
_PLACEHOLDER = "new"
"""Stands for the parts of a login that does not exist yet."""


class ActionModule(Action):
    """See the module of the same name for documentation."""

    _variables: dict[str, Any]

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> Result:
        """Run the task."""
        super().run(tmp, task_vars)
        args = self.validate_argument_spec(argument_spec=SPEC)[1]
        self._variables = task_vars or {}
        steps = {
            "check": self._check,
            "grant": self._grant,
            "install": self._install,
            "verify": self._verify,
            "roll_back": self._roll_back,
        }
        try:
            return steps[args["step"]]()
        except (CustodesError, AnsibleFilterError, ValueError) as error:
            message = self._hide(str(error))
            return {"problem": message} if self._task.no_log else {"failed": True, "msg": message}
        finally:
            self.cleanup(force=True)

    def _check(self) -> Result:
        facts, agent = self._facts, self._agent
        if problems := facts["problems"]:
            raise ProtectionError(f"Cannot install the snapshot agent: {', '.join(problems)}. Nothing was changed.")
        job = agent.build_job(_PLACEHOLDER, _PLACEHOLDER, checks_login=False, is_requested=False)
        result = self._call("check", {"snapshot": job})
        if result.get("failed"):
            return result
        variables = self._read_own(("vault_snapshot_requirements", "vault_snapshot_wheels"))
        # A virtual environment without pip is from protect_vault, and its host may reach no package index.
        packages = facts["python"]["packages"] if facts["python"] else {}
        prefers_controller = bool(packages) and "pip" not in packages
        source = wheels.Source(prefers_controller, self._task.check_mode, Display().warning)
        planned = source.plan(variables, facts["python"], agent.settings.destinations, agent.plan.log_rpo)
        return {"changed": False, "packages": asdict(planned)}

    def _grant(self) -> Result:
        if not self._plan.has_agent or not self._agent.settings.admin:
            return {"changed": False}
        if not self._task.no_log:
            raise ProtectionError("Cannot run this step: its result has secrets. Set no_log: true.")
        with self._log_in() as login:
            granted = login.grant(write=not self._task.check_mode)
        return {**granted._asdict(), "notes": list(login.iter_warnings(granted))}

    def _install(self) -> Result:
        granted = to_plain(self._get_result(Registered.GRANT))
        if "problem" in granted:
            return {"failed": True, "msg": granted["problem"]}
        plan, secret_id = self._plan, granted.get("secret_id")
        with self._upload(plan.packages.wheels) as bundle:
            result = self._call("install", {**self._build_job(granted), **bundle})
        if plan.program_from and not (result.get("failed") or self._task.check_mode):
            server, path = read_pod_server(open_statefulset(plan.program_from)), restore_test_settings.POD_PROGRAM
            if install_program(server, self._low_level_execute_command, self._connection, self._host, path):
                result.update(changed=True, has_changed_test=True)
        # Without an answer, the host may have the secret ID. The next run then destroys the unused one.
        if secret_id and "is_installed" in result:
            try:
                with self._log_in() as login:
                    login.settle(secret_id, is_installed=result["is_installed"])
            except ProtectionError as error:
                result.update(failed=True, msg=f"{result.get('msg', '')} {self._hide(str(error))}".strip())
        of_settings = self._agent.warnings if plan.has_agent else ()
        for warning in (*of_settings, *granted.get("notes", ()), *result.pop("notes", ())):
            # A run with a plan of protect_vault goes on to update the kit.
            if not (plan.planned_at and OUTDATED in warning):
                Display().warning(warning)
        return {**result, "changed": bool(result.get("changed") or plan.packages.are_missing)}

    def _build_job(self, granted: Mapping[str, Any]) -> Job:
        plan = self._plan
        python = self._read_own(("vault_snapshot_python",)).get("vault_snapshot_python", "/usr/bin/python3")
        job: Job = {"python": python, "files": plan.files}
        if plan.site_record:
            job["site_record"] = plan.site_record
        if plan.restore_test:
            docs_url = self._read_own(("custodes_docs_url",)).get("custodes_docs_url", "")
            documentation = unit_documentation(docs_url, "backups")
            job["restore_test"] = restore_test_settings.build_job(plan.restore_test, documentation)
        if plan.has_agent:
            # All hosts share the AppRole, but only the first one reports a change to it.
            grants = (self._get_result(Registered.GRANT, host) for host in self._variables["ansible_play_hosts_all"])
            job["snapshot"] = self._agent.build_job(
                granted.get("role_id") or _PLACEHOLDER,
                granted.get("secret_id") or self._facts["credentials"].get(SECRET_ID) or _PLACEHOLDER,
                checks_login=not self._agent.settings.has_own_login and not self._site_state["stopped"],
                is_requested=plan.is_requested or any(one.get("changed") for one in grants),
            )
        return job

    def _verify(self) -> Result:
        plan, runs = self._plan, FirstRuns()
        if plan.inspects_standby:
            runs["inspects_standby"] = True
        if not self._task.check_mode:
            if plan.has_agent and self._agent.has_sites and self._agent.settings.verify:
                runs["standby_service"] = f"custodes-standby{self._agent.settings.suffix}.service"
            if plan.proves_log:
                runs["log_config"] = f"{self._agent.settings.config_directory}/snapshot.json"
            runs.update(self._plan_proof() if plan.restore_test else {})
        result: Result = self._call("verify", {**runs, "host": self._host}) if runs else {"changed": False}
        if self._task.check_mode or result.get("failed") or not plan.restore_test:
            return result
        if plan.proof.escrow and self._host in self._list_provers()[:1]:
            result.update(changed=True, escrow=self._make_escrow(plan.proof.escrow, plan.restore_test))
        return result

    def _make_escrow(self, request: Mapping[str, Any], restore_test: Mapping[str, Any]) -> Result:
        """The key shares must not be options of a module, which can reach the host's disk."""
        limits = restore_test_settings.describe_units(restore_test, "").limits
        verdict = make_escrow(partial(feed, self._low_level_execute_command), request, limits)
        return {**verdict._asdict(), "text": escape_line(hide(verdict.text, {}, [request["key_shares"]]))}

    def _list_provers(self) -> list[str]:
        proof = self._plan.proof
        obstacles = {host: self._get_result(Registered.INSTALL, host).get("sandbox_obstacle") for host in proof.provers}
        return list(proof.choose_provers(obstacles))

    def _plan_proof(self) -> FirstRuns:
        proof, runs, provers = self._plan.proof, FirstRuns(), self._list_provers()
        if self._host in provers and (proof.is_needed or self._get_result(Registered.INSTALL)["has_changed_test"]):
            runs["proves"] = True
            runs["is_forced"] = proof.is_forced
        return runs

    def _roll_back(self) -> Result:
        return {"changed": False} if self._task.check_mode else self._call("roll_back", self._facts["files"])

    def _call(self, step: str, job: Mapping[str, Any]) -> Result:
        options = {"step": step, "job": job}
        return dict(self._execute_module("custodes.security_dr._vault_agent_host", options, task_vars=self._variables))

    @contextmanager
    def _upload(self, bundle: str) -> Iterator[Mapping[str, str]]:
        """Yield the part of the job that names the file on the host. It is too large for an option of a module."""
        if not bundle:
            yield {}
            return
        status, out, error = self._connection.exec_command("mktemp", sudoable=False)
        if status:
            raise AnsibleError(f"Cannot create a file for the Python packages: {error.decode(errors='replace')}")
        path = out.decode().split()[-1]
        try:
            self._connection.put_file(bundle, path)
            yield {"wheels": path}
        finally:
            self._connection.exec_command(f"rm -f {shlex.quote(path)}", sudoable=False)

    @contextmanager
    def _log_in(self) -> Iterator[AgentLogin]:
        if HVAC_IMPORT_ERROR is not None:
            raise ProtectionError(missing_required_lib("hvac"))
        agent, hostvars = self._agent, self._variables["hostvars"]
        active = self._site_state["active_hosts"] if self._site_state["stopped"] else ()
        urls = [url for host in active for url in read_set(hostvars[host], ("vault_api_addr",)).values()]
        environments = to_plain(self._templar.template(self._task.environment or []))
        allow_ssh(self._variables)
        with admin_login.using_environment({name: value for one in environments for name, value in one.items()}):
            yield AgentLogin(agent.access, admin_login.complete(agent.get_admin(urls), "vault_snapshot_admin"))

    @property
    def _host(self) -> str:
        return str(self._variables["inventory_hostname"])

    def _get_result(self, step: Registered, host: str = "") -> Mapping[str, Any]:
        return step.read(self._variables, host or self._host)

    def _read_own(self, names: tuple[str, ...]) -> dict[str, Any]:
        """Unlike ``hostvars``, the variables of the task include those of the play and of the role."""
        own = {name: self._variables[name] for name in names if name in self._variables}
        return read_set(self._templar.template(own), names)

    @cached_property
    def _facts(self) -> Facts:
        inspection = to_plain(self._get_result(Registered.INSPECTION))
        if "host" not in inspection:
            raise ProtectionError(f"Cannot inspect the host: {inspection.get('msg')} Nothing was changed.")
        facts: Facts = inspection["host"]
        return facts

    @cached_property
    def _plan(self) -> HostPlan:
        """The plan of protect_vault, or else the variables of the role."""
        if planned := self._variables.get("__vault_protect_host_plan"):
            return HostPlan.from_dict(to_plain(self._templar.template(planned)))
        given = self._read_own(agent_settings.VARIABLES)
        # If the role has other destinations, this value may refer to secrets that only other playbooks get.
        with suppress(AnsibleError):
            given.update(self._read_own(("vault_store",)))
        chosen = agent_settings.drop_defaults(given, list(self._variables["hostvars"][self._host]))
        variables = agents.keep_protection(Host(self._host, chosen, self._facts))
        packages = to_plain(self._get_result(Registered.CHECK).get("packages", {}))
        return HostPlan(snapshot=variables, packages=Packages(**packages))

    @cached_property
    def _agent(self) -> Agent:
        inspections = (self._get_result(Registered.INSPECTION, host) for host in self._variables["ansible_play_hosts"])
        peers: list[Any] = [read_set(one["host"], ("configs", "timeout")) for one in inspections if "host" in one]
        groups = self._variables["groups"]
        is_in_site = bool(groups.get(GROUPS["b"])) and any(self._host in groups.get(one, ()) for one in GROUPS.values())
        variables, planned_at = self._plan.snapshot or {}, self._plan.planned_at
        return Agent(self._host, variables, self._facts, peers, is_in_site=is_in_site, planned_at=planned_at)

    @cached_property
    def _site_state(self) -> Mapping[str, Any]:
        record = self._facts["site_record"] if self._agent.has_sites else ""
        return site_state(record, self._host, self._variables["groups"])

    def _hide(self, message: str) -> str:
        plan: HostPlan = vars(self).get("_plan", HostPlan())
        given = plan.snapshot or {}
        admin = given.get("vault_snapshot_admin")
        secrets = [
            given.get("vault_snapshot_credentials"),
            list_login_secrets(admin if isinstance(admin, dict) else {}),
        ]
        return hide(message, given, secrets)
