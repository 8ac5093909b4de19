# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read and write protobuf without a schema. Source of the format: protobuf.dev, "Encoding"."""

from __future__ import annotations

from collections.abc import Iterator

from ..base.untrusted import DataError

_VARINT, _BYTES = 0, 2
_FIXED_SIZES = {1: 8, 5: 4}


class Message:
    """The fields of a message. A missing field has its default, and the last of several counts. Raises DataError."""

    def __init__(self, data: bytes) -> None:
        self._fields = list(iter_fields(data))

    def get_number(self, number: int) -> int:
        """Return an unsigned number."""
        values = [value for field, value in self._fields if field == number and isinstance(value, int)]
        return values[-1] if values else 0

    def get_text(self, number: int) -> str:
        """Return a string."""
        values = self.list_bytes(number)
        try:
            return values[-1].decode() if values else ""
        except UnicodeDecodeError:
            raise DataError("a string is not UTF-8") from None

    def list_bytes(self, number: int) -> list[bytes]:
        """Return the values of a repeated field."""
        return [value for field, value in self._fields if field == number and isinstance(value, bytes)]


def read_varint(data: bytes, position: int, limit: int = 2**64 - 1) -> tuple[int, int]:
    """Return a varint and the position after it. Raises IndexError (cut off) or DataError (too large)."""
    # Most numbers have one byte, and a replay reads eight of them for each entry.
    if (byte := data[position]) <= 127 <= limit:
        return byte, position + 1
    value = shift = 0
    last_shift = 28 if limit < 2**32 else 63  # A 32-bit number has up to 5 bytes, and a 64-bit number up to 10.
    while (byte := data[position]) > 127 and shift < last_shift:
        value, shift, position = value | (byte & 127) << shift, shift + 7, position + 1
    if byte > 127 or (value := value | byte << shift) > limit:
        raise DataError("a number is too large")
    return value, position + 1


def read_next(message: bytes, position: int = 0) -> tuple[int, int | bytes, int]:
    """Return the number, the value and the end of the field at a position. Raises DataError."""
    try:
        tag, start = read_varint(message, position)
        number, wire_type = divmod(tag, 8)
        if wire_type == _VARINT:
            return (number, *read_varint(message, start))
        size, start = read_varint(message, start) if wire_type == _BYTES else (_FIXED_SIZES[wire_type], start)
    except IndexError:
        raise DataError("a field is cut off") from None
    except KeyError:
        raise DataError("a field has an unknown type") from None
    end = start + size
    if end > len(message):
        raise DataError("a field is cut off")
    data = message[start:end]
    return number, data if wire_type == _BYTES else int.from_bytes(data, "little"), end


def iter_fields(message: bytes) -> Iterator[tuple[int, int | bytes]]:
    """Yield the number and the value of each field. Raises DataError."""
    position = 0
    while position < len(message):
        number, value, position = read_next(message, position)
        yield number, value


def read_field(message: bytes, number: int, *nested: int) -> bytes:
    """Return the first length-delimited field with a number, or a field in it. Raises IndexError (none), DataError."""
    for field, value in iter_fields(message):
        if field == number and isinstance(value, bytes):
            return read_field(value, *nested) if nested else value
    raise IndexError(number)


def encode_field(number: int, value: bytes) -> bytes:
    """Return a length-delimited field."""
    return encode_varint(number << 3 | _BYTES) + encode_varint(len(value)) + value


def encode_number(number: int, value: int) -> bytes:
    """Return a field with an unsigned number."""
    return encode_varint(number << 3 | _VARINT) + encode_varint(value)


def encode_varint(number: int) -> bytes:
    """Return an unsigned number as a varint."""
    if number < 128:
        return bytes([number])
    return bytes([number & 127 | 128]) + encode_varint(number >> 7)
