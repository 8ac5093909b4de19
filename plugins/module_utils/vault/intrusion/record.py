# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The record of one period: the operator's decisions, and the counts of each run. It has no value and no hash."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any, Optional

from ...base.disk.files import damaged_file_error, read_own_json, write_json
from ...base.errors import ConfigError
from ...base.formats import check_format
from ...base.times import format_now
from ...base.untrusted import DataError, check_types
from ..objects.secrets_compare import Selection
from ..snapshot.manifest import taken_by
from .rows import Part, Row

FORMAT = 1
FILE = "record.json"
_SCHEMA = {"decisions": [{"pattern": str, "list": str, "reason": str}], "runs": [dict], "access_ended_at": int}


@dataclass
class Record:
    """The content of FILE.

    Attributes:
        decisions: each has a ``pattern``, which is PATH or PATH#FIELD, the ``list`` that it is for, and a ``reason``.
        access_ended_at: the Unix time of the first state without access or secrets from the period, or 0.
    """

    decisions: list[dict[str, Any]] = field(default_factory=list)
    runs: list[dict[str, Any]] = field(default_factory=list)
    access_ended_at: int = 0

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
        return cls(**{name: stored[name] for name in _SCHEMA if stored.get(name)})

    def save(self, directory: Path) -> None:
        """Raises FileError."""
        write_json(directory / FILE, {"format": FORMAT, **asdict(self)})


class Decisions:
    """Applies the decisions of a record, and new `patterns`, to rows. Raises ConfigError.

    A decision holds only for the lists in which it has closed a row. A role that is harmless as access may still get a
    stolen secret back.
    """

    def __init__(self, record: Record, patterns: Sequence[str] = (), reason: str = "") -> None:
        if patterns and not reason.strip():
            raise ConfigError("Cannot close rows without a reason. Nothing was recorded. Set vault_diff_reason.")
        self._record, self._patterns, self._reason = record, patterns, reason
        self._known = [(decision["pattern"], decision["list"]) for decision in record.decisions]
        new = [(pattern, part.value) for pattern in patterns for part in Part if part is not Part.AGENTS]
        self._rules = [(key, *_parse(key[0])) for key in dict.fromkeys([*self._known, *new])]
        self._used: set[tuple[str, str]] = set()

    def apply(self, row: Row) -> Optional[Row]:
        """Return the part of a row that stays open."""
        for key, paths, names in self._rules:
            if key[1] != row.part or not paths.matches(row.path):
                continue
            fields = tuple(name for name in row.fields if not names.matches(name)) if names else ()
            if names and fields == row.fields:
                continue
            self._used.add(key)
            if not fields:
                return None
            row = row._replace(fields=fields)
        return row

    def record(self) -> list[str]:
        """Add the new decisions to the record. Return the patterns that have closed nothing."""
        facts = {"reason": self._reason, "time": format_now(), "operator": taken_by()}
        for pattern, part in sorted(self._used.difference(self._known)):
            self._record.decisions.append({"pattern": pattern, "list": part, **facts})
        effective = dict([*self._known, *self._used])
        return [pattern for pattern in self._patterns if pattern not in effective]


def _parse(pattern: str) -> tuple[Selection, Optional[Selection]]:
    path, _mark, name = pattern.partition("#")
    return Selection([path or "*"]), Selection([name]) if name else None
