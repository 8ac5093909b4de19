# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The lines that a backend has stored for one host."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple, Optional, Protocol

from .keys import Key
from .period import Period, Span


class Senders(NamedTuple):
    """What the lines of a host have in common.

    Attributes:
        own_names: the names that the host has had.
        names: the values of the fields hostname and HOSTNAME. Empty if there are too many.
        has_unnamed: whether a line has neither field.
        has_parsed: whether a filter has turned the text of a line into fields.
    """

    own_names: Sequence[str]
    names: Sequence[str]
    has_unnamed: bool
    has_parsed: bool


class Stored(Protocol):
    """`read_keys` may also return lines of other hosts. That costs time, and changes no account.

    Each method raises LogsError, and DataError, LookupError, TypeError or ValueError for an invalid response.
    """

    def count(self, period: Period) -> Optional[Mapping[int, int]]:
        """Return the number of lines in each interval, or None if the backend cannot count this host's lines."""

    def read_keys(self, span: Span) -> Iterator[Key]:
        """Yield the lines of a span."""

    def find_oldest(self, span: Span) -> Optional[int]:
        """Return the time of the oldest line of any host in a span, or None."""
