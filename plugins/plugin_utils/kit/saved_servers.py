# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of playbooks/tasks/save_servers.yml. None fails, because the backups work without the saved servers."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from ansible.errors import AnsibleError

from ...module_utils.base.door.marks import on_controller
from ...module_utils.base.door.signature import load
from ...module_utils.base.errors import CustodesError
from ...module_utils.report.model import Note, OpenPoint
from ...module_utils.vault.assessment.hosts import select_peers
from ...module_utils.vault.catalog.kit_record import explain_missing_note
from ...module_utils.vault.kit.servers import recall_servers
from ...module_utils.vault.node.server.saved import select
from ...module_utils.vault.protection.destinations import moves
from ...module_utils.vault.protection.for_kit import saved_servers
from ...module_utils.vault.protection.work import ControllerPlan
from ...module_utils.vault.stores.spec import StoreSpec
from .. import run_state
from ..ansible_core import Result, to_plain
from ..door.task import Task
from ..inputs.ssh_hosts import allow_ssh
from ..inputs.variables import render
from ..protection.agent_results import Registered, collect_hosts
from ..terminal.progress import showing_progress
from ..values import hide, list_login_secrets
from . import publishing
from .current_kit import CurrentKit
from .last_changes import complete_kit
from .locked_kit import read_edition

_CAPTURED, _SAVED = "__save_servers_captured", "__vault_saved_server"
"""The variables in which the tasks register the results of `capture` and `upload`."""


@on_controller
def capture(task: Task, service: str, port: int, audit_logs: Sequence[str], agent_name: str) -> Result:
    """Return the description of the host's ``server``, or the ``reason`` why it has none."""
    arguments = {"service": service, "port": port, "audit_logs": audit_logs, "agent_name": agent_name}
    result = _call_host(task, "vault.node.server_tasks.capture", arguments)
    if result.get("failed"):
        return {"server": None, "reason": result["msg"], "buckets": ""}
    return {"server": result["server"], "reason": "", "buckets": result["buckets"]}


@on_controller
def upload(task: Task, agent_name: str, is_wanted: bool, reads_back: bool) -> Result:
    """Store the server's large files. The first host with a file uploads it for all hosts with the same buckets."""
    host, hosts = task.variables["inventory_hostname"], list(task.variables["ansible_play_hosts"])
    captures = [task.variables["hostvars"][name].get(_CAPTURED, {}) for name in hosts]
    *earlier, own = to_plain(captures[: hosts.index(host) + 1])
    files = _list_large_files(own) if is_wanted else {}
    peers = [other for other in earlier if own["buckets"] and other.get("buckets") == own["buckets"]]
    for sha256 in (sha256 for peer in peers for sha256 in _list_large_files(peer)):
        files.pop(sha256, None)
    arguments = {"files": files, "agent_name": agent_name, "reads_back": reads_back}
    result = _call_host(task, "vault.node.server_tasks.upload", arguments) if files else {}
    if result.get("failed"):
        run_state.report(OpenPoint(result["msg"]), host=host)
    if own["reason"]:
        run_state.report(Note(own["reason"]), host=host)
    saved = {"server": own["server"], "reason": own["reason"], "stored": result.get("stored", [])}
    return {**saved, "changed": bool(result.get("changed"))}


def _call_host(task: Task, function: str, arguments: Mapping[str, Any]) -> Result:
    try:
        with showing_progress(f"Work on {task.host}"):
            return task.call(function, arguments)
    except AnsibleError as error:
        return {"failed": True, "msg": str(error)}


def _list_large_files(captured: Mapping[str, Any]) -> dict[str, str]:
    entries = captured["server"]["entries"] if captured.get("server") else []
    return {entry["sha256"]: entry["path"] for entry in select(entries, "large")}


@on_controller
def write(task: Task, hosts: Sequence[str]) -> Result:
    """Write the kit with the servers of `hosts`. Return the ``record`` for the stores, or a ``problem``."""
    variables, check_mode = task.variables, task.check_mode
    allow_ssh(variables)
    plan = render(task.templar, variables["__save_servers_plan"])
    results = {host: to_plain(variables["hostvars"][host].get(_SAVED, {})) for host in hosts}
    former = list(map(StoreSpec, plan.get("former_stores", ())))
    kit = CurrentKit(task.templar, variables, plan["kit_directory"])
    kit.may_convert = "kit_after_snapshot" not in plan
    try:
        saved = saved_servers.combine(results, recall_servers(kit.path))
        saved, record = saved_servers.complete(saved, plan["connection"], may_log_in=not check_mode)
        options = {**_choose_kit(plan, variables, check_mode=check_mode), "servers": saved}
        written = kit.write(plan["kit_password"], options, check_mode=check_mode)
        if len(record["nodes"]) > len(hosts):
            # The kit does not describe a node that the inventory lacks, so it must not count as current.
            record["nodes"] = select_peers(record["nodes"], collect_hosts(variables, Registered.INSPECTION.value))
        record["cluster_id"] = options["cluster_id"]
        if not check_mode:
            _publish(kit, plan)
            record["edition"] = read_edition(kit.path).describe()
            record = _note_moves(plan, former, record)
    except CustodesError as error:
        message = hide(str(error), plan, [plan["kit_password"], list_login_secrets(plan["connection"])])
        for store in former:
            run_state.report(OpenPoint(explain_missing_note(store.label, "The kit is incomplete.")))
        return {"problem": f"The kit or its copies may lack the current servers. {message}"}
    for host, reason in saved.unsaved.items():
        # The host's own step has reported a server that no kit can hold.
        if not results[host].get("reason"):
            run_state.report(OpenPoint(f"The kit lacks this server. {reason}"), host=host)
    for gap in saved.list_gaps():
        run_state.report(Note(f"The saved servers are not complete. A recovery leaves this step to you: {gap}"))
    return {"changed": written["changed"], "notes": written["notes"], "record": record}


def _publish(kit: CurrentKit, plan: Mapping[str, Any]) -> None:
    """A takeover has no token. The next task publishes through the agents, if there are any."""
    if "kit_after_snapshot" in plan:
        return
    publishing.remember_as(kit, plan["kit_password"], plan["connection"])
    if not plan["agents"]:
        stores = list(map(StoreSpec, plan["stores"]))
        publishing.publish(kit, plan["kit_password"], publishing.send_from_controller(stores))


def _choose_kit(plan: dict[str, Any], variables: Mapping[str, Any], *, check_mode: bool = False) -> dict[str, Any]:
    """A takeover goes on without a snapshot, and its kit must then not expect an authentic one."""
    if "kit_after_snapshot" not in plan:
        return complete_kit(load(ControllerPlan, plan), check_mode=check_mode)[0]
    has_snapshot = any(Registered.INSTALL.read(variables, one).get("snapshot") for one in plan["hosts"])
    return dict(plan["kit_after_snapshot" if has_snapshot else "kit"])


def _note_moves(plan: dict[str, Any], former: list[StoreSpec], record: dict[str, Any]) -> dict[str, Any]:
    """Return the request for the agents. The plan of a takeover moves no backups."""
    if not former:
        return record
    stores = list(map(StoreSpec, plan["stores"]))
    if plan["agents"]:
        record, problems = moves.prepare_for_agents(former, stores, record)
    else:
        problems = moves.write_from_controller(former, stores, record)[1]
    for problem in problems:
        run_state.report(OpenPoint(hide(problem, {"stores": former + stores}, [])))
    return record
