# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Show the assessment of the monitoring as a table for the terminal, and as a page."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from ...base.page import Page
from ...base.text import wrap_line
from .outcomes import LATE, NOBODY, PAGED, UNKNOWN, VERDICTS

NAME = "monitoring-assessment"
PREDICTION = (
    "This is a prediction from the present rules, series and routes. The proof is a drill: "
    "ansible-playbook custodes.security_dr.dr_drill"
)
_STYLES = {PAGED: "passed", LATE: "aborted", UNKNOWN: "skipped", NOBODY: "failed"}
_HEADLINES = {
    PAGED: "Each failure would page in time",
    LATE: "Some pages would be late",
    UNKNOWN: "Some pages cannot be predicted",
    NOBODY: "Some failures would page nobody",
}
_MAX_NAMES = 3

Record = Mapping[str, Any]


def find_worst(assessment: Record) -> str:
    """Return the worst verdict."""
    return str(max((row["verdict"] for row in assessment["rows"]), key=VERDICTS.index, default=UNKNOWN))


def summarize(assessment: Record) -> str:
    """Return the number of rows with each verdict."""
    verdicts = [row["verdict"] for row in assessment["rows"]]
    counts = ", ".join(f"{verdict}: {verdicts.count(verdict)}" for verdict in VERDICTS)
    return f"{counts}; skipped: {', '.join(assessment['skipped'])}" if assessment["skipped"] else counts


def _name_some(names: list[str]) -> str:
    shown = ", ".join(names[:_MAX_NAMES])
    return f"{shown} and {len(names) - _MAX_NAMES} more" if len(names) > _MAX_NAMES else shown


def _list_findings(row: Record) -> list[Record]:
    """Return each gap once, or else the slowest page. A gap names its subjects, unless all cases have it."""
    gaps: dict[tuple[str, str], list[Record]] = {}
    for case in row["cases"]:
        if case["verdict"] != PAGED:
            gaps.setdefault((case["verdict"], case["reason"]), []).append(case)
    findings = []
    for cases in gaps.values():
        subjects = _name_some([case["subject"] for case in cases])
        is_general = len(cases) == len(row["cases"])
        findings.append(cases[0] if is_general else {**cases[0], "reason": f"for {subjects}: {cases[0]['reason']}"})
    return findings or row["cases"][:1]


def _describe_scope(assessment: Record) -> str:
    return (
        f"Prometheus: {', '.join(assessment['prometheus'])}. "
        f"Alertmanager: {', '.join(assessment['alertmanagers']) or 'none'}. Assessed at {assessment['assessed_at']}."
    )


def _describe_standing(alert: Record) -> str:
    place = f" on {_name_some(alert['instances'])}" if alert["instances"] else ""
    return f"{alert['alert']} is {alert['state']}{place}. Receivers: {', '.join(alert['receivers']) or 'none'}."


def _build_lists(assessment: Record) -> dict[str, list[str]]:
    standing = list(map(_describe_standing, assessment["standing"]))
    return {"Alerts without any of these failures": standing, "Notes": assessment["notes"]}


def format_table(assessment: Record) -> Iterator[tuple[list[str], str]]:
    """Yield groups of lines, each with the verdict that gives it its color, or ""."""
    yield [*wrap_line(_describe_scope(assessment), ""), ""], ""
    fixes: dict[str, dict[str, None]] = {}
    for row in assessment["rows"]:
        for number, case in enumerate(_list_findings(row)):
            title = "" if number else row["title"]
            yield wrap_line(case["reason"], f"{title:<30}{case['verdict']:<9}"), case["verdict"]
            fixes.setdefault(case["fix"], {})[row["title"]] = None
    steps = [f"{'; '.join(titles)}: {fix}" for fix, titles in fixes.items() if fix]
    for heading, items in {"Fixes": steps, **_build_lists(assessment)}.items():
        if items:
            yield ["", heading.upper()], ""
        for item in items:
            yield wrap_line(item, "  - "), ""
    yield ["", summarize(assessment), *wrap_line(PREDICTION, "")], ""


def render_page(assessment: Record) -> str:
    """Return the page."""
    worst = find_worst(assessment)
    page = Page(Path(__file__).with_name("monitoring.html.j2"), findings=_list_findings)
    return page.render(
        "Would we be paged?",
        scope=_describe_scope(assessment),
        worst=worst,
        headline=_HEADLINES[worst],
        summary=summarize(assessment),
        prediction=PREDICTION,
        styles=_STYLES,
        rows=assessment["rows"],
        lists=_build_lists(assessment),
    )
