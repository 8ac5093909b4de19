# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Make Fluent Bit continue in the files that a rotation has moved or copied, and record what it cannot continue.

The script of the unit contains this file, and runs it before each start. It may import only the standard library.

Fluent Bit 5.1.1 keeps an inode, a position and a hash of the bytes before the position in its database. It forgets the
position when it closes a file or notices a truncation, so two triggers copy it to the table custodes_events. This
program gives such a position to the rotated file whose bytes have that hash.
"""

from __future__ import annotations

import glob
import gzip
import os
import re
import sqlite3
import stat
import struct
import sys
import time
import zlib
from collections.abc import Sequence
from contextlib import closing, suppress
from typing import IO, NamedTuple, Optional

CLOSED, TRUNCATED, VANISHED = "closed", "truncated", "vanished"
"""The kinds of events. Fluent Bit closes a renamed file after `rotate_wait`, and when it stops."""

_MAX_EVENTS = 10_000
_MAX_SUCCESSORS = 500
_SHUTDOWN_SECONDS = 60
"""Fluent Bit stops reading some seconds before it closes the database."""
_STARTUP_SECONDS = 10
_MAX_COPY_AGE = 600
"""A file that is older than this at a truncation is the copy of an earlier one."""
_MAX_UNPACKED_BYTES = 32_000_000
_UNPACK_SECONDS = 5
"""The unit ends the script after 20 seconds. Beyond these limits, Fluent Bit ships the whole gzip file."""
_XXH3_SECRET = struct.unpack("<4Q", bytes.fromhex("b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671f"))
_COMPRESSED = re.compile(r"(?i).*\.(gz|bz2|lz4|xz|zip|zst|z)")

_POSITION = "name, inode, offset, offset_marker, offset_marker_size, created"
_OLD_POSITION = ", ".join(f"OLD.{column}" for column in _POSITION.split(", "))
_NOW = "((julianday('now') - 2440587.5) * 86400)"
_TABLES = f"""
CREATE TABLE IF NOT EXISTS in_tail_files (
  id INTEGER PRIMARY KEY, name TEXT NOT NULL, offset INTEGER, inode INTEGER, created INTEGER, rotated INTEGER DEFAULT 0
);
CREATE TABLE IF NOT EXISTS custodes_events (id INTEGER PRIMARY KEY, {_POSITION}, kind, earliest, latest);
"""
_RECORD = f"INSERT INTO custodes_events ({_POSITION}, kind, earliest, latest) VALUES"
# A truncation that Fluent Bit notices at its start has happened while it was down.
_TRIGGERS = f"""
DROP TRIGGER IF EXISTS custodes_truncated;
CREATE TRIGGER custodes_truncated AFTER UPDATE OF offset ON in_tail_files
WHEN NEW.offset = 0 AND OLD.offset > 0 AND OLD.created > 0
BEGIN
  {_RECORD} ({_OLD_POSITION}, '{TRUNCATED}', CASE WHEN {_NOW} < {{started}} THEN {{stopped}} ELSE {_NOW} END, {_NOW});
END;
CREATE TRIGGER IF NOT EXISTS custodes_closed AFTER DELETE ON in_tail_files WHEN OLD.rotated = 1 OR OLD.created = 0
BEGIN
  {_RECORD} ({_OLD_POSITION}, '{CLOSED}', {_NOW}, {_NOW});
END;
CREATE TRIGGER IF NOT EXISTS custodes_limit AFTER INSERT ON custodes_events
BEGIN
  DELETE FROM custodes_events WHERE id <= NEW.id - {_MAX_EVENTS};
END;
"""  # noqa: S608 - only constants


class Position(NamedTuple):
    """A row of Fluent Bit's table. `inode` has a sign, as in SQLite. `created` is 0 if this program has added it."""

    name: str
    inode: int
    offset: int
    marker: int
    marker_size: int
    created: int

    def follows(self, before: bytes) -> bool:
        """Return whether these bytes have the position's hash. That of 16 bytes or fewer is not checked."""
        if len(before) != self.marker_size:
            return False
        return self.marker_size <= 16 or _sign(_hash(before)) == self.marker

    def fits(self, file: File) -> bool:
        """Return whether the position belongs to the content of this file."""
        with suppress(OSError), _open(file) as stream:
            stream.seek(self.offset - self.marker_size)
            return self.follows(stream.read(self.marker_size))
        return False


class Event(NamedTuple):
    """A position that Fluent Bit has given up. The cause is between the Unix times `earliest` and `latest`."""

    position: Position
    kind: str
    earliest: float
    latest: float


class File(NamedTuple):
    """A regular file."""

    path: str
    inode: int
    status: os.stat_result


class Directories:
    """Finds the rotated files of a log file, in its directory and in each `olddir` of logrotate."""

    def __init__(self, old_directories: Sequence[str] = ()) -> None:
        self._old_directories = old_directories
        self._names: dict[str, list[str]] = {}
        self._files: dict[tuple[str, str], list[File]] = {}

    def find_renamed(self, position: Position) -> Optional[File]:
        """Return the file with the position's inode, unless it has only reused that inode."""
        stem = re.split(r"[-._]", os.path.basename(position.name))[0]
        files = self._list(position.name, f"{re.escape(stem)}.*")
        plain = (file for file in files if file.inode == position.inode and not _is_compressed(file))
        return next(filter(position.fits, plain), None)

    def list_rotated(self, path: str) -> list[File]:
        """Return the files that have the name of `path` with a number or a date, oldest first."""
        stem, extension = map(re.escape, os.path.splitext(os.path.basename(path)))
        files = self._list(path, rf"{stem}({extension})?[-._]+[0-9][-._0-9]*(\.[A-Za-z][A-Za-z0-9]*)*")
        return sorted(files, key=lambda file: file.status.st_mtime)

    def _list(self, path: str, pattern: str) -> list[File]:
        parents = [os.path.join(os.path.dirname(path), old) for old in ("", *self._old_directories)]
        directories = dict.fromkeys(map(os.path.normpath, parents))
        return [file for directory in directories for file in self._search(directory, pattern)]

    def _search(self, directory: str, pattern: str) -> list[File]:
        if directory not in self._names:
            self._names[directory] = []
            with suppress(OSError):
                self._names[directory] = os.listdir(directory)
        if (directory, pattern) not in self._files:
            names = filter(re.compile(pattern).fullmatch, self._names[directory])
            files = (_inspect(os.path.join(directory, name)) for name in names)
            self._files[directory, pattern] = list(filter(None, files))
        return self._files[directory, pattern]


def read_positions(database: sqlite3.Connection) -> list[Position]:
    """Return the positions in the files that Fluent Bit has open, or had open at its end."""
    rows = database.execute(f"SELECT {_POSITION} FROM in_tail_files")  # noqa: S608 - a constant
    return [Position(os.fsdecode(name), *rest) for name, *rest in rows]


def read_events(database: sqlite3.Connection) -> list[Event]:
    """Return the events, oldest first."""
    query = f"SELECT kind, earliest, latest, {_POSITION} FROM custodes_events ORDER BY id"  # noqa: S608 - a constant
    return [
        Event(Position(os.fsdecode(name), *rest), os.fsdecode(kind), earliest, latest)
        for kind, earliest, latest, name, *rest in database.execute(query)
    ]


def list_closed(database: sqlite3.Connection, directories: Directories) -> list[tuple[Event, File]]:
    """Return the rotated files that Fluent Bit has closed and that still exist, each with its last event."""
    open_inodes = {position.inode for position in read_positions(database)}
    by_inode = {event.position.inode: event for event in read_events(database) if event.kind == CLOSED}
    closed = []
    for inode, event in by_inode.items():
        file = None if inode in open_inodes else directories.find_renamed(event.position)
        if file:
            closed.append((event, file))
    return closed


class _Start:
    """One start of one input. The shell script has already linked the files that were rotated since `stopped`."""

    def __init__(self, database: sqlite3.Connection, state: str, stopped: float, directories: Directories) -> None:
        self._database, self._state, self._stopped, self._directories = database, state, stopped, directories
        self._deadline = time.monotonic() + _UNPACK_SECONDS
        self._positions = read_positions(database)
        self._known = {position.inode for position in self._positions}
        self._links: dict[int, str] = {}
        for link in glob.glob(f"{glob.escape(state)}.rotated.*"):
            if file := _inspect(os.path.realpath(link)):
                self._links[file.inode] = link

    def prepare(self, patterns: Sequence[str]) -> None:
        """Give each rotated file its position, and link those with unread lines. `patterns` are the input's paths."""
        files = (_inspect(os.path.realpath(path)) for pattern in patterns for path in glob.glob(pattern))
        matched = {file.inode: file for file in files if file}
        unmoved = [position for position in self._positions if _has_inode(position.name, position.inode)]
        moved, gone = sorted(set(self._positions) - set(unmoved)), []
        for position in moved:
            self._database.execute("UPDATE in_tail_files SET rotated = 0 WHERE inode = ?", [position.inode])
            self._database.execute("DELETE FROM in_tail_files WHERE inode = ?", [position.inode])
            self._known.discard(position.inode)
            if renamed := self._directories.find_renamed(position):
                self._continue(renamed, position)
            elif position.inode in matched and position.fits(matched[position.inode]):
                self._insert(position._replace(name=matched[position.inode].path))
            else:
                gone.append(position)
        for event, file in list_closed(self._database, self._directories):
            self._continue(file, event.position)
        for event in read_events(self._database):
            if event.kind == TRUNCATED:
                self._continue_earlier_copy(event)
        for position in moved:
            self._link_successors(position)
        for position in unmoved:
            self._continue_copy(position)
        for position in gone:
            if not self._continue_copy(position) and position.created:
                name, *rest = position
                values = [os.fsencode(name), *rest, VANISHED, self._stopped, time.time()]
                self._database.execute(f"{_RECORD} (?, ?, ?, ?, ?, ?, ?, ?, ?)", values)
        for path in glob.glob(f"{glob.escape(self._state)}.unpacked.*"):
            if _sign(os.lstat(path).st_ino) not in self._links:
                # Not through base/: a script of its own, in Fluent Bit's storage directory.
                os.unlink(path)
        for inode, link in self._links.items():
            # Fluent Bit would store the name of the link, which does not last.
            if inode not in self._known:
                self._insert(Position(os.path.realpath(link), inode, 0, 0, 0, 0))

    def _link_successors(self, position: Position) -> None:
        """Link the files that a later rotation has moved away, before Fluent Bit ever saw them."""
        for file in self._directories.list_rotated(position.name)[-_MAX_SUCCESSORS:]:
            is_readable = _is_gzip(file) or not _is_compressed(file)
            if is_readable and file.inode not in self._known and file.status.st_mtime > self._stopped:
                self._link(file)

    def _continue_earlier_copy(self, event: Event) -> None:
        """If Fluent Bit was running at this truncation, no start has looked for its copy."""
        files = self._directories.list_rotated(event.position.name)
        copies = [file for file in files if 0 <= event.latest - file.status.st_mtime < _MAX_COPY_AGE]
        if not copies or copies[-1].inode in self._known or _is_compressed(copies[-1]):
            return
        if event.position.fits(copies[-1]):
            self._continue(copies[-1], event.position._replace(created=0))
        elif copies[-1].status.st_size < event.position.offset and copies[-1].inode in self._links:
            # Fluent Bit has read beyond the end of this copy.
            # Not through base/: a script of its own, in Fluent Bit's storage directory.
            os.unlink(self._links.pop(copies[-1].inode))

    def _continue_copy(self, position: Position) -> bool:
        """Continue in the oldest new copy. Return whether there are copies, and all their new lines are shipped."""
        rotated = self._directories.list_rotated(position.name)
        copies = [file for file in rotated if file.status.st_ctime >= self._stopped - _SHUTDOWN_SECONDS]
        recent = [file for file in copies if file.status.st_mtime >= self._stopped - _SHUTDOWN_SECONDS]
        linked = [file for file in recent if file.inode in self._links and file.inode not in self._known]
        is_shipped = bool(copies) and all(file.inode in self._links or file.inode in self._known for file in recent)
        for file in linked:
            if _is_gzip(file):
                if self._unpack(file, position):
                    break
            elif position.fits(file):
                self._continue(file, position._replace(created=0))
                break
        return is_shipped

    def _unpack(self, file: File, position: Position) -> bool:
        """Replace the link to a gzip file with a link to its unread lines, and return whether that was possible."""
        with suppress(OSError, EOFError, zlib.error), _open(file) as packed, gzip.open(packed) as stream:
            start = position.offset - position.marker_size
            for step in range(0, start, _MAX_UNPACKED_BYTES):
                if time.monotonic() > self._deadline:
                    return False
                stream.seek(step)
            stream.seek(start)
            if not position.follows(stream.read(position.marker_size)):
                return False
            unread = stream.read(_MAX_UNPACKED_BYTES)
            if stream.read(1):
                return False
            path = f"{self._state}.unpacked.{time.time_ns()}"
            # Not through base/: a script of its own, in Fluent Bit's storage directory.
            with open(path, "xb") as target:
                target.write(unread)
            link = self._links.pop(file.inode)
            if unread:
                # Not through base/: a script of its own, in Fluent Bit's storage directory.
                os.symlink(path, link[: -len(".gz")])
                self._links[_sign(os.stat(path).st_ino)] = link[: -len(".gz")]
            # Not through base/: a script of its own, in Fluent Bit's storage directory.
            os.unlink(link)
            return True
        return False

    def _continue(self, file: File, position: Position) -> None:
        # As a rotated file, it leaves an event when Fluent Bit closes it.
        self._insert(position._replace(name=file.path, inode=file.inode), is_rotated=True)
        if file.status.st_size > position.offset:
            self._link(file)

    def _insert(self, position: Position, *, is_rotated: bool = False) -> None:
        name, *rest = position
        statement = f"INSERT INTO in_tail_files ({_POSITION}, rotated) VALUES (CAST(? AS TEXT), ?, ?, ?, ?, ?, ?)"  # noqa: S608
        self._database.execute(statement, [os.fsencode(name), *rest, is_rotated])
        self._known.add(position.inode)

    def _link(self, file: File) -> None:
        if file.inode not in self._links:
            link = f"{self._state}.rotated.{file.status.st_ino}.{os.path.basename(file.path)}"
            with suppress(OSError):
                # Not through base/: a script of its own, in Fluent Bit's storage directory.
                os.symlink(file.path, link)
                self._links[file.inode] = link


def _inspect(path: str) -> Optional[File]:
    with suppress(OSError):
        status = os.lstat(path)
        if stat.S_ISREG(status.st_mode):
            return File(path, _sign(status.st_ino), status)
    return None


def _has_inode(path: str, inode: int) -> bool:
    file = _inspect(os.path.realpath(path))
    return file is not None and file.inode == inode


def _open(file: File) -> IO[bytes]:
    """The owner of the directory may have replaced the file with a link or a FIFO."""
    return os.fdopen(os.open(file.path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK), "rb")


def _hash(content: bytes) -> int:
    """Return the 64-bit XXH3 of 17 to 32 bytes, as in the specification of xxHash."""
    words = struct.unpack("<4Q", content[:16] + content[-16:])
    keyed = [word ^ secret for word, secret in zip(words, _XXH3_SECRET)]
    total = len(content) * 0x9E3779B185EBCA87
    for product in (keyed[0] * keyed[1], keyed[2] * keyed[3]):
        total += (product >> 64) ^ (product % 2**64)
    total %= 2**64
    total = (total ^ (total >> 37)) * 0x165667919E3779F9 % 2**64
    return total ^ (total >> 32)


def _sign(number: int) -> int:
    return number - 2**64 if number >= 2**63 else number


def _is_gzip(file: File) -> bool:
    return file.path.lower().endswith(".gz")


def _is_compressed(file: File) -> bool:
    return bool(_COMPRESSED.fullmatch(file.path))


def main(state: str, patterns: str, *old_directories: str) -> None:
    """Prepare the start of the input whose state files begin with `state`. Commas separate its `patterns`."""
    path = f"{state}.db"
    changes = [file.status for file in map(_inspect, (path, f"{path}-wal")) if file and file.status.st_size]
    stopped = max((status.st_mtime for status in changes), default=time.time())
    with closing(sqlite3.connect(path)) as database:
        database.text_factory = bytes
        database.executescript(_TABLES)
        for column in ("offset_marker", "offset_marker_size"):
            with suppress(sqlite3.OperationalError):
                database.execute(f"ALTER TABLE in_tail_files ADD COLUMN {column} INTEGER DEFAULT 0")
        database.executescript(_TRIGGERS.format(stopped=stopped, started=time.time() + _STARTUP_SECONDS))
        with database:
            _Start(database, state, stopped, Directories(old_directories)).prepare(patterns.split(","))


if __name__ == "__main__":
    main(*sys.argv[1:])
