# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read, replace and restore service or system files, including their owner and mode."""

from __future__ import annotations

import os
import stat
from contextlib import suppress
from typing import NamedTuple, Optional

from .files import FileError, explain, new_file, read_regular


class Content(NamedTuple):
    """The data, permissions and owner of a file."""

    data: bytes
    mode: int
    uid: int
    gid: int


class Change(NamedTuple):
    """A change to one file. `before` is None for a new file, and `after` is None for a deleted file."""

    path: str
    before: Optional[Content]
    after: Optional[Content]


def read(path: str, max_bytes: int) -> Optional[Content]:
    """Return the file's content, or None if it does not exist.

    Raises FileError if the file is unreadable or exceeds `max_bytes` bytes.
    """
    try:
        status = os.stat(path)
        data = read_regular(path, max_bytes)
    except FileNotFoundError:
        return None
    except OSError as error:
        raise FileError(f"Cannot read {path}: {explain(error)}.") from error
    return Content(data, stat.S_IMODE(status.st_mode), status.st_uid, status.st_gid)


def put(path: str, content: Optional[Content]) -> None:
    """Replace the file, or delete it if the content is None. Raises FileError."""
    try:
        if content is None:
            with suppress(FileNotFoundError):
                os.unlink(path)
            return
        with new_file(path) as file:
            file.write(content.data)
            os.fchown(file.fileno(), content.uid, content.gid)
            os.fchmod(file.fileno(), content.mode)
    except OSError as error:
        raise FileError(f"Cannot write {path}: {explain(error)}.") from error
