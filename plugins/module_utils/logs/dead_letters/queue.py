# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Limit and measure Fluent Bit's dead-letter queue, which holds the chunks that a backend did not accept.

Sources: the Fluent Bit 5.1.1 source code, and tests with that version. The relevant behavior:

- `storage.rejected.limit` counts only the files that existed when Fluent Bit started. So prune() enforces the limit.
- A file is named after a memory address, and later chunks at that address are appended. So seal() renames the files.
- At its start, Fluent Bit loads each directory of chunks that is not hidden. They would count toward its limits.
"""

from __future__ import annotations

import os
import re
import time
from collections.abc import Sequence
from contextlib import suppress
from typing import Any, NamedTuple

from ...base.disk.directories import Directory
from ...base.host.textfile import Family, render_gauges

DIRECTORY = ".rejected"
"""Name of the queue in the storage directory."""
BACKENDS = ("primary", "secondary")

_DISCARDED = "discarded"
"""Empty file whose modification time is that of the last discard."""
_OPEN = re.compile(r".*_\d+_(.+)_0x[0-9a-f]+\.flb")
_SEALED = re.compile(r"(.+)\.(\d+)\.\d+\.chunk")


class DeadLetter(NamedTuple):
    """A sealed file. `time` is its last change in seconds since the epoch, and `size` its disk space in bytes."""

    time: int
    name: str
    output: str
    size: int


def build_service_options(max_bytes: int) -> dict[str, Any]:
    """Return the options that turn the queue on, or none if `max_bytes` is 0."""
    options = {"storage.keep.rejected": "on", "storage.rejected.path": DIRECTORY, "storage.rejected.limit": max_bytes}
    return options if max_bytes > 0 else {}


def make_name(output: str, seconds: float) -> str:
    """Return an unused name for a sealed file."""
    return f"{output}.{int(seconds)}.{int.from_bytes(os.urandom(6), 'big')}.chunk"


def seal(queue: Directory) -> None:
    """Rename the files to which Fluent Bit could append. Raises OSError."""
    for name in queue.names():
        if match := _OPEN.fullmatch(name):
            # A replay and the timer may run simultaneously.
            with suppress(FileNotFoundError):
                if match[1] == "s3":
                    # After a failed upload, this output reports an error, but keeps the lines in its own queue.
                    queue.remove(name)
                else:
                    queue.rename(name, queue, make_name(match[1], _stat(queue, name).st_mtime))


def list_sealed(queue: Directory) -> list[DeadLetter]:
    """Return the sealed files, oldest first. Raises OSError."""
    letters = []
    for name in queue.names():
        if match := _SEALED.fullmatch(name):
            with suppress(FileNotFoundError):
                letters.append(DeadLetter(int(match[2]), name, match[1], _stat(queue, name).st_blocks * 512))
    return sorted(letters)


def prune(queue: Directory, max_bytes: int) -> list[DeadLetter]:
    """Delete the oldest files until the others fit the limit. Return the deleted files. Raises OSError."""
    letters = list_sealed(queue)
    excess, deleted = sum(letter.size for letter in letters) - max_bytes, []
    for letter in letters:
        if excess <= 0:
            break
        queue.remove(letter.name)
        excess -= letter.size
        deleted.append(letter)
    if deleted:
        queue.replace(_DISCARDED, b"")
    return deleted


def count_bytes(letters: Sequence[DeadLetter]) -> dict[str, int]:
    """Return the size of the files by output. The two backends are always included."""
    outputs = sorted({*BACKENDS, *(letter.output for letter in letters)})
    return {output: sum(letter.size for letter in letters if letter.output == output) for output in outputs}


def render_metrics(queue: Directory) -> str:
    """Return the metrics for node_exporter's textfile collector. Raises OSError."""
    sizes = [({"name": output}, size) for output, size in count_bytes(list_sealed(queue)).items()]
    discarded = _stat(queue, _DISCARDED).st_mtime if queue.contains(_DISCARDED) else 0
    families: list[Family] = [
        ("bytes", "Size of the lines that wait for a replay.", sizes),
        ("last_discard_timestamp_seconds", "Time when lines were last deleted at the size limit.", [({}, discarded)]),
        ("last_run_timestamp_seconds", "Time when the size limit was last enforced.", [({}, time.time())]),
    ]
    return render_gauges("log_dead_letters_", families)


def _stat(queue: Directory, name: str) -> os.stat_result:
    return os.stat(name, dir_fd=queue.handle, follow_symlinks=False)
