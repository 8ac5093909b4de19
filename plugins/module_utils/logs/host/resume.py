# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Make Fluent Bit continue in the files that a rotation has moved or copied, and record what it cannot continue.

The script of the unit contains this file, and runs it before each start. It may import only the standard library.

Fluent Bit 5.1.1 keeps an inode, a position and a hash of the bytes before the position in its database. It forgets the
position when it closes a file or notices a truncation, so two triggers copy it to the table custodes_events. This
program gives such a position to the rotated file whose bytes have that hash.

A file that came and went while Fluent Bit was down has no position. `_Downtime` looks for its traces.
"""

from __future__ import annotations

import ctypes
import glob
import gzip
import json
import os
import re
import sqlite3
import stat
import struct
import sys
import time
import zlib
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing, suppress
from fnmatch import fnmatchcase
from typing import IO, NamedTuple, Optional

FORMAT = 1
"""The version of the table custodes_events, in the table custodes_format. That also has the time of the last start."""
CLOSED, TRUNCATED, VANISHED, UNSEEN = "closed", "truncated", "vanished", "unseen"
"""The kinds of events. Fluent Bit closes a renamed file after `rotate_wait`, and when it stops."""

_MAX_EVENTS = 10_000
_MAX_SUCCESSORS = 500
_SHUTDOWN_SECONDS = 60
"""Fluent Bit stops reading some seconds before it closes the database."""
_STARTUP_SECONDS = 10
_MAX_COPY_AGE = 600
"""A file that is older than this at a truncation is the copy of an earlier one."""
_REOPEN_SECONDS = 1
"""A rotation creates the next file within this time. Fluent Bit can miss a file with a shorter life anyway."""
_CLEANUP_SECONDS = 60
"""logrotate deletes the oldest file only after its postrotate script."""
_TICK_SECONDS = 0.02
"""One system call can give a file and its directory times that differ by a tick of the kernel's clock."""
_MAX_UNPACKED_BYTES = 32_000_000
_UNPACK_SECONDS = 5
"""The unit ends the script after 20 seconds. Beyond these limits, Fluent Bit ships the whole gzip file."""
_LIBC = ctypes.CDLL(None)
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
CREATE TABLE IF NOT EXISTS custodes_format AS SELECT {FORMAT} AS format, 0 AS started;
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
        with suppress(OSError), open_file(file) as stream:
            stream.seek(self.offset - self.marker_size)
            return self.follows(stream.read(self.marker_size))
        return False


class Event(NamedTuple):
    """A position that Fluent Bit has given up. The cause is between the Unix times `earliest` and `latest`."""

    position: Position
    kind: str
    earliest: float
    latest: float


class Input(NamedTuple):
    """The patterns of a files input. `rules` has the patterns that logrotate rotates, with some of their directives."""

    paths: Sequence[str]
    excluded: Sequence[str]
    rules: Sequence[tuple[str, Mapping[str, str]]]

    def reads(self, path: str) -> bool:
        """Return whether a path matches and is not excluded."""
        is_matched = any(path.count("/") == one.count("/") and fnmatchcase(path, one) for one in self.paths)
        return is_matched and not any(fnmatchcase(path, pattern) for pattern in self.excluded)

    def find_rule(self, path: str) -> Optional[Mapping[str, str]]:
        """Return the directives with which logrotate rotates a file."""
        return next((directives for pattern, directives in self.rules if fnmatchcase(path, pattern)), None)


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
        files = self.list_namesakes(position.name)
        plain = (file for file in files if file.inode == position.inode and not _is_compressed(file))
        return next(filter(position.fits, plain), None)

    def list_namesakes(self, path: str) -> list[File]:
        """Return the files whose name begins with the same word."""
        stem = re.split(r"[-._]", os.path.basename(path))[0]
        return self._list(path, f"{re.escape(stem)}.*")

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
            files = (inspect(os.path.join(directory, name)) for name in names)
            self._files[directory, pattern] = list(filter(None, files))
        return self._files[directory, pattern]


def read_format(database: sqlite3.Connection) -> Optional[int]:
    """Return the version of the events, or None if this program has not run yet."""
    if not database.execute("SELECT 1 FROM sqlite_master WHERE name = 'custodes_format'").fetchone():
        return None
    return int(database.execute("SELECT format FROM custodes_format").fetchone()[0])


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
        # A later file can have the same inode, and even the same bytes before the position.
        if file and read_birth(file.path) <= event.latest:
            closed.append((event, file))
    return closed


def iter_unseen(database: sqlite3.Connection, directories: Directories) -> Iterator[File]:
    """Yield the files that have left a path since the last start, and that Fluent Bit has not read, as in a stall.

    A compressed file has only its size in common with its position. A copy is younger than the file at its path.
    """
    (started,) = database.execute("SELECT started FROM custodes_format").fetchone()
    positions, events = read_positions(database), read_events(database)
    closed = (file.inode for _event, file in list_closed(database, directories))
    inodes = {*closed, *(position.inode for position in positions)}
    read = [*positions, *(event.position for event in events if event.latest >= started)]
    sizes = Counter(position.offset % 2**32 for position in read)
    files = {}
    for position in positions:
        born = read_birth(position.name)
        rotated = directories.list_rotated(position.name)
        files.update({file.path: file for file in rotated if started < file.status.st_mtime <= born})
    for file in files.values():
        if file.inode in inodes or (_is_compressed(file) and not is_gzip(file)):
            continue
        size = read_unpacked_size(file) if is_gzip(file) else file.status.st_size % 2**32
        if size and sizes[size]:
            sizes[size] -= 1
        elif size:
            yield file


class _Downtime(NamedTuple):
    """Finds the traces of files that Fluent Bit has never seen, because it was down from the Unix time `began`."""

    began: float
    source: Input

    def has_created(self, path: str) -> bool:
        """Return whether a file is that new. It can still have the inode of an older file."""
        return self.began < read_birth(path) <= time.time()

    def has_gap(self, path: str, first: File, successors: Sequence[File]) -> bool:
        """Return whether a file may be missing between `first`, which Fluent Bit has read at `path`, and today's."""
        rule = self.source.find_rule(path)
        if rule is not None and "dateext" not in rule:
            number = re.search(r"\.([0-9]+)[^0-9/]*$", first.path)
            start = rule.get("start", "1")
            if number and start.isdecimal() and int(number[1]) > int(start) + len(successors):
                return True
        if rule is not None and ("create" not in rule or "renamecopy" in rule):
            # The program creates its next file at any time, and a copy has a later birth than its lines.
            return False
        births = [0 if _is_compressed(file) else read_birth(file.path) for file in successors]
        with suppress(OSError):
            births.append(read_birth(path) if os.path.exists(path) else os.path.getmtime(os.path.dirname(path)))
        # A rename sets the change time, so no file has left the path later than that.
        departures = [file.status.st_ctime for file in (first, *successors)]
        return any(birth > departure + _REOPEN_SECONDS for departure, birth in zip(departures, births))

    def find_displaced(self, file: File) -> Optional[str]:
        """Return the path of a new file that has the last number of its rule, and so may have replaced another."""
        match = re.fullmatch(r"(.*)\.([0-9]+)(\.gz)?", file.path)
        if match is None or file.status.st_mtime <= self.began:
            return None
        rule = self.source.find_rule(match[1]) or {}
        start, count = rule.get("start", "1"), rule.get("rotate", "")
        is_last = start.isdecimal() and count.isdecimal() and int(match[2]) == int(start) + int(count) - 1
        return match[1] if is_last and self.has_created(file.path) else None

    def iter_traces(self, continued: set[str], shipped: set[int]) -> Iterator[str]:
        """Yield the paths and patterns at which a file may have been.

        Args:
            continued: the paths that still have the file that Fluent Bit has read there.
            shipped: the inodes of the rotated files that Fluent Bit has read, or will read.
        """
        for pattern in self.source.paths:
            parent, name = os.path.split(pattern)
            for directory in filter(os.path.isdir, glob.glob(parent)):
                with suppress(OSError):
                    renamed = self._iter_renamed(directory, name, shipped)
                    yield from (path for path in renamed if os.path.realpath(path) not in continued)
                    path = os.path.join(directory, name)
                    if os.path.realpath(path) not in continued and self._has_lost_entry(directory, shipped):
                        yield path

    def _iter_renamed(self, directory: str, name: str, shipped: set[int]) -> Iterator[str]:
        """Yield app.log for a new app.log.old that nothing ships."""
        for file in filter(None, map(inspect, glob.glob(f"{glob.escape(directory)}/{name}[-._~]*"))):
            has_new_lines = file.status.st_size and file.status.st_mtime > self.began and self.has_created(file.path)
            if has_new_lines and file.inode not in shipped and not self.source.reads(file.path):
                prefixes = (file.path[: separator.start()] for separator in re.finditer("[-._~]", file.path))
                yield from filter(self.source.reads, prefixes)

    def _has_lost_entry(self, directory: str, shipped: set[int]) -> bool:
        """Return whether neither an entry nor a rotation explains the last change of a directory."""
        changed = os.stat(directory).st_mtime
        # A new directory has its birth as its last change.
        if changed <= max(self.began, read_birth(directory) + _TICK_SECONDS):
            return False
        for path in (os.path.join(directory, name) for name in os.listdir(directory)):
            status = os.lstat(path)
            is_rotated = status.st_ctime > status.st_mtime or _sign(status.st_ino) in shipped
            if is_rotated and status.st_ctime > max(self.began, changed - _CLEANUP_SECONDS):
                return False
            if any(abs(moment - changed) <= _TICK_SECONDS for moment in (status.st_ctime, read_birth(path))):
                return False
        return True


class _Start:
    """One start of one input. The shell script has already linked the files that were rotated since `stopped`."""

    def __init__(self, database: sqlite3.Connection, state: str, stopped: float, downtime: _Downtime) -> None:
        self._database, self._state, self._stopped, self._downtime = database, state, stopped, downtime
        self._directories = Directories(
            [rule["olddir"] for _pattern, rule in downtime.source.rules if "olddir" in rule]
        )
        self._deadline = time.monotonic() + _UNPACK_SECONDS
        self._positions = read_positions(database)
        self._known = {position.inode for position in self._positions}
        self._links: dict[int, str] = {}
        for link in glob.glob(f"{glob.escape(state)}.rotated.*"):
            if file := inspect(os.path.realpath(link)):
                self._links[file.inode] = link

    def prepare(self) -> None:
        """Give each rotated file its position, link those with unread lines, and record the losses."""
        files = (inspect(os.path.realpath(path)) for one in self._downtime.source.paths for path in glob.glob(one))
        matched = {file.inode: file for file in files if file}
        unmoved = [position for position in self._positions if self._is_unmoved(position)]
        self._skip_shipped_archives()
        retired = {inode for (inode,) in self._database.execute("SELECT inode FROM in_tail_files WHERE rotated = 1")}
        moved = {position: self._follow(position, matched) for position in sorted({*self._positions} - {*unmoved})}
        for event, file in list_closed(self._database, self._directories):
            self._continue(file, event.position)
        for event in read_events(self._database):
            if event.kind == TRUNCATED:
                self._continue_earlier_copy(event)
        successors = {position: self._link_successors(position) for position in moved}
        shipped = {*self._known, *self._links} - {position.inode for position in unmoved}
        for position in unmoved:
            self._continue_copy(position)
        losses = {}
        for position, renamed in moved.items():
            first = renamed or self._continue_copy(position)
            later = [file for file in successors[position] if file != first]
            is_current = position.created and position.inode not in retired
            if position.created and first is None:
                losses[position.name] = VANISHED
            elif is_current and first and self._downtime.has_gap(position.name, first, later):
                losses[position.name] = UNSEEN
        rotated = filter(None, (inspect(os.path.realpath(link)) for link in self._links.values()))
        displaced = set(filter(None, map(self._downtime.find_displaced, rotated)))
        losses.update(dict.fromkeys(displaced - {position.name for position in self._positions}, UNSEEN))
        directories = set(map(os.path.dirname, losses))
        for path in self._downtime.iter_traces({position.name for position in unmoved}, shipped):
            if os.path.realpath(os.path.dirname(path)) not in directories:
                losses[path] = UNSEEN
        for path, kind in losses.items():
            values = [os.fsencode(path), kind, self._downtime.began, time.time()]
            self._database.execute(f"{_RECORD} (?, 0, 0, 0, 0, 0, ?, ?, ?)", values)
        for path in glob.glob(f"{glob.escape(self._state)}.unpacked.*"):
            if _sign(os.lstat(path).st_ino) not in self._links:
                # Not through base/: a script of its own, in Fluent Bit's storage directory.
                os.unlink(path)
        for inode, link in self._links.items():
            # Fluent Bit would store the name of the link, which does not last.
            if inode not in self._known:
                self._insert(Position(os.path.realpath(link), inode, 0, 0, 0, 0))

    def _skip_shipped_archives(self) -> None:
        """A rotation also renames or compresses the earlier files, and the shell script takes them for new ones."""
        events = read_events(self._database)
        for inode, link in list(self._links.items()):
            file = inspect(os.path.realpath(link))
            is_new_link = inode not in self._known and os.lstat(link).st_mtime > self._stopped
            if not (file and is_new_link and is_gzip(file)):
                continue
            ends = {event.position.offset % 2**32 for event in events if event.latest >= file.status.st_mtime}
            was_read = file.status.st_mtime <= self._stopped and read_unpacked_size(file) in ends
            if was_read or 0 < read_birth(file.path) <= self._stopped:
                # Not through base/: a script of its own, in Fluent Bit's storage directory.
                os.unlink(self._links.pop(inode))

    def _is_unmoved(self, position: Position) -> bool:
        file = inspect(os.path.realpath(position.name))
        return file is not None and file.inode == position.inode and not self._downtime.has_created(file.path)

    def _follow(self, position: Position, matched: Mapping[int, File]) -> Optional[File]:
        """Move a position to the file that has its inode now, and return that file."""
        self._database.execute("UPDATE in_tail_files SET rotated = 0 WHERE inode = ?", [position.inode])
        self._database.execute("DELETE FROM in_tail_files WHERE inode = ?", [position.inode])
        self._known.discard(position.inode)
        renamed = self._directories.find_renamed(position)
        file = renamed or matched.get(position.inode)
        if file is None or self._downtime.has_created(file.path) or not position.fits(file):
            return None
        if renamed:
            self._continue(file, position)
        else:
            self._insert(position._replace(name=file.path))
        return file

    def _link_successors(self, position: Position) -> list[File]:
        """Link and return the files that a later rotation has moved away, before Fluent Bit ever saw them."""
        rotated = self._directories.list_rotated(position.name)[-_MAX_SUCCESSORS:]
        readable = [file for file in rotated if is_gzip(file) or not _is_compressed(file)]
        successors = [
            file for file in readable if file.inode not in self._known and file.status.st_mtime > self._stopped
        ]
        for file in successors:
            self._link(file)
        return successors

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

    def _continue_copy(self, position: Position) -> Optional[File]:
        """Continue in the oldest new copy that has the position's content, and return that copy."""
        rotated = self._directories.list_rotated(position.name)
        copies = [file for file in rotated if file.status.st_ctime >= self._stopped - _SHUTDOWN_SECONDS]
        for file in copies:
            if file.inode not in self._links or file.inode in self._known:
                continue
            if is_gzip(file) and self._unpack(file, position):
                return file
            # Every file fits the position 0, so the file can as well be a successor.
            is_copy = position.offset or "renamecopy" in (self._downtime.source.find_rule(position.name) or ())
            if not _is_compressed(file) and is_copy and position.fits(file):
                self._continue(file, position._replace(created=0))
                return file
        # A gzip file without new lines has no link.
        size = position.offset % 2**32
        return next((file for file in copies if is_gzip(file) and read_unpacked_size(file) == size), None)

    def _unpack(self, file: File, position: Position) -> bool:
        """Link the unread lines of a gzip file in its place, and return False if it has other content."""
        with suppress(OSError, EOFError, zlib.error), open_file(file) as packed, gzip.open(packed) as stream:
            start = position.offset - position.marker_size
            for step in range(0, start, _MAX_UNPACKED_BYTES):
                if time.monotonic() > self._deadline:
                    return True
                stream.seek(step)
            stream.seek(start)
            if not position.follows(stream.read(position.marker_size)):
                return False
            unread = stream.read(_MAX_UNPACKED_BYTES)
            if stream.read(1):
                return True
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


def inspect(path: str) -> Optional[File]:
    """Return the file at a path, unless it is a link or no regular file."""
    with suppress(OSError):
        status = os.lstat(path)
        if stat.S_ISREG(status.st_mode):
            return File(path, _sign(status.st_ino), status)
    return None


def read_birth(path: str) -> float:
    """Return the Unix time at which a file was created, or 0 if that is unknown. See statx(2)."""
    current_directory, birth_mask, birth_offset = -100, 0x800, 80
    status = ctypes.create_string_buffer(256)
    _LIBC.statx(current_directory, os.fsencode(path), 0, birth_mask, status)
    seconds, nanoseconds = struct.unpack_from("qI", status, birth_offset)
    return float(seconds + nanoseconds / 1e9)


def read_unpacked_size(file: File) -> Optional[int]:
    """A gzip file ends with that size, modulo 2**32. See RFC 1952."""
    with suppress(OSError), open_file(file) as stream:
        stream.seek(-4, os.SEEK_END)
        return int.from_bytes(stream.read(4), "little")
    return None


def open_file(file: File) -> IO[bytes]:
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


def is_gzip(file: File) -> bool:
    """Return whether Fluent Bit decompresses a file."""
    return file.path.lower().endswith(".gz")


def _is_compressed(file: File) -> bool:
    return bool(_COMPRESSED.fullmatch(file.path))


def main(state: str, settings: str) -> None:
    """Prepare the start of the input whose state files begin with `state`. `settings` is an `Input` in JSON."""
    path = f"{state}.db"
    changes = [file.status for file in map(inspect, (path, f"{path}-wal")) if file and file.status.st_size]
    stopped = max((status.st_mtime for status in changes), default=time.time())
    # While the files are quiet, only the queue of the heartbeat shows that Fluent Bit runs.
    heartbeats = glob.glob(f"{glob.escape(os.path.dirname(state))}/dummy.*")
    downtime = _Downtime(max([stopped, *map(os.path.getmtime, heartbeats)]), Input(**json.loads(settings)))
    with closing(sqlite3.connect(path)) as database:
        database.text_factory = bytes
        if (read_format(database) or 0) > FORMAT:
            raise SystemExit(f"Cannot continue the rotated files of {path}: a newer release has written its events.")
        database.executescript(_TABLES)
        for column in ("offset_marker", "offset_marker_size"):
            with suppress(sqlite3.OperationalError):
                database.execute(f"ALTER TABLE in_tail_files ADD COLUMN {column} INTEGER DEFAULT 0")
        database.executescript(_TRIGGERS.format(stopped=stopped, started=time.time() + _STARTUP_SECONDS))
        with database:
            _Start(database, state, stopped, downtime).prepare()
            database.execute("UPDATE custodes_format SET started = ?", [time.time()])


if __name__ == "__main__":
    main(*sys.argv[1:])
