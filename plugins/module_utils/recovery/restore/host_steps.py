# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The steps that the playbook performs on hosts. Each has a function for its request, and one for the answers."""

from __future__ import annotations

import time
from collections.abc import Iterable, Mapping
from contextlib import suppress
from datetime import datetime, timezone
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from ...base.errors import Code, RecoveryError, VaultError
from ...base.files import read_regular
from ...base.text_files import decode_certificates
from ...base.untrusted import MAX_BYTES
from ...vault.cluster import wait_for
from ...vault.health import read_health
from ...vault.join import HAS_RAFT_STATE
from ...vault.pods import restart_statefulset
from ...vault.server_log import HALF_INITIALIZED
from ..engine.context import Context
from ..engine.facts import NEW_NODES, Operation, Restart
from ..engine.journal import INIT_FILE
from .decide import may_be_hung, nodes_to_start, nodes_to_stop, restart_reason, stopped_nodes
from .observation import archive_keys

STOP_SECONDS = 10.0
"""Seconds for a node to close its port after its stop command has returned."""
START_SECONDS = 30.0
"""Seconds for a node to open its port after its start command has returned."""
_MANUAL_RESTART = (
    "The recovery is not complete: the snapshot is restored, but {reason}, and the playbook cannot restart these "
    "nodes. Stop Vault on all nodes, then start it on all nodes. Do not delete their data."
)


def on_hosts(context: Context, nodes: Iterable[str], name: str, **options: Any) -> list[Operation]:
    """Return the same operation for the host of each node."""
    return [{"host": context.run["hosts"][url], "name": name, "options": options, "request": ""} for url in nodes]


def list_problems(answers: Iterable[Mapping[str, Any]]) -> str:
    """Return the failed operations as sentences."""
    failed = [answer for answer in answers if answer.get("error")]
    return " ".join(f"{one['item']['host']} ({one['item']['name']}): {one['error'].rstrip('.')}." for one in failed)


def read_ca(context: Context) -> str | None:
    """Return the CA certificates as text, for a host that does not have the file."""
    with suppress(OSError):
        if context.settings.ca_cert:
            return decode_certificates(read_regular(Path(context.settings.ca_cert).resolve(), MAX_BYTES))
    return None


def request_inspection(context: Context) -> list[Operation]:
    """Ask each host to lock itself, and to report its space, its server and whether it reaches the source cluster."""
    settings, run, seen = context.settings, context.run, context.state.get("seen_empty", ())
    nodes = context.observe().items()
    first = [url for url in context.nodes[:1] if url in run["hosts"] and context.state.get("init_shares")]
    context.state["seen_empty"] = [url for url, node in nodes if node.empty or (url in seen and not node.up)]
    common = {
        "holder": run["holder"],
        "force_unlock": settings.force_unlock,
        "snapshot": context.state["chosen"],
        "origin_urls": run["origin_urls"],
        "ca_certificates": read_ca(context) if run["origin_urls"] else None,
        "create_directories": settings.create_directories,
        "directory_prefixes": settings.directory_prefixes,
    }
    reports = [one for url in run["hosts"] for one in on_hosts(context, [url], "inspect", port=_port(url), **common)]
    return [*reports, *on_hosts(context, first, "read_log")]


def _port(url: str) -> int:
    with suppress(ValueError):
        return urlsplit(url).port or 443
    return 443


def note_inspection(context: Context) -> None:
    """Keep the reports of the hosts."""
    run = context.run
    names = ("lock", "server", "data_directory", "origin_responses", "stop_problem", "error")
    inspected = [answer for answer in context.answers if answer["item"]["name"] == "inspect"]
    reports = {answer["item"]["host"]: {name: answer.get(name) for name in names} for answer in inspected}
    # A log can be older than the data. If the node reports its state, the plan decides from that.
    run["half_initialized"] = any(answer.get("cause") == HALF_INITIALIZED for answer in context.answers) and (
        not read_health(context.pollers(context.nodes)[0]).reachable
    )
    run["reports"] = reports
    found = {url: path for url, host in run["hosts"].items() if (path := reports[host]["data_directory"])}
    context.state["data_directories"] = {**context.state.get("data_directories", {}), **found}
    run["controls"] = len(reports) == len(context.nodes) and not any(one["stop_problem"] for one in reports.values())
    if reports:
        run["locks"] = [{"item": host, **(one["lock"] or {"msg": one["error"]})} for host, one in reports.items()]


def request_start(context: Context) -> list[Operation]:
    """Ask to start the nodes that an interrupted recovery finds down."""
    urls = nodes_to_start(context.state, context.observe())
    hung = [url for url in urls if may_be_hung(context.state, url)]
    return [*on_hosts(context, hung, "stop"), *on_hosts(context, urls, "start")]


def note_start(context: Context) -> None:
    """Wait for the started nodes. If a node stays down, the plan refuses it."""
    answers = [answer for answer in context.answers if answer["item"]["name"] == "start"]
    if problems := list_problems(answers):
        context.warn(f"Cannot start a node that is down. {problems}")
    started = {answer["item"]["host"] for answer in answers if not answer.get("error")}
    if urls := [url for url, host in context.run["hosts"].items() if host in started]:
        with suppress(VaultError):
            wait_for(context.pollers(urls), "reachable", min(START_SECONDS, context.settings.wait_timeout))
        context.record("Start the nodes that were down", nodes=urls)


def request_set_aside(context: Context) -> list[Operation]:
    """Ask to move the data that this recovery has created to a subdirectory, and to start those nodes empty."""
    return _set_aside(context, context.plan["set_aside"])


def request_set_aside_first(context: Context) -> list[Operation]:
    """Ask the same for a first node that cannot start, because it died while this recovery initialized it."""
    return _set_aside(context, context.nodes[:1])


def _set_aside(context: Context, urls: list[str]) -> list[Operation]:
    paths, timestamp = context.state["data_directories"], f"{datetime.now(timezone.utc):%Y%m%dT%H%M%SZ}"
    moves = [one for url in urls for one in on_hosts(context, [url], "set_aside", path=paths[url], timestamp=timestamp)]
    return [*on_hosts(context, urls, "stop"), *moves, *on_hosts(context, urls, "start")]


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
    moved = [f"{one['item']['host']}:{one['backup_path']}" for one in context.answers if one.get("backup_path")]
    context.say([f"The data of the interrupted run is in {path}." for path in moved])
    if problems := list_problems(context.answers):
        raise RecoveryError(f"Cannot set the data of the interrupted recovery aside. {problems} No data was deleted.")
    hosts = {answer["item"]["host"] for answer in context.answers}
    urls = [url for url, host in context.run["hosts"].items() if host in hosts]
    wait_for(context.pollers(urls), "reachable", context.settings.wait_timeout)
    return moved


def request_stop(context: Context) -> list[Operation]:
    """Ask to stop the other nodes, which have just reported that they are empty."""
    cluster = context.observe()
    urls = nodes_to_stop(context.state, cluster)
    context.save({"stopped": [*stopped_nodes(context.state, cluster), *urls]})
    return on_hosts(context, urls, "stop")


def note_stop(context: Context) -> None:
    """Check that the nodes are down. If the command has stopped none of them, restore on all nodes instead."""
    state, problems = context.state, list_problems(context.answers)
    wanted, deadline = state["stopped"], time.monotonic() + (0 if problems else STOP_SECONDS)
    while len(stopped := stopped_nodes(state, context.observe())) < len(wanted) and time.monotonic() < deadline:
        time.sleep(0.1)
    context.save({"stopped": stopped})
    if running := ", ".join(url for url in wanted if url not in stopped):
        problem = f"{running} still responded after the stop command. {problems}".strip()
        context.run["controls"] = False
        if stopped or needs_restart(context):
            raise refuse_without_restart(problem)
        problem += " The playbook restores on all nodes instead, and cannot restart them."
        context.warn(problem)
        context.record("The other nodes did not stop", problem=context.hide(problem))
    elif context.answers:
        context.record("Stop the other nodes")


def needs_restart(context: Context) -> bool:
    """Return whether the plan cannot succeed without a restart after the restore."""
    return context.plan["standby_reads"] or bool(context.run["excluded"] and context.plan["seal_type"] != "shamir")


def refuse_without_restart(problem: str) -> RecoveryError:
    """Return the error for a stop command that does not work."""
    return RecoveryError(
        f"Cannot recover this cluster: the nodes must restart after the restore, but the playbook cannot stop them. "
        f"{problem} Nothing was restored. Give Ansible root access to these hosts, or correct "
        "vault_recovery_stop_command and vault_recovery_start_command. To restart the nodes yourself, list them in "
        "vault_recovery_nodes and use an inventory without them."
    )


def _get_reason(context: Context) -> Restart:
    repair = context.run.get("repair")
    return Restart[repair] if repair else restart_reason(context.state) or Restart.ONE_NODE


def request_restart(context: Context) -> list[Operation]:
    """Ask to stop all nodes, then to start all. A node that restarts alone loses its Raft connection."""
    run, reason = context.run, _get_reason(context)
    if run["kubernetes"]:
        return []
    if not run["controls"] and not (reason is Restart.ONE_NODE and len(run["hosts"]) == len(context.nodes)):
        code = Code.MISSED_KEYS if reason is Restart.MISSED_KEYS else None
        raise RecoveryError(_MANUAL_RESTART.format(reason=reason.value)).with_code(code)
    return [*on_hosts(context, context.running, "stop"), *on_hosts(context, context.nodes, "start")]


def note_restart(context: Context) -> None:
    """Record the restart after the restore. It has also repaired a node that missed the keys."""
    note_repair(context)
    context.run["repair"] = None


def note_repair(context: Context) -> None:
    """Record the restart. Pods need no host, so they restart here."""
    reason = _get_reason(context)
    if context.run["kubernetes"]:
        goal = "reachable" if context.plan["seal_type"] == "shamir" else "unsealed"
        restart_statefulset(context.statefulset, context.connection, context.nodes, goal, [], 300.0)
    if problems := list_problems(context.answers):
        if reason is not Restart.TEMPORARY_NAME:
            raise RecoveryError(f"The snapshot is restored, but the restart of the nodes failed. {problems}")
        # A wrong name must not fail the recovery. The next step fails if a node does not return.
        context.warn(f"Cannot restart the nodes. {problems}")
    else:
        context.record(f"Restart every node: {reason.value}", {"stopped": [], "restarted": True})


def request_join_logs(context: Context) -> list[Operation]:
    """Ask for the last error of the hung nodes. With retry_join, only the log shows why a Shamir node cannot join."""
    return on_hosts(context, context.run["hung"], "read_log")


def note_join_logs(context: Context) -> None:
    """Empty the hung nodes if they were interrupted while they joined. Otherwise report their errors."""
    if not all(HAS_RAFT_STATE in answer.get("line", "") for answer in context.answers):
        raise RecoveryError(" ".join(context.run["hung"].values()))
    context.run["rejoin"] = list(context.run["hung"])


def request_rejoin(context: Context) -> list[Operation]:
    """Ask to set the data of the nodes aside that have never received the restored data, and cannot receive it."""
    return _set_aside(context, context.run["rejoin"])


def note_rejoin(context: Context) -> None:
    """Record where their data is."""
    context.record("Set the data of the nodes aside that cannot join", to=_check_set_aside(context))
