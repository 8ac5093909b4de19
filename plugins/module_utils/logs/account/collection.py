# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Merge the lines of several hosts into one file of JSON lines, sorted by time. The lines are outside data."""

from __future__ import annotations

import gzip
import json
import sqlite3
import time
import zlib
from collections.abc import Iterator, Mapping
from contextlib import closing
from functools import partial
from pathlib import Path
from typing import Any, Optional

from ...base.disk.files import check_unused, new_file
from ...base.errors import LogsError
from .keys import make_key
from .local_copy import parse_line
from .period import MILLISECOND, SECOND

_MAX_LINE_BYTES = 4 * 2**20
"""Fluent Bit truncates a record long before that."""

_Row = tuple[int, str, Optional[int], bytes]


def merge(exports: Mapping[str, Path], dest: Path, database: Path) -> dict[str, dict[str, Any]]:
    """Write `dest`, and return the number of ``lines`` and any ``problem`` of each host. Raises CustodesError.

    Args:
        exports: by host, a result of `HostAccount.export`.
        database: a path for a temporary file, which is as large as `dest`.
    """
    check_unused(dest)
    results: dict[str, dict[str, Any]] = {}
    try:
        with closing(sqlite3.connect(database)) as lines:
            lines.executescript(
                "PRAGMA journal_mode=OFF; PRAGMA synchronous=OFF; "
                "CREATE TABLE lines (time INTEGER, host TEXT, digest INTEGER, line BLOB, UNIQUE (time, host, digest))"
            )
            for host, export in exports.items():
                problems: list[str] = []
                added = lines.executemany(
                    "INSERT OR IGNORE INTO lines VALUES (?, ?, ?, ?)", _read(host, export, problems)
                )
                results[host] = {"lines": max(0, added.rowcount), "problem": " ".join(problems)}
            with new_file(dest) as file:
                file.writelines(line for (line,) in lines.execute("SELECT line FROM lines ORDER BY time, host, digest"))
    except sqlite3.Error as error:
        raise LogsError(f"Cannot sort the lines in {database.parent}: {error}. {dest} was not written.") from error
    return results


def _read(host: str, export: Path, problems: list[str]) -> Iterator[_Row]:
    invalid = 0
    try:
        with gzip.open(export) as file:
            for raw in iter(partial(file.readline, _MAX_LINE_BYTES), b""):
                try:
                    yield _convert(host, raw)
                except (ValueError, OverflowError, RecursionError):
                    invalid += 1
    except (OSError, EOFError, zlib.error) as error:
        problems.append(f"The end of its lines cannot be read: {error}.")
    if invalid:
        problems.append(f"{invalid} lines are not JSON, and were left out.")


def _convert(host: str, raw: bytes) -> _Row:
    """Raises ValueError. The new JSON has no control character, and no field of a line can replace the host."""
    line = parse_line(raw)
    if line is None:
        raise ValueError("The line is damaged.")
    record = line.parse()
    seconds, nanoseconds = divmod(line.time, SECOND)
    stamp = f"{time.strftime('%Y-%m-%dT%H:%M:%S', time.gmtime(seconds))}.{nanoseconds:09}Z"
    record.pop("loki_hour", None)
    entry = {"time": stamp, "host": host, "input": line.tag.decode(errors="replace"), "record": record}
    text = json.dumps(entry, allow_nan=False).replace("\x7f", "\\u007f")
    digest = make_key(line.time, record)[1]
    # Equal lines with a coarse time from their text may all be real. Without a digest, none counts as a repetition.
    is_coarse = line.time % MILLISECOND == 0
    return line.time, host, None if is_coarse else digest, f"{text}\n".encode()
