# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Parse and format times.

A host scan loads this file, so `datetime` and `email` are imported only where they are needed.
"""

from __future__ import annotations

import re
import time
from functools import lru_cache
from typing import TYPE_CHECKING

from .untrusted import MAX_TIME, DataError

if TYPE_CHECKING:
    from datetime import datetime

CLOCK_TOLERANCE = 10
"""Seconds by which the clocks that label one Raft log may differ."""

_RFC_3339 = r"(?a)(\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d)(\.\d+)?(Z|[+-]\d\d:\d\d)"


def normalize_time(value: object) -> str:
    """Return an option's time as RFC 3339, from any form that this collection prints. Other text stays."""
    match = re.fullmatch(
        r"(?ai)(\d{4})-?(\d\d)-?(\d\d)[T ](\d\d):?(\d\d)(?::?(\d\d)(\.\d+)?)? ?(?:UTC|Z|([+-]\d\d:\d\d))",
        str(value).strip(),
    )
    if match is None:
        return str(value)
    year, month, day, hour, minute, second, fraction, zone = match.groups("")
    # Python 3.9 accepts only three or six decimals.
    return (
        f"{year}-{month}-{day}T{hour}:{minute}:{second or '00'}{fraction and fraction.ljust(7, '0')[:7]}{zone or 'Z'}"
    )


def parse_datetime(text: str) -> datetime:
    """Return an ISO 8601 time, also with the suffix Z, which Python 3.9 does not support. Raises ValueError."""
    from datetime import datetime  # noqa: PLC0415 - see above

    return datetime.fromisoformat(f"{text[:-1]}+00:00" if text.endswith("Z") else text)


@lru_cache(maxsize=256)
def to_unix_time(text: str) -> float:
    """Return the Unix time of a timestamp that this collection wrote. Raises ValueError."""
    return parse_datetime(text).timestamp()


def parse_time(text: object) -> int:
    """Return the Unix time of an ISO 8601 time in whole seconds, or 0 if it is invalid or is Go's zero time."""
    try:
        # Python 3.9 does not support nanoseconds.
        return max(0, int(to_unix_time(re.sub(r"\.\d+", "", str(text)))))
    except (ValueError, OverflowError):
        return 0


def parse_timestamp(value: object) -> float:
    """Return the Unix time of an RFC 3339 timestamp, in whole seconds.

    Raises:
        DataError: the value is not a timestamp with a time zone, or is before 1970 or after MAX_TIME.
    """
    match = re.fullmatch(_RFC_3339, value) if isinstance(value, str) else None
    try:
        seconds = to_unix_time(match[1] + match[3]) if match else -1
    except (ValueError, OverflowError):
        seconds = -1
    if not 0 <= seconds < MAX_TIME:
        raise DataError("it has an invalid timestamp")
    return seconds


def parse_exact_time(text: object) -> float:
    """Return the Unix time of an RFC 3339 timestamp with T and up to nine decimals, or 0 if it is invalid."""
    match = re.fullmatch(_RFC_3339, text) if isinstance(text, str) and " " not in text else None
    try:
        return to_unix_time(match[1] + match[3]) + float(match[2] or 0) if match and len(match[2] or "") <= 10 else 0
    except (ValueError, OverflowError):
        return 0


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
