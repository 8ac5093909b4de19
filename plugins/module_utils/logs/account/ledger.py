# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The lines of a period, in a temporary database on the host, so that their number takes no memory."""

from __future__ import annotations

import os
import shutil
import sqlite3
from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from .keys import Key
from .period import SECOND, Span

MAX_GAPS = 100

_CACHE_KIB = 4 * 1024
_JOINED = 5 * SECOND
"""Each input loses its own chunks, so the lines of another input can have arrived in the middle of a gap."""
_TABLES = {
    "local": "stamp INTEGER,",
    "queued": "is_young INTEGER,",
    "stored": "",
    "unknown": "",
    "absent": "kept INTEGER,",
}
"""`stamp` is the time that an index keeps of a line, or 0. `kept` is that time for the backend that is compared."""
_ABSENT = """INSERT INTO absent SELECT time, digest, {kept} FROM local WHERE time >= ? AND time < ?
    AND NOT EXISTS (SELECT 1 FROM stored WHERE stored.time = local.{kept} AND stored.digest = local.digest)"""
_WAITING = """DELETE FROM absent WHERE EXISTS
    (SELECT 1 FROM queued WHERE queued.time = absent.time AND queued.digest = absent.digest AND (is_young OR ?))"""
_UNKNOWN = """INSERT INTO unknown SELECT * FROM stored WHERE digest % 2
    AND (digest IN (SELECT digest FROM absent) OR time / 1000000 IN (SELECT kept / 1000000 FROM absent));
    DELETE FROM unknown WHERE (time, digest) IN
    (SELECT {kept}, digest FROM local WHERE digest IN (SELECT digest FROM unknown))"""
_CHANGED = """DELETE FROM absent WHERE kept = 0 OR digest % 2 AND {0} IN (SELECT mark FROM
    (SELECT {0} AS mark, -1 AS number FROM absent UNION ALL SELECT {1}, 1 FROM unknown)
    GROUP BY 1 HAVING sum(number) >= 0)"""
_MARKS = (("digest", "digest"), ("kept / 1000000", "time / 1000000"))


class Ledger:
    """The lines of the local copy and of the queue, and those that one backend lacks. Methods raise sqlite3.Error."""

    def __init__(self, path: str) -> None:
        self._database = sqlite3.connect(path)
        # A kill only makes the file useless.
        self._database.executescript(
            f"PRAGMA journal_mode=OFF; PRAGMA synchronous=OFF; PRAGMA cache_size=-{_CACHE_KIB}"
        )
        # On a full disk, Fluent Bit would lose lines, so the database takes at most half of the free space.
        page_size = self._database.execute("PRAGMA page_size").fetchone()[0]
        max_bytes = os.path.getsize(path) + shutil.disk_usage(os.path.dirname(path)).free // 2
        self._database.execute(f"PRAGMA max_page_count={max(1, max_bytes // page_size)}")
        for table, column in _TABLES.items():
            self._database.execute(
                f"CREATE TABLE IF NOT EXISTS {table} (time INTEGER, digest INTEGER, {column} "
                "PRIMARY KEY (time, digest)) WITHOUT ROWID"
            )

    def close(self) -> None:
        """Write the changes."""
        self._database.commit()
        self._database.close()

    def add_local(self, lines: Iterable[tuple[int, int, int]]) -> int:
        """Add the key and the stamp of each line of the local copy, and return their number. A repeat counts once."""
        return max(0, self._database.executemany("INSERT OR IGNORE INTO local VALUES (?, ?, ?)", lines).rowcount)

    def set_queued(self, lines: Iterable[tuple[int, int, bool]]) -> None:
        """Note the key of each line in the queue, and whether its chunk is so young that it waits for every output."""
        self._database.execute("DELETE FROM queued")
        self._database.executemany("INSERT OR IGNORE INTO queued VALUES (?, ?, ?)", lines)

    def count_local(self, span: Span) -> int:
        """Return the number of local lines in a span."""
        (count,) = self._database.execute("SELECT count(*) FROM local WHERE time >= ? AND time < ?", span).fetchone()
        return int(count)

    def compare(
        self, present: Iterable[Key], spans: Sequence[Span], *, is_index: bool, may_wait: bool
    ) -> dict[str, int]:
        """Keep the missing lines of some spans. Return how many others are ``waiting``, or ``changed`` by the backend.

        Lines count as changed if the backend has as many unknown lines of their host with their record, or in their
        millisecond. With fewer, one is lost, and a refill must send them all.
        """
        database, kept = self._database, "stamp" if is_index else "time"
        database.executescript("DELETE FROM absent; DELETE FROM stored; DELETE FROM unknown")
        database.executemany("INSERT OR IGNORE INTO stored VALUES (?, ?)", present)
        if not database.executemany(_ABSENT.format(kept=kept), spans).rowcount:
            return {"waiting": 0, "changed": 0}
        waiting = database.execute(_WAITING, (may_wait,)).rowcount
        database.executescript(_UNKNOWN.format(kept=kept))
        return {"waiting": waiting, "changed": sum(database.execute(_CHANGED.format(*one)).rowcount for one in _MARKS)}

    def forget_before(self, time: int) -> int:
        """Stop counting older lines as missing, and return their number."""
        return self._database.execute("DELETE FROM absent WHERE time < ?", (time,)).rowcount

    def take_missing(self, key: Key) -> bool:
        """Return whether a line is missing, and return False for it from now on."""
        return bool(self._database.execute("DELETE FROM absent WHERE time = ? AND digest = ?", key).rowcount)

    def describe_missing(self) -> dict[str, Any]:
        """Return the number of ``missing`` lines, and the first ``gaps`` as start, end and lines, of ``gap_count``."""
        gaps: list[list[int]] = []
        missing = gap_count = 0
        for gap in self._iter_gaps():
            missing += gap[2]
            gap_count += 1
            if len(gaps) < MAX_GAPS:
                gaps.append(gap)
        return {"missing": missing, "gaps": gaps, "gap_count": gap_count}

    def _iter_gaps(self) -> Iterator[list[int]]:
        gap: list[int] = []
        for (time,) in self._database.execute("SELECT time FROM absent ORDER BY time"):
            if gap and time - gap[1] > _JOINED and self.count_local((gap[1] + 1, time)):
                yield gap
                gap = []
            gap = [gap[0], time, gap[2] + 1] if gap else [time, time, 1]
        if gap:
            yield gap
