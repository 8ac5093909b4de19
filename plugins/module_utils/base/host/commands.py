# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a program on this host. A core takes a `Runner`: its task's ``run_program``, or the function of this file."""

from __future__ import annotations

import os
import subprocess
from collections.abc import Mapping, Sequence
from typing import NamedTuple, Protocol

from ..errors import CustodesError, ServiceError
from ..text import shorten_output

TIMED_OUT, NOT_STARTED = 124, 127
"""The exit codes of timeout(1), and of a shell that does not find the program."""


class Completed(NamedTuple):
    """A program that has ended.

    Attributes:
        status: the exit code, TIMED_OUT or NOT_STARTED.
        stdout: the standard output. Parse only this one, because a program may also print warnings.
        stderr: the standard error, or the reason why the program has not started.
    """

    status: int
    stdout: str = ""
    stderr: str = ""

    @property
    def output(self) -> str:
        """Both streams."""
        return "\n".join(filter(None, (self.stdout, self.stderr)))

    @property
    def reason(self) -> str:
        """The program's words about a failure, as one line for a message."""
        return shorten_output(self.stderr or self.stdout)


class Runner(Protocol):
    """Runs a program without a shell, and raises nothing. `environment` adds to the variables of this process."""

    def __call__(
        self, command: Sequence[str], environment: Mapping[str, str] | None = None, stdin: str | None = None
    ) -> Completed:
        """Return when the program has ended."""


def run_program(
    command: Sequence[str],
    environment: Mapping[str, str] | None = None,
    stdin: str | None = None,
    *,
    timeout: float | None = None,
    has_terminal: bool = True,
) -> Completed:
    """The `Runner` outside of a task. `timeout` is in seconds. Without a terminal, a program can ask only `stdin`."""
    try:
        # pylint: disable-next=ansible-bad-function
        process = subprocess.run(
            command,
            env={**os.environ, **(environment or {})},
            input=(stdin or "").encode(),
            capture_output=True,
            timeout=timeout,
            start_new_session=not has_terminal,
            check=False,
        )
    except subprocess.TimeoutExpired:
        return Completed(TIMED_OUT, "", f"timeout after {timeout:g} s")
    except OSError as error:
        return Completed(NOT_STARTED, "", f"{command[0]}: {error.strerror}")
    stdout, stderr = (stream.decode(errors="replace") for stream in (process.stdout, process.stderr))
    return Completed(process.returncode, stdout, stderr)


def require(run: Runner, command: Sequence[str], error: type[CustodesError] = ServiceError) -> str:
    """Return the standard output of a command that has no secrets. Raises `error` if it fails."""
    result = run(command)
    if result.status:
        shown = " ".join(word for word in command if word != "--")
        raise error(f"{shown:.200} failed with status {result.status}: {result.reason.rstrip('.') or 'no output'}.")
    return result.stdout
