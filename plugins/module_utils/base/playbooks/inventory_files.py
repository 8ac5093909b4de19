# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find what an editor has added to an inventory file, and what makes Ansible skip or misread the file."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Iterable, Iterator
from contextlib import suppress

from ..disk.files import read_regular
from ..text import escape_line
from ..untrusted import MAX_BYTES

_IGNORED = r"\..*|(?:group|host)_vars|vars_plugins|.*(?:~|\.(?:pyc|pyo|swp|bak|rpm|md|txt|rst|orig|cfg|retry))"
"""The names that Ansible skips in an inventory directory by default."""
_QUOTED_OR_COMMENT = r"""^\s*;.*|"[^"]*"|'[^']*'|#.*"""


def find_problems(sources: Iterable[str]) -> list[str]:
    """Return a message for each such file. A message quotes no line, because it may have a password."""
    messages = []
    for path in _list_files(sources):
        try:
            data = read_regular(os.path.realpath(path), MAX_BYTES)
        except OSError:
            # The source is a list of hosts or a pipe, or Ansible has reported the error.
            continue
        is_program = data.startswith((b"#!", b"\x7fELF"))
        if not is_program and (problem := _find_problem(data)):
            messages.append(f"Ansible misreads the inventory {escape_line(path)}: {problem}")
    return messages


def is_encrypted(source: str) -> bool:
    """Return whether Ansible needs a vault password to read a source."""
    for path in _list_files([source]):
        with suppress(OSError):
            if read_regular(os.path.realpath(path), MAX_BYTES).startswith(b"$ANSIBLE_VAULT"):
                return True
    return False


def _list_files(sources: Iterable[str]) -> Iterator[str]:
    for source in sources:
        if os.path.isfile(source):
            yield source
        for directory, folders, files in os.walk(source):
            folders[:] = _select(folders)
            yield from filter(os.path.isfile, (os.path.join(directory, name) for name in _select(files)))


def _select(names: Iterable[str]) -> list[str]:
    return sorted(name for name in names if not re.fullmatch(_IGNORED, name))


def _find_problem(data: bytes) -> str | None:
    encoding = json.detect_encoding(data)
    if not encoding.startswith("utf-8"):
        return f"the file is in {encoding[:6].upper()}. Save it as UTF-8 without a byte order mark (BOM)."
    lines = re.split(r"\r\n?|\n", data.decode(errors="replace"))
    is_yaml = _is_yaml(lines)
    for number, line in enumerate(lines, 1):
        if line.startswith("\ufeff") and not is_yaml:
            return f"line {number} begins with a byte order mark (BOM). Save the file as UTF-8 without a BOM."
        words = _select_syntax(line, is_yaml).replace("\t", " ")
        if char := next((char for char in words if not char.isprintable()), None):
            return f"line {number} has the character U+{ord(char):04X}, which is invisible. Type that line again."
    return None


def _select_syntax(line: str, is_yaml: bool) -> str:
    """Return the part of a line in which an invisible character cannot be meant as text."""
    code = re.sub(_QUOTED_OR_COMMENT, "", line.lstrip("\ufeff"))
    if not is_yaml:
        return code.strip()
    key = re.match(r"\s*[\w.-]+\s*:.?", code)
    return key[0] if key else ""


def _is_yaml(lines: Iterable[str]) -> bool:
    """Return whether the first statement is YAML or JSON. Their parser accepts a BOM. A file needs no extension."""
    stripped = (line.lstrip("\ufeff").strip() for line in lines)
    first = next((line for line in stripped if line and not line.startswith("#")), "")
    return bool(re.match(r"---|%YAML|\{|[^\s\[=]+:(?:\s|$)", first))
