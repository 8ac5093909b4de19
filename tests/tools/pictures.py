# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""`make pictures`: recreate the pictures in docs/images. It needs root, for the hosts of a cluster."""

from __future__ import annotations

import subprocess
import tempfile
from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.drill.report import render_html
from lab.browser import Browser
from lab.debian import install_programs
from lab.drill_records import sample_records
from lab.sites import check
from lab.total_loss import RECOVER, start_world
from tools.checkout import ROOT

IMAGES = ROOT / "docs" / "images"


def protect_and_recover() -> dict[str, str]:
    """Return the pages of a cluster with real agents. The demo has none, so its recovery ends without backups."""
    with start_world("openbao", 3) as world:
        protect = ("-i", "inventory", "custodes.security_dr.protect_vault")
        check(world.start(*protect, cwd=world.home, vault_key_shares=world.shares, **world.protection).finish())
        assessment = (world.home / "vault-assessment.html").read_text()
        world.lose()
        world.blank(3)
        recovery = check(world.start(*RECOVER, vault_recovery_takeover=True, **world.answers).finish())
        return {"assessment-page": assessment, "recovery-page": recovery.record_file.with_suffix(".html").read_text()}


def main() -> None:
    """Write all pictures. Raises LabError if a program is missing."""
    install_programs({"dot": "graphviz fonts-liberation"}, "The pictures")
    subprocess.run(["dot", "-Tpng", "-oarchitecture.png", "architecture.dot"], cwd=IMAGES, check=True)
    pages = {
        **protect_and_recover(),
        "dr-drill-report": render_html(sample_records(8), [], "2026-12-01"),
    }
    with Browser() as browser, tempfile.TemporaryDirectory() as directory:
        for name, html in pages.items():
            (file := Path(directory, f"{name}.html")).write_text(html)
            browser.open(file)
            # The picture of a report ends with its timeline, and that of the assessment with its table.
            last = "table" if name == "assessment-page" else "svg"
            height = browser.value(f"document.querySelector('{last}').getBoundingClientRect().bottom + 4")
            (IMAGES / f"{name}.png").write_bytes(browser.screenshot(int(height)))
    print(f"pictures: wrote {IMAGES.relative_to(ROOT)}")


if __name__ == "__main__":
    main()
