# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The rows of the three lists, and the period that they are about."""

from __future__ import annotations

import hashlib
from collections import defaultdict
from collections.abc import Iterable
from enum import Enum
from typing import NamedTuple

from ...base.errors import ConfigError
from ...base.times import format_utc, parse_timestamp
from ...base.untrusted import DataError


class Part(str, Enum):
    """A list. The rows of AGENTS are never open."""

    ACCESS = "access"
    SECRETS = "secrets"
    INVISIBLE = "not visible"
    AGENTS = "own agents"


class Row(NamedTuple):
    """Something that an intruder may still use. It has no secret value.

    Attributes:
        path: where it is. Several rows can have one path.
        commands: they end it. An empty one stands for a command that cannot name its object.
        time: the Unix time of its creation, or 0 if Vault does not record it.
        fields: the fields of a secret that still have their value.
        power: orders the rows, the highest first.
        readers: the clients that the audit log shows reading it in the period.
        state: tells it from what else can have its name, such as the accessor of a token or the text of a policy.
        size: the number of the things that `group_rows` has joined.
    """

    part: Part
    path: str
    text: str
    commands: tuple[str, ...] = ()
    time: float = 0
    policies: tuple[str, ...] = ()
    fields: tuple[str, ...] = ()
    power: int = 0
    readers: tuple[str, ...] = ()
    state: str = ""
    size: int = 1

    @property
    def name(self) -> str:
        """The name by which an operator closes the row. It stays the same from run to run."""
        return f"row-{_digest(self.part.value, self.path, self.text, self.policies)[:10]}"

    @property
    def title(self) -> str:
        """The text, with the size of a group."""
        return f"{self.text} ({self.size})" if self.size > 1 and self.text else self.text

    def mark(self, field: str) -> str:
        """Return what a decision stores about this row in this state, or about one of its fields."""
        return _digest(self.part.value, self.path, self.text, self.policies, self.state, field)[:24]


def _digest(*parts: object) -> str:
    return hashlib.sha256(ascii(parts).encode()).hexdigest()


def group_rows(rows: Iterable[Row]) -> list[Row]:
    """Join the rows with one name, so that the logins of a client take one line."""
    groups = defaultdict(list)
    for row in rows:
        groups[row.part, row.path, row.text, row.policies].append(row)
    return [_join(group) if len(group) > 1 else group[0] for group in groups.values()]


def _join(group: list[Row]) -> Row:
    return group[0]._replace(
        commands=tuple(command for row in group for command in row.commands),
        time=min(row.time for row in group),
        fields=tuple(dict.fromkeys(field for row in group for field in row.fields)),
        size=len(group),
    )


class Period(NamedTuple):
    """The Unix times between which the intruder had access."""

    start: float
    end: float

    @classmethod
    def parse(cls, text: str) -> Period:
        """Raises ConfigError."""
        start, _dots, end = text.partition("..")
        try:
            period = cls(parse_timestamp(start), parse_timestamp(end))
        except DataError:
            period = cls(0, 0)
        if period.start >= period.end:
            raise ConfigError(
                f"vault_diff_intrusion is {text!r:.80}. Give the start and the later end, each with a time zone, such "
                "as 2026-11-23T12:00Z..2026-11-23T13:00Z."
            )
        return period

    def __str__(self) -> str:
        """Return the form that `parse` reads."""
        return f"{format_utc(self.start)}..{format_utc(self.end)}"
