# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Sort and join the events on disk, so that memory does not depend on the size of the log.

The SQLite database has no file name, and disappears with the process.
"""

from __future__ import annotations

import sqlite3
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import groupby
from typing import Any, NamedTuple, Optional

from .events import Event

NODE_FILE = 1 << 40
"""In a set of witnesses, which has one bit for each source, this bit marks a line from a node's own audit file."""

_COLUMNS = ", ".join(f'"{name}"' for name in Event._fields)
_BATCH = 5000
_MAX_COPIES = 50
_TOLERANCE = 0.1


def is_confirmed(witnesses: int) -> bool:
    """Return whether the witnesses include a node's own file, or two sources."""
    return bool(witnesses & NODE_FILE or witnesses & (witnesses - 1))


class Change(NamedTuple):
    """One request that has changed the cluster, or may have.

    Attributes:
        copies: its events with their witnesses, oldest first. They differ only in their HMACs, and in their times by
            up to _TOLERANCE, because each audit device writes its own entry. They are requests if no source has the
            response.
        requested_at: the Unix time before Vault processed the request, or None if the witnesses lack the request.
    """

    copies: list[tuple[Event, int]]
    requested_at: Optional[float]

    @property
    def event(self) -> Event:
        """The oldest copy."""
        return self.copies[0][0]

    @property
    def witnesses(self) -> int:
        """The witnesses of all copies."""
        return unite(mask for _event, mask in self.copies)


def _group_copies(found: Mapping[Event, int]) -> Iterator[Change]:
    """Yield a change for each version of one request. A copy with another actor or time has its own witnesses."""
    responses = [event for event in found if event.is_response]
    groups: list[list[tuple[Event, int]]] = []
    for event in sorted((one for one in responses or found if not one.no_change), key=lambda one: one.time):
        for copies in groups:
            first = copies[0][0]
            with_same_hmacs = event._replace(time=first.time, subject=first.subject, values=first.values)
            if event.time - first.time < _TOLERANCE and with_same_hmacs == first:
                copies.append((event, found[event]))
                break
        else:
            groups.append([(event, found[event])])
    for copies in groups:
        witnesses = unite(mask for _event, mask in copies)
        requests = [(one.time, mask) for one, mask in found.items() if not one.is_response and mask & witnesses]
        times = [time for time, mask in requests if is_confirmed(mask)] or [time for time, _mask in requests]
        yield Change(copies, min(times) if times and max(times) - min(times) < _TOLERANCE else None)


def unite(masks: Iterable[int]) -> int:
    """Return the union of sets of witnesses."""
    result = 0
    for mask in masks:
        result |= mask
    return result


class Spool:
    """The events of all sources, and the accessors of tokens and secret IDs. Every method raises sqlite3.Error."""

    def __init__(self) -> None:
        self._database = sqlite3.connect("")
        self._database.executescript(f"""
            PRAGMA journal_mode = OFF; PRAGMA temp_store = FILE; PRAGMA cache_size = -8000;
            CREATE TABLE events ({_COLUMNS}, witnesses);
            CREATE TABLE pairs (secret, accessor, witnesses, PRIMARY KEY (secret, accessor, witnesses)) WITHOUT ROWID;
            CREATE TABLE entries (hash);
            CREATE TABLE sorted (first, second, value);
        """)
        self._events: list[tuple[Any, ...]] = []
        self._entries: list[tuple[int]] = []
        self._recent: set[tuple[str, str, int]] = set()

    def close(self) -> None:
        """Delete the database."""
        self._database.close()

    def add_event(self, event: Event, witnesses: int) -> None:
        """Store an event. Call `finish` after the last one."""
        self._events.append((*event, witnesses))
        if len(self._events) >= _BATCH:
            self._flush()

    def _flush(self) -> None:
        self._database.executemany(f"INSERT INTO events VALUES ({'?, ' * len(Event._fields)}?)", self._events)  # noqa: S608
        self._events.clear()
        self._database.executemany("INSERT INTO entries VALUES (?)", self._entries)
        self._entries.clear()

    def add_entry(self, key: int) -> None:
        """Store the hash of an entry for `count_entries`."""
        self._entries.append((key,))
        if len(self._entries) >= _BATCH:
            self._flush()

    def count_entries(self) -> int:
        """Return the number of different entries since the last call."""
        self._flush()
        (count,) = self._database.execute("SELECT COUNT(*) FROM (SELECT 1 FROM entries GROUP BY hash)").fetchone()
        self._database.execute("DELETE FROM entries")
        return int(count)

    def finish(self) -> None:
        """Prepare the events for queries."""
        self._flush()
        self._database.execute("CREATE INDEX subjects ON events (subject, time) WHERE subject != ''")

    def add_pair(self, secret: str, accessor: str, witnesses: int) -> None:
        """Store the digests of a token or a secret ID, and of its accessor."""
        if (pair := (secret, accessor, witnesses)) not in self._recent:
            if len(self._recent) >= _BATCH:
                self._recent.clear()
            self._recent.add(pair)
            self._database.execute("INSERT OR IGNORE INTO pairs VALUES (?, ?, ?)", pair)

    def find_accessors(self, secret: str) -> dict[str, int]:
        """Return the witnesses of each accessor that was logged with a token or a secret ID."""
        found: dict[str, int] = {}
        for accessor, mask in self._database.execute(
            "SELECT accessor, witnesses FROM pairs WHERE secret = ?", [secret]
        ):
            found[accessor] = found.get(accessor, 0) | mask
        return found

    def was_created(self, subject: str, kinds: Sequence[str], after: float) -> bool:
        """Return whether confirmed events of these kinds have created the subject after a time."""
        query = "SELECT kind, witnesses FROM events WHERE subject = ? AND subject != '' AND time > ? AND NOT no_change"
        return is_confirmed(
            unite(mask for kind, mask in self._database.execute(query, [subject, after]) if kind in kinds)
        )

    def find_responses(self, subject: str, kind: str, end: float, seconds: float) -> list[tuple[Event, int]]:
        """Return successful responses with a subject in the seconds before a time, each with its witnesses."""
        query = (
            "SELECT DISTINCT * FROM events WHERE subject = ? AND subject != '' AND time BETWEEN ? AND ? AND kind = ? "
            "AND is_response AND NOT no_change LIMIT ?"
        )
        rows = self._database.execute(query, [subject, end - seconds, end, kind, _BATCH])
        return [(Event._make(row[:-1]), row[-1]) for row in rows]

    def list_changes(self, kinds: Sequence[str], mode: str = "%") -> Iterator[Change]:
        """Yield the changes of these kinds, once each, in no useful order. Failed requests are left out.

        Args:
            mode: if set, only the events with this `Event.mode` count.
        """
        marks = ", ".join("?" * len(kinds))
        query = f"SELECT * FROM events WHERE kind IN ({marks}) AND mode LIKE ? ORDER BY id, kind, mount, path"  # noqa: S608
        selected = self._database.execute(query, [*kinds, mode])
        for _key, rows in groupby(selected, lambda row: (row[0], row[4], row[7], row[8])):
            found: dict[Event, int] = {}
            counts: dict[int, int] = {}
            for row in rows:
                event, mask = Event._make(row[:-1]), row[-1]
                # A forger can repeat one ID without end, but must not displace the copies of another source.
                counts[mask] = counts.get(mask, 0) + (event not in found)
                if event in found or counts[mask] <= _MAX_COPIES:
                    found[event] = found.get(event, 0) | mask
            yield from _group_copies(found)

    def sort(self, rows: Iterable[tuple[str, float, str]]) -> Iterator[tuple[str, float, str]]:
        """Return the rows, sorted by their first two values."""
        self._database.executemany("INSERT INTO sorted VALUES (?, ?, ?)", rows)
        return iter(self._database.execute("SELECT * FROM sorted ORDER BY first, second"))
