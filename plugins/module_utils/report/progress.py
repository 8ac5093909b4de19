# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Show which work is in progress: as a line that changes on a terminal, or as plain lines in a log."""

from __future__ import annotations

import time
from collections.abc import Callable

from ..base.text import escape_line

MAX_SILENCE = 8.0
"""Seconds after which a log gets a line, even if the work has not ended."""
_NOTABLE_SECONDS = 3.0
"""A quicker task leaves no line."""
_SETTLE_SECONDS = 0.4
"""The live line waits this long after other output, which may be a question."""
_TITLE_WIDTH = 48
ERASE = "\x1b[K"
_LIVE = "\x1b7\x1b[?7l{}\x1b[?7h\x1b8"
"""Text that does not wrap, and does not move the cursor. It thus never erases a question of ssh."""


class Progress:
    """The current step or task. The owner calls `tick` at least once a second.

    Attributes:
        detail: the transfer or the wait within that work.
        is_step: whether the work is a step of a procedure, which always leaves a line.
    """

    def __init__(
        self, write: Callable[[str], object], *, is_live: bool, clock: Callable[[], float] = time.monotonic
    ) -> None:
        self._write, self._is_live, self._clock = write, is_live, clock
        self._title = self.detail = ""
        self._began_at = self._output_at = clock()
        self._owes_line = self._is_drawn = self.is_step = False

    def begin(self, title: str, *, is_step: bool) -> None:
        """End the current work, and begin the next. An empty title shows nothing."""
        self._settle()
        self._title, self.is_step = title, is_step
        self.detail = ""
        self._began_at = self._clock()
        self._owes_line = bool(title)
        if is_step and not self._is_live:
            self._print(escape_line(title))

    def make_room(self) -> None:
        """Prepare for other output, which then follows the title of its work."""
        self._settle()
        self._output_at = self._clock()

    def tick(self) -> None:
        """Update the live line, or break a long silence."""
        if not self._title:
            return
        silence = self._clock() - self._output_at
        if self._is_live and silence >= _SETTLE_SECONDS:
            self._write(ERASE + _LIVE.format(self._format(self.detail)))
            self._is_drawn = True
        elif silence >= MAX_SILENCE:
            self._print(self._format(self.detail))

    def _settle(self) -> None:
        if self._is_drawn:
            self._write(ERASE)
            self._is_drawn = False
        is_notable = self.is_step or self._clock() - self._began_at >= _NOTABLE_SECONDS
        if self._owes_line and is_notable:
            self._print(self._format(""))
        self._owes_line = False

    def _format(self, detail: str) -> str:
        seconds = round(self._clock() - self._began_at)
        duration = f"{seconds:3} s" if seconds else " " * 5
        # A narrow terminal must have room for the detail.
        width = 0 if self._is_live and detail else _TITLE_WIDTH
        return escape_line(f"{self._title:<{width}} {duration}  {detail}".rstrip())

    def _print(self, line: str) -> None:
        self._write(f"{line}\n")
        self._owes_line = False
        self._output_at = self._clock()
