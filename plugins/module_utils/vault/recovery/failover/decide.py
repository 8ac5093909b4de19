# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide the next step of a failover or a failback. Only this file knows its order, and it has no side effects.

cases.py explains the four cases. The generators are lazy, so a condition can use the results of all steps above it.
"""

from __future__ import annotations

from collections.abc import Iterator

from ....base.errors import CustodesError
from ..common.failure_steps import FailureStep, decide_after_failure, describe_failure
from ..common.prompts import lacks_key_shares
from ..engine.context import Context, Observe
from ..engine.journal import Journal
from ..engine.procedure_options import FailoverOptions
from ..engine.run import Failure
from ..engine.settings import Settings
from ..engine.step import BaseStep, Procedure
from ..restore import decide as restore
from ..restore.progress import RestoreRun
from ..restore.steps import RollbackStep
from ..restore.steps import Step as RestoreStep
from .cases import HandOver, MoveVotes, Promote, RestoreStaged, takes_last_snapshot
from .plan import SitePlan
from .progress import FailoverRun
from .steps import Step

_MOVE_CLIENTS = (Step.RUN_COMMAND, Step.MARK_SITES)


def decide(journal: Journal, settings: Settings, observe: Observe) -> BaseStep | None:
    """Return the first step that is needed and that this run has not done, or None if the run is complete."""
    run = journal.run
    if run.failure and Step.ROLL_BACK.code in run.done:
        # The target site must stay stopped.
        return decide_after_failure(run, run.failure)
    if run.failure:
        return Step.ROLL_BACK if _can_roll_back(journal) else restore.decide_after_failed_restore(journal, run.failure)
    for step in _change_site(journal, settings, observe):
        if step.code not in run.done:
            return step
    return None


def _change_site(journal: Journal, settings: Settings, observe: Observe) -> Iterator[BaseStep]:
    progress = journal.get(FailoverRun)
    yield Step.INSPECT_SITES
    if progress.blocking_clients and not _is_old_site_stopping(journal):
        yield Step.UNBLOCK_CLIENTS
    yield Step.PLAN_SITES
    if journal.run.check_mode or progress.is_in_order:
        yield from (Step.UNLOCK_SITES, Step.DISCARD)
        return
    yield from _confirm(journal, settings)
    plan = journal.get(SitePlan)
    # In a failback, the target has the data that the failover left behind.
    if plan.to_reset:
        yield from (Step.CLEAR_TARGET, Step.OPEN_TARGET)
    if isinstance(plan.case, MoveVotes):
        yield from _move_votes(journal)
    elif isinstance(plan.case, Promote):
        yield from _promote(journal, plan.case)
    elif isinstance(plan.case, HandOver):
        yield from _hand_over(journal, settings, observe, plan.case)
    elif isinstance(plan.case, RestoreStaged):
        yield from _restore_staged(journal, settings, observe)
    else:
        yield from _repair(journal, plan)
    yield from (Step.CONCLUDE, Step.UNLOCK_SITES, Step.FINISH)


def _confirm(journal: Journal, settings: Settings) -> Iterator[Step]:
    prompts = []
    if not settings.get(FailoverOptions).confirm:
        prompts.append(Step.ASK_CONFIRMATION)
    # A restore asks for the key shares itself. It would count its preflight as passed if that step were already done.
    if lacks_key_shares(journal.run, settings) and not journal.get(SitePlan).case.restores:
        prompts.append(Step.ASK_KEY_SHARES)
    yield from prompts
    # The operator may need minutes. Meanwhile, the old site can return.
    if prompts:
        yield Step.INSPECT_SITES_AGAIN
    yield Step.CONFIRM_SITES


def _move_votes(journal: Journal) -> Iterator[Step]:
    """OpenBao, planned. The leader moves with the votes, so the canaries come after them."""
    yield Step.OPEN_TARGET
    # This case fences no site. The step only stops the hosts that an earlier failover has left behind, if they run.
    yield Step.FENCE
    yield Step.JOIN_TARGET
    yield Step.MOVE_VOTES
    yield from _prove(journal)
    yield from _MOVE_CLIENTS


def _promote(journal: Journal, case: Promote) -> Iterator[Step]:
    """OpenBao, unplanned. The user's command may hang, so the votes come before it."""
    yield Step.FENCE
    if not case.is_promoted:
        yield Step.PROMOTE_COPY
    yield Step.EMPTY_FOLLOWERS
    yield Step.JOIN_TARGET
    yield from _prove(journal)
    yield Step.MOVE_VOTES
    yield from _MOVE_CLIENTS


def _hand_over(journal: Journal, settings: Settings, observe: Observe, case: HandOver) -> Iterator[BaseStep]:
    """Vault, planned. The clients wait only for the restore, which is prepared with a trial snapshot."""
    if case.has_last_snapshot:
        yield from (Step.FENCE, Step.CHOOSE)
        yield from restore.prepare(journal, settings, observe)
    else:
        yield from (Step.OPEN_TARGET, Step.CHOOSE)
        yield from restore.prepare(journal, settings, observe)
        yield from (Step.BLOCK_CLIENTS, Step.LAST_SNAPSHOT, Step.FENCE)
    yield from restore.restore_and_verify(journal, settings)
    yield from _MOVE_CLIENTS
    yield from restore.check_audit(journal)
    yield Step.WAIT_REDUNDANT


def _restore_staged(journal: Journal, settings: Settings, observe: Observe) -> Iterator[BaseStep]:
    """Vault, unplanned. To save time, the fence also starts the target site and fetches the staged snapshot."""
    yield Step.FENCE
    if journal.get(FailoverRun).needs_age_key:
        yield Step.ASK_AGE_KEY
    yield Step.CHOOSE
    if journal.get(RestoreRun).asks_for_state:
        yield Step.ASK_STATE
    yield from restore.prepare(journal, settings, observe)
    yield from restore.restore_and_verify(journal, settings)
    yield from _MOVE_CLIENTS
    yield from restore.check_audit(journal)
    yield Step.WAIT_REDUNDANT


def _repair(journal: Journal, plan: SitePlan) -> Iterator[Step]:
    """No failover: the target is already active. Stop the hosts that have returned, and let the missing ones join."""
    if plan.follows:
        yield from _move_votes(journal)
        return
    yield from (Step.OPEN_TARGET, Step.FENCE, Step.JOIN_TARGET)
    yield from _prove(journal)
    yield from _MOVE_CLIENTS
    yield Step.WAIT_REDUNDANT


def _prove(journal: Journal) -> Iterator[Step]:
    yield Step.READ_AGAIN
    if journal.state.get("dynamic_canaries"):
        yield Step.ISSUE_CREDENTIALS
    yield Step.POSTCHECK


def _is_old_site_stopping(journal: Journal) -> bool:
    facts = journal.state.get("failover") or {}
    return bool(facts.get("stopping"))


def _can_roll_back(journal: Journal) -> bool:
    """Return whether a failed handover can be undone. Until the old site stops, it has all the data, and can go on."""
    done = journal.run.done
    if Step.CONFIRM_SITES.code not in done:
        return False
    return takes_last_snapshot(journal.get(SitePlan).case) and not _is_old_site_stopping(journal)


def _observe_and_decide(context: Context) -> BaseStep | None:
    return decide(context.journal, context.settings, context.observe)


def _explain(context: Context, step: BaseStep, error: CustodesError) -> Failure:
    return describe_failure(context, step, error, step.code.replace("_", " ").capitalize())


FAILOVER = Procedure((*Step, *RestoreStep, *RollbackStep, *FailureStep), _observe_and_decide, _explain)
