# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find in the audit log what was really read in the period. An intruder can erase lines, so no row depends on it."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Sequence

from ...base.times import format_utc
from ..lost_window.entries import Entry, find_entries, get_text
from ..lost_window.sources import Source
from .rows import Period

_MAX_READERS = 5
_STORED_AS = (
    (re.compile(r"/static-creds?/"), "/static-roles/"),
    (re.compile(r"/(?:export/[^/]+|backup)/([^/]+).*"), r"/keys/\1"),
)


class Reads:
    """The successful reads of the period.

    Attributes:
        readers: the clients, by the path of a row.
        entries: the number of the log's entries in the period.
        switches: a sentence for each request that has disabled or enabled an audit device.
        problems: the parts of the sources that could not be read.
    """

    def __init__(self, sources: Sequence[Source], period: Period, until: float) -> None:
        self.readers: dict[str, set[str]] = defaultdict(set)
        self.entries = 0
        self.problems: list[str] = []
        self._switches: dict[str, tuple[float, str]] = {}
        for source in sources:
            for record in source.read(period.start, until, self.problems.append):
                for entry in find_entries(record):
                    if isinstance(entry, Entry) and entry.time >= period.start and source.accepts(entry):
                        self._add(entry, period)
        self.switches = [f"{text} at {format_utc(time)}" for time, text in sorted(self._switches.values())]

    def _add(self, entry: Entry, period: Period) -> None:
        path, operation = get_text(entry.request, "path"), get_text(entry.request, "operation")
        if path.startswith("sys/audit/") and operation != "read" and not entry.has_failed:
            verb = "disabled" if operation == "delete" else "enabled"
            self._switches[entry.id] = (entry.time, f"{path.removeprefix('sys/audit/')} {verb}")
        if entry.time > period.end:
            return
        self.entries += 1
        if operation != "read" or not entry.is_response or entry.has_failed:
            return
        # KV version 2 has data/ after its mount, and a path of version 1 can have it anywhere.
        names = {path, path.replace("/data/", "/", 1), *(pattern.sub(name, path) for pattern, name in _STORED_AS)}
        reader = f"{get_text(entry.auth, 'display_name')} from {get_text(entry.request, 'remote_address')}"
        for readers in (self.readers[name] for name in names):
            if len(readers) < _MAX_READERS:
                readers.add(reader)
