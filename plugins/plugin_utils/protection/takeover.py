# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Let the backups and the recovery kit follow a recovered cluster.

The decisions are in module_utils/vault/protection/takeover.py. playbooks/tasks/take_over.yml describes the input.
"""

from __future__ import annotations

import time
from collections.abc import Mapping
from dataclasses import asdict, replace
from functools import partial
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleError
from ansible.utils.display import Display

from ...module_utils.base.door.marks import on_controller
from ...module_utils.base.errors import CustodesError, ProtectionError
from ...module_utils.base.times import format_utc
from ...module_utils.net.kubectl import Kubectl
from ...module_utils.report.model import OpenPoint
from ...module_utils.vault.kit import namespace
from ...module_utils.vault.kit.copies import Edition
from ...module_utils.vault.kit.staleness import advise_after_takeover, check_staleness
from ...module_utils.vault.kit.stores import POD_STORES, STORES, list_stores
from ...module_utils.vault.protection import takeover
from ...module_utils.vault.protection.destinations import store_key
from ...module_utils.vault.protection.for_kit.saved_agent import FURTHER_CREDENTIALS
from ...module_utils.vault.protection.observation import LOGINS
from ...module_utils.vault.protection.pods import record as pod_record
from ...module_utils.vault.protection.pods import takeover as pod_takeover
from ...module_utils.vault.protection.pods.target import open_kubectl
from ...module_utils.vault.protection.run import Run
from ...module_utils.vault.protection.summary import summarize_takeover
from ...module_utils.vault.recovery.engine.settings import TAKEOVER_KEYS
from ...module_utils.vault_api.own_objects import RECOVERY
from .. import run_state
from ..door.task import Task
from ..inputs.paths import controller_connection
from ..inputs.ssh_hosts import allow_ssh
from ..inputs.variables import read_set, render
from ..kit import publishing, recalling, this_run
from ..kit.current_kit import CurrentKit
from ..kit.files import read_kit_hosts
from ..kit.locked_kit import read_edition, read_former_records
from ..recovery.typed_answers import read_answers
from ..terminal.prompts import ask
from ..values import hide, to_plain
from .agent_results import Registered
from .run_reader import RunReader, add_packages

_SECRETS = ("kit_password", "store_credentials", "kit_store_credentials", FURTHER_CREDENTIALS)


@on_controller
def prepare(task: Task) -> dict[str, Any]:
    """Update the kit, and return the plan of each host. For pods, run the CronJob. The task needs no_log."""
    if task.check_mode:
        return {}
    allow_ssh(task.variables)
    request = render(task.templar, task.variables["__vault_takeover"])
    request |= read_answers(task.variables.get("vault_recovery_result")).get(TAKEOVER_KEYS, {})
    try:
        return _take_over_pods(task, request) if request.get("kubernetes") else _plan_hosts(task, request)
    except (CustodesError, AnsibleError, ValueError) as error:
        return {"problem": hide(str(error), request, [request.get(name) for name in _SECRETS])}


@on_controller
def report(task: Task) -> dict[str, Any]:
    """Return the ``snapshot`` that an agent has verified, and the ``problem`` of an agent or of the kit."""
    prepared = to_plain(Registered.TAKEOVER.read(task.variables, "localhost"))
    hosts = prepared.get("hosts", ())
    installed = {host: to_plain(Registered.INSTALL.read(task.variables, host)) for host in hosts}
    if "snapshot" in prepared:
        installed = {"localhost": prepared}
    servers = to_plain(Registered.SERVERS.read(task.variables, "localhost"))
    return summarize_takeover(prepared, installed, servers)._asdict()


def _plan_hosts(task: Task, request: Mapping[str, Any]) -> dict[str, Any]:
    kit = CurrentKit(task.templar, task.variables)
    run = _read_run(task, request, kit)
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
    recalling.catch_up(kit, password)
    keys = [request.get(name) or {} for name in ("store_credentials", "kit_store_credentials", FURTHER_CREDENTIALS)]
    work = takeover.plan_takeover(run, kit.read(password)["variables"], *keys)
    run_state.report(*work.remarks)
    planned = [plan.agent.settings.objective for plan in work.hosts.values() if plan.agent]
    objectives = planned or [agent.objective for agent in run.installed_agents]
    archives_log = any(objective.log for objective in objectives)
    updated = _update(task, kit, password, work.kit, archives_log=archives_log)
    add_packages(work.hosts, run)
    for plan in work.hosts.values():
        plan.restore_note = request.get("note")
    return {
        "changed": updated["changed"],
        "hosts": {name: to_plain(asdict(plan)) for name, plan in work.hosts.items()},
        "kit": work.kit,
        "kit_after_snapshot": store_key.note_snapshot(work.kit, format_utc(time.time())),
        "kit_directory": str(kit.path),
        "kit_password": password,
        "connection": {**run.admin, **work.login},
        "notes": updated["notes"],
        "problem": f"{work.problem} {updated['problem']}".strip(),
    }


def _take_over_pods(task: Task, request: Mapping[str, Any]) -> dict[str, Any]:
    kit = CurrentKit(task.templar, task.variables)
    if not (saved := namespace.read_namespace(kit.path)):
        raise ProtectionError(takeover.Gap.KIT.value)
    if not (password := kit.find_password(request.get("kit_password") or "")):
        raise ProtectionError(takeover.Gap.PASSWORD.value)
    variables = kit.read(password, request["note"]["cluster_id"])["variables"]
    private = {
        name: namespace.read_private(_locate_private(kit, name), partial(kit.decrypt, typed=password))
        for name in (namespace.SECRET, namespace.CHART, namespace.VALUES)
        if name == namespace.SECRET or (kit.path / name).exists()
    }
    options, objects = pod_takeover.plan_takeover(saved, private[namespace.SECRET], variables, request)
    # If the user has changed the kit's password, all files must follow.
    options["private_files"] = {**private, **options["private_files"]}
    updated = _update(task, kit, password, options, archives_log=False)
    started_at, login = format_utc(time.time()), variables.get(LOGINS[RECOVERY], {})
    route = {name: request[name] for name in ("kubernetes", "ca_cert", "tls_server_name") if request[name]}
    connection = controller_connection({"url": request["urls"][0], **route}, environment=False)
    try:
        if gaps := takeover.list_gaps(variables, has_writing_key="store_credentials" in request):
            raise ProtectionError(" ".join(gap.value for gap in gaps))
        if earlier := pod_takeover.find_restored_logins(variables, connection):
            objects, login = pod_takeover.give_login(objects, earlier), earlier.logins[RECOVERY]
            run_state.report(earlier.describe_return())
        snapshot = pod_takeover.start_backups(objects, request)
    except CustodesError as error:
        problem = hide(str(error), request, [objects[0]["stringData"]])
        return {**updated, "problem": f"{problem} {updated['problem']}".strip()}
    noted = store_key.note_snapshot(options, started_at)
    # The saved CronJob can have the agent of an earlier release.
    if noted != options and store_key.is_authentic(options["variables"], snapshot):
        problem = _update(task, kit, password, noted, archives_log=False)["problem"]
        updated = {**updated, "problem": problem}
    if not updated["problem"]:
        kubectl = open_kubectl(request["kubernetes"], objects[0]["metadata"]["namespace"])
        first, *further = list_stores(options["variables"], POD_STORES) or list_stores(options["variables"])
        stores = [first.merge(request.get("store_credentials") or {}), *further]
        send = publishing.send_from_controller(stores, partial(pod_record.put_with_job, kubectl))
        publishing.publish(kit, password, send)
        problems = _record_pods(options, read_edition(kit.path), {**connection, **login}, kubectl)
        run_state.report(*(OpenPoint(hide(problem, request, [objects[0]["stringData"]])) for problem in problems))
    return {**updated, "changed": True, "snapshot": snapshot}


def _locate_private(kit: CurrentKit, name: str) -> Path:
    """The kit must describe the release that the recovery has installed."""
    earlier = this_run.EARLIER / name
    return earlier if earlier.exists() else kit.path / name


def _update(
    task: Task, kit: CurrentKit, password: str, options: Mapping[str, Any], *, archives_log: bool
) -> dict[str, Any]:
    """A kit that cannot be written must not prevent the backups."""
    advice = []
    try:
        stores = list_stores(options["variables"])
        # The recovery may have read the backups in their new place.
        used = list_stores(read_set(task.variables["hostvars"]["localhost"], [STORES]))
        others = [store for store in stores if not store.find_in(used)]
        former = read_former_records(task.variables, used + others)
        staleness = check_staleness(used + others, read_edition(kit.path), former)
        if staleness.is_old:
            advice = advise_after_takeover(staleness, stores, archives_log=archives_log)
        before, kit.may_convert = kit.fingerprint(password), False
        written = kit.write(password, options)
        advice = advice or kit.advise_on_copies(password, before)
    except CustodesError as error:
        return {"changed": False, "notes": advice, "problem": str(error)}
    return {"changed": written["changed"], "notes": [*written["notes"], *advice], "problem": ""}


def _read_run(task: Task, request: Mapping[str, Any], kit: CurrentKit) -> Run:
    reader, hosts = RunReader(task.templar, task.variables), []
    for name, node in request["nodes"].items():
        host = reader.read_host(name)
        hosts.append(replace(host, variables={**host.variables, "vault_api_addr": node["url"]}))
    settings = reader.read_variables(list(request["nodes"]))
    connection = {"url": hosts[0].configured_address}
    for name in ("ca_cert", "tls_server_name", "resolve"):
        if value := request.get(name, settings.get(f"vault_recovery_{name}")):
            connection[name] = value
    connection = controller_connection(connection, environment=False)
    return Run(settings, connection, ask, Display().display, kit.read, kit.write, hosts, hosts, is_in_kit=True)


def _record_pods(kit: Mapping[str, Any], edition: Edition, connection: dict[str, Any], kubectl: Kubectl) -> list[str]:
    """Return the problems. The new pods have new Raft IDs, so the previous record would call the kit outdated."""
    nodes = pod_record.observe(connection, may_log_in=False)[1]
    record = pod_record.describe(kit["namespace"], nodes)
    problems = pod_record.write_with_job(kubectl, {**record, "edition": edition.describe()})[1]
    # A CronJob that was saved before 1.4.0 has an agent that refuses the edition.
    return pod_record.write_with_job(kubectl, record)[1] if problems else []
