# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The period of an account, and the intervals in which its lines are counted."""

from __future__ import annotations

import math
from collections.abc import Iterable
from typing import NamedTuple

SECOND = 10**9
CLOCK_TOLERANCE = 5
"""Seconds by which the clocks of a host and of the controller may differ without a correction."""

_MINUTE = 60 * SECOND
_MAX_INTERVALS = 2000

Span = tuple[int, int]
"""A start and an end, in nanoseconds since the epoch."""


class Period(NamedTuple):
    """The time from `start` until before `end`, in nanoseconds since the epoch. Both are whole seconds.

    The intervals have equal length, and are numbered backward from the end. Only the oldest one can be cut short.
    """

    start: int
    end: int

    @property
    def step(self) -> int:
        """The length of an interval, which is whole minutes."""
        return _MINUTE * max(1, math.ceil((self.end - self.start) / _MINUTE / _MAX_INTERVALS))

    def find_interval(self, time: int) -> int:
        """Return the number of the interval that has a time."""
        return (self.end - 1 - time) // self.step

    def get_span(self, interval: int) -> Span:
        """Return the part of the period that an interval has."""
        end = self.end - interval * self.step
        return max(self.start, end - self.step), end

    def join_spans(self, intervals: Iterable[int]) -> list[Span]:
        """Return the spans of these intervals, oldest first. Neighbors share one span."""
        spans: list[Span] = []
        for start, end in sorted(map(self.get_span, intervals)):
            if spans and spans[-1][1] == start:
                spans[-1] = (spans[-1][0], end)
            else:
                spans.append((start, end))
        return spans
