# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of a failover after the canaries: move the clients, record the active site, and unlock the hosts."""

from __future__ import annotations

from ....base.errors import RecoveryError
from ....report.model import Fix, OpenPoint
from ...node.check_results import PASSED
from ..engine.context import Context
from ..engine.operations import format_backups
from ..engine.procedure_options import FailoverOptions
from ..engine.run import Operation
from ..report.record import COMMAND_STEP
from .command import move_clients
from .observation import list_running
from .plan_summary import describe_returned
from .progress import change_record, get_facts, get_plan, get_progress, list_reachable_others, list_target, save_facts
from .refusals import RUNBOOK
from .site_requests import on_host, require

_ORIGIN_CHECK = "the source cluster is not running"
"""The check of a restore that the fence replaces."""


def run_command(context: Context) -> None:
    """Run the user's command that moves the clients. If it fails, the other steps still run."""
    command = context.settings.get(FailoverOptions).command
    if not command or not get_facts(context)["moves"]:
        save_facts(context, {"command_problem": ""})
        return
    problem = context.hide(move_clients(command, context.settings.get(FailoverOptions).to, context.nodes))
    save_facts(context, {"command_problem": problem})
    context.record(COMMAND_STEP, problem=problem)


def _list_emptied(context: Context) -> list[str]:
    """Return the hosts that become an empty standby. After a handover, the target has all of their data."""
    return list_reachable_others(context) if get_facts(context).get("stopping") else []


def intend_mark(context: Context) -> None:
    """Record the change as complete."""
    outdated = set(get_progress(context).record["outdated"]) - set(_list_emptied(context))
    change_record(
        context, {"active": context.settings.get(FailoverOptions).to, "complete": True, "outdated": sorted(outdated)}
    )


def request_mark(context: Context) -> list[Operation]:
    """Ask every reachable host to write the record, and to let its snapshot agent act on it."""
    emptied = _list_emptied(context)
    timestamp = get_facts(context)["timestamp"]
    operations = []
    for host in [*list_reachable_others(context), *list_target(context)]:
        if host in emptied:
            operations.append(on_host(context, host, ["set_aside", "record", "start_agent"], timestamp=timestamp))
        else:
            operations.append(on_host(context, host, ["record", "start_agent"]))
    return operations


def note_mark(context: Context) -> None:
    """Note that the hosts know the active site, so that this journal no longer blocks the way back."""
    require("record the active site")(context)
    save_facts(context, {"marked": True})


def conclude(context: Context) -> None:
    """Complete the facts for the record. Fail if the clients were not moved, so that the next run tries again."""
    own = _list_checks(context)
    others = [check for check in context.state.get("checks", ()) if check["name"] != _ORIGIN_CHECK and check not in own]
    context.save({"checks": own + others})
    save_facts(context, {"actions": _list_actions(context)})
    if problem := get_facts(context)["command_problem"]:
        raise RecoveryError(
            f"The new site is active, but {problem.rstrip('.')}. The clients may still use the old site."
        )


def _list_checks(context: Context) -> list[dict[str, str]]:
    facts = get_facts(context)
    blocked = ", ".join(facts["lost"])
    stopped = ", ".join(get_plan(context).to_stop)
    if not blocked and not stopped:
        return facts["checks"]
    detail = f"blocked: {blocked or 'none'}; stopped: {stopped or 'none'}"
    return [*facts["checks"], {"name": "the old site is fenced", "result": PASSED, "detail": detail}]


def _list_actions(context: Context) -> list[str]:
    facts = get_facts(context)
    actions = []
    if facts["returned"]:
        paths = ", ".join(format_backups(context.state.get("outdated_data", {})))
        outcome = f"That data is set aside in {paths}." if paths else "It is stopped now."
        actions.append(f"{describe_returned(facts['returned'])} {outcome} {RUNBOOK}")
    # A host that an interrupted run has declared lost may have joined since then.
    lost = [host for host in facts["lost"] if host not in list_target(context)]
    if lost:
        actions.append(f"Keep {', '.join(lost)} switched off. If they return, they must be stopped. {RUNBOOK}")
    if running := list_running(context, lost):
        text = (
            f"The server on {', '.join(running)} is running now, and may accept writes that the active site never gets."
        )
        advice = f"Run this playbook again without vault_failover_lost, so that it stops that server. {RUNBOOK}"
        context.report(OpenPoint(text, Fix(advice)))
    return actions


def request_unlock(context: Context) -> list[Operation]:
    """Ask to remove the locks while the journal still has their ID, so that a killed run cannot leave them behind."""
    run = context.run
    hosts = [] if run.check_mode else run.locked_hosts
    return [on_host(context, host, ["unlock"], id=run.holder["id"]) for host in hosts]


def note_unlock(context: Context) -> None:
    """Leave no lock for the playbook to remove."""
    context.run.locked_hosts = []
