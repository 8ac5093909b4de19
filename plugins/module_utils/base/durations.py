# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read a time span that a user gave, such as ``90``, ``15m`` or ``1h30m``."""

from __future__ import annotations

import re
from contextlib import suppress
from typing import Any

from .errors import ConfigError
from .times import parse_timestamp

_SECONDS = {
    **dict.fromkeys(("ms", "msec"), 0.001),
    **dict.fromkeys(("s", "sec", "secs", "second", "seconds"), 1),
    **dict.fromkeys(("m", "min", "mins", "minute", "minutes"), 60),
    **dict.fromkeys(("h", "hr", "hrs", "hour", "hours"), 3600),
    **dict.fromkeys(("d", "day", "days"), 86400),
    **dict.fromkeys(("w", "week", "weeks"), 7 * 86400),
    **dict.fromkeys(("y", "year", "years"), 365 * 86400),
}
_PART = r"(?a)([0-9]+(?:\.[0-9]+)?|\.[0-9]+) *([A-Za-z]+) *"
_MAX_LENGTH = 100
_NUMBER = r"[0-9]+(?:\.[0-9]+)?"
_SYSTEMD_UNITS = r"[um]?s(?:ec)?|min|hr|[mhdwMy]|(?:second|minute|hour|day|week|month|year)s?"
_GO = rf"(?:{_NUMBER}(?:[num]?s|m|h))*"
_SYNTAXES = {
    "go": _GO,
    "vault": rf"[0-9]+d?|{_GO}",
    "systemd": rf"(?:{_NUMBER} ?(?:{_SYSTEMD_UNITS}) ?)*(?:{_NUMBER})?|infinity",
}


def parse_duration(value: object, unit: str | None = "s") -> float:
    """Return a time span as a number of `unit`.

    Args:
        value: a number, also in a string, or numbers with units. A number stays as it is, even if it is negative.
        unit: unit of the result and of a number without a unit. With None, the result is in seconds, and such a number
            is an error.

    Raises:
        ValueError: the value is not a time span. The message does not quote it, because it may be a misplaced secret.
    """
    is_number = isinstance(value, (int, float)) and not isinstance(value, bool)
    text = str(value).strip() if is_number or isinstance(value, str) else ""
    if unit and re.fullmatch(r"[+-]?(?:[0-9][0-9_]{0,30}\.?[0-9]{0,30}|\.[0-9]{1,30})(?:[eE][+-]?[0-9]{1,2})?", text):
        return float(text) if re.search("[.eE]", text) else int(text)
    parts = re.findall(_PART, text) if len(text) <= _MAX_LENGTH and not re.sub(_PART, "", text) else []
    # M is a month in systemd, and a minute in other tools.
    if not parts or any(name == "M" or name.lower() not in _SECONDS for _number, name in parts):
        number = f"a number of {_name_unit(unit)}, or " if unit else ""
        raise ValueError(f"expected {number}a duration such as 90s, 15m, 1h30m or 30d")
    seconds = round(sum(float(number) * _SECONDS[name.lower()] for number, name in parts), 9)
    result = seconds / _SECONDS[unit or "s"]
    return int(result) if result.is_integer() else result


def format_duration(value: object, syntax: str) -> str:
    """Return a time span for a program with the syntax ``go``, ``vault`` or ``systemd``. Raises ValueError.

    A value that the program accepts stays as it is, so that its configuration does not change.
    """
    return str(value) if re.fullmatch(_SYNTAXES[syntax], str(value)) else f"{parse_duration(value)}s"


def _name_unit(unit: str) -> str:
    return [name for name, seconds in _SECONDS.items() if seconds == _SECONDS[unit]][-1]


class Duration(str):
    """The type of a time-span option, in an argument spec or in `settings.read`. A call converts a value.

    Ansible calls a type that is callable. Its sanity tests compare the type with the documented one, which is ``raw``.
    """

    __slots__ = ("unit", "whole")
    __name__ = "duration"
    unit: str
    whole: bool

    def __new__(cls, unit: str, whole: bool = False) -> Duration:
        """Return the type of an option whose bare numbers are in `unit`. With `whole`, a fraction is an error."""
        self = super().__new__(cls, "raw")
        self.unit, self.whole = unit, whole
        return self

    def __getnewargs__(self) -> tuple[Any, ...]:
        """Support copies of an argument spec."""
        return self.unit, self.whole

    def __call__(self, value: object) -> float:
        """Return the value as a number of the option's unit. Raises ValueError."""
        number = parse_duration(value, self.unit)
        if self.whole and number != int(number):
            raise ValueError(f"expected a whole number of {_name_unit(self.unit)}")
        return int(number) if self.whole else float(number)


SECONDS, HOURS, DAYS = Duration("s"), Duration("h"), Duration("d")
WHOLE_SECONDS, WHOLE_DAYS = Duration("s", whole=True), Duration("d", whole=True)


def parse_start(variable: str, since: object, now: float) -> float | None:
    """Return the start of the period, from a duration or a time. None if there is no period. Raises ConfigError."""
    if since in (None, ""):
        return None
    start = now
    with suppress(ValueError):
        start = now - parse_duration(since, None)
    with suppress(ValueError):
        start = parse_timestamp(since)
    if not 0 < start < now:
        raise ConfigError(
            f"Cannot use {variable}={since!s:.60}. Set a duration such as 4h, or a past time with its zone, "
            "such as 2026-11-24T02:00:00Z."
        )
    return start
