# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The step that finds moved backups and an old recovery kit."""

from __future__ import annotations

from ...catalog.kit_record import KitRecord
from ...kit.copies import Edition
from ...kit.staleness import Staleness, check_staleness
from ..engine.context import Context
from .progress import KitRun


def check(context: Context) -> None:
    """Raise RiskError for an old kit, before the choice of a snapshot, which fails if the former store is empty."""
    # An interrupted takeover has updated the kit and the record, but the data still came through the old kit.
    if context.state.get("taken_over_from"):
        for text in context.state.get("kit_warnings", ()):
            context.note(text)
        return
    progress = context.journal.get(KitRun)
    kit = Edition(**progress.edition) if progress.edition else None
    former = {label: KitRecord(**fields) for label, fields in progress.former.items()}
    found = check_staleness(context.settings.stores, kit, former)
    context.save({"kit_warnings": context.clean(found.findings), "moved_to": context.clean(found.moved_to)})
    if found.risks and _can_do_harm(context, found):
        context.require(*found.risks)
    else:
        for note in found.notes:
            context.report(note)


def _can_do_harm(context: Context, found: Staleness) -> bool:
    """An operator who names the state has chosen the data. But a takeover also installs the settings of the kit."""
    is_undecided = not context.journal.may_have_changed_nodes()
    may_be_production = context.takes_over is not False
    return is_undecided and may_be_production and (found.is_old or context.settings.request.is_keyword)
