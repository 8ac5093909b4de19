# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Send only the verified bytes of a snapshot, and mark the errors that leave the cluster unchanged."""

from __future__ import annotations

import gzip
import hashlib
import io
import os
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from ....base.disk.files import explain
from ....base.errors import CustodesError, FileError, SnapshotMismatchError
from ...snapshot.archive import SnapshotInfo
from ...snapshot.compression import GZIP_ERRORS, is_wrapped

_BLOCK_SIZE = 1024 * 1024


def _open(path: Path) -> io.FileIO:
    # Not through base/: this only reads. Without O_NONBLOCK, a FIFO in place of the file would block the restore.
    return io.FileIO(path, opener=lambda name, flags: os.open(name, flags | os.O_NONBLOCK))


class VerifiedUpload(io.BufferedReader):
    """A snapshot file that returns only verified bytes, even if the file changes during the upload.

    Each block is checked before it is sent. A check at the end would be too late: the server restores an archive as
    soon as the archive ends, even if the request is incomplete. Of a file that is compressed twice, this returns the
    inner snapshot. `report` gets the number of bytes that were read.
    """

    def __init__(self, path: Path, info: SnapshotInfo) -> None:
        self._wrapped: tuple[gzip.GzipFile, io.FileIO] | None = None
        super().__init__(_open(path))
        if is_wrapped(self):
            # The position of this file counts the inner bytes, so the decompression needs a file of its own.
            outer = _open(path)
            self._wrapped = gzip.GzipFile(fileobj=outer, mode="rb"), outer
        self._path, self._info = path, info
        self._digests: list[bytes] = []
        self._block_number, self._block = -1, b""
        self.report: Callable[[int], None] = lambda _position: None

    def __len__(self) -> int:
        """Return the Content-Length."""
        return self._info.size

    def hash_blocks(self) -> None:
        """Record the checksum of each block. Raises SnapshotMismatchError if this is not the verified file."""
        total = hashlib.sha256()
        for start in range(0, len(self) if self.seekable() else 0, _BLOCK_SIZE):
            block = self._read_block(start)
            total.update(block)
            self._digests.append(hashlib.sha256(block).digest())
        if total.hexdigest() != self._info.sha256:
            raise self._make_error("No snapshot was sent.")
        self.seek(0)

    def read(self, size: int | None = -1) -> bytes:
        """Return the next bytes. Raises SnapshotMismatchError."""
        position = self.tell()
        end = len(self) if size is None or size < 0 else min(position + size, len(self))
        parts = []
        while position < end:
            number, offset = divmod(position, _BLOCK_SIZE)
            if number != self._block_number:
                block = self._read_block(position - offset)
                if hashlib.sha256(block).digest() != self._digests[number]:
                    raise self._make_error(
                        "The upload was aborted, and contained only verified data. It is unknown whether the server "
                        "restored the chosen snapshot."
                    )
                self._block_number, self._block = number, block
            parts.append(self._block[offset : offset + end - position])
            position = min(position - offset + _BLOCK_SIZE, end)
        self.seek(position)
        self.report(position)
        return b"".join(parts)

    def close(self) -> None:
        """Close the file."""
        for file in self._wrapped or ():
            file.close()
        super().close()

    def _read_block(self, start: int) -> bytes:
        size = min(_BLOCK_SIZE, len(self) - start)
        if self._wrapped:
            try:
                self._wrapped[0].seek(start)
                return self._wrapped[0].read(size)
            except GZIP_ERRORS:
                return b""  # The caller reports that the file has changed.
        self.seek(start)
        return super().read(size)

    def _make_error(self, outcome: str) -> SnapshotMismatchError:
        return SnapshotMismatchError(
            f"Cannot restore: {self._path} changed after it was verified. {outcome} Find out who can write to the "
            "file before the next run."
        )


def mark_unchanged(error: CustodesError, is_unchanged: bool = True) -> CustodesError:
    """Return the error with the field that tells a recovery that the restore has not started."""
    error.fields = {**error.fields, "cluster_unchanged": is_unchanged}
    return error


@contextmanager
def before_upload() -> Iterator[None]:
    """Mark every error with `mark_unchanged`, and add "No snapshot was sent" to its message."""
    try:
        yield
    except CustodesError as error:
        if "No snapshot was sent" not in str(error):
            error.args = (f"{str(error).rstrip('.')}. No snapshot was sent.",)
        mark_unchanged(error)
        raise
    except OSError as error:
        message = f"Cannot read the snapshot: {explain(error)}. No snapshot was sent. Check the file and its owner."
        raise mark_unchanged(FileError(message)) from error
