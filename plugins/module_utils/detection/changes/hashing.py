# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the hash and the capabilities of a file that may change while it is read."""

from __future__ import annotations

import hashlib
import os
import time
from typing import Union

CHUNK_BYTES = 128 * 2**10


def hash_file(handle: int, size: int, limit: int) -> tuple[str, int]:
    """Return the SHA-256 of at most `limit` bytes, and the number of hashed bytes."""
    data = os.read(handle, min(size + 1, CHUNK_BYTES, limit))
    digest, length = hashlib.sha256(data), len(data)
    # The first read asks for one byte more than the size. If it returns exactly the size, it has reached the end.
    if length != size:
        while data and (data := os.read(handle, min(CHUNK_BYTES, limit - length))):
            digest.update(data)
            length += len(data)
    return digest.hexdigest(), length


def read_capabilities(file: Union[str, int]) -> str:
    """Return a text with the capabilities of a path or a descriptor, or "". Format reference: capabilities(7)."""
    try:
        return f"capabilities {os.getxattr(file, 'security.capability', follow_symlinks=isinstance(file, int)).hex()}"
    except OSError:
        return ""


def sign_status(status: os.stat_result) -> tuple[int, ...]:
    """Return numbers that change with every change of a file. Unlike the modification time, touch cannot set them."""
    return status.st_dev, status.st_ino, status.st_size, status.st_ctime_ns


def is_settled(status: os.stat_result) -> bool:
    """Return whether only root can write to a file, and a further change would get a later timestamp."""
    return not status.st_uid and not status.st_mode & 0o022 and status.st_ctime < time.time() - 2
