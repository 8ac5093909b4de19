# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of a quorum recovery that change nodes: create a cluster of the survivors, and rejoin the lost nodes."""

from __future__ import annotations

from collections.abc import Callable

from ....base.errors import QuorumError, VaultMissedRestoreError
from ....vault_api.nodes.cluster import wait_for
from ..common.join_steps import join_nodes, unseal_members
from ..engine.context import Context
from ..engine.operations import get_host, list_problems, on_hosts
from ..engine.procedure_options import QuorumOptions
from ..engine.run import Operation
from . import pods
from .plan import Plan
from .preflight_steps import get_pod_path
from .progress import QuorumRun, StrayNode

_POD_SECONDS = 300.0


def _get_plan(context: Context) -> Plan:
    return context.journal.get(QuorumRun).plan


def _get_timestamp(context: Context) -> str:
    return str((context.state["quorum"] or {})["timestamp"])


def require(goal: str) -> Callable[[Context], None]:
    """Return a step that fails unless its operations have succeeded on every host."""

    def check(context: Context) -> None:
        if problems := list_problems(context.answers):
            raise QuorumError(f"Cannot {goal}. {problems} No data was deleted.")

    return check


def stop_lost(context: Context) -> list[Operation]:
    """Ask to stop the lost nodes whose hosts are reachable."""
    return on_hosts(context, _get_plan(context).to_reset, "stop")


def move_lost(context: Context) -> list[Operation]:
    """Ask to move their data aside."""
    return on_hosts(context, _get_plan(context).to_reset, "set_aside", timestamp=_get_timestamp(context))


def stop_survivors(context: Context) -> list[Operation]:
    """Ask to stop the survivors."""
    return on_hosts(context, _get_plan(context).survivors, "stop")


def copy_survivors(context: Context) -> list[Operation]:
    """Ask to copy the data of the survivors aside."""
    return on_hosts(context, _get_plan(context).survivors, "copy", timestamp=_get_timestamp(context))


def note_copy(context: Context) -> None:
    """Keep the path of the copy for the record."""
    require("copy the data of the survivors")(context)
    context.journal.get(QuorumRun).backup = context.answers[0]["backup_path"]


def write_peers(context: Context) -> list[Operation]:
    """Ask to write the same peers.json on every survivor."""
    plan = _get_plan(context)
    return on_hosts(context, plan.survivors, "write_peers", peers=plan.peers)


def start_survivors(context: Context) -> list[Operation]:
    """Ask to start the survivors."""
    return on_hosts(context, _get_plan(context).survivors, "start")


def note_survivors(context: Context) -> None:
    """Record that the survivors have started with their peers.json."""
    require("start the survivors")(context)
    if _get_plan(context).moves:
        context.note(
            "The members have new IDs or addresses. Check retry_join, your clients and the monitoring, and run "
            "protect_vault with this inventory to update the backup agents and the kit."
        )
    context.record("Create a cluster of the survivors", backup=context.journal.get(QuorumRun).backup)


def recover_pods(context: Context) -> None:
    """Copy the data of the surviving pods aside, write peers.json, and restart these pods."""
    plan = _get_plan(context).to_dict()
    backup = pods.recover_pods(context.statefulset, plan, get_pod_path(context), _get_timestamp(context), _POD_SECONDS)
    context.record("Create a cluster of the survivors", backup=backup)


def wait_leader(context: Context) -> None:
    """Wait until the survivors serve requests. With a Shamir seal, Vault reads peers.json only when it is unsealed."""
    progress = context.journal.get(QuorumRun)
    timeout = context.settings.get(QuorumOptions).wait_timeout
    survivors = context.pollers(context.nodes)
    wait_for(survivors, "reachable", timeout, 0.1)
    unseal_members(context, context.nodes)
    wait_for(survivors, "serving", timeout, 0.1)
    context.run.nodes = [*context.nodes, *progress.get_urls(progress.plan.to_rejoin)]
    context.record("The surviving nodes are serving requests", {"survivors_served": True})


def start_lost(context: Context) -> list[Operation]:
    """Ask to start the next lost node, and to wait until it has opened the empty directory."""
    hosts = context.journal.get(QuorumRun).to_start[:1]
    return [*on_hosts(context, hosts, "start"), *on_hosts(context, hosts, "await_data")]


def note_lost(context: Context) -> None:
    """Note a node that must stop again, because it has not opened the empty directory."""
    progress = context.journal.get(QuorumRun)
    opened = context.answers[-1]
    progress.started.append(get_host(opened))
    if opened.get("in_use"):
        require("start a lost node")(context)
    else:
        progress.stray = StrayNode(get_host(opened), context.hide(list_problems(context.answers)))


def _get_stray(context: Context) -> StrayNode:
    return context.journal.get(QuorumRun).stray or StrayNode("", "")


def stop_stray(context: Context) -> list[Operation]:
    """Ask to stop the node that does not use the empty directory."""
    return on_hosts(context, [_get_stray(context).host], "stop")


def refuse_stray(context: Context) -> None:
    """Fail, so that no second node starts with old data."""
    stray = _get_stray(context)
    problems = list_problems(context.answers)
    outcome = f"Stop Vault there now: the playbook could not. {problems}" if problems else "Vault is stopped again."
    details = f"{stray.problems} {outcome}".strip()
    raise QuorumError(
        f"Cannot rejoin {stray.host}: after the start command, Vault has no database open in vault_quorum_data_path. "
        f"Old data in another directory could create a second cluster. {details} The survivors are serving requests. "
        "Check Vault's log on this host, and compare 'path' in Vault's storage stanza with vault_quorum_data_path."
    )


def join(context: Context) -> None:
    """Let the lost nodes join. A node that unseals itself gets a second chance to load the keys."""
    try:
        join_nodes(context, context.nodes)
    except VaultMissedRestoreError:
        if context.run.is_shamir:
            raise
        context.journal.get(QuorumRun).has_missed_keys = True


def join_again(context: Context) -> None:
    """Wait for the nodes once more. No snapshot has replaced keys or data, so a restart would repair nothing."""
    join_nodes(context, context.nodes)
