# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Describe the recoverable periods and their notable changes for the operator, as data and as lines."""

from __future__ import annotations

import math
from collections.abc import Container
from dataclasses import dataclass, field
from typing import Any

from ..base.errors import ConfigError
from ..base.text import escape_line
from ..base.times import format_utc, normalize_time, parse_timestamp
from ..base.untrusted import DataError
from ..stores.base import Store
from .archive import Archive, Period, open_archive
from .events import find_events


def parse_span(text: str) -> tuple[float, float]:
    """Return the Unix times of START/END, or of START alone. END includes its whole second. Raises ConfigError."""
    start, _slash, end = text.partition("/")
    try:
        since = parse_timestamp(normalize_time(start))
        until = parse_timestamp(normalize_time(end)) + 1 if end else math.inf
    except DataError:
        raise ConfigError(
            f"Cannot list the events of {text!r}. Use START or START/END, with times such as 2027-01-04T14:00:00Z."
        ) from None
    if until <= since:
        raise ConfigError(f"Cannot list the events of {text!r}: the end is before the start.")
    return since, until


@dataclass
class LogListing:
    """The periods of some stores, and the events in `span` if it is set."""

    span: tuple[float, float] | None
    periods: list[dict[str, Any]] = field(default_factory=list)
    events: list[dict[str, Any]] = field(default_factory=list)
    lines: list[str] = field(default_factory=list)

    def add(self, store: Store, snapshots: Container[str]) -> None:
        """Add a store, which has the snapshots with these names. Raises FileError."""
        archive = open_archive(store)
        periods = archive.list_periods(snapshots)
        for period in periods:
            start = format_utc(min(math.ceil(period.start), period.end))
            end = format_utc(period.end)
            trust = {"authenticated": archive.is_authenticated, "distrust": period.distrust or None}
            self.periods.append({"store": store.label, "start": start, "end": end, **trust})
            self.lines.append(f"Recoverable to any second: {start}/{end} in {store.label}.")
            if period.distrust:
                self.lines.append(f"The log after that period is not trusted: {period.distrust}")
        if periods and not archive.is_authenticated:
            self.lines.append(f"The log in {store.label} is not authenticated without the recovery kit's log_key.")
        if count := len(archive.segments.foreign):
            self.lines.append(f"The log_key does not authenticate {count} objects in {store.label}. They are ignored.")
        if self.span:
            for period in periods:
                self._add_events(archive, period, *self.span)

    def format(self) -> list[str]:
        """Return the lines for a terminal."""
        lines = list(self.lines)
        if self.events:
            lines.append(f"{'JUST AFTER':22}EVENT")
            lines += [f"{one['recover_to']}  {one['description']}" for one in self.events]
            lines.append("For the state before an event, set vault_recovery_snapshot to its time.")
        elif self.span:
            lines.append("No events were found in the log that could be read for that time.")
        elif self.periods:
            lines.append(
                "To find the second before a mistake, set vault_snapshot_list_events or --events to an earlier time."
            )
        return [escape_line(line) for line in lines]

    def _add_events(self, archive: Archive, period: Period, since: float, until: float) -> None:
        if period.end < since or period.start > until:
            return
        base = max((note for note in period.notes if note.time < since), default=period.notes[0])
        reading = archive.read_after(archive.read_member(base).sha256, until)
        if reading is None:
            return
        known = {(one["time"], one["index"]) for one in self.events}
        for event in find_events(reading):
            time = format_utc(event.time)
            if event.time >= since and (time, event.index) not in known:
                facts = {"kind": event.kind, "index": event.index, "description": event.description}
                self.events.append({"time": time, "recover_to": format_utc(math.ceil(event.time) - 1), **facts})
        self.events.sort(key=lambda one: (one["time"], one["index"]))
        if reading.problem:
            self.lines.append(f"The events end at {format_utc(reading.complete_until)}. {reading.problem}")
