# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Follow the Raft log in the files of a running server, read-only and without a lock."""

from __future__ import annotations

import os
import struct
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from ...base.disk.files import explain
from ...base.untrusted import MAX_TIME, DataError
from ...formats.bolt import has_keys, read_leaf, read_values
from ...formats.protobuf import Message
from .entries import Entry, RaftLogError, UnknownOperationError

_STATE, _LOG = "vault.db", "raft/raft.db"
_SECONDS_BEFORE_1970 = 62135596800


class GapError(RaftLogError):
    """The node has applied an entry that its log does not have."""


class ReplacedError(RaftLogError):
    """A file is not the one that was read before, so it can belong to another history."""


class NodeLog:
    """The log in a data directory. No file stays open between two calls.

    Each method raises ReplacedError if a file was replaced since this object first read it, and RaftLogError if a
    file cannot be read.
    """

    def __init__(self, directory: str | os.PathLike[str]) -> None:
        self._directory = Path(directory)
        self._first_seen: dict[str, os.stat_result] = {}

    def read_applied_index(self) -> int:
        """Return the index of the last entry that the node has applied. Later entries may be uncommitted."""
        with self._open(_STATE) as descriptor:
            [value] = read_values(descriptor, [(b"config", b"latest_indexes")])
            return Message(value or b"").get_number(2)

    def check(self) -> None:
        """Check that the log is in the file that this class reads. With raft_wal, the server has no such file."""
        with self._open(_LOG) as descriptor:
            has_keys(descriptor, b"logs")

    def read(self, after: int, max_bytes: int) -> list[Entry]:
        """Return the consecutive applied entries after an index, up to the one that reaches `max_bytes`.

        Raises:
            GapError: the first of these entries is missing.
            UnknownOperationError: an entry has an unknown format.
        """
        applied = self.read_applied_index()
        entries = []
        size = 0
        with self._open(_LOG) as descriptor:
            for index, record in _iter_records(descriptor, after + 1, applied):
                entries.append(_decode(index, record))
                size += len(record)
                if size >= max_bytes:
                    break
        if after < applied and not entries:
            raise GapError(f"The node has applied entry {after + 1}, but {self._directory / _LOG} does not have it.")
        return entries

    @contextmanager
    def _open(self, name: str) -> Iterator[int]:
        path = self._directory / name
        try:
            with open(os.open(path, os.O_RDONLY | os.O_NONBLOCK), "rb", buffering=0) as file:
                status = os.fstat(file.fileno())
                if not os.path.samestat(status, self._first_seen.setdefault(name, status)):
                    raise ReplacedError(f"{path} was replaced while its log was being read.")
                yield file.fileno()
        except OSError as error:
            raise RaftLogError(f"Cannot read {path}: {explain(error)}. Check the path and its permissions.") from error
        except DataError as error:
            raise RaftLogError(f"Cannot read {path}: {error}. Read the server's log.") from error


def _iter_records(descriptor: int, index: int, last: int) -> Iterator[tuple[int, bytes]]:
    """Yield each index with its record, up to the last index or the first missing one."""
    leaf: dict[bytes, bytes] = {}
    while index <= last:
        key = index.to_bytes(8, "big")
        if key not in leaf:
            leaf = read_leaf(descriptor, b"logs", key)
        if key not in leaf:
            return
        yield index, leaf[key]
        index += 1


def _decode(index: int, record: bytes) -> Entry:
    try:
        import msgpack  # noqa: PLC0415 - only a node that ships the log needs it
    except ImportError:
        raise RaftLogError("Cannot read the Raft log without the library msgpack. Run protect_vault again.") from None
    try:
        fields = msgpack.unpackb(record, raw=True, timestamp=1)
        numbers = fields[b"Index"], fields[b"Term"], fields[b"Type"]
        contents = fields[b"Data"] or b"", fields[b"Extensions"] or b""
        time = fields.get(b"AppendedAt") or 0
        if isinstance(time, bytes):
            time = _decode_go_time(time) if len(time) > 12 else msgpack.Timestamp.from_bytes(time).to_unix()
        entry = Entry(*numbers, *contents, time if 0 < time < MAX_TIME else 0)
    except (LookupError, TypeError, ValueError):
        raise UnknownOperationError(index, "it has an unknown format") from None
    has_numbers = all(isinstance(number, int) and number >= 0 for number in numbers)
    has_contents = all(isinstance(content, bytes) for content in contents)
    if entry.index != index or not has_numbers or not has_contents:
        raise UnknownOperationError(index, "a field has an unexpected value")
    return entry


def _decode_go_time(data: bytes) -> float:
    """Read the result of Go's ``Time.MarshalBinary``, which some versions of go-msgpack write."""
    seconds, nanoseconds = struct.unpack_from(">xqi", data)
    return float(seconds - _SECONDS_BEFORE_1970 + nanoseconds / 1e9)
