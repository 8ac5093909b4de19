# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Wait for a condition. Each wait makes at least one attempt, and its last attempt ends after the time limit."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from typing import TypeVar

_Value = TypeVar("_Value")


def attempts(
    seconds: float, pause: float, sleep: Callable[[float], None] | None = None, clock: Callable[[], float] | None = None
) -> Iterator[None]:
    """Repeat the body of a `for` loop for `seconds`, with `pause` seconds between two attempts.

    Args:
        sleep, clock: replace time.sleep and time.monotonic.
    """
    sleep, clock = sleep or time.sleep, clock or time.monotonic
    deadline = clock() + seconds
    yield
    while clock() < deadline:
        sleep(pause)
        yield


def poll(
    read: Callable[[], _Value],
    seconds: float,
    pause: float,
    sleep: Callable[[float], None] | None = None,
    clock: Callable[[], float] | None = None,
    *,
    until: Callable[[_Value], object] = bool,
) -> _Value:
    """Return the first value that `until` accepts, or else the last one. See `attempts`."""
    for _attempt in attempts(seconds, pause, sleep, clock):
        value = read()
        if until(value):
            break
    return value


def is_empty(problems: object) -> bool:
    """Serve as `until` for a function that returns the remaining problems."""
    return not problems
