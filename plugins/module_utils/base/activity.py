# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Say what this process is waiting for. An action shows the text, and an agent on a host ignores it."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager

_current: dict[object, str] = {}
"""The activities that have not ended, oldest first. Several threads can have one."""


def describe() -> str:
    """Return the newest activity, or ""."""
    texts = list(_current.values())
    return texts[-1] if texts else ""


@contextmanager
def waiting(subject: str) -> Iterator[None]:
    """Name a wait, such as ``for a leader``."""
    with _named(f"waiting {subject}"):
        yield


@contextmanager
def transfer(total: int, subject: str = "") -> Iterator[Callable[[int], None]]:
    """Name a transfer of `total` bytes, or 0 if its size is unknown. Yield a function for the bytes so far."""

    def format_amount(done: int) -> str:
        limit = f" of {total >> 20}" if total else ""
        return f"{done >> 20}{limit} MiB {subject}".rstrip()

    with _named(format_amount(0)) as key:
        yield lambda done: _current.update({key: format_amount(done)})


def count_chunks(chunks: Iterable[bytes], total: int) -> Iterator[bytes]:
    """Yield the chunks of a `transfer`."""
    done = 0
    with transfer(total) as report:
        for chunk in chunks:
            done += len(chunk)
            report(done)
            yield chunk


@contextmanager
def _named(text: str) -> Iterator[object]:
    key = object()
    _current[key] = text
    try:
        yield key
    finally:
        del _current[key]
