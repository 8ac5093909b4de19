# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Observe the bytes that pass to and from a store, to limit the bandwidth or to show progress."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import datetime
from types import SimpleNamespace
from typing import Any

from .base import Store


class MeteredStore:
    """Any `Store`, with a function that receives the size in bytes of each part of a snapshot."""

    def __init__(self, store: Store, count: Callable[[int], object]) -> None:
        self._store, self._count = store, count

    def __getattr__(self, name: str) -> Any:
        return getattr(self._store, name)

    def open_earlier(self, since: datetime, start: str) -> list[Any]:
        return [MeteredStore(store, self._count) for store in self._store.open_earlier(since, start)]

    @contextmanager
    def writer(self, name: str) -> Iterator[Any]:
        with self._store.writer(name) as writer:
            yield SimpleNamespace(write=lambda data: writer.write(self._pass(data)))

    @contextmanager
    def reader(self, name: str) -> Iterator[Iterator[bytes]]:
        with self._store.reader(name) as chunks:
            yield map(self._pass, chunks)

    def write_file(self, name: str, data: bytes) -> None:
        self._store.write_file(name, self._pass(data))

    def read_file(self, name: str, limit: int) -> bytes:
        return self._pass(self._store.read_file(name, limit))

    def _pass(self, data: bytes) -> bytes:
        self._count(len(data))
        return data


def limit_rate(
    bytes_per_second: float,
    monotonic: Callable[[], float] = time.monotonic,
    sleep: Callable[[float], None] = time.sleep,
) -> Callable[[int], None]:
    """Return a function that waits until its number of bytes is due. An idle time earns one second of credit."""
    due = monotonic()

    def wait(size: int) -> None:
        nonlocal due
        due = max(due, monotonic() - 1) + size / bytes_per_second
        sleep(max(0.0, due - monotonic()))

    return wait
