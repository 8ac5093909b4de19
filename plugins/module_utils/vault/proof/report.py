# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Show the record of a proof on a terminal and as a page."""

from __future__ import annotations

import textwrap
from collections.abc import Iterator
from pathlib import Path

from ...base.disk.files import new_file, write_json
from ...base.text import escape_line
from ...report.frame import Page
from .checks import FAILED, NOT_TESTED, PROVEN
from .run import Record
from .upgrade import BREAKS, SAFE, UNKNOWN

NAME = "vault-proof"
STYLES = {
    PROVEN: "passed",
    SAFE: "passed",
    NOT_TESTED: "aborted",
    UNKNOWN: "aborted",
    FAILED: "failed",
    BREAKS: "failed",
}
_WIDTH = 100


def format_lines(record: Record) -> Iterator[tuple[str, str]]:
    """Yield each line with its style, or with ""."""
    yield f"Proof of {escape_line(record['snapshot'])}\n", ""
    for check in record["checks"]:
        yield f"{check['title']:<37} {check['result']}", STYLES[check["result"]]
        yield _wrap(check["detail"], "    "), ""
    yield from ((_wrap(note, ""), "") for note in record["notes"])
    if not (upgrade := record["upgrade"]):
        return
    yield escape_line(f"From {upgrade['from']} to {upgrade['to']}: {upgrade['verdict']}"), STYLES[upgrade["verdict"]]
    if counts := [f"{one['kind']}: {one['total']}" for one in upgrade["compared"]]:
        yield _wrap(f"Compared {', '.join(counts)}.", ""), ""
    for title, items in (("What breaks:", upgrade["breaks"]), ("Not tested:", upgrade["not_tested"])):
        if items:
            yield "\n".join([title, *(_wrap(item, "  - ") for item in items)]), ""
    yield _wrap(f"The way back: {upgrade['way_back']}", ""), ""


def _wrap(text: str, first: str) -> str:
    wrapper = textwrap.TextWrapper(_WIDTH, break_long_words=False, break_on_hyphens=False)
    wrapper.initial_indent, wrapper.subsequent_indent = first, " " * len(first)
    return wrapper.fill(escape_line(text))


def render_page(record: Record) -> str:
    """Return the page."""
    results = {check["result"] for check in record["checks"]}
    worst = next(result for result in (FAILED, NOT_TESTED, PROVEN) if result in results)
    title = f"Would the recovery of {record['cluster'] or 'this cluster'} work?"
    return Page(Path(__file__).with_name("proof.html.j2")).render(title, record=record, styles=STYLES, worst=worst)


def write_files(record: Record, directory: Path) -> list[Path]:
    """Write the page and the JSON, and return their paths. Raises FileError."""
    page, data = directory / f"{NAME}.html", directory / f"{NAME}.json"
    with new_file(page) as file:
        file.write(render_page(record).encode())
    write_json(data, record)
    return [page, data]
