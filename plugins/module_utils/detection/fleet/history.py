# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read a period from the logs of this host: the findings that have ended, and the times without a complete scan."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import Any

from ...base.disk.paths import open_for_reading
from ...base.times import format_utc, parse_time
from ...base.untrusted import DataError, load_json
from ..health import Scanner
from ..state import alert_log

_MAX_LINE_BYTES = 2**20
_EVENT_TIME = re.compile(rb'"time":"([^"]+)"')
_INCOMPLETE_SCAN = re.compile(rb"; (?:FAILED: |blind|baseline (?!compared|written))")
"""See job._format_log_line."""


def iter_events(scanner: Scanner, start: float) -> Iterator[dict[str, Any]]:
    """Yield the events since `start`, including those that the scanner has not logged yet. Raises OSError."""
    first = format_utc(start)
    for line in _iter_lines(_list_logs(scanner, "alerts.log")):
        time = _EVENT_TIME.search(line)
        if time and time[1] >= first.encode():
            # A killed run leaves a part of a line, and the next run writes the event again.
            with suppress(DataError):
                yield load_json(line, dict, surrogates=True)
    yield from (event for event in scanner.state.pending if event["time"] >= first)


def list_gaps(scanner: Scanner, start: float) -> list[tuple[float, float]]:
    """Return each time since `start` for which the logs show no complete scan. Raises OSError."""
    max_pause = scanner.max_pause
    # A scan counts only while its events are still in the log.
    first = format_utc(max(start - max_pause, _find_first_event(scanner))).encode()
    lines = _iter_lines(_list_logs(scanner, "degraded-mode.log"))
    complete = (line for line in lines if line >= first and not _INCOMPLETE_SCAN.search(line))
    scans = [parse_time(line[: len(first)].decode(errors="replace")) for line in complete]
    times = [0.0, *sorted(time for time in scans if time <= scanner.now), scanner.now]
    pauses = [(earlier, later) for earlier, later in zip(times, times[1:]) if later - earlier > max_pause]
    return [(max(earlier, start), later) for earlier, later in pauses if later > start]


def _find_first_event(scanner: Scanner) -> float:
    """Return since when the log has all events. The first scan of a host always logs one."""
    if alert_log.detect_tampering(os.path.join(scanner.log_directory, "alerts.log"), scanner.state.log_checkpoint):
        return scanner.now + 1
    times = [scanner.now + 1]
    for path in _list_logs(scanner, "alerts.log"):
        matches = filter(None, map(_EVENT_TIME.search, _iter_lines([path])))
        if match := next(matches, None):
            times.append(parse_time(match[1].decode(errors="replace")))
    return min(times)


def _list_logs(scanner: Scanner, name: str) -> list[str]:
    """Return the log and its rotated files, except those that another program has compressed."""
    names = os.listdir(scanner.log_directory) if os.path.isdir(scanner.log_directory) else []
    pattern = rf"{re.escape(name)}[-.\d]*"
    return [os.path.join(scanner.log_directory, one) for one in names if re.fullmatch(pattern, one)]


def _iter_lines(paths: Iterable[str]) -> Iterator[bytes]:
    for path in paths:
        with open_for_reading(path) as file:
            while line := file.readline(_MAX_LINE_BYTES):
                yield line
