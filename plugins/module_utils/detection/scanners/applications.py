# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Identify the application that a runtime such as Node.js or Java runs, and recognize application servers.

A process chooses its own command line. These answers therefore reduce noise, but no allowlist may rely on them.
"""

from __future__ import annotations

import hashlib
import os
import re
from contextlib import suppress
from functools import lru_cache

from ...proc.procfs import Proc
from .signs import get_kind, get_name

MAX_COMMAND_BYTES = 256 * 1024
"""The main class of a Java program follows its class path, which can have 128 KiB."""

# fmt: off
_RUNTIMES = frozenset((
    "bun", "deno", "dotnet", "java", "jsvc", "node", "nodejs", "php", "platform-python", "pypy", "python", "ruby",
    "ruby-mri",
))
_OPTIONS_WITH_VALUE = frozenset((
    "-cp", "-classpath", "--class-path", "-p", "--module-path", "--add-exports", "--add-modules", "--add-opens",
    "--add-reads", "-r", "--require", "--import", "--loader", "-W", "-X", "--depsfile", "--runtimeconfig",
))
# fmt: on
_SUBCOMMANDS = ("exec", "run", "serve")
_SUFFIX = r"\.(?:[cm]?[jt]s|py|rb|pl|php|[jw]ar|java|dll)"
_VERSION = r"\d+(?:\.\d+)+|[0-9a-f]{7,}"

_SERVERS = r"(?:^|/)(?:daphne|granian|gunicorn|hypercorn|next-server|puma|unicorn|uvicorn|waitress-serve)\Z"
"""These servers need no TCP port, because they often listen on a Unix socket behind a proxy."""
_TOOL_NAMES = (
    r"npm|npx|pnpm|yarn|corepack|nx|ng|turbo|vite|vitest|webpack|webpack-dev-server|react-scripts|gulp|grunt|jest|"
    r"karma|mocha|playwright|cypress|nodemon|pytest|tox|molecule|rake|rspec|msbuild|vstest\.console|testhost|"
    r"dotnet-watch|sbt-launch|gradle[\w-]*|surefirebooter|jenkins|remoting|swarm-client|buildbot|code-server|"
    r"jupyter[\w-]*|ipykernel_launcher|debugpy|pm2|pm2-runtime|forever|supervisord|circusd|ansible[\w-]*|"
    r"ansiballz_\w+|salt-\w+|puppet|chef-client|patroni|pcsd|airflow"
)
_TOOLS = (
    rf"(?i)(?:^|/)(?:{_TOOL_NAMES})(?:-cli)?[\d._-]*(?:{_SUFFIX})?\Z|/node_modules/(?!pm2/)(?:{_TOOL_NAMES})/|"
    r"/pm2/lib/Daemon|(?:^|/)(?:agent|slave)\.jar\Z|^bazel\(|/(?:\.vscode|\.cursor|code)-server\b|"
    r"^(?:worker\.)?org\.(?:gradle|codehaus\.plexus|mvndaemon|jetbrains|apache\.(?:maven|tools\.ant|hadoop|spark))\.|"
    r"^(?:hudson|jetbrains|xsbt|com\.intellij)\."
)
"""Build tools, CI agents, IDEs and process managers. They may listen on a port, but running commands is their job."""


def _is_runtime(exe: str) -> bool:
    return get_name(exe).rstrip("-") in _RUNTIMES


def find_entry_point(exe: str, command: bytes) -> str:
    """Return the script, module, archive, main class or code in a command line, or the first word of a new title."""
    title, *arguments = os.fsdecode(command[:MAX_COMMAND_BYTES]).rstrip("\0").split("\0")
    if not arguments:
        title, *arguments = title.split(" ")
    has_own_title = not _is_runtime(title) and get_name(title) != get_name(exe)
    if has_own_title:
        return title.partition(" ")[0].rstrip(":")[:4096]
    for previous, argument in zip(("", *arguments), arguments):
        is_option = argument.startswith(("-", "@")) or previous in _OPTIONS_WITH_VALUE
        if not is_option and argument not in _SUBCOMMANDS:
            return argument[:4096]
    return ""


def identify(proc: Proc, pid: str) -> str:
    """Return an ID for the application of a runtime or an interpreter, or "". An update keeps the ID."""
    with suppress(OSError):
        exe = proc.read_executable(pid)
        if not _is_runtime(exe) and get_kind(exe) != "interpreter":
            return ""
        entry = find_entry_point(exe, proc.read_command(pid))
        if re.fullmatch(rf"[^/].*{_SUFFIX}", entry):
            with suppress(OSError):
                directory = proc.read_link(f"{pid}/cwd")
                entry = os.path.normpath(f"{directory}/{entry}")
        # Code on the command line can contain a secret.
        without_version = os.fsencode(re.sub(_VERSION, "", entry))
        return hashlib.sha256(without_version).hexdigest()[:8]
    return ""


class ServerFinder:
    """Recognizes the application servers of one scan."""

    def __init__(self, proc: Proc) -> None:
        self._proc = proc
        self.is_server = lru_cache(maxsize=64)(self._check)

    def _check(self, pid: str, exe: str) -> bool:
        """Return whether a process is a runtime that serves requests."""
        if not _is_runtime(exe):
            return False
        with suppress(OSError):
            entry = find_entry_point(exe, self._proc.read_command(pid))
            if self._serves(pid, entry) or self._is_worker(pid, exe):
                return not re.search(_TOOLS, entry)
        return False

    def _is_worker(self, pid: str, exe: str) -> bool:
        parent, parent_exe = self._proc.find_parent(pid)
        if parent_exe != exe:
            return False
        entry = find_entry_point(exe, self._proc.read_command(parent))
        if not self._serves(parent, entry):
            return False
        if re.search(_TOOLS, entry):
            # PM2 holds the port for its cluster workers, which Node.js marks with this variable.
            return b"NODE_UNIQUE_ID=" in self._proc.read_command(pid, "environ")
        return True

    def _serves(self, pid: str, entry: str) -> bool:
        return bool(re.search(_SERVERS, entry)) or self._proc.has_tcp_listener(pid)
