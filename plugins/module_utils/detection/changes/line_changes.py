# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare the statements of a file with those of its baseline. The lines and their meaning come from one comparison."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Sequence
from typing import NamedTuple, Optional

from . import excerpt
from .statements import Statement, Syntax

MAX_LINES = 20

_ADDED, _REMOVED, _PLACE, _WHOLE = "+ ", "- ", "@@ ", ""


class Content(NamedTuple):
    """The change to a file's content. See shown.py for the fields."""

    meaning: object
    lines: Sequence[str] = ()
    caveat: str = ""


class _Entry(NamedTuple):
    """A statement with its mark. `label` precedes its text."""

    mark: str
    statement: Statement
    label: str = ""


def compare(syntax: Syntax, old: Sequence[Statement], new: Sequence[Statement]) -> Content:
    """Return the added and removed lines. The text of the `old` statements is already fit to be shown."""
    entries = list(_iter_entries(syntax, old, new))
    if not entries:
        return Content([], caveat="No line with an effect has changed, only comments, spacing or the order of keys.")
    return _describe(syntax, entries)


def list_whole(syntax: Syntax, new: Sequence[Statement]) -> Content:
    """Return all lines of a file."""
    if not new:
        return Content([], caveat="The file is empty, or has only comments.")
    return _describe(syntax, [_Entry(_WHOLE, statement) for statement in new])


def _describe(syntax: Syntax, entries: Sequence[_Entry]) -> Content:
    visible = [entry for entry in entries if entry.statement.text or entry.label]
    lines = []
    for mark, statement, label in visible[:MAX_LINES]:
        text = statement.text if mark == _REMOVED else excerpt.show(syntax, statement.text)
        lines.append(mark + label + text)
    omitted = []
    if len(visible) > MAX_LINES:
        omitted.append(f"{len(visible) - MAX_LINES} more lines")
    if any(map(excerpt.is_partial, lines)):
        omitted.append(f"the text behind {excerpt.HIDDEN} and ***")
    if len(visible) < len(entries):
        omitted.append("comments or values that may be secret")
    caveat = f"Not shown, but part of this ID: {'; '.join(omitted)}. Read the file on the host." if omitted else ""
    return Content([[mark, label, statement.digest] for mark, statement, label in entries], lines, caveat)


def _iter_entries(syntax: Syntax, old: Sequence[Statement], new: Sequence[Statement]) -> Iterator[_Entry]:
    """Yield the changes whose place does not matter, and then the others, each group after its place."""
    removed, added = _find_changes([one.digest for one in old], [one.digest for one in new])
    groups: dict[Optional[int], list[_Entry]] = defaultdict(list)
    for mark, statements, changed in ((_ADDED, new, added), (_REMOVED, old, removed)):
        kept_count = 0
        for number, statement in enumerate(statements):
            if number in changed:
                place = kept_count if new and syntax.depends_on_place(statement.text) else None
                groups[place].append(_Entry(mark, statement))
            elif statement.text:
                kept_count += 1
    yield from groups.pop(None, ())
    places = list(_iter_places([one for number, one in enumerate(new) if number not in added and one.text]))
    for number, entry in enumerate(places):
        if number in groups:
            yield entry
            yield from groups[number]


def _iter_places(kept: Sequence[Statement]) -> Iterator[_Entry]:
    """Name a place by the line that follows it, because line numbers differ between hosts."""
    seen: Counter[str] = Counter()
    for statement in kept:
        seen[statement.digest] += 1
        count = seen[statement.digest]
        yield _Entry(_PLACE, statement, "before: " if count == 1 else f"before occurrence {count} of: ")
    yield _Entry(_PLACE, Statement("", ""), "at the end")


def _find_changes(old: Sequence[str], new: Sequence[str]) -> tuple[Collection[int], Collection[int]]:
    """Return the indexes of the removed and of the added items. Unlike difflib, this takes linear time."""
    start = _count_equal(old, new)
    end = _count_equal(old[start:][::-1], new[start:][::-1])
    old_middle, new_middle = range(start, len(old) - end), range(start, len(new) - end)
    removed = _find_unmatched(old, old_middle, Counter(new[number] for number in new_middle))
    added = _find_unmatched(new, new_middle, Counter(old[number] for number in old_middle))
    kept_before = [old[number] for number in old_middle if number not in removed]
    kept_after = [new[number] for number in new_middle if number not in added]
    has_moved = kept_before != kept_after
    return (old_middle, new_middle) if has_moved else (removed, added)


def _count_equal(first: Sequence[str], second: Sequence[str]) -> int:
    differences = (number for number, (one, other) in enumerate(zip(first, second)) if one != other)
    return next(differences, min(len(first), len(second)))


def _find_unmatched(items: Sequence[str], numbers: range, available: Counter[str]) -> set[int]:
    unmatched = set()
    for number in numbers:
        if available[items[number]]:
            available[items[number]] -= 1
        else:
            unmatched.add(number)
    return unmatched
