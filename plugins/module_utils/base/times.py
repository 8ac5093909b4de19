# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Parse and format times.

A host scan loads this file, so `datetime` and `email` are imported only where they are needed.
"""

from __future__ import annotations

import re
import time
from typing import TYPE_CHECKING

from .untrusted import MAX_TIME, DataError

if TYPE_CHECKING:
    from datetime import datetime

CLOCK_TOLERANCE = 10
"""Seconds by which the clocks that label one Raft log may differ."""

_TIME = r"(?ai)(\d{4})-?(\d\d)-?(\d\d)[T ](\d\d):?(\d\d)(?::?(\d\d)(?:\.(\d{1,9}))?)? ?(?:UTC|Z|([+-]\d\d):?(\d\d))"
_INVALID = "it has an invalid timestamp"


def parse_datetime(value: object) -> datetime:
    """Return a time with a zone, from RFC 3339 or any other form that this collection prints. Raises DataError."""
    from datetime import datetime  # noqa: PLC0415 - see above

    match = re.fullmatch(_TIME, str(value).strip())
    if match is None:
        raise DataError(_INVALID)
    year, month, day, hour, minute, second, fraction, zone_hours, zone_minutes = match.groups("00")
    # Python 3.9 accepts only the form that it prints itself.
    zone = f"{zone_hours:+>3}:{zone_minutes}"
    try:
        return datetime.fromisoformat(f"{year}-{month}-{day}T{hour}:{minute}:{second}.{fraction:0<6.6}{zone}")
    except ValueError:
        raise DataError(_INVALID) from None


def parse_timestamp(value: object) -> float:
    """Return the Unix time of `parse_datetime`. Raises DataError, also before 1970 and after MAX_TIME."""
    seconds = parse_datetime(value).timestamp()
    if not 0 <= seconds < MAX_TIME:
        raise DataError(_INVALID)
    return seconds


def parse_exact_time(value: object) -> float:
    """Return the Unix time of `parse_datetime`, or 0 if the value is invalid or is Go's zero time."""
    try:
        return max(0, parse_datetime(value).timestamp())
    except DataError:
        return 0


def parse_time(value: object) -> int:
    """Return `parse_exact_time` in whole seconds."""
    return int(parse_exact_time(value))


def find_times(text: str) -> list[float]:
    """Return the times in the output of a systemd tool."""
    return [parse_time(f"{time}Z") for time in re.findall(r"(\d{4}-\d\d-\d\d \d\d:\d\d:\d\d) UTC", text)]


def format_time(unix_time: float) -> str:
    """Format a time for people, such as ``2026-11-24 02:00:00 UTC``."""
    return time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime(unix_time))


def format_utc(unix_time: float) -> str:
    """Format a time with whole seconds, such as ``2026-11-24T02:00:00Z``."""
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(unix_time))


def format_exact_time(moment: float | datetime, timespec: str = "milliseconds") -> str:
    """Format a time with a fraction of a second, such as ``2026-11-24T02:00:00.000Z``."""
    from datetime import datetime, timezone  # noqa: PLC0415 - see above

    moment = moment if isinstance(moment, datetime) else datetime.fromtimestamp(moment, timezone.utc)
    return moment.astimezone(timezone.utc).isoformat(timespec=timespec).replace("+00:00", "Z")


def format_now() -> str:
    """Return the current time as reports store it, such as ``2026-11-24T02:00:00+00:00``."""
    return format_utc(time.time()).replace("Z", "+00:00")


def seconds_until(http_date: object) -> int | None:
    """Return the seconds from now until an HTTP date (RFC 9110, 5.6.7). None if it is invalid."""
    from email.utils import parsedate_to_datetime  # noqa: PLC0415 - see above

    try:
        return round(parsedate_to_datetime(str(http_date)).timestamp() - time.time())
    except (TypeError, ValueError, IndexError, OverflowError):
        return None


def parse_retry_after(header: str) -> float | None:
    """Return the seconds in a Retry-After header, which is a number or a date. None if it is invalid."""
    return float(header) if header.isdecimal() else seconds_until(header)
