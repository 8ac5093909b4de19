# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read, split and write Fluent Bit's chunk files. A replay never decodes a record, and so cannot change one.

Sources: the file layout in Chunk I/O's cio_file_st.h, and Fluent Bit's CHUNKS.md.
"""

from __future__ import annotations

import struct
from collections.abc import Iterator
from typing import Any

from ...formats import messagepack

_HEADER = struct.Struct(">2s8xI8xH")
"""The magic number, the length of the records, and the length of the metadata that precedes them."""
_MAGIC = b"\xc1\x00"
_LOGS = b"\xf1\x77\x00\x00"
"""Start of the metadata in a chunk of log records. The tag follows."""
# Two reserved timestamps enclose the records of one OpenTelemetry resource.
_GROUP_START, _GROUP_END = b"\x92\x92\xd7\x00\xff\xff\xff\xff", b"\x92\x92\xd7\x00\xff\xff\xff\xfe"
_END_RECORD = _GROUP_END + b"\x00\x00\x00\x00\x80\x80"

_TIME = struct.Struct(">II")
"""The extension of type 0: seconds and nanoseconds."""
_SECOND = 10**9


def pack(tag: str, records: bytes) -> bytes:
    """Return the content of a chunk file."""
    metadata = _LOGS + tag.encode()
    return _HEADER.pack(_MAGIC, len(records), len(metadata)) + metadata + records


def has_logs(content: bytes) -> bool:
    """Return False for an intact chunk file that has no record yet, or that has metrics or traces."""
    if len(content) < _HEADER.size or not content.startswith(_MAGIC):
        return bool(content)
    return bool(_HEADER.unpack_from(content)[1]) and content.startswith(_LOGS[:3], _HEADER.size)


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
        start, position = position, messagepack.skip(records, position)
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


def decode(records: bytes) -> Iterator[tuple[int, dict[str, Any]]]:
    """Yield the time in nanoseconds and the fields of each line. Raises ValueError and RecursionError."""
    position = 0
    while position < len(records):
        is_line = not records.startswith((_GROUP_START, _GROUP_END), position)
        record, position = messagepack.decode(records, position)
        try:
            (stamp, _metadata), fields = record
            seconds, nanoseconds = _TIME.unpack(stamp.data)
        except (AttributeError, TypeError, struct.error):
            raise ValueError("a record has no time") from None
        if is_line and isinstance(fields, dict):
            yield seconds * _SECOND + nanoseconds, fields


def encode(time: int, fields: dict[str, Any]) -> bytes:
    """Return the record of a line. `time` is in nanoseconds. Raises RecursionError."""
    stamp = messagepack.Extension(0, _TIME.pack(*divmod(time, _SECOND)))
    return messagepack.encode([[stamp, {}], fields])
