# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Recognize a prefix with a character that was probably pasted by mistake, such as a space at its end.

The character is valid in the name of an object, and snapshots may be stored under it. So the prefix is never corrected.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

_QUOTES = "\"'\u2018\u2019\u201c\u201d\u201e"
_NAMES = {" ": "a space", "\t": "a tab", "\r": "a line break", "\n": "a line break", "#": "a comment sign"}


def describe_stray_character(options: Mapping[str, Any], source: str) -> str | None:
    """Return a sentence if the prefix of a store has such a character. `source` names the variable or the option."""
    prefix = str(options.get("prefix") or "")
    char = _find_stray_character(prefix)
    if char is None:
        return None
    name = "a quotation mark" if char in _QUOTES else _NAMES.get(char, f"the character U+{ord(char):04X}")
    return (
        f"The prefix {prefix!r} in {source} has {name}, so it names another folder than the same prefix without that "
        "character. Remove the character, unless your snapshots are stored under this prefix."
    )


def _find_stray_character(prefix: str) -> str | None:
    # In the vars section of an INI inventory, a comment is part of the value.
    if " #" in prefix:
        return "#"
    for folder in filter(None, prefix.split("/")):
        invisible = [char for char in folder if not char.isprintable()]
        at_ends = [char for char in (folder[0], folder[-1]) if char in f" {_QUOTES}"]
        if found := invisible + at_ends:
            return found[0]
    return None


def list_lookalikes(prefix: str) -> list[str]:
    """Return the usual prefixes that look like this one, which has no slash at its ends."""
    return [f"{prefix} ", f" {prefix}", f"{prefix}\xa0", f"{prefix}\n", f"{prefix}\r"] if prefix else []
