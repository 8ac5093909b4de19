# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compute the longest time between two runs of a schedule, in seconds."""

from __future__ import annotations

import re
from collections.abc import Sequence
from contextlib import suppress
from datetime import date, timedelta

from ...base.durations import parse_duration
from ...base.host.units import Unit
from .host import Host

DAY = 86400
PERIODS = {"hourly": 3600, "daily": DAY, "midnight": DAY, "weekly": 7 * DAY, "monthly": 31 * DAY}
PERIODS.update(yearly=366 * DAY, annually=366 * DAY)

_MONTHS = ("jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec")
_WEEKDAYS = ("sun", "mon", "tue", "wed", "thu", "fri", "sat")
_FIRST_DAY, _CALENDAR_DAYS = date(2000, 1, 1), 28 * 366
"""The dates and their weekdays repeat after 28 years."""
_ITERATIONS = 2100
"""A timer that runs every five minutes needs this many runs to show its pause on a weekend."""


def compute_cron_pause(schedule: str) -> float:
    """Return the pause of five cron fields or of a name such as @daily. 0 if the schedule is invalid or never due."""
    if schedule.startswith("@"):
        return PERIODS.get(schedule[1:], 0)
    minute, hour, *day_fields = schedule.lower().split()
    try:
        minutes, hours = _parse_field(minute, 0, 59), _parse_field(hour, 0, 23)
        days = _list_days(*day_fields)
    except ValueError:
        return 0
    times = sorted(3600 * one_hour + 60 * one_minute for one_hour in hours for one_minute in minutes)
    if not times or not days:
        return 0
    overnight = _find_longest_gap(days) * DAY - (times[-1] - times[0])
    return max(overnight, _find_longest_gap(times))


def compute_timer_pause(host: Host, timer: Unit) -> float:
    """Return the pause of a timer, or 0 if it is unknown."""
    intervals = re.findall(r"OnUnit(?:Active|Inactive)USec=(.*?) ;", timer.get("TimersMonotonic"))
    pauses = [parse_span(interval) for interval in intervals]
    pauses += [_find_longest_gap(host.systemd.list_elapses(one, _ITERATIONS)) for one in timer.list_calendars()]
    shortest = min(filter(None, pauses), default=0)
    if not shortest:
        return 0
    return shortest + parse_span(timer.get("RandomizedDelayUSec")) + parse_span(timer.get("AccuracyUSec"))


def parse_span(text: str) -> float:
    """Return the seconds of a time span that systemd prints, such as "1month 2d"."""
    seconds = 0.0
    for part in text.split():
        # The parts that cannot be parsed are microseconds and "infinity".
        with suppress(ValueError):
            is_month = part.endswith("month")
            seconds += int(part.removesuffix("month")) * PERIODS["monthly"] if is_month else parse_duration(part)
    return seconds


def _find_longest_gap(values: Sequence[float]) -> float:
    return max((later - earlier for earlier, later in zip(values, values[1:])), default=0)


def _list_days(day_field: str, month_field: str, weekday_field: str) -> list[int]:
    days, months = _parse_field(day_field, 1, 31), _parse_field(month_field, 1, 12, _MONTHS)
    weekdays = {weekday % 7 for weekday in _parse_field(weekday_field, 0, 7, _WEEKDAYS)}
    # If both fields are restricted, cron runs the job when either matches.
    combine = all if day_field.startswith("*") or weekday_field.startswith("*") else any
    numbers = []
    for number in range(_CALENDAR_DAYS):
        day = _FIRST_DAY + timedelta(number)
        if day.month in months and combine((day.day in days, day.isoweekday() % 7 in weekdays)):
            numbers.append(number)
    return numbers


def _parse_field(text: str, lowest: int, highest: int, names: Sequence[str] = ()) -> set[int]:
    for number, name in enumerate(names, lowest):
        text = text.replace(name, str(number))
    values: set[int] = set()
    for part in text.replace("*", f"{lowest}-{highest}").split(","):
        span, _slash, step = part.partition("/")
        first, _dash, last = span.partition("-")
        end = min(int(last or first), highest)
        values.update(range(int(first), end + 1, int(step or 1)))
    return values
