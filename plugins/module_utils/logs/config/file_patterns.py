# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Turn the `path` and `exclude` of an input into the patterns that Fluent Bit understands.

Fluent Bit splits both options at each comma, also inside braces. It compares an exclusion with the whole path.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, Optional

from ...base.errors import LogsError
from ...report.model import Fix
from ...report.risks import Risk

_ALTERNATIVES = re.compile(r"(?<![$\\])\{([^{}]*,[^{}]*)\}")
_NEXT_PATTERN = re.compile(r",(?![^{}]*\})|\n|\s+(?=/)")
"""A comma outside of braces, a line break, or the space before an absolute path."""
_REDUNDANT = re.compile(r"/(?:\.?/)+")
"""With // or /./, an exclusion and a path would spell the same file differently."""
_NEXT_WILDCARD = re.compile(r"\s+(?=\*)")


def join(label: str, value: Any) -> str:
    """Return the patterns of a list or a text, separated by commas. Raises LogsError."""
    items = value if isinstance(value, list) else [value]
    if any(isinstance(item, (list, dict)) for item in items):
        raise LogsError(f"{label} must be a pattern or a list of patterns. Quote each pattern. Nothing was changed.")
    written = [part for item in items if item for part in _separate(str(item))]
    patterns = [_REDUNDANT.sub("/", pattern) for part in written for pattern in _expand(part) if pattern]
    if isinstance(value, str) and "\n" not in value and patterns == split(value):
        # The name of the file with the read positions depends on this text.
        return value
    return ",".join(patterns)


def _separate(text: str) -> Iterator[str]:
    for part in map(str.strip, _NEXT_PATTERN.split(text)):
        # "*.gz *.tmp" is two patterns, but "/srv/my app *.log" is one.
        yield from _NEXT_WILDCARD.split(part) if part.startswith("*") else [part]


def _expand(pattern: str) -> list[str]:
    """Return one pattern for each alternative in braces, like a shell."""
    match = _ALTERNATIVES.search(pattern)
    if not match:
        return [pattern]
    before, after = pattern[: match.start()], pattern[match.end() :]
    return [expanded for choice in match[1].split(",") for expanded in _expand(before + choice + after)]


def split(patterns: Any) -> list[str]:
    """Return the patterns in a value of Fluent Bit's options."""
    return [pattern.strip() for pattern in str(patterns or "").split(",") if pattern.strip()]


def complete_exclusions(exclude: Optional[str], path: Optional[str]) -> Optional[str]:
    """Return the exclusions, in which a file name or a directory also matches the whole path of its files."""
    deepest = max((pattern.count("/") for pattern in split(path)), default=0)
    completed = []
    for written in split(exclude):
        pattern = written if written.startswith(("/", "*", "$")) else f"*/{written.removeprefix('./')}"
        if pattern.endswith("/"):
            completed.append(f"{pattern}*")
            continue
        completed.append(pattern)
        last_name = pattern.rpartition("/")[2]
        may_be_directory = pattern.count("/") < deepest and not re.search(r"[*.]", last_name)
        if may_be_directory:
            completed.append(f"{pattern}/*")
    return exclude if completed == split(exclude) else ",".join(completed)


def list_risks(owner: str, path: Optional[str], exclude: Optional[str]) -> list[Risk]:
    """Return a risk for each pattern that matches fewer files than it seems to."""
    risks = [
        Risk(
            f"misread_pattern:{pattern}",
            f"{owner} excludes {pattern!r:.200} as one name with a space.",
            Fix("To exclude several names, write a list."),
        )
        for pattern in split(exclude)
        if " " in pattern and "/" not in pattern
    ]
    for pattern in split(path):
        if "**" in pattern:
            problem, advice = "in which ** matches only one level", "Add a pattern for each level, such as */*."
        elif pattern.endswith("/"):
            problem, advice = "which matches no file", "Add a pattern for the files, such as *.log."
        elif not pattern.startswith(("/", "$", "~")):
            problem, advice = "which Fluent Bit looks for in its working directory", "Use an absolute path."
        else:
            continue
        text = f"{owner} has the path {pattern!r:.200}, {problem}."
        risks.append(Risk(f"misread_pattern:{pattern}", text, Fix(advice)))
    return risks
