# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Render a report as a page that loads no other file, and write it beside the job's JSON."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from ..base.disk.files import new_file, write_json
from .frame import Page
from .model import Level, Report
from .repeats import share_fixes

_STYLES = {Level.GOOD: "passed", Level.NEUTRAL: "skipped", Level.DOUBTFUL: "aborted", Level.BAD: "failed"}


def render_page(report: Report) -> str:
    """Return the page."""
    page = Page(Path(__file__).with_name("report.html.j2"))
    return page.render(report.title, report=share_fixes(report), styles=_STYLES)


def write_files(report: Report, record: Mapping[str, Any], stem: Path) -> list[Path]:
    """Write STEM.html and STEM.json, and return their paths. Raises FileError."""
    page_file, record_file = stem.with_suffix(".html"), stem.with_suffix(".json")
    with new_file(page_file) as file:
        file.write(render_page(report).encode())
    write_json(record_file, dict(record))
    return [page_file, record_file]
