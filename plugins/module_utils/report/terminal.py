# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Render a report for the terminal. Evidence is always indented, so that text from a host cannot imitate a row."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import NamedTuple

from ..base.text import escape_line, wrap_line
from .model import Fact, Fix, Level, Remark, Report, Row, Section, Table, Verdict
from .outcome import group_remarks, settle
from .repeats import REFERENCE, share_fixes

_COLORS = {Level.GOOD: "green", Level.DOUBTFUL: "yellow", Level.BAD: "red"}
_INDENT = "    "
_MAX_TITLE_WIDTH = 40
_QUOTATION = re.compile(r"(?<!\S)'[^']+'(?!\w)")
_FIXED_SPACE = "\N{OPEN BOX}"


class Line(NamedTuple):
    """A line without control characters, and the name of its color."""

    text: str
    color: str | None = None


def render_lines(report: Report) -> Iterator[Line]:
    """Yield the lines."""
    report = share_fixes(settle(report))
    summary = f" ({report.summary})" if report.summary else ""
    yield Line(escape_line(report.headline.text + summary), _COLORS.get(report.headline.level))
    for sentence in report.scope:
        yield from _wrap(sentence, "")
    yield from render_facts(report.facts)
    yield from render_remarks(report.remarks)
    if report.findings:
        yield from _format_heading("Findings")
    for number, notice in enumerate(report.findings, 1):
        yield from _wrap(notice.text, f"[{number}] ")
        yield from _format_fix(notice.fix)
    for section in report.sections:
        yield from _format_section(section)
    if report.next_steps:
        yield from _format_heading("Next steps")
    for number, step in enumerate(report.next_steps, len(report.findings) + 1):
        yield from _format_fix(replace(step, advice=step.advice or "Run:"), f"[{number}] ")


def render_facts(facts: Iterable[Fact]) -> Iterator[Line]:
    """Yield the lines below a headline."""
    for fact in facts:
        yield from _wrap(fact.text, f"  {fact.label:<7} ")


def render_remarks(remarks: Iterable[Remark]) -> Iterator[Line]:
    """Yield the open points, and then the notes."""
    for title, group in group_remarks(remarks).items():
        yield Line(f"{title}:")
        for remark in group:
            yield from _wrap(remark.text, "  - ")
            yield from _format_fix(remark.fix)


def render_brief(report: Report) -> Iterator[Line]:
    """Yield the end of a long run: the headline, the facts, the open points and the notes."""
    report = settle(report)
    yield Line("")
    for line in _wrap(f"{report.headline.text} {report.summary}".strip(), ""):
        yield Line(line.text, _COLORS.get(report.headline.level))
    yield from render_facts(report.facts)
    yield from render_remarks(report.remarks)


def _wrap(text: str, first: str = _INDENT) -> Iterator[Line]:
    """Keep a quotation on one line, so that it can be copied."""
    joined = _QUOTATION.sub(lambda match: match[0].replace(" ", _FIXED_SPACE), text)
    return (Line(line.replace(_FIXED_SPACE, " ")) for line in wrap_line(joined, first))


def _format_heading(title: str) -> list[Line]:
    return [Line(""), Line(title.upper())]


def _format_fix(fix: Fix, first: str = _INDENT) -> Iterator[Line]:
    yield from _wrap(fix.advice, first)
    for command in fix.commands:
        # A wrapped command could not be pasted.
        yield Line(f"{_INDENT}  {escape_line(command)}")


def _format_section(section: Section) -> Iterator[Line]:
    if not section.is_empty:
        yield from _format_heading(section.title)
    longest_title = max((len(row.title) for row in section.rows), default=0)
    for row in section.rows:
        yield from _format_row(row, min(longest_title, _MAX_TITLE_WIDTH))
    for notice in section.notices:
        yield from _wrap(notice.text, "  - ")
        yield from _format_fix(notice.fix)
    yield from _format_table(section.table)


def _format_row(row: Row, width: int) -> Iterator[Line]:
    seen, covers = row.evidence
    has_own_words = bool(REFERENCE.sub("", seen).strip())
    aside = row.aside if has_own_words else f"{row.aside} {seen}".strip()
    head = f"{row.title:<{width}}  {row.verdict.text:<8}  {aside}".rstrip()
    yield Line(escape_line(head), _COLORS.get(row.verdict.level))
    if has_own_words:
        yield from _wrap(seen)
    if covers:
        yield from _wrap(f"Covers {covers}.")
    for detail in row.details:
        yield from _wrap(detail)
    for line in row.excerpt:
        yield from _wrap(line, f"{_INDENT}| ")
    yield from _format_fix(row.fix)


def _format_table(table: Table) -> Iterator[Line]:
    rows, rest = table.limit(table.screen_rows)
    for row in rows:
        texts = [cell.text if isinstance(cell, Verdict) else cell for cell in row if not isinstance(cell, Fix)]
        yield from _wrap(" | ".join(filter(None, texts)), "  - ")
        for fix in (cell for cell in row if isinstance(cell, Fix)):
            yield from _format_fix(fix)
    yield from _wrap(rest, "  ")
