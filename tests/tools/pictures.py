# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""`make pictures`: recreate the pictures in docs/images. The recovery page comes from `make demo`."""

from __future__ import annotations

import json
import re
import subprocess
import tempfile
from html import escape
from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.drill.report import render_html
from demo import PAGE
from lab.browser import Browser
from lab.debian import install_programs
from lab.drill_records import sample_records
from tools.checkout import ROOT

IMAGES = ROOT / "docs" / "images"
DASHBOARD = ROOT / "roles" / "monitoring_rules" / "files" / "security-infrastructure.json"
STYLE = """
body { font: 14px "Liberation Sans", sans-serif; margin: 16px; }
main { display: grid; grid-template-columns: repeat(24, 1fr); gap: 4px; }
div { border: 1px solid #45618c; border-radius: 4px; background: #e8effa; padding: 6px; overflow-wrap: anywhere; }
.row { border: 0; background: none; font-size: 16px; }
small { display: block; color: #444; margin-top: 4px; }
"""


def draw_dashboard() -> str:
    """Return a page with the position and the metrics of each panel."""
    dashboard, panels = json.loads(DASHBOARD.read_text()), ""
    for panel in dashboard["panels"]:
        area = "{0[y]} / {0[x]} / span {1[h]} / span {1[w]}".format(
            {axis: panel["gridPos"][axis] + 1 for axis in "xy"}, panel["gridPos"]
        )
        queries = " ".join(target["expr"] for target in panel.get("targets", ()))
        metrics = "".join(f"<small>{name}</small>" for name in dict.fromkeys(re.findall(r"([\w:]+)\{", queries)))
        panels += (
            f'<div class="{panel["type"]}" style="grid-area: {area}"><b>{escape(panel["title"])}</b>{metrics}</div>'
        )
    title = f"{escape(dashboard['title'])}: panels and their metrics (a diagram, not a screenshot)"
    return f"<!doctype html><style>{STYLE}</style><h2>{title}</h2><main>{panels}</main>"


def main() -> None:
    """Write all pictures. Raises LabError if a program is missing."""
    install_programs({"dot": "graphviz fonts-liberation"}, "The pictures")
    subprocess.run(["dot", "-Tpng", "-oarchitecture.png", "architecture.dot"], cwd=IMAGES, check=True)
    pages = {
        "recovery-page": PAGE.read_text(),
        "dr-drill-report": render_html(sample_records(8), [], "2026-12-01"),
        "dashboard": draw_dashboard(),
    }
    with Browser() as browser, tempfile.TemporaryDirectory() as directory:
        for name, html in pages.items():
            (file := Path(directory, f"{name}.html")).write_text(html)
            browser.open(file)
            # The picture of a report ends with its timeline.
            height = browser.value("document.querySelector('svg, main').getBoundingClientRect().bottom + 4")
            (IMAGES / f"{name}.png").write_bytes(browser.screenshot(int(height)))
    print(f"pictures: wrote {IMAGES.relative_to(ROOT)}")


if __name__ == "__main__":
    main()
