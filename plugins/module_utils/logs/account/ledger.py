# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The lines of a period, in a temporary database on the host, so that their number takes no memory."""

from __future__ import annotations

import os
import shutil
import sqlite3
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from .keys import Key
from .period import SECOND, Period, Span

MAX_GAPS = 100

_CACHE_KIB = 4 * 1024
_JOINED = 5 * SECOND
"""Each input loses its own chunks, so the lines of another input can have arrived in the middle of a gap."""
_TABLES = ("local", "queued", "absent")
_IS_QUEUED = "EXISTS (SELECT 1 FROM queued WHERE queued.time = absent.time AND queued.digest = absent.digest)"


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
        for table in _TABLES:
            self._database.execute(
                f"CREATE TABLE IF NOT EXISTS {table} (time INTEGER, digest INTEGER, PRIMARY KEY (time, digest)) "
                "WITHOUT ROWID"
            )

    def close(self) -> None:
        """Write the changes."""
        self._database.commit()
        self._database.close()

    def add_local(self, keys: Iterable[Key]) -> None:
        """Add lines of the local copy. A repeated line counts once."""
        self._database.executemany("INSERT OR IGNORE INTO local VALUES (?, ?)", keys)

    def add_queued(self, keys: Iterable[Key]) -> None:
        """Add lines that wait in the queue."""
        self._database.executemany("INSERT OR IGNORE INTO queued VALUES (?, ?)", keys)

    def count_by_interval(self, period: Period) -> Counter[int]:
        """Return the number of local lines in each interval that has any."""
        counts: Counter[int] = Counter()
        for interval in range(period.find_interval(period.start) + 1):
            counts[interval] = self.count_local(period.get_span(interval))
        return +counts

    def count_local(self, span: Span) -> int:
        """Return the number of local lines in a span."""
        return int(
            self._database.execute("SELECT count(*) FROM local WHERE time >= ? AND time < ?", span).fetchone()[0]
        )

    def compare(self, spans: Sequence[Span], present: Iterable[Key], *, may_wait: bool) -> int:
        """Keep the local lines in these spans that are neither `present` nor queued. Return how many are queued."""
        self._database.execute("DELETE FROM absent")
        self._database.executemany("INSERT INTO absent SELECT * FROM local WHERE time >= ? AND time < ?", spans)
        self._database.executemany("DELETE FROM absent WHERE time = ? AND digest = ?", present)
        return self._database.execute(f"DELETE FROM absent WHERE {_IS_QUEUED}").rowcount if may_wait else 0  # noqa: S608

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
