# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide the next step of a quorum recovery. Only this file knows its order, and it has no side effects.

A step ends only when it has succeeded on all of its hosts.
"""

from __future__ import annotations

from collections.abc import Iterator

from ....base.errors import CustodesError
from ....vault_api.products import VAULT
from ..common.failure_steps import FailureStep, decide_after_failure, describe_failure
from ..common.prompts import lacks_key_shares
from ..engine.context import Context
from ..engine.journal import Journal
from ..engine.run import Failure
from ..engine.settings import Settings
from ..engine.step import BaseStep, Procedure, skip_passed
from .plan import NOTHING, RECOVER
from .progress import QuorumRun
from .steps import TITLES, Step


def decide(journal: Journal, settings: Settings) -> Step | None:
    """Return the first step that is needed and that the run has not passed, or None if the run is complete."""
    # One node at a time, because two nodes that start with old data could form a quorum.
    if journal.run.step == Step.START_LOST.code and _starts_lost_node(journal):
        return Step.START_LOST
    return next(skip_passed(_recover(journal, settings), journal.run.done), None)


def _recover(journal: Journal, settings: Settings) -> Iterator[Step]:
    run = journal.run
    yield Step.READ_DATA
    yield Step.PLAN_QUORUM
    if run.action == NOTHING:
        yield Step.DISCARD
        return
    if lacks_key_shares(run, settings):
        yield Step.ASK_KEY_SHARES
    if not run.check_mode:
        yield Step.COUNT_KEY_SHARES
    if not run.kubernetes:
        yield Step.LOCK_HOSTS
    yield Step.LOCK
    if run.check_mode:
        yield Step.DISCARD
        return
    yield Step.CONFIRM_PLAN
    yield from _create_cluster(journal)
    yield from _rejoin(journal)
    yield from _verify(journal, settings)
    yield Step.FINISH


def _create_cluster(journal: Journal) -> Iterator[Step]:
    plan = journal.get(QuorumRun).plan
    on_hosts = not journal.run.kubernetes
    if on_hosts and plan.to_reset:
        yield Step.STOP_LOST
        yield Step.MOVE_LOST
    if plan.action == RECOVER and on_hosts:
        # Every survivor has stopped and has its copy before the first peers.json exists. A later run relies on that.
        yield from (Step.STOP_SURVIVORS, Step.COPY_SURVIVORS, Step.WRITE_PEERS, Step.START_SURVIVORS)
    elif plan.action == RECOVER:
        yield Step.RECOVER_PODS
    yield Step.WAIT_LEADER


def _starts_lost_node(journal: Journal) -> bool:
    progress = journal.get(QuorumRun)
    return bool(progress.to_start) and not progress.stray and not journal.run.kubernetes


def _rejoin(journal: Journal) -> Iterator[Step]:
    progress = journal.get(QuorumRun)
    if _starts_lost_node(journal):
        yield Step.START_LOST
    if progress.stray:
        yield Step.STOP_STRAY
    yield Step.JOIN
    if progress.has_missed_keys:
        yield Step.JOIN_AGAIN


def _verify(journal: Journal, settings: Settings) -> Iterator[Step]:
    progress = journal.get(QuorumRun)
    yield Step.READ_AGAIN
    if journal.state.get("dynamic_canaries"):
        yield Step.ISSUE_CREDENTIALS
    if journal.state.get("product") != VAULT:
        yield Step.PROMOTE
    if progress.voter_problem and settings.ask_token:
        yield Step.ASK_TOKEN
        yield Step.PROMOTE_WITH_TOKEN
    yield Step.POSTCHECK
    yield Step.CHECK_BACKUPS
    yield Step.WAIT_REDUNDANT
    if progress.absent:
        yield Step.NOTE_ABSENT


def _decide(context: Context) -> BaseStep | None:
    if failure := context.run.failure:
        return decide_after_failure(context.run, failure)
    return decide(context.journal, context.settings)


def _explain(context: Context, step: BaseStep, error: CustodesError) -> Failure:
    return describe_failure(context, step, error, f"Step {step.number} - {TITLES[step.number]}")


QUORUM = Procedure((*Step, *FailureStep), _decide, _explain)
