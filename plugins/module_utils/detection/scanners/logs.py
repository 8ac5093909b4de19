# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find system logs that were emptied, edited, replaced or deleted since the last scan.

A log only grows. Each scan records the hash of its last bytes, and the next scan looks for these bytes at the same
position in the log or in one of its rotated files. For a journal, it records the ID in the header instead.
"""

from __future__ import annotations

import glob
import hashlib
import os
import stat
import time
from collections.abc import Iterator
from contextlib import suppress
from itertools import islice
from typing import Any

from ...base.disk.files import read_regular
from ..changes.routes import open_parent
from ..findings import Scan, create_finding

LOGS = ("wtmp", "btmp", "auth.log", "secure", "syslog", "messages", "audit/audit.log")
"""Files in /var/log. The scan also checks the active file of the persistent journal."""
_SAMPLE_BYTES = 384
_MAX_ROTATED_FILES = 2000
_JOURNAL_ID = (24, 16)
"""Offset and length of file_id. Format reference: systemd's "Journal File Format"."""
_COMPRESSED = (".gz", ".xz", ".bz2", ".zst")


def scan(root: str, checkpoints: dict[str, list[Any]], now: float) -> Scan:
    """Return the findings, and update `checkpoints`, which holds time, offset, length, hash and inode of each log."""
    previous, findings = dict(checkpoints), []
    checkpoints.clear()
    for path in _list_logs(root):
        with suppress(OSError):
            size = (status := os.lstat(root + path)).st_size
            offset, length = (
                _JOURNAL_ID if path.endswith(".journal") else (max(size - _SAMPLE_BYTES, 0), min(size, _SAMPLE_BYTES))
            )
            if size and (digest := _hash_sample(root, path, offset, length)):
                checkpoints[path] = [now, offset, length, digest, status.st_ino]
    for path, checkpoint in previous.items():
        if checkpoint[1:] != checkpoints.get(path, [])[1:] and not _is_preserved(root, path, checkpoint, now):
            summary = "The log was emptied, edited, replaced or deleted, and no rotated file has its last entries."
            findings.append(create_finding("log.tampered", path, summary, {}, [path, checkpoint[3]]))
    return Scan(findings, [])


def _list_logs(root: str) -> Iterator[str]:
    yield from (f"/var/log/{name}" for name in LOGS)
    with suppress(OSError, ValueError):
        yield f"/var/log/journal/{read_regular(f'{root}/etc/machine-id', 64).decode().strip()}/system.journal"


def _is_preserved(root: str, path: str, checkpoint: list[Any], now: float) -> bool:
    checked, offset, length, digest, inode = checkpoint
    # Tools such as log2ram copy the logs at each boot.
    has_rebooted = now - checked > time.clock_gettime(time.CLOCK_BOOTTIME)
    directory, name = os.path.split(path)
    # With olddir and extension, logrotate renames auth.log to old/auth.1.log.
    for candidate in (f"{directory}/{prefix}{name.partition('.')[0]}*" for prefix in ("", "*/")):
        for found in islice(glob.iglob(glob.escape(root) + candidate), _MAX_ROTATED_FILES):
            with suppress(OSError):
                status = os.lstat(found)
                if found.endswith(_COMPRESSED) and status.st_ctime >= checked:
                    return True
                is_replaced = found == root + path and status.st_ino != inode and not has_rebooted
                if not is_replaced and _hash_sample(root, found[len(root) :], offset, length) == digest:
                    return True
    return False


def _hash_sample(root: str, path: str, offset: int, length: int) -> str:
    """Return "" if the path is not a regular file. On Ubuntu, the user syslog can plant links here. Raises OSError."""
    parent, name = open_parent(root, path)
    try:
        if not stat.S_ISREG(os.lstat(name, dir_fd=parent).st_mode):
            return ""
        with open(os.open(name, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK, dir_fd=parent), "rb", buffering=0) as file:
            return hashlib.sha256(os.pread(file.fileno(), length, offset)).hexdigest()
    finally:
        os.close(parent)
