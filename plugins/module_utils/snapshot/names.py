# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Snapshot names and their timestamps."""

from __future__ import annotations

import re
from datetime import datetime, timezone

SUFFIX = ".snap"

UNKNOWN_TIME = datetime.fromtimestamp(0, timezone.utc)
"""The time of a snapshot whose age is unknown. It sorts before every real time, and `format_taken_at` hides it."""

_GENERATED = re.compile(r"([\w-]+)-[0-9]{8}T[0-9]{6}Z\.snap")
_TIMESTAMP = re.compile(r"([0-9]{4})-?([0-9]{2})-?([0-9]{2})T([0-9]{2}):?([0-9]{2}):?([0-9]{2})Z")


def taken_at(name: str) -> datetime:
    """Return the time that a name claims, such as ``2026-11-24T05:30:00Z`` or ``20261124T053000Z``, or UNKNOWN_TIME."""
    return time_in_name(name) or UNKNOWN_TIME


def format_taken_at(time: datetime) -> str | None:
    """Return the time of a snapshot in ISO 8601, or None if it is unknown."""
    return None if time == UNKNOWN_TIME else time.isoformat(timespec="seconds")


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
