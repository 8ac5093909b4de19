# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Apply entries to the state of a snapshot, as the server's state machine did."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from enum import Enum
from itertools import chain
from typing import NamedTuple

from ...base.untrusted import DataError
from ..snapshot.rewrite import OpenSnapshot, UnpackedSnapshot
from .entries import PUT, RESTORE, Commands, Entry, Operation, UnknownOperationError
from .state import State, make_digest
from .transactions import select_writes
from .uncertainty import find_uncertain

MAX_AHEAD = 1000
"""A server reads the index of a snapshot before its content, which can thus include a few more entries."""
_MAX_AHEAD_BYTES = 8 * 2**20
_CIPHERTEXT = re.compile(rb"\x00...[\x01\x02].{28}", re.DOTALL)
"""The term of the barrier's key, its version, a random nonce and a tag. No such value is written twice."""

_Command = tuple[Entry, list[Operation]]


class Stop(Enum):
    """The reason why a replay ended."""

    END = "end"
    GAP = "gap"
    RESTORE = "restore"
    UNKNOWN_OPERATION = "unknown_operation"
    MASS_DELETION = "mass_deletion"


class Position(NamedTuple):
    """An applied entry, and `State.growth` after it."""

    index: int  # type: ignore[assignment]
    term: int
    time: float
    growth: int


class Machine:
    """Load a snapshot into an empty state. `stop` and `reason` say why `run` has ended, once it has."""

    def __init__(self, state: State, snapshot: OpenSnapshot | UnpackedSnapshot) -> None:
        self._state = state
        state.load(snapshot)
        self.position = Position(snapshot.meta["Index"], snapshot.meta["Term"], snapshot.written_at, state.growth)
        self.stop, self.reason = Stop.END, ""
        self.uncertain: Entry | None = None
        """A transaction that `run` may have decided otherwise than the server."""

    def run(self, entries: Iterable[Entry]) -> Iterator[list[tuple[bytes, int]]]:
        """Apply each entry. Then yield the keys that it wrote, each with the change of the number of keys."""
        state = self._state
        commands = self._read_commands(entries)
        first_commands = _take_first(commands)
        base_index = self._find_true_index(first_commands)
        # The loop below stops at an invalid transaction.
        with suppress(DataError):
            self.uncertain = find_uncertain(first_commands, state, base_index)
        for entry, operations in chain(first_commands, commands):
            try:
                writes = select_writes(operations, state, base_index) if entry.index > base_index else []
            except DataError as error:
                self.stop, self.reason = Stop.UNKNOWN_OPERATION, str(UnknownOperationError(entry.index, error))
                return
            changes = [(write.key, state.write(entry.index, write)) for write in writes]
            self.position = Position(entry.index, entry.term, entry.appended_at or self.position.time, state.growth)
            yield changes

    def _find_true_index(self, commands: list[_Command]) -> int:
        """Return the last index whose ciphertext is in the snapshot. To repeat a later delete does no harm."""
        for entry, operations in reversed(commands):
            for kind, key, value in operations:
                is_unique = kind == PUT and _CIPHERTEXT.match(value)
                if is_unique and self._state.read_digest(key) == make_digest(key, value):
                    return entry.index
        return self.position.index

    def _read_commands(self, entries: Iterable[Entry]) -> Iterator[_Command]:
        commands = Commands()
        first = expected = self.position.index + 1
        try:
            commands.add_stored_parts(self._state.stored_parts.values(), first - 1, self.position.term)
            for entry in entries:
                if entry.index < first:
                    continue
                if entry.index != expected:
                    self.stop, self.reason = Stop.GAP, f"Entry {expected} of the Raft log is missing."
                    return
                operations = commands.read(entry)
                if any(operation.kind == RESTORE for operation in operations):
                    self.stop, self.reason = Stop.RESTORE, f"Entry {expected} of the Raft log marks a restore."
                    return
                yield entry, operations
                expected += 1
        except UnknownOperationError as error:
            self.stop, self.reason = Stop.UNKNOWN_OPERATION, str(error)


def _take_first(commands: Iterator[_Command]) -> list[_Command]:
    """Return the commands that the snapshot may already include."""
    first, size = [], 0
    for entry, operations in commands:
        first.append((entry, operations))
        size += len(entry.data)
        if len(first) >= MAX_AHEAD or size >= _MAX_AHEAD_BYTES:
            break
    return first
