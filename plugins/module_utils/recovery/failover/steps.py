# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps that every failover has, and the tables of all its steps. decide.py has their order."""

from __future__ import annotations

import shlex
from collections.abc import Callable, Mapping
from datetime import datetime, timezone

from ...base.errors import RecoveryError
from ...node.check_results import PASSED
from ...vault.cluster import read_cluster, wait_for
from ..engine.context import Context
from ..engine.facts import Operation, Step
from . import operations as requests
from . import preflight_steps as planning
from . import snapshot_steps as snapshots
from . import vote_steps as take_over
from .command import run_shell
from .operations import get_facts, get_plan, get_urls, require, save_facts
from .plan import RUNBOOK, describe_returned


def describe_host(context: Context, host: str) -> dict[str, str]:
    """Return the settings with which the steps of the recovery control a host, as its inspection has found them."""
    service, data_path = (context.run["site_reports"][host][name] for name in ("service", "data_path"))
    commands = {f"{verb}_command": f"systemctl {verb} {shlex.quote(service)}" for verb in ("stop", "start")}
    return {"service": service, "data_path": data_path, **commands}


def note_clear(context: Context) -> None:
    """Keep where the data of the returned hosts is, because it may have writes that no other node has."""
    paths = {one["item"]["host"]: one["backup_path"] for one in context.answers if one.get("backup_path")}
    returned = {host: path for host, path in paths.items() if host in get_facts(context)["returned"]}
    context.save({"outdated_data": {**context.state.get("outdated_data", {}), **returned}})
    require("set the outdated data aside")(context)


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
    has_stopped_server = any(context.run["site_reports"][host]["running"] for host in found["to_stop"])
    if context.answers and (has_stopped_server or "fenced_at" not in get_facts(context)):
        save_facts(context, {"fenced_at": datetime.now(timezone.utc).isoformat(timespec="milliseconds")})
    _wait_started(context)


def _wait_started(context: Context) -> None:
    if not get_facts(context).get("started"):
        wait_for(context.pollers(context.nodes), "reachable", context.settings.wait_timeout, 0.1)
        save_facts(context, {"started": True})


def run_command(context: Context) -> None:
    """Run the user's command that moves the clients. If it fails, the other steps still run."""
    command = context.settings.failover_command
    if not command or not get_facts(context)["moves"]:
        return
    variables = {"VAULT_ACTIVE_SITE": context.settings.failover_to, "VAULT_ACTIVE_NODES": " ".join(context.nodes)}
    problem = run_shell(command, variables)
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
    actions = []
    if facts["returned"]:
        paths = ", ".join(f"{host}:{path}" for host, path in state.get("outdated_data", {}).items())
        outcome = f"That data is set aside in {paths}." if paths else "It is stopped now."
        actions.append(f"{describe_returned(facts['returned'])} {outcome} {RUNBOOK}")
    if facts["lost"]:
        actions.append(f"Keep {', '.join(facts['lost'])} switched off. If they return, they must be stopped. {RUNBOOK}")
    context.save({"checks": [*own, *(check for check in checks if check not in own)]})
    save_facts(context, {"actions": actions})
    if problem := context.run.get("command_problem"):
        raise RecoveryError(
            f"The new site is active, but {problem.rstrip('.')}. The clients may still use the old site."
        )


STEPS: Mapping[Step, Callable[[Context], None]] = {
    Step.INSPECT_SITES: planning.note_inspection,
    Step.UNBLOCK_CLIENTS: require("let the clients back in"),
    Step.PLAN_SITES: planning.plan,
    Step.INSPECT_SITES_AGAIN: planning.note_inspection,
    Step.CONFIRM_SITES: planning.confirm,
    Step.CLEAR_TARGET: note_clear,
    Step.OPEN_TARGET: note_open,
    Step.FENCE: note_fence,
    Step.CHOOSE: snapshots.choose,
    Step.LOCK: planning.lock,
    Step.PLAN: snapshots.plan_restore,
    Step.BLOCK_CLIENTS: require("block the clients on the standby nodes"),
    Step.LAST_SNAPSHOT: snapshots.note_last_snapshot,
    Step.PROMOTE_COPY: take_over.note_promotion,
    Step.EMPTY_FOLLOWERS: require("empty the other nodes, so that they can join"),
    Step.JOIN_TARGET: take_over.join_target,
    Step.MOVE_VOTES: take_over.move_votes,
    Step.RUN_COMMAND: run_command,
    Step.MARK_SITES: require("record the active site"),
    Step.CONCLUDE: conclude,
    Step.ROLL_BACK: snapshots.note_roll_back,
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
    Step.PROMOTE_COPY: ("Restart the most advanced node as the leader", take_over.request_promotion),
    Step.EMPTY_FOLLOWERS: ("Set the copies of the other nodes aside", requests.empty_followers),
    Step.MARK_SITES: ("Record the active site", requests.mark_sites),
    Step.UNLOCK_SITES: ("Unlock the hosts", requests.unlock),
    Step.ROLL_BACK: ("Return to the old site", requests.roll_back),
}
