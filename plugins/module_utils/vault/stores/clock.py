# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide how far a host's clock may be trusted to delete by age. No single clock can make an object old."""

from __future__ import annotations

import time
from collections.abc import Sequence

from ...base.times import CLOCK_TOLERANCE

_MAX_PAUSE = 86400
"""Every schedule has at least one run a day."""


def find_clock_doubt(store: object, readings: Sequence[float], span: float, pause: float = 0) -> float:
    """Return the seconds by which this host's clock may be ahead. An object is old only if it is so without them.

    If the store has reported its own time, the clock is doubted where it is ahead of that. Otherwise, the clock may
    have jumped in the longest pause between two readings, so that pause counts only as long as the shortest other one.

    Args:
        store: a store that has just been listed, or None.
        readings: the Unix times that the clock has shown, newest first. The first one is the present.
        span: the seconds for which an object must stay. A jump before that span does not matter.
        pause: the seconds that a pause counts if there is no other one.
    """
    if (offset := getattr(store, "clock_offset", None)) is not None:
        lead: float = readings[0] - time.time() - offset
        return lead if lead > CLOCK_TOLERANCE else 0
    longest, shortest, doubt = 0.0, float(_MAX_PAUSE), 0.0
    for number, (later, earlier) in enumerate(zip(readings, readings[1:])):
        if readings[0] - later - doubt >= span:
            break
        longest, shortest = max(longest, later - earlier), min(shortest, later - earlier)
        doubt = max(longest - (shortest if number else pause), 0)
    return doubt
