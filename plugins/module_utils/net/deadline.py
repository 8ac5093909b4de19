# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Limit the total duration of a request. A socket timeout restarts with every byte that the server sends."""

from __future__ import annotations

import socket
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, Any, TypeVar

if TYPE_CHECKING:
    from concurrent.futures import Future

TIMEOUTS_PER_REQUEST = 5
"""Total time for a request, as a multiple of the timeout of each step, such as connecting or reading."""

MIN_PROGRESS_BYTES = 1024 * 1024
"""Minimum number of bytes that a download must receive in each period of TIMEOUTS_PER_REQUEST timeouts."""

GRACE_SECONDS = 1.0
"""Delay of `disconnect_after`, so that the caller's own timeout, which has a more specific message, expires first."""

_T = TypeVar("_T")


class SlowResponseError(TimeoutError):
    """The server did not time out, but it sends its response too slowly."""


def convert_parser_errors(request: Callable[[], _T]) -> _T:
    """Return the result of `request`. Raise OSError instead of the built-in errors that no HTTP library documents.

    http.client parses headers as an email. A crafted Content-Type makes that parser raise TypeError, for example.
    """
    try:
        return request()
    except (TypeError, LookupError, AttributeError, ArithmeticError, AssertionError, RecursionError) as error:
        raise OSError(f"the response cannot be parsed ({type(error).__name__})") from error


@contextmanager
def disconnect_after(sock: socket.socket, deadline: float) -> Iterator[None]:
    """Shut down a connection if the block still runs after `deadline`, a value of `time.monotonic`.

    OpenSSL does not return while a server floods it with messages such as HelloRequest, so no timeout applies.

    Raises:
        SlowResponseError: the connection was shut down. This error replaces the result of the block.
    """
    expired = threading.Event()

    def disconnect() -> None:
        expired.set()
        with suppress(OSError):
            duplicate.shutdown(socket.SHUT_RDWR)

    # The ssl module detaches the original socket from its descriptor.
    with sock.dup() as duplicate:
        timer = threading.Timer(deadline - time.monotonic() + GRACE_SECONDS, disconnect)
        # An overloaded host may have no free thread. It must still send its alerts.
        with suppress(RuntimeError):
            timer.start()
        try:
            yield
        finally:
            timer.cancel()
            if timer.is_alive():
                timer.join()
            if expired.is_set():
                raise SlowResponseError("the server kept the connection busy")


def finish_in_time(request: Callable[[], _T], timeout: float) -> _T:
    """Return the result of `request`, or raise its exception. `timeout` is the timeout of each step in seconds.

    Raises:
        SlowResponseError: the request took more than TIMEOUTS_PER_REQUEST times `timeout`. It continues in a daemon
            thread.
        OSError: see `convert_parser_errors`.
    """
    from concurrent.futures import wait  # noqa: PLC0415 - a host scan does not need it

    seconds = TIMEOUTS_PER_REQUEST * timeout
    future: Future[_T] = start_in_thread(convert_parser_errors, request)
    if not wait([future], seconds).done:
        raise SlowResponseError(f"the response was not complete after {seconds:g} seconds")
    return future.result()


def start_in_thread(function: Callable[..., _T], *arguments: Any) -> Future[_T]:
    """Call a function in a daemon thread. Python would wait for the threads of a ThreadPoolExecutor before it exits."""
    from concurrent.futures import Future  # noqa: PLC0415 - a host scan does not need it

    future: Future[_T] = Future()

    def run() -> None:
        try:
            future.set_result(function(*arguments))
        except BaseException as error:  # noqa: BLE001 - the future raises it
            future.set_exception(error)

    threading.Thread(target=run, daemon=True).start()
    return future


def run_within(step: Callable[[], None], seconds: float | None) -> str | None:
    """Run `step`. If it takes more than `seconds`, leave it in a daemon thread and return the reason.

    If `seconds` is None, there is no limit.
    """
    if seconds is None:
        step()
        return None
    try:
        finish_in_time(step, seconds / TIMEOUTS_PER_REQUEST)
    except SlowResponseError as error:
        return str(error)
    return None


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
