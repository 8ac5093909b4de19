# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Turn the JSON of an assessment of the monitoring into a report."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Optional

from ...base.text import join_names
from ...report.commands import format_playbooks
from ...report.model import Evidence, Fix, Level, Notice, Report, Row, Scale, Section, Verdict
from ...report.repeats import share_causes
from .outcomes import DEPLOY, LATE, NO_RULE, NOBODY, NOT_SCRAPED, NOTIFIED, PAGED, UNKNOWN
from .unrouted import SETTING

NAME = "monitoring-assessment"
SCALE = Scale({PAGED: Level.GOOD, **dict.fromkeys((LATE, NOTIFIED, UNKNOWN), Level.DOUBTFUL), NOBODY: Level.BAD})
_PREDICTION = "This is a prediction from the present rules, series and routes. To prove it, see docs/guides/drills.md."
_REFERENCE = "docs/reference/monitoring-assessment.md"
_HEADLINES = {
    PAGED: "Each examined failure would page in time",
    LATE: "Some pages would be late",
    NOTIFIED: "Some failures would only send a mail or a chat message",
    UNKNOWN: "Some pages cannot be predicted",
    NOBODY: "Some failures would page nobody",
}
_MAX_NAMES = 3

Record = Mapping[str, Any]


def build_report(
    assessment: Record,
    inventory: Sequence[str] = (),
    access: Optional[Mapping[str, str]] = None,
    *,
    ends_deployment: bool = False,
) -> Report:
    """Return the report. Its commands use the `inventory` of this run, and the variables in `access`."""
    access = access or {}
    found = [row for row in assessment["rows"] if row.get("is_found", True)]
    missing = [row for row in assessment["rows"] if not row.get("is_found", True)]
    unproven = sorted({case["receiver"] for row in found for case in row["cases"] if _is_unproven(case)})
    verdicts = [row["verdict"] for row in found]
    outcome = max(verdicts, key=SCALE.rank, default=UNKNOWN)
    headline = Verdict(_HEADLINES[outcome] if found else "No system was examined", SCALE.levels[outcome])
    if unproven and outcome == PAGED:
        headline = Verdict(f"{headline.text}, if the unproven receivers work", Level.DOUBTFUL)
    summary = SCALE.summarize(verdicts)
    if unproven:
        summary += f"; unproven: {join_names(unproven, _MAX_NAMES)}"
    if missing:
        summary += f"; not found: {len(missing)}"
    if assessment["skipped"]:
        summary += f"; skipped: {', '.join(assessment['skipped'])}"
    deployment = _build_deployment(inventory, access.get("monitoring_kubernetes", ""))
    rows = [shown for row in found for shown in _iter_rows(row, deployment)]
    standing = [Notice(_describe_standing(alert)) for alert in assessment["standing"]]
    next_steps = [Fix(_PREDICTION)]
    if not ends_deployment and any("run deploy_monitoring" in row.fix.advice.lower() for row in rows):
        next_steps.insert(0, deployment)
    if unproven:
        next_steps.insert(0, _build_test(unproven, inventory, access))
    report = Report(
        title="Would we be paged?",
        headline=headline,
        summary=summary,
        scope=[_describe_scope(assessment)],
        findings=[Notice(text) for text in (*_describe_open_servers(assessment), *assessment["notes"])],
        sections=[
            Section("Failures", SCALE.sort(rows), _describe_missing(missing)),
            Section("Receivers", (), _describe_receivers(found)),
            Section("Alerts that are active now", (), standing),
        ],
        next_steps=next_steps,
        scale=SCALE,
        # A gate in CI must notice a deleted scrape job.
        outcome=max(outcome, UNKNOWN, key=SCALE.rank) if missing else outcome,
        obstacle="A row that was not found counts as unknown, unless monitoring_assess_skip has it." if missing else "",
    )
    return share_causes(report)


def _describe_open_servers(assessment: Record) -> Iterator[str]:
    harms = {"open_alertmanagers": "silence every alert", "open_prometheus": "read its targets and its configuration"}
    for key, harm in harms.items():
        if urls := assessment.get(key):
            yield (
                f"The API at {join_names(urls, _MAX_NAMES)} needs no login, so anyone who reaches it can {harm}. "
                "Set basic_auth_users in its --web.config.file, after its clients have the login."
            )


def _is_unproven(case: Record) -> bool:
    return bool(case.get("receiver")) and not case.get("is_receiver_proven")


def _describe_receivers(rows: Sequence[Record]) -> list[Notice]:
    """Return the evidence that the rows share. A row with a failing receiver has it as its reason."""
    cases = [case for row in rows for case in row["cases"] if case["verdict"] in (PAGED, LATE, NOTIFIED)]
    texts = {f"{case['receiver']}: {case['receiver_evidence']}" for case in cases if case.get("receiver_evidence")}
    return list(map(Notice, sorted(texts)))


def _describe_missing(rows: Sequence[Record]) -> list[Notice]:
    names = ", ".join(row["id"] for row in rows)
    text = f"Not found, so not examined: {names}. If you have such a system, see {_REFERENCE}."
    return [Notice(text)] if rows else []


def _build_test(receivers: Sequence[str], inventory: Sequence[str], access: Mapping[str, str]) -> Fix:
    variables = {**access, "alert_delivery_receivers": ",".join(receivers)}
    login = " It needs monitoring_password too." if "monitoring_username" in access else ""
    advice = f"No alert is known to have reached the unproven receivers. This test asks, and then pages them.{login}"
    return Fix(advice, format_playbooks("test_alert_delivery", inventory=inventory, **variables))


def _build_deployment(inventory: Sequence[str], namespace: str) -> Fix:
    if namespace:
        command = format_playbooks("deploy_monitoring", inventory=inventory, monitoring_kubernetes=namespace)
        return Fix("To install or update the collection's rules, run:", command)
    command = format_playbooks("deploy_monitoring", inventory=inventory or ["inventory"])
    return Fix("To install or update the collection's rules on the inventory group prometheus, run:", command)


def _iter_rows(row: Record, deployment: Fix) -> Iterator[Row]:
    """Yield each gap once, or else the slowest page. A gap names its subjects, unless all cases have it."""
    gaps: dict[tuple[str, str], list[Record]] = {}
    for case in row["cases"]:
        if case["verdict"] != PAGED:
            gaps.setdefault((case["verdict"], case["reason"]), []).append(case)
    total = len(row["cases"])
    for cases in gaps.values() or [row["cases"]]:
        worst = cases[0]
        reason = worst["reason"]
        targets = list(dict.fromkeys(name for case in cases for name in case.get("targets") or [case["subject"]]))
        subjects = f"{len(targets)} target{'' if len(targets) == 1 else 's'}: {join_names(targets, _MAX_NAMES)}"
        evidence, aside = Evidence(reason, "" if gaps else subjects), ""
        if reason in (NOT_SCRAPED, NO_RULE):
            # These words are about another system in each row, so they are not a shared cause.
            evidence, aside = Evidence(""), reason
        details = [f"Affects {subjects}."] if len(cases) < total else []
        if worst["verdict"] in (PAGED, LATE, NOTIFIED):
            aside = "receiver unproven" if any(map(_is_unproven, cases)) else ""
        # A setting gets its own line, so that it can be pasted.
        advice, name, value = worst["fix"].partition(SETTING)
        fix = deployment if advice == DEPLOY else Fix(advice.strip(), name + value)
        members = targets if len(targets) > _MAX_NAMES else ()
        yield Row(row["title"], SCALE.get(worst["verdict"]), evidence, fix, aside, details, members=members)


def _describe_scope(assessment: Record) -> str:
    return (
        f"Prometheus: {', '.join(assessment['prometheus'])}. "
        f"Alertmanager: {', '.join(assessment['alertmanagers']) or 'none'}. Assessed at {assessment['assessed_at']}."
    )


def _describe_standing(alert: Record) -> str:
    place = f" on {join_names(alert['instances'], _MAX_NAMES)}" if alert["instances"] else ""
    return f"{alert['alert']} is {alert['state']}{place}. Receivers: {', '.join(alert['receivers']) or 'none'}."
