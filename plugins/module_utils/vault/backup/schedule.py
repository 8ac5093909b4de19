# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The time between two snapshots, and the share of it for which they keep the leader busy."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime

from ...base.durations import SECONDS
from ...base.errors import ConfigError
from ...base.settings import read_duration

HOUR, DAY = 3600, 86400
DEFAULT_RPO = 26 * HOUR
"""Maximum age of a nightly snapshot, as in the alert for stale snapshots."""

_INTERVALS = [60 * minutes for minutes in (1, 2, 3, 4, 5, 6, 10, 12, 15, 20, 30)]
_INTERVALS += [HOUR * hours for hours in (1, 2, 3, 4, 6, 8, 12, 24)]
"""A calendar repeats evenly only at these intervals. With at least one run a day, a stopped timer is noticed."""

MIN_RPO = 2 * _INTERVALS[0]

_MEASURED_GAPS = 10


def read_rpo(value: object, name: str) -> float | None:
    """Return the objective of the snapshots in seconds, or None for None and "". Raises ConfigError."""
    if value is None or value == "":
        return None
    seconds = read_duration(value, name, SECONDS)
    if seconds < MIN_RPO:
        raise ConfigError(f"{name} is {seconds:g} seconds, but must be at least 2 minutes. Use a value such as 30m.")
    return seconds


def get_interval(rpo: float) -> int:
    """Return the seconds between two runs. They are at most half of the objective, so that one run may fail."""
    return max(interval for interval in _INTERVALS if interval <= rpo / 2)


def describe_load(busy: float, rpo: float, times: Sequence[datetime]) -> str | None:
    """Return a note if snapshots keep the leader busy for more than a tenth of the time, or None.

    Args:
        busy: seconds for which the leader has sent this snapshot.
        times: times of the stored snapshots, newest first. They show if the timer is faster than the objective needs.
    """
    interval: float = get_interval(rpo)
    if len(times) > _MEASURED_GAPS:
        interval = min(interval, max((times[0] - times[_MEASURED_GAPS]).total_seconds() / _MEASURED_GAPS, 1))
    if busy <= interval / 10:
        return None
    return (
        f"Snapshots keep the leader busy for {busy / interval:.0%} of the time: {busy:.0f} s every {interval:.0f} s. "
        "Take fewer snapshots with a longer vault_rpo, or check whether a slow destination delays the download."
    )
