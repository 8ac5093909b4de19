# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Notice a mass deletion during a replay, and find its beginning among the usual deletions."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass

from ..snapshot.counts import describe_key_loss
from ..snapshot.expiring import LastingKeys
from .events import PAUSE, get_area, get_table
from .machine import Position

_MINOR_MAGNITUDES = 3
"""A run is no part of the mass deletion if it is smaller than the largest one by more powers of two."""


@dataclass
class _Run:
    """Deletions in one area without a pause.

    Attributes:
        before: the position before the first one.
        before_unmount: the position before a change of a mount table that led up to it, or else `before`.
        created: the keys that the area gained between the two positions.
    """

    before: Position
    before_unmount: Position
    created: int
    began_at: float
    ended_at: float = 0
    loss: int = 0

    def is_over(self, now: float) -> bool:
        is_turnover = self.loss <= 0 and now - self.began_at > PAUSE
        return is_turnover or now - self.ended_at > PAUSE

    @property
    def beginning(self) -> Position:
        was_filled_after_change = self.created * 2 > self.loss
        return self.before if was_filled_after_change else self.before_unmount


class DeletionWatch:
    """Compare the number of lasting keys with its peak, because a snapshot could have been taken at any moment."""

    def __init__(self, position: Position, keys: LastingKeys, max_key_loss_percent: float) -> None:
        self._previous = self._before_table_change = position
        self._keys = keys
        self._peak = keys.count
        self._percent = max_key_loss_percent
        self._unmounting_until = float("-inf")
        self._created: Counter[bytes] = Counter()
        self._runs: dict[bytes, _Run] = {}
        self._beginnings: dict[int, Position] = {}
        """The earliest beginning of a run since the peak, by the magnitude of its loss."""

    def add(self, position: Position, changes: Iterable[tuple[bytes, int]]) -> str | None:
        """Take a step of `Machine.run`. Describe the loss of keys if it would flag a snapshot."""
        for key, added in changes:
            if get_table(key):
                # An unmount first marks the mount as unusable, then revokes its leases, and then deletes its keys.
                self._before_table_change = self._previous
                self._unmounting_until = position.time + PAUSE
                self._created.clear()
            lasting = self._keys.add(key, added) if added else 0
            if lasting > 0:
                self._add_creation(get_area(key))
            elif lasting < 0:
                self._add_deletion(get_area(key), position.time)
            elif added < 0 and position.time <= self._unmounting_until:
                self._unmounting_until = position.time + PAUSE
        self._previous = position
        if self._keys.count >= self._peak:
            self._peak = self._keys.count
            self._beginnings.clear()
        return describe_key_loss(self._keys.count, self._peak, self._percent)

    def find_beginning(self) -> Position:
        """Return the last position before the loss that `add` has described."""
        least = max(self._beginnings) - _MINOR_MAGNITUDES
        return min(position for magnitude, position in self._beginnings.items() if magnitude >= least)

    def _add_creation(self, area: bytes) -> None:
        self._created[area] += 1
        if area in self._runs:
            self._runs[area].loss -= 1

    def _add_deletion(self, area: bytes, now: float) -> None:
        is_unmounting = now <= self._unmounting_until
        run = self._runs.get(area)
        if run is None or run.is_over(now):
            before_unmount = self._before_table_change if is_unmounting else self._previous
            run = self._runs[area] = _Run(self._previous, before_unmount, self._created[area], now)
        run.ended_at = now
        run.loss = max(run.loss, 0) + 1
        magnitude = run.loss.bit_length()
        self._beginnings[magnitude] = min(run.beginning, self._beginnings.get(magnitude, run.beginning))
