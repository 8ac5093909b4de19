# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The layout of a bbolt database. Source: bbolt, internal/common. All numbers have the byte order of the host."""

from __future__ import annotations

import struct
from functools import lru_cache
from typing import NamedTuple

MAGIC, REVISION = 0xED0CDAED, 2
BRANCH, LEAF, META_PAGE, FREELIST = 1, 2, 4, 16
"""The types of a page."""
IS_BUCKET = 1
"""The flag of a leaf element whose value is a BUCKET."""
MAX_KEY_BYTES = 32768

PAGE = struct.Struct("=QHHI")
"""The number and the type of a page, the count of its elements, and the count of further pages that it occupies."""
META = struct.Struct("=III4xQ8xQQQQ")
BRANCH_ELEMENT = struct.Struct("=IIQ")
"""The offset and the size of the first key of a child, and the child's page. The offset counts from the element."""
LEAF_ELEMENT = struct.Struct("=IIII")
"""The flags, the offset and the size of a key, and the size of the value that follows it."""
BUCKET = struct.Struct("=Q8x")
"""The root page of a bucket. It is 0 if the bucket's only page follows directly."""


class Meta(NamedTuple):
    """The fields of META. `root` and `freelist` are page numbers, and `pages` is the count of all pages."""

    magic: int
    version: int
    page_size: int
    root: int
    freelist: int
    pages: int
    transaction: int
    checksum: int


@lru_cache(maxsize=8)
def compute_checksum(meta: bytes) -> int:
    """Return the 64-bit FNV-1a hash of a packed META, without its last field."""
    value = 0xCBF29CE484222325
    for byte in meta[:-8]:
        value = (value ^ byte) * 0x100000001B3 % 2**64
    return value
