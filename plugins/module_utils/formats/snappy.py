# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decompress Snappy. Sources: framing_format.txt and format_description.txt of google/snappy."""

from __future__ import annotations

from ..base.untrusted import MAX_BYTES, DataError, TooLargeError
from .protobuf import read_varint

_COMPRESSED, _UNCOMPRESSED = 0, 1
_HEADER, _CHECKSUM = 4, 4
_MAX_BLOCK = 2**16
_LONG_LITERAL = 60


def decompress(stream: bytes) -> bytes:
    """Return the content of a framed stream. This skips the checksums, so authenticate it first. Raises DataError."""
    content, position = bytearray(), 0
    while position < len(stream):
        kind, start = stream[position], position + _HEADER
        position = start + int.from_bytes(stream[position + 1 : start], "little")
        if position > len(stream):
            raise DataError("a chunk is cut off")
        data = stream[start + _CHECKSUM : position]
        if kind in (_COMPRESSED, _UNCOMPRESSED):
            content += _decompress_block(data) if kind == _COMPRESSED else data
        if len(content) > MAX_BYTES:
            raise TooLargeError
    return bytes(content)


def _decompress_block(block: bytes) -> bytes:
    output = bytearray()
    try:
        size, position = read_varint(block, 0, _MAX_BLOCK)
        while len(output) < size:
            position = _apply_element(block, position, output)
    except IndexError:
        raise DataError("a block is cut off") from None
    return bytes(output)


def _apply_element(block: bytes, position: int, output: bytearray) -> int:
    """Append a literal, or a copy of earlier output. Return the position of the next element."""
    length, kind = divmod(block[position], 4)
    # The kind, or the length of a literal, says how many bytes of a number follow the tag.
    extra = (max(length - _LONG_LITERAL + 1, 0), 1, 2, 4)[kind]
    end = position + 1 + extra
    number = int.from_bytes(block[position + 1 : end], "little")
    if kind == 0:
        length = (number if extra else length) + 1
        output += block[end : end + length]
        return end + length
    length, offset = (length % 8 + 4, length // 8 * 256 + number) if kind == 1 else (length + 1, number)
    if not 0 < offset <= len(output):
        raise DataError("a copy begins outside of the output")
    # A copy can overlap its own result.
    start = len(output) - offset
    output += (output[start : start + length] * (length // offset + 1))[:length]
    return end
