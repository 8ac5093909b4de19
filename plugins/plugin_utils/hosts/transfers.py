# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Copy a file through a connection plugin, and report the bytes. The plugins themselves report nothing."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Any

from ...module_utils.base import activity
from ..terminal.screen import ticking


def put(connection: Any, host: str, source: str, dest: str) -> None:
    """Copy a file to the host. Raises AnsibleError."""
    with _reporting(_read_size(source), f"to {host}", lambda: _read_position("self", source)):
        connection.put_file(source, dest)


def fetch(connection: Any, host: str, source: str, dest: str) -> None:
    """Copy a file from the host. Raises AnsibleError."""
    with _reporting(0, f"from {host}", lambda: _read_size(dest)):
        connection.fetch_file(source, dest)


@contextmanager
def _reporting(total: int, subject: str, count: Callable[[], int]) -> Iterator[None]:
    report: Callable[[int], None] | None = None

    def tick() -> None:
        nonlocal report
        # Without /proc, the bytes stay unknown, and a constant 0 would look like a stall.
        if done := count():
            report = report or stack.enter_context(activity.transfer(total, subject))
            report(done)

    with activity.waiting(f"for a transfer {subject}"), ExitStack() as stack, ticking(tick):
        yield


def _read_size(path: str) -> int:
    with suppress(OSError):
        return Path(path).stat().st_size
    return 0


def _read_position(pid: str, path: str) -> int:
    """Return how far a process or a descendant, such as sftp, has read a file. Source: proc(5)."""
    process, positions = Path("/proc", pid), [0]
    with suppress(OSError):
        for children in process.glob("task/*/children"):
            positions += [_read_position(child, path) for child in children.read_text().split()]
        for link in process.glob("fd/*"):
            if link.exists() and link.samefile(path):
                positions.append(int((process / "fdinfo" / link.name).read_text().split()[1]))
    return max(positions)
