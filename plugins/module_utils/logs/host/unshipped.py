# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the settings of a host that keep lines from Fluent Bit, although an input seems to cover them."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from fnmatch import fnmatchcase
from typing import Any, Optional

from ...report.risks import Risk
from ..config.inputs import UNREADABLE


def list_risks(options: Mapping[str, Any], root: Optional[str]) -> Iterator[Risk]:
    """Return the risks of the options of rotation.exclude_rotated(). `root` is used as "/", and is None for pods."""
    for spec in options["inputs"]:
        for rule, names in spec.get("rules", ()):
            pattern = rule.pattern.removeprefix((root or "").rstrip("/"))
            is_unreadable = any(fnmatchcase(name, ending) for name in names for ending in UNREADABLE)
            if "copytruncate" in rule.directives:
                text = (
                    f"logrotate rotates {pattern!r:.200} with copytruncate. A line that is written between the copy "
                    "and the truncation can be lost."
                )
                yield Risk(f"copytruncate:{pattern}", text)
            if is_unreadable and "delaycompress" not in rule.directives and not rule.keeps_lines():
                text = (
                    f"logrotate compresses {pattern!r:.200} immediately, in a format that Fluent Bit cannot read. A "
                    "rotation while Fluent Bit is down loses the unread lines."
                )
                yield Risk(f"unreadable_rotation:{pattern}", text)
