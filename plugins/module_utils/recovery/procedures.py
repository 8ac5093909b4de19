# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run a recovery: observe the nodes, decide the next step, run it, and write the journal.

A step that needs a host or the operator becomes a request. The playbook performs it, and calls `advance` again.
Resuming is not a special case: each run starts at the first step, with the facts of the runs before it.
"""

from __future__ import annotations

import secrets
from collections.abc import Callable, Mapping, Sequence
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

from ..base.errors import CustodesError, FileError, RecoveryError
from ..base.files import explain
from ..base.playbook_lock import current_holder, is_held
from ..vault.addresses import spelled_as
from ..vault.statefulset import open_statefulset
from .common import end_steps as end
from .custom_playbook import Recovery
from .engine.context import Context, Terminal
from .engine.facts import Operation, Request, Run, Step
from .engine.journal import Journal
from .engine.settings import Settings, needs_age_key
from .failover import steps as sites
from .failover.decide import decide as decide_failover
from .quorum import rebuild_steps as quorum
from .quorum.decide import decide as decide_quorum
from .restore import data_steps as restore
from .restore import host_steps as hosts
from .restore import preflight_steps as prepare
from .restore import verify_steps as verify
from .restore.decide import decide

_STEPS: dict[Step, Callable[[Context], None]] = {
    Step.CHOOSE: prepare.choose,
    Step.INSPECT: hosts.note_inspection,
    Step.LOCK: prepare.lock,
    Step.START_DOWN: hosts.note_start,
    Step.INSPECT_AGAIN: hosts.note_inspection,
    Step.SET_ASIDE_FIRST: hosts.note_set_aside,
    Step.PLAN: prepare.plan,
    Step.QUERY_ORIGIN: prepare.note_origin,
    Step.CHECK_RISKS: prepare.check_risks,
    Step.SET_ASIDE: hosts.note_set_aside,
    Step.DISCARD: end.discard,
    Step.STOP_OTHERS: hosts.note_stop,
    Step.INITIALIZE: restore.initialize,
    Step.SAFETY_SNAPSHOT: restore.take_safety_snapshot,
    Step.RESTORE: restore.restore,
    Step.RESTART: hosts.note_restart,
    Step.JOIN: verify.join,
    Step.READ_JOIN_LOGS: hosts.note_join_logs,
    Step.READ_CANARIES: verify.read_canaries,
    Step.REPAIR: hosts.note_repair,
    Step.JOIN_AGAIN: verify.join_again,
    Step.REJOIN: hosts.note_rejoin,
    Step.JOIN_EMPTIED: verify.join_nodes,
    Step.READ_AGAIN: verify.read_again,
    Step.ISSUE_CREDENTIALS: verify.issue_credentials,
    Step.POSTCHECK: verify.postcheck,
    Step.WAIT_REDUNDANT: verify.wait_redundant,
    Step.FINISH: end.finish,
    Step.READ_DATA: quorum.note_data,
    Step.PLAN_QUORUM: quorum.plan,
    Step.COUNT_KEY_SHARES: quorum.count_key_shares,
    Step.LOCK_HOSTS: quorum.note_locks,
    Step.CONFIRM_PLAN: quorum.confirm_plan,
    Step.STOP_LOST: quorum.require("stop the lost nodes"),
    Step.MOVE_LOST: quorum.require("move the data of the lost nodes aside"),
    Step.STOP_SURVIVORS: quorum.require("stop the survivors"),
    Step.COPY_SURVIVORS: quorum.note_copy,
    Step.WRITE_PEERS: quorum.require("write peers.json on every survivor, so they stay stopped"),
    Step.START_SURVIVORS: quorum.note_survivors,
    Step.RECOVER_PODS: quorum.recover_pods,
    Step.WAIT_LEADER: quorum.wait_leader,
    Step.START_LOST: quorum.note_lost,
    Step.STOP_STRAY: quorum.refuse_stray,
    Step.PROMOTE: quorum.promote,
    Step.PROMOTE_WITH_TOKEN: quorum.promote_with_token,
    Step.NOTE_ABSENT: quorum.note_absent,
    Step.READ_LOGS: end.note_logs,
    Step.FAIL: end.fail,
}
_ON_HOSTS: dict[Step, tuple[str, Callable[[Context], list[Operation]]]] = {
    Step.INSPECT: ("Lock and inspect the nodes", hosts.request_inspection),
    Step.START_DOWN: ("Start the nodes that are down", hosts.request_start),
    Step.INSPECT_AGAIN: ("Inspect the started nodes", hosts.request_inspection),
    Step.SET_ASIDE_FIRST: ("Set the data of the interrupted initialization aside", hosts.request_set_aside_first),
    Step.QUERY_ORIGIN: ("Query the source cluster again", prepare.request_origin),
    Step.SET_ASIDE: ("Set the data of the interrupted run aside", hosts.request_set_aside),
    Step.STOP_OTHERS: ("Stop the other nodes, which are empty", hosts.request_stop),
    Step.RESTART: ("Restart the nodes", hosts.request_restart),
    Step.READ_JOIN_LOGS: ("Read the logs of the nodes that do not join", hosts.request_join_logs),
    Step.REJOIN: ("Empty the nodes that cannot join", hosts.request_rejoin),
    Step.REPAIR: ("Restart the nodes to repair one of them", hosts.request_restart),
    Step.READ_DATA: ("Read the Raft data", quorum.request_data),
    Step.LOCK_HOSTS: ("Lock the nodes", quorum.request_locks),
    Step.STOP_LOST: ("Stop the lost nodes", quorum.request("stop", "to_reset")),
    Step.MOVE_LOST: ("Move the data of the lost nodes aside", quorum.request("set_aside", "to_reset")),
    Step.STOP_SURVIVORS: ("Stop the survivors", quorum.request("stop", "survivors")),
    Step.COPY_SURVIVORS: ("Copy the data of the survivors aside", quorum.request("copy", "survivors")),
    Step.WRITE_PEERS: ("Write peers.json", quorum.request("write_peers", "survivors")),
    Step.START_SURVIVORS: ("Start the survivors", quorum.request("start", "survivors")),
    Step.START_LOST: ("Start a lost node, and check that it uses the empty directory", quorum.request_lost),
    Step.STOP_STRAY: ("Stop the node that does not use the empty directory", quorum.request_stray),
    Step.READ_LOGS: ("Search the logs for the cause of the failure", end.request_logs),
}
"""Title and operations of each step that can need hosts. Its function in _STEPS then gets the answers."""
_PROMPTS: dict[Step, Callable[[Settings], object]] = {
    Step.ASK_AGE_KEY: lambda settings: settings.typed_age_identity,
    Step.ASK_KEY_SHARES: lambda settings: settings.typed_key_shares,
    Step.ASK_CONFIRMATION: lambda settings: settings.typed_confirmation,
    Step.ASK_TOKEN: lambda settings: settings.typed_token,
}


def start(settings: Settings, terminal: Terminal, check_mode: bool = False) -> Context:
    """Lock the directory, and start a run of a new or an interrupted recovery. Raises CustodesError."""
    settings.check()
    kubernetes, members = None, [host.url for host in settings.hosts]
    if settings.kubernetes:
        statefulset = open_statefulset(settings.kubernetes)
        statefulset.check_recoverable()
        kubernetes, members = dict(statefulset.options), list(statefulset.urls.values())
        terminal.say(f"StatefulSet: {', '.join(f'{name} {value}' for name, value in kubernetes.items() if value)}")
    nodes = [url.rstrip("/") for url in settings.nodes or members]
    members = spelled_as(members, nodes)
    # If the nodes are listed, the inventory may describe another cluster.
    names = {} if kubernetes else dict(zip(members, (host.name for host in settings.hosts)))
    directory = Path(settings.directory)
    started = Recovery(directory, not check_mode).start(nodes, datetime.now(timezone.utc), settings.lock_id)
    run: Run = {
        "step": Step.START.code,
        "check_mode": check_mode,
        "drill": settings.drill,
        "resumed": started["resumed"],
        "holder": started["holder"],
        "lock": started.get("lock"),
        "hosts": {url: names[url] for url in nodes if url in names},
        "excluded": [url for url in members if url and url not in nodes],
        "kubernetes": kubernetes,
        "locks": [],
        "asks_age_key": settings.from_store and any(map(needs_age_key, settings.stores)),
    }
    if settings.failover_to:
        run["done"] = []
    context = Context(settings, Journal(directory, started["journal"], not check_mode), terminal)
    context.state["run"] = run
    context.save({"nodes": nodes})
    if context.state.get("woken_at") == context.journal.data["last_at"]:
        context.warn(
            f"This run resumes the unfinished recovery of {context.state['started_at']}, which may have changed nodes. "
            f"If that incident is over, move journal.json in {directory} to another directory."
        )
    return context


def resume(settings: Settings, terminal: Terminal, previous: Mapping[str, Any]) -> Context:
    """Continue the run that has returned `previous`. Raises CustodesError."""
    directory = Path(settings.directory)
    # Check mode writes no file, so the result carries the journal.
    if "journal" in previous:
        return Context(settings, Journal(directory, previous["journal"], writes=False), terminal)
    journal = Journal.load(directory) if previous and is_held(directory, current_holder(), "recovery") else None
    if journal is None or "run" not in journal.data:
        raise RecoveryError(
            "Cannot continue the recovery: this run has not started it, because steps were skipped (--tags, "
            "--skip-tags, --start-at-task). Nothing was changed. Run the playbook again without these options."
        )
    return Context(settings, journal, terminal)


def advance(context: Context, through: int, answers: Sequence[Mapping[str, Any]] = ()) -> dict[str, Any]:
    """Run steps until the playbook's step `through` is finished, or until a step needs the playbook.

    Args:
        answers: results of the operations of the last request, each with its operation in ``item``.

    Returns:
        The result of the action vault_recovery_step. A failed step is a result, too.

    Raises:
        FileError: the journal cannot be written, or ansible-playbook has ended.
    """
    run, changed = context.run, False
    steps = {**_STEPS, **sites.STEPS} if context.settings.failover_to else _STEPS
    with context.cleanup:
        while not context.outcome.get("ended"):
            request = run.get("request")
            step = Step.of(request["step"]) if request else _decide(context)
            if step is None:
                break
            try:
                if not _is_ready(context, step, answers, through):
                    break
                if step in steps:
                    steps[step](context)
                run.get("done", []).append(step.code)
                run["step"], changed = step.code, changed or step.number in (3, 4, 5)
            except (CustodesError, OSError) as error:
                _note_failure(context, step, error)
            run["request"] = None
            if not context.outcome.get("ended"):
                context.save()
    return {**_describe(context, through), "changed": changed}


def _decide(context: Context) -> Step | None:
    if context.settings.failover_to:
        return decide_failover(context.state, context.observe)
    if "failure" in context.run:
        return decide(context.state, {})
    return decide_quorum(context.state) if context.settings.quorum else decide(context.state, context.observe())


def _is_ready(context: Context, step: Step, answers: Sequence[Mapping[str, Any]], through: int) -> bool:
    """Return whether the step can run now. If it needs the playbook first, save its request."""
    run, context.answers = context.run, []
    if request := run.get("request"):
        if step in _PROMPTS:
            return _PROMPTS[step](context.settings) is not None
        expected = request["operations"]
        context.answers = [dict(one) for one in answers if one["item"]["request"] == expected[0]["request"]]
        return len(context.answers) == len(expected)
    if step in _PROMPTS:
        request = Request(step=step.code, task=step.code, title="", operations=[])
    elif (work := _ON_HOSTS.get(step) or sites.ON_SITES.get(step)) and (operations := work[1](context)):
        # The ID distinguishes the answers from those to the previous request, which the playbook still has.
        request_id = secrets.token_hex(4)
        for operation in operations:
            operation["request"] = request_id
            if step in _ON_HOSTS and context.settings.failover_to:
                operation["settings"] = sites.describe_host(context, operation["host"])
        task = "on_hosts" if step in _ON_HOSTS else "on_sites"
        request = Request(step=step.code, task=task, title=work[0], operations=operations)
    else:
        return step.number <= through
    run["request"] = request
    context.save()
    return False


def _note_failure(context: Context, step: Step, error: CustodesError | OSError) -> None:
    if isinstance(error, OSError):
        error = FileError(f"Cannot use {error.filename or 'a file'}: {explain(error)}.")
    if "failure" in context.run:
        raise RecoveryError(f"{context.run['failure']['message']} Then the report failed, too: {error}") from error
    context.run["failure"] = end.note_failure(context, step, error)
    context.run["step"] = step.code
    if context.run["failure"]["needs_logs"]:
        context.warn(f"Step {step.number} has failed. The playbook reads the logs, and then reports the error.")


def _describe(context: Context, through: int) -> dict[str, Any]:
    run, settings = context.run, context.settings
    locked = [lock["item"] for lock in run["locks"] if lock.get("locked") and not run["kubernetes"]]
    # A run that resumes a recovery may leave out nodes that an earlier run has locked.
    left_out = [host.name for host in settings.hosts if run["resumed"] and host.name not in run["hosts"].values()]
    if settings.failover_to:
        locked, left_out = run.get("site_locks", []), []
    unlock = [] if run["check_mode"] or run["kubernetes"] or end.keeps_locks(context) else [*locked, *left_out]
    result = {"ended": False, "unlock": unlock, "lock_id": run["holder"]["id"], **context.outcome}
    if result.get("failed"):
        return result
    request = None if result["ended"] else run.get("request")
    product = next((host.product for host in settings.hosts[:1]), "") or context.state.get("product") or "vault"
    result |= {
        "request": request or {"step": "", "task": "on_hosts", "title": "No node needs a command", "operations": []},
        "again": bool(request and Step.of(request["step"]).number <= through),
        "through": through,
        "product": product.lower(),
        "action": context.plan.get("action"),
        "key_threshold": context.plan.get("key_threshold") or 0,
    }
    return {**result, "journal": context.journal.data} if run["check_mode"] and not result["ended"] else result
