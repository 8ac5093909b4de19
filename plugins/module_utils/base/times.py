# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Convert between Unix times and the times in responses and messages."""

from __future__ import annotations

import re
import time
from datetime import datetime, timezone
from email.utils import parsedate_to_datetime


def parse_time(text: object) -> int:
    """Return the Unix time of an RFC 3339 timestamp, or 0 if the timestamp is invalid or is Go's zero time."""
    try:
        # Python 3.9 supports neither nanoseconds nor the suffix Z.
        return max(0, int(datetime.fromisoformat(re.sub(r"\.\d+", "", str(text)).replace("Z", "+00:00")).timestamp()))
    except (ValueError, OverflowError):
        return 0


def format_time(unix_time: float) -> str:
    """Format a Unix time, for example as ``2026-11-24 02:00:00 UTC``."""
    return f"{datetime.fromtimestamp(unix_time, timezone.utc):%Y-%m-%d %H:%M:%S} UTC"


def seconds_until(http_date: object) -> int | None:
    """Return the seconds from now until an HTTP date (RFC 9110, 5.6.7). None if it is invalid."""
    try:
        return round(parsedate_to_datetime(str(http_date)).timestamp() - time.time())
    except (TypeError, ValueError, OverflowError):
        return None


def parse_retry_after(header: str) -> float | None:
    """Return the seconds in a Retry-After header, which is a number or a date. None if it is invalid."""
    return float(header) if header.isdecimal() else seconds_until(header)
