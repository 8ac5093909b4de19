# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The operations that a failover requests on the hosts. Each host gets one, and all hosts work simultaneously."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from datetime import datetime, timezone
from typing import Any

from ...base.errors import RecoveryError
from ...vault.sites import SiteRecord
from ..engine.context import Context
from ..engine.facts import Failover, Operation, SitePlan
from ..restore.host_steps import list_problems, read_ca


def get_plan(context: Context) -> SitePlan:
    """Return the plan of this run."""
    return context.run["sites"]


def get_facts(context: Context) -> Failover:
    """Return the facts that outlive this run."""
    return context.state.get("failover") or {}


def save_facts(context: Context, facts: Failover) -> None:
    """Add to the facts, and write the journal."""
    context.save({"failover": {**get_facts(context), **facts}})


def get_timestamp() -> str:
    """Return the time for the name of a directory."""
    return f"{datetime.now(timezone.utc):%Y%m%dT%H%M%SZ}"


def get_target(context: Context) -> list[str]:
    """Return the hosts of the target site."""
    return list(context.run["hosts"].values())


def get_node_ids(context: Context) -> dict[str, str]:
    """Return the Raft node ID of each host of the target site."""
    return {host: context.run["site_reports"][host]["node_id"] for host in get_target(context)}


def get_urls(context: Context, hosts: Iterable[str]) -> list[str]:
    """Return the API addresses of these hosts."""
    urls = {host.name: host.url for host in context.settings.production}
    return [urls[name] for name in hosts]


def _get_others(context: Context) -> list[str]:
    """Return the reachable hosts that are not in the target site."""
    reports = context.run["site_reports"]
    return [name for name, report in reports.items() if name not in get_target(context) and not report.get("error")]


def on(context: Context, host: str, actions: Iterable[str | None], **options: Any) -> Operation:
    """Return the operation of a host. An action that is None is left out."""
    report = context.run.get("site_reports", {}).get(host, {})
    site = next(one.site for one in context.settings.production if one.name == host)
    # The unit and the directory that the inspection has found replace those of an outdated record.
    record = {name: report[name] for name in ("service", "data_path") if report.get(name)}
    record |= {**context.run.get("sites", {}).get("record", {}), "site": site} if record else {}
    options |= {"actions": [*filter(None, actions)], "url": get_urls(context, [host])[0], "record": record}
    return {"host": host, "name": "site", "options": options, "request": ""}


def require(goal: str) -> Callable[[Context], None]:
    """Return a step that fails unless its operations have succeeded on every host."""

    def check(context: Context) -> None:
        for answer in context.answers:
            if answer.get("node_id"):
                context.run["site_reports"][answer["item"]["host"]]["node_id"] = answer["node_id"]
        if problems := list_problems(context.answers):
            raise RecoveryError(f"Cannot {goal}. {problems} No data was deleted.")
        moved = [f"{one['item']['host']}:{one['backup_path']}" for one in context.answers if one.get("backup_path")]
        context.say([f"The old data is in {path}." for path in moved])
        if context.answers:
            context.record(goal[0].upper() + goal[1:], set_aside=moved)

    return check


def _change_record(context: Context, changes: SiteRecord) -> None:
    """Change the record that the next operations write."""
    plan = get_plan(context)
    record: SiteRecord = {**plan["record"], **changes, "follows": plan["follows"]}
    plan["record"] = {**record, "generation": record["generation"] + (record != plan["record"])}


def _without(hosts: Iterable[str], removed: Iterable[str]) -> list[str]:
    return sorted(set(hosts) - set(removed))


def _list_addresses(context: Context) -> list[str]:
    plan = get_plan(context)
    names = [*plan["record"]["blocked"], *([""] if plan["to_block"] else [])]
    return sorted({address for name in names for address in plan["addresses"].get(name, ())})


def inspect(context: Context) -> list[Operation]:
    """Ask every host to lock itself and to report. Those of the target site also try to reach the others."""
    settings, target = context.settings, get_target(context)
    old = [{"host": host.name, "url": host.url} for host in settings.production if host.name not in target]
    common = {"discover": True, "holder": context.run["holder"], "force_unlock": settings.force_unlock}
    own = {"old_nodes": old, "ca_certificates": read_ca(context)}
    return [
        *(on(context, one["host"], ["inspect"], lost=one["host"] in settings.failover_lost, **common) for one in old),
        *(on(context, host, ["inspect"], **common, **own) for host in target),
    ]


def unblock_clients(context: Context) -> list[Operation]:
    """Ask to let the clients back in, after a run was killed before it stopped the old site."""
    return [on(context, host, ["unblock_clients"]) for host in context.run["unblocks"]]


def clear_target(context: Context) -> list[Operation]:
    """Ask to stop the outdated nodes of the target site, and to set their data aside."""
    timestamp = get_facts(context)["timestamp"]
    return [on(context, host, ["stop", "set_aside"], timestamp=timestamp) for host in get_plan(context)["to_reset"]]


def _get_hosts_to_start(context: Context) -> list[str]:
    # Later, the recovery itself stops and starts the nodes.
    plan = get_plan(context)
    return [] if plan["restores"] and get_facts(context).get("started") else plan["to_start"]


def open_target(context: Context) -> list[Operation]:
    """Ask to start the target site, and to stop blocking its emptied hosts. In a hurry, `fence` starts it instead."""
    plan, record = get_plan(context), get_plan(context)["record"]
    if not plan["to_reset"] and (plan["promotes"] or (plan["restores"] and not plan["hands_over"])):
        return []
    outdated, blocked = _without(record["outdated"], plan["to_reset"]), _without(record["blocked"], plan["to_reset"])
    _change_record(context, {"outdated": outdated, "blocked": blocked})
    starts, others = _get_hosts_to_start(context), _get_others(context)
    # The fence goes before the record, so that a run that is killed in between still knows about it.
    lifts = "fence" if plan["to_reset"] else None
    active = others if record["active"] != context.settings.failover_to else get_target(context)
    hosts = [*others, *get_target(context)] if plan["to_reset"] else starts
    return [
        on(
            context,
            host,
            [lifts if host in active else None, "record", "start" if host in starts else None],
            addresses=_list_addresses(context),
        )
        for host in hosts
    ]


def fence(context: Context) -> list[Operation]:
    """Ask to record the new site, to stop the old nodes that are reachable, and to block the others."""
    plan, facts, target = get_plan(context), get_facts(context), get_target(context)
    if plan["restores"] or plan["promotes"]:
        others = [host.name for host in context.settings.production if host.name not in target]
        blocked = sorted({*plan["record"]["blocked"], *plan["to_block"]})
        changes: SiteRecord = {"complete": False, "outdated": others, "blocked": blocked}
        _change_record(context, {**changes, "active": context.settings.failover_to})
    stops = [on(context, host, ["record", "stop", "unblock_clients", "start_agent"]) for host in plan["to_stop"]]
    if plan["record"]["complete"]:
        return stops
    # A promoted node has forgotten the Raft addresses of the old site.
    addresses = sorted({*_list_addresses(context), *facts.get("addresses", ())})
    save_facts(context, {"addresses": addresses})
    staged = (plan["staged"] if not facts.get("fetched") else None) or {}
    copy = {"snapshot": staged.get("name"), "destination": str(context.directory / facts["timestamp"])}
    return stops + [
        on(
            context,
            host,
            [
                "record",
                "fence" if addresses else None,
                "start" if host in _get_hosts_to_start(context) else None,
                "export_staged" if host == staged.get("host") else None,
            ],
            addresses=addresses,
            **copy,
        )
        for host in target
    ]


def empty_followers(context: Context) -> list[Operation]:
    """Ask the nodes that still follow the old site to set their copy aside, so that they can join the promoted node."""
    plan, reports = get_plan(context), context.run["site_reports"]
    ids = get_node_ids(context).values()
    hosts = [
        host
        for host in get_target(context)
        if host not in (plan["leader"], *plan["to_reset"])
        and any(not peer["non_voter"] and peer["id"] not in ids for peer in reports[host]["peers"])
    ]
    return [on(context, host, ["stop", "set_aside", "start"], timestamp=get_timestamp()) for host in hosts]


def block_clients(context: Context) -> list[Operation]:
    """Ask the standby nodes of the old site to block the clients, because they forward writes to the leader."""
    others = _get_others(context)
    urls = get_urls(context, others)
    leader = context.client(urls[0]).for_listed_leader(urls, 30).connection.url
    get_plan(context)["leader"] = others[urls.index(leader)]
    return [on(context, host, ["block_clients"]) for host in others if host != get_plan(context)["leader"]]


def last_snapshot(context: Context) -> list[Operation]:
    """Ask the leader to block the clients, and then to take a snapshot of itself."""
    options = {"ca_certificates": read_ca(context), "tls_server_name": context.settings.tls_server_name}
    destination = str(context.directory / get_facts(context)["timestamp"])
    return [
        on(context, get_plan(context)["leader"], ["block_clients", "export_last"], destination=destination, **options)
    ]


def mark_sites(context: Context) -> list[Operation]:
    """Ask to record the end, and to take a snapshot. After a handover, the old site becomes an empty standby."""
    plan, facts, others = get_plan(context), get_facts(context), _get_others(context)
    emptied = others if facts.get("stopping") else []
    outdated = _without(plan["record"]["outdated"], emptied)
    _change_record(context, {"active": context.settings.failover_to, "complete": True, "outdated": outdated})
    return [
        *(
            on(
                context,
                host,
                ["set_aside" if host in emptied else None, "record", "start_agent"],
                timestamp=facts["timestamp"],
            )
            for host in others
        ),
        *(on(context, host, ["record", "start_agent"]) for host in get_target(context)),
    ]


def unlock(context: Context) -> list[Operation]:
    """Ask to remove the locks while the journal still has their ID, so that a killed run cannot leave them behind."""
    hosts = [] if context.run["check_mode"] else context.run.pop("site_locks")
    return [on(context, host, ["unlock"], id=context.run["holder"]["id"]) for host in hosts]


def roll_back(context: Context) -> list[Operation]:
    """Ask to let the clients back into the old site, and to make the target site an empty standby again."""
    timestamp = get_timestamp()
    return [
        *(on(context, host, ["unblock_clients"]) for host in _get_others(context)),
        *(on(context, host, ["stop", "set_aside"], timestamp=timestamp) for host in get_target(context)),
    ]
