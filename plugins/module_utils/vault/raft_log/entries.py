# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The entries of the Raft log, and the storage operations in them.

Sources of the format: ``Log`` of hashicorp/raft, ``physical/raft/types.proto``, and hashicorp/go-raftchunking.
For checkpoints: Vault's ``isRaftLogVerifyCheckpoint``, and the verifier of hashicorp/raft-wal.
"""

from __future__ import annotations

import base64
from collections.abc import Iterable
from typing import NamedTuple

from ...base.errors import CustodesError
from ...base.untrusted import DataError, load_json
from ...formats.protobuf import Message, iter_fields
from ..snapshot.counts import MAX_KEY

COMMAND = 0
"""The only kind of entry that changes the storage."""
_LAST_KIND = 5
DELETE, PUT, RESTORE, GET, VERIFY_READ, VERIFY_LIST, BEGIN, COMMIT = (1 << shift for shift in range(8))
_OPERATIONS = frozenset((DELETE, PUT, RESTORE, GET, VERIFY_READ, VERIFY_LIST, BEGIN, COMMIT))
CHUNK_PREFIX = b"raftchunking/"
"""The server stores the parts of an unfinished command below this prefix."""
_CHECKPOINT = b"\x10"
_VERIFIER_MAGIC = (0xAFD1F9D60392A503).to_bytes(8, "little")


class RaftLogError(CustodesError):
    """The Raft log cannot be read or replayed."""


class UnknownOperationError(RaftLogError):
    """The effect of an entry is unknown, so a replay cannot go beyond it."""

    def __init__(self, index: int, problem: object) -> None:
        super().__init__(f"Cannot interpret entry {index} of the Raft log: {problem}.")


class Operation(NamedTuple):
    """One step of a command. The key is readable, and the server has encrypted the value."""

    kind: int
    key: bytes
    value: bytes


class Entry(NamedTuple):
    """An entry of the log. ``appended_at`` is the leader's Unix time in seconds, or 0 if the entry has none."""

    index: int  # type: ignore[assignment]
    term: int
    kind: int
    data: bytes
    extensions: bytes
    appended_at: float

    @property
    def is_command(self) -> bool:
        """True for a command or a part of one. A checkpoint of Vault's log verifier only has the same kind."""
        # The last part of a large command can be the same byte, but it has another extension.
        is_checkpoint = self.data == _CHECKPOINT and self.extensions[: len(_VERIFIER_MAGIC)] in (b"", _VERIFIER_MAGIC)
        return self.kind == COMMAND and not is_checkpoint

    @property
    def operations(self) -> list[Operation]:
        """The operations. A part of a large command has none: see `Commands`. Raises UnknownOperationError."""
        if self.kind > _LAST_KIND:
            raise UnknownOperationError(self.index, f"it has the unknown type {self.kind}")
        if not self.is_command or self.extensions:
            return []
        return _parse_command(self.index, self.data)

    @property
    def is_restore(self) -> bool:
        """True if a snapshot was restored just before this entry. Raises UnknownOperationError."""
        return any(operation.kind == RESTORE for operation in self.operations)


class Commands:
    """Read consecutive entries, and join the parts of the commands above 512 KiB."""

    def __init__(self) -> None:
        self._term = 0
        self._parts: dict[int, dict[int, bytes]] = {}

    def add_stored_parts(self, values: Iterable[bytes], index: int, term: int) -> None:
        """Add the values below `CHUNK_PREFIX` of a snapshot with this index and term. Raises UnknownOperationError."""
        self._term = term
        try:
            for part in map(load_json, values):
                if part["Term"] == term:
                    self._parts.setdefault(part["OpNum"], {})[part["SequenceNum"]] = base64.b64decode(part["Data"])
        except (LookupError, TypeError, ValueError):
            raise UnknownOperationError(index, "a stored part of a command has an unknown format") from None

    def read(self, entry: Entry) -> list[Operation]:
        """Return the operations of the command that ends with this entry. Raises UnknownOperationError."""
        if not entry.extensions or not entry.is_command:
            return entry.operations
        if entry.term != self._term:
            # A new leader does not finish the commands of its predecessor.
            self._term, self._parts = entry.term, {}
        try:
            number, position, count = map(Message(entry.extensions).get_number, (1, 2, 3))
        except DataError as error:
            raise UnknownOperationError(entry.index, error) from None
        if position >= count:
            raise UnknownOperationError(entry.index, "it has an unknown extension")
        parts = self._parts.setdefault(number, {})
        parts[position] = entry.data
        if len(parts) < count:
            return []
        del self._parts[number]
        return _parse_command(entry.index, b"".join(parts[place] for place in sorted(parts)))


def _parse_command(index: int, data: bytes) -> list[Operation]:
    try:
        return [_parse_operation(value) for number, value in iter_fields(data) if number == 1]
    except DataError as error:
        raise UnknownOperationError(index, error) from None


def _parse_operation(message: int | bytes) -> Operation:
    fields = dict(iter_fields(message)) if isinstance(message, bytes) else {}
    kind, key, value = fields.get(1), fields.get(3, b""), fields.get(4, b"")
    if not (isinstance(kind, int) and isinstance(key, bytes) and isinstance(value, bytes)):
        raise DataError("an operation has an unknown format")
    if kind not in _OPERATIONS:
        raise DataError(f"it has the unknown operation {kind}")
    if kind == PUT and not _is_valid_key(key):
        raise DataError("it writes an invalid key")
    return Operation(kind, key, value)


def _is_valid_key(key: bytes) -> bool:
    is_text = key.decode(errors="ignore").encode() == key
    return is_text and 0 < len(key) <= MAX_KEY
