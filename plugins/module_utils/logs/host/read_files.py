# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Describe on a host which files its inputs read, so that the controller can ask about any path."""

from __future__ import annotations

import os
from collections.abc import Iterable, Sequence

from ..config.formats import Section
from .tailed_files import WILDCARD, Tail, is_searchable


def describe_tails(sections: Iterable[Section]) -> list[Section]:
    """Return the tail inputs for `is_read`. Each path is also given with this host's links resolved."""
    tails = []
    for section in sections:
        if section["name"] == "tail":
            patterns = Tail(section).patterns
            resolved = [_resolve(pattern) for pattern in patterns if is_searchable(pattern)]
            paths = ",".join(dict.fromkeys([*patterns, *resolved]))
            tails.append({"path": paths, "exclude_path": section.get("exclude_path", "")})
    return tails


def is_read(path: str, tails: Sequence[Section]) -> bool:
    """Return whether one of the inputs would read a file with this path."""
    return any(Tail(section).reads(path) for section in tails)


def _resolve(pattern: str) -> str:
    directory = WILDCARD.split(pattern)[0].rpartition("/")[0]
    return os.path.realpath(directory or "/").rstrip("/") + pattern.removeprefix(directory)
