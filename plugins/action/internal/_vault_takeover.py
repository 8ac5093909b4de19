# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a step of a takeover on the controller. The decisions are in module_utils/vault/protection/takeover.py."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import asdict, replace
from functools import partial
from typing import Any

from ansible.errors import AnsibleError
from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import (
    CustodesError,
    ProtectionError,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import OpenPoint
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit import namespace
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.copies import Edition
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.staleness import (
    advise_after_takeover,
    check_staleness,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection import takeover
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.access import SPARE
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.observation import LOGINS
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.pods import record as pod_record
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.pods import takeover as pod_takeover
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.pods.target import open_kubectl
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.run import Run
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.summary import summarize_takeover
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.settings import TAKEOVER_KEYS
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.spec import read_stores
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.own_objects import RECOVERY
from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.paths import controller_connection
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.ssh_hosts import allow_ssh
from ansible_collections.custodes.security_dr.plugins.plugin_utils.kit.current_kit import CurrentKit
from ansible_collections.custodes.security_dr.plugins.plugin_utils.kit.files import read_kit_hosts
from ansible_collections.custodes.security_dr.plugins.plugin_utils.kit.locked_kit import (
    read_edition,
    read_former_records,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.protection.agent_results import Registered
from ansible_collections.custodes.security_dr.plugins.plugin_utils.protection.run_reader import RunReader, add_packages
from ansible_collections.custodes.security_dr.plugins.plugin_utils.recovery.typed_answers import read_answers
from ansible_collections.custodes.security_dr.plugins.plugin_utils.terminal.prompts import ask
from ansible_collections.custodes.security_dr.plugins.plugin_utils.values import hide, read_set, to_plain

SPEC: dict[str, dict[str, Any]] = {"step": {"type": "str", "required": True, "choices": ["prepare", "report"]}}
_SECRETS = ("kit_password", "store_credentials", "kit_store_credentials")


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    _variables: dict[str, Any]

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task."""
        super().run(tmp, task_vars)
        allow_ssh(task_vars)
        args, self._variables = self.validate_argument_spec(argument_spec=SPEC)[1], task_vars or {}
        if args["step"] == "report":
            return self._report()
        request = to_plain(self._templar.template(self._variables["__vault_takeover"]))
        request |= read_answers(self._variables.get("vault_recovery_result")).get(TAKEOVER_KEYS, {})
        try:
            prepare = self._take_over_pods if request.get("kubernetes") else self._prepare
            return {} if self._task.check_mode else prepare(request)
        except (CustodesError, AnsibleError, ValueError) as error:
            return {"problem": hide(str(error), request, [request.get(name) for name in _SECRETS])}

    def _prepare(self, request: Mapping[str, Any]) -> dict[str, Any]:
        kit = CurrentKit(self._templar, self._variables)
        run = self._read_run(request, kit)
        if request.get("only_follows"):
            run = takeover.select_installed(run)
            if not run.agents:
                # The nodes may be a copy, even with the addresses of the original.
                return {"notes": ["These nodes have no agent, so no recovery kit was changed."]}
            known = [host.get("vault_api_addr") for host in read_kit_hosts(kit.path).values()]
            if not all(host.configured_address in known for host in run.nodes):
                raise ProtectionError(f"{kit.path} is not a recovery kit with these nodes.")
        if not kit.read(None)["exists"]:
            raise ProtectionError(takeover.Gap.KIT.value)
        if not (password := kit.find_password(request.get("kit_password") or "")):
            raise ProtectionError(takeover.Gap.PASSWORD.value)
        keys = request.get("store_credentials") or {}, request.get("kit_store_credentials") or {}
        work = takeover.plan_takeover(run, kit.read(password)["variables"], *keys)
        run_state.report(*work.remarks)
        planned = [plan.agent.settings.objective for plan in work.hosts.values() if plan.agent]
        objectives = planned or [agent.objective for agent in run.installed_agents]
        archives_log = any(objective.log for objective in objectives)
        updated = self._update(kit, password, work.kit, archives_log=archives_log)
        variables = work.kit["variables"]
        login = variables.get(LOGINS[SPARE]) or variables[LOGINS[RECOVERY]]
        add_packages(work.hosts, run)
        for plan in work.hosts.values():
            plan.restore_note = request.get("note")
        return {
            "changed": updated["changed"],
            "hosts": {name: to_plain(asdict(plan)) for name, plan in work.hosts.items()},
            "kit": work.kit,
            "kit_directory": str(kit.path),
            "kit_password": password,
            "connection": {**run.admin, **login},
            "notes": updated["notes"],
            "problem": f"{work.problem} {updated['problem']}".strip(),
        }

    def _take_over_pods(self, request: Mapping[str, Any]) -> dict[str, Any]:
        kit = CurrentKit(self._templar, self._variables)
        if not (saved := namespace.read_namespace(kit.path)):
            raise ProtectionError(takeover.Gap.KIT.value)
        if not (password := kit.find_password(request.get("kit_password") or "")):
            raise ProtectionError(takeover.Gap.PASSWORD.value)
        variables = kit.read(password, request["note"]["cluster_id"])["variables"]
        private = {
            name: namespace.read_private(kit.path / name, partial(kit.decrypt, typed=password))
            for name in (namespace.SECRET, namespace.CHART, namespace.VALUES)
            if name == namespace.SECRET or (kit.path / name).exists()
        }
        options, objects = pod_takeover.plan_takeover(saved, private[namespace.SECRET], variables, request)
        # If the user has changed the kit's password, all files must follow.
        options["private_files"] = {**private, **options["private_files"]}
        updated = self._update(kit, password, options, archives_log=False)
        try:
            if gaps := takeover.list_gaps(variables, has_writing_key="store_credentials" in request):
                raise ProtectionError(" ".join(gap.value for gap in gaps))
            snapshot = pod_takeover.start_backups(objects, request)
        except CustodesError as error:
            problem = hide(str(error), request, [objects[0]["stringData"]])
            return {**updated, "problem": f"{problem} {updated['problem']}".strip()}
        if not updated["problem"]:
            problems = _record_pods(options, read_edition(kit.path), request, objects[0]["metadata"]["namespace"])
            run_state.report(*(OpenPoint(hide(problem, request, [objects[0]["stringData"]])) for problem in problems))
        return {**updated, "changed": True, "snapshot": snapshot}

    def _update(
        self, kit: CurrentKit, password: str, options: Mapping[str, Any], *, archives_log: bool
    ) -> dict[str, Any]:
        """A kit that cannot be written must not prevent the backups."""
        advice = []
        try:
            stores = read_stores(options["variables"]["vault_recovery_store"])
            # The recovery may have read the backups in their new place.
            given = read_set(self._variables["hostvars"]["localhost"], ["vault_recovery_store"])
            used = read_stores(given.get("vault_recovery_store"))
            others = [store for store in stores if not store.find_in(used)]
            former = read_former_records(self._variables, used + others)
            staleness = check_staleness(used + others, read_edition(kit.path), former)
            if staleness.is_old:
                advice = advise_after_takeover(staleness, stores, archives_log=archives_log)
            written = kit.write(password, options)
            advice = advice or kit.advise_on_copies(password, kit.fingerprint)
        except CustodesError as error:
            return {"changed": False, "notes": advice, "problem": str(error)}
        return {"changed": written["changed"], "notes": [*written["notes"], *advice], "problem": ""}

    def _read_run(self, request: Mapping[str, Any], kit: CurrentKit) -> Run:
        reader, hosts = RunReader(self._templar, self._variables), []
        for name, node in request["nodes"].items():
            host = reader.read_host(name, Registered.INSPECTION.value)
            hosts.append(replace(host, variables={**host.variables, "vault_api_addr": node["url"]}))
        settings = reader.read_variables(list(request["nodes"]))
        connection = {"url": hosts[0].configured_address}
        for name in ("ca_cert", "tls_server_name", "resolve"):
            if value := request.get(name, settings.get(f"vault_recovery_{name}")):
                connection[name] = value
        connection = controller_connection(connection, environment=False)
        return Run(settings, connection, ask, Display().display, kit.read, kit.write, hosts, hosts, is_in_kit=True)

    def _report(self) -> dict[str, Any]:
        prepared = to_plain(Registered.TAKEOVER.read(self._variables, "localhost"))
        hosts = prepared.get("hosts", ())
        installed = {host: to_plain(Registered.INSTALL.read(self._variables, host)) for host in hosts}
        if "snapshot" in prepared:
            installed = {"localhost": prepared}
        servers = to_plain(Registered.SERVERS.read(self._variables, "localhost"))
        return {"changed": False, **summarize_takeover(prepared, installed, servers)._asdict()}


def _record_pods(
    kit: Mapping[str, Any], edition: Edition, request: Mapping[str, Any], cronjob_namespace: str
) -> list[str]:
    """Return the problems. The new pods have new Raft IDs, so the previous record would call the kit outdated."""
    route = {name: request[name] for name in ("kubernetes", "ca_cert", "tls_server_name") if request[name]}
    connection = controller_connection({"url": request["urls"][0], **route}, environment=False)
    login = kit["variables"].get(LOGINS[RECOVERY], {})
    nodes = pod_record.observe({**connection, **login}, may_log_in=False)[1]
    kubectl = open_kubectl(request["kubernetes"], cronjob_namespace)
    record = pod_record.describe(kit["namespace"], nodes)
    problems = pod_record.write_with_job(kubectl, {**record, "edition": edition.describe()})[1]
    # A CronJob that was saved before 1.4.0 has an agent that refuses the edition.
    return pod_record.write_with_job(kubectl, record)[1] if problems else []
