# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The first screen of an intrusion's lists, and the files with all rows."""

from __future__ import annotations

import json
import shlex
from collections import Counter
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import NamedTuple, Optional
from urllib.parse import quote

from ...base.disk.files import new_file
from ...base.text import count, escape_line, join_names
from ...base.times import format_utc
from ...report.model import Fact, Fix, Level, Notice, OpenPoint, Remark, Report, Section, Verdict
from ...vault_api.products import OPENBAO
from ..catalog.fetch import FetchResult
from .reads import Reads
from .rows import Part, Period, Row

TEXT, ROWS = "open.txt", "open.jsonl"
_TITLES = {
    Part.ACCESS: "Access that was added",
    Part.SECRETS: "Secrets that could be read",
    Part.INVISIBLE: "Not visible",
    Part.AGENTS: "Logins of our own agents, which are not open",
}
_SCREEN_ROWS = {Part.ACCESS: 4, Part.SECRETS: 3, Part.INVISIBLE: 5}
_SCREEN_WIDTH = 110
_OPEN = tuple(_SCREEN_ROWS)


class Result(NamedTuple):
    """The rows in their order, and what they come from.

    Attributes:
        changed: the number of the values that are no longer current.
        rotated: the secrets that have got a new value after the period.
    """

    period: Period
    snapshots: Sequence[FetchResult]
    rows: Sequence[Row]
    changed: int
    rotated: Sequence[str]
    reads: Reads
    product: str
    namespace: str

    def count_rows(self) -> dict[str, int]:
        """Return the number of the open rows of each list, and of the changed values."""
        counts = Counter(row.part for row in self.rows)
        return {**{part.value: counts[part] for part in _OPEN}, "changed in Vault": self.changed}

    def select(self, part: Part) -> Iterator[Row]:
        """Yield the rows of one list."""
        return (row for row in self.rows if row.part is part)

    def list_commands(self, row: Row) -> list[str]:
        """Return the commands of a row for this product and this namespace."""
        prefix = f"VAULT_NAMESPACE={shlex.quote(self.namespace)} " if self.namespace else ""
        program = "bao" if self.product == OPENBAO else "vault"
        commands = filter(None, row.commands)
        return [prefix + (program + one.removeprefix("vault") if one.startswith("vault ") else one) for one in commands]


def build(
    result: Result, directory: Optional[Path], remarks: Sequence[Remark], removed_devices: Sequence[str]
) -> Report:
    """Return the report. It has an open point while a row is open."""
    counts = result.count_rows()
    total = sum(counts[part.value] for part in _OPEN)
    before, end, now = (format_utc(one.moment.timestamp()) for one in result.snapshots)
    agents = sum(row.size for row in result.select(Part.AGENTS))
    facts = [
        Fact("States", f"{before}, {end}, and for now {now}"),
        Fact(
            "Closed",
            f"{count(result.changed, 'value')} changed in Vault. Set apart: {count(agents, 'login')} of our agents.",
        ),
        Fact("Audit", _describe_audit(result, removed_devices, before, end)),
    ]
    if directory:
        facts.append(Fact("Rows", f"{directory / TEXT} has all rows and commands."))
    advice = (
        "End them, take a snapshot, and repeat this. To close some with a reason, add "
        "-e vault_diff_close=NAME,#FIELD and vault_diff_reason."
    )
    points = [OpenPoint(f"{count(total, 'row')} may still serve the intruder.", Fix(advice))] if total else []
    return Report(
        title="What is still open after the intrusion?",
        headline=Verdict(f"Still open: {count(total, 'row')}.", Level.BAD if total else Level.GOOD),
        facts=facts,
        remarks=[*points, *remarks],
        sections=[_build_section(result, part, counts[part.value]) for part in _OPEN],
    )


def _describe_audit(result: Result, removed_devices: Sequence[str], before: str, end: str) -> str:
    reads = result.reads
    sentences = [f"Entries in the period: {reads.entries}." if reads.entries else "No entry of the period was found."]
    if reads.switches:
        sentences.append(f"Devices: {join_names(reads.switches)}.")
    elif removed_devices:
        sentences.append(f"{join_names(removed_devices)} stopped at an unknown time between {before} and {end}.")
    return " ".join([*sentences, *reads.problems[:1]])


def _build_section(result: Result, part: Part, total: int) -> Section:
    notices = []
    for row, _number in zip(result.select(part), range(_SCREEN_ROWS[part])):
        commands, text = result.list_commands(row), _describe(row)
        text = text if len(text) <= _SCREEN_WIDTH else f"{text[: _SCREEN_WIDTH - 3]}..."
        notices.append(Notice(text, Fix(command=commands[0]) if len(commands) == 1 and part is Part.ACCESS else Fix()))
    shown = f"the first {len(notices)} of " if total > len(notices) else ""
    return Section(f"{_TITLES[part]} ({shown}{total})", notices=notices)


def _describe(row: Row) -> str:
    parts = [
        f"{row.name} {row.path}: {', '.join(row.fields) or row.title}",
        row.fields and row.text,
        "" in row.commands and f"NO COMMAND can name it exactly, so use the HTTP API. As a URL: {quote(row.path)}",
        row.policies and f"policies {', '.join(row.policies)}",
        row.time and format_utc(row.time),
        row.readers and f"READ by {', '.join(row.readers)}",
    ]
    return " | ".join(str(part) for part in parts if part)


def write_lists(result: Result, directory: Path) -> None:
    """Write TEXT for people, and ROWS for programs. Raises FileError."""
    with new_file(directory / TEXT, sync=False) as text, new_file(directory / ROWS, sync=False) as lines:
        text.write(f"# Intrusion {result.period}. Your team's own changes in that period are rows too.\n".encode())
        for part, title in _TITLES.items():
            text.write(f"\n### {title}\n".encode())
            for row in result.select(part):
                commands = result.list_commands(row) if row.commands and part is not Part.AGENTS else []
                text.write("\n".join([f"# {escape_line(_describe(row))}", *map(escape_line, commands), ""]).encode())
                if part is not Part.AGENTS:
                    fields: dict[str, object] = {"name": row.name, "list": part.value, "path": row.path}
                    fields |= {"text": row.title, "fields": row.fields}
                    fields |= {"policies": row.policies, "time": row.time and format_utc(row.time)}
                    lines.write(json.dumps({**fields, "read_by": row.readers, "commands": commands}).encode() + b"\n")
        text.write(b"\n### Changed in Vault after the period. The old values must no longer work anywhere\n")
        text.writelines(f"# {escape_line(path)}\n".encode() for path in result.rotated)
