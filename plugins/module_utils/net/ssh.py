# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Open a TCP connection from another host with OpenSSH. Nothing listens on this machine."""

from __future__ import annotations

import re
import shlex
import socket
import subprocess
from collections.abc import Sequence
from dataclasses import dataclass, field
from queue import Empty, SimpleQueue

from ..base.errors import CustodesError
from ..base.text import escape_line
from .addresses import format_host_port
from .deadline import start_in_thread

Address = tuple[str, int]

_OPENED = ("master session id", ": open confirm ")
"""Only the debug log tells that the channel is open. The first text is that of a shared connection."""
_NOT_OPENED = ("stdio forwarding failed", "Stdio forwarding request failed")
_SSH_FAILED = 255
_GREETED = "Remote protocol version"
_ABSENT = re.compile(r"Could not resolve hostname|connect to host .*: |open failed: connect failed|timed out")
"""The errors of ssh if no server was found, directly or behind a jump host."""


class SshError(CustodesError):
    """SSH gave no connection, so the state of the server is unknown. The message is a clause."""


class SshTimeoutError(SshError):
    """SSH did not finish in time."""


class ForwardingError(SshError):
    """The host did not open the channel."""


@dataclass(frozen=True)
class Ssh:
    """The login to one host. `timeout` is the time for a login in seconds."""

    program: str
    options: Sequence[str] = field(repr=False)
    host: str
    timeout: float

    def connect(self, address: Address) -> socket.socket:
        """Return a connection from the host to the address. Closing it ends the process of ssh.

        Raises:
            ConnectionRefusedError: the host has confirmed that nothing listens there.
            ForwardingError: a server listens there, but sshd does not forward to it.
            SshError: any other failure.
        """
        try:
            return self._forward(address)
        except ForwardingError:
            # A shared connection does not pass on the reason.
            self._check_listener(address)
        # The server may have started or stopped between two of these steps.
        try:
            return self._forward(address)
        except ForwardingError:
            self._check_listener(address)
            raise

    def resolve(self, name: str) -> list[str]:
        """Return the IP addresses that a name has on the host. Raises SshError."""
        output = self._run("getent", "ahosts", "--", name).stdout
        return sorted(set(re.findall(r"^([0-9a-f.:]+)\S* +STREAM", output, re.MULTILINE)))

    def may_be_up(self, seconds: float) -> bool:
        """Return False if no SSH server greets within that time. A refused login is a sign of life."""
        command = [*self._build("-o", "LogLevel=DEBUG1", "-o", "ControlMaster=no"), "true"]
        outcomes: SimpleQueue[bool] = SimpleQueue()
        try:
            process = _start(command, subprocess.DEVNULL, subprocess.DEVNULL)
        except SshError:
            return True
        start_in_thread(_await_greeting, process, outcomes)
        try:
            return outcomes.get(timeout=seconds)
        except Empty:
            process.terminate()
            return False

    def _forward(self, address: Address) -> socket.socket:
        command = self._build("-o", "LogLevel=DEBUG2", "-W", format_host_port(*address))
        ours, theirs = socket.socketpair()
        try:
            with theirs:
                self._wait_for_channel(_start(command, theirs.fileno(), theirs.fileno()))
        except SshError:
            ours.close()
            raise
        return ours

    def _wait_for_channel(self, process: subprocess.Popen[str]) -> None:
        outcomes: SimpleQueue[SshError | None] = SimpleQueue()
        start_in_thread(_follow, process, outcomes)
        try:
            error = outcomes.get(timeout=self.timeout)
        except Empty:
            error = self._give_up(process)
        if error:
            raise error

    def _check_listener(self, address: Address) -> None:
        result = self._run("bash", "-c", ': </dev/tcp/"$0"/"$1"', address[0], str(address[1]))
        if result.returncode == 0:
            return
        if "Connection refused" in result.stderr:
            raise ConnectionRefusedError("Connection refused")
        raise SshError(f"the host cannot connect to it either ({_quote(result.stderr)})")

    def _run(self, *words: str) -> subprocess.CompletedProcess[str]:
        command = [*self._build("-o", "LogLevel=ERROR"), shlex.join(["env", "LC_ALL=C", *words])]
        with _start(command, subprocess.DEVNULL, subprocess.PIPE) as process:
            try:
                output, errors = process.communicate(timeout=self.timeout)
            except subprocess.TimeoutExpired:
                raise self._give_up(process) from None
        if process.returncode == _SSH_FAILED:
            raise SshError(f"ssh failed ({_quote(errors)})")
        return subprocess.CompletedProcess(command, process.returncode, output, errors)

    def _give_up(self, process: subprocess.Popen[str]) -> SshError:
        process.terminate()
        return SshTimeoutError(f"no answer within {self.timeout:g} s")

    def _build(self, *own: str) -> list[str]:
        # The first value of an option counts, but these flags would still change the log level.
        options = [option for option in self.options if option not in ("-q", "-v", "-vv", "-vvv")]
        return [self.program, "-o", "BatchMode=yes", *own, *options, "-T", "--", self.host]


def _start(command: Sequence[str], stdin: int, stdout: int) -> subprocess.Popen[str]:
    """Start ssh without a terminal, so that a jump host cannot ask a question."""
    try:
        # pylint: disable-next=ansible-bad-function
        return subprocess.Popen(
            command, stdin=stdin, stdout=stdout, stderr=subprocess.PIPE, errors="replace", start_new_session=True
        )
    except OSError as error:
        raise SshError(f"cannot run {command[0]} ({error.strerror})") from None


def _follow(process: subprocess.Popen[str], outcomes: SimpleQueue[SshError | None]) -> None:
    """Report None when the channel opens, and an error when ssh ends."""
    messages = ""
    with process:
        for line in process.stderr or ():
            if not line.startswith("debug"):
                messages += line
            elif any(text in line for text in _OPENED):
                outcomes.put(None)
    is_rejected = any(text in messages for text in _NOT_OPENED)
    outcomes.put((ForwardingError if is_rejected else SshError)(f"ssh failed ({_quote(messages)})"))


def _await_greeting(process: subprocess.Popen[str], outcomes: SimpleQueue[bool]) -> None:
    """Report True when the server greets. When ssh ends, report whether the server may exist."""
    messages = ""
    with process:
        for line in process.stderr or ():
            if _GREETED in line:
                outcomes.put(True)
            elif not line.startswith("debug"):
                messages += line
    outcomes.put(process.returncode != _SSH_FAILED or not _ABSENT.search(messages))


def _quote(messages: str) -> str:
    return escape_line("; ".join(messages.strip().splitlines()[-3:]))[-400:] or "no message"
