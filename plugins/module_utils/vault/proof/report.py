# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the report of a proof from its record."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from ...base.text import join_names
from ...report.commands import format_playbooks
from ...report.model import (
    Cell,
    Evidence,
    Fix,
    Level,
    Note,
    Notice,
    OpenPoint,
    Remark,
    Report,
    Row,
    Section,
    Table,
    Verdict,
)
from ..catalog.trials.proven import ESCROW, RESTORE, SHARES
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
_ENTER_SHARES = Fix("Its row has the reason. Without a terminal, set vault_key_shares.")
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
    worst = next(headline for result, headline in _HEADLINES.items() if result in results)
    level = Level.GOOD if worst.level is Level.GOOD else Level.NEUTRAL
    failure = find_failure(record)
    return Report(
        title=f"Would the recovery of {record['cluster'] or 'this cluster'} work?",
        headline=Verdict(f"{worst.text}.", Level.BAD if failure else level),
        obstacle=failure,
        scope=[
            f"Proof of {record['snapshot']} on isolated nodes at {record['proven_at']}. The cluster was not changed."
        ],
        remarks=[*_list_open_points(record), *map(Note, record["notes"])],
        sections=[Section("Checks", rows), *(_describe_upgrade(upgrade) if upgrade else [])],
        next_steps=[Fix(_RUN_AGAIN, format_playbooks(name)) for name in playbooks],
    )


def find_failure(record: Mapping[str, Any]) -> str:
    """Return why the run fails, or ""."""
    results = {check["id"]: check["result"] for check in record["checks"]}
    if failed := [check["detail"] for check in record["checks"] if check["result"] == FAILED]:
        return " ".join(failed)
    if PROVEN not in (results[RESTORE], results.get(ESCROW)):
        return "Nothing is proven, because no node has restored the snapshot. The table above says what is missing."
    upgrade = record["upgrade"]
    return "The new program would break the cluster." if upgrade and upgrade["verdict"] == BREAKS else ""


def _list_open_points(record: Mapping[str, Any]) -> Iterator[Remark]:
    """Other untested checks need what a healthy estate can lack, such as the operator's own access to the KMS."""
    if rejected := record.get("rejected"):
        yield OpenPoint(f"The proof has used an older snapshot, because it has rejected {join_names(rejected)}.")
    if tampering := record.get("tampering"):
        yield OpenPoint(tampering)
    upgrade = record["upgrade"]
    if upgrade and upgrade["verdict"] == UNKNOWN:
        yield OpenPoint("The new program was not shown to be safe.", Fix("Provide what the list 'Not tested' names."))
    # The proof of an upgrade can use a token in place of the key shares.
    for check in [] if upgrade else record["checks"]:
        if check["id"] in (SHARES, ESCROW) and check["result"] == NOT_TESTED:
            yield OpenPoint(f'The check "{check["title"]}" did not run.', _ENTER_SHARES)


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
