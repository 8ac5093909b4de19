# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Limit the total duration of a request. A socket timeout restarts with every byte that the server sends."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from typing import Any, TypeVar

TIMEOUTS_PER_REQUEST = 5
"""Total time for a request, as a multiple of the timeout of each step, such as connecting or reading."""

MIN_PROGRESS_BYTES = 1024 * 1024
"""Minimum number of bytes that a download must receive in each period of TIMEOUTS_PER_REQUEST timeouts."""

_T = TypeVar("_T")


class SlowResponseError(TimeoutError):
    """The server did not time out, but it sends its response too slowly."""


def finish_in_time(request: Callable[[], _T], timeout: float) -> _T:
    """Return the result of `request`, or raise its exception. `timeout` is the timeout of each step in seconds.

    Raises:
        SlowResponseError: the request took more than TIMEOUTS_PER_REQUEST times `timeout`. It continues in a daemon
            thread.
    """
    results: list[_T] = []
    errors: list[BaseException] = []

    def run() -> None:
        try:
            results.append(request())
        except BaseException as error:  # noqa: BLE001 - the calling thread raises it
            errors.append(error)

    seconds = TIMEOUTS_PER_REQUEST * timeout
    thread = threading.Thread(target=run, daemon=True)
    thread.start()
    thread.join(seconds)
    if errors:
        raise errors[0]
    if not results:
        raise SlowResponseError(f"the response was not complete after {seconds:g} seconds")
    return results[0]


def require_progress(response: Any, timeout: float) -> None:
    """Make reads from an `http.client.HTTPResponse` raise SlowResponseError if its body arrives too slowly.

    Use this for a download, whose total duration is unknown. Only the time spent waiting for the server counts.

    Args:
        timeout: read timeout in seconds. Each MIN_PROGRESS_BYTES may take TIMEOUTS_PER_REQUEST times as long.
    """
    stream = getattr(getattr(response, "fp", None), "raw", None)
    if stream is None:
        return
    read_into, seconds = stream.readinto, TIMEOUTS_PER_REQUEST * timeout
    waited, received = 0.0, 0

    # One read of the response fills a whole buffer, so the check has to run for each read of the socket.
    def read_checked(buffer: Any) -> Any:
        nonlocal waited, received
        if waited > seconds:
            raise SlowResponseError(f"only {received} bytes of the response arrived in {seconds:g} seconds")
        start_time = time.monotonic()
        size = read_into(buffer)
        waited, received = waited + time.monotonic() - start_time, received + (size or 0)
        if received >= MIN_PROGRESS_BYTES:
            waited, received = 0.0, 0
        return size

    stream.readinto = read_checked
