# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find a transaction whose outcome a replay cannot know.

A snapshot can include a few entries after its index, and a delete leaves no trace of when it happened. A transaction
that has checked such a key may have seen it or not, and both histories have the same snapshot and the same log.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence

from .entries import BEGIN, DELETE, PUT, VERIFY_LIST, VERIFY_READ, Entry, Operation
from .state import State, make_digest
from .transactions import read_prefix, read_start


def find_uncertain(
    commands: Iterable[tuple[Entry, Sequence[Operation]]], snapshot: State, base_index: int
) -> Entry | None:
    """Return a transaction that has checked a key whose later write may already be in the snapshot. Raises DataError.

    Args:
        snapshot: the state before the first write of the replay.
        base_index: the last entry that the snapshot is known to include.
    """
    readers: dict[bytes, Entry] = {}
    listers: dict[bytes, Entry] = {}
    first_writes: dict[bytes, int] = {}
    missing: set[bytes] = set()
    last_writes: dict[bytes, int] = {}
    suspect = None
    for entry, operations in commands:
        if entry.index <= base_index or not operations:
            continue
        start = read_start(operations) if operations[0].kind == BEGIN else entry.index
        is_certain = start >= base_index and not any(_may_conflict(one, start, last_writes) for one in operations)
        writes = [one for one in operations if one.kind in (PUT, DELETE)]
        if not is_certain:
            for prefix in (read_prefix(one) for one in operations if one.kind == VERIFY_LIST):
                listers.setdefault(prefix, entry)
        for write in writes:
            if _is_included(write, snapshot):
                missing.discard(write.key)
                checkers = [one for prefix, one in listers.items() if write.key.startswith(prefix)]
                checkers += [readers[write.key]] if write.key in readers else []
                known_from = first_writes.get(write.key, entry.index)
                suspect = suspect or next((one for one in checkers if one.index <= known_from), None)
            elif is_certain:
                missing.add(write.key)
            if is_certain:
                first_writes.setdefault(write.key, entry.index)
            last_writes[write.key] = entry.index
        # After a later start, the replay compares only the keys that it has written itself.
        if start < base_index:
            for key in (one.key for one in operations if one.kind == VERIFY_READ):
                readers.setdefault(key, entry)
        # The snapshot can reach this entry only if it lacks no earlier write.
        if suspect and not missing:
            return suspect
    return None


def _may_conflict(check: Operation, start: int, last_writes: Mapping[bytes, int]) -> bool:
    if check.kind == VERIFY_LIST:
        prefix = read_prefix(check)
        return any(index > start and key.startswith(prefix) for key, index in last_writes.items())
    return check.kind == VERIFY_READ and last_writes.get(check.key, 0) > start


def _is_included(write: Operation, snapshot: State) -> bool:
    digest = make_digest(write.key, write.value) if write.kind == PUT else b""
    return snapshot.read_digest(write.key) == digest
