# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find reverse shells, bind shells, and shells that a web or database server has started."""

from __future__ import annotations

import re
from collections.abc import Iterator

from ..procfs import Proc
from .signs import Process, Sign, get_kind

RULE = "process.reverse_shell"
KINDS = ("shell", "interpreter", "relay", "downloader")

_RELAY_OPTION = r"(?:-[a-zA-Z]*[ec](?:/.*)?|--(?:sh-|lua-)?exec(?:=.*)?)"
_OPENS_SOCKET = r"(?i)sock|/inet[46]?/|\bnet\b|\.connect\("
_RUNS_COMMAND = r"dup2|subprocess|popen|proc_open|spawn|system|exec|passthru|/bin/\w*sh|\|& *getline|`"


class ShellChecker:
    """Checks the processes of one scan, and remembers their pipes."""

    def __init__(self, proc: Proc) -> None:
        self._proc = proc
        self._shells: dict[str, Process] = {}
        self._relays: dict[str, str] = {}

    def check(self, process: Process) -> Iterator[Sign]:
        """Yield the signs of one process. Raises OSError if the process has exited."""
        proc, pid, kind = self._proc, process.pid, process.kind
        if proc.is_network_socket(pid, "0") and any(proc.is_network_socket(pid, fd) for fd in "12"):
            # inetd and systemd start servers this way.
            exception = () if kind in KINDS else (process.exe, "*")
            yield Sign(RULE, "The standard input and output are network sockets.", unless_packaged=exception)
        elif kind == "shell" and proc.has_network_socket(pid):
            yield Sign(RULE, "A shell has a network socket open.", severity="high")
        elif kind == "interpreter" and _has_remote_code(process) and proc.has_network_socket(pid):
            yield Sign(RULE, "Code on the command line runs commands, and has a network socket open.")
        elif kind == "relay" and _runs_program(process):
            yield Sign(RULE, "The program connects another program to the network.")
        if kind in ("shell", "relay", "downloader"):
            yield from self._check_parent(process)
        if (kind == "relay" or b"\0telnet://" in process.command) and proc.has_network_socket(pid):
            self._relays.update(dict.fromkeys(self._list_pipes(pid), process.exe))
        elif kind == "shell" and all(re.fullmatch("-[^c]*|--[a-z]+", argument) for argument in process.arguments):
            self._shells.update(dict.fromkeys(self._list_pipes(pid), process._replace(command=process.command[:4096])))

    def check_pipes(self) -> Iterator[tuple[Process, Sign]]:
        """Yield the shells without a script that share a pipe with a program such as nc. Call this last."""
        for pipe in self._shells.keys() & self._relays.keys():
            yield self._shells[pipe], Sign(RULE, "A pipe connects a shell to the network.", self._relays[pipe])

    def _list_pipes(self, pid: str) -> list[str]:
        return [link for link in self._proc.list_open_files(pid, "01") if link.startswith(("pipe:", "socket:"))]

    def _check_parent(self, process: Process) -> Iterator[Sign]:
        parent, exe = self._proc.find_parent(process.pid)
        # A CGI program can be a shell script, and PostgreSQL runs its archive_command and restore_command in a shell.
        if get_kind(exe) != "server" or "".join(process.arguments[:1]).startswith("/usr/"):
            return
        if not re.match(
            rb"postgres: (?:\S+: )?(?:archiver|startup)\b(?!.*(?:\[local\]|\(\d+\)))", self._proc.read_command(parent)
        ):
            yield Sign("process.server_shell", f"The server {exe} has started this program.", exe)


def _has_remote_code(process: Process) -> bool:
    arguments = process.arguments
    is_inline = "awk" in process.exe or any(re.fullmatch("-[a-zA-Z]*[ceEr]|--eval", one) for one in arguments[:4])
    code = " ".join(arguments)
    return is_inline and bool(re.search(_OPENS_SOCKET, code) and re.search(_RUNS_COMMAND, code))


def _runs_program(process: Process) -> bool:
    arguments = process.arguments
    if "socat" in process.exe:
        types = {argument.partition(":")[0].lower() for argument in arguments}
        is_remote = any(name.startswith(("tcp", "udp", "ssl", "openssl", "socks", "proxy")) for name in types)
        return is_remote and not types.isdisjoint(("exec", "system", "shell"))
    # In OpenBSD's nc, -c and -e are options for TLS.
    is_netcat = not process.exe.endswith(("openssl", "telnet", ".openbsd"))
    return is_netcat and any(re.fullmatch(_RELAY_OPTION, argument) for argument in arguments)
