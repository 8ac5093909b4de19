# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the stores that a run of protect_vault leaves, and note the move there for the old copies of the kit.

No later run repeats a note that has failed. A move between servers with different private CAs may get no note, because
the run replaces the kit's CA file first.
"""

from __future__ import annotations

import time
from collections.abc import Sequence

from ....base.errors import FileError
from ....base.hiding.redaction import find_inline_secrets
from ....settings.declaration import Options
from ...catalog.kit_record import KitRecord, describe_kit, explain_missing_note, leave_note, write_everywhere
from ...kit.former_stores import list_with_keys
from ...stores import open_store
from ...stores.identity import Identity
from ...stores.spec import StoreSpec

NO_RECORD = "Cannot record the kit in the store, so its copies may be misjudged until protect_vault succeeds."


def list_former(earlier: Sequence[StoreSpec], current: Sequence[StoreSpec]) -> list[StoreSpec]:
    """Return each earlier store that gets no more backups. If it is listed twice, its later options win."""
    kept = {store.identity for store in current}
    former: dict[Identity, StoreSpec] = {}
    for store in earlier:
        if store.identity not in kept:
            former[store.identity] = former.get(store.identity, store).merge(store)
    return [store.for_record() for store in former.values()]


def prepare_for_agents(
    former: Sequence[StoreSpec], stores: Sequence[StoreSpec], record: Options
) -> tuple[Options, list[str]]:
    """Write the notes that need a key, which the agents no longer have. Return their request, and the problems.

    Only an agent reaches a directory, or has the role of its machine. Its request has no secret.

    Args:
        record: the arguments of `describe_kit`.
    """
    for_agents, problems = [], []
    for store in former:
        if list_with_keys(store, stores):
            problems += _leave_note(store, stores, describe_kit(**record))
        else:
            for_agents.append({name: value for name, value in store.items() if not find_inline_secrets(str(value))})
    return {**record, "former_stores": for_agents}, problems


def write_from_controller(
    former: Sequence[StoreSpec], stores: Sequence[StoreSpec], record: Options
) -> tuple[bool, list[str]]:
    """Write the notes and the record in a run without an agent. Return whether the record has changed, and problems."""
    described = describe_kit(**record)
    problems = []
    # The notes come first, because a former store may be a current one under another name.
    for store in former:
        problems += _leave_note(store, stores, described)
    try:
        has_changed, errors = write_everywhere(map(open_store, stores), described, time.time())
    except FileError as error:
        has_changed, errors = False, [str(error)]
    return has_changed, problems + [f"{NO_RECORD} {error}" for error in errors]


def _leave_note(former: StoreSpec, stores: Sequence[StoreSpec], record: KitRecord) -> list[str]:
    moved_to = [store.label for store in stores]
    errors = []
    for options in list_with_keys(former, stores) or [former]:
        try:
            leave_note(options, record, moved_to, time.time())
            return []
        except FileError as error:
            errors.append(error)
    return [explain_missing_note(former.label, errors[0])]
