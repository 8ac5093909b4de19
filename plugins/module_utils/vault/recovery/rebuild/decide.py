# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide the next step of recover_vault: a restore, which may first build its servers and finally take over."""

from __future__ import annotations

from collections.abc import Iterator

from ..common.prompts import lacks_key_shares
from ..engine.context import Context
from ..engine.step import BaseStep, skip_passed
from ..restore import lease_steps
from ..restore.decide import RESTORE
from ..restore.progress import RestoreRun
from ..restore.steps import Step as RestoreStep
from . import client_steps, questions
from .progress import KitRun, NamespaceRun, RebuildRun
from .steps import Step
from .takeover_steps import has_built_hosts


def decide(context: Context) -> BaseStep | None:
    """Return the restore's next step, unless a step of this package comes before it."""
    step = RESTORE.decide(context)
    if step in (RestoreStep.ASK_AGE_KEY, RestoreStep.CHOOSE):
        return next(skip_passed(_before_choice(context), context.run.done), step)
    if step is RestoreStep.INSPECT:
        steps = _before_pods(context) if context.journal.get(NamespaceRun).kit else _before_restore(context)
        return next(skip_passed(steps, context.run.done), step)
    if step is RestoreStep.LOCK and Step.CHECK_RISKS_EARLY.code not in context.run.done:
        return next(skip_passed(_before_lock(context), context.run.done), step)
    if step is RestoreStep.CHECK_BACKUPS and _moves_backups(context) and has_built_hosts(context):
        # The takeover brings the note of the restore, which saves a module on each host.
        step = RestoreStep.WAIT_REDUNDANT
    if step is RestoreStep.WAIT_REDUNDANT:
        # Autopilot makes the nodes voters meanwhile.
        return next(skip_passed(_after_restore(context), context.run.done), step)
    return step


def _before_choice(context: Context) -> Iterator[Step]:
    if client_steps.find_open_record(context):
        yield Step.CLOSE_RECORD
    if _checks_kit(context):
        yield Step.CHECK_KIT


def _before_restore(context: Context) -> Iterator[Step]:
    progress = context.journal.get(RebuildRun)
    if progress.reports:
        yield Step.PREPARE_SERVERS
    if not progress.installs:
        return
    if questions.list_for_plan(context):
        yield from (Step.PREVIEW_SERVERS, Step.ASK_FOR_PLAN)
    yield from (Step.PLAN_SERVERS, Step.ASK_PURPOSE)
    if _moves_backups(context):
        yield Step.ASK_TAKEOVER_KEYS
    if not context.run.check_mode:
        yield Step.ASK_SERVER_SECRETS
    yield from _build(context, Step.INSTALL_SERVERS, Step.START_SERVERS)


def _before_pods(context: Context) -> Iterator[Step]:
    progress = context.journal.get(NamespaceRun)
    # After a failed installation, the operator may have deployed the server in another way.
    was_interrupted = context.state.get("rebuild", {}).get("is_installing") and progress.is_unfinished
    if progress.missing_urls or was_interrupted:
        yield Step.PLAN_RELEASE
        if not context.run.check_mode:
            yield from (Step.ASK_TO_INSTALL, Step.ASK_PURPOSE)
        if _moves_backups(context):
            yield Step.ASK_TAKEOVER_KEYS
        yield from _build(context, Step.INSTALL_RELEASE, Step.AWAIT_PODS)
    elif "rebuild" in context.state and not context.journal.may_have_changed_nodes():
        yield Step.AWAIT_PODS


def _before_lock(context: Context) -> Iterator[Step]:
    """Yield the questions of a run that builds no server. The lock needs the purpose: a rehearsal locks no store."""
    is_real = not context.run.check_mode
    has_built_servers = bool(context.journal.get(RebuildRun).reports)
    needs_purpose = has_built_servers or (context.journal.get(NamespaceRun).kit and is_real)
    if needs_purpose or _moves_backups(context):
        yield Step.PREVIEW_NODES
    if needs_purpose:
        yield Step.ASK_PURPOSE_OF_NODES
    if _moves_backups(context):
        yield Step.ASK_KEYS_FOR_NODES
    if has_built_servers and is_real:
        yield Step.ASK_SECRETS_FOR_NODES


def _build(context: Context, *changes: Step) -> Iterator[Step]:
    restore = context.journal.get(RestoreRun)
    if lacks_key_shares(context.run, context.settings):
        yield Step.ASK_SHARES_EARLY
    if restore.has_escrow:
        yield Step.COMBINE_EARLY
    if lease_steps.is_needed(context.state, context.settings):
        yield Step.DROP_LEASES_EARLY
    yield Step.CHECK_RISKS_EARLY
    if context.run.check_mode:
        yield Step.END_WITH_PLAN
        return
    yield from changes


def _after_restore(context: Context) -> Iterator[Step]:
    if context.state.get("rebuild", {}).get("temporary_ca"):
        yield Step.SIGN_CERTIFICATES
    if context.journal.get(RebuildRun).signed:
        yield Step.REPLACE_CERTIFICATES
    if context.takes_over:
        yield Step.MOVE_CLIENTS
    if _moves_backups(context):
        yield Step.TAKE_OVER
        if context.state.get("has_incomplete_takeover") and has_built_hosts(context):
            yield Step.LEAVE_NOTE
    elif questions.is_converted(context) and context.takes_over is not False:
        yield Step.NOTE_MISSING_BACKUPS
    if context.takes_over and client_steps.is_open(context):
        yield Step.TEST_CLIENTS_AGAIN


def _checks_kit(context: Context) -> bool:
    settings = context.settings
    # Even with a snapshot file, a takeover installs the kit's settings.
    has_kit_store = settings.store and context.journal.get(KitRun).edition
    return bool(settings.from_store or has_kit_store)


def _moves_backups(context: Context) -> bool:
    if context.inventory.kit is None and questions.is_converted(context):
        # Only a kit has a login for new agents, so rebuild_vault ends with protect_vault.
        return False
    has_agents = context.run.hosts or context.journal.get(NamespaceRun).kit
    return bool(context.takes_over and has_agents)


RECOVERY = RESTORE._replace(steps=(*RESTORE.steps, *Step), decide=decide)
