# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep a line of progress below the output of ansible-playbook.

Ansible prints the text of a worker without calling a callback. So the screen takes the place of Python's standard
streams, where it sees all output in its order, including the marked lines of progress.py.
"""

from __future__ import annotations

import os
import sys
import termios
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from typing import Any, TextIO

from ...module_utils.base.playbooks import runner
from ...module_utils.report.progress import Progress

OWNER = "CUSTODES_SCREEN_PID"
"""The variable that names the process with a screen."""
STEP, DETAIL = "\x1e", "\x1f"
"""A line that begins with one of these is for the screen. Text from a host never has a control character."""
_TICK_SECONDS = 0.5
_OF_PROCEDURE = ("Step ", "On the ", "Continue ", "Give the hosts ")
"""Such tasks of the roles add nothing to the title of a step."""


class Screen:
    """The screen of this process, until `close`.

    Python's streams take a lock of Ansible, whose holder may wait for the screen. So no code that holds the screen's
    own lock may use them.
    """

    def __init__(self) -> None:
        self.has_text = False
        self._stdout = sys.stdout
        self._task = ""
        is_live = self._stdout.isatty() and os.environ.get("TERM", "dumb") != "dumb" and not runner.is_job()
        self._progress = Progress(self._draw, is_live=is_live)
        self._lock = lock = threading.RLock()
        # A worker must not inherit a lock that another thread holds.
        os.register_at_fork(before=lock.acquire, after_in_parent=lock.release, after_in_child=lock.release)
        os.environ[OWNER] = str(os.getpid())
        sys.stdout, sys.stderr = _Stream(sys.stdout, self._write), _Stream(sys.stderr, self._write)
        self._stack = ExitStack()
        self._stack.enter_context(ticking(self._tick))

    def begin_task(self, name: str) -> None:
        """Show a task. Within a step of a procedure, its name is only a detail."""
        with self._lock:
            if self._progress.is_step:
                is_plumbing = name.startswith(_OF_PROCEDURE)
                self._progress.detail = self._task = "" if is_plumbing else name
            elif name.startswith(("Validating arguments", "Step 1 - ")):
                self._progress.begin("Read the settings", is_step=False)
            else:
                self._progress.begin(name, is_step=False)

    def end_play(self) -> None:
        """End the current step or task."""
        with self._lock:
            self._task = ""
            self._progress.begin("", is_step=False)

    def close(self) -> None:
        """Remove the live line. Only an interrupted run ends within a step."""
        self._stack.close()
        was_interrupted = self._progress.is_step
        self.end_play()
        if was_interrupted:
            self._draw("The run has stopped within a step. To continue, run the same command in the same directory.\n")

    def _write(self, stream: TextIO, text: str) -> None:
        mark, content = text[:1], text[1:].strip()
        with self._lock:
            if mark == STEP:
                self._task = ""
                self._progress.begin(content, is_step=True)
            elif mark == DETAIL:
                self._progress.detail = content or self._task
            else:
                self.has_text |= stream is self._stdout
                self._progress.make_room()
        if mark not in (STEP, DETAIL):
            # An error would end Ansible's thread for the results, and the run would wait for that thread forever.
            with suppress(OSError):
                stream.write(text)
                stream.flush()

    def _draw(self, text: str) -> None:
        # A terminal that has gone must not end a recovery.
        with suppress(OSError):
            os.write(self._stdout.fileno(), text.encode(errors="replace"))

    def _tick(self) -> None:
        with self._lock:
            if _is_asking():
                self._progress.make_room()
            else:
                self._progress.tick()


class _Stream:
    def __init__(self, stream: TextIO, write: Callable[[TextIO, str], None]) -> None:
        self._stream, self._write = stream, write

    def write(self, text: str) -> int:
        self._write(self._stream, text)
        return len(text)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._stream, name)


def _is_asking() -> bool:
    """Return whether a prompt reads the terminal. Ansible then reads single keys, and getpass turns the echo off."""
    try:
        is_in_foreground = os.tcgetpgrp(0) == os.getpgrp()
        flags = termios.tcgetattr(0)[3]
    except (OSError, termios.error):
        return False
    is_ordinary = flags & termios.ICANON and flags & termios.ECHO
    return is_in_foreground and not is_ordinary and not runner.is_job()


@contextmanager
def ticking(tick: Callable[[], None]) -> Iterator[None]:
    """Call a function twice a second during the block."""
    has_ended = threading.Event()

    def repeat() -> None:
        while not has_ended.wait(_TICK_SECONDS):
            tick()

    thread = threading.Thread(target=repeat, daemon=True)
    thread.start()
    try:
        yield
    finally:
        has_ended.set()
        thread.join()
