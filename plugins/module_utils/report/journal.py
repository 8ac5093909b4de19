# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write the remarks of an agent for systemd's journal, one in each line, and read them back for its installation."""

from __future__ import annotations

from collections.abc import Iterable

from ..base.text import escape_line
from .model import Note, OpenPoint, Remark
from .outcome import group_remarks

_LABELS: dict[type[Remark], str] = {OpenPoint: "Open point: ", Note: "Note: "}


def format_remarks(remarks: Iterable[Remark]) -> list[str]:
    """Return a line for each open point, and then for each note."""
    ordered = [remark for group in group_remarks(remarks).values() for remark in group]
    return [escape_line(f"{_LABELS[type(remark)]}{remark}") for remark in ordered]


def parse_remarks(output: str) -> list[Remark]:
    """Return the remarks in the output of an agent. A fix is part of the text."""
    remarks = []
    for line in map(str.strip, output.splitlines()):
        for kind, label in _LABELS.items():
            if line.startswith(label):
                remarks.append(kind(line.removeprefix(label)))
    return remarks
