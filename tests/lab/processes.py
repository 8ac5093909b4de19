# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Start, monitor and stop the servers of the lab. They end when the process that started them ends."""

from __future__ import annotations

import ctypes
import os
import random
import signal
import socket
import subprocess
import time
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import BinaryIO, ClassVar

# These ports are below the ephemeral range, so no outgoing connection takes a port while its server is down. Each
# layer of `make test` and each of its pytest-xdist workers (gw0, gw1, ...) has its own range of ports.
_PORT_RANGE = int(os.environ.get("LAB_PORT_RANGE", "5")) + int(os.environ.get("PYTEST_XDIST_WORKER", "gw0")[2:])
_FIRST_PORT = 10000 + 1400 * (_PORT_RANGE % 16)
_PORTS = range(_FIRST_PORT, _FIRST_PORT + 1400)
_PR_SET_PDEATHSIG = 1
_POLL_SECONDS, _MAX_POLL_SECONDS = 0.05, 0.3

_libc = ctypes.CDLL(None, use_errno=True)
_used_ports: set[int] = set()
# The kernel signals a child when the THREAD that forked it ends. This thread lives as long as the process.
_spawner = ThreadPoolExecutor(max_workers=1, thread_name_prefix="lab-spawner")


class LabError(Exception):
    """An operation of the lab failed. The message contains the end of the relevant log."""


class UnavailableError(LabError):
    """This machine cannot get a server. The tests that need it are skipped, and the message says how to get it."""


def free_port() -> int:
    """Return a free TCP port of 127.0.0.1 that this process has not returned before."""
    return free_ports(1)[0]


def _is_free(port: int) -> bool:
    if port in _used_ports or port not in _PORTS:
        return False
    with socket.socket() as probe:
        try:
            probe.bind(("127.0.0.1", port))
        except OSError:
            return False
    return True


def free_ports(count: int) -> range:
    """Return consecutive ports, each as `free_port` would."""
    for first in random.sample(_PORTS, len(_PORTS)):
        ports = range(first, first + count)
        if all(map(_is_free, ports)):
            _used_ports.update(ports)
            return ports
    raise LabError(f"no free port on 127.0.0.1 in {_PORTS.start}-{_PORTS.stop - 1}")


def wait_for(what: str, condition: Callable[[], bool], timeout: float = 60.0) -> None:
    """Poll `condition` until it is true. Raises LabError after `timeout` seconds."""
    deadline = time.monotonic() + timeout
    while True:
        cpu_before = time.thread_time()
        if condition():
            return
        if time.monotonic() > deadline:
            raise LabError(f"Timeout after {timeout:g} s while waiting for: {what}")
        # An expensive condition, such as a TLS request to each node, must not take the CPU from the servers.
        cpu_seconds = time.thread_time() - cpu_before
        time.sleep(min(max(_POLL_SECONDS, 30 * cpu_seconds), _MAX_POLL_SECONDS))


def tail(file: Path, lines: int = 20) -> str:
    """Return the last lines of a text file, or a note if it is empty or missing."""
    text = file.read_text(errors="replace") if file.exists() else ""
    return "\n".join(text.splitlines()[-lines:]) or "(nothing was logged)"


def die_with_parent(parent: int, death_signal: signal.Signals = signal.SIGKILL) -> None:
    """Make the kernel send this process `death_signal` when its parent, which has this process ID, ends."""
    _libc.prctl(_PR_SET_PDEATHSIG, int(death_signal))
    if os.getppid() != parent:
        os._exit(1)


def spawn(
    command: Sequence[str],
    output: BinaryIO,
    *,
    env: Mapping[str, str],
    cwd: Path,
    stdin: int = subprocess.DEVNULL,
    death_signal: signal.Signals = signal.SIGKILL,
) -> subprocess.Popen[bytes]:
    """Start a program in a new session. The kernel sends it `death_signal` when this process ends."""
    parent = os.getpid()

    def popen() -> subprocess.Popen[bytes]:
        return subprocess.Popen(
            list(command),
            stdin=stdin,
            stdout=output,
            stderr=subprocess.STDOUT,
            env=dict(env),
            cwd=cwd,
            start_new_session=True,
            # Safe with threads, because it only calls functions that were loaded before the fork.
            preexec_fn=lambda: die_with_parent(parent, death_signal),  # noqa: PLW1509
        )

    return _spawner.submit(popen).result()


class Server:
    """One server process with its command, environment, log and readiness check.

    The environment contains only `env` and PATH, so that variables of the caller (VAULT_*, AWS_*, proxies) do not
    affect a test.
    """

    stop_signal = signal.SIGTERM
    death_signal = signal.SIGKILL
    base_env: ClassVar[dict[str, str]] = {}
    """Environment of all servers. The integration tests use it to save CPU time."""

    def __init__(
        self,
        name: str,
        command: Sequence[str],
        directory: Path,
        *,
        ready: Callable[[], bool],
        env: Mapping[str, str] | None = None,
    ) -> None:
        self.name = name
        self.command = list(command)
        self.directory = directory
        self.cwd = directory
        self.log_file = directory / f"{name}.log"
        self._ready = ready
        self.env = {"PATH": os.environ.get("PATH", os.defpath), "HOME": str(directory), **self.base_env, **(env or {})}
        self._process: subprocess.Popen[bytes] | None = None

    @property
    def pid(self) -> int | None:
        """The process ID, or None if the server does not run."""
        return self._process.pid if self._process is not None and self._process.poll() is None else None

    @property
    def running(self) -> bool:
        """Whether the process exists, even if it is paused."""
        return self.pid is not None

    def launch(self) -> None:
        """Start the process, unless it is running, and return immediately."""
        if self.running:
            return
        self.directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        with self.log_file.open("ab") as log:
            try:
                self._process = spawn(self.command, log, env=self.env, cwd=self.cwd, death_signal=self.death_signal)
            except OSError as error:
                raise LabError(f"Cannot start {self.name} with {self.command[0]}: {error}") from error

    def wait_ready(self, timeout: float = 60.0) -> None:
        """Wait until the server is ready. Raises LabError with the end of its log if it exits or takes too long."""
        deadline = time.monotonic() + timeout
        while True:
            if self._process is None:
                raise LabError(f"{self.name} was not started")
            status = self._process.poll()
            if status is not None:
                raise LabError(f"{self.name} exited with {status} while starting.\n{self._explain()}")
            if self._ready():
                return
            if time.monotonic() > deadline:
                self.kill()
                raise LabError(f"{self.name} was not ready after {timeout:g} s and was killed.\n{self._explain()}")
            time.sleep(_POLL_SECONDS)

    def start(self, timeout: float = 60.0) -> None:
        """Start the server and wait until it is ready. Raises LabError like `wait_ready`."""
        self.launch()
        self.wait_ready(timeout)

    def stop(self, grace: float = 15.0) -> None:
        """Stop the server gracefully. Kill it after `grace` seconds."""
        if self._process is None:
            return
        self._signal(self.stop_signal)
        self._signal(signal.SIGCONT)
        try:
            self._process.wait(grace)
        except subprocess.TimeoutExpired:
            self.kill()

    def kill(self) -> None:
        """Kill the server and its child processes, and wait until the server has ended."""
        if self._process is not None:
            self._signal(signal.SIGKILL, group=True)
            self._process.wait()

    def pause(self) -> None:
        """Pause the server: it accepts connections but does not answer."""
        self._signal(signal.SIGSTOP, group=True)

    def resume(self) -> None:
        """Resume a paused server."""
        self._signal(signal.SIGCONT, group=True)

    def log_tail(self, lines: int = 20) -> str:
        """Return the last lines of the server log."""
        return tail(self.log_file, lines)

    def _signal(self, number: signal.Signals, *, group: bool = False) -> None:
        pid = self.pid
        if pid is None:
            return
        if group:
            os.killpg(pid, number)
        else:
            os.kill(pid, number)

    def _explain(self) -> str:
        return f"The end of {self.log_file}:\n{self.log_tail()}"
