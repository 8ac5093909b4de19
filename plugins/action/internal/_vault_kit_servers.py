# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write the recovery kit with the saved servers."""

from __future__ import annotations

from typing import Any

from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.report.model import Note, OpenPoint
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.assessment.hosts import select_peers
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.kit_record import explain_missing_note
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.servers import (
    recall_servers,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.destinations import moves
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.for_kit import saved_servers
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.identity import identify
from ansible_collections.custodes.security_dr.plugins.plugin_utils import run_state
from ansible_collections.custodes.security_dr.plugins.plugin_utils.ansible_core import Action
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.ssh_hosts import allow_ssh
from ansible_collections.custodes.security_dr.plugins.plugin_utils.kit.current_kit import CurrentKit
from ansible_collections.custodes.security_dr.plugins.plugin_utils.kit.locked_kit import read_edition
from ansible_collections.custodes.security_dr.plugins.plugin_utils.protection.agent_results import (
    Registered,
    collect_hosts,
)
from ansible_collections.custodes.security_dr.plugins.plugin_utils.values import hide, list_login_secrets, to_plain

SPEC: dict[str, dict[str, Any]] = {"hosts": {"type": "list", "elements": "str", "required": True}}


class ActionModule(Action):
    """See the module of the same name for documentation."""

    TRANSFERS_FILES = False

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        """Run the task. It does not fail, because the backups work without the saved servers."""
        super().run(tmp, task_vars)
        allow_ssh(task_vars)
        hosts, variables = self.validate_argument_spec(argument_spec=SPEC)[1]["hosts"], task_vars or {}
        plan = to_plain(self._templar.template(variables["__save_servers_plan"]))
        results = {host: to_plain(variables["hostvars"][host].get("__vault_saved_server", {})) for host in hosts}
        kit, check_mode = CurrentKit(self._templar, variables, plan["kit_directory"]), self._task.check_mode
        try:
            saved = saved_servers.combine(results, recall_servers(kit.path))
            saved, record = saved_servers.complete(saved, plan["connection"], may_log_in=not check_mode)
            options = {**plan["kit"], "servers": saved}
            written = kit.write(plan["kit_password"], options, check_mode=check_mode)
            if len(record["nodes"]) > len(hosts):
                # The kit does not describe a node that the inventory lacks, so it must not count as current.
                record["nodes"] = select_peers(record["nodes"], collect_hosts(variables, Registered.INSPECTION.value))
            record["cluster_id"] = options["cluster_id"]
            if not check_mode:
                record["edition"] = read_edition(kit.path).describe()
                record = _note_moves(plan, record)
        except CustodesError as error:
            message = hide(str(error), plan, [plan["kit_password"], list_login_secrets(plan["connection"])])
            for store in plan.get("former_stores", ()):
                run_state.report(OpenPoint(explain_missing_note(identify(store).label, "The kit is incomplete.")))
            return {"changed": False, "problem": f"The kit lacks the current servers. {message}"}
        for host, reason in saved.unsaved.items():
            # The host's own step has reported a server that no kit can hold.
            if not results[host].get("reason"):
                run_state.report(OpenPoint(f"The kit lacks this server. {reason}"), host=host)
        for gap in saved.list_gaps():
            run_state.report(Note(f"The saved servers are not complete. A recovery leaves this step to you: {gap}"))
        return {"changed": written["changed"], "notes": written["notes"], "record": record}


def _note_moves(plan: dict[str, Any], record: dict[str, Any]) -> dict[str, Any]:
    """Return the request for the agents. The plan of a takeover moves no backups."""
    former = plan.get("former_stores")
    if not former:
        return record
    if plan["agents"]:
        record, problems = moves.prepare_for_agents(former, plan["stores"], record)
    else:
        problems = moves.write_from_controller(former, plan["stores"], record)[1]
    for problem in problems:
        run_state.report(OpenPoint(hide(problem, {"stores": former + plan["stores"]}, [])))
    return record
