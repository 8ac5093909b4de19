# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Limit the total duration of a request. A socket timeout restarts with every byte that the server sends."""

from __future__ import annotations

import threading
from collections.abc import Callable
from typing import TypeVar

TIMEOUTS_PER_REQUEST = 5
"""Total time for a request, as a multiple of the timeout of each step, such as connecting or reading."""

_T = TypeVar("_T")


def finish_in_time(request: Callable[[], _T], timeout: float) -> _T:
    """Return the result of `request`, or raise its exception. `timeout` is the timeout of each step in seconds.

    Raises:
        TimeoutError: the request took more than TIMEOUTS_PER_REQUEST times `timeout`. It continues in a daemon thread.
    """
    results: list[_T] = []
    errors: list[Exception] = []

    def run() -> None:
        try:
            results.append(request())
        except Exception as error:  # noqa: BLE001 - the calling thread raises it
            errors.append(error)

    seconds = TIMEOUTS_PER_REQUEST * timeout
    thread = threading.Thread(target=run, daemon=True)
    thread.start()
    thread.join(seconds)
    if errors:
        raise errors[0]
    if not results:
        raise TimeoutError(f"the response was not complete after {seconds:g} seconds")
    return results[0]
