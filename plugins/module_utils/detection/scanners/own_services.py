# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Recognize the server of a unit that the collection's playbooks have written. See base/host/receipts.py.

A play's declaration cannot cover these ports, because some open after the play: Vault's cluster port at the unseal, and
all ports of a standby at the failover. A unit's control group also holds whatever an intruder starts through its
server. So only the process counts that runs the ExecStart line of a file with a matching receipt.

Source: systemd.service(5), "Command Lines".
"""

from __future__ import annotations

import os
import re
import shlex
from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import cached_property

from ...base.disk.paths import open_for_reading
from ...base.errors import FileError
from ...base.host import receipts
from ...proc.procfs import Proc, parse_unit
from .signs import get_kind, get_program

SECOND_SERVER = "custodes-second-server.service"
"""The check of Vault's next start runs this unit for some seconds. See vault/node/start/."""
_UNITS, _RUNTIME_UNITS = "/etc/systemd/system", "/run/systemd/system"
_EXEC_START = re.compile(r"(?m)^ExecStart=(/.*)$")
_EXPANSION = re.compile(r"[$%]")
"""systemd replaces a variable or a specifier with text that the file does not show."""


class OwnServices:
    """The units with receipts, for one scan of the host whose root directory is `root`."""

    def __init__(self, proc: Proc, root: str) -> None:
        self._proc = proc
        self._root = root.rstrip("/")

    def find_unit(self, pid: str) -> str:
        """Return the system unit that a playbook has set up to start this very process, or ""."""
        # An unreadable process or file only leaves the listener a finding.
        with suppress(OSError, FileError, ValueError):
            unit = parse_unit(self._proc.read_cgroup(pid), self._proc.read_cgroup("1"))
            if unit and any(self._runs(pid, command) for command in self._iter_commands(unit)):
                return unit
        return ""

    @property
    def knows_second_server(self) -> bool:
        """Whether that unit has ever run on this host."""
        return f"{_RUNTIME_UNITS}/{SECOND_SERVER}" in self._receipts

    @cached_property
    def _receipts(self) -> dict[str, str]:
        return receipts.load(self._root)

    def _iter_commands(self, unit: str) -> Iterator[list[str]]:
        """Yield the words of each ExecStart line in those files of the unit that match their receipts."""
        directory = _RUNTIME_UNITS if unit == SECOND_SERVER else _UNITS
        for path, receipt in self._receipts.items():
            is_of_unit = path == f"{directory}/{unit}" or os.path.dirname(path) == f"{_UNITS}/{unit}.d"
            if not is_of_unit or not os.path.exists(self._root + path):
                continue
            if receipts.describe_file(self._root + path) != receipt:
                continue
            with open_for_reading(self._root + path) as file:
                text = os.fsdecode(file.read())
            for line in _EXEC_START.findall(text.replace("\\\n", " ")):
                yield shlex.split(line)

    def _runs(self, pid: str, command: Sequence[str]) -> bool:
        is_child_of_systemd = self._proc.find_parent(pid)[0] == "1"
        if not is_child_of_systemd or self._proc.get_path_scope(pid):
            return False
        program = get_program(self._proc.read_executable(pid))
        # The path of an interpreter does not identify what it runs.
        if get_kind(program) or os.path.realpath(self._root + command[0]) != self._root + program:
            return False
        arguments = os.fsdecode(self._proc.read_command(pid)).rstrip("\0").split("\0")
        return _is_protected(self._root + program) and _has_arguments(arguments, command)


def _is_protected(program: str) -> bool:
    """Return whether only root, or the account of the scan, can change the file."""
    status = os.stat(program)
    return status.st_uid in (0, os.geteuid()) and not status.st_mode & 0o022


def _has_arguments(arguments: Sequence[str], command: Sequence[str]) -> bool:
    """Compare the arguments with the command line, up to its first word that systemd expands."""
    for position, word in enumerate(command):
        if _EXPANSION.search(word):
            return arguments[:position] == command[:position]
    return arguments == command
