# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of a failover that run on the controller. decide.py has their order, and requests.py the hosts' part."""

from __future__ import annotations

import os
import shlex
import subprocess
from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import replace
from datetime import datetime, timezone
from pathlib import Path
from typing import Any, cast

from ...backup.description import describe as describe_snapshot
from ...backup.download import SNAPSHOT_API, take_snapshot
from ...base.errors import RecoveryError, SnapshotError, VaultPermissionError
from ...base.files import write_json
from ...base.paths import make_directory, remove_file
from ...base.redaction import Redactor
from ...base.text import shorten_output
from ...snapshot.manifest import Manifest, manifest_path
from ...vault import auth, voters
from ...vault.client import VaultClient
from ...vault.cluster import read_cluster, wait_for
from ...vault.health import NodeHealth, read_autopilot, read_health
from ...vault.products import OPENBAO, VAULT
from ...vault.server_log import hide_credentials
from ..context import Context
from ..journal import INIT_FILE
from ..origin import PASSED
from ..page import REDUNDANCY_STEP
from ..planner import archive_keys
from ..report import duration
from ..requirements import login_problems
from ..settings import Host, needs_age_key
from ..state import NEW_NODES, Failover, Operation, SitePlan, Step
from ..steps import prepare, verify
from ..steps.hosts import list_problems
from . import requests
from .export import LAST_SNAPSHOT
from .plan import Member, Planner, describe, describe_returned
from .requests import get_facts, get_plan, get_target, get_urls, require, save_facts

_COMMAND_SECONDS = 300
_SNAPSHOT_SECONDS = 600.0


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


def describe_host(context: Context, host: str) -> dict[str, str]:
    """Return the settings with which the steps of the recovery control a host, as its inspection has found them."""
    service, data_path = (context.run["site_reports"][host][name] for name in ("service", "data_path"))
    commands = {f"{verb}_command": f"systemctl {verb} {shlex.quote(service)}" for verb in ("stop", "start")}
    return {"service": service, "data_path": data_path, **commands}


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


def _make_plan(context: Context) -> tuple[SitePlan, list[Member]]:
    settings, members = context.settings, _observe(context)
    planner = Planner(members, settings.failover_to, settings.failover_lost, context.state.get("failover"))
    has_other_snapshot = bool(settings.store) or settings.snapshot != "latest"
    return planner.plan(
        accepts_seal="seal_key" in settings.accepted_risks, has_other_snapshot=has_other_snapshot
    ), members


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
    stores += settings.stores if _needs_stores(context) else []
    run["asks_age_key"] = not _get_age_identity(context) and any(map(needs_age_key, stores))
    seals = [
        f"Seal key on {one.name}: {one.report['seal']['result']}. {one.report['seal']['detail']}" for one in target
    ]
    context.say([*describe(found, settings.failover_to, duration(_get_staged_age(context))), *seals])


def _check_leader(context: Context) -> bool:
    """Fail if the login lacks a permission, or if the target does not follow. Return whether it has all votes."""
    found = get_plan(context)
    needed = voters.PERMISSIONS if found["follows"] else {SNAPSHOT_API: "read"}
    connection = context.connection(get_urls(context, [found["leader"]])[0], context.login_namespace)
    with auth.session(connection, context.settings.login) as client:
        granted = {path: ["root"] for path in needed}
        with suppress(VaultPermissionError):
            granted = client.request("POST", "sys/capabilities-self", json={"paths": list(needed)}).get("data") or {}
        state = read_autopilot(client) if found["follows"] else None
    lacking = [
        f"{allowed} on {path}"
        for path, allowed in needed.items()
        if "root" not in granted.get(path, ()) and not set(allowed.split()) <= set(granted.get(path, ()))
    ]
    if lacking:
        raise RecoveryError(
            f"The login lacks permissions: {'; '.join(lacking)}. Run protect_vault again with both sites in the "
            "inventory, or set vault_recovery_auth to an administrator's login."
        )
    if not state:
        return False
    ids = _get_node_ids(context)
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
    return not voters.find_next_change(state, list(ids.values()))


def _get_node_ids(context: Context) -> dict[str, str]:
    return {host: context.run["site_reports"][host]["node_id"] for host in get_target(context)}


def _get_staged_age(context: Context) -> float | None:
    with suppress(ValueError, TypeError):
        taken_at = datetime.fromisoformat((get_plan(context)["staged"] or {}).get("taken_at", ""))
        return (datetime.now(timezone.utc) - taken_at).total_seconds()
    return None


def _needs_stores(context: Context) -> bool:
    """Return whether the stores may have a better snapshot than the staged one, which is too old or missing."""
    found, age = get_plan(context), _get_staged_age(context)
    is_unplanned = found["restores"] and not found["planned"]
    return is_unplanned and bool(context.settings.store) and (age is None or age > context.settings.rpo)


def _get_age_identity(context: Context) -> str:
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
    if context.run["asks_confirmation"]:
        now = _make_plan(context)[0]
        if any(now.get(name) != found.get(name) for name in ("planned", "record", "to_reset", "to_stop", "to_block")):
            raise RecoveryError("The sites have changed since the plan. Run the playbook again to see the new plan.")
    seals = [(host, context.run["site_reports"][host]["seal"]) for host in get_target(context)]
    checks = [{"name": f"the seal key is usable on {host}", **seal} for host, seal in seals]
    earlier = get_facts(context)
    facts: Failover = {
        "to": settings.failover_to,
        "planned": found["planned"],
        "follows": found["follows"],
        "lost": sorted({*earlier.get("lost", ()), *found["to_block"]}),
        "returned": sorted({*earlier.get("returned", ()), *found["returned"]}),
        "moves": earlier.get("moves") or not found["settled"],
        "timestamp": earlier.get("timestamp") or requests.get_timestamp(),
        "checks": checks,
    }
    if found["restores"]:
        make_directory(context.directory / facts["timestamp"])
    context.record(
        "Plan the change of the site",
        {"failover": {**earlier, **facts}, "dynamic_canaries": settings.dynamic_canaries},
        blocked=found["to_block"],
    )


def note_open(context: Context) -> None:
    """Record that the target site runs."""
    require("start the new site")(context)
    if context.answers:
        _wait_started(context)


def note_fence(context: Context) -> None:
    """Fail unless every old node is stopped or blocked."""
    require("fence the old site")(context)
    found = get_plan(context)
    if any(one.get("files") for one in context.answers):
        save_facts(context, {"fetched": True})
    stopped = read_cluster(context.pollers(get_urls(context, found["to_stop"]))).nodes if found["to_stop"] else []
    if alive := [node.url for node in stopped if node.cluster_id]:
        raise RecoveryError(
            f"Cannot fence the old site: {', '.join(alive)} still answers after its unit has stopped. Check "
            "vault_recovery_service, and that vault_api_addr is the address of that node alone."
        )
    _wait_started(context)


def _wait_started(context: Context) -> None:
    if not get_facts(context).get("started"):
        wait_for(context.pollers(context.nodes), "reachable", context.settings.wait_timeout, 0.1)
        save_facts(context, {"started": True})


def choose(context: Context) -> None:
    """Choose the snapshot: a trial snapshot of the old site, its last snapshot, or the staged copy."""
    settings, found = context.settings, get_plan(context)
    directory = context.directory / get_facts(context)["timestamp"]
    options: dict[str, Any] = {"snapshot": str(directory), "store": {}, "other_stores": []}
    if found["hands_over"]:
        connection = context.connection(get_urls(context, [found["leader"]])[0], context.login_namespace)
        with auth.session(connection, settings.login) as client:
            options["snapshot"] = str(take_snapshot(client, directory / "trial.snap", _SNAPSHOT_SECONDS).path)
    elif found["planned"]:
        options["snapshot"] = str(directory / LAST_SNAPSHOT)
    elif settings.snapshot != "latest":
        options = {}
    elif (encrypted := (found["staged"] or {}).get("encrypted")) or _needs_stores(context):
        store = {"type": "filesystem", "path": str(directory)}
        store |= {"age_identity": _get_age_identity(context)} if encrypted else {}
        options = {"store": store, "other_stores": settings.stores if _needs_stores(context) else []}
    try:
        prepare.choose(replace(context, settings=replace(settings, **options)))
    except SnapshotError as error:
        raise SnapshotError(
            f"{error} To use another snapshot, set vault_recovery_snapshot to its name or path."
        ) from error
    # The fence replaces the recovery's own search for the source cluster, which would wait for every lost host.
    context.run["origin_urls"] = []


def plan_restore(context: Context) -> None:
    """Run the preflight of the recovery. A planned change omits its plan, which would announce the loss of writes."""
    quiet = replace(context.terminal, say=lambda _text: None)
    prepare.plan(replace(context, terminal=quiet) if get_plan(context)["planned"] else context)


def note_last_snapshot(context: Context) -> None:
    """Verify the last snapshot, and let it replace the trial snapshot. From here on, the old site stops."""
    require("block the clients, and take the last snapshot")(context)
    trial, path = context.state["chosen"], context.directory / get_facts(context)["timestamp"] / LAST_SNAPSHOT
    remove_file(manifest_path(path))
    last = describe_snapshot(path)
    if not last["verified"]:
        raise RecoveryError(f"Cannot use the last snapshot: {last['problem']}")
    content = {
        name: last.get(name) for name in ("taken_at", "index", "term", "size", "sha256", "key_counts", "passport")
    }
    manifest = cast("Manifest", {**(trial.get("manifest") or {}), **content, "name": LAST_SNAPSHOT})
    write_json(manifest_path(path), manifest)
    chosen = trial | last | {"name": LAST_SNAPSHOT, "manifest": manifest}
    context.state["chosen"] = context.clean(chosen)
    save_facts(context, {"stopping": True})
    for file in (Path(trial["path"]), manifest_path(Path(trial["path"]))):
        remove_file(file)


def request_promotion(context: Context) -> list[Operation]:
    """Ask the node with the most advanced copy to restart as the only voter.

    Of three voters, two that are behind could elect each other. And with any peer, even a non-voter, the node waits
    15 to 30 seconds before its first election. The other nodes serve reads until it leads.
    """
    reports, ids = context.run["site_reports"], _get_node_ids(context)
    hosts = [host for host in ids if reports[host]["peers"] and host not in get_plan(context)["to_reset"]]
    urls = get_urls(context, hosts)
    wait_for(context.pollers(urls), "reachable", context.settings.wait_timeout, 0.1)
    _unseal(context, urls)
    nodes = wait_for(context.pollers(urls), "unsealed", context.settings.wait_timeout, 0.1).nodes
    voter_ids = [{peer["id"] for peer in reports[host]["peers"] if not peer["non_voter"]} for host in hosts]
    if any(node.http_status == 200 for node in nodes) or any(names <= set(ids.values()) for names in voter_ids):
        return []
    if silent := [node.url for node in nodes if node.raft_committed_index is None]:
        raise RecoveryError(f"Cannot find the most advanced copy: {', '.join(silent)} reports no Raft index.")
    indexes = {host: (node.raft_committed_index or 0, node.raft_applied_index or 0) for host, node in zip(hosts, nodes)}
    best = get_facts(context).get("promoted") or max(hosts, key=indexes.__getitem__)
    save_facts(context, {"promoted": best})
    context.record("Choose the most advanced copy", node=best, indexes=[f"{host}={indexes[host][0]}" for host in hosts])
    peers = [{**peer, "non_voter": False} for peer in reports[best]["peers"] if peer["id"] == ids[best]]
    if not peers:
        raise RecoveryError(f"Cannot promote {best}: its node ID '{ids[best]}' is not in its Raft configuration.")
    return [requests.on(context, best, ["promote"], peers=peers)]


def _unseal(context: Context, urls: list[str]) -> None:
    for url in urls if context.plan["seal_type"] == "shamir" else ():
        verify.unseal_node(context, url, None)


def note_promotion(context: Context) -> None:
    """Wait for the new leader."""
    require("restart that node as the leader")(context)
    timeout, urls = context.settings.wait_timeout, get_urls(context, [one["item"]["host"] for one in context.answers])
    if urls:
        wait_for(context.pollers(urls), "reachable", timeout, 0.05)
        _unseal(context, urls)
        wait_for(context.pollers(urls), "serving", timeout, 0.05)
    leader = context.pollers(context.nodes)[0].for_listed_leader([*urls, *context.nodes], timeout)
    get_plan(context)["leader"] = context.run["hosts"][leader.connection.url]
    context.record("The new site accepts writes")


def join_target(context: Context) -> None:
    """Let the nodes of the target site join the leader, unseal them, and wait until they serve requests."""
    context.run["nodes"] = list(dict.fromkeys([*get_urls(context, [get_plan(context)["leader"]]), *context.nodes]))
    try:
        verify.join_nodes(context)
    finally:
        del context.run["nodes"]


def move_votes(context: Context) -> None:
    """Make the nodes of the target site the only voters, and one of them the leader."""
    found, timeout = get_plan(context), context.settings.wait_timeout
    urls = list(dict.fromkeys([*context.nodes, *get_urls(context, [found["leader"]])]))
    others = [host.url for host in context.settings.production if host.name not in found["record"]["outdated"]]
    with context.session() as client:
        poller = context.pollers(urls, client.token)[0]
        state = voters.move_votes(
            lambda: poller.for_listed_leader([*urls, *others], timeout), list(_get_node_ids(context).values()), timeout
        )
    count = len(state["voters"])
    problem = "" if count > 2 else f"the number of voters is {count}, and three are needed"
    context.record(REDUNDANCY_STEP, {"redundant": not problem}, voters=state["voters"], problem=problem)


def run_command(context: Context) -> None:
    """Run the user's command that moves the clients. If it fails, the other steps still run."""
    command = context.settings.failover_command
    if not command or not get_facts(context)["moves"]:
        return
    variables = {"VAULT_ACTIVE_SITE": context.settings.failover_to, "VAULT_ACTIVE_NODES": " ".join(context.nodes)}
    try:
        # The shell reads the command from its input, because the command may contain a secret.
        result = subprocess.run(  # pylint: disable=ansible-bad-function
            ["/bin/sh", "-s"],
            input=f"{{\n{command}\n}} < /dev/null\n".encode(),
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            env={**os.environ, **variables},
            timeout=_COMMAND_SECONDS,
            check=False,
        )
        output = hide_credentials(Redactor({"command": command}).text(result.stdout.decode(errors="replace")))
        problem = (
            result.returncode and f"failed with status {result.returncode}: {shorten_output(output) or 'no output'}"
        )
    except subprocess.TimeoutExpired:
        problem = f"did not end within {_COMMAND_SECONDS} s"
    context.run["command_problem"] = context.hide(f"vault_failover_command {problem}") if problem else ""
    context.record("Move the clients", problem=context.run["command_problem"])


def conclude(context: Context) -> None:
    """Complete the facts for the record. Fail if the clients were not moved, so that the next run tries again."""
    facts, state = get_facts(context), context.state
    fence = (
        f"blocked: {', '.join(facts['lost']) or 'none'}; stopped: {', '.join(get_plan(context)['to_stop']) or 'none'}"
    )
    checks = [check for check in state.get("checks", ()) if check["name"] != "the source cluster is not running"]
    own = [*facts["checks"], {"name": "the old site is fenced", "result": PASSED, "detail": fence}]
    own = own if facts["lost"] or get_plan(context)["to_stop"] else own[:-1]
    actions = [describe_returned(facts["returned"])] if facts["returned"] else []
    if facts["lost"]:
        actions.append(
            f"Have {', '.join(facts['lost'])} switched off. If they return, run this playbook again: it stops them."
        )
    context.save({"checks": [*own, *(check for check in checks if check not in own)]})
    save_facts(context, {"actions": actions})
    if problem := context.run.get("command_problem"):
        raise RecoveryError(
            f"The new site is active, but {problem.rstrip('.')}. The clients may still use the old site."
        )


def note_roll_back(context: Context) -> None:
    """Forget the attempt, or say that the clients are still blocked."""
    failure = context.run["failure"]
    if problems := list_problems(context.answers):
        failure["message"] += (
            f" The rollback failed, too, so the clients may still be blocked: {context.hide(problems)}"
        )
        return
    if (context.directory / INIT_FILE).exists():
        archive_keys(context.directory / INIT_FILE)
    failure["message"] += " The old site is still active and serves its clients. The other site is stopped again."
    failure["needs_logs"] = False
    context.record("Roll back", {**NEW_NODES, "stopped": [], "failover": None})


STEPS: Mapping[Step, Callable[[Context], None]] = {
    Step.INSPECT_SITES: note_inspection,
    Step.UNBLOCK_CLIENTS: require("let the clients back in"),
    Step.PLAN_SITES: plan,
    Step.INSPECT_SITES_AGAIN: note_inspection,
    Step.CONFIRM_SITES: confirm,
    Step.CLEAR_TARGET: require("set the outdated data aside"),
    Step.OPEN_TARGET: note_open,
    Step.FENCE: note_fence,
    Step.CHOOSE: choose,
    Step.LOCK: lock,
    Step.PLAN: plan_restore,
    Step.BLOCK_CLIENTS: require("block the clients on the standby nodes"),
    Step.LAST_SNAPSHOT: note_last_snapshot,
    Step.PROMOTE_COPY: note_promotion,
    Step.EMPTY_FOLLOWERS: require("empty the other nodes, so that they can join"),
    Step.JOIN_TARGET: join_target,
    Step.MOVE_VOTES: move_votes,
    Step.RUN_COMMAND: run_command,
    Step.MARK_SITES: require("record the active site"),
    Step.CONCLUDE: conclude,
    Step.ROLL_BACK: note_roll_back,
}
"""The steps that a failover adds to those of the recovery, or replaces."""
ON_SITES: Mapping[Step, tuple[str, Callable[[Context], list[Operation]]]] = {
    Step.INSPECT_SITES: ("Lock and inspect both sites", requests.inspect),
    Step.UNBLOCK_CLIENTS: ("Let the clients back in", requests.unblock_clients),
    Step.INSPECT_SITES_AGAIN: ("Inspect both sites again", requests.inspect),
    Step.CLEAR_TARGET: ("Stop the outdated nodes, and set their data aside", requests.clear_target),
    Step.OPEN_TARGET: ("Start the new site", requests.open_target),
    Step.FENCE: ("Fence the old site", requests.fence),
    Step.BLOCK_CLIENTS: ("Block the clients on the standby nodes", requests.block_clients),
    Step.LAST_SNAPSHOT: ("Block the clients on the leader, and take the last snapshot", requests.last_snapshot),
    Step.PROMOTE_COPY: ("Restart the most advanced node as the leader", request_promotion),
    Step.EMPTY_FOLLOWERS: ("Set the copies of the other nodes aside", requests.empty_followers),
    Step.MARK_SITES: ("Record the active site", requests.mark_sites),
    Step.ROLL_BACK: ("Return to the old site", requests.roll_back),
}
