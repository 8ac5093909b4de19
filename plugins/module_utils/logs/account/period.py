# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The period of an account."""

from __future__ import annotations

from typing import NamedTuple

MILLISECOND, SECOND = 10**6, 10**9
DAY = 86_400 * SECOND
CLOCK_TOLERANCE = 5
"""Seconds by which the clocks of a host and of the controller may differ without a correction."""

Span = tuple[int, int]
"""A start and an end, in nanoseconds since the epoch."""


class Period(NamedTuple):
    """The time from `start` until before `end`, in nanoseconds since the epoch. Both are whole seconds."""

    start: int
    end: int
