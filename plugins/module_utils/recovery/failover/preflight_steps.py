# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of a failover before its first change: inspect both sites, check the plan, and have it confirmed."""

from __future__ import annotations

import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext, suppress
from dataclasses import replace
from datetime import datetime, timezone

from ...backup.download import SNAPSHOT_API
from ...base.errors import RecoveryError, VaultPermissionError
from ...base.paths import make_directory
from ...vault import auth, voters
from ...vault.canaries import read_secrets
from ...vault.client import VaultClient
from ...vault.cluster import read_cluster
from ...vault.health import NodeHealth, read_autopilot, read_health
from ...vault.operator import find_missing_permissions
from ...vault.products import OPENBAO, VAULT
from ..common.login_check import login_problems
from ..engine.context import Context
from ..engine.facts import Failover, SitePlan
from ..engine.settings import Host, needs_age_key
from ..report.summary import duration
from ..restore import preflight_steps as prepare
from . import operations as requests
from .operations import get_facts, get_node_ids, get_plan, get_target, get_urls
from .plan import Member, Planner, describe

_ELECTION_SECONDS = 60.0
"""With the servers' default timings, an election takes up to 15 s, and a split vote needs another one."""

_REPLICATION_SECONDS = 15.0


def note_inspection(context: Context) -> None:
    """Keep the reports of the hosts, and fail if another recovery has locked one."""
    run = context.run
    reports = run["site_reports"] = {
        one["item"]["host"]: context.clean({name: value for name, value in one.items() if name != "item"})
        for one in context.answers
    }
    run["locks"] = [{"item": host, **report["lock"]} for host, report in reports.items() if report.get("lock")]
    run["site_locks"] = [one["item"] for one in run["locks"] if one["locked"]]
    if run["locks"]:
        lock(context)
    blocking = [host for host, report in reports.items() if report.get("blocks_clients")]
    run["unblocks"] = [] if get_facts(context).get("stopping") else blocking
    if run["unblocks"] and run["check_mode"]:
        raise RecoveryError(
            f"A killed run has blocked the clients on {', '.join(blocking)}. Run it again without --check."
        )


def lock(context: Context) -> None:
    """Check the locks of the hosts. The store gets none, because it may be lost with the old site."""
    prepare.lock(replace(context, settings=replace(context.settings, store={})))


def _observe(context: Context) -> list[Member]:
    def read(host: Host) -> NodeHealth:
        # Every second without an answer from a lost host is a second of the outage.
        seconds = 0.5 if host.name in context.settings.failover_lost and reports[host.name].get("error") else 3.0
        connection = replace(context.connection(host.url), retries=0, connect_timeout=seconds, timeout=5.0)
        return read_health(VaultClient(connection))

    hosts, reports = context.settings.production, context.run["site_reports"]
    with ThreadPoolExecutor(16) as pool:
        healths = list(pool.map(read, hosts))
    return [
        Member(
            host.name,
            host.site,
            health,
            {} if (error := reports[host.name].get("error")) else reports[host.name],
            error or "",
        )
        for host, health in zip(hosts, healths)
    ]


def _await_election(context: Context) -> Planner:
    """Return the view of both sites, after the active site has had the time to elect a leader, if it can."""
    settings = context.settings

    def look() -> Planner:
        return Planner(_observe(context), settings.failover_to, settings.failover_lost, context.state.get("failover"))

    planner = look()
    seconds = min(_ELECTION_SECONDS, settings.wait_timeout)
    deadline = time.monotonic() + seconds
    if planner.may_elect:
        context.say([f"A majority of the active site is unsealed. Waiting up to {seconds:g} s for its leader."])
    while planner.may_elect and time.monotonic() < deadline:
        time.sleep(0.25)
        planner = look()
    return planner


def _make_plan(context: Context) -> tuple[SitePlan, list[Member]]:
    settings = context.settings
    planner = _await_election(context)
    has_other_snapshot = bool(settings.store) or settings.snapshot != "latest"
    return planner.plan(
        accepts_seal="seal_key" in settings.accepted_risks, has_other_snapshot=has_other_snapshot
    ), list(planner.members)


def plan(context: Context) -> None:
    """Check both sites and the login, and show the plan."""
    settings, run = context.settings, context.run
    found, members = _make_plan(context)
    run["sites"], site = found, f"site {settings.failover_to.upper()}"
    if settings.failover_planned_only and not found["planned"]:
        raise RecoveryError(f"Cannot make {site} active as planned: the other site has no leader.")
    if problems := login_problems(settings.auth.get("auth_method") or "token", settings.login):
        raise RecoveryError(" ".join(problems))
    context.save({"product": OPENBAO if found["follows"] else VAULT})
    is_moved = _check_leader(context) if found["hands_over"] or (found["follows"] and found["leader"]) else True
    target = [member for member in members if member.name in get_target(context)]
    is_serving = all(member.health.serving for member in target)
    if (
        found["settled"]
        and is_moved
        and is_serving
        and not (found["to_stop"] or found["to_reset"] or get_facts(context))
    ):
        found["is_done"] = True
        context.say([f"The active site is already {site}. There is nothing to do."])
        return
    needs_shares = found["promotes"] or found["to_start"] or any(member.health.sealed for member in target)
    threshold = found["key_threshold"] if needs_shares and not found["restores"] else 0
    run["plan"] = {"action": "failover", "seal_type": found["seal_type"], "key_threshold": threshold}
    run["asks_key_shares"] = bool(threshold) and not settings.key_shares
    run["asks_confirmation"] = not settings.failover_confirm
    stores = [{"age_recipients": ()}] if (found["staged"] or {}).get("encrypted") else []
    stores += settings.stores if needs_stores(context) else []
    run["asks_age_key"] = not get_age_identity(context) and any(map(needs_age_key, stores))
    seals = [
        f"Seal key on {one.name}: {one.report['seal']['result']}. {one.report['seal']['detail']}" for one in target
    ]
    context.say([*describe(found, settings.failover_to, duration(_get_staged_age(context))), *seals])


def _check_leader(context: Context) -> bool:
    """Fail unless the login, the canaries and the followers work. Return whether the target has all votes."""
    found = get_plan(context)
    needed = voters.PERMISSIONS if found["follows"] else {SNAPSHOT_API: "read"}
    connection = context.connection(get_urls(context, [found["leader"]])[0], context.login_namespace)
    with auth.session(connection, context.settings.login) as client:
        lacking = []
        with suppress(VaultPermissionError):
            lacking = [f"{allowed} on {path}" for path, allowed in find_missing_permissions(client, needed).items()]
        state = read_autopilot(client) if found["follows"] else None
        settings = context.settings
        reads = read_secrets(
            lambda: nullcontext(client), [], settings.canaries, settings.namespace or context.login_namespace
        )
    # The same canaries decide at the end whether the new site works.
    if unreadable := [str(one["problem"]) for one in reads.describe() if not one["readable"]]:
        raise RecoveryError(
            f"Not every canary is readable on the active site: {' '.join(unreadable)} Correct vault_recovery_canaries."
        )
    if lacking:
        raise RecoveryError(
            f"The login lacks permissions: {'; '.join(lacking)}. Run protect_vault again with both sites in the "
            "inventory, or set vault_recovery_auth to an administrator's login."
        )
    if not state:
        return False
    ids = get_node_ids(context)
    reports = context.run["site_reports"]
    running = [host for host in ids if host not in found["to_start"] and reports[host]["peers"]]
    healthy = [server["id"] for server in state["servers"] if server["healthy"]]
    sealed = [one.url for one in read_cluster(context.pollers(context.nodes)).nodes if one.sealed]
    behind = [host for host in running if ids[host] not in healthy and get_urls(context, [host])[0] not in sealed]
    if behind and found["record"]["complete"] and not get_facts(context):
        raise RecoveryError(
            f"Cannot move the votes: autopilot does not report {', '.join(behind)} as healthy. Wait until these nodes "
            "follow the leader. If they cannot, and you accept the loss of writes, stop the other site first."
        )
    followers = [host for host in running if get_urls(context, [host])[0] not in sealed]
    if found["record"]["complete"] and not get_facts(context) and not found["settled"]:
        _check_replication(context, followers)
    return not voters.find_next_change(state, list(ids.values()))


def _check_replication(context: Context, followers: list[str]) -> None:
    """Fail unless the followers reach the leader's index. Autopilot is content with their heartbeats."""
    urls = get_urls(context, [get_plan(context)["leader"], *followers])
    wanted = read_health(context.pollers(urls)[0]).raft_applied_index or 0
    deadline = time.monotonic() + min(_REPLICATION_SECONDS, context.settings.wait_timeout)
    while True:
        nodes = read_cluster(context.pollers(urls)).nodes[1:]
        behind = [host for host, node in zip(followers, nodes) if (node.raft_committed_index or 0) < wanted]
        if not behind:
            return
        if time.monotonic() >= deadline:
            raise RecoveryError(
                f"Cannot move the votes: the leader's Raft index {wanted} does not reach {', '.join(behind)}. With "
                "these nodes as voters, the cluster could lose its quorum. Check that the leader can connect to their "
                "cluster port, and read their logs."
            )
        time.sleep(0.25)


def _get_staged_age(context: Context) -> float | None:
    with suppress(ValueError, TypeError):
        taken_at = datetime.fromisoformat((get_plan(context)["staged"] or {}).get("taken_at", ""))
        return (datetime.now(timezone.utc) - taken_at).total_seconds()
    return None


def needs_stores(context: Context) -> bool:
    """Return whether the stores may have a better snapshot than the staged one, which is too old or missing."""
    found, age = get_plan(context), _get_staged_age(context)
    is_unplanned = found["restores"] and not found["planned"]
    return is_unplanned and bool(context.settings.store) and (age is None or age > context.settings.rpo)


def get_age_identity(context: Context) -> str:
    """Return the private key for an encrypted staged snapshot, or ""."""
    settings = context.settings
    identities = [
        settings.age_identity,
        settings.typed_age_identity,
        *(one.get("age_identity") for one in settings.stores),
    ]
    return str(next(filter(None, identities), ""))


def confirm(context: Context) -> None:
    """Fail unless the operator has confirmed this plan. Then write it to the journal."""
    settings, found = context.settings, get_plan(context)
    expected = f"site-{settings.failover_to}"
    if (settings.failover_confirm or settings.typed_confirmation or "").strip().lower() != expected:
        raise RecoveryError(
            f"Cannot continue without a confirmation. Type {expected}, or set vault_failover_confirm to it."
        )
    if context.plan["key_threshold"]:
        settings.check_shares()
        if (count := len(settings.shares)) < context.plan["key_threshold"]:
            raise RecoveryError(
                f"Cannot unseal the nodes with {count} distinct key shares: they need {context.plan['key_threshold']}. "
                "Enter enough key shares, or set vault_recovery_key_shares."
            )
    now = _make_plan(context)[0]
    decisive = ("planned", "promotes", "record", "to_reset", "to_stop", "to_block", "returned")
    if any(now.get(name) != found.get(name) for name in decisive):
        raise RecoveryError("The sites have changed since the plan. Run the playbook again to see the new plan.")
    found["leader"] = now["leader"]
    seals = [(host, context.run["site_reports"][host]["seal"]) for host in get_target(context)]
    checks = [{"name": f"the seal key is usable on {host}", **seal} for host, seal in seals]
    earlier = get_facts(context)
    facts: Failover = {
        "to": settings.failover_to,
        "planned": found["planned"],
        "follows": found["follows"],
        "lost": sorted({*earlier.get("lost", ()), *found["to_block"]}),
        "returned": sorted({*earlier.get("returned", ()), *found["returned"], *context.state.get("outdated_data", ())}),
        "moves": earlier.get("moves") or not found["settled"],
        "timestamp": earlier.get("timestamp") or requests.get_timestamp(),
        "checks": checks,
    }
    # After the fence, the old nodes are stopped and report nothing.
    if found["promotes"] and (now["old_indexes"] or "old_indexes" not in earlier):
        facts["old_indexes"] = now["old_indexes"]
        facts["knows_last_write"] = now["knows_last_write"]
    if found["restores"]:
        make_directory(context.directory / facts["timestamp"])
    context.record(
        "Plan the change of the site",
        {"failover": {**earlier, **facts}, "dynamic_canaries": settings.dynamic_canaries},
        blocked=found["to_block"],
    )
