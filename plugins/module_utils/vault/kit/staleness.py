# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find out from the stores whether the backups have moved, and whether a copy has missed a content.

The records are outside data. They give sentences, and never a store to read or a command to run.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from ...base.errors import FileError
from ...base.times import format_time
from ...report.model import Note
from ...report.risks import Risk
from ..backup.objective import Objective
from ..catalog.kit_content import Revision
from ..catalog.kit_record import KitRecord, find_newest, read_kit_record
from ..stores import open_store
from ..stores.base import Store
from ..stores.spec import StoreSpec
from .copies import Edition

_MAX_LABELS = 8
_UNREAD = (
    "A run that does not read that place misses all later data. To read it, use the newest kit. Or confirm that the "
    "place is yours, and set vault_store, and vault_store_credentials if it needs another key."
)


@dataclass
class Staleness:
    """The result of `check_staleness`.

    Attributes:
        moves: sentences on the stores that no longer get the backups.
        differences: sentences on the newer kit.
        newer_kit: the start of its revision, or ``unread``.
        moved_to: the labels of the stores that get the backups now, and that the run does not read.
        newer_stores: the same, with those that the run reads.
        is_old: a newer kit exists.
        had_log: the newer kit has the nodes archive the Raft log.
        unchecked: why it is not known whether the kit is current.
    """

    moves: list[str] = field(default_factory=list)
    differences: list[str] = field(default_factory=list)
    newer_kit: str = ""
    moved_to: list[str] = field(default_factory=list)
    newer_stores: list[str] = field(default_factory=list)
    is_old: bool = False
    had_log: bool = False
    unchecked: list[str] = field(default_factory=list)

    @property
    def findings(self) -> list[str]:
        """The sentences for the operator."""
        return self.moves + self.differences

    @property
    def risks(self) -> list[Risk]:
        """The harm for a job that takes data or settings from these stores and this kit."""
        risks = [Risk(f"moved_backups:{label}", " ".join(self.moves)) for label in self.moved_to]
        if self.differences:
            risks.append(Risk(f"old_kit:{self.newer_kit}", " ".join(self.differences)))
        return risks

    @property
    def notes(self) -> list[Note]:
        """All that was found, for a job that meets none of the `risks`."""
        return list(map(Note, self.findings + self.unchecked))


class _Reading(NamedTuple):
    store: Store
    record: KitRecord | None


def check_staleness(
    stores: Sequence[StoreSpec], kit: Edition | None, former: Mapping[str, KitRecord] | None = None
) -> Staleness:
    """Read the records in the stores of a run. Without a kit, only a move is found. This raises no error of a store.

    Args:
        former: the result of `former_stores.read_records`.
    """
    readings, problems = [], []
    for options in stores:
        try:
            store = open_store(options.for_record())
            readings.append(_Reading(store, read_kit_record(store)))
        except FileError as error:
            problems.append(f"Cannot check whether a newer recovery kit exists. {error}")
    result = _find_moves(readings, kit)
    if kit is None:
        return result
    record = find_newest((reading.record for reading in readings), kit.cluster_id)
    for label, other in (former or {}).items():
        if _is_later(other, record, kit):
            _add_return(result, label, other)
            record = other
    if record is None:
        result.unchecked = problems
    elif _is_newer(record, kit):
        _add_newer_kit(result, record, kit)
    if kit.problem:
        result.is_old, result.newer_kit = True, result.newer_kit or "unread"
        result.differences.append(kit.problem)
    return result


def _is_later(former: KitRecord, current: KitRecord | None, kit: Edition) -> bool:
    """Return whether another copy of the kit has used a former store since the record `current`."""
    if former.cluster_id != kit.cluster_id:
        return False
    if current is None:
        return bool(former.revision) and former.revision not in kit.revisions
    is_own_note = bool(former.moved_to) and former.revision in kit.revisions
    is_from_same_run = former.revision == current.revision
    # Revisions cannot order two copies that were both updated, and a copy from before 1.4.0 has none.
    return former.written_at > current.written_at and not (is_own_note or is_from_same_run)


def _add_return(result: Staleness, label: str, record: KitRecord) -> None:
    targets = record.moved_to[:_MAX_LABELS] or [label]
    onward = f" and then to {', '.join(targets)}" if record.moved_to else ""
    when = format_time(record.written_at)
    result.moves.append(f"The backups have moved back to {label}{onward}, says a record of {when}. {_UNREAD}")
    result.moved_to += [target for target in targets if target not in result.moved_to]
    result.newer_stores += targets
    result.is_old = True


def _find_moves(readings: Sequence[_Reading], kit: Edition | None) -> Staleness:
    result = Staleness()
    notes = [(reading.store.label, _get_note(reading, kit)) for reading in readings]
    in_use = [label for label, note in notes if note is None]
    for label, note in notes:
        if note is None:
            continue
        targets = note.moved_to[:_MAX_LABELS]
        unread = [target for target in targets if target not in in_use]
        places = ", ".join(f"{target} on another server" if target == label else target for target in targets)
        effect = _UNREAD if len(unread) == len(targets) else "This run also reads a store that still gets them."
        when = format_time(note.written_at)
        result.moves.append(f"The backups have moved from {label} to {places}, says a note of {when}. {effect}")
        result.moved_to += [target for target in unread if target not in result.moved_to]
        result.newer_stores += targets
    return result


def _get_note(reading: _Reading, kit: Edition | None) -> KitRecord | None:
    record = reading.record
    if record is None or not record.moved_to:
        return None
    if kit is None:
        return record
    # The run that has moved the backups back may have failed to replace the note.
    has_moved_back = record.revision in kit.revisions[:-1] and reading.store.label in kit.stores
    return record if record.cluster_id == kit.cluster_id and not has_moved_back else None


def _is_newer(record: KitRecord, kit: Edition) -> bool:
    """A record from before 1.4.0 has no revision."""
    recorded = Revision.parse(record.revision)
    if recorded and kit.revision:
        return recorded > kit.revision
    return bool(record.revision) and record.revision not in kit.revisions


def _add_newer_kit(result: Staleness, record: KitRecord, kit: Edition) -> None:
    result.is_old, result.had_log = True, _archives_log(record.rpo)
    result.newer_kit = record.revision.partition("-")[0][:16]
    result.differences.append(
        f"This recovery kit is old. The store knows a kit of {format_time(record.written_at)}, whose content this copy "
        "has not got." + ("" if kit.problem else " Either that kit has another key, or its content is missing.")
    )
    if result.had_log and not _archives_log(kit.rpo):
        result.differences.append("On new hosts, a takeover with this kit's vault_rpo turns the log archive off.")


def _archives_log(rpo: int) -> bool:
    return bool(Objective.from_seconds(rpo).log)


def advise_after_takeover(staleness: Staleness, stores: Sequence[StoreSpec], *, archives_log: bool) -> list[str]:
    """Return the sentences for a run that has updated an old kit, in place of `copies.advise`."""
    sentences = []
    if staleness.had_log and not archives_log:
        sentences.append("The log archive is now off. To turn it on, run protect-vault.yml with your vault_rpo.")
    in_use = [store.label for store in stores]
    labels = ", ".join(in_use)
    sentences.append(
        f"This run has used an old kit, which sends the backups to {labels}. Repeat your later settings with "
        "protect-vault.yml in this kit. Keep a copy of it beside the newer kits, whose keys you may still need."
    )
    # A store on another server can have the same label.
    abandoned = [label for label in staleness.newer_stores if label not in in_use or label in staleness.moved_to]
    if places := ", ".join(dict.fromkeys(abandoned)):
        sentences.append(
            f"The newer kits read {places}, which now gets NO BACKUPS, so they would restore outdated data. Give this "
            "kit to everyone who has one of them."
        )
    return sentences
