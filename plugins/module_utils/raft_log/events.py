# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the changes in the log that help an operator to choose the second before a mistake."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from .entries import Entry


@dataclass
class Event:
    """A notable change.

    Attributes:
        kind: ``mounts``, ``auth_methods``, ``policy`` or ``deletion``.
        index: the index of its first entry.
        time: the Unix time of that entry.
        description: such as "policy admin deleted".
    """

    kind: str
    index: int
    time: float
    description: str


def find_events(entries: Iterable[Entry]) -> list[Event]:
    """Return the events in consecutive entries, oldest first. They end at an unknown operation."""
    raise NotImplementedError
