# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The step in which the recovered nodes take over the backups. playbooks/tasks/take_over.yml does the work."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from ..engine.context import Context
from ..engine.facts import Backups
from ..engine.operations import on_hosts
from ..engine.run import Operation
from ..engine.settings import TAKEOVER_KEYS
from ..engine.step import OnHosts
from ..restore.succession import describe_restore
from .progress import RebuildRun


def ask_keys(context: Context, *, has_agents: bool = False) -> None:
    """Get the secrets of the takeover before the first change."""
    context.keep_answer(TAKEOVER_KEYS, context.inventory.ask_takeover_keys(has_agents))


def describe_takeover(context: Context) -> dict[str, Any]:
    """Return the input of the tasks. From now on, ``latest`` means another snapshot than a resumed run needs."""
    context.state["taken_over_from"] = context.state["chosen"].get("name", "")
    request = describe_nodes(context)
    if context.run.kubernetes or has_built_hosts(context):
        request["note"] = describe_restore(context)
    return request


def has_built_hosts(context: Context) -> bool:
    """Return whether this run has installed the servers. Their hosts then have no agent that could be checked."""
    return context.journal.get(RebuildRun).installs


def describe_nodes(context: Context) -> dict[str, Any]:
    """Return the input of the tasks."""
    run, settings = context.run, context.settings
    units = {host: known.get("unit", "") for host, known in run.host_settings.items()}
    nodes = {host: {"url": url, "service": units.get(host, "")} for url, host in run.hosts.items()}
    request = {"nodes": nodes, "ca_cert": settings.ca_cert, "tls_server_name": settings.tls_server_name}
    if run.kubernetes:
        return {**request, "kubernetes": run.kubernetes, "urls": run.nodes}
    return request


def note_takeover(context: Context) -> None:
    """Record whether the backups run. The data is readable, so a problem does not fail the recovery."""
    (result,) = context.answers
    sentences = [f"The store has the new snapshot {result['snapshot']}."] if result["snapshot"] else []
    has_lost_hosts = "rebuild" in context.state and bool(context.run.hosts)
    if result["problem"]:
        sentences += [result["problem"], "To finish the takeover, run protect_vault."]
    elif has_lost_hosts:
        sentences.append("The logins of the lost hosts stay valid until you run protect_vault.")
    detail = context.hide(" ".join([*sentences, *result["notes"]]))
    needs_protect = bool(result["problem"]) or has_lost_hosts
    backups = Backups(running=bool(result["snapshot"]), detail=detail, needs_protect=needs_protect)
    context.record(
        "Take over the backups",
        {"backups": backups, "has_incomplete_takeover": bool(result["problem"])},
        snapshot=result["snapshot"],
    )


def note_missing_backups(context: Context) -> None:
    """Warn in the result of rebuild_vault, because an open point or a missing answer ends its run there."""
    backups = context.state.get("backups")
    if not (backups and backups["running"]):
        context.note("THE NEW HOSTS HAVE NO BACKUP. Unless this run continues with protect_vault, run that playbook.")


def _on_hosts(describe: Callable[[Context], dict[str, Any]]) -> OnHosts:
    def request(context: Context) -> list[Operation]:
        return on_hosts(context, ["localhost"], "take_over", **describe(context))

    return OnHosts("Start the backups, and update the kit", request, task="take_over")


AFTER_RESTORE = _on_hosts(describe_takeover)
AFTER_REPLACEMENT = _on_hosts(describe_nodes)
