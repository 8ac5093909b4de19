# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Show the assessment of a fleet as a table for the terminal, and as a page."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from ...base.page import Page
from ...base.text import escape_line, wrap_line
from .rollout import CANNOT_NOTIFY, name_hosts
from .view import BLIND, CLEAN, FINDINGS, VERDICTS, list_hosts

NAME = "host-assessment"
MAX_TABLE_ROWS, MAX_PAGE_ROWS = 40, 1000
"""Maximum number of rows in each section. The JSON has all of them."""

_ROWS_PER_HOST = 5
_GAPS_PER_HOST = 10

Row = Mapping[str, Any]
Line = tuple[str, str]
"""A text, and the verdict that gives it its color, or ""."""


class Section(NamedTuple):
    """The rows to show, and the number of the others."""

    rows: list[Row]
    hidden: int


def select_rows(rows: Sequence[Row], limit: int) -> Section:
    """Return the first rows. After its share, each host gets one row in turn, so that none pushes the others out."""
    used: Counter[str] = Counter()
    turns = []
    for row in rows:
        used.update(row["hosts"])
        place = min(used[host] for host in row["hosts"])
        turns.append(max(place, _ROWS_PER_HOST))
    in_turn = sorted(range(len(rows)), key=lambda number: turns[number])
    chosen = sorted(in_turn[:limit])
    return Section([rows[number] for number in chosen], len(rows) - len(chosen))


def build_sections(assessment: Row, limit: int) -> dict[str, Section]:
    """Return the sections of the table and of the page. Hosts with the same reason or note share a row."""
    blind: dict[tuple[str, str, str], list[str]] = defaultdict(list)
    notes: dict[str, list[str]] = defaultdict(list)
    gaps = []
    for host in assessment["hosts"]:
        if reasons := host["reasons"]:
            kinds = ", ".join(dict.fromkeys(reason["kind"] for reason in reasons))
            details = " ".join(reason["message"] for reason in reasons)
            blind[kinds, details, reasons[0]["fix"]].append(host["name"])
        if host["gaps"]:
            gaps.append({"hosts": [host["name"]], "text": _describe_gaps(host["gaps"])})
        if host["omitted_findings"]:
            notes["Not all findings fit into the answer. On the host, run: custodes detect --json"].append(host["name"])
        if host["cannot_notify"]:
            notes[CANNOT_NOTIFY].append(host["name"])
    blind_rows = [
        {"kind": kind, "text": text, "fix": fix, "hosts": hosts} for (kind, text, fix), hosts in blind.items()
    ]
    # One changed scanner matters more than a site that is switched off.
    frequency = Counter(row["kind"] for row in blind_rows)
    sections = {
        "blind": sorted(blind_rows, key=lambda row: frequency[row["kind"]]),
        "findings": assessment["findings"],
        "gaps": gaps,
        "accepted": [{"hosts": row["hosts"], "text": _describe_acceptance(row)} for row in assessment["accepted"]],
        "notes": [{"hosts": hosts, "text": text} for text, hosts in notes.items()],
    }
    return {name: select_rows(rows, limit) for name, rows in sections.items()}


def _describe_gaps(gaps: Sequence[Row]) -> str:
    shown = ", ".join(f"{gap['from']} to {gap['to']}" for gap in gaps[:_GAPS_PER_HOST])
    rest = len(gaps) - _GAPS_PER_HOST
    return f"{shown}, and {rest} more" if rest > 0 else shown


def _describe_acceptance(row: Row) -> str:
    who = f" ({row['id']}), by {row['by']}" if row["id"] else ""
    when = f"at {row['to']}" if row["from"] == row["to"] else f"from {row['from']} to {row['to']}"
    return f"{row['subject']}{who}, {when}"


def _describe_times(row: Row) -> str:
    if row["state"] == "open":
        return f"since {row['first_seen']}"
    return f"seen from {row['first_seen']} to {row['last_seen']}"


def _describe_scope(assessment: Row) -> str:
    period = f", for the period since {assessment['since']}" if assessment["since"] else ""
    return f"Hosts: {assessment['selection']}. Assessed at {assessment['assessed_at']}{period}."


def summarize(assessment: Row) -> str:
    """Return the number of hosts with each verdict."""
    counts = ", ".join(f"{verdict}: {len(list_hosts(assessment, verdict))}" for verdict in VERDICTS)
    with_gaps = sum(bool(host["gaps"]) for host in assessment["hosts"])
    return f"{counts}; not scanned for a part of the period: {with_gaps}" if with_gaps else counts


_TITLES = {
    "blind": "Blind hosts",
    "findings": "Findings",
    "gaps": "Times without a complete scan",
    "accepted": "Accepted in the period",
    "notes": "Notes",
}


def format_table(assessment: Row, accept_command: str) -> Iterator[Line]:
    """Yield the lines. Text from a host is always indented, so that it cannot imitate a row."""
    yield escape_line(_describe_scope(assessment)), ""
    formats = {"blind": _format_blind, "findings": _format_finding}
    for name, section in build_sections(assessment, MAX_TABLE_ROWS).items():
        if section.rows:
            yield f"\n{_TITLES[name].upper()}", ""
        for row in section.rows:
            yield from formats.get(name, _format_text)(row)
        if section.hidden:
            yield f"and {section.hidden} more in {NAME}.html and {NAME}.json", ""
    if any(row["can_accept"] for row in assessment["findings"]):
        yield f"\nTo accept a legitimate change:\n{escape_line(accept_command)}ID", ""
    clean = [host for host in assessment["hosts"] if host["verdict"] == CLEAN]
    if with_gaps := [host["name"] for host in clean if host["gaps"]]:
        yield f"\nCLEAN NOW, BUT A PART OF THE PERIOD IS UNKNOWN\n{name_hosts(with_gaps)}", FINDINGS
    if without_gaps := [host["name"] for host in clean if not host["gaps"]]:
        yield f"\nCLEAN\n{name_hosts(without_gaps)}", CLEAN
    yield f"\n{summarize(assessment)}", ""


def _indent(text: str, first: str = "    ") -> Iterator[Line]:
    return ((line, "") for line in wrap_line(text, first))


def _format_blind(row: Row) -> Iterator[Line]:
    yield f"{name_hosts(row['hosts'])}: {row['kind']}", BLIND
    yield from _indent(row["text"])
    yield from _indent(row["fix"])


def _format_finding(row: Row) -> Iterator[Line]:
    count = len(row["hosts"])
    hosts = f"{count} host{'s' * (count > 1)}"
    yield f"{row['id']}  {row['severity']:<8}  {row['state']:<5}  {hosts:<10}  {row['rule']:.40}", FINDINGS
    yield from _indent(row["subject"])
    yield from _indent(f"On {name_hosts(row['hosts'])}, {_describe_times(row)}.")
    yield from _indent(row["summary"])
    for line in row["excerpt"]:
        yield from _indent(line, "    | ")
    yield from _indent(row["advice"])


def _format_text(row: Row) -> Iterator[Line]:
    return _indent(f"{name_hosts(row['hosts'])}: {row['text']}", "  - ")


def render_page(assessment: Row, accept_command: str) -> str:
    """Return the page."""
    hosts = {verdict: list_hosts(assessment, verdict) for verdict in VERDICTS}
    sections = build_sections(assessment, MAX_PAGE_ROWS)
    if hosts[BLIND]:
        headline, style = "Not every host is watched", "failed"
    elif hosts[FINDINGS]:
        headline, style = "There are findings", "failed"
    elif sections["gaps"].rows:
        headline, style = "A part of the period is unknown", "aborted"
    else:
        headline, style = "Every host is clean", "passed"
    page = Page(Path(__file__).with_name("fleet.html.j2"), names=name_hosts, times=_describe_times)
    return page.render(
        "Are the hosts clean?",
        scope=_describe_scope(assessment),
        headline=headline,
        style=style,
        summary=summarize(assessment),
        sections=sections,
        titles=_TITLES,
        hosts=hosts,
        accept_command=accept_command,
    )
