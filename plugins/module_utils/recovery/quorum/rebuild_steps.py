# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The steps of a quorum recovery. quorum/decide.py has their order."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from datetime import datetime
from typing import Any

from ...base.errors import CustodesError, QuorumError
from ...vault import auth, operator
from ...vault.client import VaultClient
from ...vault.cluster import wait_for
from ..common.login_check import login_problems
from ..engine.context import Context
from ..engine.facts import Operation
from ..restore.host_steps import list_problems
from ..restore.verify_steps import unseal_node
from . import pods
from .decide import nodes_to_rejoin
from .observation import check_quorum
from .plan import NOTHING, RECOVER

_DATA = ("present", "in_use", "index", "peers", "data_bytes", "free_bytes", "backups", "reachable_addresses")
_POD_SECONDS = 300.0


def _on(hosts: Iterable[str], name: str, /, **options: Any) -> list[Operation]:
    return [{"host": host, "name": name, "options": options, "request": ""} for host in hosts]


def _get_urls(context: Context, names: Iterable[str]) -> list[str]:
    urls = {report["name"]: report["url"] for report in context.run["raft_data"]}
    return [urls[name] for name in names]


def _get_pod_path(context: Context) -> str:
    return context.settings.quorum_data_path or context.statefulset.data_path


def request_data(context: Context) -> list[Operation]:
    """Ask each host for its Raft data. It also connects to the other nodes, which the controller may not reach."""
    return _on(context.run["hosts"].values(), "read_data", urls=context.nodes)


def note_data(context: Context) -> None:
    """Keep the Raft data of the hosts. Pods need no host, so they are read here."""
    if context.run["kubernetes"]:
        context.run["raft_data"] = pods.inspect_pods(context.statefulset, _get_pod_path(context))
        return
    data = {
        answer["item"]["host"]: {"msg": context.hide(answer["error"]), "unreachable": answer.get("host_unreachable")}
        if answer.get("error")
        else {name: answer[name] for name in _DATA}
        for answer in context.answers
    }
    context.run["raft_data"] = [
        {"name": host.name, "url": host.url, "node_id": host.node_id, "data": data[host.name]}
        for host in context.settings.hosts
    ]


def _check(context: Context, retries: int) -> dict[str, Any]:
    settings, state, reports = context.settings, context.state, context.run["raft_data"]
    return check_quorum(
        [VaultClient(replace(context.connection(one["url"]), timeout=10.0, retries=retries)) for one in reports],
        reports,
        settings.quorum_lost,
        state.get("quorum"),
        state.get("survivors_served", False),
        verify_with_key_shares=not settings.login,
        generate_root_enabled=settings.generate_root_enabled,
    )


def plan(context: Context) -> None:
    """Check that the quorum is lost and that the login is well-formed, and show the plan."""
    settings, run = context.settings, context.run
    found = run["quorum"] = _check(context, retries=1)
    # The other hosts are unreachable, or need no change.
    run["hosts"] = {url: host for url, host in run["hosts"].items() if host in found["survivors"] + found["to_rejoin"]}
    run["plan"] = {"action": found["action"], "seal_type": found["seal_type"], "key_threshold": 0}
    if found["action"] == NOTHING:
        # An earlier plan has changed no data, so its journal and its locks can go.
        context.save({"quorum": None})
        context.say(["Every node is serving requests. There is nothing to recover."])
        return
    if problems := login_problems(settings.auth.get("auth_method") or "token", settings.login):
        raise QuorumError(f"Cannot recover the quorum: {' '.join(problems)} Nothing was changed.")
    if found["seal_type"] == "shamir" or not settings.login:
        # Survivors that an earlier run has stopped do not report their threshold.
        run["plan"]["key_threshold"] = found["key_threshold"] or 1
        run["asks_key_shares"] = not settings.key_shares and not run["check_mode"]
    context.save({"product": found["product"] or context.state.get("product")})
    to_reset = ", ".join(found["to_reset"]) or "none, because they are empty or unreachable"
    to_rejoin = ", ".join(found["to_rejoin"]) or "none, because their hosts are unreachable"
    survivors = f"Create a cluster of these survivors: {', '.join(found['survivors'])}"
    context.say(
        [
            f"Move the data aside on these lost nodes: {to_reset}",
            *([survivors] if found["action"] == RECOVER else []),
            *found["follow_ups"],
            f"Rejoin these lost nodes: {to_rejoin}",
        ]
    )


def count_key_shares(context: Context) -> None:
    """Fail if the key shares are too few."""
    if context.plan["key_threshold"]:
        context.settings.check_shares()
    if (count := len(context.settings.shares)) < context.plan["key_threshold"]:
        raise QuorumError(
            f"Cannot recover with {count} distinct key share{'s' * (count != 1)}: the cluster needs at least "
            f"{context.plan['key_threshold']}. Key shares unseal a Shamir seal, and read the canaries unless "
            "vault_recovery_auth is set. Nothing was changed. Enter enough key shares, or set "
            "vault_recovery_key_shares."
        )


def request_locks(context: Context) -> list[Operation]:
    """Ask each host to lock itself."""
    run = context.run
    return _on(run["hosts"].values(), "lock", holder=run["holder"], force_unlock=context.settings.force_unlock)


def note_locks(context: Context) -> None:
    """Keep the results for the step LOCK."""
    names = ("path", "locked", "other_holder", "problem")
    context.run["locks"] = [
        {"item": one["item"]["host"], "msg": one.get("error"), **{name: one.get(name) for name in names}}
        for one in context.answers
    ]


def confirm_plan(context: Context) -> None:
    """Check the cluster again, now that it is locked, and write the plan to the journal.

    The prompt can take minutes. A lost node may have returned, or another operator may have recovered the cluster.
    """
    found = context.run["quorum"]
    if found["action"] == RECOVER:
        try:
            now = _check(context, retries=0)
            is_same = all(now[name] == found[name] for name in ("action", "to_reset"))
            problem = "" if is_same else "Run the playbook again to check all nodes."
        except CustodesError as error:
            problem = str(error)
        if problem:
            raise QuorumError(
                f"Cannot recover the quorum: the state of the cluster has changed since the preflight. {problem}"
            )
    # Every run of the same recovery has the same timestamp, so that the data is copied only once.
    timestamp = f"{datetime.fromisoformat(context.state['started_at']):%Y%m%dT%H%M%SZ}"
    # Without the plan, a later run would mistake the stopped survivors for lost nodes.
    saved = {name: found[name] for name in ("survivors", "lost", "peers", "seal_type")}
    context.run["nodes"] = _get_urls(context, found["survivors"])
    context.record(
        "Preflight",
        {"quorum": {**saved, "timestamp": timestamp}, "dynamic_canaries": context.settings.dynamic_canaries},
        action=found["action"],
        lost=" ".join(found["lost"]),
    )


def _get_timestamp(context: Context) -> str:
    return str((context.state["quorum"] or {})["timestamp"])


def request(name: str, group: str) -> Callable[[Context], list[Operation]]:
    """Return a function that asks for an operation on a group of the plan: ``survivors`` or ``to_reset``."""

    def build(context: Context) -> list[Operation]:
        found, backup = context.run["quorum"], {"timestamp": _get_timestamp(context)}
        options: dict[str, Any] = {"set_aside": backup, "copy": backup, "write_peers": {"peers": found["peers"]}}
        return _on(found[group], name, **options.get(name, {}))

    return build


def require(goal: str) -> Callable[[Context], None]:
    """Return a step that fails unless its operations have succeeded on every host."""

    def check(context: Context) -> None:
        if problems := list_problems(context.answers):
            raise QuorumError(f"Cannot {goal}. {problems} No data was deleted.")

    return check


def note_copy(context: Context) -> None:
    """Keep the path of the copy for the record."""
    require("copy the data of the survivors")(context)
    context.run["backup"] = context.answers[0]["backup_path"]


def note_survivors(context: Context) -> None:
    """Record that the survivors have started with their peers.json."""
    require("start the survivors")(context)
    context.record("Create a cluster of the survivors", backup=context.run["backup"])


def recover_pods(context: Context) -> None:
    """Copy the data of the surviving pods aside, write peers.json, and restart these pods."""
    path, timestamp = _get_pod_path(context), _get_timestamp(context)
    backup = pods.recover_pods(context.statefulset, context.run["quorum"], path, timestamp, _POD_SECONDS)
    context.record("Create a cluster of the survivors", backup=backup)


def wait_leader(context: Context) -> None:
    """Wait until the survivors serve requests. With a Shamir seal, Vault reads peers.json only when it is unsealed."""
    timeout, survivors = context.settings.quorum_wait_timeout, context.pollers(context.nodes)
    wait_for(survivors, "reachable", timeout, 0.1)
    for url in context.nodes if context.plan["seal_type"] == "shamir" else ():
        unseal_node(context, url, None)
    wait_for(survivors, "serving", timeout, 0.1)
    context.run["nodes"] = [*context.nodes, *_get_urls(context, context.run["quorum"]["to_rejoin"])]
    context.record("The surviving nodes are serving requests", {"survivors_served": True})


def request_lost(context: Context) -> list[Operation]:
    """Ask to start the next lost node, and to wait until it has opened the empty directory."""
    hosts = nodes_to_rejoin(context.state)[:1]
    return [*_on(hosts, "start"), *_on(hosts, "await_data")]


def note_lost(context: Context) -> None:
    """Note a node that must stop again. It may be configured with another directory, which still has the old data."""
    run, opened = context.run, context.answers[-1]
    host = opened["item"]["host"]
    run["started"] = [*run.get("started", ()), host]
    if opened.get("in_use"):
        require("start a lost node")(context)
    else:
        run["stray"] = {"host": host, "problems": context.hide(list_problems(context.answers))}


def request_stray(context: Context) -> list[Operation]:
    """Ask to stop the node that does not use the empty directory."""
    return _on([context.run["stray"]["host"]], "stop")


def refuse_stray(context: Context) -> None:
    """Fail, so that no second node starts with old data."""
    stray, problems = context.run["stray"], list_problems(context.answers)
    outcome = f"Stop Vault there now: the playbook could not. {problems}" if problems else "Vault is stopped again."
    raise QuorumError(
        f"Cannot rejoin {stray['host']}: after the start command, Vault has no database open in "
        "vault_quorum_data_path. Old data in another directory could create a second cluster. "
        f"{' '.join(filter(None, [stray['problems'], outcome]))} The survivors are serving requests. Check Vault's "
        "log on this host, and compare 'path' in Vault's storage stanza with vault_quorum_data_path."
    )


def promote(context: Context, login: Mapping[str, Any] | None = None) -> None:
    """Make the planned voters permanent. OpenBao keeps its non-voters in storage, which peers.json does not change."""
    voters = [peer["id"] for peer in context.run["quorum"]["peers"] if not peer["non_voter"]]
    try:
        with context.session(login) as client:
            operator.promote(client, voters, 30.0)
        context.run.pop("voter_problem", None)
    except CustodesError as error:
        # The cluster serves requests, so this is only a warning in the record.
        context.run["voter_problem"] = context.hide(error)
        if context.settings.ask_token and not login:
            context.warn(str(error))
            context.run["asks_token"] = True


def promote_with_token(context: Context) -> None:
    """Repeat the promotion with the operator's token. Without one, the record has the commands."""
    if context.settings.typed_token:
        promote(context, auth.with_token(context.settings.auth, context.settings.typed_token))


def note_absent(context: Context) -> None:
    """Record the lost nodes that have not joined. The summary shows only the last problem, so repeat the other."""
    run, found = context.run, context.run["quorum"]
    absent = ", ".join(name for name in found["lost"] if name not in found["to_rejoin"])
    # Without an answer from autopilot, only the voters in peers.json are certain.
    voters = run.get("voters") or f"at least {sum(not peer['non_voter'] for peer in found['peers'])}"
    problem = f"Voters left: {voters}. Replace these nodes, and never start them with their old data: {absent}."
    problems = [problem, run.get("voter_problem", "")]
    context.record("Lost nodes have not joined", {"redundant": False}, problem=" ".join(filter(None, problems)))
