# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Show the progress of a long action: on the screen of a kit's callback, or else as plain lines."""

from __future__ import annotations

import os
import threading
from collections.abc import Iterator
from contextlib import contextmanager

from ansible.utils.display import Display

from ...module_utils.base import activity
from ...module_utils.report.progress import Progress
from . import screen

ASKING = threading.Lock()
"""Held while the operator types, so that no line interrupts the question."""


class TaskProgress:
    """The progress of the task in this worker."""

    def __init__(self, title: str) -> None:
        self._has_screen = os.environ.get(screen.OWNER) == str(os.getppid())
        self._lines = Progress(Display().display, is_live=False)
        self._lines.begin(title, is_step=False)
        # The task has its banner.
        self._lines.make_room()

    def begin_step(self, title: str) -> None:
        """Announce work within this task."""
        if self._has_screen:
            _send(screen.STEP, title)
        else:
            self._lines.begin(title, is_step=True)

    def begin_next_task(self, title: str) -> None:
        """Announce the work of the next tasks. Other callbacks print their names."""
        if self._has_screen:
            _send(screen.STEP, title)

    def tick(self) -> None:
        """Show the current activity."""
        previous, self._lines.detail = self._lines.detail, activity.describe()
        if ASKING.locked():
            self._lines.make_room()
        elif not self._has_screen:
            self._lines.tick()
        elif previous or self._lines.detail:
            _send(screen.DETAIL, self._lines.detail)


def _send(mark: str, text: str) -> None:
    Display().display(mark + text, screen_only=True)


@contextmanager
def showing_progress(title: str) -> Iterator[TaskProgress]:
    """Show the waits and the transfers of base/activity.py during the block."""
    progress = TaskProgress(title)
    with screen.ticking(progress.tick):
        yield progress
