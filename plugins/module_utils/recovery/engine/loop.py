# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a procedure: decide the next step, perform it, and write the journal.

A step that needs a host or the operator becomes a request. The playbook performs it, and calls `advance` again.
Resuming is not a special case: each run starts at the first step, with the facts of the runs before it.
"""

from __future__ import annotations

import secrets
from collections.abc import Mapping, Sequence
from typing import Any

from ...base.errors import CustodesError, FileError, RecoveryError
from ...base.files import explain
from .context import Context
from .run import Request
from .step import BaseStep, Interview, OnHosts, Procedure, Prompt, Tasks

Answers = Sequence[Mapping[str, Any]]

_CHANGING_NUMBERS = (3, 4, 5)
"""The playbook's steps that change nodes."""


def advance(procedure: Procedure, context: Context, through: int, answers: Answers = ()) -> dict[str, Any]:
    """Run steps until the playbook's step `through` is finished, or until a step needs the playbook.

    Args:
        answers: results of the operations of the last request, each with its operation in ``item``.

    Returns:
        The result of the action vault_recovery_step. A failed step is a result, too.

    Raises:
        FileError: the journal cannot be written, or ansible-playbook has ended.
    """
    run = context.run
    changed = False
    with context.cleanup:
        while not context.has_ended:
            step = procedure.find(run.request["step"]) if run.request else procedure.decide(context)
            if step is None:
                break
            try:
                if not _is_ready(context, step, answers, through):
                    break
                step.perform(context)
                run.done.append(step.code)
                changed = changed or step.number in _CHANGING_NUMBERS
            except (CustodesError, OSError) as error:
                _note_failure(procedure, context, step, error)
            run.step = step.code
            run.request = None
            if not context.outcome.get("ended"):
                context.save()
    return {**_describe(procedure, context, through), "changed": changed}


def _is_ready(context: Context, step: BaseStep, answers: Answers, through: int) -> bool:
    """Return whether the step can run now. If it needs the playbook first, save its request."""
    context.answers = []
    if context.run.request:
        return _take_answers(context, step, context.run.request, answers)
    request = _make_request(context, step)
    if request is None:
        return step.number <= through
    context.run.request = request
    context.save()
    return False


def _take_answers(context: Context, step: BaseStep, request: Request, answers: Answers) -> bool:
    """Return whether the playbook has answered the whole request."""
    if isinstance(step.need, Prompt):
        return step.need.get_answer(context.settings) is not None
    if isinstance(step.need, Interview):
        return all(question["name"] in context.settings.typed for question in request["input"]["questions"])
    if isinstance(step.need, Tasks):
        return step.need.have_run(context.settings)
    request_id = request["operations"][0]["request"]
    context.answers = [dict(one) for one in answers if one["item"]["request"] == request_id]
    # The hosts answer simultaneously. The steps get the answers in the order of the request.
    positions = {(one["host"], one["name"]): number for number, one in enumerate(request["operations"])}
    context.answers.sort(key=lambda one: positions.get((one["item"]["host"], one["item"]["name"]), 0))
    return len(context.answers) == len(request["operations"])


def _make_request(context: Context, step: BaseStep) -> Request | None:
    need = step.need
    if need is None:
        return None
    if isinstance(need, Prompt):
        return _request_prompt(context, step, need.task or step.code)
    if isinstance(need, Interview):
        questions = need.ask(context)
        return _request_tasks(step, "interview", {"questions": questions}) if questions else None
    if isinstance(need, Tasks):
        return _request_tasks(step, step.code, need.prepare(context))
    return _request_operations(context, step, need)


def _request_prompt(context: Context, step: BaseStep, task: str) -> Request | None:
    if task in context.run.answered:
        return None
    context.run.answered.append(task)
    return _request_tasks(step, task, {})


def _request_tasks(step: BaseStep, task: str, values: dict[str, Any]) -> Request:
    return Request(step=step.code, task=task, title="", operations=[], input=values)


def _request_operations(context: Context, step: BaseStep, need: OnHosts) -> Request | None:
    if need.intend:
        need.intend(context)
    operations = need.ask(context)
    if not operations:
        return None
    # The ID distinguishes the answers from those to the previous request, which the playbook still has.
    request_id = secrets.token_hex(4)
    for operation in operations:
        operation["request"] = request_id
    return Request(step=step.code, task=need.task, title=need.title, operations=operations)


def _note_failure(procedure: Procedure, context: Context, step: BaseStep, error: CustodesError | OSError) -> None:
    if isinstance(error, OSError):
        error = FileError(f"Cannot use {error.filename or 'a file'}: {explain(error)}.")
    if first := context.run.failure:
        raise RecoveryError(f"{first.message} Then the report failed, too: {error}") from error
    failure = context.run.failure = procedure.explain(context, step, error)
    if failure.needs_logs:
        context.warn(f"Step {step.number} has failed. The playbook reads the logs, and then reports the error.")


def _describe(procedure: Procedure, context: Context, through: int) -> dict[str, Any]:
    run = context.run
    result = {"ended": False, "unlock": _list_hosts_to_unlock(context), "lock_id": run.holder["id"], **context.outcome}
    if result.get("failed"):
        return result
    request = None if context.has_ended else run.request
    is_due = request is not None and procedure.find(request["step"]).number <= through
    result |= {
        "request": request or Request(step="", task="on_hosts", title="No node needs a command", operations=[]),
        "again": is_due,
        "through": through,
        "product": _get_product(context).lower(),
        "action": run.action,
        "key_threshold": run.key_threshold,
    }
    # Check mode writes no file, so the result carries the journal.
    if run.check_mode and not context.has_ended:
        result["journal"] = context.journal.dump()
    return result


def _list_hosts_to_unlock(context: Context) -> list[str]:
    run = context.run
    if run.check_mode or run.kubernetes or context.keeps_locks:
        return []
    # A run that resumes a recovery may leave out nodes that an earlier run has locked.
    left_out = [host.name for host in context.settings.hosts if host.name not in run.hosts.values()]
    return [*run.locked_hosts, *left_out] if run.resumed else run.locked_hosts


def _get_product(context: Context) -> str:
    hosts = context.settings.hosts
    declared = hosts[0].product if hosts else ""
    return declared or context.state.get("product") or "vault"
