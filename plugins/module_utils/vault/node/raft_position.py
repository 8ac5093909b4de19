# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the newest Raft entry in a node's database and in its log. The server may be running."""

from __future__ import annotations

import re
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import IO, TypedDict

from ...base.disk.directories import open_directory
from ...base.untrusted import DataError
from ...formats.bolt import read_last, read_values
from ...formats.protobuf import Message

LOG = "raft/raft.db"
_TERM, _INDEX = 1, 2
"""The fields of the message IndexValue."""
# A record of the log is a MessagePack map, and the hosts have no library for that format.
_RECORD_TERM = re.compile(rb"\xa4Term(?:([\x00-\x7f])|\xcc(.)|\xcd(.{2})|\xce(.{4})|\xcf(.{8}))\xa4Type", re.DOTALL)


class Position(TypedDict):
    """The place of an entry in the Raft log."""

    term: int
    index: int


def find_applied(database: IO[bytes]) -> Position | None:
    """Return the last entry that the node has applied to vault.db, if any. Raises OSError and DataError."""
    [value] = read_values(database.fileno(), [(b"config", b"latest_indexes")])
    if not value:
        return None
    message = Message(value)
    return Position(term=message.get_number(_TERM), index=message.get_number(_INDEX))


def find_logged(log: IO[bytes]) -> Position | None:
    """Return the last entry in raft.db, if any. It may be uncommitted. Raises OSError and DataError."""
    last = read_last(log.fileno(), b"logs")
    if last is None:
        return None
    key, record = last
    match = _RECORD_TERM.search(record)
    if match is None:
        raise DataError("its last entry has no term")
    term = b"".join(match.groups(b""))
    return Position(term=int.from_bytes(term, "big"), index=int.from_bytes(key, "big"))


def read_position(path: Path, find: Callable[[IO[bytes]], Position | None]) -> Position | None:
    """Return the result of `find` for a file, or None if the file is missing, unreadable or damaged."""
    with suppress(OSError, DataError), open_directory(path.parent) as directory, directory.read(path.name) as file:
        return find(file)
    return None
