# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read, split and write Fluent Bit's chunk files. Records are never decoded, so a replay cannot change them.

Sources: the file layout in Chunk I/O's cio_file_st.h, Fluent Bit's CHUNKS.md, and the MessagePack specification. Hosts
have no MessagePack library.
"""

from __future__ import annotations

import struct
from collections.abc import Iterator

_HEADER = struct.Struct(">2s8xI8xH")
"""The magic number, the length of the records, and the length of the metadata that precedes them."""
_MAGIC = b"\xc1\x00"
_LOGS = b"\xf1\x77\x00\x00"
"""Start of the metadata in a chunk of log records. The tag follows."""
# Two reserved timestamps enclose the records of one OpenTelemetry resource.
_GROUP_START, _GROUP_END = b"\x92\x92\xd7\x00\xff\xff\xff\xff", b"\x92\x92\xd7\x00\xff\xff\xff\xfe"
_END_RECORD = _GROUP_END + b"\x00\x00\x00\x00\x80\x80"

_FIXED = dict(zip(range(0xCA, 0xD9), (4, 8, 1, 2, 4, 8, 1, 2, 4, 8, 2, 3, 5, 9, 17)))
"""Bytes after the type byte: floats, integers and extensions of a fixed size."""
_COUNTED = {
    0xC4: (1, 0), 0xC5: (2, 0), 0xC6: (4, 0), 0xC7: (1, 0), 0xC8: (2, 0), 0xC9: (4, 0),
    0xD9: (1, 0), 0xDA: (2, 0), 0xDB: (4, 0), 0xDC: (2, 1), 0xDD: (4, 1), 0xDE: (2, 2), 0xDF: (4, 2),
}  # fmt: skip
"""Width of the count, and the number of objects per count. With 0 objects, the count is a number of bytes."""


def pack(tag: str, records: bytes) -> bytes:
    """Return the content of a chunk file."""
    metadata = _LOGS + tag.encode()
    return _HEADER.pack(_MAGIC, len(records), len(metadata)) + metadata + records


def unpack(content: bytes) -> bytes:
    """Return the records of a chunk file. Raises ValueError if the file is damaged."""
    magic, length, metadata = _HEADER.unpack_from(content.ljust(_HEADER.size, b"\xff"))
    records = content[_HEADER.size + metadata :][:length]
    if magic != _MAGIC or len(records) != length or not length:
        raise ValueError("it is not a complete chunk file")
    return records


def split(records: bytes, max_bytes: int) -> Iterator[tuple[bytes, int]]:
    """Yield batches of about `max_bytes` with their number of lines. Raises ValueError if a record is damaged."""
    batch, group, count, position = bytearray(), b"", 0, 0
    while position < len(records):
        start, position = position, _skip(records, position)
        record = records[start:position]
        is_line = not record.startswith((_GROUP_START, _GROUP_END))
        if count and len(batch) + len(record) > max_bytes and not record.startswith(_GROUP_END):
            yield bytes(batch) + (_END_RECORD if group else b""), count
            batch, count = bytearray(group), 0
        if not is_line:
            group = record if record.startswith(_GROUP_START) else b""
        batch += record
        count += is_line
    if count:
        yield bytes(batch), count


def _skip(data: bytes, position: int) -> int:
    """Return the end of the MessagePack object that starts at `position`."""
    pending = 1
    while pending and position < len(data):
        kind, position, pending = data[position], position + 1, pending - 1
        if 0xA0 <= kind <= 0xBF:
            position += kind & 0x1F
        elif 0x80 <= kind <= 0x9F:
            pending += (kind & 0x0F) * (2 if kind < 0x90 else 1)
        elif kind in _COUNTED:
            width, objects = _COUNTED[kind]
            count = int.from_bytes(data[position : position + width], "big")
            is_extension = 0xC7 <= kind <= 0xC9
            position += width + (0 if objects else count + is_extension)
            pending += count * objects
        else:
            position += _FIXED.get(kind, 0)
    if pending or position > len(data):
        raise ValueError("its last record is incomplete")
    return position
