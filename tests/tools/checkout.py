# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""List the files of the checkout, including those that are not committed yet."""

from __future__ import annotations

import subprocess
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


def collect_garbage_rarely(site_packages: Path) -> None:
    """Speed up the tools of a virtual environment that build large trees of objects, such as Sphinx and pylint."""
    (site_packages / "custodes_gc.pth").write_text("import gc; gc.set_threshold(200_000)\n", encoding="utf-8")


def files() -> list[Path]:
    """Return the existing files that git tracks or would add, relative to the root of the checkout.

    Raises subprocess.CalledProcessError outside a git checkout.
    """
    listing = subprocess.run(
        ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"],
        cwd=ROOT,
        check=True,
        stdout=subprocess.PIPE,
    )
    names = {Path(name) for name in listing.stdout.decode().split("\0") if name}
    return sorted(name for name in names if (ROOT / name).is_file())
