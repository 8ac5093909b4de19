# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps that warn of moved backups and of an old recovery kit, and let the operator decide."""

from __future__ import annotations

from ....base.errors import RecoveryError
from ...catalog.kit_record import KitRecord
from ...kit.copies import Edition
from ...kit.staleness import check_staleness
from ..engine.context import Context
from ..engine.run import Question
from .progress import KitRun

_ANSWER = "old_kit"


def check(context: Context) -> None:
    """Show the warnings before the choice of a snapshot, which fails if the former store is empty."""
    progress = context.journal.get(KitRun)
    # An interrupted takeover has updated the kit and the record, but the data still came through the old kit.
    if not context.state.get("taken_over_from"):
        kit = Edition(**progress.edition) if progress.edition else None
        former = {label: KitRecord(**fields) for label, fields in progress.former.items()}
        found = check_staleness(context.settings.stores, kit, former)
        progress.is_old = found.is_old
        context.save({"kit_warnings": context.clean(found.findings), "moved_to": context.clean(found.moved_to)})
        for problem in found.unchecked:
            context.warn(problem)
    context.say([f"WARNING: {sentence}" for sentence in context.state.get("kit_warnings", ())])


def list_questions(_context: Context) -> list[Question]:
    """Return the question whether to use the old kit."""
    text = "A newer recovery kit exists. Continue with this old kit? Type yes or no"
    return [Question(name=_ANSWER, text=text, is_secret=False, choices=["yes", "no"])]


def check_consent(context: Context) -> None:
    """Raise RecoveryError if the operator has declined. Without a terminal, the recovery goes on."""
    if context.settings.typed.get(_ANSWER) == "no":
        raise RecoveryError("You have declined the old kit. Run the same command in the newer kit.")
