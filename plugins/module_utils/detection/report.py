# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Format a report for a terminal: the most severe findings first, the next steps, and the blind spots."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from typing import Any

from . import shown
from .findings import one_line
from .rules import SEVERITIES, can_accept

MAX_LINES = 40
"""Maximum number of lines for findings, without the lines that they quote."""
MAX_FINDINGS_PER_RULE = 5
MAX_BLIND_SPOTS = 5
_QUOTE = "    | "
_DELIVERY = ("sent", "waiting", "rejected", "dropped")
MAX_TEXT_LENGTH = 160
"""Maximum length of a subject or summary in characters."""


def format_report(report: Mapping[str, Any]) -> str:
    """Format the report as abridged text. For the complete JSON format, see docs/guides/host-detection.md."""
    findings = report.get("findings") or []
    lines = [
        *_format_heading(report, findings),
        *_format_findings(findings),
        *_format_blind_spots(report.get("blind_spots") or []),
        *_format_status(report),
    ]
    return "".join(f"{one_line(line)}\n" for line in lines)


def _format_heading(report: Mapping[str, Any], findings: Sequence[Mapping[str, Any]]) -> list[str]:
    problem = report.get("problem")
    counts = dict.fromkeys(reversed(SEVERITIES), 0)
    for finding in findings:
        counts[finding["severity"]] += 1
    summary = ", ".join(f"{count} {severity}" for severity, count in counts.items() if count) or "nothing found"
    blind_spots = len(report.get("blind_spots") or [])
    blind_note = f", {blind_spots} place{'s' if blind_spots > 1 else ''} not scanned" if blind_spots else ""
    duration = f" in {report['duration']:.2f} s" if report.get("duration") is not None else ""
    headline = f"{report.get('host')}: {summary}{blind_note}. Scanned {_format_time(report.get('started'))}{duration}."
    return [headline, *([f"THE RUN FAILED: {problem}"] if problem else [])]


def _format_findings(findings: Sequence[Mapping[str, Any]]) -> list[str]:
    """Return the lines of each rule, most severe first, up to MAX_LINES."""
    groups: dict[tuple[str, str], list[Mapping[str, Any]]] = {}
    for finding in findings:
        groups.setdefault((finding["severity"], finding["rule"]), []).append(finding)
    sorted_groups = sorted(groups.items(), key=lambda item: (-SEVERITIES.index(item[0][0]), item[0][1]))
    lines: list[str] = []
    omitted = len(findings)
    for (severity, rule), members in sorted_groups:
        block = _format_group(severity, rule, members)
        if sum(not line.startswith(_QUOTE) for line in (*lines, *block)) > MAX_LINES:
            break
        lines += block
        omitted -= len(members)
    return [*lines, "", f"{omitted} more findings: custodes detect --json"] if omitted else lines


def _format_group(severity: str, rule: str, members: Sequence[Mapping[str, Any]]) -> list[str]:
    technique = f" ({members[0]['technique']})" if members[0].get("technique") else ""
    lines = ["", f"{severity.upper()} {rule}{technique}"]
    for finding in members[:MAX_FINDINGS_PER_RULE]:
        since = f"since {_format_time(finding.get('first_seen'))}" if finding.get("state") != "new" else "new"
        if pids := (finding.get("evidence") or {}).get("pids"):
            since += f", PID {' '.join(map(str, pids[:5]))}"
        if can_accept(rule) and "id" in finding:
            since += f", ID {finding['id']}"
        lines += [f"  {_truncate(finding['subject'])}  [{since}]", f"    {_truncate(finding['summary'])}"]
        lines += _format_origin(finding.get("evidence") or {})
        if can_accept(rule) and "id" in finding:
            change = shown.read(finding)
            lines += [_QUOTE + line for line in (*change.excerpt, change.caveat) if line]
    omitted = len(members) - MAX_FINDINGS_PER_RULE
    lines += [f"  and {omitted} more: custodes detect --json"] if omitted > 0 else []
    return lines if severity == "info" else [*lines, f"  Next step: {members[0]['advice']}"]


def _format_origin(evidence: Mapping[str, Any]) -> list[str]:
    """Return the script and the unit of a process in the YAML syntax of an allowlist entry."""
    names = [name for name in ("script", "unit") if name in evidence]
    fields = ", ".join(f"{name}: {json.dumps(evidence[name], ensure_ascii=False)}" for name in names)
    return [f"    Fields for an allowlist entry: {fields}"] if fields else []


def _format_blind_spots(messages: Sequence[str]) -> list[str]:
    if not messages:
        return []
    omitted = len(messages) - MAX_BLIND_SPOTS
    rest = [f"  and {omitted} more: custodes detect --json"] if omitted > 0 else []
    return [
        "",
        "NOT SCANNED (an intruder could be hiding here):",
        *(f"  {line}" for line in messages[:MAX_BLIND_SPOTS]),
        *rest,
    ]


def _format_status(report: Mapping[str, Any]) -> list[str]:
    baseline, delivery, store = report.get("baseline"), report.get("delivery"), report.get("log_store")
    lines = []
    if baseline:
        written = (
            f" from {_format_time(baseline['written'])}, {baseline.get('items')} items"
            if baseline.get("written")
            else ""
        )
        lines.append(f"Baseline{written}: {baseline['state']}.")
    if store:
        lines.append(f"Log store: {store}.")
    if delivery:
        counts = ", ".join(f"{delivery[name]} {name}" for name in _DELIVERY if delivery.get(name))
        lines.append(f"Webhooks in that run: {counts or 'nothing sent, nothing waiting'}.")
        if delivery.get("held"):
            lines.append(f"  {delivery['held']} of the waiting events are held, because the log store is ready.")
        for name, destination in (delivery.get("destinations") or {}).items():
            if destination["problem"]:
                lines.append(f"  {name}: {destination['problem']} Next attempt in {destination['retry_in']} s.")
            if destination.get("warning"):
                lines.append(f"  {name}: {destination['warning']}")
    return ["", *lines] if lines else []


def _truncate(value: str) -> str:
    return one_line(value, max_length=MAX_TEXT_LENGTH)


def _format_time(time: Any) -> str:
    """Format a report timestamp for display."""
    return f"{str(time)[:16].replace('T', ' ')} UTC" if time else "at an unknown time"
