# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The lines that a backend has stored for one host."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple, Optional, Protocol

from .keys import Key, find_host
from .period import Span


class Senders(NamedTuple):
    """What the lines of a host have in common.

    Attributes:
        own_names: the names that the host has had.
        names: the values of the fields hostname and HOSTNAME. Empty if there are too many.
        has_unnamed: whether a line has neither field.
        fields: the names of all their fields. Empty if there are too many.
        stamps: the span of their own values of @timestamp, if they have any. An index keeps that time instead.
    """

    own_names: Sequence[str]
    names: Sequence[str]
    has_unnamed: bool
    fields: Sequence[str]
    stamps: Sequence[Span]

    def may_have(self, record: Mapping[str, Any]) -> bool:
        """Return whether a backend's record can be one of these lines."""
        name = find_host(record)
        return not self.names or (name in self.names if isinstance(name, str) else self.has_unnamed)


class Stored(Protocol):
    """A backend. `notes` has what its operator should know about the searches.

    Each method raises LogsError, and DataError, LookupError, TypeError or ValueError for an invalid response.
    """

    notes: list[str]

    def read_keys(self, spans: Sequence[Span]) -> Iterator[Key]:
        """Yield the lines that the host has logged in some spans, each with the time that the backend has kept."""

    def find_oldest(self, span: Span) -> Optional[int]:
        """Return the time of the oldest line of any host in a span, or None."""
