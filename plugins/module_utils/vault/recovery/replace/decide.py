# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide the next step of replace_vault_node. No step restores data, or stops a living server."""

from __future__ import annotations

from collections.abc import Iterator

from ....base.errors import CustodesError
from ..common.prompts import lacks_key_shares
from ..engine.context import Context
from ..engine.run import Failure
from ..engine.step import BaseStep, Procedure, skip_passed
from ..rebuild.progress import RebuildRun
from ..report.diagnosis import explain_failure
from .steps import Step


def decide(context: Context) -> Step | None:
    """Return the first step that is needed and that the run has not passed."""
    steps = [Step.FAIL] if context.run.failure else _replace(context)
    return next(skip_passed(steps, context.run.done), None)


def _replace(context: Context) -> Iterator[Step]:
    yield Step.OBSERVE
    yield Step.CHOOSE_SERVER
    installs = context.journal.get(RebuildRun).installs
    if installs:
        if any(store.lacks_age_identity for store in context.settings.stores):
            yield Step.ASK_AGE_KEY
        yield Step.GET_PROGRAMS
    if context.journal.get(RebuildRun).program_problem:
        yield Step.PREVIEW
    yield Step.PLAN
    if context.run.check_mode:
        yield from (Step.CHECK_KEY_SHARES, Step.END_WITH_PLAN)
        return
    yield from (Step.CONFIRM, Step.ASK_SECRETS)
    if lacks_key_shares(context.run, context.settings):
        yield Step.ASK_KEY_SHARES
    yield from (Step.CHECK_KEY_SHARES, Step.ASK_TAKEOVER_KEYS, Step.LOCK)
    if installs:
        yield from (Step.INSTALL, Step.REMOVE_BLOCKING, Step.START)
    yield from (Step.JOIN, Step.REMOVE_LOST, Step.TAKE_OVER, Step.FINISH)


def _explain(context: Context, step: BaseStep, error: CustodesError) -> Failure:
    message = explain_failure(context.hide(error), None, [], error.cause)
    return Failure(step.code, "", message, None, type(error).__name__)


REPLACEMENT = Procedure(tuple(Step), decide, _explain)
