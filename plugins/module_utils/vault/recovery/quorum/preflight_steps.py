# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of a quorum recovery before its first change: read the Raft data, plan, and lock the cluster."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from ....base.errors import CustodesError, QuorumError
from ....base.times import parse_datetime
from ....report.model import Fact
from ....vault_api.client import VaultClient
from ..common import lock_steps, one_plan
from ..common.address_check import check_addresses
from ..common.login_check import login_problems
from ..engine.context import Context
from ..engine.operations import get_host, get_port, on_nodes
from ..engine.procedure_options import QuorumOptions
from ..engine.run import Operation
from . import newer_data, pods
from .observation import check_quorum
from .plan import NOTHING, RECOVER, Plan
from .progress import QuorumRun

_DATA = (
    *("present", "in_use", "index", "peers", "applied", "logged"),
    *("data_bytes", "free_bytes", "backups", "reachable_addresses", "place"),
)


def get_pod_path(context: Context) -> str:
    """Return the data directory in the pods."""
    return context.settings.get(QuorumOptions).data_path or context.statefulset.data_path


def request_data(context: Context) -> list[Operation]:
    """Ask each host for its Raft data. It also connects to the other nodes, which the controller may not reach."""
    operations = []
    for url in context.run.hosts:
        operations += on_nodes(context, [url], "read_data", urls=context.nodes, port=get_port(url))
    return operations


def note_data(context: Context) -> None:
    """Keep the Raft data of the hosts. Pods need no host, so they are read here."""
    progress = context.journal.get(QuorumRun)
    if context.run.kubernetes:
        progress.raft_data = pods.inspect_pods(context.statefulset, get_pod_path(context))
        return
    data = {get_host(answer): _describe_data(context, answer) for answer in context.answers}
    progress.raft_data = [
        {"name": host.name, "url": host.url, "node_id": host.node_id, "data": data[host.name]}
        for host in context.settings.hosts
    ]


def _describe_data(context: Context, answer: dict[str, Any]) -> dict[str, Any]:
    if answer.get("error"):
        return {"msg": context.hide(answer["error"]), "unreachable": answer.get("host_unreachable")}
    return {name: answer[name] for name in _DATA}


def _make_plan(context: Context, retries: int) -> Plan:
    settings = context.settings
    reports = context.journal.get(QuorumRun).raft_data
    connections = [
        replace(context.connection(report["url"]), timeout=10.0, retries=retries, waits_for_quota=True)
        for report in reports
    ]
    return check_quorum(
        [VaultClient(connection) for connection in connections],
        reports,
        settings.get(QuorumOptions).lost,
        context.state.get("quorum"),
        context.state.get("survivors_served", False),
        verify_with_key_shares=not settings.login,
        generate_root_enabled=settings.generate_root_enabled,
    )


def plan(context: Context) -> None:
    """Check that the quorum is lost and that the login is well-formed, and show the plan."""
    settings, run = context.settings, context.run
    check_addresses(context, context.nodes)
    found = _make_plan(context, retries=1)
    context.journal.get(QuorumRun).plan = found
    # The other hosts are unreachable, or need no change.
    involved = [*found.survivors, *found.to_rejoin]
    run.hosts = {url: host for url, host in run.hosts.items() if host in involved}
    run.action = found.action
    run.seal_type = found.seal_type
    if found.action == NOTHING:
        # An earlier plan has changed no data, so its journal and its locks can go.
        context.save({"quorum": None})
        context.say(["Every node is serving requests. There is nothing to recover."])
        for advice in found.follow_ups:
            context.note(advice)
        return
    if problems := login_problems(settings.auth.get("auth_method") or "token", settings.login):
        raise QuorumError(f"Cannot recover the quorum: {' '.join(problems)} Nothing was changed.")
    if run.is_shamir or not settings.login:
        # Survivors that an earlier run has stopped do not report their threshold.
        run.key_threshold = found.key_threshold or 1
    context.save({"product": found.product or context.state.get("product")})
    one_plan.show(context, "Recover the quorum", _describe_plan(found))
    if found.key_threshold:
        one_plan.add_key_shares(context)
    context.require(*newer_data.list_risks(found.newer_entries, found.survivors, found.may_have_peers_json))


def _describe_plan(found: Plan) -> list[Fact]:
    to_reset = ", ".join(found.to_reset) or "none, because they are empty or unreachable"
    to_rejoin = ", ".join(found.to_rejoin) or "none, because their hosts are unreachable"
    steps = [f"Move the data aside on these lost nodes: {to_reset}"] if found.lost else []
    if found.moves:
        steps.append(f"Repair the Raft member list: {found.moves}")
    if found.action == RECOVER:
        steps.append(f"Create a cluster of these survivors: {', '.join(found.survivors)}")
    if found.lost:
        steps.append(f"Rejoin these lost nodes: {to_rejoin}")
    return one_plan.label("Nodes", steps) + one_plan.label("Later", found.follow_ups)


def count_key_shares(context: Context) -> None:
    """Fail if the key shares are too few."""
    if context.run.key_threshold:
        context.settings.check_shares()
    if (count := len(context.settings.shares)) < context.run.key_threshold:
        raise QuorumError(
            f"Cannot recover with {count} distinct key share{'s' * (count != 1)}: the cluster needs at least "
            f"{context.run.key_threshold}. Key shares unseal a Shamir seal, and read the canaries unless "
            "vault_recovery_auth is set. Nothing was changed. Enter enough key shares, or set "
            "vault_key_shares."
        )


def request_locks(context: Context) -> list[Operation]:
    """Ask each host to lock itself."""
    run = context.run
    return on_nodes(context, run.hosts, "lock", holder=run.holder, force_unlock=context.settings.force_unlock)


def note_locks(context: Context) -> None:
    """Keep the results for the step LOCK."""
    locks = []
    for answer in context.answers:
        result = {name: answer.get(name) for name in ("path", "locked", "other_holder", "problem")}
        locks.append({"item": get_host(answer), "msg": answer.get("error"), **result})
    lock_steps.note_host_locks(context, locks)


def lock(context: Context) -> None:
    """Fail if another controller is recovering this cluster. Lock the pods and the store."""
    lock_steps.lock(context, locks_store=True)


def confirm_plan(context: Context) -> None:
    """Check the cluster again, now that it is locked, and write the plan to the journal.

    The prompt can take minutes. A lost node may have returned, or another operator may have recovered the cluster.
    """
    progress = context.journal.get(QuorumRun)
    found = progress.plan
    if found.action == RECOVER and (problem := _find_change(context, found)):
        raise QuorumError(
            f"Cannot recover the quorum: the state of the cluster has changed since the preflight. {problem}"
        )
    # Without the plan, a later run would mistake the stopped survivors for lost nodes.
    saved = {
        "survivors": found.survivors,
        "lost": found.lost,
        "peers": found.peers,
        "seal_type": found.seal_type,
        # Every run of the same recovery has the same timestamp, so that the data is copied only once.
        "timestamp": f"{parse_datetime(context.state['started_at']):%Y%m%dT%H%M%SZ}",
    }
    context.run.nodes = progress.get_urls(found.survivors)
    context.record(
        "Preflight",
        {"quorum": saved, "dynamic_canaries": context.settings.dynamic_canaries},
        action=found.action,
        lost=" ".join(found.lost),
    )


def _find_change(context: Context, found: Plan) -> str:
    try:
        now = _make_plan(context, retries=0)
    except CustodesError as error:
        return str(error)
    has_same_steps = now.action == found.action and now.to_reset == found.to_reset
    is_same = has_same_steps and now.newer_entries == found.newer_entries
    return "" if is_same else "Run the playbook again to check all nodes."
