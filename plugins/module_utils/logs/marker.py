# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Log a line with a unique ID through the normal logging path, either to the journal or to a file.

Sources: systemd's "Native Journal Protocol"; Kubernetes' format of container logs, "CRI logging".
"""

from __future__ import annotations

import os
import re
import secrets
import socket
import time
from collections.abc import Iterator
from contextlib import contextmanager

from ..base.disk.paths import open_file
from ..base.errors import LogsError
from ..base.times import format_exact_time

JOURNAL = "/run/systemd/journal/socket"
FORMATS = ("plain", "cri")
PREFIX = "custodes-marker-"
"""Start of each ID from new_marker(). Such an ID counts only as part of the complete message."""

_QUESTION = re.compile(
    r"""\bquery[\\"' ]*[=:]|\bq=|\bsource\[|/_search|\bCOMMAND=|\bInvoked with |did not return the line """
)
"""Text that precedes a marker in a logged search: in a query log, an access log, sudo's log or Ansible's log."""


def new_marker() -> str:
    """Return a unique ID that cannot be guessed."""
    return f"{PREFIX}{secrets.token_hex(16)}"


def is_marker_line(record: object, marker: str, field: str = "") -> bool:
    """Return whether a line or a parsed record is the marker line, and not a line that only mentions the marker."""
    if isinstance(record, dict):
        return any(is_marker_line(value, marker, name) for name, value in record.items())
    if isinstance(record, list):
        return any(is_marker_line(value, marker, field) for value in record)
    before, found, _after = str(record).partition(format_message(marker) if marker.startswith(PREFIX) else marker)
    return bool(found) and not _QUESTION.search(f"{field}={before}")


def check_destination(file: str | None) -> None:
    """Raise LogsError if no line could be logged to the file, or without a file to the journal. Writes nothing."""
    if not file:
        with _connect_to_journal(JOURNAL):
            return
    can_be_created = not os.path.lexists(file) and os.access(os.path.join(os.path.dirname(file), "."), os.W_OK)
    if not can_be_created:
        _append(file, b"", 0)


def write_to_journal(marker: str, path: str = JOURNAL) -> float:
    """Log the line as the program ``custodes``; return the time in seconds since the epoch. Raises LogsError."""
    now = time.time()
    fields = f"MESSAGE={format_message(marker)}\nPRIORITY=6\nSYSLOG_IDENTIFIER=custodes\n"
    with _connect_to_journal(path) as journal:
        journal.send(fields.encode())
    return now


@contextmanager
def _connect_to_journal(path: str) -> Iterator[socket.socket]:
    try:
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as journal:
            journal.settimeout(10)
            journal.connect(path)
            yield journal
    except OSError as error:
        raise LogsError(
            f"Cannot log to the journal at {path}: {error.strerror or error}. Is systemd-journald running? On a host "
            "without journald, specify a file that Fluent Bit reads."
        ) from error


def append_to_file(marker: str, path: str, line_format: str = "plain") -> float:
    """Append the line to the file, and create the file if needed; return the time. Raises LogsError.

    Args:
        path: path of a regular file in an existing directory. Symbolic links are not followed.
        line_format: plain, or cri for the format of container logs.
    """
    now = time.time()
    stamp = format_exact_time(now, "microseconds")
    line = (
        f"{stamp} stdout F {format_message(marker)}\n"
        if line_format == "cri"
        else f"{stamp} {format_message(marker)}\n"
    )
    _append(path, line.encode(), os.O_CREAT)
    return now


def _append(path: str, data: bytes, flags: int) -> None:
    try:
        handle = open_file(path, os.O_WRONLY | os.O_APPEND | flags, 0o644)
        try:
            # Use a single write so that the line is not interleaved with output from other programs.
            os.write(handle, data)
        finally:
            os.close(handle)
    except OSError as error:
        raise LogsError(
            f"Cannot append a line to {path}: {error.strerror}. Specify a regular file in an existing directory. "
            "The file must be one that Fluent Bit reads, and must not be a symbolic link."
        ) from error


def format_message(marker: str) -> str:
    """Return the text of the marker line."""
    return f"custodes: log delivery check {marker}"
