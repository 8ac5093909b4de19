# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Render a report as Markdown, for a ticket. It has everything of the page but the timelines."""

from __future__ import annotations

from collections.abc import Iterator

from ..base.text import escape_line, escape_markdown, markdown_row
from .frame import VERDICT_SYMBOLS
from .model import Cell, Fix, Report, Section, Table, Verdict
from .outcome import group_remarks, settle
from .page import STYLES
from .repeats import share_fixes


def render_markdown(report: Report) -> str:
    """Return the text."""
    return "\n\n".join(filter(None, _iter_blocks(share_fixes(settle(report))))) + "\n"


def _iter_blocks(report: Report) -> Iterator[str]:
    yield f"# {escape_markdown(report.title)}"
    yield from map(escape_markdown, report.scope)
    yield f"**{escape_markdown(_format_cell(report.headline))}** {escape_markdown(report.summary)}".strip()
    yield "\n".join(f"- **{fact.label}:** {escape_markdown(fact.text)}" for fact in report.facts)
    for title, group in group_remarks(report.remarks).items():
        yield f"## {title}"
        for remark in group:
            yield from _format_item(remark.text, remark.fix)
    if report.findings:
        yield "## Findings"
    for number, notice in enumerate(report.findings, 1):
        yield from _format_item(f"[{number}] {notice.text}", notice.fix)
    if report.next_steps:
        yield "## Next steps"
    for number, step in enumerate(report.next_steps, len(report.findings) + 1):
        yield from _format_item(f"[{number}]", step)
    for section in report.sections:
        if not section.is_empty:
            yield from _format_section(section)


def _format_item(text: str, fix: Fix) -> Iterator[str]:
    yield escape_markdown(f"{text} {fix.advice}".strip())
    # No text can end an indented block within its line.
    yield "\n".join(f"    {escape_line(command)}" for command in fix.commands)


def _format_section(section: Section) -> Iterator[str]:
    yield f"## {escape_markdown(section.title)}"
    for row in section.rows:
        covers = f"Covers {row.evidence.covers}." if row.evidence.covers else ""
        sentences = [f"{row.title}: {_format_cell(row.verdict)}.", row.aside, row.evidence.seen, covers, *row.details]
        yield from _format_item(" ".join(filter(None, sentences)), row.fix)
        yield "\n".join(f"    {escape_line(line)}" for line in row.excerpt)
    for notice in section.notices:
        yield from _format_item(notice.text, notice.fix)
    if section.table.rows:
        yield from _format_table(section.table)


def _format_table(table: Table) -> Iterator[str]:
    rows, rest = table.limit(table.file_rows)
    columns = table.columns or [""] * len(rows[0])
    lines = [markdown_row(*columns), "|" + " --- |" * len(columns)]
    yield "\n".join([*lines, *(markdown_row(*map(_format_cell, row)) for row in rows)])
    yield rest


def _format_cell(cell: Cell) -> str:
    return f"{VERDICT_SYMBOLS[STYLES[cell.level]]} {cell.text}" if isinstance(cell, Verdict) else str(cell)
