# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep a receipt for each unit, program and logrotate file that the collection writes on a host with host detection.

The scanner reports no file that matches its receipt, and a scanner that differs from its receipts counts as changed.
Unlike the declaration of a play, a receipt needs no end and has no time limit, so it also serves drills and failovers.
A missing receipt only causes a finding, so no error here may stop a deployment or a recovery.
"""

from __future__ import annotations

import fcntl
import hashlib
import os
import stat
from contextlib import suppress

from ..disk.files import read_own_json, write_json
from ..disk.paths import open_file, open_for_reading, set_up_directory
from ..errors import FileError, NewerFormatError
from ..formats import check_format
from ..untrusted import DataError, check_types

FORMAT = 1
FILE = "/var/lib/custodes/receipts.json"
LOCK = "/var/lib/custodes/receipts.lock"
DETECTION_CONFIG = "/etc/custodes/detect.json"
REMOVED = "removed"
ROOT = ""
"""Tests replace the root directory of the writers."""

_WATCHED = ("/etc/systemd/", "/run/systemd/", "/etc/logrotate.d/", "/usr/", "/lib/", "/bin/", DETECTION_CONFIG)
_UNKNOWN = "unknown"


def describe(sha256: str, uid: int, mode: int) -> str:
    """Return the receipt for a file with this content, owner and mode."""
    return f"{sha256} {uid} {stat.S_IMODE(mode):04o}"


def describe_file(path: str) -> str:
    """Return the receipt that an existing file would have. Raises OSError."""
    digest = hashlib.sha256()
    with open_for_reading(path) as file:
        status = os.fstat(file.fileno())
        while chunk := file.read(2**20):
            digest.update(chunk)
    return describe(digest.hexdigest(), status.st_uid, status.st_mode)


def load(root: str = "") -> dict[str, str]:
    """Return the newest receipt of each path."""
    with suppress(NewerFormatError):
        return {path: history[-1] for path, history in _read(root).items() if history}
    return {}


def record(path: str, *, is_rollback: bool = False) -> None:
    """Record the state of a file that the caller has just written or removed.

    A rollback can bring back an intruder's file, so it only revives an earlier receipt.
    """
    is_watched = path.removeprefix(ROOT).startswith(_WATCHED)
    if not is_watched or not os.path.exists(ROOT + DETECTION_CONFIG):
        return
    with suppress(OSError, FileError):
        receipt = describe_file(path) if os.path.lexists(path) else REMOVED
        _store(resolve_name(path, ROOT), receipt, is_rollback=is_rollback)


def resolve_name(path: str, root: str) -> str:
    """Return the name of a file in the receipts. As in the scanner, its directory is resolved."""
    directory, name = os.path.split(path)
    return os.path.join(os.path.realpath(directory), name).removeprefix(root)


def _store(path: str, receipt: str, *, is_rollback: bool) -> None:
    parent = os.path.dirname(ROOT + FILE)
    if not os.path.isdir(parent):
        set_up_directory(parent, 0o755)
    with os.fdopen(open_file(ROOT + LOCK, os.O_RDWR | os.O_CREAT, own=True), "rb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        histories = _read(ROOT)
        history = histories.get(path) or [_UNKNOWN]
        if is_rollback and receipt not in (*history, REMOVED):
            receipt = _UNKNOWN
        if history[-1] != receipt:
            histories[path] = [history[-1], receipt]
            write_json(ROOT + FILE, {"format": FORMAT, "files": histories})


def _read(root: str) -> dict[str, list[str]]:
    """Return the previous and the newest receipt of each path. Raises NewerFormatError."""
    try:
        content = read_own_json(root + FILE)
        check_format(content, FILE, FORMAT)
        check_types(content.get("files"), {str: [str]})
    except NewerFormatError:
        raise
    except (FileNotFoundError, FileError, DataError):
        return {}
    return dict(content["files"])
