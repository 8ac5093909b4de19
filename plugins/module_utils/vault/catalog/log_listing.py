# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Describe the recoverable periods and their notable changes for the operator, as data and as lines."""

from __future__ import annotations

import math
from collections.abc import Container
from dataclasses import dataclass, field
from datetime import datetime, timezone
from typing import Any

from ...base.errors import ConfigError, SnapshotError
from ...base.text import escape_line
from ...base.times import format_utc, parse_timestamp
from ...base.untrusted import DataError
from ..raft_log.archive import open_archive
from ..raft_log.events import find_events
from ..stores.base import Store
from .choice import CANDIDATES
from .fetch import preview
from .log_chains import StoredChains
from .request import Request
from .retrieval import require_one_cluster
from .timeline import MAX_BACKUP_DELAY, Period


def parse_span(text: str) -> tuple[float, float]:
    """Return the Unix times of START/END, or of START alone. END includes its whole second. Raises ConfigError."""
    start, _slash, end = text.partition("/")
    try:
        since = int(parse_timestamp(start))
        until = int(parse_timestamp(end)) + 1 if end else math.inf
    except DataError:
        raise ConfigError(
            f"Cannot list the events of {text!r}. Use START or START/END, with times such as 2027-01-04T14:00:00Z."
        ) from None
    if until <= since:
        raise ConfigError(f"Cannot list the events of {text!r}: the end is before the start.")
    return since, until


def _find_refusal(store: Store, time: str, now: float) -> str | None:
    """Return why a recovery would find no snapshot for a time, or None."""
    try:
        found = preview([store], CANDIDATES, datetime.fromtimestamp(now, timezone.utc), 0, Request.parse(time))
        require_one_cluster(found, CANDIDATES)
    except SnapshotError as error:
        return str(error)
    return None


@dataclass
class LogListing:
    """The periods of some stores, and the events in `span` if it is set."""

    span: tuple[float, float] | None
    periods: list[dict[str, Any]] = field(default_factory=list)
    events: list[dict[str, Any]] = field(default_factory=list)
    lines: list[str] = field(default_factory=list)

    def add(self, store: Store, snapshots: Container[str], now: float) -> None:
        """Add a store, which has the snapshots with these names. Raises FileError."""
        archive = open_archive(store)
        chains = StoredChains(archive, archive.list_chains(), snapshots, now)
        periods = chains.list_periods()
        has_several_owners = len({period.chain.owner for period in periods}) > 1
        for period in periods:
            start = format_utc(min(math.ceil(period.start), period.end))
            end = format_utc(period.end)
            distrust = archive.read_distrust(chains.notes[period.chain.name])
            trust = {"authenticated": archive.is_authenticated, "distrust": distrust or None}
            owner = f", for the cluster {period.chain.owner}" if has_several_owners else ""
            refusal = _find_refusal(store, end, now)
            self.periods.append({"store": store.label, "start": start, "end": end, "refusal": refusal, **trust})
            where = f"{start}/{end} in {store.label}{owner}"
            self.lines.append(f"Archived: {where}. {refusal}" if refusal else f"Recoverable to any second: {where}.")
            if distrust:
                self.lines.append(f"The log after that period is not trusted: {distrust}")
        if periods and not archive.is_authenticated:
            self.lines.append(f"The log in {store.label} is not authenticated without the recovery kit's log_key.")
        if count := len(archive.segments.foreign):
            self.lines.append(f"The log_key does not authenticate {count} objects in {store.label}. They are ignored.")
        if self.span:
            for period in periods:
                self._add_events(chains, period, *self.span)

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

    def _add_events(self, chains: StoredChains, period: Period, since: float, until: float) -> None:
        if period.end < since or period.start > until:
            return
        base = max((base for base in period.bases if base.time < since - MAX_BACKUP_DELAY), default=period.bases[0])
        member, horizon = chains.read_member(base), chains.timeline.find_horizon(period.chain)
        reading = chains.archive.read_after(member.sha256, until, horizon) if member else None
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
