# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the rotations and truncations at which lines may have left a file before Fluent Bit read them.

Such lines are in no local copy, so no comparison with a backend can miss them. resume.py records the events.
"""

from __future__ import annotations

import sqlite3
from collections.abc import Iterable, Iterator
from contextlib import closing
from pathlib import Path
from typing import NamedTuple

from ...base.errors import LogsError
from ...base.text import count
from ...base.times import format_utc
from ..config.formats import Section
from . import resume

_MAX_SHOWN = 20
_CAUSES = {
    resume.TRUNCATED: "was truncated",
    resume.VANISHED: "was rotated away or deleted while Fluent Bit was down",
    resume.CLOSED: "was rotated, and has lines after the point at which Fluent Bit closed it",
}


class Loss(NamedTuple):
    """An event between the Unix times `earliest` and `latest`. `cause` continues a sentence that starts with `path`."""

    earliest: float
    latest: float
    path: str
    cause: str


def find(sections: Iterable[Section], start: float, end: float) -> list[Loss]:
    """Return the losses of the inputs that can fall between two Unix times, oldest first. Raises LogsError."""
    databases = [Path(str(section["db"])) for section in sections if section["name"] == "tail"]
    losses = [loss for database in databases if database.exists() for loss in _read(database)]
    return sorted({loss for loss in losses if loss.latest >= start and loss.earliest <= end})


def describe(sections: Iterable[Section], start: float, end: float) -> list[str]:
    """Return the text of an open point for each result of `find`, or for the reason why there is no result."""
    try:
        losses = find(sections, start, end)
    except LogsError as error:
        return [str(error)]
    texts = [f"{_format_time(loss)}, {loss.path:.300} {loss.cause}. Lines may be lost." for loss in losses]
    if later := losses[_MAX_SHOWN:]:
        last = format_utc(later[-1].latest)
        rest = f"{count(len(later), 'later rotation')} may have lost lines too, the last at {last}."
        return [*texts[:_MAX_SHOWN], rest]
    return texts


def _format_time(loss: Loss) -> str:
    earliest, latest = format_utc(loss.earliest), format_utc(loss.latest)
    return f"At {latest}" if earliest == latest else f"Between {earliest} and {latest}"


def _read(path: Path) -> list[Loss]:
    try:
        with closing(sqlite3.connect(f"{path.absolute().as_uri()}?mode=ro", uri=True)) as database:
            database.text_factory = bytes
            has_events = database.execute("SELECT 1 FROM sqlite_master WHERE name = 'custodes_events'").fetchone()
            return list(_iter_losses(database)) if has_events else []
    except sqlite3.Error as error:
        raise LogsError(f"Cannot read the rotations in {path}: {error}.") from error


def _iter_losses(database: sqlite3.Connection) -> Iterator[Loss]:
    for event in resume.read_events(database):
        if event.kind != resume.CLOSED:
            yield Loss(event.earliest, event.latest, _show(event.position.name), _CAUSES[event.kind])
    for event, file in resume.list_closed(database, resume.Directories()):
        if file.status.st_size > event.position.offset:
            latest = max(event.latest, file.status.st_mtime)
            yield Loss(event.earliest, latest, _show(file.path), _CAUSES[event.kind])


def _show(path: str) -> str:
    return path.encode(errors="replace").decode()
