# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read and verify a Vault Raft snapshot in one pass, from a file or during a download.

Source of the format: ``archive.go`` and ``snapshot.go`` of hashicorp/raft-snapshot. A snapshot is one gzip member with
a tar of ``meta.json``, ``state.bin``, ``SHA256SUMS`` and ``SHA256SUMS.sealed``, in this order, and two blocks of zeros
at the end. Vault always has a seal, so it always writes the sealed checksums. This reader is stricter than Vault's own:
it rejects anything that Vault would not write.
"""

from __future__ import annotations

import errno
import hashlib
import os
import re
import stat
import tarfile
import zlib
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any, Callable

from ...base.errors import SnapshotCorruptError
from ...base.untrusted import MAX_TIME, load_json
from .compression import GZIP_MAGIC, unwrap
from .counts import EntryCounter
from .passport import Passport

META, STATE, SUMS, SEALED = "meta.json", "state.bin", "SHA256SUMS", "SHA256SUMS.sealed"
ORDER = (META, STATE, SUMS, SEALED)

# archive.go rejects meta.json and the checksum files if they are this size or larger.
METADATA_SIZE_LIMIT = 8192
READ_SIZE = 256 * 1024
INFLATE_SIZE = 512 * 1024

_MAX_START_SIZE = 64 * 1024
_BLOCK = tarfile.BLOCKSIZE
_ZEROS = bytes(_BLOCK)
_END = "the end"
_SUM_LINE = re.compile(r"([0-9a-f]{64})  (.+)")
_PAX_SIZE = re.compile(rb"([0-9]{1,4}) size=([0-9]{1,19})\n")


@dataclass(frozen=True)
class SnapshotInfo:
    """Metadata of a verified snapshot.

    ``index`` and ``term`` are the Raft index and term. ``version`` and ``snapshot_id`` are the Raft SnapshotVersion and
    ID. ``state_size`` and ``state_sha256`` describe state.bin. ``size`` (bytes) and ``sha256`` describe the stored
    archive. ``key_counts`` is the number of keys by prefix. ``sealed`` is True if the archive contains the sealed
    checksums. ``passport`` has the fields of `passport.SCHEMA`. ``written_at`` is the Unix time at which the server
    wrote the archive, from the first tar header, or 0 if it is unknown. ``lease_tokens`` is the result of
    `LeaseTokens.sample`.
    """

    index: int
    term: int
    version: int
    snapshot_id: str
    state_size: int
    state_sha256: str
    size: int
    sha256: str
    key_counts: dict[str, int]
    sealed: bool
    passport: Passport
    written_at: int = 0
    lease_tokens: dict[str, list[list[str]]] = field(default_factory=dict)

    def to_dict(self) -> dict[str, Any]:
        """Return the fields as JSON-serializable values."""
        return asdict(self)


class SnapshotReader:
    """Read a snapshot in chunks of any length, and raise an error as soon as the snapshot cannot be valid.

    The memory usage does not depend on the size of the snapshot, and there is nothing to close. After a
    SnapshotCorruptError, every further call raises it again.
    """

    def __init__(self) -> None:
        self._gzip = zlib.decompressobj(wbits=16 + zlib.MAX_WBITS)
        self._error: SnapshotCorruptError | None = None
        self._size = 0
        self._written_at = 0
        self._magic = b""
        self._archive_hash = hashlib.sha256()
        self._state_hash = hashlib.sha256()
        self._hashes: dict[str, str] = {}
        self._meta: dict[str, Any] = {}
        self._entries = EntryCounter(0)
        self._key_counts: dict[str, int] = {}
        self._seen: list[str] = []
        self._pax_size: int | None = None
        self._block = bytearray()
        self._expect_header()

    def feed(self, data: bytes) -> None:
        """Read the next bytes of the archive.

        Raises:
            SnapshotCorruptError: the bytes so far cannot be the start of a valid snapshot.
        """
        self._guard(self._feed, data)

    def finish(self) -> SnapshotInfo:
        """Return the metadata of the snapshot, after all of its bytes were fed.

        Raises:
            SnapshotCorruptError: the snapshot is not complete.
        """
        self._guard(self._check_complete)
        return SnapshotInfo(
            index=self._meta["Index"],
            term=self._meta["Term"],
            version=self._meta["Version"],
            snapshot_id=self._meta["ID"],
            state_size=self._meta["Size"],
            state_sha256=self._hashes[STATE],
            size=self._size,
            sha256=self._archive_hash.hexdigest(),
            key_counts=self._key_counts,
            sealed=SEALED in self._seen,
            passport=self._entries.passport.finish(),
            lease_tokens=self._entries.lease_tokens.sample(),
            written_at=self._written_at,
        )

    def read_start(self, chunks: Iterable[bytes]) -> tuple[int, int]:
        """Read only as far as meta.json, and return ``written_at`` and the Raft index. Each is 0 if it is unknown."""
        # Small pieces keep damage further on from hiding the start.
        pieces = (chunk[start : start + 64] for chunk in unwrap(chunks) for start in range(0, len(chunk), 64))
        with suppress(SnapshotCorruptError):
            for piece in pieces:
                self.feed(piece)
                if self._meta or self._size > _MAX_START_SIZE:
                    break
        return self._written_at, self._meta.get("Index", 0)

    def read_keys(self, chunks: Iterable[bytes], whole_up_to: int = 0) -> Passport:
        """Read only the start, and return a passport without leases, quotas and namespaces. Nothing is verified.

        Args:
            whole_up_to: read to the end, which shows ``newer_key_id``, if state.bin has at most this many bytes.

        Raises:
            SnapshotCorruptError: the bytes cannot be the start of a valid snapshot.
        """
        for chunk in unwrap(chunks):
            self.feed(chunk)
            if self._entries.passport.has_keys and self._meta["Size"] > whole_up_to:
                break
        return self._entries.passport.finish()

    @property
    def key_entries(self) -> dict[bytes, bytes]:
        """Those of `passport.KEY_ENTRIES` that were read so far, as `PassportCollector.add_entry` has got them."""
        return self._entries.passport.entries

    def _guard(self, step: Callable[..., None], *args: bytes) -> None:
        if self._error:
            raise self._error
        try:
            step(*args)
        except SnapshotCorruptError as exc:
            self._error = exc
            raise

    def _feed(self, data: bytes) -> None:
        self._archive_hash.update(data)
        self._size += len(data)
        if len(self._magic) < len(GZIP_MAGIC):
            self._magic += data[: len(GZIP_MAGIC) - len(self._magic)]
            if not GZIP_MAGIC.startswith(self._magic):
                raise SnapshotCorruptError(f"it is not a gzip file: it starts with {self._magic!r}, not {GZIP_MAGIC!r}")
        # zlib copies its unused input on every call, so large chunks would be slow.
        for start in range(0, len(data), READ_SIZE):
            self._inflate(data[start : start + READ_SIZE])

    def _inflate(self, data: bytes) -> None:
        while not self._gzip.eof:
            try:
                # The limit caps the memory usage, regardless of the compression ratio.
                out = self._gzip.decompress(data, INFLATE_SIZE)
            except zlib.error as exc:
                raise SnapshotCorruptError(
                    f"the gzip stream is damaged, in {self._describe_position()}: {exc}"
                ) from None
            data = self._gzip.unconsumed_tail
            self._unpack(out)
            if not data and len(out) < INFLATE_SIZE:
                break
        if self._gzip.unused_data or data:
            raise SnapshotCorruptError("there is data after the end of the gzip stream")

    def _check_complete(self) -> None:
        if not self._size:
            raise SnapshotCorruptError("it is empty: 0 bytes")
        if not self._gzip.eof:
            raise SnapshotCorruptError(
                f"it ends in the middle of {self._describe_position()}: it was truncated at {self._size} bytes"
            )
        if self._part != _END:
            raise SnapshotCorruptError(
                f"the tar archive ends in the middle of {self._describe_position()}: it was truncated"
            )

    def _describe_position(self) -> str:
        if self._part == _END:
            return "the checksum of the gzip stream"
        return f"{self._part} after {self._part_offset} of {self._part_size} bytes"

    def _unpack(self, out: bytes) -> None:
        """Read the next bytes of the tar."""
        pos = 0
        while pos < len(out):
            if self._part == _END:
                raise SnapshotCorruptError("there is data after the end of the tar")
            length = min(self._part_size - self._part_offset, len(out) - pos)
            piece = out if length == len(out) else out[pos : pos + length]
            pos += length
            self._part_offset += length
            if self._streamed:
                self._state_hash.update(piece)
                self._entries.feed(piece)
            else:
                self._block += piece
            if self._part_offset == self._part_size:
                self._finish_part()

    def _expect(self, part: str, size: int, on_complete: Callable[[bytes], None], streamed: bool = False) -> None:
        """Read `size` bytes, then call `on_complete` with them (empty if `streamed`). Messages call them `part`."""
        self._part, self._part_size, self._part_offset = part, size, 0
        self._on_complete, self._streamed = on_complete, streamed
        if not size:
            on_complete(b"")

    def _finish_part(self) -> None:
        block = bytes(self._block)
        self._block.clear()
        self._on_complete(block)

    def _expect_padding(self, name: str, size: int) -> None:
        self._expect(f"the padding of {name}", -size % _BLOCK, lambda _padding: self._expect_header())

    def _expect_header(self) -> None:
        name = f"the header of {ORDER[len(self._seen)]}" if len(self._seen) < len(ORDER) else "the first closing block"
        self._expect(name, _BLOCK, self._handle_header)

    def _handle_header(self, block: bytes) -> None:
        if block == _ZEROS:
            self._expect("the second closing block", _BLOCK, self._handle_end)
            return
        try:
            header = tarfile.TarInfo.frombuf(block, "utf-8", "surrogateescape")
        except tarfile.HeaderError as exc:
            raise SnapshotCorruptError(f"{self._part} is damaged: {exc}") from None
        expected_name = ORDER[len(self._seen)] if len(self._seen) < len(ORDER) else None
        if (
            header.type == tarfile.XHDTYPE
            and expected_name == STATE
            and self._pax_size is None
            and 0 < header.size < METADATA_SIZE_LIMIT
        ):
            self._expect("the extended header of state.bin", header.size, self._handle_pax_header)
            return
        self._check_member(header, expected_name)
        if header.name == META and 0 < header.mtime < MAX_TIME:
            self._written_at = int(header.mtime)
        if header.name == STATE:
            self._expect_state(header.size if self._pax_size is None else self._pax_size)
            return
        if not 0 <= header.size < METADATA_SIZE_LIMIT:
            raise SnapshotCorruptError(
                f"{header.name} has {header.size} bytes, but at most {METADATA_SIZE_LIMIT - 1} are allowed"
            )
        handler = {META: self._handle_meta, SUMS: self._handle_sums, SEALED: self._handle_sealed}[header.name]
        self._expect(header.name, header.size, handler)

    def _check_member(self, header: tarfile.TarInfo, expected_name: str | None) -> None:
        name = header.name
        if name not in ORDER:
            raise SnapshotCorruptError(f"it contains {name!r}, which is not part of a Vault snapshot")
        if name in self._seen:
            raise SnapshotCorruptError(f"it contains {name} twice")
        if name != expected_name:
            raise SnapshotCorruptError(
                f"{name} was found instead of {expected_name}: files are missing or out of order"
            )
        if header.type not in (tarfile.REGTYPE, tarfile.AREGTYPE):
            raise SnapshotCorruptError(f"{name} is not a regular file: its tar type is {header.type!r}")
        self._seen.append(name)

    def _handle_pax_header(self, data: bytes) -> None:
        """Read the header that Go's archive/tar writes for files of 8 GiB or more. It contains only a size."""
        record = _PAX_SIZE.fullmatch(data)
        if not record or int(record[1]) != len(data):
            raise SnapshotCorruptError("the extended header of state.bin is not a size record")
        self._pax_size = int(record[2])
        self._expect_padding("the extended header", len(data))

    def _expect_state(self, size: int) -> None:
        if size != self._meta["Size"]:
            raise SnapshotCorruptError(f"state.bin has {size} bytes, but meta.json says {self._meta['Size']}")
        self._pax_size = None
        self._entries = EntryCounter(size)
        self._entries.passport.add_nodes(self._meta["Configuration"])
        self._expect(STATE, size, self._handle_state, streamed=True)

    def _handle_state(self, _block: bytes) -> None:
        self._key_counts = self._entries.finish()
        self._hashes[STATE] = self._state_hash.hexdigest()
        self._expect_padding(STATE, self._part_size)

    def _handle_meta(self, data: bytes) -> None:
        self._meta = parse_meta(data)
        self._hashes[META] = hashlib.sha256(data).hexdigest()
        self._expect_padding(META, len(data))

    def _handle_sums(self, data: bytes) -> None:
        expected = parse_sums(data)
        for name, actual in self._hashes.items():
            if expected[name] != actual:
                raise SnapshotCorruptError(f"the checksum of {name} is {actual}, but SHA256SUMS has {expected[name]}")
        self._expect_padding(SUMS, len(data))

    def _handle_sealed(self, data: bytes) -> None:
        if not data:
            raise SnapshotCorruptError("SHA256SUMS.sealed is empty")
        self._entries.passport.add_sealed_sums(data)
        self._expect_padding(SEALED, len(data))

    def _handle_end(self, block: bytes) -> None:
        if block != _ZEROS:
            raise SnapshotCorruptError("there is data after a block of zeros: the tar is damaged")
        missing = [name for name in ORDER if name not in self._seen]
        if missing:
            raise SnapshotCorruptError(f"the tar ends before {', '.join(missing)}")
        self._expect(_END, _BLOCK, self._handle_end)


def parse_meta(data: bytes) -> dict[str, Any]:
    """Parse meta.json (Raft's SnapshotMeta) and return its Index, Term, Version, Size (bytes) and ID.

    The result also has Configuration, which is not checked.

    Raises:
        SnapshotCorruptError: the data is not a valid meta.json.
    """
    try:
        meta = load_json(data, surrogates=True, nan=True)
    except ValueError as exc:
        raise SnapshotCorruptError(f"meta.json is not valid JSON: {exc}") from None
    if not isinstance(meta, dict):
        raise SnapshotCorruptError("meta.json is not a JSON object")
    # Go's decoder uses zero for missing fields. Here, only Version and ID may be missing.
    meta = {"Version": 0, "ID": "", "Configuration": None, **meta}
    limits = {"Index": 2**64, "Term": 2**64, "Size": 2**63, "Version": 2**63}
    for name, limit in limits.items():
        value = meta.get(name)
        if not isinstance(value, int) or isinstance(value, bool) or not 0 <= value < limit:
            raise SnapshotCorruptError(f"{name} in meta.json is not an integer from 0 to {limit - 1}")
    if not isinstance(meta["ID"], str) or not meta["ID"].isprintable():
        raise SnapshotCorruptError("ID in meta.json is not printable text")
    return {name: meta[name] for name in (*limits, "ID", "Configuration")}


def parse_sums(data: bytes) -> dict[str, str]:
    """Return the SHA-256 checksums (hex) of meta.json and state.bin from a SHA256SUMS file.

    Raises:
        SnapshotCorruptError: a line is malformed, or a name is missing, duplicate or unknown.
    """
    sums: dict[str, str] = {}
    lines = data.decode("ascii", "replace").split("\n")
    if lines.pop():
        raise SnapshotCorruptError("SHA256SUMS is malformed: its last line is incomplete")
    for number, line in enumerate(lines, 1):
        match = _SUM_LINE.fullmatch(line)
        if not match:
            raise SnapshotCorruptError(f"SHA256SUMS is malformed: line {number} is not a checksum and a name")
        name = match[2]
        if name not in (META, STATE):
            raise SnapshotCorruptError(f"SHA256SUMS has a checksum for the unknown file {name!r}")
        if name in sums:
            raise SnapshotCorruptError(f"SHA256SUMS has two checksums for {name}")
        sums[name] = match[1]
    for name in (META, STATE):
        if name not in sums:
            raise SnapshotCorruptError(f"SHA256SUMS has no checksum for {name}")
    return sums


def verify_file(path: str | os.PathLike[str]) -> SnapshotInfo:
    """Verify a snapshot file and return its metadata. If it is compressed twice, describe the inner snapshot.

    Raises:
        SnapshotCorruptError: it is not a valid snapshot. The message includes the path.
        OSError: it cannot be read, or is not a regular file.
    """
    file_path = Path(path)
    if not stat.S_ISREG(file_path.stat().st_mode):
        raise OSError(errno.EINVAL, "Not a regular file", str(path))
    reader = SnapshotReader()
    try:
        # The file may have been replaced with a FIFO, which would block without O_NONBLOCK.
        with open(os.open(file_path, os.O_RDONLY | os.O_NONBLOCK), "rb", buffering=0) as file:
            if not stat.S_ISREG(os.fstat(file.fileno()).st_mode):
                raise OSError(errno.EINVAL, "Not a regular file", str(path))
            for data in unwrap(iter(lambda: file.read(READ_SIZE), b"")):
                reader.feed(data)
        return reader.finish()
    except SnapshotCorruptError as exc:
        raise SnapshotCorruptError(f"{file_path} is not a valid snapshot: {exc}") from None
