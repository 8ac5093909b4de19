# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Render a report as a page that loads no other file, and write it beside the job's JSON."""

from __future__ import annotations

import textwrap
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ..base.disk.files import new_file, write_json
from . import charts
from .frame import Page, svg_markup
from .model import MAX_ROWS, Level, Report, Span, Timeline
from .outcome import group_remarks, settle
from .repeats import share_fixes

STYLES = {Level.GOOD: "passed", Level.NEUTRAL: "skipped", Level.DOUBTFUL: "aborted", Level.BAD: "failed"}
_LABEL_WIDTH, _MAX_LABEL_LENGTH, _MAX_LABEL_LINES = 290, 38, 3
"""The width of a timeline's labels, and their limits in characters and lines."""


def render_page(report: Report) -> str:
    """Return the page."""
    page = Page(Path(__file__).with_name("report.html.j2"), draw=_draw)
    shown, remarks = share_fixes(settle(report)), group_remarks(report.remarks)
    return page.render(report.title, report=shown, remarks=remarks, styles=STYLES)


def _draw(timeline: Timeline) -> Any:
    bars = list(map(_make_bar, timeline.spans[:MAX_ROWS]))
    title = f"Timeline of {len(bars)} rows over {charts.duration(timeline.seconds)}"
    return svg_markup(charts.timeline(bars, timeline.seconds, title, label_width=_LABEL_WIDTH, mark=timeline.mark))


def _make_bar(span: Span) -> charts.Bar:
    ellipsis = "\N{HORIZONTAL ELLIPSIS}"
    lines = textwrap.wrap(span.name, _MAX_LABEL_LENGTH, max_lines=_MAX_LABEL_LINES, placeholder=ellipsis)
    tooltip = f"{span.name}: {charts.duration(span.end - span.begin)}"
    return charts.Bar("\n".join(lines), span.begin, span.end, STYLES[span.level], tooltip)


def write_files(report: Report, record: Mapping[str, Any], stem: Path) -> list[Path]:
    """Write STEM.html and STEM.json, and return their paths. Raises FileError."""
    page_file, record_file = stem.with_suffix(".html"), stem.with_suffix(".json")
    with new_file(page_file) as file:
        file.write(render_page(report).encode())
    write_json(record_file, dict(record))
    return [page_file, record_file]
