# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the local copy: the file to which Fluent Bit writes every line as ``TAG: [TIME, JSON]``, and its archives."""

from __future__ import annotations

import gzip
import os
import re
import time
import zlib
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field
from itertools import chain
from typing import IO, Any, NamedTuple, Optional

from ...base.disk.files import explain
from ...base.disk.paths import open_for_reading
from ...base.errors import LogsError
from ...base.untrusted import read_object_at
from ..config.outputs import LOCAL
from ..host.archives import SUFFIX
from ..host.installed import Installed
from .period import SECOND, Period

_START = re.compile(rb"([^\s:]+): \[([0-8]?\d{1,9})\.(\d{9}), (?=\{)")
_END = b"]\n"
_CLOCK_TOLERANCE = 3600
"""A sender's clock can be ahead, so a file can have lines from after its last change."""
_DISORDER = 60 * SECOND
"""The lines of different inputs and senders are out of order by less than this."""
_ORIGINAL_BYTES = {0xE000 + byte: 0xDC00 + byte for byte in range(0x80, 0x100)}
"""Fluent Bit writes an invalid byte as a character of the private use area. Python has it as a lone surrogate."""


class Line(NamedTuple):
    """A line of the local copy. `time` is in nanoseconds since the epoch, and `text` is the record as JSON."""

    tag: bytes
    time: int
    text: bytes

    def parse(self, *, restores_bytes: bool = False) -> dict[str, Any]:
        """Return the record. With its invalid bytes, a backend recognizes it if it arrives twice. Raises ValueError."""
        text = self.text.decode(errors="replace")
        if restores_bytes:
            text = text.translate(_ORIGINAL_BYTES)
        found = read_object_at(text, 0)
        if found is None or found[1] != len(text):
            raise ValueError("The line is not one JSON object.")
        return found[0]


def parse_line(raw: bytes) -> Optional[Line]:
    """Return a line that ends with its line break, or None if it is damaged or incomplete."""
    match = _START.match(raw)
    if not match or not raw.endswith(_END):
        return None
    return Line(match[1], int(match[2] + match[3]), raw[match.end() : -len(_END)])


def format_line(line: Line) -> bytes:
    """Return the opposite of `parse_line`."""
    return b"%s: [%d.%09d, %s%s" % (line.tag, *divmod(line.time, SECOND), line.text, _END)


def locate(installed: Installed) -> str:
    """Return the path of the file that Fluent Bit writes to now."""
    output = installed.outputs[LOCAL]
    return f"{installed.root}{output['path']}/{output['file']}"


@dataclass
class LocalCopy:
    """The file at `path` with its archives. `read` sets the other attributes.

    Attributes:
        begins_at: the time of the first line that is left, or None if there is none.
        damaged: a sentence for each file that could not be read whole.
        strays: the number of lines that were written in the period, and have a time before it or in the future.
            A parser or a sender has set that time.
    """

    path: str
    begins_at: Optional[int] = None
    damaged: list[str] = field(default_factory=list)
    strays: int = 0

    def read(self, period: Period, *, with_strays: bool = False) -> Iterator[Line]:
        """Yield the lines of a period, in the order in which they were written. Raises LogsError."""
        self.strays, has_begun = 0, False
        start, end = period.start, period.end
        for line in self._read_recent(period):
            if start <= line.time < end:
                has_begun = True
                yield line
                continue
            is_early = has_begun and line.time < start - _DISORDER
            if is_early or line.time > time.time_ns() + _DISORDER:
                self.strays += 1
                if with_strays:
                    yield line

    def _read_recent(self, period: Period) -> Iterator[Line]:
        self.begins_at, self.damaged = None, []
        with ExitStack() as stack:
            for name, file in self._open_all(stack):
                is_older = os.fstat(file.fileno()).st_mtime + _CLOCK_TOLERANCE < period.start / SECOND
                lines = self._read_file(name, file)
                if first := next(lines, None):
                    self.begins_at = self.begins_at or first.time
                    yield from () if is_older else chain([first], lines)

    def _open_all(self, stack: ExitStack) -> list[tuple[str, IO[bytes]]]:
        """Return the files, oldest first. They are opened together, so that a rotation takes none away."""
        directory, current = os.path.split(self.path)
        files: dict[str, IO[bytes]] = {}
        try:
            # If Fluent Bit rotates this file meanwhile, its lines are read twice, which changes no count.
            with suppress(FileNotFoundError):
                files[current] = stack.enter_context(open_for_reading(self.path))
            for name in sorted(os.listdir(directory)):
                # While Fluent Bit compresses an archive, only the plain one is complete.
                if re.fullmatch(re.escape(current) + SUFFIX, name) and name.removesuffix(".gz") not in files:
                    files.update(_open_archive(directory, name, stack))
        except OSError as error:
            raise LogsError(f"Cannot read the local copy in {directory}: {explain(error)}.") from error
        return sorted(files.items(), key=lambda item: (item[0] == current, os.fstat(item[1].fileno()).st_mtime_ns))

    def _read_file(self, name: str, file: IO[bytes]) -> Iterator[Line]:
        unreadable = 0
        try:
            for raw in gzip.GzipFile(fileobj=file) if name.endswith(".gz") else file:
                if line := parse_line(raw):
                    yield line
                elif raw.endswith(b"\n"):
                    unreadable += 1
        except (OSError, EOFError, zlib.error) as error:
            self.damaged.append(f"The end of {name} cannot be read: {error}.")
        if unreadable:
            self.damaged.append(f"{name} has {unreadable} damaged lines.")


def _open_archive(directory: str, name: str, stack: ExitStack) -> dict[str, IO[bytes]]:
    """Fluent Bit may have compressed or deleted the archive since the listing."""
    for candidate in (name, f"{name}.gz"):
        with suppress(FileNotFoundError):
            return {candidate: stack.enter_context(open_for_reading(os.path.join(directory, candidate)))}
    return {}
