# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Create valid and invalid snapshots in the format of hashicorp/raft-snapshot, without a Vault."""

from __future__ import annotations

import hashlib
import json
import random
import zlib
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, Callable

Entry = tuple[str, bytes]

GZIP = 16 + zlib.MAX_WBITS
WRITTEN_AT = 1764000000
END_OF_TAR = bytes(1024)
SEALED = b"\x0a\x9c\x01" + bytes(range(156)) + b"s"
# The pool is longer than deflate's 32 KiB window, so that random slices do not compress.
_POOL = random.Random(1).getrandbits(8 * 2**22).to_bytes(2**22, "little")  # noqa: S311


@dataclass(frozen=True)
class Member:
    """One file in the tar archive. `size` is the byte count in its header, and may differ from `len(data)`."""

    name: str
    data: Iterable[bytes]
    size: int
    type: bytes = b"0"
    mtime: int = WRITTEN_AT

    def blocks(self) -> Iterator[bytes]:
        """Yield header, data and padding in the order of the archive."""
        yield tar_header(self.name, self.size, self.type, self.mtime)
        written = 0
        for piece in self.data:
            written += len(piece)
            yield piece
        yield bytes(-written % 512)


def member(name: str, data: bytes, **header: Any) -> Member:
    """Return a member with this data. `header` overrides fields of its header."""
    return Member(name=name, data=[data], **{"size": len(data), **header})


def tar_header(name: str, size: int, kind: bytes = b"0", mtime: int = WRITTEN_AT) -> bytes:
    """Return a header block like Go's archive/tar, with a preceding extended header for 8 GiB and more."""
    if size >= 2**33:
        length = next(n for n in range(100) if n == len(f"{n} size={size}\n"))
        record = f"{length} size={size}\n".encode()
        extended = tar_header("PaxHeaders.0/" + name, len(record), b"x")
        return extended + record + bytes(-len(record) % 512) + tar_header(name, 0, kind)
    fields = [
        name.encode().ljust(100, b"\0"),
        b"0000600\0000000000\0000000000\0",
        b"%011o\0" % size,
        b"%011o\0" % mtime,
        b" " * 8,
        kind,
        bytes(100),
        b"ustar\x0000",
        bytes(64),
        b"0000000\0000000000\0",
    ]
    block = b"".join(fields).ljust(512, b"\0")
    return block[:148] + b"%06o\0 " % sum(block) + block[156:]


def base256_header(name: str, size: int, kind: bytes = b"0") -> bytes:
    """Return a header block with the size in the base-256 format of GNU tar, which can be negative."""
    block = bytearray(tar_header(name, 0, kind))
    block[124:136] = (b"\x80" if size >= 0 else b"\xff") + size.to_bytes(11, "big", signed=True)
    block[148:156] = b" " * 8
    block[148:156] = b"%06o\0 " % sum(block)
    return bytes(block)


def uvarint(value: int) -> bytes:
    """Encode a number as a varint of protobuf and Go's encoding/binary."""
    out = bytearray()
    while value > 127:
        out.append(value & 127 | 128)
        value >>= 7
    out.append(value)
    return bytes(out)


def encode_entry(key: str, value: bytes) -> bytes:
    """Encode one entry of state.bin."""
    name = key.encode()
    message = b"\x0a" + uvarint(len(name)) + name
    if value:
        message += b"\x12" + uvarint(len(value)) + value
    return uvarint(len(message)) + message


@dataclass(frozen=True)
class Entries:
    """Reusable iterable of entries that total about `size` bytes. Each value has `smallest` to `largest` bytes.

    `compressible` is the fraction of each value, 0 to 1, that deflate can compress almost completely.
    """

    size: int
    smallest: int = 100
    largest: int = 2000
    compressible: float = 0.0
    seed: int = 1

    def __iter__(self) -> Iterator[Entry]:
        rng = random.Random(self.seed)  # noqa: S311
        keyring = rng.getrandbits(8 * 300).to_bytes(300, "little")
        remaining, number, parts = self.size, 0, [("core/keyring", 0, 0, 0)]
        while remaining > 0:
            length = min(remaining, rng.randint(self.smallest, self.largest))
            plain = int(length * self.compressible)
            start = rng.randrange(len(_POOL) - length)
            mount = ("logical/3f0a8c1e-77c9", "sys/token/id", "sys/expire/id", "auth/9bd0c2aa-1e5f")[number % 4]
            parts.append((f"{mount}/{number:012d}", start, length, plain))
            remaining -= length
            number += 1
        for key, start, length, plain in sorted(parts):
            yield key, _POOL[start : start + length - plain] + b"=" * plain if length else keyring


SMALL = Entries(size=20_000)


def sums(**files: bytes) -> bytes:
    """Return a SHA256SUMS file. The keywords are the file names, with _ instead of the dot."""
    return b"".join(
        f"{hashlib.sha256(data).hexdigest()}  {name.replace('_', '.')}\n".encode() for name, data in files.items()
    )


def meta_json(size: int, **fields: Any) -> bytes:
    """Return a meta.json like Go writes it. `fields` overrides and adds fields; None removes one."""
    meta: dict[str, Any] = {
        "Version": 1,
        "ID": "bolt-snapshot",
        "Index": 4711,
        "Term": 3,
        "Peers": None,
        "Configuration": {"Servers": [{"Suffrage": 0, "ID": "node1", "Address": "127.0.0.1:8201"}]},
        "ConfigurationIndex": 1,
        "Size": size,
    }
    meta.update(fields)
    omitted = [name for name, value in fields.items() if value is None]
    return json.dumps({name: value for name, value in meta.items() if name not in omitted}).encode() + b"\n"


def members(state: bytes | None = None, meta: bytes | None = None) -> list[Member]:
    """Return the four members of a valid snapshot, which a test can change."""
    if state is None:
        state = b"".join(encode_entry(*entry) for entry in SMALL)
    if meta is None:
        meta = meta_json(len(state))
    return [
        member("meta.json", meta),
        member("state.bin", state),
        member("SHA256SUMS", sums(meta_json=meta, state_bin=state)),
        member("SHA256SUMS.sealed", SEALED),
    ]


def tar(parts: Iterable[Member], end: bytes = END_OF_TAR) -> bytes:
    """Return a tar archive of these members."""
    return b"".join(block for part in parts for block in part.blocks()) + end


def gzip(data: bytes, level: int = 6) -> bytes:
    """Compress data to one gzip member. The result is reproducible."""
    compressor = zlib.compressobj(level, zlib.DEFLATED, GZIP)
    return compressor.compress(data) + compressor.flush()


def archive(parts: Iterable[Member] | None = None, end: bytes = END_OF_TAR) -> bytes:
    """Return a snapshot in memory, by default a valid one."""
    return gzip(tar(members() if parts is None else parts, end))


def dated(written_at: float, index: int = 4711) -> bytes:
    """Return a valid snapshot with this Unix time in its tar headers."""
    state = b"".join(encode_entry(*entry) for entry in SMALL)
    return archive(replace(part, mtime=int(written_at)) for part in members(state, meta_json(len(state), Index=index)))


def write_archive(
    path: str | Path,
    entries: Iterable[Entry] = SMALL,
    *,
    meta: dict[str, Any] | None = None,
    edit: Callable[[list[Member]], list[Member]] = list,
    end: bytes = END_OF_TAR,
    level: int = 6,
) -> None:
    """Write a snapshot to a file with constant memory usage.

    :param entries: entries that can be iterated three times, as the size has to be known first.
    :param meta: fields of meta.json to override.
    :param edit: function that gets the four members and returns those to write.
    :param level: compression level of deflate; Vault uses 6.
    """
    state_hash, size = hashlib.sha256(), 0
    for entry in entries:
        data = encode_entry(*entry)
        state_hash.update(data)
        size += len(data)
    meta_data = meta_json(size, **(meta or {}))
    parts = [
        member("meta.json", meta_data),
        Member("state.bin", (encode_entry(*entry) for entry in entries), size),
        member("SHA256SUMS", sums(meta_json=meta_data) + f"{state_hash.hexdigest()}  state.bin\n".encode()),
        member("SHA256SUMS.sealed", SEALED),
    ]
    compressor = zlib.compressobj(level, zlib.DEFLATED, GZIP)
    with Path(path).open("wb") as file:
        for part in edit(parts):
            for block in part.blocks():
                file.write(compressor.compress(block))
        file.write(compressor.compress(end) + compressor.flush())
