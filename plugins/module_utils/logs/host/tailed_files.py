# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the files of a tail input, with a limit on the work, because any user may be able to fill a log directory.

Fluent Bit expands `path` with glob(3), where * stops at a slash. It matches `exclude_path` with fnmatch(3), where *
does not.
"""

from __future__ import annotations

import fnmatch
import os
import re
from collections.abc import Iterator
from contextlib import suppress

from ..config import file_patterns
from ..config.formats import Section

MAX_ENTRIES = 50_000
"""The number of directory entries that the search for one pattern reads at most."""
WILDCARD = re.compile(r"[*?\[]")


class Tail:
    """A tail input. `patterns` are the operator's paths, without the links to rotated files."""

    def __init__(self, section: Section) -> None:
        self._paths = file_patterns.split(section.get("path"))
        links = str(section.get("db")).removesuffix(".db") + ".rotated."
        self.patterns = [path for path in self._paths if not path.startswith(links)]
        exclusions = file_patterns.split(section.get("exclude_path"))
        self._exclusions = re.compile("|".join(map(fnmatch.translate, exclusions)))

    def excludes(self, path: str) -> bool:
        """Return whether an exclusion matches the path."""
        return bool(self._exclusions.fullmatch(path))

    def reads(self, path: str) -> bool:
        """Return whether the input would read a file with this path."""
        return any(_matches(path, pattern) for pattern in self._paths) and not self.excludes(path)


class Search:
    """The existing `paths` that match an absolute pattern. `is_complete` is false if the limit ended the search."""

    def __init__(self, pattern: str) -> None:
        self._entries = 0
        paths = [""]
        for part in pattern.split("/")[1:]:
            paths = [f"{parent}/{name}" for parent in paths for name in self._list_names(parent, part)]
        self.paths = sorted(path for path in paths if os.path.lexists(path or "/"))
        self.is_complete = self._entries <= MAX_ENTRIES

    def _list_names(self, directory: str, pattern: str) -> Iterator[str]:
        if not WILDCARD.search(pattern):
            yield pattern
            return
        with suppress(OSError), os.scandir(directory or "/") as entries:
            for entry in entries:
                self._entries += 1
                if self._entries > MAX_ENTRIES:
                    return
                if _matches_name(entry.name, pattern):
                    yield entry.name


def is_searchable(pattern: str) -> bool:
    """Return whether a pattern means the same here as in Fluent Bit's directory and environment."""
    return pattern.startswith("/") and "$" not in pattern


def _matches(path: str, pattern: str) -> bool:
    names, parts = path.split("/"), pattern.split("/")
    return len(names) == len(parts) and all(map(_matches_name, names, parts))


def _matches_name(name: str, pattern: str) -> bool:
    is_hidden = name.startswith(".") and not pattern.startswith(".")
    return not is_hidden and fnmatch.fnmatchcase(name, pattern.replace("[^", "[!"))
