# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the report of a proof from its record."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ...report.commands import format_playbooks
from ...report.model import Cell, Evidence, Fix, Level, Notice, Report, Row, Section, Table, Verdict
from .checks import FAILED, NOT_TESTED, PROVEN
from .upgrade import BREAKS, SAFE, UNKNOWN

_HEADLINES = {
    FAILED: Verdict("A check has failed", Level.BAD),
    BREAKS: Verdict("The change breaks the cluster", Level.BAD),
    UNKNOWN: Verdict("It is unknown whether the change is safe", Level.DOUBTFUL),
    NOT_TESTED: Verdict("Not everything could be tested", Level.DOUBTFUL),
    SAFE: Verdict("Everything is proven, and the change is safe", Level.GOOD),
    PROVEN: Verdict("Everything is proven", Level.GOOD),
}
"""The headline for each result. The worst is first."""
_RUN_AGAIN = "With the inventory and the variables that have protected the cluster, not those of the kit, run:"


def build_report(record: Mapping[str, Any]) -> Report:
    """Return the report."""
    checks, upgrade = record["checks"], record["upgrade"]
    rows = [_make_row(check["title"], check["result"], check["detail"]) for check in checks]
    if upgrade:
        programs = f"From {upgrade['from']} to {upgrade['to']}."
        rows.append(_make_row("The new program works", upgrade["verdict"], programs))
    results = {row.verdict.text for row in rows}
    playbooks = [check["fixed_by"] for check in checks if check.get("fixed_by")]
    return Report(
        title=f"Would the recovery of {record['cluster'] or 'this cluster'} work?",
        headline=next(headline for result, headline in _HEADLINES.items() if result in results),
        scope=[
            f"Proof of {record['snapshot']} on isolated nodes at {record['proven_at']}. The cluster was not changed."
        ],
        attention=list(map(Notice, record["notes"])),
        sections=[Section("Checks", rows), *(_describe_upgrade(upgrade) if upgrade else [])],
        next_steps=[Fix(_RUN_AGAIN, format_playbooks(name)) for name in playbooks],
    )


def _make_row(title: str, result: str, detail: str) -> Row:
    level = _HEADLINES[result].level
    return Row(title, Verdict(result, level), Evidence(detail, "this snapshot" if level is Level.GOOD else ""))


def _describe_upgrade(upgrade: Mapping[str, Any]) -> list[Section]:
    tallies = [(one["kind"], str(one["total"]), _judge_tally(one)) for one in upgrade["compared"]]
    return [
        Section("What breaks", notices=list(map(Notice, upgrade["breaks"]))),
        Section("The way back", notices=[Notice(upgrade["way_back"])]),
        Section("What was compared", table=Table(("Kind", "Before", "Afterward"), tallies, len(tallies))),
        Section("Not tested", notices=list(map(Notice, upgrade["not_tested"]))),
    ]


def _judge_tally(tally: Mapping[str, Any]) -> Cell:
    if tally["different"]:
        return Verdict(f"{tally['different']} broken", Level.BAD)
    return Verdict("the same", Level.GOOD) if tally["total"] else ""
