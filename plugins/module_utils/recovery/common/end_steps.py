# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The steps that end a run: write the record, explain a failure, and release the locks."""

from __future__ import annotations

from contextlib import suppress
from datetime import datetime, timezone
from typing import Any

from ...base.errors import Code, CustodesError, RecoveryError, VaultError
from ...vault.cluster import read_cluster, wait_for
from ...vault.server_log import search_log
from ..custom_playbook import Recovery, write_metrics
from ..engine import cluster_lock
from ..engine import pod_locks as pods
from ..engine.context import Context
from ..engine.facts import TITLES, Failure, Operation, Step
from ..quorum.decide import TITLES as QUORUM_TITLES
from ..report.builder import RunResult
from ..report.diagnosis import explain_failure
from ..report.record import FAILED, RECOVERED
from ..report.summary import result_lines
from ..restore.host_steps import on_hosts


def note_failure(context: Context, step: Step, error: CustodesError) -> Failure:
    """Describe the error of a step. After the restore, it may be a symptom, so add the state of the nodes."""
    message, code, needs_logs = context.hide(error), error.cause, False
    is_restored = step.number in (5, 6) or (step is Step.RESTORE and context.state.get("restore"))
    if is_restored and code not in (Code.KEY_SHARE_REFUSED, Code.NOT_RESTORED):
        # If its audit devices are blocked, a cluster reports good health but fails every request.
        needs_logs = code is Code.SERVER_ERROR
        nodes = context.pollers(context.running)
        try:
            wait_for(nodes, "serving", 0)
        except VaultError as symptom:
            needs_logs = symptom.cause is not Code.MISSED_KEYS
            if code is not symptom.cause or isinstance(error, RecoveryError):
                message = f"{message} {context.hide(symptom)}"
            with suppress(VaultError):
                code = Code.REMOVED if any(node.removed_from_cluster for node in read_cluster(nodes).nodes) else code
    return {
        "step": step.code,
        "message": message,
        "code": code.value if code else None,
        "error_type": type(error).__name__,
        "needs_logs": needs_logs,
    }


def request_logs(context: Context) -> list[Operation]:
    """Ask the hosts to search their logs for the cause."""
    return on_hosts(context, [url for url in context.running if url in context.run["hosts"]], "read_log")


def note_logs(context: Context) -> None:
    """Keep the findings of the hosts. Without hosts, run the log commands on the controller."""
    names = {"cause": "cause", "line": "line", "error": "msg"}
    logs = [
        {"item": answer["item"]["host"], **{new: answer[old] for old, new in names.items() if old in answer}}
        for answer in context.answers
    ]
    if not logs:
        commands = {"the nodes": context.settings.log_command} if context.settings.log_command else {}
        with suppress(CustodesError):
            commands = commands or (pods.list_log_commands(context.statefulset) if context.run["kubernetes"] else {})
        logs = [{"item": name, **_search(command)} for name, command in commands.items()]
    context.run["logs"] = logs


def _search(command: str) -> dict[str, str]:
    try:
        return search_log(command)
    except CustodesError as error:
        return {"msg": str(error)}


def finish(context: Context) -> None:
    """Write and show the record of a successful recovery."""
    result = _end(context, RECOVERED)
    context.outcome["record"] = result["record"]
    context.say([*result_lines(result["record"]), f"Record: {result['record_files'][-1]} (also .json and .md)"])


def discard(context: Context) -> None:
    """End a run that had nothing to do, or that only shows the plan."""
    _unlock(context)
    Recovery(context.directory, not context.run["check_mode"]).discard(datetime.now(timezone.utc))
    context.outcome["ended"] = True


def fail(context: Context) -> None:
    """Write the record of a failed run, and report the reason and the next step."""
    run, failure = context.run, context.run["failure"]
    code, number = Code(failure["code"]) if failure["code"] else None, Step.of(failure["step"]).number
    problem = context.hide(
        explain_failure(failure["message"], context.state.get("snapshot"), run.get("logs", ()), code)
    )
    title = f"Step {number} - {(QUORUM_TITLES if context.settings.quorum else TITLES)[number]}"
    title = failure["step"].replace("_", " ").capitalize() if context.settings.failover_to else title
    try:
        result = _end(context, FAILED, problem, title)
        problem = result["record"]["problem"]
        record = f"The record is {', '.join(result.get('record_files', ['not written in check mode']))}."
    except CustodesError as error:
        record = f"The record was not written: {context.hide(error)}"
    sentences = [problem]
    if not context.journal.may_have_changed_nodes():
        sentences.append("" if Step.ROLL_BACK.code in run.get("done", ()) else "This run has changed no node.")
    elif not run["drill"]:
        sentences.append("Fix the cause and run the playbook again: it continues from this step.")
    if stopped := ", ".join(context.state.get("stopped", ())):
        sentences.append(
            f"This recovery has stopped the empty nodes {stopped}. The playbook starts them after the restore."
        )
    sentences.append(record)
    if keeps_locks(context) and any(lock.get("locked") for lock in run["locks"]):
        sentences.append(
            f"The nodes stay locked. Run the playbook again with the same recovery directory, {context.directory}. To "
            f"use another directory, set vault_recovery_force_unlock to {run['holder']['id']}."
        )
    context.outcome.update(
        ended=True,
        failed=True,
        msg=" ".join(filter(None, sentences)),
        error_type=failure["error_type"],
        error_code=failure["code"],
    )


def keeps_locks(context: Context) -> bool:
    """Return whether the cluster stays locked if the run ends now. Only this directory can resume such a recovery."""
    return not context.run["drill"] and "record" not in context.outcome and context.journal.may_have_changed_nodes()


def _end(context: Context, status: str, problem: str | None = None, failed_task: str | None = None) -> dict[str, Any]:
    settings, now, writes = context.settings, datetime.now(timezone.utc), not context.run["check_mode"]
    run_result = RunResult(status, settings.rto, settings.rpo, problem, failed_task, settings.versions)
    result = Recovery(context.directory, writes).end(run_result, now, require_canaries=True)
    if writes:
        result = write_metrics(settings.metrics_file, result, now)
    for warning in result.get("warnings", ()):
        context.warn(warning)
    context.outcome.update(ended=True, record_files=result.get("record_files", []))
    if status == RECOVERED or not keeps_locks(context):
        _unlock(context)
    return result


def _unlock(context: Context) -> None:
    """Remove the locks from the pods and from the store. The playbook removes those on the hosts."""
    run = context.run
    if run["kubernetes"] and not run["check_mode"]:
        try:
            pods.release_lease(context.statefulset, run["holder"]["id"])
        except CustodesError as error:
            context.warn(f"Cannot remove the lock from the pods: {error}")
    if run.get("store_locked"):
        result = cluster_lock.unlock_cluster(run["holder"], context.settings.store, writes=True)
        for warning in result.get("warnings", ()):
            context.warn(warning)
