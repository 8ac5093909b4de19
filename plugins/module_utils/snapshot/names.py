# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Snapshot names and their timestamps."""

from __future__ import annotations

import re
from datetime import datetime, timezone

from ..host.untrusted import MAX_TIME

SUFFIX = ".snap"

_TIMESTAMP = re.compile(r"([0-9]{4})-?([0-9]{2})-?([0-9]{2})T([0-9]{2}):?([0-9]{2}):?([0-9]{2})Z")


def taken_at(name: str, mtime: float) -> datetime:
    """Return the time of a snapshot in UTC, from its name, otherwise from mtime (seconds since the Unix epoch).

    A name contains a timestamp such as ``2026-11-24T05:30:00Z`` or ``20261124T053000Z``. The name takes precedence
    because copying a file changes its mtime.
    """
    # The owner of a file can set an mtime that is not a valid date.
    return time_in_name(name) or datetime.fromtimestamp(min(max(mtime, 0), MAX_TIME), timezone.utc)


def time_in_name(name: str) -> datetime | None:
    """Return the last timestamp in the name of a snapshot in UTC, or None if the name has no timestamp."""
    # A name starts with the cluster name, which may contain a timestamp too.
    for fields in reversed(_TIMESTAMP.findall(name)):
        try:
            return datetime(*map(int, fields), tzinfo=timezone.utc)  # type: ignore[misc,arg-type]
        except ValueError:
            pass  # The digits are not a valid date. They could be a ticket number.
    return None
