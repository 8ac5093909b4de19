# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The host's side of an account: count the local lines, compare them with a backend's, and send the missing ones."""

from __future__ import annotations

import gzip
import os
import socket
import sqlite3
import time
from bisect import bisect_right
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from contextlib import closing, contextmanager, suppress
from dataclasses import asdict
from itertools import starmap
from typing import IO, Any

from ...base.disk.directories import Directory
from ...base.disk.files import explain
from ...base.disk.paths import open_private_directory
from ...base.disk.run_lock import locked
from ...base.errors import CustodesError, LogsError
from ..config.long_lines import is_cut
from ..config.outputs import LOCAL
from ..dead_letters.replay import Sender
from ..host import archives
from ..host.installed import Installed
from . import local_copy
from .backlog import Backlog
from .keys import STAMP, find_host, make_key, parse_stamp, read_keys
from .ledger import Ledger
from .local_copy import Line, LocalCopy
from .period import MILLISECOND, Period
from .refill import Refill, refill

Json = dict[str, Any]

MAX_NAMES = MAX_FIELDS = 200

_DIRECTORY = ".account"
"""At its start, Fluent Bit loads each directory of its storage that is not hidden."""
_STALE_SECONDS = 12 * 3600
_OWN_TAGS = (b"files", b"containers", b"journal")


class HostAccount:
    """The account with the ID `run`. Its notes last until `discard`. Each method raises CustodesError."""

    def __init__(self, installed: Installed, period: Period, run: str) -> None:
        self._installed, self._period = installed, period
        self._copy = LocalCopy(local_copy.locate(installed))
        self._ledger_name = f"{run}.db"

    def count(self) -> Json:
        """Note the lines of the period, and return what the search of a backend needs."""
        senders, cut = _Senders(), Counter[str]()

        def note(line: Line, record: Json) -> tuple[int, int, int]:
            if is_cut(record):
                cut[str(record.get("file") or line.tag.decode(errors="replace"))] += 1
            return senders.note(line, record)

        with self._open() as (directory, ledger):
            _remove_stale(directory)
            lines = ledger.add_local(starmap(note, self._parse(self._copy.read(self._period))))
        return {**self._describe_copy(), "lines": lines, "senders": senders.describe(), "cut": dict(cut)}

    def note_queue(self, logged_at: float) -> list[str]:
        """Note the waiting lines before a search, which finds all that have left. Return the damaged files."""
        backlog = Backlog(self._installed)
        with self._open() as (_directory, ledger):
            ledger.set_queued(backlog.read_keys(self._period, logged_at))
        return sorted(backlog.damaged)

    def compare(self, searches: Mapping[str, Json], *, refills: bool) -> dict[str, Json]:
        """Return the account of each backend, from before any refill.

        Args:
            searches: by output, the result of `search.search_backend`, with the path of its ``keys``, ``may_wait``,
                ``is_index``, and ``hidden_before``, a time before which it may not show the lines that it has accepted.
        """
        accounts = {}
        with self._open() as (directory, ledger):
            for alias, search in searches.items():
                account = accounts[alias] = self._compare(search, ledger)
                if refills and account["missing"]:
                    account["refill"] = asdict(self._refill(alias, directory, ledger))
        return accounts

    def discard(self) -> None:
        """Delete the notes."""
        with self._open() as (directory, _ledger):
            directory.remove(self._ledger_name)

    def export(self, file: IO[bytes]) -> Json:
        """Write the lines of the period as they are in the local copy, but compressed."""
        try:
            with gzip.GzipFile(fileobj=file, mode="wb", compresslevel=1) as archive:
                lines = self._copy.read(self._period, with_strays=True)
                archive.writelines(map(local_copy.format_line, lines))
        except OSError as error:
            raise LogsError(f"Cannot write the lines to a temporary file: {explain(error)}.") from error
        return self._describe_copy()

    def _describe_copy(self) -> Json:
        is_full = archives.is_full(self._installed.outputs[LOCAL], self._installed.root)
        copy = self._copy
        return {"begins_at": copy.begins_at, "damaged": copy.damaged, "strays": copy.strays, "is_full": is_full}

    def _compare(self, search: Json, ledger: Ledger) -> Json:
        spans = self._period.spans
        with open(search["keys"], "rb") as file:
            counts = ledger.compare(read_keys(file), spans, is_index=search["is_index"], may_wait=search["may_wait"])
        counts["expired"] = ledger.forget_before(search["expired_before"])
        counts["hidden"] = ledger.forget_before(search["hidden_before"])
        account = {**counts, **ledger.describe_missing(), "lines": ledger.count_local(self._period[:2])}
        return {**account, "arrived": account["lines"] - sum(counts.values()) - account["missing"]}

    def _refill(self, alias: str, directory: Directory, ledger: Ledger) -> Refill:
        borders = [border for span in self._period.spans for border in span]
        in_spans = (line for line in self._copy.read(self._period) if bisect_right(borders, line.time) % 2)
        lines = (
            (line.time, line.parse(restores_bytes=True))
            for line, record in self._parse(in_spans)
            if ledger.take_missing(make_key(line.time, record))
        )
        installed = self._installed
        try:
            with locked(directory.path, "refill"):
                sender = Sender(directory, installed.binary, installed.outputs[alias], installed.read_secrets())
                return refill(lines, sender.send)
        except CustodesError as error:
            return Refill(problem=str(error))

    def _parse(self, lines: Iterable[Line]) -> Iterator[tuple[Line, Json]]:
        unparsed = 0
        for line in lines:
            try:
                yield line, line.parse()
            except (ValueError, RecursionError):
                unparsed += 1
        if unparsed:
            self._copy.damaged.append(f"{unparsed} lines of the local copy are not JSON.")

    @contextmanager
    def _open(self) -> Iterator[tuple[Directory, Ledger]]:
        path = os.path.join(self._installed.storage_path, _DIRECTORY)
        try:
            with (
                open_private_directory(path, create=True) as directory,
                closing(Ledger(os.path.join(path, self._ledger_name))) as ledger,
            ):
                yield directory, ledger
        except (OSError, sqlite3.Error) as error:
            # A full disk would stop Fluent Bit.
            with suppress(OSError):
                # Not through base/: the name is random, and belongs to this run.
                os.unlink(os.path.join(path, self._ledger_name))
            reason = explain(error) if isinstance(error, OSError) else error
            raise LogsError(
                f"Cannot keep the account in {path}: {reason}. Choose a shorter period, or free some space."
            ) from error


class _Senders:
    """The names by which a backend knows the lines of this host. A relay also has the lines of other hosts."""

    def __init__(self) -> None:
        self._own = {socket.gethostname()}
        self._relayed: set[str] = set()
        self._fields: set[str] = set()
        self._has_unnamed = False
        self._first, self._end = 2**63, 0

    def note(self, line: Line, record: Json) -> tuple[int, int, int]:
        """Return the key of a line, and the time that an index keeps of it."""
        name = find_host(record)
        names = self._own if line.tag in _OWN_TAGS else self._relayed
        if not isinstance(name, str):
            self._has_unnamed = True
        elif len(names) <= MAX_NAMES:
            names.add(name)
        if len(self._fields) <= MAX_FIELDS:
            self._fields.update(record)
        stamp = line.time
        if STAMP in record and (stamp := parse_stamp(record[STAMP])):
            self._first, self._end = min(self._first, stamp - MILLISECOND), max(self._end, stamp + MILLISECOND)
        return (*make_key(line.time, record), stamp)

    def describe(self) -> Json:
        """Return the fields of `stored.Senders`."""
        names = self._own | self._relayed
        fields = sorted(name.replace(".", "_") for name in self._fields)
        return {
            "own_names": sorted(self._own),
            "names": sorted(names) if len(names) <= MAX_NAMES else [],
            "has_unnamed": self._has_unnamed,
            "fields": fields if len(fields) <= MAX_FIELDS else [],
            "stamps": [[self._first, self._end]] if self._first < self._end else [],
        }


def _remove_stale(directory: Directory) -> None:
    """Delete the notes of killed runs."""
    for name in directory.names():
        with suppress(FileNotFoundError):
            age = time.time() - os.stat(name, dir_fd=directory.handle, follow_symlinks=False).st_mtime
            if name.endswith(".db") and age > _STALE_SECONDS:
                directory.remove(name)
