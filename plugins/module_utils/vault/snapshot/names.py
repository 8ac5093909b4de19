# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Snapshot names and their timestamps."""

from __future__ import annotations

import re
from contextlib import suppress
from datetime import datetime, timezone

SUFFIX = ".snap"
ESCROW_FOLDER = "escrow"
"""The folder of a store in which the backup, the recovery and the assessment find escrow snapshots."""

LOG_FOLDER = "log"
"""Folder of a store with the archive of the Raft log."""
SERVER_FILES_FOLDER = "server-files"
KIT_FOLDER = "kit"

UNKNOWN_TIME = datetime.fromtimestamp(0, timezone.utc)
"""The time of a snapshot whose age is unknown. It sorts before every real time, and `format_taken_at` hides it."""

_GENERATED = re.compile(r"([\w-]+)-[0-9]{8}T[0-9]{6}Z\.snap")
_TIMESTAMP = re.compile(r"([0-9]{4})-?([0-9]{2})-?([0-9]{2})T([0-9]{2}):?([0-9]{2}):?([0-9]{2})Z")

_SNAPSHOT = re.compile(r"(?is).*\.snap(shot)?([._-][0-9][0-9TZ:._+-]*)?(\.gz)?")
"""The extensions that other tools use. A rotation appends a number or a date."""
_MONTH, _DAY = "(0[1-9]|1[0-2])", "(0[1-9]|[12][0-9]|3[01])"
_MONTH_NAME = "(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)"
_CLOCK = "([T_ .-]?[0-9][0-9Z:._+-]*)?"
_DATE_FOLDER = re.compile(
    rf"(?i)(20[0-9]{{2}}([._-]?({_MONTH}|{_MONTH_NAME})([._-]?{_DAY}{_CLOCK})?)?"
    rf"|{_DAY}[._-]?({_DAY}|{_MONTH_NAME})[._-]?20[0-9]{{2}}{_CLOCK}|1[0-9]{{9}})"
    rf"(/([0-9][0-9TZ:._+-]*|{_MONTH_NAME})){{0,4}}"
)
_LOCAL_TIME = re.compile(
    rf"(?<![0-9])(20[0-9]{{2}})[._/-]?{_MONTH}[._/-]?{_DAY}"
    r"(?:[Tt_ ./-]?([01][0-9]|2[0-3])(?:[:._/-]?([0-5][0-9])(?:[:._-]?([0-5][0-9]))?)?)?"
)
_UNIX_TIME = re.compile(r"(?<![0-9])(1[0-9]{9})(?:[0-9]{3}){0,3}(?![0-9])")


def is_snapshot_name(name: str) -> bool:
    """Return whether a name has the extension of a snapshot, from this collection or from another tool."""
    return bool(_SNAPSHOT.fullmatch(name))


def is_date_folder(folder: str) -> bool:
    """Return whether a relative path is only a date or a time, such as ``2026-12-01`` or ``2026/12/01``."""
    return bool(_DATE_FOLDER.fullmatch(folder))


def is_in_date_folder(name: str) -> bool:
    """Return whether a name has the form ``2026-12-01/node.snap``."""
    folder, _slash, file = name.rpartition("/")
    return bool(file) and is_date_folder(folder) and not is_date_folder(name)


def estimate_time(name: str) -> datetime:
    """Return the time in another tool's name as if it were UTC, or UNKNOWN_TIME. Unix times may have nanoseconds."""
    for text in (name.rpartition("/")[2], name):
        for fields in reversed(_LOCAL_TIME.findall(text)):
            year, month, day, hour, minute, second = (int(field or 0) for field in fields)
            with suppress(ValueError):
                return datetime(year, month, day, hour, minute, second, tzinfo=timezone.utc)
        if seconds := _UNIX_TIME.findall(text):
            return datetime.fromtimestamp(int(seconds[-1]), timezone.utc)
    return UNKNOWN_TIME


def get_local_name(name: str) -> str:
    """Return the name for the download of a snapshot, which has no folder and is compressed only once."""
    return (name[:-3] if name.lower().endswith(".gz") and is_snapshot_name(name) else name).replace("/", "-")


def taken_at(name: str) -> datetime:
    """Return the time that a name claims, such as ``2026-11-24T05:30:00Z`` or ``20261124T053000Z``, or UNKNOWN_TIME."""
    return time_in_name(name) or UNKNOWN_TIME


def format_taken_at(time: datetime) -> str | None:
    """Return the time of a snapshot in ISO 8601, or None if it is unknown."""
    return None if time == UNKNOWN_TIME else time.isoformat(timespec="seconds")


def format_cluster(name: str) -> str:
    """Return the name of a cluster as it appears in the name of a snapshot."""
    return "".join(c if c.isalnum() or c in "-_" else "-" for c in name)


def cluster_in_name(name: str) -> str | None:
    """Return the cluster part of a name that has the form of `download.file_name`, otherwise None."""
    match = _GENERATED.fullmatch(name)
    return match[1] if match else None


def time_in_name(name: str) -> datetime | None:
    """Return the last timestamp in the name of a snapshot in UTC, or None if the name has no timestamp."""
    # A name starts with the cluster name, which may contain a timestamp too.
    for fields in reversed(_TIMESTAMP.findall(name)):
        try:
            return datetime(*map(int, fields), tzinfo=timezone.utc)  # type: ignore[misc,arg-type]
        except ValueError:
            pass  # The digits are not a valid date. They could be a ticket number.
    return None
