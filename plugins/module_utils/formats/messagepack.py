# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read and write MessagePack, in which Fluent Bit stores its records. Hosts have no library for it.

Source: the MessagePack specification.
"""

from __future__ import annotations

import struct
from typing import Any, NamedTuple

_CONSTANTS = {0xC0: None, 0xC2: False, 0xC3: True}
_NUMBERS = {kind: struct.Struct(f">{code}") for kind, code in zip(range(0xCA, 0xD4), "fdBHIQbhiq")}
_FIXED_EXTENSIONS = dict(zip(range(0xD4, 0xD9), (1, 2, 4, 8, 16)))
_TEXT, _EXTENSION, _ARRAY, _MAP = "text", "extension", "array", "map"
_COUNTED = {
    0xC4: (_TEXT, 1),
    0xC5: (_TEXT, 2),
    0xC6: (_TEXT, 4),
    0xC7: (_EXTENSION, 1),
    0xC8: (_EXTENSION, 2),
    0xC9: (_EXTENSION, 4),
    0xD9: (_TEXT, 1),
    0xDA: (_TEXT, 2),
    0xDB: (_TEXT, 4),
    0xDC: (_ARRAY, 2),
    0xDD: (_ARRAY, 4),
    0xDE: (_MAP, 2),
    0xDF: (_MAP, 4),
}
"""The type, and the width of its count. Binary data counts as text, as in Fluent Bit's JSON."""
_SCALAR = "scalar"


class Extension(NamedTuple):
    """A value of an application's own type."""

    type: int
    data: bytes


def _read_head(data: bytes, position: int) -> tuple[str, int, int]:
    """Return the type of an object, its number of items or bytes, and the position of its content."""
    kind, position = data[position], position + 1
    if 0xA0 <= kind <= 0xBF:
        return _TEXT, kind & 0x1F, position
    if 0x80 <= kind <= 0x9F:
        return _MAP if kind < 0x90 else _ARRAY, kind & 0x0F, position
    if kind in _FIXED_EXTENSIONS:
        return _EXTENSION, _FIXED_EXTENSIONS[kind] + 1, position
    if kind not in _COUNTED:
        return _SCALAR, _NUMBERS[kind].size if kind in _NUMBERS else 0, position
    name, width = _COUNTED[kind]
    count = int.from_bytes(data[position : position + width], "big")
    return name, count + (name == _EXTENSION), position + width


def skip(data: bytes, position: int) -> int:
    """Return the end of the object that starts at `position`. Raises ValueError if it is incomplete."""
    pending = 1
    while pending and position < len(data):
        name, count, position = _read_head(data, position)
        pending -= 1
        if name in (_ARRAY, _MAP):
            pending += count * (2 if name == _MAP else 1)
        else:
            position += count
    if pending or position > len(data):
        raise ValueError("its last record is incomplete")
    return position


def decode(data: bytes, start: int = 0) -> tuple[Any, int]:
    """Return the object at `start`, and its end. Raises ValueError and RecursionError."""
    if start >= len(data):
        raise ValueError("its last record is incomplete")
    name, count, position = _read_head(data, start)
    if name in (_ARRAY, _MAP):
        items = []
        for _number in range(count * (2 if name == _MAP else 1)):
            item, position = decode(data, position)
            items.append(item)
        return (dict(zip(map(str, items[::2]), items[1::2])) if name == _MAP else items), position
    end = position + count
    if end > len(data):
        raise ValueError("its last record is incomplete")
    content = data[position:end]
    if name == _TEXT:
        return content.decode(errors="replace"), end
    if name == _EXTENSION:
        return Extension(content[0], content[1:]), end
    return _decode_scalar(data[start], content), end


def _decode_scalar(kind: int, content: bytes) -> Any:
    if kind in _NUMBERS:
        return _NUMBERS[kind].unpack(content)[0]
    if kind in _CONSTANTS:
        return _CONSTANTS[kind]
    return kind if kind < 0x80 else kind - 0x100


def encode(value: Any) -> bytes:
    """Return a JSON value, or an extension of eight bytes. Raises RecursionError."""
    if isinstance(value, str):
        text = _encode_text(value)
        return _format_head(len(text), 0xA0, 32, 0xDB) + text
    if isinstance(value, dict):
        pairs = (encode(key) + encode(item) for key, item in value.items())
        return _format_head(len(value), 0x80, 16, 0xDF) + b"".join(pairs)
    if isinstance(value, Extension):
        return bytes([0xD7, value.type]) + value.data
    if isinstance(value, list):
        return _format_head(len(value), 0x90, 16, 0xDD) + b"".join(map(encode, value))
    if value is None or isinstance(value, bool):
        return next(bytes([kind]) for kind, constant in _CONSTANTS.items() if constant is value)
    if isinstance(value, int) and -(2**63) <= value < 2**64:
        return struct.pack(">BQ", 0xCF, value) if value >= 0 else struct.pack(">Bq", 0xD3, value)
    return struct.pack(">Bd", 0xCB, value)


def _encode_text(text: str) -> bytes:
    """A lone surrogate stands for an invalid byte, if it is in the range for those."""
    try:
        return text.encode(errors="surrogateescape")
    except UnicodeEncodeError:
        return text.encode(errors="surrogatepass")


def _format_head(count: int, short_kind: int, short_limit: int, long_kind: int) -> bytes:
    return bytes([short_kind | count]) if count < short_limit else struct.pack(">BI", long_kind, count)
