# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Turn the JSON of an assessment of the monitoring into a report."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from ...report.commands import format_playbooks
from ...report.model import Evidence, Fix, Level, Notice, Report, Row, Scale, Section, Verdict
from ...report.repeats import share_causes
from .outcomes import LATE, NO_RULE, NOBODY, NOT_SCRAPED, PAGED, UNKNOWN

NAME = "monitoring-assessment"
SCALE = Scale({PAGED: Level.GOOD, LATE: Level.DOUBTFUL, UNKNOWN: Level.DOUBTFUL, NOBODY: Level.BAD})
_PREDICTION = "This is a prediction from the present rules, series and routes. To prove it, see docs/guides/drills.md."
_HEADLINES = {
    PAGED: "Each failure would page in time",
    LATE: "Some pages would be late",
    UNKNOWN: "Some pages cannot be predicted",
    NOBODY: "Some failures would page nobody",
}
_MAX_NAMES = 3

Record = Mapping[str, Any]


def build_report(
    assessment: Record, warnings: Sequence[str] = (), inventory: Sequence[str] = (), namespace: str = ""
) -> Report:
    """Return the report. Its commands use the `inventory` of this run, or its monitoring_kubernetes."""
    verdicts = [row["verdict"] for row in assessment["rows"]]
    outcome = max(verdicts, key=SCALE.rank, default=UNKNOWN)
    summary = SCALE.summarize(verdicts)
    if assessment["skipped"]:
        summary += f"; skipped: {', '.join(assessment['skipped'])}"
    rows = [shown for row in assessment["rows"] for shown in _iter_rows(row)]
    standing = [Notice(_describe_standing(alert)) for alert in assessment["standing"]]
    next_steps = [Fix(_PREDICTION)]
    if any("deploy_monitoring" in row.fix.advice for row in rows):
        next_steps.insert(0, _build_deployment(inventory, namespace))
    report = Report(
        title="Would we be paged?",
        headline=Verdict(_HEADLINES[outcome], SCALE.levels[outcome]),
        summary=summary,
        scope=[_describe_scope(assessment)],
        attention=[Notice(text) for text in (*warnings, *assessment["notes"])],
        sections=[Section("Failures", SCALE.sort(rows)), Section("Alerts without any of these failures", (), standing)],
        next_steps=next_steps,
        scale=SCALE,
        outcome=outcome,
    )
    return share_causes(report)


def _build_deployment(inventory: Sequence[str], namespace: str) -> Fix:
    if namespace:
        command = format_playbooks("deploy_monitoring", inventory=inventory, monitoring_kubernetes=namespace)
        return Fix("To install the collection's rules, run:", command)
    command = format_playbooks("deploy_monitoring", inventory=inventory or ["inventory"])
    return Fix("To install the collection's rules on the inventory group prometheus, run:", command)


def _name_some(names: list[str]) -> str:
    shown = ", ".join(names[:_MAX_NAMES])
    return f"{shown} and {len(names) - _MAX_NAMES} more" if len(names) > _MAX_NAMES else shown


def _iter_rows(row: Record) -> Iterator[Row]:
    """Yield each gap once, or else the slowest page. A gap names its subjects, unless all cases have it."""
    gaps: dict[tuple[str, str], list[Record]] = {}
    for case in row["cases"]:
        if case["verdict"] != PAGED:
            gaps.setdefault((case["verdict"], case["reason"]), []).append(case)
    total = len(row["cases"])
    for cases in gaps.values() or [row["cases"]]:
        worst = cases[0]
        reason = worst["reason"]
        subjects = f"{len(cases)} of {total} simulated cases: {_name_some([case['subject'] for case in cases])}"
        evidence, aside = Evidence(reason, "" if gaps else subjects), ""
        if reason in (NOT_SCRAPED, NO_RULE):
            # These words are about another system in each row, so they are not a shared cause.
            evidence, aside = Evidence(""), reason
        details = [f"Affects {subjects}."] if len(cases) < total else []
        yield Row(row["title"], SCALE.get(worst["verdict"]), evidence, Fix(worst["fix"]), aside, details)


def _describe_scope(assessment: Record) -> str:
    return (
        f"Prometheus: {', '.join(assessment['prometheus'])}. "
        f"Alertmanager: {', '.join(assessment['alertmanagers']) or 'none'}. Assessed at {assessment['assessed_at']}."
    )


def _describe_standing(alert: Record) -> str:
    place = f" on {_name_some(alert['instances'])}" if alert["instances"] else ""
    return f"{alert['alert']} is {alert['state']}{place}. Receivers: {', '.join(alert['receivers']) or 'none'}."
