# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write a new bbolt database from sorted entries, in one pass. The format is in bolt_layout.py.

The tree grows from its leaves. The memory holds one unfinished page of each level, and so depends only on the largest
value. The meta pages are written last, so no program opens an unfinished file.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import IO

from ..base.untrusted import DataError
from .bolt_layout import (
    BRANCH,
    BRANCH_ELEMENT,
    BUCKET,
    FREELIST,
    IS_BUCKET,
    LEAF,
    LEAF_ELEMENT,
    MAGIC,
    MAX_KEY_BYTES,
    META,
    META_PAGE,
    PAGE,
    REVISION,
    Meta,
    compute_checksum,
)

PAGE_SIZE = 4096
"""bbolt takes the size from the file, also on a host whose memory has larger pages."""

_META_PAGES = 2
_LEAF_BYTES = 4 * PAGE_SIZE - PAGE.size
"""The room in a leaf, unless one entry needs more. It keeps the count of elements far below its limit of 65535."""
_BRANCH_BYTES = PAGE_SIZE - PAGE.size
_MIN_CHILDREN = 2
"""bbolt panics when it deletes from the only child of a branch."""

_Entry = tuple[bytes, bytes]
_Child = tuple[bytes, int]
"""The first key of a page, and its number."""


class BoltWriter:
    """Writes to an empty, seekable file. All methods raise OSError."""

    def __init__(self, output: IO[bytes]) -> None:
        self._pages = _Pages(output)
        self._roots: dict[bytes, int] = {}

    def add_bucket(self, name: bytes, entries: Iterable[_Entry]) -> None:
        """Write a bucket. Raises DataError if a key is empty, is too long, or is not above the previous key."""
        branches = _Branches(self._pages)
        leaf: list[_Entry] = []
        room, previous, element_size = _LEAF_BYTES, b"", LEAF_ELEMENT.size
        for entry in entries:
            key, value = entry
            if key <= previous or len(key) > MAX_KEY_BYTES:
                raise _make_key_error(key, previous)
            previous = key
            size = element_size + len(key) + len(value)
            if size > room and leaf:
                branches.add((leaf[0][0], self._pages.write_leaf(leaf)))
                leaf, room = [], _LEAF_BYTES
            leaf.append(entry)
            room -= size
        first_key = leaf[0][0] if leaf else b""
        branches.add((first_key, self._pages.write_leaf(leaf)))
        self._roots[name] = branches.finish()

    def finish(self) -> None:
        """Make the file a valid database, and flush it."""
        buckets = [(name, BUCKET.pack(root)) for name, root in sorted(self._roots.items())]
        self._pages.finish(self._pages.write_leaf(buckets, IS_BUCKET))


class _Pages:
    """The file. Each method that appends a page returns the page's number."""

    def __init__(self, output: IO[bytes]) -> None:
        self._output, self._count = output, _META_PAGES
        self._write(bytes(_META_PAGES * PAGE_SIZE))

    def write_leaf(self, entries: Sequence[_Entry], flags: int = 0) -> int:
        elements: list[bytes] = []
        content: list[bytes] = []
        pack, element_size = LEAF_ELEMENT.pack, LEAF_ELEMENT.size
        distance = len(entries) * element_size
        for key, value in entries:
            key_size, value_size = len(key), len(value)
            elements.append(pack(flags, distance, key_size, value_size))
            content += (key, value)
            distance += key_size + value_size - element_size
        return self._append(LEAF, elements, content)

    def write_branch(self, children: Sequence[_Child]) -> int:
        elements = []
        distance = len(children) * BRANCH_ELEMENT.size
        for key, page in children:
            elements.append(BRANCH_ELEMENT.pack(distance, len(key), page))
            distance += len(key) - BRANCH_ELEMENT.size
        return self._append(BRANCH, elements, [key for key, _page in children])

    def finish(self, root: int) -> None:
        freelist = self._append(FREELIST, [], [])
        self._output.seek(0)
        for number in range(_META_PAGES):
            meta = Meta(MAGIC, REVISION, PAGE_SIZE, root, freelist, self._count, transaction=number, checksum=0)
            meta = meta._replace(checksum=compute_checksum(META.pack(*meta)))
            page = PAGE.pack(number, META_PAGE, 0, 0) + META.pack(*meta)
            self._write(page.ljust(PAGE_SIZE, b"\0"))
        self._output.flush()

    def _append(self, kind: int, elements: list[bytes], content: list[bytes]) -> int:
        size = PAGE.size + len(elements) * LEAF_ELEMENT.size + sum(map(len, content))
        padding = -size % PAGE_SIZE
        number, pages = self._count, (size + padding) // PAGE_SIZE
        header = PAGE.pack(number, kind, len(elements), pages - 1)
        parts = [header, *elements, *content, bytes(padding)]
        # One call is faster for many small parts, but a large value is not worth a copy.
        for data in parts if size > PAGE.size + _LEAF_BYTES else [b"".join(parts)]:
            self._write(data)
        self._count += pages
        return number

    def _write(self, data: bytes) -> None:
        # On a nearly full disk, a file without a buffer takes only a part, and raises the error at the next call.
        rest = memoryview(data)
        while rest:
            rest = rest[self._output.write(rest) :]


class _Branches:
    """One level of branches, which creates the level above it when it needs a second page."""

    def __init__(self, pages: _Pages) -> None:
        self._pages = pages
        self._children: list[_Child] = []
        self._size = 0
        self._parent: _Branches | None = None

    def add(self, child: _Child) -> None:
        self._children.append(child)
        self._size += _measure(child)
        if self._size > _BRANCH_BYTES and len(self._children) >= 2 * _MIN_CHILDREN:
            # Some children stay, because the next branch may get no others.
            self._write(self._children[:-_MIN_CHILDREN])
            self._children = self._children[-_MIN_CHILDREN:]
            self._size = sum(map(_measure, self._children))

    def finish(self) -> int:
        """Write the rest of this level and of all above it, and return the root page."""
        if len(self._children) == 1:
            _key, root = self._children[0]
            return root
        return self._write(self._children).finish()

    def _write(self, children: Sequence[_Child]) -> _Branches:
        """Write a branch, and return the level above."""
        self._parent = self._parent or _Branches(self._pages)
        self._parent.add((children[0][0], self._pages.write_branch(children)))
        return self._parent


def _measure(child: _Child) -> int:
    return BRANCH_ELEMENT.size + len(child[0])


def _make_key_error(key: bytes, previous: bytes) -> DataError:
    if not 0 < len(key) <= MAX_KEY_BYTES:
        return DataError(f"a key has {len(key)} bytes, but needs 1 to {MAX_KEY_BYTES}")
    return DataError(f"the keys are not in ascending order: {key!r:.200} follows {previous!r:.200}")
