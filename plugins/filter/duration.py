# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Convert a time span to a number."""

from __future__ import annotations

from collections.abc import Callable

from ansible_collections.custodes.security_dr.plugins.module_utils.base.durations import (
    Duration,
    format_duration,
    parse_duration,
)

DOCUMENTATION = r"""
name: duration
short_description: (Internal) Convert a time span such as 15m to a number
version_added: 1.1.0
description:
  - Roles use this filter before they calculate with a time span, because the filter C(int) turns V(15m) into V(0).
  - The units are V(ms), V(s), V(m), V(h), V(d), V(w) and V(y). A number without a unit stays as it is.
author: the custodes.security_dr authors (@custodes)
positional: name, unit
options:
  _input:
    description: Number, or duration such as V(90s), V(1.5h) or V(1h30m).
    type: raw
    required: true
  name:
    description: Name of the variable, for the error message.
    type: str
    default: the value
  unit:
    description: Unit of the result, and of a number without a unit.
    type: str
    choices: [s, m, h, d]
    default: s
  whole:
    description: Whether a fraction of O(unit) is an error.
    type: bool
    default: false
  syntax:
    description: Program that reads the value. If set, the result is text in its syntax.
    type: str
    choices: [go, systemd, vault]
"""

EXAMPLES = r"""
- name: Show a number of seconds
  ansible.builtin.debug:
    msg: "{{ '1h30m' | custodes.security_dr.duration }}"
"""

RETURN = r"""
_value:
  description: Time span as a number of O(unit), or as text.
  type: raw
"""


def duration(
    value: object, name: str = "the value", unit: str = "s", whole: bool = False, syntax: str = ""
) -> float | str:
    """Return the time span as a number of `unit`, or as text in a `syntax`."""
    try:
        if syntax:
            return format_duration(value, syntax)
        return Duration(unit, whole)(value) if whole else parse_duration(value, unit)
    except ValueError as error:
        raise ValueError(f"Cannot use {name}: {error}.") from None


class FilterModule:
    """Register the filter."""

    def filters(self) -> dict[str, Callable[..., float | str]]:
        """Return the filter by its name."""
        return {"duration": duration}
