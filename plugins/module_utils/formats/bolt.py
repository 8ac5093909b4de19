# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read values from the database of a running server. The format is in bolt_layout.py.

A search through the file would also find the outdated values in free pages, so this follows the tree from its root.
"""

from __future__ import annotations

import os
import struct
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from typing import NamedTuple, TypeVar

from ..base.untrusted import DataError
from .bolt_layout import (
    BRANCH,
    BRANCH_ELEMENT,
    BUCKET,
    LEAF,
    LEAF_ELEMENT,
    MAGIC,
    META,
    PAGE,
    REVISION,
    Meta,
    compute_checksum,
)

_Result = TypeVar("_Result")

_PAGE_SIZES = [1024 << shift for shift in range(15)]
_MAX_DEPTH = 32
_MAX_BYTES = 1 << 20
_ATTEMPTS = 100
_HIGHEST_KEY = b"\xff" * 32768
"""bbolt allows no longer key."""


class _Span(NamedTuple):
    offset: int
    size: int


def read_values(descriptor: int, names: Sequence[tuple[bytes, bytes]]) -> list[bytes | None]:
    """Return the value of each bucket and key, all from one transaction. None means that the key does not exist.

    Raises:
        DataError: the file is not a bbolt database, is damaged, or changed during every attempt.
        OSError: the file cannot be read.
    """
    return _read_consistently(descriptor, lambda tree: [tree.get(bucket, key) for bucket, key in names])


def read_leaf(descriptor: int, bucket: bytes, key: bytes) -> dict[bytes, bytes]:
    """Return a key with its value, and some of the keys that follow it. Raises the errors of `read_values`.

    One page is little enough to be read between two transactions of a busy server.
    """
    return _read_consistently(descriptor, lambda tree: tree.read_leaf(bucket, key))


def read_last(descriptor: int, bucket: bytes) -> tuple[bytes, bytes] | None:
    """Return the highest key of a bucket with its value, or None if it has none. Raises the errors of `read_values`."""
    return _read_consistently(descriptor, lambda tree: tree.read_last(bucket))


def has_keys(descriptor: int, bucket: bytes) -> bool:
    """Return whether a bucket exists and is not empty. Raises the errors of `read_values`."""
    return _read_consistently(descriptor, lambda tree: tree.has_keys(bucket))


def _read_consistently(descriptor: int, read: Callable[[_Tree], _Result]) -> _Result:
    for _attempt in range(_ATTEMPTS):
        tree = _Tree(descriptor)
        try:
            values = read(tree)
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
        value = self._find(self._find_bucket(bucket), key)
        return None if value is None else self._read(*value)

    def read_leaf(self, bucket: bytes, first: bytes) -> dict[bytes, bytes]:
        values, size = {}, 0
        for key, value in self._iter_leaf(self._find_bucket(bucket), first):
            if key >= first:
                values[key] = self._read(*value)
                size += len(key) + value.size
            if size >= _MAX_BYTES // 4:
                break
        return values

    def read_last(self, bucket: bytes) -> tuple[bytes, bytes] | None:
        elements = list(self._iter_leaf(self._find_bucket(bucket), _HIGHEST_KEY))
        if not elements:
            return None
        key, value = elements[-1]
        return key, self._read(*value)

    def has_keys(self, bucket: bytes) -> bool:
        page = self._find_bucket(bucket)
        if page is None:
            return False
        _number, _kind, count, _overflow = self._unpack(PAGE, page)
        return count > 0

    def _find_bucket(self, bucket: bytes) -> int | None:
        header = self._find(self._meta.root * self._meta.page_size, bucket)
        if header is None:
            return None
        (root,) = self._unpack(BUCKET, header.offset)
        return root * self._meta.page_size if root else header.offset + BUCKET.size

    def _read_meta(self) -> Meta:
        """Return the newer of the valid meta pages. A crash or a write in progress can leave one of them invalid."""
        first = self._read_valid_meta(0)
        offsets = [first.page_size] if first else _PAGE_SIZES
        second = next(filter(None, map(self._read_valid_meta, offsets)), None)
        valid = [meta for meta in (first, second) if meta]
        if not valid:
            raise DataError("it has no valid meta page of a bbolt database")
        return max(valid, key=lambda meta: meta.transaction)

    def _read_valid_meta(self, page: int) -> Meta | None:
        data = os.pread(self._descriptor, META.size, page + PAGE.size)
        if len(data) < META.size:
            return None
        meta = Meta(*META.unpack(data))
        is_known = (meta.magic, meta.version) == (MAGIC, REVISION)
        return meta if is_known and meta.checksum == compute_checksum(data) else None

    def _find(self, page: int | None, key: bytes) -> _Span | None:
        return next((value for name, value in self._iter_leaf(page, key) if name == key), None)

    def _iter_leaf(self, page: int | None, key: bytes) -> Iterator[tuple[bytes, _Span]]:
        """Return the elements of the only leaf below a page that can have the key."""
        for _level in range(_MAX_DEPTH):
            if page is None:
                return iter(())
            _number, kind, count, _overflow = self._unpack(PAGE, page)
            elements = _locate_elements(page, count)
            if kind == LEAF:
                return map(self._read_leaf_element, elements)
            if kind != BRANCH:
                raise DataError("a page has an unknown type")
            page = self._search_branch(elements, key)
        raise DataError("its tree is too deep")

    def _search_branch(self, elements: range, key: bytes) -> int | None:
        found = None
        while elements:
            middle = len(elements) // 2
            distance, key_size, child = self._unpack(BRANCH_ELEMENT, elements[middle])
            if self._read(elements[middle] + distance, key_size) > key:
                elements = elements[:middle]
            else:
                found = child * self._meta.page_size
                elements = elements[middle + 1 :]
        return found

    def _read_leaf_element(self, element: int) -> tuple[bytes, _Span]:
        _flags, distance, key_size, value_size = self._unpack(LEAF_ELEMENT, element)
        return self._read(element + distance, key_size), _Span(element + distance + key_size, value_size)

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


def _locate_elements(page: int, count: int) -> range:
    """Return the offset of each element of a page. Both types of element have the same size."""
    first = page + PAGE.size
    return range(first, first + count * LEAF_ELEMENT.size, LEAF_ELEMENT.size)
