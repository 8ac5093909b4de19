# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The rows of the three lists, and the period that they are about."""

from __future__ import annotations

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
        path: the name by which an operator closes the row.
        commands: they end it.
        time: the Unix time of its creation, or 0 if Vault does not record it.
        fields: the fields of a secret that still have their value.
        power: orders the rows, the highest first.
        readers: the clients that the audit log shows reading it in the period.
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
