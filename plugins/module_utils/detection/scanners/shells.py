# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find reverse shells, bind shells, and shells that a web, application or database server has started."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from contextlib import suppress

from ...proc.procfs import Proc
from .applications import ServerFinder
from .signs import Process, Sign, get_kind

RULE = "process.reverse_shell"
KINDS = ("shell", "interpreter", "relay", "downloader", "wrapper", "filter")
MAX_FILTERS = 4
"""Maximum number of programs such as cat to follow in a pipeline."""

_RELAY_OPTION = r"(?:-[a-zA-Z]*[ec](?:/.*)?|--(?:sh-|lua-)?exec(?:=.*)?)"
_OPENS_SOCKET = r"(?i)sock|/inet[46]?/|\bnet\b|\.connect\("
_RUNS_COMMAND = r"dup2|subprocess|popen|proc_open|spawn|system|exec|passthru|/bin/\w*sh|\|& *getline|`"


class ShellChecker:
    """Checks the processes of one scan, and remembers their pipes."""

    def __init__(self, proc: Proc) -> None:
        self._proc = proc
        self._servers = ServerFinder(proc)
        self._shells: list[tuple[Process, str, str]] = []
        self._filters: dict[str, str] = {}
        self._from_network: dict[str, Process] = {}
        self._to_network: dict[str, Process] = {}

    def check(self, process: Process) -> Iterator[Sign]:
        """Yield the signs of one process. Raises OSError if the process has exited."""
        proc, pid, kind = self._proc, process.pid, process.kind
        # The socket is part of the identity, so that a second connection of the same program is a new finding.
        if kind != "filter" and proc.is_network_socket(pid, "0") and any(proc.is_network_socket(pid, n) for n in "12"):
            summary = "The standard input and output are network sockets."
            # inetd and systemd start servers this way.
            server = Sign(RULE, summary, unless_packaged=(process.program, "*"))
            yield Sign(RULE, summary, self._read_file(pid, "0")) if kind in KINDS else server
        elif kind == "shell" and (socket := proc.find_network_socket(pid)):
            yield Sign(RULE, "A shell has a network socket open.", socket, "high")
        elif kind == "interpreter" and _has_remote_code(process) and (socket := proc.find_network_socket(pid)):
            yield Sign(RULE, "Code on the command line runs commands, and has a network socket open.", socket)
        elif kind == "relay" and _runs_program(process):
            yield Sign(RULE, "The program connects another program to the network.")
        if kind in ("shell", "relay", "downloader", "wrapper"):
            yield from self._check_parent(process)
        self._record_pipes(process)

    def check_pipes(self) -> Iterator[tuple[Process, Sign]]:
        """Yield the shells without a script that pipes connect to a program such as nc. Call this last."""
        for process, source, target in self._shells:
            origin = source
            for _step in range(MAX_FILTERS):
                origin = origin if origin in self._from_network else self._filters.get(origin, "")
            if relay := self._from_network.get(origin) or self._to_network.get(target):
                summary = "A pipe connects a shell to the network."
                yield process, Sign(RULE, summary, f"{relay.exe} {source}", relay=relay.pid)

    def list_sockets(self, process: Process, sign: Sign) -> frozenset[str]:
        """Return the network sockets that a sign of RULE is about, such as "socket:[123]"."""
        # The process may have closed the socket since the check.
        sockets = {sign.matched} if sign.matched.startswith("socket:") else set()
        for pid in filter(None, (process.pid, sign.relay)):
            files = self._proc.list_open_files(pid)
            sockets.update(file for fd, file in files.items() if self._proc.is_network_socket(pid, fd))
        return frozenset(sockets)

    def _record_pipes(self, process: Process) -> None:
        proc, pid, kind = self._proc, process.pid, process.kind
        if kind == "filter" and not proc.is_network_socket(pid, "0"):
            # A file that an argument names is descriptor 3.
            if target := self._read_file(pid, "1"):
                self._filters[target] = self._read_file(pid, "3") or self._read_file(pid, "0")
        elif (kind in ("relay", "filter") or b"\0telnet://" in process.command) and proc.find_network_socket(pid):
            for files, fd in ((self._to_network, "0"), (self._from_network, "1")):
                if file := self._read_file(pid, fd):
                    files[file] = process._replace(command=b"")
        elif kind == "wrapper" or (kind == "shell" and _reads_commands(process)):
            shell = process._replace(command=process.command[:4096])
            self._shells.append((shell, self._read_file(pid, "0"), self._read_file(pid, "1")))

    def _read_file(self, pid: str, fd: str) -> str:
        """Return the target of a descriptor, such as "pipe:[123]". Return "" if it is closed or is a device."""
        with suppress(OSError):
            file = self._proc.read_link(f"{pid}/fd/{fd}")[:256]
            return "" if file.startswith("/dev/") and not file.startswith("/dev/shm/") else file  # noqa: S108
        return ""

    def _check_parent(self, process: Process) -> Iterator[Sign]:
        parent, exe = self._proc.find_parent(process.pid)
        # A CGI program can be a shell script, and PostgreSQL runs its archive_command and restore_command in a shell.
        is_cgi = process.kind == "shell" and os.path.normpath("".join(process.arguments[:1])).startswith("/usr/")
        is_server = get_kind(exe) == "server" or self._servers.is_server(parent, exe)
        if not is_server or is_cgi:
            return
        if not re.match(
            rb"postgres: (?:\S+: )?(?:archiver|startup)\b(?!.*(?:\[local\]|\(\d+\)))", self._proc.read_command(parent)
        ):
            yield Sign("process.server_shell", f"The server {exe} has started this program.", exe)


def _reads_commands(process: Process) -> bool:
    return "-s" in process.arguments[:2] or all(re.fullmatch("-[^c]*|--[a-z]+", one) for one in process.arguments)


def _has_remote_code(process: Process) -> bool:
    arguments = process.arguments
    is_inline = "awk" in process.exe or any(re.match("-[a-zA-Z]*[ceEr]|--eval", one) for one in arguments[:4])
    code = " ".join(arguments)
    return is_inline and bool(re.search(_OPENS_SOCKET, code) and re.search(_RUNS_COMMAND, code))


def _runs_program(process: Process) -> bool:
    arguments = process.arguments
    if "socat" in process.exe:
        types = {argument.partition(":")[0].lower() for argument in arguments}
        is_remote = any(name.startswith(("tcp", "udp", "ssl", "openssl", "socks", "proxy")) for name in types)
        return is_remote and not types.isdisjoint(("exec", "system", "shell"))
    # In OpenBSD's nc, -c and -e are options for TLS.
    is_netcat = not process.program.endswith(("openssl", "telnet", ".openbsd"))
    return is_netcat and any(re.fullmatch(_RELAY_OPTION, argument) for argument in arguments)
