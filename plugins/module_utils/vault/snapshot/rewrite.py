# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the entries of a verified snapshot, and write a copy with other entries. See counts.py for their format."""

from __future__ import annotations

import gzip
import hashlib
import json
import os
import tarfile
import tempfile
import zlib
from collections.abc import Iterable, Iterator, Mapping
from contextlib import AbstractContextManager, ExitStack, contextmanager
from functools import partial
from pathlib import Path
from typing import IO

from ...base.disk.files import new_file
from ...base.errors import SnapshotCorruptError, SnapshotMismatchError
from ...base.untrusted import DataError, load_json
from ...formats.protobuf import encode_field, encode_varint, read_varint
from .archive import META, READ_SIZE, SEALED, STATE, SUMS, SnapshotInfo, SnapshotReader
from .compression import GZIP_ERRORS, ChunkFile, unwrap

_BLOCK = tarfile.BLOCKSIZE
_PARTS = 32
_Spans = list[tuple[bytes, int, int, int]]
"""The key of each entry, and the offsets of its start, of the end of its key, and of its end."""


def encode_entry(key: bytes, value: bytes) -> bytes:
    """Return an entry of state.bin."""
    message = encode_field(1, key) + (encode_field(2, value) if value else b"")
    return encode_varint(len(message)) + message


class OpenSnapshot:
    """A snapshot whose state.bin can be read once."""

    def __init__(self, file: gzip.GzipFile, archive: tarfile.TarFile) -> None:
        # Reading the members in their order never seeks backward.
        self._file, self._archive = file, archive
        self.written_at = int(self._open_member(META).mtime)
        self.meta = load_json(self._read())
        self.state_size = self._open_member(STATE).size

    def iter_entries(self) -> Iterator[tuple[bytes, bytes, int]]:
        """Yield the key, the value and the encoded size of each entry."""
        data, locator = b"", _Locator()
        # A large entry is read in one piece, because each further chunk would copy it again.
        while chunk := self._read(max(READ_SIZE, _count_missing(data))):
            data += chunk
            del chunk
            spans, used = locator.locate(data)
            for key, start, key_end, end in spans:
                yield key, _get_value(data, key_end, end), end - start
            data = data[used:]

    def take_state(self) -> Iterator[bytes]:
        """Yield the bytes of state.bin."""
        return iter(self._read, b"")

    def read_sealed_sums(self) -> bytes:
        """Return the last member."""
        self._open_member(SUMS)
        self._open_member(SEALED)
        return self._read()

    def _open_member(self, name: str) -> tarfile.TarInfo:
        member = self._archive.next()
        if member is None or member.name != name:
            raise DataError(f"{name} is missing")
        self._end = member.offset_data + member.size
        return member

    def _read(self, limit: int = READ_SIZE) -> bytes:
        return self._file.read(min(limit, self._end - self._file.tell()))


@contextmanager
def open_snapshot(source: Path, sha256: str | None = None) -> Iterator[OpenSnapshot]:
    """Open a verified snapshot, and compare its checksum at the end of the block. Raises SnapshotError and OSError."""
    with source.open("rb") as packed:
        chunks = unwrap(iter(partial(packed.read, READ_SIZE), b""))
        if sha256 is not None:
            chunks = _require_checksum(chunks, sha256, source)
        try:
            file = gzip.GzipFile(fileobj=ChunkFile(chunks), mode="rb")
            with file, tarfile.open(fileobj=file, mode="r:") as archive:
                yield OpenSnapshot(file, archive)
                while file.read(READ_SIZE):
                    pass
        except (*GZIP_ERRORS, tarfile.TarError, LookupError, ValueError) as error:
            raise _make_changed_error(source) from error


class UnpackedSnapshot:
    """A private copy of a snapshot, which needs no second decompression and no second checksum.

    It has state.bin in several files, so that it can free its disk space while a changed snapshot is written.
    """

    def __init__(self, snapshot: OpenSnapshot, files: list[IO[bytes]]) -> None:
        self.meta, self.written_at = snapshot.meta, snapshot.written_at
        self._files = files
        chunks_per_file = snapshot.state_size // (len(files) * READ_SIZE) + 1
        self._file_size = chunks_per_file * READ_SIZE
        for number, chunk in enumerate(snapshot.take_state()):
            files[number // chunks_per_file].write(chunk)
        for file in files:
            file.flush()
        self._sealed_sums = snapshot.read_sealed_sums()

    def iter_places(self) -> Iterator[tuple[bytes, int, int]]:
        """Yield the key, the encoded size and the offset of each entry."""
        offset, rest, locator = 0, b"", _Locator()
        while chunk := self._read(offset + len(rest), READ_SIZE):
            data = rest + chunk
            spans, used = locator.locate(data)
            for key, start, _key_end, end in spans:
                yield key, end - start, offset + start
            offset += used
            rest = data[used:]

    def read_value(self, size: int, offset: int) -> bytes:
        """Return the value of an entry from `iter_places`."""
        data = b""
        while chunk := self._read(offset + len(data), size - len(data)):
            data += chunk
        spans, _used = _locate_entries(data)
        _key, _start, key_end, end = spans[0]
        return _get_value(data, key_end, end)

    def take_state(self) -> Iterator[bytes]:
        """Yield the bytes of state.bin, and delete them."""
        for file in self._files:
            with file:
                file.seek(0)
                yield from iter(partial(file.read, READ_SIZE), b"")

    def read_sealed_sums(self) -> bytes:
        """Return the last member."""
        return self._sealed_sums

    def _read(self, offset: int, limit: int) -> bytes:
        number, start = divmod(offset, self._file_size)
        return os.pread(self._files[number].fileno(), limit, start)


@contextmanager
def unpack_snapshot(source: Path, sha256: str, directory: Path) -> Iterator[UnpackedSnapshot]:
    """Copy a verified snapshot to temporary files in a directory. Raises SnapshotError and OSError."""
    with ExitStack() as stack:
        # Not through base/: the files have no names.
        files: list[IO[bytes]] = [stack.enter_context(tempfile.TemporaryFile(dir=directory)) for _part in range(_PARTS)]
        yield _unpack(source, sha256, files)


def _unpack(source: Path, sha256: str, files: list[IO[bytes]]) -> UnpackedSnapshot:
    with open_snapshot(source, sha256) as snapshot:
        return UnpackedSnapshot(snapshot, files)


def rewrite(
    source: AbstractContextManager[OpenSnapshot | UnpackedSnapshot],
    changes: Iterable[tuple[bytes, bytes]],
    dest: Path,
    *,
    growth: int,
    meta: Mapping[str, int] | None = None,
    written_at: int = 0,
) -> SnapshotInfo:
    """Write a changed snapshot in bounded memory, and return its metadata. The same input gives the same file.

    The sealed checksums stay those of the source, so only a forced restore accepts the result.

    Args:
        source: provides the snapshot. `dest` appears only if it ends without an error.
        changes: sorted keys, each with the result of `encode_entry`, or with no bytes to remove it.
        growth: the bytes that state.bin gains. Its size precedes it in the archive.
        meta: new values for meta.json.
        written_at: the Unix time of the archive, if it is not that of the source.

    Raises:
        SnapshotError: the source has changed. Nothing is written.
        FileError, OSError: a file cannot be written or read.
    """
    reader = SnapshotReader()
    with new_file(dest, sync=False) as output, source as snapshot:
        snapshot.meta.update(meta or {})
        snapshot.meta["Size"] += growth
        parts = _format_archive(snapshot, iter(changes), written_at or snapshot.written_at)
        for data in _compress(parts):
            reader.feed(data)
            output.write(data)
        return reader.finish()


def _merge(chunks: Iterator[bytes], changes: Iterator[tuple[bytes, bytes]]) -> Iterator[bytes]:
    """Yield the changed state.bin. It is sorted, so all entries after the last change are copied unparsed."""
    change, rest, locator = next(changes, None), b"", _Locator()
    while change and (chunk := next(chunks, b"")):
        data, copied = rest + chunk, 0
        spans, used = locator.locate(data)
        for key, start, _key_end, end in spans:
            while change and change[0] <= key:
                yield data[copied:start]
                yield change[1]
                copied = end if change[0] == key else start
                change = next(changes, None)
        yield data[copied:used]
        rest = data[used:]
    yield rest
    yield from chunks
    while change:
        yield change[1]
        change = next(changes, None)


class _Locator:
    """Finds the entries in the consecutive parts of state.bin. Every reader relies on their order."""

    def __init__(self) -> None:
        self._previous = b""

    def locate(self, data: bytes) -> tuple[_Spans, int]:
        """Return the result of `_locate_entries`. Raises SnapshotCorruptError."""
        spans, used = _locate_entries(data)
        for key, _start, _key_end, _end in spans:
            if key <= self._previous:
                raise SnapshotCorruptError(
                    f"Cannot read the snapshot: its keys are not in ascending order, because {key!r:.200} follows "
                    f"{self._previous!r:.200}. No server writes such a file. Choose another snapshot."
                )
            self._previous = key
        return spans, used


def _locate_entries(data: bytes) -> tuple[_Spans, int]:
    """Return the complete entries, and their end. For speed, this decodes the usual lengths inline."""
    spans: _Spans = []
    start, length = 0, len(data)
    try:
        while True:
            size, position = data[start], start + 1
            if size > 127 >= data[position]:
                size, position = size - 128 + (data[position] << 7), position + 1
            elif size > 127:
                size, position = read_varint(data, start)
            end = position + size
            if end > length:
                return spans, start
            key_size, key_start = data[position + 1], position + 2
            if key_size > 127:
                key_size, key_start = read_varint(data, position + 1)
            key_end = key_start + key_size
            spans.append((data[key_start:key_end], start, key_end, end))
            start = end
    except IndexError:
        return spans, start


def _count_missing(start: bytes) -> int:
    """Return the number of bytes that complete the start of an entry, or 0 if its size is still unknown."""
    try:
        size, position = read_varint(start, 0)
    except IndexError:
        return 0
    return position + size - len(start)


def _get_value(data: bytes, key_end: int, end: int) -> bytes:
    length_end = key_end + 1
    while length_end < end and data[length_end] > 127:
        length_end += 1
    return data[length_end + 1 : end]


def _require_checksum(chunks: Iterable[bytes], sha256: str, source: Path) -> Iterator[bytes]:
    """The result gets new checksums, which would hide a change of the source."""
    digest = hashlib.sha256()
    for chunk in chunks:
        digest.update(chunk)
        yield chunk
    if digest.hexdigest() != sha256:
        raise _make_changed_error(source)


def _make_changed_error(source: Path) -> SnapshotMismatchError:
    return SnapshotMismatchError(
        f"Cannot use {source}: the file changed after it was verified. Find out who can write to it before the next "
        "run."
    )


def _format_archive(
    snapshot: OpenSnapshot | UnpackedSnapshot, changes: Iterator[tuple[bytes, bytes]], time: int
) -> Iterator[bytes]:
    """Yield the new tar. The module tarfile would pad it, which no server does."""
    meta = json.dumps(snapshot.meta, separators=(",", ":")).encode() + b"\n"
    yield _format_member(META, meta, time)
    size, digest = snapshot.meta["Size"], hashlib.sha256()
    yield _format_header(STATE, size, time)
    for part in _merge(snapshot.take_state(), changes):
        digest.update(part)
        yield part
    yield bytes(-size % _BLOCK)
    sums = f"{hashlib.sha256(meta).hexdigest()}  {META}\n{digest.hexdigest()}  {STATE}\n"
    yield _format_member(SUMS, sums.encode(), time)
    yield _format_member(SEALED, snapshot.read_sealed_sums(), time)
    yield bytes(2 * _BLOCK)


def _format_member(name: str, data: bytes, time: int) -> bytes:
    return _format_header(name, len(data), time) + data + bytes(-len(data) % _BLOCK)


def _format_header(name: str, size: int, time: int) -> bytes:
    header = tarfile.TarInfo(name)
    header.size, header.mode, header.mtime = size, 0o600, time
    return header.tobuf(tarfile.PAX_FORMAT)


def _compress(parts: Iterable[bytes]) -> Iterator[bytes]:
    # The values are encrypted, so a search for repetitions would cost much time and save little.
    compressor = zlib.compressobj(1, zlib.DEFLATED, 16 + zlib.MAX_WBITS, strategy=zlib.Z_HUFFMAN_ONLY)
    yield from filter(None, map(compressor.compress, parts))
    yield compressor.flush()
