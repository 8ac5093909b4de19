# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Identify a line in the same way in the local copy, in the queue and in a backend.

A line is its time and its text. A restart repeats both. Two real lines with equal text differ in their nanoseconds.
"""

from __future__ import annotations

import json
import re
import struct
from collections.abc import Iterable, Iterator, Mapping
from hashlib import blake2b
from typing import IO, Any

Key = tuple[int, int]
"""The time in nanoseconds since the epoch, and a digest of the text."""

TEXT_FIELDS = ("log", "MESSAGE")

_KEY = struct.Struct(">qq")
_KEYS_PER_READ = 4096
_NOT_EVERYWHERE = ("@timestamp", "loki_hour")
"""An output adds or removes these fields."""
_INVALID_BYTES = re.compile("[\ue080-\ue0ff\ufffd]")
"""The queue has invalid UTF-8 as it was written. Fluent Bit's JSON drops such a byte, or maps it to the private use
area (flb_utils_write_str in its source). Other readers replace it with U+FFFD."""


def find_text(record: Mapping[str, Any]) -> str | None:
    """Return the line of a record, or None if a filter has turned it into fields."""
    for name in TEXT_FIELDS:
        text = record.get(name)
        if isinstance(text, str):
            return text
    return None


def make_key(time: int, record: Mapping[str, Any]) -> Key:
    """Return the key of a record. Raises RecursionError."""
    text = find_text(record)
    if text is None:
        fields = {name: value for name, value in record.items() if name not in _NOT_EVERYWHERE}
        text = json.dumps(_normalize(fields), sort_keys=True, ensure_ascii=False, default=str)
    if not text.isascii():
        text = _INVALID_BYTES.sub("", text)
    return time, int.from_bytes(blake2b(text.encode(errors="ignore"), digest_size=7).digest(), "big")


def _normalize(value: Any) -> Any:
    """OpenSearch gets keys without dots, and Fluent Bit's JSON can have a float as an integer."""
    if isinstance(value, dict):
        return {name.replace(".", "_"): _normalize(item) for name, item in value.items()}
    if isinstance(value, list):
        return list(map(_normalize, value))
    return f"{value:.12g}" if isinstance(value, (int, float)) and not isinstance(value, bool) else value


def write_keys(file: IO[bytes], keys: Iterable[Key]) -> None:
    """Append keys to a file. Raises OSError."""
    file.writelines(_KEY.pack(*key) for key in keys)


def read_keys(file: IO[bytes]) -> Iterator[Key]:
    """Yield the keys of a file. Raises OSError."""
    while data := file.read(_KEY.size * _KEYS_PER_READ):
        yield from _KEY.iter_unpack(data)
