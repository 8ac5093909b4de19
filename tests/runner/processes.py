# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Start the processes of the steps, measure their CPU time, and stop all of them on request."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Mapping
from pathlib import Path

from .model import ROOT

STOP_GRACE = 20.0
"""Seconds between the signals SIGINT, SIGTERM and SIGKILL to a step that has to stop."""

# Linux divides CPU time between sessions first ("autogroup"), so nice alone has no effect on the other layers.
NICE = ["sh", "-c", '(echo 10 >/proc/self/autogroup) 2>/dev/null; exec nice -n 10 "$@"', "sh"]

_CPU_TIME = str(Path(__file__).with_name("cpu_time.py"))


class StoppedError(Exception):
    """The run was interrupted."""


class Processes:
    """The running steps of all lanes."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._running: set[subprocess.Popen[str]] = set()
        self._stopped = threading.Event()

    def run(
        self, command: list[str], variables: Mapping[str, str], write: Callable[[str], None] | None
    ) -> tuple[int, float]:
        """Run a command, and return its exit code and CPU seconds. Raises StoppedError.

        `write` gets each line of the output. Without it, the output goes to the terminal.
        """
        with self._lock:
            if self._stopped.is_set():
                raise StoppedError
            process, cpu = _start(command, variables, is_captured=write is not None)
            self._running.add(process)
        # After an interrupt the process may still run, so it stays in the set, where `stop` finds it.
        for line in process.stdout or ():
            write(line.rstrip("\n"))
        code = process.wait()
        with self._lock:
            self._running.discard(process)
        with os.fdopen(cpu) as cpu_file:
            seconds = float(cpu_file.read() or 0)
        if self._stopped.is_set():
            raise StoppedError
        return code, seconds

    def stop(self) -> None:
        """Interrupt all steps, so that tests stop their servers. Terminate, then kill those that do not end."""
        self._stopped.set()
        with self._lock:
            running = list(self._running)
        for process in running:
            process.send_signal(signal.SIGINT)
        for signal_number in (signal.SIGTERM, signal.SIGKILL):
            deadline = time.monotonic() + STOP_GRACE
            while any(process.poll() is None for process in running) and time.monotonic() < deadline:
                time.sleep(0.1)
            # Signal the process group of each step, to reach its remaining children too.
            for process in running:
                try:
                    os.killpg(process.pid, signal_number)
                except ProcessLookupError:
                    continue


def _start(command: list[str], variables: Mapping[str, str], *, is_captured: bool) -> tuple[subprocess.Popen[str], int]:
    """Start a command. Return the process, and a descriptor that gives its CPU seconds after its end."""
    environment = {
        **os.environ,
        "PATH": f"{ROOT / '.venv' / 'bin'}{os.pathsep}{os.environ.get('PATH', os.defpath)}",
        "PYTHONPATH": str(ROOT / "tests"),
        "PYTHONUNBUFFERED": "1",
        # Ansible does not start under a locale that this system lacks.
        "LC_ALL": "C.UTF-8",
        # Keeps the files of the tools out of the developer's ~/.ansible.
        "ANSIBLE_HOME": str(ROOT / ".venv" / "ansible-home"),
        **variables,
    }
    read, write = os.pipe()
    process = subprocess.Popen(
        [sys.executable, "-I", _CPU_TIME, str(write), *command],
        cwd=ROOT,
        env={name: value for name, value in environment.items() if variables.get(name) != ""},
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE if is_captured else None,
        stderr=subprocess.STDOUT if is_captured else None,
        text=True,
        errors="replace",
        start_new_session=True,
        pass_fds=[write],
    )
    os.close(write)
    return process, read
