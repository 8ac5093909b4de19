# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Identify a process by its script and its systemd unit, because the path of an interpreter does not identify it."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from contextlib import suppress
from functools import lru_cache
from typing import NamedTuple, Optional

from ...proc.procfs import Proc, parse_unit
from .interpreters import find_script_argument
from .locations import TEMPORARY_DIRECTORIES
from .signs import DELETED, get_kind

MAX_ANCESTORS = 16
"""Maximum number of processes in which to search for a script, from a process upwards."""

_UNTRUSTED_PREFIXES = ("/memfd:", *(f"{directory}/" for directory in TEMPORARY_DIRECTORIES))
"""A program in these places is not an installed interpreter, whatever its name is."""


class Origin(NamedTuple):
    """The scripts and the unit to which a process belongs.

    Attributes:
        scripts: the scripts of the process and of its ancestors. The first one is the best choice for an allowlist.
        unit: the name of the system service, or "".
    """

    scripts: tuple[str, ...] = ()
    unit: str = ""

    @property
    def template(self) -> str:
        """The name of the unit without its instance, which changes with each connection to a socket unit."""
        return re.sub(r"@.*\.", "@.", self.unit)

    def describe(self) -> dict[str, str]:
        """Return the evidence for a finding. Its keys and values are those of an allowlist entry."""
        fields = {"script": self.scripts[0] if self.scripts else "", "unit": self.template}
        return {name: value for name, value in fields.items() if value}


class OriginFinder:
    """Identifies the processes of one scan. Unreadable facts are omitted."""

    def __init__(self, proc: Proc) -> None:
        self._proc = proc
        # Many processes have the same ancestors. The caches are small, because a user can start any number of them.
        self._get_script = lru_cache(maxsize=64)(self._read_script)
        self._get_files = lru_cache(maxsize=16)(self._read_files)
        self._get_cgroup = lru_cache(maxsize=64)(proc.read_cgroup)

    def find(self, pid: str, sockets: Optional[frozenset[str]] = None) -> Origin:
        """Return the origin of a process.

        Args:
            sockets: the connections that a finding is about. The script of an ancestor then counts only if the ancestor
                has all of them open. An intruder's shell that an allowed script has started has its own connection.
        """
        scripts = []
        for member in self._list_lineage(pid):
            script = self._get_script(member)
            if script and (member == pid or self._shares(member, sockets)):
                scripts.append(script)
        if sockets is not None:
            scripts.reverse()  # An entry for the outermost script covers all processes on the connection.
        return Origin(tuple(scripts), self._find_unit(pid))

    def _shares(self, pid: str, sockets: Optional[frozenset[str]]) -> bool:
        if sockets is None:
            return True
        return bool(sockets) and sockets <= self._get_files(pid)

    def _list_lineage(self, pid: str) -> Iterator[str]:
        """Yield a process, and then its ancestors in the same control group."""
        cgroup = self._get_cgroup(pid)
        for _step in range(MAX_ANCESTORS):
            yield pid
            pid = self._proc.find_parent(pid)[0]
            if not pid or self._get_cgroup(pid) != cgroup:
                return

    def _read_script(self, pid: str) -> str:
        """Return the absolute path of the script that a process runs, after its path scope. Return "" without one."""
        with suppress(OSError):
            exe = self._proc.read_executable(pid)
            if exe.startswith(_UNTRUSTED_PREFIXES):
                return ""
            command = self._proc.read_command(pid)
            argument = find_script_argument(exe, command)
            path = self._resolve(pid, argument) if argument else ""
            # A shell may have changed its directory since it opened the script, but it keeps the script open.
            is_uncertain = get_kind(exe, command) == "shell" and not argument.startswith("/")
            if not path or (is_uncertain and path not in self._get_files(pid)):
                return ""
            scope = self._proc.get_path_scope(pid)
            return f"{scope}: {path}" if scope else path
        return ""

    def _resolve(self, pid: str, argument: str) -> str:
        """Return a normalized absolute path, or "" if a link before ".." makes that path another file."""
        directory = "" if argument.startswith("/") else self._proc.read_link(f"{pid}/cwd")
        path = "/" + f"{directory}/{argument}".lstrip("/")
        normalized = os.path.normpath(path)
        if ".." not in path.split("/"):
            return normalized
        actual = self._proc.stat(pid, f"{pid}/root{path}")
        claimed = self._proc.stat(pid, f"{pid}/root{normalized}")
        return normalized if actual and claimed and os.path.samestat(actual, claimed) else ""

    def _read_files(self, pid: str) -> frozenset[str]:
        return frozenset(file.removesuffix(DELETED) for file in self._proc.list_open_files(pid).values())

    def _find_unit(self, pid: str) -> str:
        unit = parse_unit(self._get_cgroup(pid), self._get_cgroup("1"))
        return "" if unit and self._proc.find_container(pid) else unit
