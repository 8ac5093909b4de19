# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Escape text from servers, stores and files before it is shown in a terminal or in a Markdown report."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Any, AnyStr

TABLE_WIDTH = 100

# These are the control characters except tabs and line breaks, the controls of the text direction, and surrogates.
_CONTROL = r"\r(?!\n)|[\x00-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069\ud800-\udfff]"
_CONTROL_IN_DATA = rf"(?![\udc80-\udcff])(?:{_CONTROL})"
"""These surrogates are the bytes of a file name that is not UTF-8."""


def escape_line(value: object) -> str:
    """Return a value as one line. Control characters, including line breaks, become escape sequences."""
    text = str(value)
    if text.isprintable():
        return text
    return "".join(char if char.isprintable() else char.encode("unicode_escape").decode() for char in text)


def wrap_line(value: object, first: str = "    ") -> list[str]:
    """Return an escaped value as the lines of a table. `first` begins the first line, and sets the indent of all."""
    import textwrap  # noqa: PLC0415 - only the controller prints tables

    return textwrap.wrap(
        escape_line(value),
        TABLE_WIDTH,
        initial_indent=first,
        subsequent_indent=" " * len(first),
        break_long_words=False,
        break_on_hyphens=False,
    )


def escape_message(value: object) -> str:
    """Return a value like `escape_line`, but keep its line breaks and tabs."""
    lines = str(value).replace("\r\n", "\n").split("\n")
    return "\n".join("\t".join(map(escape_line, line.split("\t"))) for line in lines)


def count(number: int, noun: str) -> str:
    """Return a number with its noun."""
    return f"{number} {noun}{'' if number == 1 else 's'}"


def join_names(names: Sequence[str], limit: int = 4) -> str:
    """Return the first names, and the number of the others."""
    more = f" and {len(names) - limit} more" if len(names) > limit else ""
    return ", ".join(names[:limit]) + more


def shorten_output(output: str, max_length: int = 1000) -> str:
    """Return the output of a program as one line. A long output loses its middle: the reason comes first or last."""
    text = " ".join(output.split())
    head = max_length // 3
    return text if len(text) <= max_length else f"{text[:head]} ... {text[head - max_length :]}"


def escape_result(value: Any, keep: str | None = None) -> Any:
    """Return a copy of a module's result without characters that control a terminal, so that roles can show any field.

    Roles also pass results on as data. Unlike `escape_message`, this function therefore keeps line endings, unusual
    spaces and bytes that are not UTF-8, which a path may contain. The values of the key `keep` stay unchanged.
    """
    if isinstance(value, Mapping):
        return {
            _escape_key(key): item if keep and key == keep else escape_result(item, keep) for key, item in value.items()
        }
    if isinstance(value, (list, tuple)):
        return [escape_result(item, keep) for item in value]
    return re.sub(_CONTROL_IN_DATA, lambda match: escape_line(match[0]), value) if isinstance(value, str) else value


def _escape_key(key: Any) -> Any:
    """Escape a key. Ansible decodes an object with a key such as ``__ansible_type``, or rejects the whole result."""
    key = escape_result(key)
    return f"\\x5f{key[1:]}" if isinstance(key, str) and key.startswith("__ansible") else key


def escape_markdown(value: object) -> str:
    """Return a value as one line of Markdown that cannot start a tag, a table cell, an image or other formatting."""
    line = escape_line(" ".join(str(value).split()))
    for char in "\\`*_[]<>|#~&$":
        line = line.replace(char, f"\\{char}")
    return line


def markdown_row(*cells: object) -> str:
    """Return a row of a Markdown table. Every cell is escaped."""
    return f"| {' | '.join(map(escape_markdown, cells))} |"


def find_common_start(texts: Sequence[AnyStr]) -> AnyStr:
    """Return the longest start that one or more texts share. Python 3.15 deprecates os.path.commonprefix."""
    first, last = min(texts), max(texts)
    differences = (position for position, pair in enumerate(zip(first, last)) if pair[0] != pair[1])
    return first[: next(differences, len(first))]
