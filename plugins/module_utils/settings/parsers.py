# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Parse the values that many settings have. -e NAME=VALUE always sets text. Each raises TypeError or ValueError."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from .declaration import Options


def to_bool(value: object) -> bool:
    """Return a variable as Ansible's filter ``bool`` does."""
    return str(value).lower() in ("true", "yes", "on", "1")


def to_strict_bool(value: object) -> bool:
    """Return a variable as an option of Ansible's type ``bool``, for which a mistyped value is not false."""
    text = str(value).strip().lower()
    if text in ("true", "t", "yes", "y", "on", "1", "1.0"):
        return True
    if text in ("false", "f", "no", "n", "off", "0", "0.0"):
        return False
    raise ValueError("it must be true or false")


def to_int(value: Any) -> int:
    """Return a whole number."""
    return int(float(value))


def as_given(value: Any) -> Any:
    """Return a value that its user parses."""
    return value


def to_text(value: object) -> str:
    """Return text, which is empty for no value."""
    return "" if value is None else str(value)


def to_list(value: Any) -> list[str]:
    """Return a list, or the items of a text with commas."""
    items = str(value).split(",") if isinstance(value, (str, int, float)) else value
    return [text for item in items if (text := str(item).strip())]


def to_words(value: Any) -> list[str]:
    """Return a list whose items may also be separated by spaces."""
    return " ".join(to_list(value)).replace(",", " ").split()


def to_dict(value: object) -> Options:
    """Return a dictionary."""
    if not isinstance(value, Mapping):
        raise TypeError("it must be a dictionary")
    return dict(value)


def to_dicts(value: Any) -> list[Options]:
    """Return a list of dictionaries."""
    if not isinstance(value, (list, tuple)):
        raise TypeError("it must be a list")
    return list(map(to_dict, value))


def or_none(parse: Callable[[Any], Any]) -> Callable[[Any], Any]:
    """Return the parser for a setting that may stay undecided."""
    return lambda value: None if value is None else parse(value)


def one_of(*choices: str) -> Callable[[Any], str]:
    """Return the parser for a choice."""

    def parse(value: object) -> str:
        if value not in choices:
            raise ValueError(f"it must be {' or '.join(choices)}")
        return str(value)

    return parse
