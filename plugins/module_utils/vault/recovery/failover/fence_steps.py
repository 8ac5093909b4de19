# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps that decide which hosts run: clear and start the target site, and fence the old one."""

from __future__ import annotations

from datetime import datetime, timezone

from ....base.errors import RecoveryError
from ....vault_api.nodes.cluster import read_cluster, wait_for
from ..engine.context import Context
from ..engine.operations import find_backups
from ..engine.procedure_options import FailoverOptions
from ..engine.run import Operation
from .cases import RestoreStaged
from .progress import (
    change_record,
    get_facts,
    get_plan,
    get_progress,
    get_snapshot_directory,
    get_urls,
    list_others,
    list_reachable_others,
    list_target,
    save_facts,
)
from .site_requests import on_host, require


def request_clear(context: Context) -> list[Operation]:
    """Ask to stop the outdated nodes of the target site, and to set their data aside."""
    timestamp = get_facts(context)["timestamp"]
    return [on_host(context, host, ["stop", "set_aside"], timestamp=timestamp) for host in get_plan(context).to_reset]


def note_clear(context: Context) -> None:
    """Keep where the data of the returned hosts is, because it may have writes that no other node has."""
    returned = get_facts(context)["returned"]
    paths = {host: path for host, path in find_backups(context.answers).items() if host in returned}
    earlier = context.state.get("outdated_data", {})
    context.save({"outdated_data": {**earlier, **paths}})
    require("set the outdated data aside")(context)


def intend_open(context: Context) -> None:
    """Take the emptied hosts off the record's lists."""
    record = get_progress(context).record
    emptied = set(get_plan(context).to_reset)
    outdated = sorted(set(record["outdated"]) - emptied)
    blocked = sorted(set(record["blocked"]) - emptied)
    change_record(context, {"outdated": outdated, "blocked": blocked})


def request_open(context: Context) -> list[Operation]:
    """Ask to start the target site. If hosts were emptied, also ask the active site to stop blocking them."""
    to_start = _list_to_start(context)
    target = list_target(context)
    others = list_reachable_others(context)
    hosts, blocking = to_start, []
    if get_plan(context).to_reset:
        is_target_active = get_progress(context).record["active"] == context.settings.get(FailoverOptions).to
        hosts = [*others, *target]
        blocking = target if is_target_active else others
    addresses = _list_blocked_addresses(context)
    operations = []
    for host in hosts:
        # The fence goes before the record, so that a run that is killed in between still knows about it.
        actions = ["fence", "record"] if host in blocking else ["record"]
        if host in to_start:
            actions.append("start")
        operations.append(on_host(context, host, actions, addresses=addresses))
    return operations


def note_open(context: Context) -> None:
    """Record that the target site runs."""
    require("start the new site")(context)
    if context.answers:
        _wait_started(context)


def intend_fence(context: Context) -> None:
    """Record the target as the active site, every other host as outdated, and the addresses to block."""
    plan = get_plan(context)
    progress = get_progress(context)
    if plan.case.fences:
        blocked = sorted({*progress.record["blocked"], *plan.to_block})
        to = context.settings.get(FailoverOptions).to
        change_record(context, {"active": to, "complete": False, "outdated": list_others(context), "blocked": blocked})
    if not progress.record["complete"]:
        # A promoted node has forgotten the Raft addresses of the old site.
        earlier = get_facts(context).get("addresses", ())
        save_facts(context, {"addresses": sorted({*_list_blocked_addresses(context), *earlier})})


def request_fence(context: Context) -> list[Operation]:
    """Ask to stop the old nodes that are reachable. During a change, also ask the target site to block the others."""
    actions = ["record", "stop", "unblock_clients", "start_agent"]
    operations = [on_host(context, host, actions) for host in get_plan(context).to_stop]
    if not get_progress(context).record["complete"]:
        operations += [_request_block(context, host) for host in list_target(context)]
    return operations


def _request_block(context: Context, host: str) -> Operation:
    """Return the operation of a host of the target site. In an outage, it also does the work of the next steps."""
    facts = get_facts(context)
    case = get_plan(context).case
    staged = case.staged if isinstance(case, RestoreStaged) and not facts.get("fetched") else {}
    actions = ["record"]
    if facts["addresses"]:
        actions.append("fence")
    if host in _list_to_start(context):
        actions.append("start")
    if host == staged.get("host"):
        actions.append("export_staged")
    destination = get_snapshot_directory(context)
    return on_host(
        context, host, actions, addresses=facts["addresses"], snapshot=staged.get("name"), destination=destination
    )


def note_fence(context: Context) -> None:
    """Fail unless every old node is stopped or blocked, and record since when."""
    require("fence the old site")(context)
    if any(answer.get("files") for answer in context.answers):
        save_facts(context, {"fetched": True})
    stopped = get_plan(context).to_stop
    if stopped:
        _check_stopped(context, stopped)
    has_stopped_server = any(get_progress(context).reports[host]["running"] for host in stopped)
    is_first_fence = bool(context.answers) and "fenced_at" not in get_facts(context)
    if has_stopped_server or is_first_fence:
        save_facts(context, {"fenced_at": datetime.now(timezone.utc).isoformat(timespec="milliseconds")})
    _wait_started(context)


def _check_stopped(context: Context, hosts: list[str]) -> None:
    nodes = read_cluster(context.pollers(get_urls(context, hosts))).nodes
    if alive := [node.url for node in nodes if node.cluster_id]:
        raise RecoveryError(
            f"Cannot fence the old site: {', '.join(alive)} still answers after its unit has stopped. Check "
            "vault_recovery_service, and that vault_api_addr is the address of that node alone."
        )


def _list_to_start(context: Context) -> list[str]:
    plan = get_plan(context)
    # Once the nodes have run, the restore stops and starts them.
    if plan.case.restores and get_facts(context).get("started"):
        return []
    return plan.to_start


def _wait_started(context: Context) -> None:
    if not get_facts(context).get("started"):
        wait_for(context.pollers(context.nodes), "reachable", context.settings.wait_timeout, 0.1)
        save_facts(context, {"started": True})


def _list_blocked_addresses(context: Context) -> list[str]:
    plan = get_plan(context)
    addresses = set(plan.addresses[""]) if plan.to_block else set()
    for host in get_progress(context).record["blocked"]:
        addresses.update(plan.addresses.get(host, ()))
    return sorted(addresses)
