# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The record of one period: the operator's decisions, and the counts of each run. It allows no guessing of a secret.

A decision stores the marks of what it has closed, and its pattern is never applied again. A pattern would also close
the token that the intruder creates tomorrow.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any, Optional

from ...base.disk.files import damaged_file_error, read_own_json, write_json
from ...base.errors import ConfigError
from ...base.formats import check_format
from ...base.text import escape_line, join_names
from ...base.times import format_now
from ...base.untrusted import DataError, check_types
from ...report.model import Note
from ..objects.secrets_compare import Selection
from ..snapshot.manifest import taken_by
from .rows import Part, Row

FORMAT = 2
FILE = "record.json"
_DECISION = {"pattern": str, "reason": str, "closed": [str], "list": str}
_SCHEMA = {"decisions": [_DECISION], "runs": [dict], "access_ended_at": int, "listed": [str]}


@dataclass
class Record:
    """The content of FILE.

    Attributes:
        decisions: each has the operator's ``pattern`` and ``reason``, and the marks that it has ``closed``. One from
            format 1 has the ``list`` that it was for, and no marks.
        access_ended_at: the Unix time of the first state without access or secrets from the period, or 0.
        listed: the marks of what the last run has shown as open. Format 1 lacks them.
    """

    decisions: list[dict[str, Any]] = field(default_factory=list)
    runs: list[dict[str, Any]] = field(default_factory=list)
    access_ended_at: int = 0
    listed: list[str] = field(default_factory=list)

    @classmethod
    def load(cls, directory: Path) -> Record:
        """Raises FileError."""
        path, stored = directory / FILE, {}
        with suppress(FileNotFoundError):
            stored = read_own_json(path)
        check_format(stored, path, FORMAT)
        try:
            check_types(stored, _SCHEMA)
        except DataError as error:
            raise damaged_file_error(path, str(error)) from error
        for number, decision in enumerate(stored.get("decisions") or ()):
            for name in ("pattern", "reason", "list" if "list" in decision else "closed"):
                if not decision.get(name):
                    raise damaged_file_error(path, f"its decisions[{number}].{name} is missing or empty")
        return cls(**{name: stored[name] for name in _SCHEMA if stored.get(name)})

    def save(self, directory: Path) -> None:
        """Raises FileError."""
        write_json(directory / FILE, {"format": FORMAT, **asdict(self)})


class _Pattern:
    """An item of vault_diff_close: ROW, ROW#FIELD or #FIELD, where ROW is a name or a path. Raises ConfigError.

    Attributes:
        rows: the rows that it matches, by their names.
        closed: the marks that it closes.
        has_unseen: it matches something that the last run has not listed.
    """

    def __init__(self, text: str) -> None:
        row, sign, name = text.partition("#")
        if sign and not name:
            raise ConfigError(f"Cannot close {text!r:.80}: no field follows the #. Nothing was recorded.")
        self.text = text
        self.is_for_one_row = bool(row) and "*" not in row and not row.endswith("/")
        self._row, self._field = Selection([row or "*"]), Selection([name]) if name else None
        self.rows: dict[str, Row] = {}
        self.closed: set[str] = set()
        self.has_unseen = False

    def matches(self, row: Row, name: str, field_name: str) -> bool:
        if self._field and not (row.fields and self._field.matches(field_name)):
            return False
        return self._row.matches(row.path) or (self.is_for_one_row and self._row.matches(name))


class Decisions:
    """Applies the decisions of a record, and new `patterns`, to rows. Raises ConfigError."""

    def __init__(self, record: Record, patterns: Sequence[str] = (), reason: str = "") -> None:
        if patterns and not reason.strip():
            raise ConfigError("Cannot close rows without a reason. Nothing was recorded. Set vault_diff_reason.")
        self._record, self._reason = record, reason
        self._patterns = [_Pattern(text) for text in dict.fromkeys(patterns)]
        self._closed = {mark for decision in record.decisions for mark in decision.get("closed") or ()}
        self._seen = set(record.listed)
        self._listed: list[str] = []
        self._unmarked = {(one["list"], one["pattern"]) for one in record.decisions if "list" in one}
        self._still_valid: set[tuple[str, str]] = set()

    def apply(self, row: Row) -> Optional[Row]:
        """Return the part of a row that stays open."""
        if row.part is Part.AGENTS:
            return row
        name = row.name
        remaining = tuple(one for one in row.fields or ("",) if not self._close(row, name, one))
        if not remaining:
            return None
        return row._replace(fields=remaining) if len(remaining) < len(row.fields) else row

    def _close(self, row: Row, name: str, field_name: str) -> bool:
        """Return whether a field is closed. `field_name` is "" for a row without fields."""
        mark = row.mark(field_name)
        patterns = [one for one in self._patterns if one.matches(row, name, field_name)]
        for pattern in patterns:
            pattern.rows[name] = row
        if mark in self._closed or self._is_named_without_mark(row, field_name):
            return True
        if patterns and mark in self._seen:
            for pattern in patterns:
                pattern.closed.add(mark)
            return True
        for pattern in patterns:
            pattern.has_unseen = True
        self._listed.append(mark)
        return False

    def _is_named_without_mark(self, row: Row, field_name: str) -> bool:
        """A decision of format 1 holds only if it spells out a path that cannot stand for anything else."""
        if row.part is Part.ACCESS or row.state:
            return False
        named = self._unmarked & {(row.part.value, row.path), (row.part.value, f"{row.path}#{field_name}")}
        self._still_valid |= named
        return bool(named)

    def record(self) -> list[Note]:
        """Add the new decisions and the open rows to the record. Return a note for each pattern that falls short."""
        facts = {"reason": self._reason, "time": format_now(), "operator": taken_by()}
        for pattern in (one for one in self._patterns if one.closed):
            if pattern.is_for_one_row and len(pattern.rows) > 1:
                rows = [escape_line(f"{name} ({row.text or row.part.value})") for name, row in pattern.rows.items()]
                raise ConfigError(
                    f"Cannot close {pattern.text}: it is the path of several rows: {join_names(rows)}. Nothing was "
                    "recorded. Give the name of each row that you want to close."
                )
            self._record.decisions.append({"pattern": pattern.text, "closed": sorted(pattern.closed), **facts})
        self._record.listed = self._listed
        return list(self._iter_notes())

    def _iter_notes(self) -> Iterator[Note]:
        for pattern in self._patterns:
            if not pattern.rows:
                yield Note(f"{pattern.text} matches no open row, and was not recorded.")
            elif pattern.has_unseen:
                yield Note(f"{pattern.text} matches rows that are new since the last list. They stay open.")
        lapsed = sorted({pattern for _part, pattern in self._unmarked - self._still_valid})
        if lapsed and self._listed:
            text = "Decisions of an earlier release that close nothing, because they do not show which rows you saw"
            yield Note(f"{text}: {join_names(lapsed)}.")
