# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The stored format of the archive, version 1.

    log/CHAIN/HOUR-TAG/TIME-entries-START-END-HASH-TAG  a segment with the entries after START, up to END
    log/notes/CHAIN.TIME-KIND-START-END-HASH-TAG        a note: a snapshot, a proof, or the end of trust

HASH is the SHA-256 of the content, and TAG is the HMAC-SHA256 of the name before it. Both are cut to 128 bits. So a
listing shows which objects are authentic, an object cannot be moved, and only the key's owner knows the next name.
The content is a line of JSON and then the entries. With age, only the entries are encrypted.

All objects of a chain have one key. A former key counts only for a chain that has begun before it was replaced.
"""

from __future__ import annotations

import hashlib
import hmac
import json
import math
import os
import re
import struct
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any, NamedTuple

from ...base.errors import FileError, NewerFormatError
from ...base.untrusted import load_json
from ..snapshot.authentication import Keyring
from ..snapshot.names import LOG_FOLDER
from ..stores.base import Store
from .entries import Entry

FORMAT = 1
MAX_BYTES = 64 * 2**20
HOUR = 3600
ENTRIES, SNAPSHOT, PROOF, DISTRUST = "entries", "snapshot", "proof", "distrust"
MARK_LENGTH = 16

_NOTES = f"{LOG_FOLDER}/notes/"
_MAX_TIME = 10**10
_ENTRY = struct.Struct(">QQBdII")
"""Index, term, kind, time, and the lengths of the data and of the extensions, which follow."""
_HOUR_FOLDER = "[0-9]{7}-[0-9a-f]{32}/"
_POSITION = r"([0-9]{1,20})\.([0-9a-f]{16})"
_NAME = re.compile(
    rf"{LOG_FOLDER}/(?:notes/)?([0-9]{{10}}-[0-9a-f]{{8}})(?:\.|/{_HOUR_FOLDER})([0-9]{{13}})-([a-z]{{1,12}})"
    rf"-{_POSITION}-{_POSITION}-([0-9a-f]{{32}})-[0-9a-f]{{32}}"
)
_FIELDS: dict[str, dict[str, type]] = {
    ENTRIES: {"term": int, "rpo": float, "details": dict},
    SNAPSHOT: {"name": str, "sha256": str, "hour": int},
    PROOF: {"version": str},
    DISTRUST: {"reason": str},
}


class ArchiveError(FileError):
    """An object of the archive is damaged, or cannot be written as requested."""


class Position(NamedTuple):
    """A point in one history. The mark is a running hash of the entries, however they were cut into segments."""

    raft_index: int
    mark: str

    def advance(self, entry: Entry) -> Position:
        """Return the position after the next entry."""
        digest = hashlib.sha256(self.mark.encode() + _pack(entry))
        return Position(entry.index, digest.hexdigest()[:MARK_LENGTH])


class Segment(NamedTuple):
    """The facts in the name of an object. Segments sort by chain, then by time.

    Attributes:
        time: for entries, the chain is complete until then. For a note, the time of its subject.
        start: for the note of a snapshot, its index and the start of its SHA-256. For a proof, the proven index.
    """

    chain: str
    time: float
    kind: str
    start: Position
    end: Position
    digest: str = ""
    name: str = ""


class Hour(NamedTuple):
    """The folder with the segments of one hour, which is counted from 1970."""

    number: int
    folder: str


class Segments:
    """The objects of the archive in one store. With the key, listings omit forged names. Raises FileError."""

    def __init__(self, store: Store, *, with_hidden: bool = False, after: Mapping[str, Any] | None = None) -> None:
        """`with_hidden` adds the objects that a deletion or an overwrite has hidden in a versioned bucket.

        `after` is the manifest of a snapshot. The chains of the keys before its own are then foreign.
        """
        self.store, self.after = store, after
        keyring = Keyring.of([store]).since_signer(after)
        self.key = bytes.fromhex(next(iter(keyring.keys), ""))
        self._former = keyring.former
        self.former_chains: dict[str, bytes] = {}
        """The key of each chain that `list_notes` has found to have a former one."""
        self.foreign: set[str] = set()
        """The listed names that the key does not authenticate."""
        self._open_originals = getattr(store, "open_originals", None) if with_hidden else None
        self._originals: dict[str, Store] = {}

    def write(self, segment: Segment, fields: Mapping[str, Any], entries: Iterable[Entry] = ()) -> None:
        if not self.key:
            raise ArchiveError(f"Cannot archive the log in {self.store.label}: the store has no log_key.")
        body = b"".join(map(_pack, entries))
        encrypt = getattr(self.store, "encrypt", None) if body else None
        # The nonce gives a second try a new name, because a store may refuse to replace an object.
        header = {**fields, "format": FORMAT, "age": bool(encrypt), "nonce": os.urandom(8).hex()}
        content = json.dumps(header).encode() + b"\n" + (encrypt(body) if encrypt else body)
        if len(content) > MAX_BYTES:
            raise ArchiveError(f"Cannot archive {len(content)} bytes in one segment: the limit is {MAX_BYTES}.")
        if segment.kind == ENTRIES:
            place = _sign(f"{LOG_FOLDER}/{segment.chain}/{int(segment.time // HOUR):07d}", self.key) + "/"
        else:
            place = f"{_NOTES}{segment.chain}."
        span = "-".join(f"{index}.{mark}" for index, mark in (segment.start, segment.end))
        name = f"{place}{int(segment.time * 1000):013d}-{segment.kind}-{span}-{_hash(content)}"
        self.store.write_file(_sign(name, self.key), content)

    def list_notes(self) -> list[Segment]:
        notes = self._list(_NOTES)
        self.former_chains = self._find_former_chains(notes) if self._former else {}
        return [note for note in notes if self._accept(note.name, note.chain)]

    def _find_former_chains(self, notes: Sequence[Segment]) -> dict[str, bytes]:
        """The newest key that has signed a note is that of the chain."""
        found: dict[str, bytes] = {}
        oldest_first = [(bytes.fromhex(key), until) for key, until in reversed(self._former)]
        for key, until in (*oldest_first, (self.key, math.inf)):
            for note in notes:
                if int(note.chain.partition("-")[0]) <= until and _is_signed(note.name, key):
                    found[note.chain] = key
        return {chain: key for chain, key in found.items() if key != self.key}

    def list_hours(self, chain: str, since: float = 0) -> list[Hour]:
        """Return the folders of a chain from a time on, oldest first. A versioned bucket skips deleted ones slowly."""
        first = f"{int(since // HOUR):07d}" if since > 0 else ""
        parent = f"{LOG_FOLDER}/{chain}/"
        names = [name for name in self._list_names(parent, first) if re.fullmatch(_HOUR_FOLDER, name)]
        return sorted(Hour(int(name[:7]), parent + name) for name in names if self._accept(parent + name[:-1], chain))

    def list_hour(self, hour: Hour) -> list[Segment]:
        return [one for one in self._list(hour.folder) if self._accept(one.name, one.chain) and one.kind == ENTRIES]

    def read(self, segment: Segment) -> tuple[dict[str, Any], bytes]:
        """Return the header and the stored body."""
        content = self._read_any_version(segment)
        line, _newline, body = content.partition(b"\n")
        try:
            header = load_json(line, dict)
        except ValueError:
            raise self._damaged(segment, "its header is not JSON") from None
        if header.get("format") != FORMAT:
            raise NewerFormatError(f"Cannot read {segment.name}: its format is not {FORMAT}. Upgrade the collection.")
        if not all(isinstance(header.get(field), kind) for field, kind in _FIELDS[segment.kind].items()):
            raise self._damaged(segment, "its header lacks a field")
        return header, body

    def read_entries(self, segment: Segment) -> list[tuple[Entry, Position]]:
        """Return each entry with the position after it."""
        header, body = self.read(segment)
        if header.get("age"):
            if not hasattr(self.store, "decrypt"):
                raise ArchiveError(f"Cannot read {segment.name}: it is encrypted. Set age_identity.")
            body = self.store.decrypt(body, segment.name)
        position, entries = segment.start, []
        for entry in _unpack(body):
            if entry.index != position.raft_index + 1 or not abs(entry.appended_at) < _MAX_TIME:
                break
            position = position.advance(entry)
            entries.append((entry, position))
        if position != segment.end:
            raise self._damaged(segment, "its entries do not match its name")
        return entries

    def _read_any_version(self, segment: Segment) -> bytes:
        try:
            return self._download(self.store, segment)
        except FileError:
            if originals := self._originals.get(segment.name.rpartition("/")[0] + "/"):
                with suppress(FileError):
                    return self._download(originals, segment)
            raise

    def _download(self, store: Store, segment: Segment) -> bytes:
        content = store.read_file(segment.name, MAX_BYTES)
        if _hash(content) != segment.digest:
            raise self._damaged(segment, "its checksum is wrong")
        return content

    def _list(self, folder: str) -> list[Segment]:
        parsed = (_parse_name(folder + name) for name in self._list_names(folder))
        return sorted(segment for segment in parsed if segment)

    def _list_names(self, folder: str, after: str = "") -> set[str]:
        names = set(self.store.list_folder(folder, after))
        if self._open_originals:
            try:
                self._originals[folder] = self._open_originals(folder, after)
            except (FileError, KeyError):
                # Not every service has versions, and not every key may list them.
                self._open_originals = None
            else:
                names.update(self._originals[folder].list_folder(folder, after))
        return names

    def _accept(self, name: str, chain: str) -> bool:
        if self.key and not _is_signed(name, self.former_chains.get(chain, self.key)):
            self.foreign.add(name)
            return False
        return True

    def _damaged(self, segment: Segment, reason: str) -> ArchiveError:
        return ArchiveError(f"{self.store.label}/{segment.name} is damaged or forged: {reason}.")


def _sign(name: str, key: bytes) -> str:
    return f"{name}-{hmac.digest(key, name.encode(), 'sha256').hex()[:32]}"


def _is_signed(name: str, key: bytes) -> bool:
    return hmac.compare_digest(name, _sign(name.rpartition("-")[0], key))


def _hash(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()[:32]


def _parse_name(name: str) -> Segment | None:
    if not (match := _NAME.fullmatch(name)):
        return None
    chain, milliseconds, kind, start, start_mark, end, end_mark, digest = match.groups()
    span = Position(int(start), start_mark), Position(int(end), end_mark)
    return Segment(chain, int(milliseconds) / 1000, kind, *span, digest, name)


def _pack(entry: Entry) -> bytes:
    head = _ENTRY.pack(entry.index, entry.term, entry.kind, entry.appended_at, len(entry.data), len(entry.extensions))
    return head + entry.data + entry.extensions


def _unpack(body: bytes) -> Iterator[Entry]:
    offset = 0
    while offset + _ENTRY.size <= len(body):
        index, term, kind, time, data_length, extensions_length = _ENTRY.unpack_from(body, offset)
        start = offset + _ENTRY.size
        middle = start + data_length
        offset = middle + extensions_length
        yield Entry(index, term, kind, body[start:middle], body[middle:offset], time)
