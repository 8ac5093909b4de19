# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Join the runbooks into one HTML document for paper, in which each link becomes a page number or a file name."""

from __future__ import annotations

import re
from html import escape
from pathlib import Path

from jinja2 import Environment, StrictUndefined
from markdown_it import MarkdownIt
from tools.checkout import ROOT, find_runbook_pointers, read_galaxy
from tools.runbooks.addresses import Addresses

RUNBOOKS = ROOT / "docs" / "runbooks"
APPENDIX = (
    "guides/install",
    "guides/drills",
    "guides/recovery",
    "guides/second-site",
    "guides/servers",
    "guides/backups",
    "reference/recovery-rules",
    "guides/lost-window",
    "guides/single-secrets",
    "guides/kubernetes",
    "reference/limitations",
)
"""Pages that a runbook needs during an incident."""
POINTERS = find_runbook_pointers()
PAGES = [
    RUNBOOKS / "README.md",
    *sorted(RUNBOOKS.glob("disasters/*.md"), key=lambda page: (page.stem != "vault-lost", page.stem)),
    *sorted(set(RUNBOOKS.glob("alerts/*.md")) - POINTERS.keys()),
    *(ROOT / "docs" / f"{name}.md" for name in APPENDIX),
]
_MARKDOWN = MarkdownIt("commonmark").enable("table")


def _get_id(page: Path, anchor: str = "") -> str:
    return f"{page.parent.name}-{page.stem}-{anchor}"


def _render_code(code: str, addresses: Addresses) -> str:
    """Fill in the addresses, and make each line a block that breaks only at spaces."""
    for example, value in addresses.replacements.items():
        old, new = (escape(text, quote=False).replace('"', "&quot;") for text in (example, value))
        code = re.sub(r"\S.*", r"<mark>\g<0></mark>", new).join(re.split(rf"{re.escape(old)}(?![\w/-])", code))
    code = re.sub(r"(?<![^\s>])[^\s<>]{2,90}(?![^\s<])", r"<span>\g<0></span>", code)
    return "".join(f"<div>{line or ' '}</div>" for line in code.splitlines())


def render_page(page: Path, addresses: Addresses) -> str:
    """Return one Markdown page as a section of HTML."""

    def link(match: re.Match[str]) -> str:
        name, _separator, anchor = match[1].partition("#")
        target = (page.parent / name).resolve() if name else page
        target = POINTERS.get(target, target)
        if target in PAGES:
            return f'<a href="#{_get_id(target, anchor)}">{match[2]}</a>'
        return f"{match[2]} <cite>({match[1] if '://' in name else target.relative_to(ROOT)})</cite>"

    def heading(match: re.Match[str]) -> str:
        anchor = re.sub(r"<.*?>|&\w+;|[^\w -]", "", match[2].lower()).replace(" ", "-")
        return f'<{match[1]} id="{_get_id(page, anchor)}">{match[2]}</{match[1]}>'

    text = re.sub(r"!\[.*?\]\(.*?\)", "", page.read_text())
    html = re.sub(r'(?s)<a href="(.*?)">(.*?)</a>', link, _MARKDOWN.render(text))
    html = re.sub(r"<(h\d)>(.*?)</\1>", heading, html)
    html = re.sub(r"(?s)<pre><code.*?>(.*?)</code>", lambda match: f"<pre>{_render_code(match[1], addresses)}", html)
    legend = "".join(
        f"<p>For <code>{placeholder}</code>, use one of: <mark>{escape(', '.join(values))}</mark></p>"
        for placeholder, values in addresses.choices.items()
        if placeholder in text
    )
    html = html.replace("</h1>", f"</h1>{legend}", 1)
    return f'<section class="{page.parent.name}" id="{_get_id(page)}">{html}</section>'


def render(addresses: Addresses, today: str, paper: str) -> str:
    """Return the document. `today` is the date on each page, and `paper` is a CSS page size such as A4."""
    source = Path(__file__).with_name("book.html.j2").read_text()
    template = Environment(autoescape=True, undefined=StrictUndefined).from_string(source)
    sections = "".join(render_page(page, addresses) for page in PAGES)
    version = read_galaxy()["version"]
    return template.render(sheet=addresses.sheet, sections=sections, today=today, paper=paper, version=version)
