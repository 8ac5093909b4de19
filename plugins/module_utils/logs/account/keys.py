# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Identify a line in the same way in the local copy, in the queue and in a backend.

A line is its time and its whole record, which names its host. A restart repeats both. Backends merge equal lines too.
"""

from __future__ import annotations

import re
import struct
from collections.abc import Iterable, Iterator, Mapping
from functools import lru_cache
from hashlib import sha256
from typing import IO, Any

from ...base.times import parse_exact_time
from .period import MILLISECOND, SECOND

Key = tuple[int, int]
"""The time in nanoseconds since the epoch, and a digest of the record. It is odd if the record names its host."""

STAMP = "@timestamp"
HOST_FIELDS = ("hostname", "HOSTNAME")

_KEY = struct.Struct(">qq")
_KEYS_PER_READ = 4096
_NOT_EVERYWHERE = (STAMP, "loki_hour")
"""An output adds or removes these fields."""
_INVALID_BYTES = re.compile("[\ue080-\ue0ff\ufffd]")
"""The queue has invalid UTF-8 as it was written. Fluent Bit's JSON drops such a byte, or maps it to the private use
area (flb_utils_write_str in its source). Other readers replace it with U+FFFD."""
_EXACT_TIME = re.compile(r"(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)\.(\d{9})Z")


def make_key(time: int, record: Mapping[str, Any], known: frozenset[str] = frozenset()) -> Key:
    """Return the key of a record. If some fields are `known`, only those count. Raises RecursionError."""
    names, heading, is_named = _order(tuple(record), known)
    try:
        text = heading + "\0".join(map(record.__getitem__, names))
    except TypeError:
        text = heading + "\0".join([_format(record[name]) for name in names])
    if not text.isascii():
        text = _INVALID_BYTES.sub("", text)
    return time, int.from_bytes(sha256(text.encode(errors="ignore")).digest()[:7], "big") * 2 + is_named


@lru_cache(maxsize=1024)
def _order(names: tuple[str, ...], known: frozenset[str]) -> tuple[list[str], str, bool]:
    """Return the fields that count, their names as one text, and whether one names the host.

    OpenSearch gets names without dots.
    """
    stored = sorted((name.replace(".", "_"), name) for name in names if name not in _NOT_EVERYWHERE)
    kept = [pair for pair in stored if not known or pair[0] in known]
    counted = [name for _stored, name in kept]
    return counted, "".join(f"{name}\0" for name, _own in kept), any(name in counted for name in HOST_FIELDS)


def find_host(record: Mapping[str, Any]) -> object:
    """Return the name by which a backend knows the host of a record, or None."""
    return record.get(HOST_FIELDS[0]) or record.get(HOST_FIELDS[1])


def parse_stamp(value: object) -> int:
    """Return the nanoseconds of the field STAMP as an index reads it by default, or 0."""
    if match := _EXACT_TIME.fullmatch(str(value)):
        return _parse_second(match[1]) * SECOND + int(match[2])
    seconds = value / 1000 if isinstance(value, int) else parse_exact_time(value) or parse_exact_time(f"{value}Z")
    return round(seconds * 1000) * MILLISECOND if 0 < seconds < 2**33 else 0


@lru_cache(maxsize=1024)
def _parse_second(text: str) -> int:
    return min(int(parse_exact_time(f"{text}Z")), 2**33)


def _format(value: object) -> str:
    """OpenSearch gets keys without dots, and Fluent Bit's JSON rounds a float, or has it as an integer."""
    if isinstance(value, str):
        return value
    if isinstance(value, dict):
        fields = sorted(f"{name.replace('.', '_')}\0{_format(item)}" for name, item in value.items())
        return "\2" + "\0".join(fields) + "\4"
    if isinstance(value, list):
        return "\3" + "\0".join(map(_format, value)) + "\4"
    if isinstance(value, float) or (isinstance(value, int) and value.bit_length() > 64):
        value = int(value) if abs(value) < 1e15 and value == int(value) else float(f"{value:.14g}")
    return f"\1{value}"


def write_keys(file: IO[bytes], keys: Iterable[Key]) -> None:
    """Append keys to a file. Raises OSError."""
    file.writelines(_KEY.pack(*key) for key in keys)


def read_keys(file: IO[bytes]) -> Iterator[Key]:
    """Yield the keys of a file. Raises OSError."""
    while data := file.read(_KEY.size * _KEYS_PER_READ):
        yield from _KEY.iter_unpack(data)
