# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read, replace and restore service or system files, including their owner and mode."""

from __future__ import annotations

import os
import stat
from contextlib import suppress
from dataclasses import dataclass, field
from typing import NamedTuple, Optional

from ..errors import FileError
from ..host import receipts
from .acl import read_acl, write_acl
from .files import explain, new_file, read_at_most
from .paths import open_for_reading, remove_file


@dataclass(frozen=True)
class Content:
    """The data, permissions and owner of a file. A `uid` or `gid` of -1 leaves that ID to the system.

    A file that keeps its mode must also keep its ACL. Otherwise, its group would get the access of the ACL's users.
    Comparisons ignore the ACL, because a new file can inherit one from its directory.
    """

    data: bytes
    mode: int
    uid: int = -1
    gid: int = -1
    acl: bytes = field(default=b"", compare=False)


class Change(NamedTuple):
    """A change to one file. `before` is None for a new file, and `after` is None for a deleted file."""

    path: str
    before: Optional[Content]
    after: Optional[Content]


def read(path: str, max_bytes: Optional[int] = None) -> Optional[Content]:
    """Return the file's content, or None if it does not exist.

    Raises FileError if the file is unreadable, exceeds `max_bytes` bytes, or is reached through a symbolic or hard link
    that another user controls.
    """
    try:
        with open_for_reading(path) as file:
            status, acl = os.fstat(file.fileno()), read_acl(file.fileno())
            data = file.read() if max_bytes is None else read_at_most(file, max_bytes)
    except FileNotFoundError:
        return None
    except OSError as error:
        raise FileError(f"Cannot read {path}: {explain(error)}.") from error
    return Content(data, stat.S_IMODE(status.st_mode), status.st_uid, status.st_gid, acl)


def put(path: str, content: Optional[Content], *, require_owner: bool = True, is_rollback: bool = False) -> None:
    """Replace the file, or delete it if the content is None. Raises FileError.

    Only root can give a file to another user. Without `require_owner`, the file may belong to this user instead,
    and therefore gets no setuid or setgid bit. For `is_rollback`, see `receipts.record`.
    """
    try:
        if content is None:
            remove_file(path)
            receipts.record(path)
            return
        with new_file(path) as file:
            file.write(content.data)
            file.flush()
            with suppress(*(() if require_owner else (PermissionError,))):
                os.fchown(file.fileno(), content.uid, content.gid)
            write_acl(file.fileno(), content.acl)
            os.fchmod(file.fileno(), content.mode if require_owner else content.mode & 0o777)
    except OSError as error:
        raise FileError(f"Cannot write {path}: {explain(error)}.") from error
    receipts.record(path, is_rollback=is_rollback)
