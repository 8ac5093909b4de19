# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Fail if a file contains a word or a task name that has confused readers. The message suggests the usual term."""

from __future__ import annotations

import re
import sys
from collections.abc import Iterator

from tools.checkout import ROOT, files

REPLACEMENTS = {
    r"\btold\b": "reported, logged or notified",
    r"(?<![`\"'])\b(some|no)body\b(?![`\"'])": "the role: operator, approver, attacker",
    r"\banew\b": "again, or recreate",
    r"\bborne\b": "tolerated",
    r"\bmend(s|ed)?\b": "fix",
    r"\b(?-i:Prometheis|Vaults|Lokis)\b": "servers, nodes or instances",
    r"\btaken? back\b": "roll back",
    r"\blooks? whether\b": "check whether",
    r"\bis none of\b": "is not one of",
    r"\bstood for\b": "simulated",
    r"\bso many\b": "the number",
    r"\bat once\b": "immediately or simultaneously",
    r"\bfor good\b": "permanently",
    r"\bthrowaway\b": "ephemeral",
    r"- name: \w+ (it|them|that|this|those)( back| in place)?$": "a verb and a noun",
}
EXEMPT = ("LICENSE", "CODE_OF_CONDUCT.md", "tests/lab/servers/", "docs/images/", "tests/tools/wording.py")


def problems(text: str) -> Iterator[str]:
    """Yield ``LINE: message`` for each banned phrase in a text."""
    for pattern, replacement in REPLACEMENTS.items():
        for match in re.finditer(pattern, text, re.IGNORECASE | re.MULTILINE):
            line = text.count("\n", 0, match.start()) + 1
            yield f"{line}: instead of '{match[0]}', write {replacement}"


def main() -> int:
    """Check all files of the checkout. Return the exit code."""
    paths = [path for path in files() if not str(path).startswith(EXEMPT)]
    errors = [f"{path}:{problem}" for path in paths for problem in problems((ROOT / path).read_text(errors="replace"))]
    print("\n".join(errors) or f"wording: {len(paths)} files checked")
    return int(bool(errors))


if __name__ == "__main__":
    sys.exit(main())
