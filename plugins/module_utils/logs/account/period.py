# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The period of an account."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import Any, NamedTuple

MILLISECOND, SECOND = 10**6, 10**9
DAY = 86_400 * SECOND
CLOCK_TOLERANCE = 5
"""Seconds by which the clocks of a host and of the controller may differ without a correction."""

Span = tuple[int, int]
"""A start and an end, in nanoseconds since the epoch."""


class Period(NamedTuple):
    """The time from `start` until before `end`, in nanoseconds since the epoch. Both are whole seconds.

    A refill and its check read only the `gaps` that the account has found, which are sorted and do not overlap.
    """

    start: int
    end: int
    gaps: Sequence[Span] = ()

    @property
    def spans(self) -> Sequence[Span]:
        """The parts to read."""
        return self.gaps or [(self.start, self.end)]


def join_gaps(accounts: Collection[Mapping[str, Any]], end: int) -> list[Span]:
    """Return the spans in which any backend lacks lines, in whole milliseconds, also beyond its listed gaps."""
    found = [(first, last + 1) for account in accounts for first, last, _lines in account["gaps"]]
    found += [(one["gaps"][-1][0], end) for one in accounts if one["gap_count"] > len(one["gaps"])]
    spans: list[Span] = []
    for first, stop in sorted((first - first % MILLISECOND, stop + -stop % MILLISECOND) for first, stop in found):
        previous = spans.pop() if spans and first <= spans[-1][1] else (first, stop)
        spans.append((previous[0], max(previous[1], stop)))
    return spans
