# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the steps of the agent's installation. The decisions are in module_utils/vault/protection/hosts/.

All hosts finish a step before the next begins. The first snapshot then has every host's login, and a standby site
finds that snapshot. The plan of a host has secrets, so it is no argument: protect_vault and the takeover set
``__vault_protect_host_plan``. With the argument `role`, the variables of that role replace the plan.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import asdict, replace
from datetime import datetime, timezone
from functools import cached_property
from typing import Any, Literal, cast

from ansible.errors import AnsibleError, AnsibleFilterError
from ansible.module_utils.basic import missing_required_lib

from ...module_utils.base.door import signature
from ...module_utils.base.door.marks import on_controller
from ...module_utils.base.door.signature import load
from ...module_utils.base.errors import CustodesError, ProtectionError
from ...module_utils.base.text import escape_line
from ...module_utils.report.model import Note
from ...module_utils.settings.declaration import Basis
from ...module_utils.vault.node.agent.jobs import SECRET_ID, FirstRuns, Job
from ...module_utils.vault.protection.host import Facts
from ...module_utils.vault.protection.hosts import agent, restore_test
from ...module_utils.vault.protection.hosts.installed import InstalledAgent
from ...module_utils.vault.protection.hosts.jobs import AgentRenderer, build_test_job, describe_test_units
from ...module_utils.vault.protection.hosts.login import AgentLogin
from ...module_utils.vault.protection.merge import drop_role_defaults
from ...module_utils.vault.protection.nodes import Host
from ...module_utils.vault.protection.proving.proof import FirstEscrow
from ...module_utils.vault.protection.settings import HostSettings, PackageSettings, RestoreTestSettings
from ...module_utils.vault.protection.work import HostPlan, Packages
from ...module_utils.vault.sandbox.place import Place, SandboxHost
from ...module_utils.vault_api.client import HVAC_IMPORT_ERROR
from ...module_utils.vault_api.pods.server import read_pod_server
from ...module_utils.vault_api.pods.statefulset import open_statefulset
from ...module_utils.vault_api.sites.record import GROUPS
from .. import run_state
from ..ansible_core import Result
from ..door.task import Task
from ..hosts.uploads import uploaded
from ..inputs import admin_login
from ..inputs.ssh_hosts import allow_ssh
from ..inputs.texts import unit_documentation
from ..inputs.variables import read_environment, read_set, read_task_variables, render
from ..sandbox.caller import Caller
from ..terminal.progress import showing_progress
from ..values import hide, list_login_secrets, to_plain
from . import wheels
from .agent_results import Registered
from .pod_program import install_program
from .proof import make_escrow
from .site_state import SiteState, read_site_state

Role = Literal["vault_snapshot", "vault_restore_test"]

_PLACEHOLDER = "new"
"""Stands for the parts of a login that does not exist yet."""


@on_controller
def check(task: Task, role: Role) -> Result:
    """Validate the variables and the host, and choose how the Python packages are installed."""
    return _Installation(task, role).run(_Installation.check)


@on_controller
def grant(task: Task, role: Role | None = None) -> Result:
    """Create the agent's login. The task needs no_log, so `install` reports an error."""
    result = _Installation(task, role).run(_Installation.grant)
    return {"problem": result["msg"]} if result.get("failed") else result


@on_controller
def install(task: Task, role: Role | None = None) -> Result:
    """Change the host, and take a snapshot."""
    return _Installation(task, role).run(_Installation.install)


@on_controller
def verify(task: Task, role: Role | None = None) -> Result:
    """Start the services that need a snapshot."""
    return _Installation(task, role).run(_Installation.verify)


@on_controller
def roll_back(task: Task) -> Result:
    """Put the previous configuration back."""
    return _Installation(task, None).run(_Installation.roll_back)


class _Installation:
    """The work for the host of a task."""

    def __init__(self, task: Task, role: Role | None) -> None:
        self._task = task
        self._role = role
        # No message may show the secrets of the variables that were read.
        self._seen: dict[str, Any] = {}

    def run(self, step: Callable[[_Installation], Result]) -> Result:
        """Return the result of a step, or its error without secrets."""
        try:
            with showing_progress(f"Work on {self._task.host}"):
                return step(self)
        except (CustodesError, AnsibleFilterError, ValueError) as error:
            return {"failed": True, "msg": self._hide(str(error))}

    def check(self) -> Result:
        plan, python = self._plan, None
        if plan.agent:
            if problems := self._facts["problems"]:
                raise ProtectionError(f"Cannot install the snapshot agent: {', '.join(problems)}. Nothing was changed.")
            job = self._renderer.build_job(_PLACEHOLDER, _PLACEHOLDER, checks_login=False, is_requested=False)
            result = self._call("agent.snapshot_tasks.check", Job(snapshot=job))
            if result.get("failed"):
                return result
            python = self._facts["python"]
        # A virtual environment without pip is from protect_vault, and its host may reach no package index.
        packages = python["packages"] if python else {}
        prefers_controller = bool(packages) and "pip" not in packages
        source = wheels.Source(prefers_controller, self._task.check_mode, run_state.report)
        return {"packages": asdict(source.plan(plan, python, self._package_settings))}

    def grant(self) -> Result:
        if not (self._plan.agent and self._plan.agent.settings.admin):
            return {}
        with self._log_in() as login:
            granted = login.grant(write=not self._task.check_mode)
        run_state.report(*login.iter_notes(granted))
        return dict(granted._asdict())

    def install(self) -> Result:
        granted = to_plain(self._get_result(Registered.GRANT)) if self._plan.agent else {}
        if "problem" in granted:
            return {"failed": True, "msg": granted["problem"]}
        plan, secret_id = self._plan, granted.get("secret_id")
        sources = {"wheels": plan.packages.wheels} if plan.packages.wheels else {}
        with uploaded(self._task.connection, self._host, sources) as uploads:
            job = replace(self._build_job(granted), wheels=uploads.get("wheels", ""))
            result = self._call("agent.snapshot_tasks.install", job)
        if plan.program_from and not (result.get("failed") or self._task.check_mode):
            server, path = read_pod_server(open_statefulset(plan.program_from)), restore_test.POD_PROGRAM
            if install_program(server, self._task.run_command, self._task.connection, self._host, path):
                result.update(changed=True, has_changed_test=True)
        # Without an answer, the host may have the secret ID. The next run then destroys the unused one.
        if secret_id and "is_installed" in result:
            try:
                with self._log_in() as login:
                    login.settle(secret_id, is_installed=result["is_installed"])
            except ProtectionError as error:
                result.update(failed=True, msg=f"{result.get('msg', '')} {self._hide(str(error))}".strip())
        if plan.agent:
            run_state.report(*map(Note, plan.agent.notes))
        if self._role and (obstacle := result.get("sandbox_obstacle")):
            # Check mode has not installed bubblewrap.
            result.update(changed=True, failed=not self._task.check_mode)
            result["msg"] = f"Cannot install the restore test: {obstacle}. Fix the cause, and run this again."
        return {**result, "changed": bool(result.get("changed") or plan.packages.are_missing)}

    def _build_job(self, granted: Mapping[str, Any]) -> Job:
        plan = self._plan
        job = Job(python=self._package_settings.python, files=plan.files)
        job.restore_note, job.site_record = plan.restore_note or None, plan.site_record or None
        if plan.restore_test:
            docs_url = self._read_own(["custodes_docs_url"]).get("custodes_docs_url", "")
            job.restore_test = build_test_job(plan.restore_test, unit_documentation(docs_url, "backups"))
            # protect_vault chooses one prover in the next step.
            if self._role and plan.restore_test.settings.verify:
                job.runs_test = True
        if plan.agent:
            job.updates_kit = not self._role
            # All hosts share the AppRole, but only the first one reports a change to it.
            grants = (
                self._get_result(Registered.GRANT, host) for host in self._task.variables["ansible_play_hosts_all"]
            )
            job.snapshot = self._renderer.build_job(
                granted.get("role_id") or _PLACEHOLDER,
                granted.get("secret_id") or self._facts["credentials"].get(SECRET_ID) or _PLACEHOLDER,
                checks_login=not plan.agent.has_own_login and not self._site_state.stopped,
                is_requested=plan.is_requested or any(one.get("changed") for one in grants),
            )
        return job

    def verify(self) -> Result:
        plan, runs = self._plan, FirstRuns(self._host, inspects_standby=self._plan.inspects_standby)
        if not self._task.check_mode:
            if plan.agent and plan.agent.settings.verify and self._renderer.has_sites:
                runs.standby_service = f"custodes-standby{self._renderer.suffix}.service"
            if plan.checks_lock:
                runs.lock_config = f"{self._renderer.directory}/snapshot.json"
            if plan.proves_log:
                runs.log_config = f"{self._renderer.directory}/snapshot.json"
            if plan.restore_test and self._must_prove():
                runs.proves, runs.is_forced = True, plan.proof.is_forced
        has_work = runs != FirstRuns(self._host)
        result: Result = self._call("agent.snapshot_tasks.verify", runs) if has_work else {}
        if self._task.check_mode or result.get("failed") or not plan.restore_test:
            return result
        if plan.proof.escrow and self._host in self._list_provers()[:1]:
            result.update(changed=True, escrow=self._make_escrow(plan.proof.escrow, plan.restore_test))
        return result

    def _make_escrow(self, request: Mapping[str, Any], test: restore_test.RestoreTest) -> Result:
        limits = describe_test_units(test.settings, is_on_node=bool(test.server)).limits
        caller = Caller(self._task, Place(SandboxHost(self._host)), limits)
        job = FirstEscrow(**request, canaries=test.settings.canaries)
        verdict = make_escrow(
            job, lambda one: caller.call("vault.protection.proving.tasks.make_escrow", {"job": signature.dump(one)})
        )
        return {**verdict._asdict(), "text": escape_line(verdict.text)}

    def _list_provers(self) -> list[str]:
        proof = self._plan.proof
        obstacles = {host: self._get_result(Registered.INSTALL, host).get("sandbox_obstacle") for host in proof.provers}
        return list(proof.choose_provers(obstacles))

    def _must_prove(self) -> bool:
        if self._host not in self._list_provers():
            return False
        return self._plan.proof.is_needed or bool(self._get_result(Registered.INSTALL)["has_changed_test"])

    def roll_back(self) -> Result:
        if self._task.check_mode:
            return {}
        return self._task.call("agent.snapshot_tasks.roll_back", {"files": self._facts["files"]})

    def _call(self, function: str, job: Job | FirstRuns) -> Result:
        return self._task.call(function, {"job": signature.dump(job)})

    @contextmanager
    def _log_in(self) -> Iterator[AgentLogin]:
        if HVAC_IMPORT_ERROR is not None:
            raise ProtectionError(missing_required_lib("hvac"))
        renderer, hostvars = self._renderer, self._task.variables["hostvars"]
        active = self._site_state.active_hosts if self._site_state.stopped else ()
        urls = [url for host in active for url in read_set(hostvars[host], ("vault_api_addr",)).values()]
        allow_ssh(self._task.variables)
        with admin_login.using_environment(read_environment(self._task.templar, self._task.definition.environment)):
            yield AgentLogin(renderer.access, admin_login.complete(renderer.get_admin(urls), "vault_snapshot_admin"))

    @property
    def _host(self) -> str:
        return str(self._task.variables["inventory_hostname"])

    def _get_result(self, step: Registered, host: str = "") -> Mapping[str, Any]:
        return step.read(self._task.variables, host or self._host)

    def _read_own(self, names: Sequence[str]) -> dict[str, Any]:
        variables = read_task_variables(self._task.templar, self._task.variables, names)
        self._seen.update(variables)
        return variables

    @cached_property
    def _package_settings(self) -> PackageSettings:
        return PackageSettings.read(Basis(self._read_own(PackageSettings.list_variables())))

    @cached_property
    def _facts(self) -> Facts:
        inspection = to_plain(self._get_result(Registered.INSPECTION))
        if "host" not in inspection:
            raise ProtectionError(f"Cannot inspect the host: {inspection.get('msg')} Nothing was changed.")
        facts: Facts = inspection["host"]
        return facts

    @cached_property
    def _plan(self) -> HostPlan:
        """The plan of protect_vault, or else that of a role's variables."""
        if not self._role:
            planned = render(self._task.templar, self._task.variables["__vault_protect_host_plan"])
            self._seen.update(planned)
            return load(HostPlan, planned)
        # If the role has other stores, this value may refer to secrets that only other playbooks get.
        with suppress(AnsibleError):
            self._read_own(["vault_store"])
        if self._role == "vault_restore_test":
            self._read_own(RestoreTestSettings.list_variables())
            return HostPlan(restore_test=restore_test.specify_for_role(self._seen))
        self._read_own([*HostSettings.list_variables(), "vault_api_addr", "vault_product"])
        given = drop_role_defaults(HostSettings, self._seen, list(self._task.variables["hostvars"][self._host]))
        specified = agent.specify_for_role(
            Host(self._host, given, self._facts), self._list_peers(), datetime.now(timezone.utc)
        )
        packages = to_plain(self._get_result(Registered.CHECK).get("packages", {}))
        return HostPlan(specified, packages=Packages(**packages))

    def _list_peers(self) -> list[InstalledAgent]:
        inspections = [
            self._get_result(Registered.INSPECTION, host) for host in self._task.variables["ansible_play_hosts"]
        ]
        facts: list[Any] = [read_set(one["host"], ("configs", "units")) for one in inspections if "host" in one]
        return list(map(InstalledAgent.from_facts, facts))

    @cached_property
    def _renderer(self) -> AgentRenderer:
        groups = self._task.variables["groups"]
        is_in_site = bool(groups.get(GROUPS["b"])) and any(self._host in groups.get(one, ()) for one in GROUPS.values())
        return AgentRenderer(cast(agent.HostAgent, self._plan.agent), self._host, self._facts, is_in_site)

    @cached_property
    def _site_state(self) -> SiteState:
        record = self._facts["site_record"] if self._renderer.has_sites else ""
        return read_site_state(record, self._host, self._task.variables["groups"])

    def _hide(self, message: str) -> str:
        secrets: list[Any] = [value for name, value in self._seen.items() if name.endswith("_credentials")]
        plan: HostPlan = vars(self).get("_plan", HostPlan())
        if plan.agent:
            secrets += [plan.agent.settings.credentials, list_login_secrets(plan.agent.settings.admin)]
        return hide(message, self._seen, secrets)
