# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read single values from the database of a running server. Source of the format: bbolt, internal/common.

A search through the file would also find the outdated values in free pages, so this follows the tree from its root.
"""

from __future__ import annotations

import os
import struct
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import NamedTuple

from ..base.untrusted import DataError

_MAGIC, _VERSION = 0xED0CDAED, 2
_PAGE_SIZES = [1024 << shift for shift in range(15)]
_BRANCH, _LEAF = 1, 2
_MAX_DEPTH = 32
_MAX_BYTES = 1 << 20
_ATTEMPTS = 100
_PAGE = struct.Struct("=8xHH4x")
"""The type of a page, and the number of its elements."""
_META = struct.Struct("=III4xQ24xQQ")
_BRANCH_ELEMENT = struct.Struct("=IIQ")
"""The offset and the size of the first key of a child, and the child's page."""
_LEAF_ELEMENT = struct.Struct("=4xIII")
"""The offset and the size of a key, and the size of the value that follows it."""
_BUCKET = struct.Struct("=Q8x")
"""The root page of a bucket. It is 0 if the bucket's only page follows directly."""


class _Meta(NamedTuple):
    magic: int
    version: int
    page_size: int
    root: int
    transaction: int
    checksum: int


class _Span(NamedTuple):
    offset: int
    size: int


def read_values(descriptor: int, names: Sequence[tuple[bytes, bytes]]) -> list[bytes | None]:
    """Return the value of each bucket and key, all from one transaction. None means that the key does not exist.

    Raises:
        DataError: the file is not a bbolt database, is damaged, or changed during every attempt.
        OSError: the file cannot be read.
    """
    for _attempt in range(_ATTEMPTS):
        tree = _Tree(descriptor)
        try:
            values = [tree.get(bucket, key) for bucket, key in names]
        except DataError:
            if tree.is_current():
                raise
            continue
        if tree.is_current():
            return values
    raise DataError("it changed during every attempt to read it")


class _Tree:
    """The newest transaction. The server can reuse its pages as soon as there is a newer one."""

    def __init__(self, descriptor: int) -> None:
        self._descriptor = descriptor
        self._meta = self._read_meta()

    def is_current(self) -> bool:
        return self._read_meta() == self._meta

    def get(self, bucket: bytes, key: bytes) -> bytes | None:
        header = self._find(self._meta.root * self._meta.page_size, bucket)
        if header is None:
            return None
        (root,) = self._unpack(_BUCKET, header.offset)
        page = root * self._meta.page_size if root else header.offset + _BUCKET.size
        value = self._find(page, key)
        return None if value is None else self._read(*value)

    def _read_meta(self) -> _Meta:
        """Return the newer of the valid meta pages. A crash or a write in progress can leave one of them invalid."""
        first = self._read_valid_meta(0)
        offsets = [first.page_size] if first else _PAGE_SIZES
        second = next(filter(None, map(self._read_valid_meta, offsets)), None)
        valid = [meta for meta in (first, second) if meta]
        if not valid:
            raise DataError("it has no valid meta page of a bbolt database")
        return max(valid, key=lambda meta: meta.transaction)

    def _read_valid_meta(self, page: int) -> _Meta | None:
        data = os.pread(self._descriptor, _META.size, page + _PAGE.size)
        if len(data) < _META.size:
            return None
        meta = _Meta(*_META.unpack(data))
        is_known = (meta.magic, meta.version) == (_MAGIC, _VERSION)
        return meta if is_known and meta.checksum == _hash(data[:-8]) else None

    def _find(self, page: int, key: bytes) -> _Span | None:
        for _level in range(_MAX_DEPTH):
            kind, count = self._unpack(_PAGE, page)
            if kind == _LEAF:
                return self._search_leaf(page, count, key)
            if kind != _BRANCH:
                raise DataError("a page has an unknown type")
            child = self._search_branch(page, count, key)
            if child is None:
                return None
            page = child * self._meta.page_size
        raise DataError("its tree is too deep")

    def _search_branch(self, page: int, count: int, key: bytes) -> int | None:
        found = None
        for element in _locate_elements(page, count):
            distance, key_size, child = self._unpack(_BRANCH_ELEMENT, element)
            if self._read(element + distance, key_size) > key:
                break
            found = child
        return found

    def _search_leaf(self, page: int, count: int, key: bytes) -> _Span | None:
        for element in _locate_elements(page, count):
            distance, key_size, value_size = self._unpack(_LEAF_ELEMENT, element)
            if self._read(element + distance, key_size) == key:
                return _Span(element + distance + key_size, value_size)
        return None

    def _unpack(self, layout: struct.Struct, offset: int) -> tuple[int, ...]:
        return layout.unpack(self._read(offset, layout.size))

    def _read(self, offset: int, size: int) -> bytes:
        if size > _MAX_BYTES:
            raise DataError(f"an entry is larger than {_MAX_BYTES} bytes")
        with suppress(OverflowError):
            data = os.pread(self._descriptor, size, offset)
            if len(data) == size:
                return data
        raise DataError("it is cut off")


def _hash(data: bytes) -> int:
    """Return the 64-bit FNV-1a hash."""
    value = 0xCBF29CE484222325
    for byte in data:
        value = (value ^ byte) * 0x100000001B3 % 2**64
    return value


def _locate_elements(page: int, count: int) -> Iterator[int]:
    """Yield the offset of each element of a page. Both types of element have the same size."""
    for number in range(count):
        yield page + _PAGE.size + number * _LEAF_ELEMENT.size
