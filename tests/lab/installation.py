# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Prepare a run of pytest or Molecule in any virtual environment. This file needs only the standard library."""

from __future__ import annotations

import os
import re
import shlex
from contextlib import suppress
from importlib import metadata
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
COLLECTIONS = ROOT / ".venv" / "collections"
"""The collections directory of ansible.cfg, the scenarios and the tests. It needs no virtual environment around it."""

_TOOLS_HEADING = "# Tools."


def missing_packages() -> str:
    """Return a sentence with the installation command if a library of the tests is missing, or else an empty string."""
    requirements = (ROOT / "tests" / "requirements.txt").read_text()
    libraries = requirements.partition(_TOOLS_HEADING)[0]
    # A library with a marker does not exist for every Python. The tests that need it are skipped.
    names = re.findall(r"^([\w.-]+)[^;\n]*$", libraries, re.MULTILINE)
    missing = [name for name in names if not any(metadata.distributions(name=name))]
    if not missing:
        return ""
    subject = missing[0] if len(missing) == 1 else f"{len(missing)} more Python packages"
    lock = shlex.quote(str(ROOT / "tests" / "requirements.lock"))
    return f"The tests need {subject}, so run `pip install -r {lock}` in your virtual environment."


def link_checkout(collections: Path = COLLECTIONS) -> None:
    """Make the checkout available under its collection name, unless that name exists. Raises OSError."""
    namespace = collections / "ansible_collections" / "custodes"
    namespace.mkdir(parents=True, exist_ok=True)
    # A relative link remains correct in a moved or copied checkout.
    target = os.path.relpath(ROOT, namespace.resolve())
    with suppress(FileExistsError):
        (namespace / "security_dr").symlink_to(target)
