# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Translate a subset of regular expressions to Lua patterns whose search time grows linearly with the text.

Nothing can interrupt Lua's pattern search, which runs in Fluent Bit's only input thread. A pattern such as ``a.*b``
takes quadratic time on a hostile line, so this module rejects it. Source: the Lua 5.1 manual, "Patterns".
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from functools import lru_cache
from itertools import groupby
from typing import NamedTuple, Optional

from ...base.errors import LogsError

MAX_LENGTH = 128
"""Maximum number of characters in a pattern after its counts are expanded. Lua limits the recursion depth to 200."""
MAX_OPTIONAL = 8
"""Maximum number of optional characters before a required one. Each can double the time of an attempt."""

_ITEM = re.compile(
    r"(?P<mark>[()]|\\b)|(?P<atom>\[\^?(?:\\.|[^\]\\])+\]|\\[dDsSwWtrn\W]|[^\\^$|?*+{}\[\]])"
    r"(?P<count>[?*+]|\{\d{1,3}(?:,\d{0,3})?\})?"
)
_ALL = frozenset(range(256))
_WORD = frozenset(byte for byte in _ALL if re.match(rb"\w", bytes([byte])))


class Pattern(NamedTuple):
    """A Lua pattern that captures the first and the end position of a secret. Each match in lowercase has `hint`."""

    lua: bytes
    hint: bytes


class _Item(NamedTuple):
    """The bytes that match, from `low` to `high` times. If `high` is None, there is no upper limit."""

    members: frozenset[int]
    low: int
    high: Optional[int]


@lru_cache(maxsize=1024)
def translate(regex: str) -> Pattern:
    """Return the Lua pattern. Raises LogsError with the reason, which never quotes the expression."""
    if not regex.isascii():
        raise LogsError("it has a character that is not ASCII")
    body = regex.removeprefix("(?i)")
    tokens = list(_ITEM.finditer(body))
    marks = "".join(token[0] for token in tokens if token[0] in ("(", ")"))
    if "".join(token[0] for token in tokens) != body or marks not in ("", "()") or "()" in body:
        raise LogsError("it uses syntax that is not supported, such as |, ^, $, a lazy repetition or a second group")
    parts: list[bytes] = []
    items: list[_Item] = []
    for token in tokens:
        if token["atom"]:
            items.append(_parse_item(token, re.IGNORECASE if body != regex else 0))
            parts.append(_format_item(items[-1]))
        else:
            parts.append(b"\\b" if token[0] == "\\b" else b"()")
    if not any(item.low for item in items):
        raise LogsError("it matches the empty string")
    start, end = _find_edges(parts, items)
    _check_linear([*start, *items, *end])
    lua = b"".join(part for part in parts if part != b"\\b")
    before, after = (b"%f" + _format_set(_ALL - start[0].members) if start else b""), (b"%f[^%w_]" if end else b"")
    return Pattern(before + (lua if marks else b"()" + lua + b"()") + after, _find_hint(items))


def _parse_item(token: re.Match[str], flags: int) -> _Item:
    count = {None: "{1}", "?": "{0,1}", "*": "{0,}", "+": "{1,}"}.get(token["count"], token["count"])
    low, comma, high = count[1:-1].partition(",")
    try:
        re.compile(f"x{count}")
        atom = re.compile(token["atom"].encode(), flags)
    except re.error:
        raise LogsError("it is not a valid regular expression") from None
    members = frozenset(byte for byte in _ALL if atom.match(bytes([byte])))
    if not members:
        raise LogsError("it has a character class that matches nothing")
    return _Item(members, int(low), int(high or low) if high or not comma else None)


def _find_edges(parts: Sequence[bytes], items: Sequence[_Item]) -> tuple[list[_Item], list[_Item]]:
    """Return the character that must precede a match, and the character that must follow it. Each may be absent."""
    pieces = [part for part in parts if part != b"()"]
    start, end = ([_Item(_ALL - _WORD, 1, 1)] if piece == b"\\b" else [] for piece in (pieces[0], pieces[-1]))
    neighbors = [item for edge, item in ((start, items[0]), (end, items[-1])) if edge]
    if b"\\b" in pieces[1:-1] or any(not item.low or item.members - _WORD for item in neighbors):
        raise LogsError("it uses \\b elsewhere than at its start or end, next to a required letter or digit")
    if items[0].high is None and items[0].low and not start:
        # A match that starts inside a repetition also starts at its beginning, so try only that position.
        start = [_Item(_ALL - items[0].members, 1, 1)]
    return start, end


def _check_linear(items: Sequence[_Item]) -> None:
    """Require that a failed attempt reads each repetition once, and that no other attempt starts inside it."""
    last_required = max(index for index, item in enumerate(items) if item.low)
    optional = 0
    for index, item in enumerate(items[:last_required]):
        optional += (item.high or item.low) - item.low
        is_closed = item.low == item.high or _is_delimited(item, items[index + 1 :])
        if not is_closed or (item.high is None and not _is_delimited(item, reversed(items[:index]))):
            raise LogsError(
                "a repetition also matches the character before or after it, so a hostile line could stall Fluent Bit"
            )
    if optional > MAX_OPTIONAL or sum(item.high or item.low for item in items) > MAX_LENGTH:
        raise LogsError(f"it has more than {MAX_OPTIONAL} optional characters or {MAX_LENGTH} characters in total")


def _is_delimited(item: _Item, neighbors: Iterable[_Item]) -> bool:
    for neighbor in neighbors:
        if neighbor.members & item.members:
            return False
        if neighbor.low:
            return True
    return False


def _format_item(item: _Item) -> bytes:
    text = _format_set(item.members)
    is_letter = len(text) == 3 and text[1:2].isalnum()
    text = text[1:2] if is_letter else text
    return text * item.low + (text + b"*" if item.high is None else (text + b"?") * (item.high - item.low))


def _format_set(members: frozenset[int]) -> bytes:
    if members == _ALL:
        return b"[%s%S]"
    negated = len(members) > len(_ALL) // 2
    rest = set(_ALL - members if negated else members)
    text = b"[^" if negated else b"["
    for name, pattern in ((b"%w", rb"[^\W_]"), (b"%a", rb"[A-Za-z]"), (b"%u", rb"[A-Z]"), (b"%l", rb"[a-z]"),
                          (b"%d", rb"\d"), (b"%s", rb"\s"), (b"%z", rb"\x00")):  # fmt: skip
        group = set(b"".join(re.findall(pattern, bytes(range(128)))))
        if group <= rest:
            text, rest = text + name, rest - group
    return text + b"".join((b"" if bytes([b]).isalnum() else b"%") + bytes([b]) for b in sorted(rest)) + b"]"


def _find_hint(items: Sequence[_Item]) -> bytes:
    letters = [set(bytes(item.members).lower()) if item.low == item.high == 1 else set() for item in items]
    runs = [list(run) for is_fixed, run in groupby(letters, lambda letter: len(letter) == 1) if is_fixed]
    return bytes(min(letter) for letter in max(runs, key=len, default=[]))
