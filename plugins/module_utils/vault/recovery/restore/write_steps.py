# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps that write the data directories of empty nodes, and start the servers on them.

Until a server has applied an entry, a written database has nothing that the snapshot lacks. So a run that fails before
that, and the run after a kill, withdraw the databases. The nodes are then empty again, and every check is repeated
before a server starts with data.
"""

from __future__ import annotations

from typing import Any

from ....base.errors import RecoveryError
from ....vault_api.nodes.cluster import read_cluster, wait_for
from ..common.failure_steps import get_failure
from ..common.join_steps import unseal_members
from ..engine.context import Context
from ..engine.facts import NEW_NODES, State
from ..engine.operations import find_backups, format_backups, get_host, list_problems, make_timestamp, on_nodes
from ..engine.run import Operation
from ..report.summary import BEGIN_RESTORE
from .host_steps import START_SECONDS, STOP_SECONDS, refuse_without_restart, wait_down
from .nodes import needs_restart
from .planning.method import is_large
from .preflight_steps import has_leader, note_origin, request_origin
from .progress import RestoreRun

SERVING_STEP = "Start the servers on the written data"


def intend_stop(context: Context) -> None:
    """Record the nodes, so that a later run finds them even if they are down. No fact about earlier data applies."""
    nodes = context.journal.get(RestoreRun).plan.written_nodes
    context.save({**NEW_NODES, "risks": context.state.get("risks"), "written": [node["url"] for node in nodes]})


def request_stop(context: Context) -> list[Operation]:
    """Ask to stop the nodes to write. The others keep running, and join later."""
    return on_nodes(context, context.state["written"], "stop")


def note_stop(context: Context) -> None:
    """Check that the nodes are down. If the command has stopped none of them, use the server's API instead."""
    problems = list_problems(context.answers)
    urls = context.state["written"]
    cluster = wait_down(context, urls, 0 if problems else STOP_SECONDS)
    running = [url for url in urls if cluster[url].up]
    if not running:
        context.record("Stop the empty nodes", nodes=urls)
        return

    problem = f"{', '.join(running)} still responded after the stop command. {problems}".strip()
    if running != urls:
        raise refuse_without_restart(problem)
    context.save({"written": []})
    if needs_restart(context.journal):
        raise refuse_without_restart(problem)
    progress = context.journal.get(RestoreRun)
    progress.controls = False
    progress.plan.written_nodes = []
    problem += " The playbook restores through the server's API instead, and cannot restart the nodes."
    context.record("The nodes did not stop", problem=context.hide(problem))


def intend_write(context: Context) -> None:
    """Record the snapshot. A server that starts on it loads its keys and its mounts, and so needs no restart."""
    facts: State = {"restore": "begun", "snapshot": context.state["chosen"], "restarted": True}
    context.record(BEGIN_RESTORE, facts)


def request_write(context: Context) -> list[Operation]:
    """Ask each host to write its database. While a large one is written, the source cluster may return."""
    progress, chosen = context.journal.get(RestoreRun), context.state["chosen"]
    peers = [{"id": node["id"], "address": node["address"]} for node in progress.plan.written_nodes]
    urls = context.state["written"]
    operations = _on_data(context, urls, "write_data", snapshot=chosen["path"], sha256=chosen["sha256"], peers=peers)
    if progress.origin_urls and is_large(chosen):
        operations += request_origin(context)
    return operations


def note_write(context: Context) -> None:
    """Check the answers. From here on, a server may start."""
    if problems := list_problems(_select(context, "write_data")):
        raise RecoveryError(f"Cannot write the data directories. {problems}")
    if _select(context, "query"):
        note_origin(context)
    context.record("Write the data directories", {"restore": "done"}, nodes=context.state["written"])


def request_start(context: Context) -> list[Operation]:
    """Ask to start the written nodes."""
    return on_nodes(context, context.state["written"], "start")


def note_start(context: Context) -> None:
    """Fail if a start command has failed."""
    if problems := list_problems(context.answers):
        raise RecoveryError(f"Cannot start the servers on the written data. {problems}")


def await_leader(context: Context) -> None:
    """Unseal the written nodes, and wait until one of them leads."""
    urls = [url for url in context.state["written"] if url in context.nodes]
    if not urls:
        return
    timeout = context.settings.wait_timeout
    nodes = context.pollers(urls)
    # A server unseals itself right after its start, or its seal does not work.
    start_timeout = min(START_SECONDS, timeout) + context.load_seconds
    wait_for(nodes, "reachable", start_timeout, 0.1)
    unseal_members(context, urls)
    wait_for(nodes, "unsealed", start_timeout, 0.1)
    cluster = wait_for(nodes, "active", timeout + context.load_seconds, 0.1)
    cluster_id = next(node.cluster_id for node in cluster.nodes if node.http_status == 200)
    context.record(SERVING_STEP, {"restored_cluster_id": context.clean(cluster_id)})


def request_halt(context: Context) -> list[Operation]:
    """Ask to stop the written nodes, and whether a server has used its data. A node that may serve keeps running."""
    restore, urls = context.state.get("restore"), _list_written(context)
    if not restore:
        return []
    if restore == "done" and has_leader(context):
        # Without the cluster ID of a manifest, only the database shows that the leader is not of another cluster.
        manifest = context.state["chosen"].get("manifest") or {}
        return [] if manifest.get("cluster_id") else _on_data(context, urls, "inspect_data", is_running=True)
    serving = []
    if restore == "begun":
        # This recovery has started no server, so an unsealed node may belong to another cluster.
        nodes = read_cluster(context.pollers(urls)).nodes if urls else []
        serving = [node.url for node in nodes if node.initialized and not node.sealed]
    halted = [url for url in urls if url not in serving]
    return [
        *on_nodes(context, halted, "stop"),
        *_on_data(context, halted, "inspect_data"),
        *_on_data(context, serving, "inspect_data", is_running=True),
    ]


def note_halt(context: Context) -> None:
    """Decide whether the data can go. Only stopped servers can answer that, because an election may end any moment."""
    progress = context.journal.get(RestoreRun)
    progress.may_withdraw = False
    if not context.state.get("restore"):
        progress.halted_nodes = _list_written(context)
        return

    inspections = _select(context, "inspect_data")
    stopped_hosts = {get_host(answer) for answer in _select(context, "stop")}
    progress.halted_nodes = [url for url, host in context.run.hosts.items() if host in stopped_hosts]
    if any(answer.get("is_used") for answer in inspections):
        context.save({"restore": "done"})
    elif problems := list_problems(inspections):
        progress.halt_problem = context.hide(problems)
    elif inspections:
        progress.may_withdraw = True
    elif context.state.get("restore") == "begun":
        # No host shows whose data the nodes have, so the plan must judge them like any other cluster.
        _forget_data(context)


def note_halt_before_plan(context: Context) -> None:
    """Fail if the state of the data is unknown, because the next step would start the servers on it."""
    note_halt(context)
    if problem := context.journal.get(RestoreRun).halt_problem:
        raise RecoveryError(
            f"Cannot check the data that the interrupted run has written. {problem} The nodes stay stopped, and no "
            "data was changed. Repair that host, or move its data aside. If the host is lost, leave it out of the "
            "inventory. Then run the playbook again."
        )


def request_withdrawal(context: Context) -> list[Operation]:
    """Ask to delete what an interrupted run has written."""
    return _on_data(context, _list_written(context), "withdraw_data")


def note_withdrawal(context: Context) -> None:
    """Start the recovery over. The next step starts the empty nodes."""
    if problems := list_problems(context.answers):
        raise RecoveryError(f"Cannot remove the unused data of the interrupted run. {problems}")
    _forget_data(context)
    context.record("Remove the unused data of the interrupted run")


def request_roll_back(context: Context) -> list[Operation]:
    """Ask to move the unused data aside. A drill leaves no copy of the data."""
    if not context.journal.get(RestoreRun).may_withdraw:
        return []
    timestamp = None if context.settings.is_drill else make_timestamp()
    return _on_data(context, _list_written(context), "withdraw_data", timestamp=timestamp)


def note_roll_back(context: Context) -> None:
    """Add the state of the nodes to the error."""
    failure, progress = get_failure(context), context.journal.get(RestoreRun)
    if paths := format_backups(find_backups(context.answers)):
        failure.aftermath.append(f"The written files are in {', '.join(paths)}. You can delete them.")
    if problems := progress.halt_problem or context.hide(list_problems(context.answers)):
        # A server that starts now could serve the data that this run has refused.
        progress.halted_nodes = []
        failure.aftermath.append(
            f"The rollback is incomplete. {problems} The written nodes stay stopped. Do not start them: the next run "
            "of the playbook does that after its checks."
        )
    elif context.answers:
        failure.was_rolled_back = True
        failure.snapshot = context.state.get("snapshot")
        failure.aftermath.append("No server has used the snapshot's data, and this recovery has left none in place.")
        _forget_data(context)


def request_start_halted(context: Context) -> list[Operation]:
    """Ask to start the nodes that are empty again, or whose data a server has already used."""
    return on_nodes(context, context.journal.get(RestoreRun).halted_nodes, "start")


def note_start_halted(context: Context) -> None:
    """Add the nodes that stay down to the error."""
    failure = get_failure(context)
    failure.was_rolled_back = failure.was_rolled_back or bool(context.answers)
    if problems := list_problems(context.answers):
        failure.aftermath.append(f"Cannot start the nodes again. {context.hide(problems)}")
    elif not context.state.get("restore"):
        context.save({"written": []})


def _select(context: Context, name: str) -> list[dict[str, Any]]:
    return [answer for answer in context.answers if answer["item"]["name"] == name]


def _forget_data(context: Context) -> None:
    """The nodes stay in the journal until they run again. A later run must not take their hosts for blank ones."""
    context.save({**NEW_NODES, "risks": context.state.get("risks"), "written": context.state["written"]})


def _list_written(context: Context) -> list[str]:
    """The operator may have left a lost node out of this run."""
    return [url for url in context.state["written"] if url in context.run.hosts]


def _on_data(context: Context, urls: list[str], name: str, **options: object) -> list[Operation]:
    paths = context.state["data_directories"]
    operations = []
    for url in urls:
        operations += on_nodes(context, [url], name, path=paths[url], **options)
    return operations
