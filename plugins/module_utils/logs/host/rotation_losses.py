# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the rotations and truncations at which lines may have left a file before Fluent Bit read them.

Such lines are in no local copy, so no comparison with a backend can miss them. resume.py records the events.
`describe` adds the losses of journal_losses.py.
"""

from __future__ import annotations

import sqlite3
import time
from collections.abc import Iterable, Iterator, Sequence
from contextlib import closing
from pathlib import Path

from ...base.errors import LogsError
from ...base.text import count
from ...base.times import format_utc
from ..config.formats import Section
from . import file_ends, journal_losses, resume
from .journal_losses import Loss

_MAX_SHOWN = 20
_UNREAD = "unread"
_CAUSES = {
    _UNREAD: "got its last line, and was rotated before Fluent Bit had read it",
    resume.TRUNCATED: "was truncated",
    resume.VANISHED: "was rotated away or deleted while Fluent Bit was down",
    resume.UNSEEN: "may have had a file that came and went while Fluent Bit was down",
    resume.CLOSED: "was rotated, and has lines after the point at which Fluent Bit closed it",
}


def find(sections: Iterable[Section], start: float, end: float) -> list[Loss]:
    """Return the losses of the inputs that can fall between two Unix times, oldest first. Raises LogsError."""
    databases = [Path(str(section["db"])) for section in sections if section["name"] == "tail"]
    losses = [loss for database in databases if database.exists() for loss in _read(database)]
    return sorted({loss for loss in losses if loss.latest >= start and loss.earliest <= end})


def describe(sections: Sequence[Section], start: float, end: float) -> list[str]:
    """Return the text of an open point for each loss, or for the reason why the losses are unknown."""
    texts = []
    for search in (find, journal_losses.find):
        try:
            losses = search(sections, start, end)
        except LogsError as error:
            texts.append(str(error))
            continue
        texts += [f"{_format_time(loss)}, {loss.cause}. Lines may be lost." for loss in losses[:_MAX_SHOWN]]
        if later := losses[_MAX_SHOWN:]:
            last = format_utc(max(loss.latest for loss in later))
            texts.append(f"{count(len(later), 'other event')} may have lost lines too, the last at {last}.")
    return texts


def _format_time(loss: Loss) -> str:
    earliest, latest = format_utc(loss.earliest), format_utc(loss.latest)
    return f"At {latest}" if earliest == latest else f"Between {earliest} and {latest}"


def _read(path: Path) -> list[Loss]:
    try:
        with closing(sqlite3.connect(f"{path.absolute().as_uri()}?mode=ro", uri=True)) as database:
            database.text_factory = bytes
            version = resume.read_format(database)
            if version is not None and version > resume.FORMAT:
                raise LogsError(
                    f"Cannot read the rotations in {path}: they have format {version}, but the newest format that "
                    f"this release reads is {resume.FORMAT}. Upgrade custodes.security_dr."
                )
            return list(_iter_losses(database)) if version else []
    except sqlite3.Error as error:
        raise LogsError(f"Cannot read the rotations in {path}: {error}.") from error


def _iter_losses(database: sqlite3.Connection) -> Iterator[Loss]:
    events = resume.read_events(database)
    for event in events:
        if event.kind != resume.CLOSED:
            yield Loss(event.earliest, event.latest, _explain(event.position.name, event.kind))
    directories = resume.Directories()
    ends = [
        *file_ends.iter_compressed(events, directories),
        *file_ends.iter_unfinished(resume.read_positions(database), time.time()),
    ]
    yield from (loss._replace(cause=f"{loss.cause.encode(errors='replace').decode():.400}") for loss in ends)
    for file in resume.iter_unseen(database, directories):
        yield Loss(file.status.st_mtime, file.status.st_mtime, _explain(file.path, _UNREAD))
    for event, file in resume.list_closed(database, directories):
        if file.status.st_size > event.position.offset:
            latest = max(event.latest, file.status.st_mtime)
            yield Loss(event.earliest, latest, _explain(file.path, event.kind))


def _explain(path: str, kind: str) -> str:
    return f"{path.encode(errors='replace').decode():.300} {_CAUSES[kind]}"
