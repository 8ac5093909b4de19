# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The storage of a server during a replay: each version of each key, in a temporary database."""

from __future__ import annotations

import hashlib
import os
import sqlite3
import tempfile
from collections.abc import Iterable, Iterator
from contextlib import closing, contextmanager
from itertools import islice
from pathlib import Path
from typing import IO, NamedTuple

from ..snapshot.expiring import LastingKeys
from ..snapshot.rewrite import OpenSnapshot, UnpackedSnapshot, encode_entry
from .entries import CHUNK_PREFIX, PUT, Operation, RaftLogError

DIGEST_SIZE = 16
_BATCH = 256
_SCHEMA = """
    PRAGMA journal_mode = OFF;
    PRAGMA synchronous = OFF;
    PRAGMA cache_size = -16384;
    CREATE TABLE versions (key, written, size, digest, place, PRIMARY KEY (key, written)) WITHOUT ROWID;
    CREATE INDEX writes ON versions (written) WHERE written > 0;
"""
_AFTER_ALL = b"\xff"
"""No key has this byte, because keys are UTF-8."""


class Version(NamedTuple):
    """The index that wrote a key (0 in the snapshot), its bytes in state.bin (0 if it is absent), and their offset.

    An entry of an unpacked snapshot has no `digest`: see `State.read_digest`.
    """

    written: int
    size: int
    digest: bytes
    place: int


def make_digest(key: bytes, value: bytes) -> bytes:
    """Return the start of the checksum that OpenBao's transactions use."""
    return hashlib.sha384(b"{%b}%b" % (key, value)).digest()[:DIGEST_SIZE]


class State:
    """The keys of a snapshot and the writes after it, without the parts of unfinished commands.

    Attributes:
        lasting_keys: the count for an unpacked snapshot. `write` does not update it.
        growth: the bytes that state.bin has gained.
        fingerprint: the XOR of the checksums of all keys. It is not valid for an unpacked snapshot.
        stored_parts: the snapshot's values below `CHUNK_PREFIX`.
    """

    def __init__(self, database: sqlite3.Connection, values: IO[bytes]) -> None:
        self._database, self._values = database, values
        self._end = 0
        self.growth = self.fingerprint = 0
        self.lasting_keys = LastingKeys()
        self.stored_parts: dict[bytes, bytes] = {}
        self._unpacked: UnpackedSnapshot | None = None

    def load(self, snapshot: OpenSnapshot | UnpackedSnapshot) -> None:
        """Add the entries of a snapshot. Only with an unpacked one, the state keeps the values for `iter_changes`."""
        if isinstance(snapshot, UnpackedSnapshot):
            self._unpacked = snapshot
            self._database.executemany("INSERT INTO versions VALUES (?, 0, ?, x'', ?)", self._locate(snapshot))
        else:
            rows = self._count(snapshot.iter_entries())
            self._database.executemany("INSERT INTO versions VALUES (?, 0, ?, ?, 0)", rows)
        for key in self.stored_parts:
            self._database.execute("INSERT INTO versions VALUES (?, 1, 0, x'', 0)", (key,))

    def _set_aside(self, key: bytes, value: bytes, size: int) -> None:
        self.stored_parts[key] = value
        self.growth -= size

    def _locate(self, snapshot: UnpackedSnapshot) -> Iterator[tuple[bytearray, int, int]]:
        places = snapshot.iter_places()
        while batch := list(islice(places, _BATCH)):
            self.lasting_keys.add_all([key for key, _size, _place in batch])
            for key, size, place in batch:
                if key.startswith(CHUNK_PREFIX):
                    self._set_aside(key, snapshot.read_value(size, place), size)
                    continue
                yield bytearray(key), size, place

    def _count(self, entries: Iterable[tuple[bytes, bytes, int]]) -> Iterator[tuple[bytearray, int, bytearray]]:
        for key, value, size in entries:
            if key.startswith(CHUNK_PREFIX):
                self._set_aside(key, value, size)
                continue
            digest = make_digest(key, value)
            self.fingerprint ^= int.from_bytes(digest, "big")
            # sqlite3 searches for an adapter for each `bytes`, which doubles the time.
            yield bytearray(key), size, bytearray(digest)

    def get(self, key: bytes) -> Version:
        """Return the newest version of a key."""
        query = "SELECT written, size, digest, place FROM versions WHERE key = ? ORDER BY written DESC LIMIT 1"
        row = self._database.execute(query, (bytearray(key),)).fetchone()
        return Version(*row) if row else Version(0, 0, b"", 0)

    def read_digest(self, key: bytes) -> bytes:
        """Return the checksum of a key, or no bytes if it is absent. A replay needs few of a snapshot's checksums."""
        version = self.get(key)
        if self._unpacked and version.size and not version.digest:
            return make_digest(key, self._unpacked.read_value(version.size, version.place))
        return version.digest

    def write(self, index: int, operation: Operation) -> int:
        """Put or delete a key, and return the change of the number of keys."""
        kind, key, value = operation
        old = self.get(key)
        data = digest = b""
        if kind == PUT:
            data, digest = encode_entry(key, value), make_digest(key, value)
        row = (bytearray(key), index, len(data), bytearray(digest), self._end)
        self._database.execute("INSERT OR REPLACE INTO versions VALUES (?, ?, ?, ?, ?)", row)
        if self._unpacked:
            self._end += self._values.write(data)
        added = bool(data) - bool(old.size)
        self.growth += len(data) - old.size
        self.fingerprint ^= int.from_bytes(old.digest, "big") ^ int.from_bytes(digest, "big")
        return added

    def has_write(self, prefix: bytes, after: int) -> bool:
        """Return whether a key with a prefix was written after an index."""
        query = "SELECT 1 FROM versions INDEXED BY writes WHERE written > ? AND written > 0 AND key >= ? AND key < ?"
        return self._database.execute(query, (after, prefix, prefix + _AFTER_ALL)).fetchone() is not None

    def iter_keys(self, prefix: bytes, first: bytes) -> Iterator[bytes]:
        """Yield the existing keys with a prefix in their order, from `first` on."""
        query = "SELECT key, size, max(written) FROM versions WHERE key >= ? AND key < ? GROUP BY key ORDER BY key"
        return (key for key, size, _written in self._database.execute(query, (first, prefix + _AFTER_ALL)) if size)

    def iter_changes(self, until: int) -> Iterator[tuple[bytes, bytes]]:
        """Yield the changes up to an index, as `rewrite` takes them. No write may follow."""
        # The plus sign keeps SQLite in the order of the keys, so it needs no room to sort.
        query = (
            "SELECT key, size, place, max(written) FROM versions WHERE +written BETWEEN 1 AND ? "
            "GROUP BY key ORDER BY key"
        )
        self._values.flush()
        for key, size, place, _written in self._database.execute(query, (until,)):
            yield key, os.pread(self._values.fileno(), size, place)


@contextmanager
def open_state(directory: Path) -> Iterator[State]:
    """Provide an empty state, with its files in the caller's work directory. Raises RaftLogError and OSError."""
    # Not through base/: the files are new and private, and SQLite opens a database only by name.
    with tempfile.NamedTemporaryFile(dir=directory) as file, tempfile.TemporaryFile(dir=directory) as values:
        try:
            with closing(sqlite3.connect(file.name)) as database:
                database.executescript(_SCHEMA)
                yield State(database, values)
        except sqlite3.Error as error:
            raise RaftLogError(f"Cannot replay the Raft log in {directory}: {error}. Check its free space.") from error
