# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read shell text without running it: its variables, and the programs that it starts."""

from __future__ import annotations

import os
import re
import shlex
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from .host import Host

CLIENTS = ("certbot", "acme.sh", "lego", "dehydrated", "step", "vault", "bao", "consul-template")
"""The programs that request certificates."""
INTERPRETER = re.compile(r"(?:ba|da|z|k)?sh|python[0-9.]*|perl|ruby")
WRAPPERS = ("env", "sudo", "nice", "ionice", "nohup", "timeout", "flock", "chronic", "exec", "systemd-cat")

_MAX_VALUE, _MAX_COMMAND = 300, 4096
_ASSIGNMENT = re.compile(r"""(?:export |readonly |local )?(\w+) ?= ?("[^"]*"|'[^']*'|[^\s;]*)""")
_VARIABLE = re.compile(r"\$(\w+)|\$\{(\w+)(?::?[-=]([^{}]{0,300}))?\}")
_WRAPPER_ARGUMENT = re.compile(r"-.*|[0-9.]+[smhd]?|\w+=.*")
_OPTIONS_WITH_NAME = ("-u", "-g", "-t", "--user")


class Program(NamedTuple):
    """A program as a command names it. An interpreted script needs no permission to execute."""

    name: str
    is_interpreted: bool


def expand(text: str, variables: Mapping[str, str]) -> str:
    """Replace the known variables in a text."""

    def replace(match: re.Match[str]) -> str:
        return variables.get(match[1] or match[2]) or match[3] or match[0]

    return _VARIABLE.sub(replace, text)


def expand_script(text: str, variables: dict[str, str]) -> str:
    """Replace the known variables line by line, and add the script's assignments to `variables`."""
    lines = []
    for line in text.splitlines():
        expanded = expand(line, variables) if len(line) <= _MAX_COMMAND else line
        assignment = _ASSIGNMENT.match(expanded.strip())
        if assignment and "$(" not in assignment[2]:
            variables[assignment[1]] = assignment[2].strip("\"'")[:_MAX_VALUE]
        lines.append(expanded)
    return "\n".join(lines)


def list_programs(command: str) -> list[Program]:
    """Return the programs of a command line, without those that only handle a failure or the output."""
    programs = []
    for words in _split_commands(command[:_MAX_COMMAND]):
        programs += _unwrap(words)
    return programs


def check_programs(host: Host, programs: list[Program], search_path: str) -> str:
    """Return why one of the programs cannot start, or ""."""
    for name, is_interpreted in programs:
        # Any other word can be a function of the shell, or even a secret.
        if name in CLIENTS and not host.find_program(name, search_path):
            return f"its program {name} is not installed"
        if not re.fullmatch(r"/[\w@+./-]+", name):
            continue
        if not host.stat(name):
            return f"its program {name} does not exist"
        if not is_interpreted and not host.is_executable(name):
            return f"its program {name} is not executable"
    return ""


def _split_commands(command: str) -> Iterator[list[str]]:
    lexer = shlex.shlex(command, posix=True, punctuation_chars=";&|")
    lexer.whitespace_split = True
    try:
        tokens = list(lexer)
    except ValueError:
        return
    words: list[str] = []
    is_needed = True
    for token in (*tokens, ";"):
        is_redirection = token == "&" and bool(words) and words[-1].endswith(">")  # noqa: S105 - no password
        if token not in (";", "&&", "&", "||", "|") or is_redirection:
            words.append(token)
            continue
        if is_needed:
            yield words
        words = []
        is_needed = token not in ("||", "|")


def _unwrap(words: list[str]) -> list[Program]:
    """Return the program behind wrappers such as `flock FILE` and `sh -c`."""
    is_interpreted = awaits_lock_file = False
    for previous, word in zip(["", *words], words):
        name = os.path.basename(word)
        if previous == "-c" and " " in word:
            return list_programs(word)
        if previous in _OPTIONS_WITH_NAME and not is_interpreted:
            continue
        if _WRAPPER_ARGUMENT.fullmatch(word):
            continue
        if awaits_lock_file:
            awaits_lock_file = False
        elif name in WRAPPERS:
            awaits_lock_file = name == "flock"
        elif INTERPRETER.fullmatch(name):
            is_interpreted = True
        else:
            return [Program(word, is_interpreted and previous != "-c")]
    return []
