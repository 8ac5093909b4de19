# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps after a failure: find its cause, write the record, and tell the operator how to go on."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from typing import Any

from ....base.errors import Code, CustodesError, RecoveryError, VaultError
from ....report.terminal import render_brief
from ....vault_api.nodes.cluster import read_cluster, wait_for
from ....vault_api.server_log import search_log
from ..engine import pod_locks
from ..engine.context import Context
from ..engine.operations import get_host, on_nodes
from ..engine.run import Failure, Operation, Run
from ..engine.step import BaseStep, OnHosts, Work, skip_passed
from ..report.diagnosis import explain_failure
from ..report.next_steps import iter_resumption
from ..report.record import FAILED, RecoveryRecord
from ..report.result import REASON, build_report
from .address_check import describe_addresses
from .end_steps import describe_situation, end_run


def describe_failure(context: Context, step: BaseStep, error: CustodesError, title: str) -> Failure:
    """Describe the error of a step. After the restore, it may be a symptom, so add the state of the nodes."""
    code = error.cause.value if error.cause else None
    failure = Failure(step.code, title, context.hide(error), code, type(error).__name__)
    is_during_restore = step.number == 4 and bool(context.state.get("restore")) and not context.state.get("written")
    has_new_data = is_during_restore or step.number in (5, 6)
    has_known_cause = error.cause in (Code.KEY_SHARE_REFUSED, Code.NOT_RESTORED)
    if has_new_data and not has_known_cause:
        _add_symptoms(context, failure, error)
    # Nodes that answered alike during the preflight may differ after a change.
    may_hide_nodes = step.number in (3, 4, 5) and error.cause is not Code.SHARED_ADDRESS
    if may_hide_nodes and (problem := describe_addresses(context, context.running)):
        failure.message = f"{context.hide(problem)} Symptom: {failure.message}"
    return failure


def _add_symptoms(context: Context, failure: Failure, error: CustodesError) -> None:
    # If its audit devices are blocked, a cluster reports good health but fails every request.
    failure.needs_logs = error.cause is Code.SERVER_ERROR
    nodes = context.pollers(context.running)
    try:
        wait_for(nodes, "serving", 0)
    except VaultError as symptom:
        failure.needs_logs = symptom.cause is not Code.MISSED_KEYS
        if error.cause is not symptom.cause or isinstance(error, RecoveryError):
            failure.message = f"{failure.message} {context.hide(symptom)}"
        with suppress(VaultError):
            if any(node.removed_from_cluster for node in read_cluster(nodes).nodes):
                failure.code = Code.REMOVED.value


def get_failure(context: Context) -> Failure:
    """Return the failure, for a step that runs only after one."""
    if context.run.failure is None:
        raise RecoveryError("Cannot report a failure: no step has failed.")
    return context.run.failure


def request_logs(context: Context) -> list[Operation]:
    """Ask the hosts to search their logs for the cause."""
    urls = [url for url in context.running if url in context.run.hosts]
    return on_nodes(context, urls, "read_log")


def note_logs(context: Context) -> None:
    """Keep the findings of the hosts. Without hosts, run the log commands on the controller."""
    logs = [_describe_log(answer) for answer in context.answers]
    if not logs:
        logs = [{"item": name, **_search(command)} for name, command in _list_log_commands(context).items()]
    get_failure(context).logs = logs


def _describe_log(answer: dict[str, Any]) -> dict[str, Any]:
    names = {"cause": "cause", "line": "line", "error": "msg"}
    found = {new: answer[old] for old, new in names.items() if old in answer}
    return {"item": get_host(answer), **found}


def _list_log_commands(context: Context) -> dict[str, str]:
    if context.settings.log_command:
        return {"the nodes": context.settings.log_command}
    with suppress(CustodesError):
        if context.run.kubernetes:
            return pod_locks.list_log_commands(context.statefulset)
    return {}


def _search(command: str) -> dict[str, str]:
    try:
        return search_log(command)
    except CustodesError as error:
        return {"msg": str(error)}


def fail(context: Context) -> None:
    """Write the record of a failed run, and report the reason and the next step."""
    failure = get_failure(context)
    code = Code(failure.code) if failure.code else None
    snapshot = failure.snapshot or context.state.get("snapshot")
    problem = context.hide(explain_failure(failure.message, snapshot, failure.logs, code))
    if context.run.preparations:
        # A refusal speaks only for its own step.
        problem = problem.replace("Nothing was changed.", "No data was changed.")
    problem = " ".join([problem, *_describe_changes(context, failure)])
    try:
        result = end_run(context, FAILED, problem, failure.title)
    except CustodesError as error:
        steps = map(str, iter_resumption(describe_situation(context)))
        message = " ".join([problem, f"The record was not written: {context.hide(error)}", *steps])
    else:
        _show_result(context, result["record"])
        files = result.get("record_files", ["not written in check mode"])
        message = f"{result['record']['problem']} The record is {', '.join(files)}."
    context.outcome.update(ended=True, failed=True, msg=message, error_type=failure.error_type, error_code=failure.code)


def _show_result(context: Context, record: RecoveryRecord) -> None:
    """Ansible shows the reason as the error of the task, so the result only refers to it."""
    report = build_report(context.clean(record.copy()))
    summary = f"{report.summary} The error below has the reason."
    facts = [fact for fact in report.facts if fact.label != REASON]
    context.show(render_brief(replace(report, summary=summary, facts=facts)))


def _describe_changes(context: Context, failure: Failure) -> Iterator[str]:
    has_changes = context.journal.may_have_changed_nodes()
    yield from context.run.preparations
    if not (has_changes or failure.was_rolled_back or context.run.preparations):
        yield "This run has changed no node."
    yield from failure.aftermath


class FailureStep(BaseStep):
    """The steps after a failure in any procedure, in their order."""

    READ_LOGS = Work(0, note_logs, OnHosts("Search the logs for the cause of the failure", request_logs))
    FAIL = Work(0, fail)


def decide_after_failure(run: Run, failure: Failure) -> FailureStep | None:
    """Return the next step of a run that has failed."""
    steps = [FailureStep.READ_LOGS, FailureStep.FAIL] if failure.needs_logs else [FailureStep.FAIL]
    return next(skip_passed(steps, run.done), None)
