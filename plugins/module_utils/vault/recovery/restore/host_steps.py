# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The steps that the playbook performs on hosts. Each has a function for its request, and one for the answers."""

from __future__ import annotations

from contextlib import suppress

from ....base.errors import Code, RecoveryError, VaultError
from ....base.waiting import poll
from ....vault_api.nodes.cluster import read_cluster, wait_for
from ....vault_api.nodes.health import read_health
from ....vault_api.nodes.join import HAS_RAFT_STATE
from ....vault_api.server_log import HALF_INITIALIZED
from ..common.lock_steps import note_host_locks
from ..engine.context import Cluster, Context
from ..engine.facts import NEW_NODES
from ..engine.journal import INIT_FILE
from ..engine.operations import (
    find_backups,
    format_backups,
    get_host,
    get_port,
    list_problems,
    make_timestamp,
    on_nodes,
    read_ca,
)
from ..engine.run import Operation
from .nodes import may_be_hung, nodes_to_start, restart_reason
from .observation import archive_keys
from .pod_steps import restart_pods
from .progress import HungNodes, LockedOutNodes, NeedsRestart, Restart, RestoreRun

STOP_SECONDS = 10.0
"""Seconds for a node to close its port after its stop command has returned."""
START_SECONDS = 30.0
"""Seconds for a node to open its port after its start command has returned."""
_MANUAL_RESTART = (
    "The recovery is not complete: the snapshot is restored, but {reason}, and the playbook cannot restart these "
    "nodes. Stop Vault on all nodes, then start it on all nodes. Do not delete their data."
)


def note_empty_nodes(context: Context) -> None:
    """Remember the nodes that are empty. A later run may start them, even if this run changes nothing."""
    seen = context.state.get("seen_empty", ())
    nodes = context.observe().items()
    context.state["seen_empty"] = [url for url, node in nodes if node.empty or (url in seen and not node.up)]


def request_inspection(context: Context) -> list[Operation]:
    """Ask each host to lock itself, and to report its space, its server and whether it reaches the source cluster."""
    settings = context.settings
    progress = context.journal.get(RestoreRun)
    # Each query waits for the lost machines.
    has_asked = set(context.run.hosts.values()).issubset(progress.origin_responses)
    origin_urls = [] if has_asked else progress.origin_urls
    options = {
        "holder": context.run.holder,
        "force_unlock": settings.force_unlock,
        "snapshot": context.state["chosen"],
        "origin_urls": origin_urls,
        "ca_certificates": read_ca(context) if origin_urls else None,
        "create_directories": settings.create_directories,
        "directory_prefixes": settings.directory_prefixes,
    }
    operations = []
    for url in context.run.hosts:
        operations += on_nodes(context, [url], "inspect", port=get_port(url), **options)
    first = context.nodes[0]
    if context.state.get("init_shares") and first in context.run.hosts:
        operations += on_nodes(context, [first], "read_log")
    return operations


def note_inspection(context: Context) -> None:
    """Keep the reports of the hosts."""
    progress = context.journal.get(RestoreRun)
    names = ("lock", "server", "data_directory", "membership", "has_agent", "origin_responses", "stop_problem", "error")
    inspected = [answer for answer in context.answers if answer["item"]["name"] == "inspect"]
    reports = {get_host(answer): {name: answer.get(name) for name in names} for answer in inspected}
    for host, report in reports.items():
        if not report["origin_responses"] and host in progress.origin_responses:
            report["origin_responses"] = progress.origin_responses[host]
    progress.origin_responses = {}
    progress.reports = reports
    changed = [host for host, report in reports.items() if (report["server"] or {}).get("changed")]
    if changed and not context.run.check_mode:
        context.run.preparations.append(f"This run has created audit log directories on {', '.join(changed)}.")
    progress.is_half_initialized = _is_half_initialized(context)
    can_stop_all = not any(report["stop_problem"] for report in reports.values())
    progress.controls = len(reports) == len(context.nodes) and can_stop_all
    directories = context.state.setdefault("data_directories", {})
    for url, host in context.run.hosts.items():
        if path := reports[host]["data_directory"]:
            directories[url] = path
    locks = [{"item": host, **(one["lock"] or {"msg": one["error"]})} for host, one in reports.items()]
    if locks:
        note_host_locks(context, locks)


def _is_half_initialized(context: Context) -> bool:
    is_logged = any(answer.get("cause") == HALF_INITIALIZED for answer in context.answers)
    # A log can be older than the data. If the node reports its state, the plan decides from that.
    return is_logged and not read_health(context.pollers(context.nodes)[0]).reachable


def request_start(context: Context) -> list[Operation]:
    """Ask to start the nodes that an interrupted recovery finds down."""
    urls = nodes_to_start(context.journal, context.observe())
    hung = [url for url in urls if may_be_hung(context.state, url)]
    return [*on_nodes(context, hung, "stop"), *on_nodes(context, urls, "start")]


def note_start(context: Context) -> None:
    """Wait for the started nodes. If a node stays down, the plan refuses it."""
    answers = [answer for answer in context.answers if answer["item"]["name"] == "start"]
    if problems := list_problems(answers):
        context.note(f"Cannot start a node that is down. {problems}")
    started = {get_host(answer) for answer in answers if not answer.get("error")}
    if urls := [url for url, host in context.run.hosts.items() if host in started]:
        with suppress(VaultError):
            wait_for(context.pollers(urls), "reachable", min(START_SECONDS, context.settings.wait_timeout))
        context.record("Start the nodes that were down", {"readable_at": None}, nodes=urls)


def intend_set_aside(context: Context) -> None:
    """Record a cluster without keys. Once its first node is empty, nothing else shows whose data the others have."""
    if context.state.get("init_shares"):
        nodes = read_cluster(context.pollers(context.journal.get(RestoreRun).plan.set_aside)).nodes
        cluster_id = next((node.cluster_id for node in nodes if node.cluster_id), None)
        context.save({"unusable_cluster_id": context.clean(cluster_id)})


def request_set_aside(context: Context) -> list[Operation]:
    """Ask to move the data that this recovery has created to a subdirectory, and to start those nodes empty."""
    return _set_aside(context, context.journal.get(RestoreRun).plan.set_aside)


def request_set_aside_first(context: Context) -> list[Operation]:
    """Ask the same for a first node that cannot start, because it died while this recovery initialized it."""
    return _set_aside(context, context.nodes[:1])


def _set_aside(context: Context, urls: list[str]) -> list[Operation]:
    paths = context.state["data_directories"]
    timestamp = make_timestamp()
    operations = on_nodes(context, urls, "stop")
    for url in urls:
        operations += on_nodes(context, [url], "set_aside", path=paths[url], timestamp=timestamp)
    return operations + on_nodes(context, urls, "start")


def note_set_aside(context: Context) -> None:
    """Start the recovery over."""
    moved = _check_set_aside(context)
    if (context.directory / INIT_FILE).exists():
        archive_keys(context.directory / INIT_FILE)
    context.record(
        "Set the data of the interrupted run aside", {**NEW_NODES, "risks": context.state.get("risks")}, to=moved
    )


def _check_set_aside(context: Context) -> list[str]:
    """Show and return where the data is, after the emptied nodes have started."""
    moved = format_backups(find_backups(context.answers))
    context.say([f"The data of the interrupted run is in {path}." for path in moved])
    if problems := list_problems(context.answers):
        raise RecoveryError(f"Cannot set the data of the interrupted recovery aside. {problems} No data was deleted.")
    hosts = {get_host(answer) for answer in context.answers}
    urls = [url for url, host in context.run.hosts.items() if host in hosts]
    wait_for(context.pollers(urls), "reachable", context.settings.wait_timeout)
    return moved


def wait_down(context: Context, urls: list[str], timeout: float) -> Cluster:
    """Return the cluster as soon as these nodes are down, or after `timeout` seconds."""
    return poll(context.observe, timeout, 0.1, until=lambda cluster: not any(cluster[url].up for url in urls))


def refuse_without_restart(problem: str) -> RecoveryError:
    """Return the error for a stop command that does not work."""
    return RecoveryError(
        "Cannot recover this cluster: the nodes must restart, but the playbook cannot stop them. "
        f"{problem} Nothing was restored. Give Ansible root access to these hosts, or correct "
        "vault_recovery_stop_command and vault_recovery_start_command. To restart the nodes yourself, list them in "
        "vault_recovery_nodes and use an inventory without them."
    )


def _get_reason(context: Context) -> Restart:
    fault = context.journal.get(RestoreRun).fault
    if isinstance(fault, NeedsRestart):
        return Restart[fault.reason]
    return restart_reason(context.journal, context.settings.is_drill) or Restart.RAFT_KEYS


def request_stop_all(context: Context) -> list[Operation]:
    """Ask to stop all nodes. Only a node that was seen down counts as restarted."""
    return on_nodes(context, context.nodes, "stop")


def note_stop_all(context: Context) -> None:
    """Note the nodes that still run. This step must not fail, because the next one starts the other nodes."""
    problems = list_problems(context.answers)
    cluster = wait_down(context, context.nodes, 0 if problems else STOP_SECONDS)
    if running := ", ".join(url for url in context.nodes if cluster[url].up):
        problems = f"{running} still responded after the stop command. {problems}"
    progress = context.journal.get(RestoreRun)
    progress.awaits_start = True
    progress.stop_problem = context.hide(problems)


def request_restart(context: Context) -> list[Operation]:
    """Ask to stop all nodes, then to start all. A node that restarts alone loses its Raft connection."""
    if context.run.kubernetes:
        return []
    reason = _get_reason(context)
    if not context.journal.get(RestoreRun).controls:
        code = Code.MISSED_KEYS if reason is Restart.MISSED_KEYS else None
        raise RecoveryError(_MANUAL_RESTART.format(reason=reason.value)).with_code(code)
    running = [] if context.journal.get(RestoreRun).awaits_start else context.running
    return [*on_nodes(context, running, "stop"), *on_nodes(context, context.nodes, "start")]


def note_restart(context: Context) -> None:
    """Record the restart, which repairs every fault that needs one. Pods need no host, so they restart here."""
    reason = _get_reason(context)
    progress = context.journal.get(RestoreRun)
    progress.fault = None
    progress.awaits_start = False
    if context.run.kubernetes:
        restart_pods(context)
    problems = f"{progress.stop_problem} {list_problems(context.answers)}".strip()
    if not problems:
        context.record(f"Restart every node: {reason.value}", {"restarted": True, "readable_at": None})
    elif reason in (Restart.RAFT_KEYS, Restart.TEMPORARY_NAME):
        # The cluster serves without this restart, and the summary asks for it. A node that stays down fails JOIN.
        context.note(f"Cannot restart the nodes. {problems}")
    else:
        raise RecoveryError(f"The snapshot is restored, but the restart of the nodes failed. {problems}")


def _get_hung_nodes(context: Context) -> dict[str, str]:
    fault = context.journal.get(RestoreRun).fault
    return fault.errors if isinstance(fault, HungNodes) else {}


def request_join_logs(context: Context) -> list[Operation]:
    """Ask for the last error of the hung nodes. With retry_join, only the log shows why a Shamir node cannot join."""
    return on_nodes(context, _get_hung_nodes(context), "read_log")


def note_join_logs(context: Context) -> None:
    """Empty the hung nodes if they were interrupted while they joined. Otherwise report their errors."""
    errors = _get_hung_nodes(context)
    if not all(HAS_RAFT_STATE in answer.get("line", "") for answer in context.answers):
        raise RecoveryError(" ".join(errors.values()))
    context.journal.get(RestoreRun).fault = LockedOutNodes(list(errors))


def request_rejoin(context: Context) -> list[Operation]:
    """Ask to set the data of the nodes aside that have never received the restored data, and cannot receive it."""
    fault = context.journal.get(RestoreRun).fault
    return _set_aside(context, fault.urls if isinstance(fault, LockedOutNodes) else [])


def note_rejoin(context: Context) -> None:
    """Record where their data is."""
    context.journal.get(RestoreRun).fault = None
    context.record("Set the data of the nodes aside that cannot join", to=_check_set_aside(context))
