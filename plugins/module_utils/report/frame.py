# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Render reports as self-contained HTML pages. All reports share this layout, style and escaping."""

from __future__ import annotations

import re
from collections.abc import Callable
from functools import cached_property
from pathlib import Path
from typing import Any

SHARED_TEMPLATES = [Path(__file__).with_name(name) for name in ("page.html.j2", "macros.html.j2")]
VERDICT_SYMBOLS = {"passed": "\N{CHECK MARK}", "failed": "\N{BALLOT X}", "skipped": "-", "aborted": "!"}
"""Symbols shown before the verdicts, for readers who cannot distinguish the colors."""

MAX_LENGTH = 4000
"""Maximum length of a value on a page, in characters. The record has the full value."""

_UNPRINTABLE = re.compile(
    # Control characters, characters that change the direction of other text, and single UTF-16 surrogates.
    "[\x00-\x08\x0b-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069\ufeff\ud800-\udfff\ufffe\uffff]"
)


def printable(value: object) -> str:
    """Return a value as length-limited text that has no control characters and can be encoded as UTF-8."""
    text = _UNPRINTABLE.sub("\N{REPLACEMENT CHARACTER}", str(value).replace("\r\n", "\n"))
    return text if len(text) <= MAX_LENGTH else f"{text[:MAX_LENGTH]} \N{HORIZONTAL ELLIPSIS}"


class Page:
    """A page template that extends the shared layout and is compiled once.

    Every value is made printable and escaped. Only charts, which escape their own values, are `Markup`.

    Args:
        file: the template.
        filters: Jinja2 filters, by name.
    """

    def __init__(self, file: Path, **filters: Callable[..., Any]) -> None:
        self._file = file
        self._filters = filters

    def render(self, title: str, **values: Any) -> str:
        """Return the page with this title and these values."""
        return str(self._template.render(title=title, verdict_symbols=VERDICT_SYMBOLS, **values))

    @cached_property
    def _template(self) -> Any:
        # Jinja2 is imported here, because a managed host may receive this file and not have Jinja2.
        from jinja2 import DictLoader, Environment, StrictUndefined  # noqa: PLC0415
        from markupsafe import Markup  # noqa: PLC0415

        texts = {file.name: file.read_text(encoding="utf-8") for file in (*SHARED_TEMPLATES, self._file)}
        environment = Environment(
            autoescape=True,
            finalize=lambda value: value if isinstance(value, Markup) else printable(value),
            loader=DictLoader(texts),
            lstrip_blocks=True,
            trim_blocks=True,
            undefined=StrictUndefined,
        )
        environment.filters.update(self._filters)
        return environment.get_template(self._file.name)


def svg_markup(svg: str) -> Any:
    """Return a chart as markup, which the page does not escape again."""
    from markupsafe import Markup  # noqa: PLC0415

    return Markup(svg)  # noqa: S704
