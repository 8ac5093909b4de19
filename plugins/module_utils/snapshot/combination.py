# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Give a snapshot the seal of an escrow snapshot, so that the recovery key shares unseal it without the KMS.

A seal migration keeps the root key, and changes only how it is encrypted. It replaces two storage entries, and
removes a third one. The same change works on each later snapshot that has the same root key.
"""

from __future__ import annotations

import gzip
import hashlib
import json
import tarfile
import zlib
from collections.abc import Iterable, Iterator, Mapping
from functools import partial
from pathlib import Path

from ..base.errors import SnapshotMismatchError
from ..base.files import new_file
from ..base.untrusted import load_json
from ..formats.protobuf import encode_field, encode_varint, read_field, read_varint
from .archive import META, READ_SIZE, STATE, SUMS, SnapshotInfo, SnapshotReader
from .compression import GZIP_ERRORS, ChunkFile, unwrap
from .keys import Keys
from .passport import RECOVERY, SEAL, STORED_KEYS

_REPLACED = (STORED_KEYS, SEAL)
_REMOVED = RECOVERY
_BLOCK = tarfile.BLOCKSIZE


def combine(source: Path, sha256: str, escrow: Keys, dest: Path) -> SnapshotInfo:
    """Write the combined snapshot in bounded memory, and return its metadata. The same input gives the same file.

    The sealed checksums stay those of the source, so only a forced restore accepts the result.

    Args:
        source: a verified snapshot of a cluster with auto-unseal.
        sha256: the checksum that `source` had when it was verified.

    Raises:
        SnapshotError: the source has changed. Nothing is written.
        FileError, OSError: a file cannot be written or read.
    """
    own = Keys.read_file(source).entries
    entries = {name: _encode_entry(name, escrow.entries[name]) for name in _REPLACED}
    entries[_REMOVED] = b""
    size_before = sum(len(_encode_entry(name, own[name])) for name in entries if name in own)
    growth = sum(map(len, entries.values())) - size_before
    reader = SnapshotReader()
    with source.open("rb") as file, new_file(dest, sync=False) as output:
        chunks = _require_checksum(unwrap(iter(partial(file.read, READ_SIZE), b"")), sha256, source)
        try:
            for data in _compress(_rewrite_archive(chunks, entries, growth)):
                reader.feed(data)
                output.write(data)
        except (*GZIP_ERRORS, tarfile.TarError, LookupError, ValueError) as error:
            raise _make_changed_error(source) from error
        return reader.finish()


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
        f"Cannot combine {source} with the escrow snapshot: the file changed after it was verified. Find out who can "
        "write to it before the next run."
    )


def _rewrite_archive(chunks: Iterable[bytes], entries: Mapping[bytes, bytes], growth: int) -> Iterator[bytes]:
    """Yield the new tar. The module tarfile would pad it, which no server does."""
    digests = {META: hashlib.sha256(), STATE: hashlib.sha256()}
    with gzip.GzipFile(fileobj=ChunkFile(chunks), mode="rb") as file, tarfile.open(fileobj=file, mode="r:") as archive:
        for member in archive:
            # Reading a member in its order never seeks backward.
            size, parts = _rewrite_member(member, file, entries, growth)
            if member.name == SUMS:
                sums = "".join(f"{digest.hexdigest()}  {name}\n" for name, digest in digests.items())
                size, parts = len(sums), [sums.encode()]
            yield _format_header(member, size)
            for part in parts:
                if member.name in digests:
                    digests[member.name].update(part)
                yield part
            yield bytes(-size % _BLOCK)
        # Reach the end of the source, where its checksum is compared.
        file.read(tarfile.RECORDSIZE)
    yield bytes(2 * _BLOCK)


def _rewrite_member(
    member: tarfile.TarInfo, file: gzip.GzipFile, entries: Mapping[bytes, bytes], growth: int
) -> tuple[int, Iterable[bytes]]:
    """Return the new size and content of a member, at whose first byte the file is."""
    if member.name == STATE:
        return member.size + growth, _rewrite_state(file, file.tell() + member.size, entries)
    data = file.read(min(member.size, READ_SIZE))
    if member.name == META:
        meta = load_json(data)
        meta["Size"] += growth
        data = json.dumps(meta, separators=(",", ":")).encode() + b"\n"
    return len(data), [data]


def _rewrite_state(file: gzip.GzipFile, end: int, entries: Mapping[bytes, bytes]) -> Iterator[bytes]:
    """Yield state.bin. Its entries are sorted by name, so all after the last change are copied without parsing."""
    last_name, name = max(entries), b""
    while name < last_name and file.tell() < end:
        prefix = _read_length_prefix(file)
        message = file.read(read_varint(prefix, 0)[0])
        name = read_field(message, 1)
        yield entries.get(name, prefix + message)
    while data := file.read(min(READ_SIZE, end - file.tell())):
        yield data


def _read_length_prefix(file: gzip.GzipFile) -> bytes:
    prefix = b""
    while not prefix or prefix[-1] > 127:
        prefix += bytes([file.read(1)[0]])
    return prefix


def _encode_entry(name: bytes, value_field: bytes) -> bytes:
    """See counts.py for the format."""
    message = encode_field(1, name) + value_field
    return encode_varint(len(message)) + message


def _format_header(member: tarfile.TarInfo, size: int) -> bytes:
    header = tarfile.TarInfo(member.name)
    header.size, header.mode, header.mtime = size, member.mode, int(member.mtime)
    return header.tobuf(tarfile.PAX_FORMAT)


def _compress(parts: Iterable[bytes]) -> Iterator[bytes]:
    # The values are encrypted, so a search for repetitions would cost much time and save little.
    compressor = zlib.compressobj(1, zlib.DEFLATED, 16 + zlib.MAX_WBITS, strategy=zlib.Z_HUFFMAN_ONLY)
    yield from filter(None, map(compressor.compress, parts))
    yield compressor.flush()
