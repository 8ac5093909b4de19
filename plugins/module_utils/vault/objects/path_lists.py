# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read several paths from one text, although the name of a secret may contain a comma."""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence

_SEPARATOR = re.compile(r"\s*,\s*(?=[^,]*/)")
"""Every path has a slash after its mount, so a comma before a word without a slash belongs to a name."""


def split_paths(texts: Sequence[str], names: Collection[str] = ()) -> list[str]:
    """Return each path in the texts once. The texts among `names` match an object as they are, and stay whole."""
    paths: list[str] = []
    for text in texts:
        parts = [text] if text in names else _SEPARATOR.split(text)
        paths += [part.lstrip("/") for part in parts]
    return list(dict.fromkeys(paths))


def list_ambiguous(texts: Sequence[str]) -> list[str]:
    """Return the texts that can be one path or several."""
    return [text for text in texts if _SEPARATOR.search(text)]


def is_wildcard(path: str) -> bool:
    """Return whether a path selects objects that it does not name."""
    return "*" in path or path.endswith("/")
