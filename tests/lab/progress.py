# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Show the progress of a demonstration: numbered parts, and a line with the duration of each task or playbook step."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
import threading
import time
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import BinaryIO

from .operator_shell import type_command
from .pki import write_private
from .playbook import ROOT, Playbook, ansible_playbook
from .processes import LabError

_CALLBACKS = Path(__file__).with_name("callback_plugins")
_WIDTH = 79
"""Width of the text before the duration, in columns."""


class Progress:
    """The output of a demonstration with a known number of parts.

    Args:
        parts: the number of parts.
        verbose: show all of Ansible's output instead of one line for each step of a playbook.
    """

    def __init__(self, parts: int, *, verbose: bool) -> None:
        self._parts = parts
        self._part = 0
        self._verbose = verbose
        self._redraws = sys.stdout.isatty() and not verbose

    def part(self, title: str) -> None:
        """Begin the next part."""
        self._part += 1
        self.line(f"\n[{self._part}/{self._parts}] {title}")

    def line(self, text: str = "") -> None:
        """Write a line."""
        self._erase()
        print(text, flush=True)

    def note(self, text: str) -> None:
        """Write a line about the part."""
        self.line(f"  {text}")

    @contextmanager
    def task(self, name: str) -> Iterator[None]:
        """Show a running task, and its duration when it ends."""
        start_time = time.monotonic()
        self.now(name)
        yield
        self.took(name, time.monotonic() - start_time)

    def now(self, text: str) -> None:
        """Show the current task on a terminal. The next line replaces it."""
        if self._redraws:
            sys.stdout.write(f"\r\033[K  {text[: _WIDTH - 6]} ...")
            sys.stdout.flush()

    def took(self, name: str, seconds: float) -> None:
        """Write the name and the duration of a finished task."""
        self.line(f"  {name:<{_WIDTH - 2}} {seconds:>5.1f} s")

    def play(self, playbook: Playbook) -> None:
        """Run a playbook, with a line for each step that is not skipped.

        Raises:
            LabError: the playbook failed. Its whole output is shown, and the message has the failed task and the
            reason.
        """
        variables = playbook.directory.with_suffix(".json")
        write_private(variables, json.dumps(dict(playbook.variables)).encode())
        self.note(f"$ ansible-playbook -i inventory {playbook.name} -e @{variables.name}")
        log_file = playbook.directory.with_suffix(".log")
        with log_file.open("wb") as log:
            steps = _Steps(None if self._verbose else self)
            status = _run(playbook, variables, None if self._verbose else log, steps)
        self._erase()
        if status != 0:
            if not self._verbose:
                self.line(f"\n{log_file.read_text(errors='replace')}")
            raise LabError(f"{playbook.name} exited with {status}{steps.failure}")

    def type(
        self, command: str, cwd: Path, env: Mapping[str, str], answers: Mapping[str, str], *, shows_screen: bool = False
    ) -> None:
        """Run a command on a terminal, and answer its questions. Raises LabError if it fails, after its output."""
        shows_all = self._verbose or shows_screen

        def show(text: str) -> None:
            if shows_all:
                print(text, end="", flush=True)
            elif tasks := re.findall(r"TASK \[(?:.* : )?(.*)\]|(\[\d/7\].*)", text):
                self.now("".join(tasks[-1]))

        self.note(f"$ {command}")
        run = type_command(command, cwd, env, answers, show=show)
        if run.rc != 0:
            self.line("" if shows_all else f"\n{run.output}")
            raise LabError(f"`{command}` exited with {run.rc}")
        check_not_masked(run.output, f"the output of `{command}`")
        self.took("Done", run.seconds)

    def _erase(self) -> None:
        if self._redraws:
            sys.stdout.write("\r\033[K")


def check_not_masked(text: str, source: str) -> None:
    """Raise LabError if ansible-core 2.22 has masked a word. No secret belongs into a plan, a result or a page."""
    if masked := [line.strip() for line in text.splitlines() if "$REDACTED$" in line]:
        raise LabError("\n".join([f"Ansible has masked words in {source}:", *masked]))


class _Steps:
    """The steps of one run of ansible-playbook, from the events of the callback `progress`.

    Args:
        progress: shows the steps; None if the run shows all of Ansible's output.

    Attributes:
        failure: the last failed task and the reason, worded to complete a sentence.
    """

    def __init__(self, progress: Progress | None) -> None:
        self.failure = ""
        self._progress = progress
        self._began = time.monotonic()
        self._step = self._task = ""
        self._worked = False

    def read(self, descriptor: int) -> None:
        """Show each event until the other end of the pipe is closed."""
        with os.fdopen(descriptor) as events:
            for event in map(json.loads, events):
                if event["event"] == "begin":
                    self._begin(event["step"], event["task"])
                elif event["event"] == "done":
                    self._worked = True
                else:
                    self.failure = f": the task '{self._task}' failed on {event['host']}:\n{event['message']}"
        self._end()

    def _begin(self, step: str, task: str) -> None:
        if step != self._step:
            self._end()
            self._step, self._worked = step, False
        self._task = task
        if self._progress:
            self._progress.now(f"{step}: {task}")

    def _end(self) -> None:
        now = time.monotonic()
        if self._worked and self._progress:
            self._progress.took(self._step, now - self._began)
            self._began = now


def _run(playbook: Playbook, variables: Path, output: BinaryIO | None, steps: _Steps) -> int:
    """Run ansible-playbook with the callback. Returns its exit status."""
    read_fd, write_fd = os.pipe()
    reader = threading.Thread(target=steps.read, args=(read_fd,), daemon=True)
    reader.start()
    environment = {
        **playbook.environment,
        "ANSIBLE_CALLBACKS_ENABLED": "progress",
        "ANSIBLE_CALLBACK_PLUGINS": str(_CALLBACKS),
        "LAB_PROGRESS_FD": str(write_fd),
    }
    command = [*ansible_playbook(), "-i", str(playbook.inventory), str(ROOT / playbook.name), "-e", f"@{variables}"]
    try:
        status = subprocess.run(
            command,
            cwd=playbook.cwd,
            # Ansible refuses to start with a non-blocking stdin.
            stdin=subprocess.DEVNULL,
            env=environment,
            pass_fds=[write_fd],
            stdout=output,
            stderr=None if output is None else subprocess.STDOUT,
            check=False,
        ).returncode
    finally:
        os.close(write_fd)
    # A remaining child process may keep the other end of the pipe open.
    reader.join(5)
    return status


def table(rows: Iterable[tuple[str, str]]) -> list[str]:
    """Return lines with the first column as wide as its longest text."""
    rows = list(rows)
    width = max(len(name) for name, _text in rows)
    return [f"  {name:<{width}}  {text}" for name, text in rows]
