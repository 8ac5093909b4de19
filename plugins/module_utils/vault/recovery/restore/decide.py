# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide the next step of a restore. This is the only place that knows the order, and it has no side effects.

The generators are lazy, so a condition can use the results of all steps above it. action.py decides what the step PLAN
finds: whether the nodes are initialized, replaced or only verified, or whether the recovery refuses them.
"""

from __future__ import annotations

from collections.abc import Iterator

from ....base.errors import CustodesError
from ...snapshot.passport import get_passport
from ..common.canary_steps import Findings
from ..common.failure_steps import FailureStep, decide_after_failure, describe_failure
from ..common.prompts import lacks_key_shares
from ..engine.context import Context, Observe
from ..engine.journal import Journal
from ..engine.run import Failure
from ..engine.settings import Settings
from ..engine.step import BaseStep, Procedure, skip_passed
from . import lease_steps
from .nodes import awaits_pods, can_set_aside, may_have_unused_data, nodes_to_start, restart_reason
from .plan import CONTINUE, INITIALIZE, NOTHING, REPLACE, VERIFY
from .progress import HungNodes, LockedOutNodes, NeedsRestart, RestoreRun
from .steps import TITLES, RollbackStep, Step


def decide(journal: Journal, settings: Settings, observe: Observe) -> Step | None:
    """Return the first step that is needed and that the run has not passed, or None if the run is complete."""
    return next(skip_passed(_recover(journal, settings, observe), journal.run.done), None)


def prepare(journal: Journal, settings: Settings, observe: Observe) -> Iterator[Step]:
    """Yield the remaining steps between the choice of the snapshot and its restore. A failover contains them."""
    yield from skip_passed(_preflight(journal, settings, observe), journal.run.done)
    yield from skip_passed(_prepare_nodes(journal), journal.run.done)


def restore_and_verify(journal: Journal, settings: Settings) -> Iterator[Step]:
    """Yield the remaining steps from the restore until the canaries are read. A failover contains them."""
    yield from skip_passed(_restore(journal, settings), journal.run.done)
    yield from skip_passed(_verify(journal), journal.run.done)


def check_audit(journal: Journal) -> Iterator[Step]:
    """Yield the check of the audit devices that the plan did not know. A failover first moves the clients."""
    if Step.CHECK_AUDIT.is_ahead(journal.run.done) and journal.get(Findings).unlisted_devices:
        yield Step.CHECK_AUDIT


def decide_after_failed_restore(journal: Journal, failure: Failure) -> BaseStep | None:
    """Return the next step of a run that has failed. The logs are read before the rollback restarts the servers."""
    done = journal.run.done
    step = decide_after_failure(journal.run, failure)
    has_stopped_nodes = failure.step == Step.STOP_EMPTY.code or Step.STOP_EMPTY.code in done
    if step is FailureStep.FAIL and has_stopped_nodes and may_have_unused_data(journal):
        return next(skip_passed(RollbackStep, done), step)
    return step


def _recover(journal: Journal, settings: Settings, observe: Observe) -> Iterator[Step]:
    if settings.from_store and any(store.lacks_age_identity for store in settings.stores):
        yield Step.ASK_AGE_KEY
    yield Step.CHOOSE
    if journal.get(RestoreRun).asks_for_state:
        yield Step.ASK_STATE
    yield from _preflight(journal, settings, observe)
    if journal.run.action == NOTHING and not journal.run.check_mode:
        yield Step.RECHECK
    if journal.run.action == NOTHING or journal.run.check_mode:
        yield Step.DISCARD
        return
    yield from _prepare_nodes(journal)
    yield from _restore(journal, settings)
    yield from _verify(journal)
    yield from check_audit(journal)
    if not settings.is_drill:
        yield Step.CHECK_BACKUPS
    yield Step.WAIT_REDUNDANT
    yield Step.FINISH


def _preflight(journal: Journal, settings: Settings, observe: Observe) -> Iterator[Step]:
    run = journal.run
    progress = journal.get(RestoreRun)
    yield Step.INSPECT
    yield Step.LOCK
    if may_have_unused_data(journal):
        yield Step.HALT
    if progress.may_withdraw:
        yield Step.WITHDRAW
    if Step.START_DOWN.is_ahead(run.done) and nodes_to_start(journal, observe()):
        yield Step.START_DOWN
    if Step.START_DOWN.code in run.done:
        yield Step.INSPECT_AGAIN
    # The plan needs the answers of the first node, and such a node gives none.
    if progress.is_half_initialized and can_set_aside(journal, run.nodes[:1]) and not run.check_mode:
        yield Step.SET_ASIDE_FIRST
    yield from _complete_inputs(journal, settings)
    yield Step.PLAN
    if run.action == NOTHING:
        return
    if lacks_key_shares(run, settings) and Step.ASK_RECOVERY_SHARES.code not in run.done:
        yield from (Step.CHECK_RISKS_WITHOUT_SHARES, Step.ASK_KEY_SHARES)
    # The operator may need minutes. Meanwhile, the source cluster can become reachable again.
    has_asked = progress.was_previewed or lacks_key_shares(run, settings)
    if has_asked and progress.origin_urls and run.action != VERIFY:
        yield Step.QUERY_ORIGIN
    yield Step.CHECK_RISKS
    if progress.has_asked_about_risks and progress.origin_urls and run.action != VERIFY:
        yield Step.QUERY_ORIGIN_AGAIN
    if progress.plan.set_aside and not run.check_mode:
        yield Step.SET_ASIDE


def _complete_inputs(journal: Journal, settings: Settings) -> Iterator[Step]:
    """Yield the steps that change the snapshot or the login, which the step PLAN checks."""
    progress = journal.get(RestoreRun)
    seal_type = get_passport(journal.state.get("chosen", {}))["seal_type"]
    # The two sites of a failover have the same seal.
    if seal_type not in ("", "shamir") and not settings.is_failover:
        yield Step.FIND_ESCROW
    combines = progress.has_escrow and Step.FIND_ESCROW.code in journal.run.done
    lacks_recovery_shares = combines and lacks_key_shares(journal.run, settings)
    if lacks_recovery_shares or progress.lacks_login or progress.lacks_target_token:
        yield Step.PREVIEW
    if lacks_recovery_shares:
        yield Step.ASK_RECOVERY_SHARES
    if combines:
        yield Step.COMBINE
    if lease_steps.is_needed(journal.state, settings):
        yield Step.DROP_LEASES
    if progress.lacks_login and journal.run.action != NOTHING:
        yield Step.ASK_LOGIN
    if progress.lacks_target_token:
        yield Step.ASK_TARGET_TOKEN


def _prepare_nodes(journal: Journal) -> Iterator[Step]:
    action = journal.run.action
    if journal.get(RestoreRun).plan.written_nodes:
        yield Step.STOP_EMPTY
    elif action in (INITIALIZE, CONTINUE):
        yield Step.INITIALIZE
    if awaits_pods(journal.state) and action != VERIFY and not journal.run.is_shamir:
        yield Step.GATHER_PODS
    if action == REPLACE:
        yield Step.SAFETY_SNAPSHOT


def _restore(journal: Journal, settings: Settings) -> Iterator[Step]:
    if journal.get(RestoreRun).plan.written_nodes:
        yield from (Step.WRITE, Step.START_WRITTEN, Step.AWAIT_LEADER)
        return
    if journal.run.action != VERIFY:
        yield Step.RESTORE
    elif may_have_unused_data(journal):
        yield Step.AWAIT_LEADER
    if restart_reason(journal, settings.is_drill):
        if journal.get(RestoreRun).controls:
            yield Step.STOP_ALL
        yield Step.RESTART
    if awaits_pods(journal.state):
        yield Step.JOIN_PODS


def _verify(journal: Journal) -> Iterator[Step]:
    done = journal.run.done
    progress = journal.get(RestoreRun)
    if not progress.fault:
        yield Step.JOIN
    if isinstance(progress.fault, HungNodes):
        yield Step.READ_JOIN_LOGS
    if not progress.fault:
        yield Step.READ_CANARIES
    if isinstance(progress.fault, NeedsRestart):
        yield Step.REPAIR
    if Step.REPAIR.code in done:
        yield Step.JOIN_AGAIN
    if isinstance(progress.fault, LockedOutNodes):
        yield Step.REJOIN
    if Step.REJOIN.code in done:
        yield Step.JOIN_EMPTIED
    if Step.REPAIR.code in done or Step.REJOIN.code in done:
        yield Step.READ_AGAIN
    if journal.state.get("dynamic_canaries"):
        yield Step.ISSUE_CREDENTIALS
    yield Step.POSTCHECK


def _observe_and_decide(context: Context) -> BaseStep | None:
    if failure := context.run.failure:
        return decide_after_failed_restore(context.journal, failure)
    return decide(context.journal, context.settings, context.observe)


def _explain(context: Context, step: BaseStep, error: CustodesError) -> Failure:
    return describe_failure(context, step, error, f"Step {step.number} - {TITLES[step.number]}")


RESTORE = Procedure((*Step, *RollbackStep, *FailureStep), _observe_and_decide, _explain)
