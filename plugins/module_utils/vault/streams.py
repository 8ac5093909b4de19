# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read, copy and hash a large file with bounded memory."""

from __future__ import annotations

import hashlib
import os
from collections.abc import Callable, Iterable, Iterator
from typing import IO

from ..base.disk.input_files import open_input


def open_large(path: str) -> IO[bytes]:
    """Open a regular file. Raises OSError."""
    return os.fdopen(open_input(path), "rb")


def iter_chunks(file: IO[bytes]) -> Iterator[bytes]:
    """Yield a file from its beginning."""
    file.seek(0)
    yield from iter(lambda: file.read(2**20), b"")


def hash_chunks(chunks: Iterable[bytes], write: Callable[[bytes], object] | None = None) -> str:
    """Return the SHA-256 of a stream, and pass the stream on to `write`."""
    digest = hashlib.sha256()
    for chunk in chunks:
        digest.update(chunk)
        if write:
            write(chunk)
    return digest.hexdigest()
