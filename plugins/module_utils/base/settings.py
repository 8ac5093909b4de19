# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read a section of the configuration. Every option has a type and a default; unknown options are errors."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Union

from .durations import Duration
from .errors import ConfigError

Kind = Union[type, tuple[type, ...], Duration]

_EARLIER_NAMES = {
    "patience": "grace_period",
    "setuid_folders": "setuid_directories",
    "skip_folders": "skip_directories",
    "temporary_folders": "temporary_directories",
}
"""All commands share one agent, so a new agent also reads the configuration that an earlier release has written."""


def read(config: Any, section: str, spec: Mapping[str, tuple[Kind, Any]]) -> dict[str, Any]:
    """Return the options of a section, with defaults for missing ones. Numbers must be positive.

    Args:
        config: the content of the section. None means an empty section.
        section: name of the section for messages, such as "listeners", or "" for the top level.
        spec: the type and default of each option. The types are bool, int, float (any number), str, list, dict and
            those in `durations`. An option with the default ``...`` is required. The value None counts as not set.

    Raises ConfigError. Its message includes the option and the expected type.
    """
    location = f"section '{section}'" if section else "file"
    if not isinstance(config, (Mapping, type(None))):
        raise ConfigError(f"Configuration {location} must be an object, not {_describe_type(config)}.")
    values = {name: value for name, value in (config or {}).items() if value is not None}
    for earlier, name in _EARLIER_NAMES.items():
        if earlier in values and name in spec:
            if name in values:
                raise ConfigError(f"Configuration {location} sets '{name}' and its earlier name. Remove '{earlier}'.")
            values[name] = values.pop(earlier)
    unknown = sorted(set(values) - set(spec))
    if unknown:
        raise ConfigError(
            f"Unknown option '{unknown[0]}' in configuration {location}. Valid options: {', '.join(spec)}."
        )
    result: dict[str, Any] = {}
    for name, (kind, default) in spec.items():
        if name in values:
            result[name] = _check_value(values[name], f"{section}.{name}" if section else name, kind)
        elif default is ...:
            raise ConfigError(f"Configuration {location} is missing '{name}'.")
        else:
            result[name] = default
    return result


def read_duration(value: object, name: str, kind: Duration) -> float:
    """Return the value of a time-span option as a number. Raises ConfigError."""
    try:
        return kind(value)
    except ValueError as error:
        raise ConfigError(f"Configuration option '{name}' is invalid: {error}.") from None


def _check_value(value: Any, name: str, kind: Kind) -> Any:
    if isinstance(kind, Duration):
        is_number = isinstance(value, (int, float))
        return _check_value(value if is_number else read_duration(value, name, kind), name, float)
    kinds = kind if isinstance(kind, tuple) else (kind,)
    accepted = (*kinds, int) if float in kinds else kinds
    if not isinstance(value, accepted) or (isinstance(value, bool) and bool not in kinds):
        expected = " or ".join(_TYPE_NAMES[value_type] for value_type in kinds)
        raise ConfigError(f"Configuration option '{name}' must be {expected}, not {_describe_type(value)}.")
    if isinstance(value, (int, float)) and not isinstance(value, bool) and not value > 0:
        raise ConfigError(f"Configuration option '{name}' must be greater than 0, not {value!r}.")
    return value


def _describe_type(value: Any) -> str:
    """Return the name of a value's type. Messages omit the value, because it may be a misplaced secret."""
    return next((name for kind, name in _TYPE_NAMES.items() if isinstance(value, kind)), "something else")


_TYPE_NAMES = {
    bool: "true or false",
    int: "an integer",
    float: "a number",
    str: "a string",
    list: "a list",
    dict: "an object",
}
