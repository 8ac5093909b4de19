# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Format and parse the UTC timestamps in drill records."""

from __future__ import annotations

from datetime import datetime, timezone


def format_timestamp(now: datetime) -> str:
    """Return a time in the format of the records, such as ``2026-11-27T09:00:00.000Z``."""
    return now.astimezone(timezone.utc).isoformat(timespec="milliseconds").replace("+00:00", "Z")


def parse_timestamp(time: str) -> float:
    """Convert a record timestamp to seconds since the Unix epoch."""
    # Python 3.9 does not parse Z.
    return datetime.fromisoformat(time.replace("Z", "+00:00")).timestamp()
