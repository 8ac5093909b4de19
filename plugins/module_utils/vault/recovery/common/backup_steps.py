# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The step that finds out whether the recovered cluster has backups. It never fails a recovery.

Only a takeover tests the store, with a new snapshot. The step sees no separate backup host, no node outside of the
inventory, and no pods without a takeover.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any

from ..engine.context import Context
from ..engine.facts import Backups
from ..engine.operations import get_host, list_problems, on_hosts
from ..engine.run import Operation

_COMMAND = "'ansible-playbook -i INVENTORY custodes.security_dr.protect_vault'"
_ACCEPT = (
    "If the next backup is flagged, or reports another cluster, run 'custodes snapshot --once --accept-flagged' "
    "where it ran."
)
_MAX_LOGINS = 3
"""The agents share a role ID, which Vault locks after five refusals. That would also lock out their new logins."""


def list_hosts(context: Context) -> list[str]:
    """Return the inventory hosts of the recovered nodes."""
    return [context.run.hosts[url] for url in context.nodes if url in context.run.hosts]


def request_check(
    context: Context, skipped: Collection[str] = (), note: Mapping[str, Any] | None = None
) -> list[Operation]:
    """Ask the hosts to keep the note, and to test their agents. The `skipped` hosts count as having no agent."""
    hosts = [host for host in list_hosts(context) if host not in skipped]
    operations = on_hosts(context, hosts[:_MAX_LOGINS], "check_backup", note=note, checks_login=True)
    return operations + on_hosts(context, hosts[_MAX_LOGINS:], "check_backup", note=note, checks_login=False)


def note_backups(context: Context) -> None:
    """Save the fact ``backups``. A later step that installs agents replaces it."""
    if context.check_cronjob:
        is_running, detail = context.check_cronjob()
        backups = Backups(running=is_running, detail=detail)
    elif context.takes_over is False:
        backups = _judge_copy(context)
    else:
        backups = _judge(context)
    backups["detail"] = context.hide(backups["detail"].strip())
    context.save({"backups": backups})


def _list_working(context: Context) -> list[str]:
    return [get_host(answer) for answer in context.answers if answer.get("has_agent") and not answer["problem"]]


def _judge_copy(context: Context) -> Backups:
    if working := ", ".join(_list_working(context)):
        detail = (
            f"This is a copy, but the agents on {working} are active. Unless they have a store of their own, run "
            "'systemctl disable --now custodes-snapshot.timer' there, and likewise for any custodes-raft-log.service."
        )
        return Backups(running=None, detail=detail)
    detail = (
        f"This is a rehearsal or a copy, which has no backups. To keep it, run {_COMMAND} outside of the kit, with "
        "another store. If it replaces production after all, run that command in the kit."
    )
    return Backups(running=None if _describe_unknown(context) else False, detail=detail)


def _judge(context: Context) -> Backups:
    is_prepared = bool(context.answers) and all(answer.get("expects_restore") for answer in context.answers)
    advice = _ACCEPT if context.state.get("restore") and not is_prepared else ""
    if context.settings.origin_isolated and not context.takes_over:
        advice = f"If this is a copy, it needs a store and a kit of its own. {advice}"
    if gaps := _describe_gaps(context):
        working = " or ".join(_list_working(context))
        extent = f"Snapshots are taken only while {working} leads." if working else "No node takes snapshots."
        extent = _describe_unknown(context) or extent
        detail = f"{extent} {gaps} Unless another host backs up this cluster, run protect_vault. {advice}"
        return Backups(running=False, detail=detail, needs_protect=True)
    if unknown := _describe_unknown(context):
        detail = f"{unknown} If no new snapshot reaches the store, run protect_vault. {advice}"
        return Backups(running=None, detail=detail, needs_protect=True)
    if untested := ", ".join(list_hosts(context)[_MAX_LOGINS:]):
        advice = f"The agent's login was not tested on {untested}. {advice}"
    return Backups(running=True, detail=advice)


def _describe_gaps(context: Context) -> str:
    answers = {get_host(answer): answer for answer in context.answers}
    hosts_by_problem: dict[str, list[str]] = {}
    for host in list_hosts(context):
        answer = answers.get(host, {})
        problem = answer["problem"] if answer.get("has_agent") else "no backup agent is installed"
        if problem and not answer.get("error"):
            hosts_by_problem.setdefault(problem.rstrip("."), []).append(host)
    return " ".join(f"{', '.join(hosts)}: {problem}." for problem, hosts in hosts_by_problem.items())


def _describe_unknown(context: Context) -> str:
    if len(list_hosts(context)) < len(context.nodes):
        return "The playbook inspects the backup only on hosts of the inventory."
    return list_problems(context.answers)
