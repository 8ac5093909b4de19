# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a procedure: decide the next step, perform it, and write the journal.

A step asks the operator itself. Work on the hosts becomes a request. The playbook performs it, and calls again.
Resuming is not a special case: each run starts at the first step, with the facts of the runs before it.
"""

from __future__ import annotations

import secrets
from collections.abc import Mapping, Sequence
from itertools import takewhile
from typing import Any

from ....base.disk.files import explain
from ....base.errors import CustodesError, FileError, RecoveryError
from .context import Context
from .run import Operation, Request
from .step import BaseStep, Interview, OnHosts, Procedure

Answers = Sequence[Mapping[str, Any]]

_LAST_NUMBER = 7
_CHANGING_NUMBERS = (3, 4, 5)
"""The playbook's steps that change nodes."""


def advance(procedure: Procedure, context: Context, through: int, answers: Answers = ()) -> dict[str, Any]:
    """Run steps until the playbook's step `through` is finished, or until a step needs the playbook.

    Args:
        answers: results of the operations of the last request, each with its operation in ``item``.

    Returns:
        The result of the playbook's task. A failed step is a result, too.

    Raises:
        CustodesError: the run cannot open or write its journal, or ansible-playbook has ended.
    """
    changed = False
    with context.cleanup:
        while not context.has_ended:
            request = context.run.request
            step = procedure.find(request["step"]) if request else procedure.decide(context)
            if step is None:
                break
            try:
                if not _is_ready(context, step, answers, through):
                    break
                step.perform(context)
                context.run.done.append(step.code)
                changed = changed or step.number in _CHANGING_NUMBERS
            except (CustodesError, OSError) as error:
                _note_failure(procedure, context, step, error)
            context.run.step = step.code
            context.run.request = None
            if not context.outcome.get("ended"):
                context.save()
    return {**_describe(procedure, context, through), "changed": changed}


def _is_ready(context: Context, step: BaseStep, answers: Answers, through: int) -> bool:
    """Return whether the step can run now. If it needs the playbook first, save its request."""
    context.answers = []
    if request := context.run.request:
        return _take_answers(context, request, answers)
    if isinstance(step.need, OnHosts) and _request_operations(context, step, step.need):
        return False
    if step.number > through:
        return False
    if isinstance(step.need, Interview):
        context.ask(step.need.ask(context))
    if step.need is None and step.title:
        context.terminal.begin_step(_number_title(context, step))
    return True


def _number_title(context: Context, step: BaseStep) -> str:
    """A failover borrows the first steps of a restore, but the count must not go back."""
    context.run.number = max(context.run.number, step.number)
    return f"[{context.run.number}/{_LAST_NUMBER}] {step.title}"


def _request_operations(context: Context, step: BaseStep, need: OnHosts) -> bool:
    """Save the request of a step. Return False if no host has work."""
    if need.intend:
        need.intend(context)
    operations = need.ask(context)
    if not operations:
        return False
    context.terminal.begin_request(_number_title(context, step))
    _save_request(context, Request(step=step.code, task=need.task, title=need.title, operations=[]), operations)
    return True


def _save_request(context: Context, request: Request, operations: list[Operation]) -> None:
    """A node that starts while another one still runs loses its Raft connection, so the starts get their own turn."""
    before_start = list(takewhile(lambda operation: operation["name"] != "start", operations))
    due = before_start or operations
    # The ID distinguishes the answers from those to the previous request, which the playbook still has.
    request_id = secrets.token_hex(4)
    for operation in due:
        operation["request"] = request_id
    context.run.request = {**request, "operations": due}
    context.run.later = operations[len(due) :]
    context.save()


def _take_answers(context: Context, request: Request, answers: Answers) -> bool:
    """Return whether the hosts have answered all operations of the step."""
    run, operations = context.run, request["operations"]
    own = [dict(one) for one in answers if one["item"]["request"] == operations[0]["request"]]
    if len(own) != len(operations):
        return False
    # The hosts answer simultaneously. The steps get the answers in the order of the request.
    positions = {(one["host"], one["name"]): number for number, one in enumerate(operations)}
    own.sort(key=lambda one: positions.get((one["item"]["host"], one["item"]["name"]), 0))
    if run.later:
        run.answers = own
        _save_request(context, request, run.later)
        return False
    context.answers = run.answers + own
    run.answers = []
    return True


def _note_failure(procedure: Procedure, context: Context, step: BaseStep, error: CustodesError | OSError) -> None:
    if isinstance(error, OSError):
        error = FileError(f"Cannot use {error.filename or 'a file'}: {explain(error)}.")
    if not context.run.is_open:
        raise error
    if first := context.run.failure:
        raise RecoveryError(f"{first.message} Then the report failed, too: {error}") from error
    failure = context.run.failure = procedure.explain(context, step, error)
    if failure.needs_logs:
        context.say([f"Step {step.number} has failed. The playbook reads the logs, and then reports the error."])


def _describe(procedure: Procedure, context: Context, through: int) -> dict[str, Any]:
    run = context.run
    result: dict[str, Any] = {
        "ended": False,
        "unlock": _list_hosts_to_unlock(context),
        "lock_id": run.holder.get("id", ""),
    }
    result |= context.outcome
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
    # Without a file, the result carries the journal.
    if not context.journal.writes and not context.has_ended:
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
