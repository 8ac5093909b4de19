# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Join the answers of all hosts into one assessment. docs/reference/host-assessment.md describes its fields."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping
from contextlib import suppress
from typing import Any, Optional

from ...base.durations import parse_duration
from ...base.errors import ConfigError
from ...base.renamed import DETECTION_RULES
from ...base.times import format_utc, normalize_time, parse_timestamp
from ..accepted import can_accept
from ..rules import RULES, SEVERITIES
from .answers import FIXES, Accepted, Answer, Shown

FORMAT = 1
BLIND, FINDINGS, CLEAN = VERDICTS = ("blind", "findings", "clean")

_HARMLESS_SEVERITIES = ("info", "low")


def parse_start(since: object, now: float) -> Optional[float]:
    """Return the start of the period, from a duration or a time. None if there is no period. Raises ConfigError."""
    if since in (None, ""):
        return None
    start = now
    with suppress(ValueError):
        start = now - parse_duration(since, None)
    with suppress(ValueError):
        start = parse_timestamp(normalize_time(since))
    if not 0 < start < now:
        raise ConfigError(
            f"Cannot use host_detection_since={since!s:.60}. Set a duration such as 4h, or a past time with its zone, "
            "such as 2026-11-24T02:00:00Z."
        )
    return start


def assess(answers: Iterable[tuple[str, Answer]], now: float, start: Optional[float], selection: str) -> dict[str, Any]:
    """Return the assessment. `selection` is the host pattern with the value of --limit."""
    hosts = []
    findings: dict[Shown, dict[str, tuple[float, float]]] = defaultdict(dict)
    acceptances: dict[Accepted, dict[str, float]] = defaultdict(dict)
    for name, answer in answers:
        hosts.append(_describe_host(name, answer))
        for finding, times in answer.findings.items():
            findings[finding][name] = times
        for accepted, time in answer.accepted.items():
            acceptances[accepted][name] = time
    rows = [_describe_finding(finding, times) for finding, times in findings.items()]
    accepted_rows = [_describe_acceptance(accepted, times) for accepted, times in acceptances.items()]
    return {
        "format": FORMAT,
        "assessed_at": format_utc(now),
        "since": format_utc(start) if start else None,
        "selection": selection,
        "hosts": sorted(hosts, key=lambda host: VERDICTS.index(host["verdict"])),
        "findings": sorted(rows, key=_order_finding),
        "accepted": sorted(accepted_rows, key=lambda row: len(row["hosts"])),
    }


def _decide(answer: Answer) -> str:
    if answer.problems:
        return BLIND
    needs_attention = any(finding.severity not in _HARMLESS_SEVERITIES for finding in answer.findings)
    return FINDINGS if needs_attention or answer.omitted else CLEAN


def _describe_host(name: str, answer: Answer) -> dict[str, Any]:
    return {
        "name": name,
        "verdict": _decide(answer),
        "reasons": [{"kind": kind, "message": message, "fix": FIXES[kind]} for kind, message in answer.problems],
        "scanned_at": format_utc(answer.scanned_at) if answer.scanned_at else None,
        "gaps": [{"from": format_utc(start), "to": format_utc(end)} for start, end in answer.gaps],
        "omitted_findings": answer.omitted,
        "cannot_notify": answer.cannot_notify,
    }


def _describe_finding(finding: Shown, times: Mapping[str, tuple[float, float]]) -> dict[str, Any]:
    rule = RULES.get(DETECTION_RULES.get(finding.rule, finding.rule))
    if not finding.is_open:
        advice = "Find out what caused it and what ended it. The evidence is in alerts.log on the host."
    else:
        advice = rule.advice if rule else "On the host, run: custodes detect --last"
    return {
        "id": finding.id,
        "state": "open" if finding.is_open else "ended",
        "severity": finding.severity,
        "rule": finding.rule,
        "subject": finding.subject,
        "summary": finding.summary,
        "excerpt": list(finding.excerpt),
        "hosts": list(times),
        "first_seen": format_utc(min(first for first, _last in times.values())),
        "last_seen": format_utc(max(last for _first, last in times.values())),
        "advice": advice,
        "can_accept": finding.is_open and can_accept(finding.rule),
    }


def _order_finding(row: Mapping[str, Any]) -> tuple[int, int, str, str]:
    return -SEVERITIES.index(row["severity"]), len(row["hosts"]), row["rule"], row["subject"]


def _describe_acceptance(accepted: Accepted, times: Mapping[str, float]) -> dict[str, Any]:
    first, last = format_utc(min(times.values())), format_utc(max(times.values()))
    return {**accepted._asdict(), "from": first, "to": last, "hosts": list(times)}
