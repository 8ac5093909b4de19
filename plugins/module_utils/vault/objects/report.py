# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the reports for a comparison and for a restore of single objects."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from ...report.model import (
    Cell,
    Fact,
    Fix,
    Level,
    Note,
    Notice,
    OpenPoint,
    RepeatedFix,
    Report,
    Section,
    Table,
    Verdict,
    load_remark,
)
from ...report.outcome import REMARKS
from .secrets_compare import MAX_LINES, NEWER, format_totals

_CONFIRM = Fix(
    "To restore an object that may grant access, run this again, and answer yes or list the object in "
    "vault_secrets_confirm_grants."
)


def build_comparison(result: Mapping[str, Any]) -> Report:
    """Return the report of a comparison."""
    snapshot, counts = result["snapshot"], result["counts"]
    facts = [Fact("Backup", f"{snapshot['name']}, taken at {snapshot['taken_at'] or 'an unknown time'}")]
    if "replay" in snapshot:
        facts.append(Fact("Log", f"continued with the archived log until {snapshot['replay']['recovered_to']}"))
    rows = list(map(_describe_difference, result["differences"]))
    table = Table(("Status in the live cluster", "Object", "Restore", "Detail"), rows, MAX_LINES, len(rows))
    return Report(
        title=f"Comparison of {result['cluster']['name']} with a snapshot",
        headline=Verdict(format_totals(counts), Level.NEUTRAL if rows else Level.GOOD),
        scope=[f"The live cluster {result['cluster']['name']} was compared at {result['compared_at']}."],
        facts=facts,
        remarks=list(map(load_remark, result.get(REMARKS, []))),
        sections=[Section("Differences", table=table)],
    )


def _describe_difference(one: Mapping[str, Any]) -> list[Cell]:
    status = Verdict(one["status"], Level.NEUTRAL if one["status"] == NEWER else Level.DOUBTFUL)
    restore = one["action"] or "no restore"
    return [status, one["path"], f"{restore}, MAY GRANT ACCESS" if one["grants_access"] else restore, one["detail"]]


def build_restore(result: Mapping[str, Any]) -> Report:
    """Return the report of a restore."""
    rows, skipped, left = result["objects"], result["unconfirmed"], result.get("unrestorable", [])
    counts = Counter(row["result"] for row in rows)
    counts += Counter({"not confirmed": len(skipped), "not restorable": len(left), "not tried": result["untried"]})
    totals = ", ".join(f"{count} {outcome}" for outcome, count in counts.items())
    problems = [OpenPoint(f"{row['path']}: {row['problem']}") for row in rows if row["problem"]]
    refusals = [Note(f"Not restored, because not confirmed: {', '.join(skipped)}.", _CONFIRM)] if skipped else []
    copies = [Notice(f"The previous content of {row['path']} is in {row['copy']}.") for row in rows if row["copy"]]
    open_points = [load_remark(row["open_point"]) for row in rows if row.get("open_point")]
    level = Level.BAD if problems else Level.DOUBTFUL if open_points else Level.GOOD
    return Report(
        title="Restore of single objects",
        headline=Verdict(f"Objects: {totals}.", level),
        facts=[Fact("Record", result["record_file"])],
        remarks=[*problems, *open_points, *refusals],
        sections=[Section("Replaced", notices=copies)],
        next_steps=list(_list_next_steps(rows)),
    )


def build_page(result: Mapping[str, Any]) -> Report:
    """Return the report of a comparison. If it has a ``restore``, return that report, followed by the comparison."""
    comparison = build_comparison(result)
    if "restore" not in result:
        return comparison
    restore = build_restore(result["restore"])
    sentences = [*comparison.scope, comparison.headline.text, *(f"{label}: {text}" for label, text in comparison.facts)]
    (differences,) = comparison.sections
    before = Section("Before the restore", (), list(map(Notice, sentences)), differences.table)
    return replace(restore, remarks=[*restore.remarks, *comparison.remarks], sections=[*restore.sections, before])


def _list_next_steps(rows: Sequence[Mapping[str, Any]]) -> Iterator[Fix]:
    """Yield each advice once, followed by the commands of its objects."""
    groups = defaultdict(list)
    for row in rows:
        if row["todo"]:
            groups[row["fix"]["advice"]].append(row)
    for advice, group in groups.items():
        paths = ", ".join(row["path"] for row in group)
        commands = dict.fromkeys(row["fix"]["command"] for row in group)
        yield RepeatedFix(f"To do for {paths}: {advice}", object_commands=tuple(filter(None, commands)))
