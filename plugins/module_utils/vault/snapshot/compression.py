# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read a snapshot that a backup script has compressed with gzip a second time. The content decides, not the name."""

from __future__ import annotations

import gzip
import io
import os
import zlib
from collections.abc import Iterable, Iterator
from itertools import chain
from typing import IO

from ...base.errors import SnapshotCorruptError

GZIP_MAGIC = b"\x1f\x8b"
GZIP_ERRORS = (gzip.BadGzipFile, EOFError, zlib.error)

_START_SIZE = 4096
"""This many bytes contain a gzip header with a file name, and the start of the first block."""
_READ_SIZE = 256 * 1024


def _is_wrapped(start: bytes) -> bool:
    try:
        return zlib.decompressobj(16 + zlib.MAX_WBITS).decompress(start, len(GZIP_MAGIC)) == GZIP_MAGIC
    except zlib.error:
        return False


def is_wrapped(file: IO[bytes]) -> bool:
    """Return whether a file is compressed twice, without changing its position. Raises OSError."""
    return file.seekable() and _is_wrapped(os.pread(file.fileno(), _START_SIZE, 0))


class ChunkFile:
    """Chunks of bytes as a file that gzip can read."""

    def __init__(self, chunks: Iterable[bytes]) -> None:
        self._chunks, self._chunk = filter(None, chunks), io.BytesIO()

    def read(self, size: int = -1) -> bytes:
        data = self._chunk.read(size)
        while len(data) < size and (chunk := next(self._chunks, b"")):
            self._chunk = io.BytesIO(chunk)
            data += self._chunk.read(size - len(data))
        return data

    def seek(self, _offset: int) -> int:
        raise io.UnsupportedOperation


def unwrap(chunks: Iterable[bytes]) -> Iterator[bytes]:
    """Yield the snapshot as the server wrote it, in bounded memory. Raises SnapshotCorruptError."""
    rest, start = iter(chunks), b""
    for chunk in rest:
        start += chunk
        if len(start) >= _START_SIZE:
            break
    if not _is_wrapped(start[:_START_SIZE]):
        yield from chain([start], rest)
        return
    try:
        with gzip.GzipFile(fileobj=ChunkFile(chain([start], rest)), mode="rb") as file:
            while data := file.read1(_READ_SIZE):
                yield data
    except GZIP_ERRORS as error:
        raise SnapshotCorruptError(f"it is compressed twice, and the outer gzip stream is damaged: {error}") from None
