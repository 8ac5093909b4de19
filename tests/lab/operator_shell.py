# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a command as an operator does: on a terminal, where each question gets its answer when it appears."""

from __future__ import annotations

import os
import re
import select
import signal
import subprocess
import sys
import termios
import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from .playbook import ROOT
from .processes import LabError

_CONTROL = re.compile(r"\x1b7.*?\x1b8|\x1b(\[[\d;?]*[A-Za-z]?|\(B)|\r")
"""Everything that does not stay on the screen, including the live line of a kit."""


@dataclass(frozen=True)
class Transcript:
    """The result of a command. `asked` has the patterns of the questions, in their order."""

    rc: int
    output: str
    asked: list[str]
    seconds: float


def list_notes(output: str) -> list[str]:
    """Return the notes on a screen, each as one line."""
    blocks = re.findall(r"(?m)^Notes:\n((?:  .*\n)+)", output)
    return [" ".join(item.split()) for block in blocks for item in re.split(r"(?m)^  - ", block) if item]


def create_home(home: Path, *, has_collection: bool) -> dict[str, str]:
    """Create an empty home directory, and return the environment of a login with the Python packages."""
    home.mkdir(mode=0o700, parents=True, exist_ok=True)
    if has_collection:
        (home / ".ansible").mkdir()
        (home / ".ansible" / "collections").symlink_to(ROOT / ".venv" / "collections")
    return {
        "PATH": os.pathsep.join([str(Path(sys.executable).parent), os.environ.get("PATH", os.defpath)]),
        "HOME": str(home),
        "LANG": "C.UTF-8",
        "TERM": "xterm",
        "AWS_EC2_METADATA_DISABLED": "true",
    }


def type_command(
    command: str,
    cwd: Path,
    env: Mapping[str, str],
    answers: Mapping[str, str],
    *,
    show: Callable[[str], object] = len,
    before_answer: Callable[[str], object] = len,
    timeout: float = 1800,
) -> Transcript:
    """Run one program with its arguments, in the syntax of the shell.

    Args:
        answers: the text to type, by a regular expression for the question. The first match applies.
        show: receives the output as it arrives.
        before_answer: receives the pattern of each question while the program waits for the answer.

    Raises:
        LabError: a question has no answer, or the command does not end in time.
    """
    keyboard, device = os.openpty()
    termios.tcsetwinsize(device, (50, 160))
    started, output, answered_to, asked = time.monotonic(), "", 0, []
    # The first terminal that a new session opens becomes its controlling terminal.
    shell = ["sh", "-c", f"exec {command} <>{os.ttyname(device)} >&0 2>&0"]
    process = subprocess.Popen(shell, cwd=cwd, env=dict(env), start_new_session=True)
    try:
        while True:
            select.select([keyboard], [], [], 0.1)
            # In this order, the output includes the question that the program waits at, and its last words.
            status, is_waiting, data = process.poll(), _is_waiting(process.pid, device), b""
            while select.select([keyboard], [], [], 0)[0]:
                data += os.read(keyboard, 65536)
            show(text := _CONTROL.sub("", data.decode(errors="replace")))
            output += text
            if status is not None:
                return Transcript(status, output, asked, time.monotonic() - started)
            if time.monotonic() - started > timeout:
                raise LabError(f"`{command}` did not end within {timeout:g} s:\n{output[-5000:]}")
            unanswered = output[answered_to:].strip()
            # The terminal echoes a visible answer before the program has read it.
            echo = f"{answers[asked[-1]]}^M".strip() if asked else ""
            if is_waiting and not data and not echo.startswith(unanswered):
                question = unanswered.rpartition("***\n")[2].rpartition("\n\n")[2]
                # In a kit, no banner separates a question from the plan above it.
                parts = (question.rpartition("\n")[2], question)
                pattern = next((one for part in parts for one in answers if re.search(one, part)), None)
                if pattern is None or asked.count(pattern) == 5:
                    raise LabError(f"`{command}` stopped at a question that has no answer:\n{output[-5000:]}")
                before_answer(pattern)
                os.write(keyboard, f"{answers[pattern]}\r".encode())
                asked.append(pattern)
                answered_to = len(output)
    finally:
        if process.poll() is None:
            os.killpg(process.pid, signal.SIGKILL)
            process.wait()
        os.close(keyboard)
        os.close(device)


def _is_waiting(pid: int, device: int) -> bool:
    """Return whether the program reads a hidden answer. Ansible discards the input that arrives earlier."""
    modes = termios.tcgetattr(device)[3]
    if modes & termios.ICANON:
        return not modes & termios.ECHO
    with suppress(OSError):
        flags = re.findall(r"flags:\s*(\d+)", Path(f"/proc/{pid}/fdinfo/0").read_text())[0]
        return bool(int(flags, 8) & os.O_NONBLOCK)
    return False
