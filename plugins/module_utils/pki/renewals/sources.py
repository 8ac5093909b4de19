# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Follow a job's command to the scripts, configuration files and templates that it names."""

from __future__ import annotations

import os
import re
from collections import deque
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from ...formats.pem import BEGIN
from .commands import CLIENTS, expand_script, list_programs
from .host import Host

TEMPLATE_AGENT = re.compile(r"\b(?:vault|bao) +agent\b|\bconsul-template\b")

_MAX_DEPTH, _MAX_FILES, _MAX_WORDS = 4, 100, 2000
_WORD = re.compile(r"[\w@%+~./*-]+")
_COMMENT = re.compile(r"(?m)^[ \t]*(?:#|;|//).*|[ \t]# .*")
_PASSIVE_COMMAND = re.compile(
    r"(?m)(?:^|(?<=[;&|]))[ \t]*(?:/[a-z/]{1,20}/)?"
    r"(?:cp|scp|tar|rsync|restic|borg|echo|printf|logger|mail|grep|pgrep|chmod|chown|test|\[) (?:(?!\$\()[^;&|`\n])*"
)
"""A command that only copies, tests or prints its arguments."""
_NOT_A_SOURCE = re.compile(r"^/(?:dev|proc|sys|var/log)/|^/etc/cron(?:tab|\.d/)|\.(?:log|key|pem|crt)$")
_SCRIPT_SUFFIXES = (".sh", ".py", ".pl", ".rb")
_DEFAULT_FILES = {
    r"\bcertbot ": ("/etc/letsencrypt/cli.ini", "/etc/letsencrypt/renewal/*.conf"),
    r"\bacme\.sh\"? ": ("$HOME/.acme.sh/*/*.conf",),
    r"\bdehydrated ": ("/etc/dehydrated/config", "/etc/dehydrated/conf.d/*"),
    r"\bstep +ca ": ("${STEPPATH:-$HOME/.step}/config/defaults.json",),
    r"\bcertmonger\b": ("/var/lib/certmonger/requests/*",),
    r"\btraefik\b": ("/etc/traefik/traefik.*",),
}
"""The files that a program reads although its command does not name them."""


@dataclass
class Sources:
    """The texts of a job, without comments. They can contain secrets.

    Args:
        code: the command and the scripts, without the commands that only copy, test or print.
        configuration: all other files.
        text: all texts in full, and the job's variables.
        paths: the paths in `text`, without links.
        used_paths: the paths in `code`, without links.
        has_script: whether the job runs a script.
    """

    code: str = ""
    configuration: str = ""
    text: str = ""
    paths: set[str] = field(default_factory=set)
    used_paths: set[str] = field(default_factory=set)
    has_script: bool = False


def get_home(host: Host, user: str) -> str:
    """Return the home directory of a user."""
    accounts = [line.split(":") for line in host.read("/etc/passwd").splitlines()]
    return next((account[-2] for account in accounts if account[0] == user and len(account) > 2), "/root")


def read_sources(host: Host, command: str, environment: Mapping[str, str], directory: str) -> Sources:
    """Return the texts of a job that starts in `directory`."""
    reader = _Reader(host, dict(environment))
    # Every job has a home directory, which does not make the certificates in it the job's own.
    settings = [f"{name}={value}" for name, value in environment.items() if name != "HOME"]
    reader.add_text("\n".join(settings), directory)
    reader.add_code(command, directory, 0)
    seen: set[str] = set()
    while reader.pending and len(seen) < _MAX_FILES:
        path, depth = reader.pending.popleft()
        if path not in seen and depth <= _MAX_DEPTH:
            seen.add(path)
            reader.add_file(path, depth)
    return reader.sources


class _Reader:
    def __init__(self, host: Host, variables: dict[str, str]) -> None:
        self.host, self.variables = host, variables
        self.sources = Sources()
        self.pending: deque[tuple[str, int]] = deque()

    def add_file(self, path: str, depth: int) -> None:
        # The source of an ACME client names every CA that it knows.
        if _NOT_A_SOURCE.search(path) or os.path.basename(path) in CLIENTS:
            return
        content = self.host.read(path)
        text = _COMMENT.sub("", content).replace("\\\n", " ")
        directory = os.path.dirname(path)
        if not text or text.startswith(BEGIN):
            return
        if content.startswith("#!") or path.endswith(_SCRIPT_SUFFIXES) or self.host.is_executable(path):
            self.sources.has_script = True
            self.add_code(text, directory, depth)
            return
        text = expand_script(text, self.variables)
        self.sources.configuration += f"{text}\n"
        self._follow(self.add_text(text, directory), depth)

    def add_text(self, text: str, directory: str) -> list[str]:
        paths = self._find_paths(text, directory)
        self.sources.text += f"{text}\n"
        self.sources.paths.update(paths)
        return paths

    def add_code(self, text: str, directory: str, depth: int) -> None:
        text = expand_script(text, self.variables)
        self.add_text(text, directory)
        code = _PASSIVE_COMMAND.sub("", text)
        paths = [*self._find_paths(code, directory), *self._find_programs(code)]
        self.sources.code += f"{code}\n"
        self.sources.used_paths.update(paths)
        self._follow(paths, depth)
        self._follow(list(self._list_default_files(code)), depth)
        if TEMPLATE_AGENT.search(code):
            self._follow(list(self._list_neighbors(code, directory)), depth)

    def _follow(self, paths: list[str], depth: int) -> None:
        self.pending.extend((path, depth + 1) for path in paths if self.host.stat(path))

    def _find_paths(self, text: str, directory: str) -> list[str]:
        """Return the absolute paths in a text, and the relative ones that exist."""
        bases = [directory, *re.findall(r"\bcd +\"?(/[\w./-]+)", text)[:5]]
        text = text.replace(" ~/", f" {self.variables.get('HOME', '/root')}/")
        words = [word for word in dict.fromkeys(_WORD.findall(text)) if "/" in word or "." in word.strip(".")]
        paths: list[str] = []
        for word in words[:_MAX_WORDS]:
            if not word.startswith("/"):
                paths += filter(self.host.stat, [os.path.join(base, word) for base in bases])
            elif not word.startswith("//"):
                paths.append(word)
        return [self.host.resolve(path) for path in paths]

    def _find_programs(self, code: str) -> list[str]:
        """Return the programs that the code starts through PATH."""
        lines = code.splitlines()[:_MAX_WORDS]
        names = {program.name for line in lines for program in list_programs(line) if "/" not in program.name}
        paths = [self.host.find_program(name, self.variables.get("PATH", "")) for name in sorted(names) if name]
        return [self.host.resolve(path) for path in paths if path]

    def _list_default_files(self, code: str) -> Iterator[str]:
        for program, patterns in _DEFAULT_FILES.items():
            if not re.search(program, code):
                continue
            for pattern in patterns:
                with_home = pattern.replace("$HOME", self.variables.get("HOME", "/root"))
                yield from self.host.glob(expand_script(with_home, self.variables))

    def _list_neighbors(self, code: str, directory: str) -> Iterator[str]:
        """Yield the files in an agent's configuration directory, or beside its configuration file."""
        for name in re.findall(r"-config[= ]+\"?([\w@./-]+)", code):
            path = os.path.join(directory, name)
            parent = path if self.host.is_directory(path) else os.path.dirname(path)
            if parent not in ("/", "/etc", "/usr/local/etc"):
                yield from self.host.glob(f"{parent}/*")
