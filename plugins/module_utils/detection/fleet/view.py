# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Join the answers of all hosts into one assessment. docs/reference/host-assessment.md describes its fields."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Optional

from ...base.times import format_utc
from ..rules import RULES, SEVERITIES, can_accept
from ..state.earlier_state import RENAMED_RULES
from .answers import FIXES, Accepted, Answer, Group, Sighting

FORMAT = 1
BLIND, FINDINGS, CLEAN = VERDICTS = ("blind", "findings", "clean")

_HARMLESS_SEVERITIES = ("info", "low")


def assess(
    answers: Iterable[tuple[str, Answer]],
    now: float,
    start: Optional[float],
    selection: str,
    incomplete: Sequence[str] = (),
) -> dict[str, Any]:
    """Return the assessment.

    Args:
        selection: the host pattern with the value of --limit.
        incomplete: the reasons why hosts may be missing from the answers.
    """
    hosts = []
    machines: dict[str, list[str]] = defaultdict(list)
    findings: dict[Group, dict[str, list[Sighting]]] = defaultdict(dict)
    acceptances: dict[Accepted, dict[str, float]] = defaultdict(dict)
    for name, answer in answers:
        hosts.append(_describe_host(name, answer))
        machines[answer.machine].append(name)
        for group, sightings in answer.findings.items():
            findings[group][name] = sightings
        for accepted, time in answer.accepted.items():
            acceptances[accepted][name] = time
    rows = [_describe_finding(group, by_host) for group, by_host in findings.items()]
    accepted_rows = [_describe_acceptance(accepted, times) for accepted, times in acceptances.items()]
    return {
        "format": FORMAT,
        "assessed_at": format_utc(now),
        "since": format_utc(start) if start else None,
        "selection": selection,
        "incomplete": list(incomplete),
        "same_machine": [names for machine, names in machines.items() if machine and len(names) > 1],
        "hosts": sorted(hosts, key=lambda host: VERDICTS.index(host["verdict"])),
        "findings": sorted(rows, key=_order_finding),
        "accepted": sorted(accepted_rows, key=lambda row: len(row["hosts"])),
    }


def _decide(answer: Answer) -> str:
    if answer.problems:
        return BLIND
    needs_attention = any(group.shown.severity not in _HARMLESS_SEVERITIES for group in answer.findings)
    return FINDINGS if needs_attention or answer.omitted or answer.undelivered else CLEAN


def _describe_host(name: str, answer: Answer) -> dict[str, Any]:
    return {
        "name": name,
        "verdict": _decide(answer),
        "reasons": [{"kind": kind, "message": message, "fix": FIXES[kind]} for kind, message in answer.problems],
        "scanned_at": format_utc(answer.scanned_at) if answer.scanned_at else None,
        "gaps": [{"from": format_utc(start), "to": format_utc(end)} for start, end in answer.gaps],
        "omitted_findings": answer.omitted,
        "cannot_notify": answer.cannot_notify,
        "webhook_problems": answer.webhook_problems,
        "undelivered": answer.undelivered,
        "skipped_directories": answer.skipped_directories,
    }


def _describe_finding(group: Group, by_host: Mapping[str, Sequence[Sighting]]) -> dict[str, Any]:
    change = group.shown
    rule = RULES.get(RENAMED_RULES.get(change.rule, change.rule))
    if not group.is_open:
        advice = "Find out what caused it and what ended it. The evidence is in alerts.log on the host."
    else:
        advice = rule.advice if rule else "On the host, run: custodes detect --last"
    sightings = [one for own in by_host.values() for one in own]
    subjects = list(dict.fromkeys(one.subject for one in sightings))
    return {
        "id": group.id,
        "state": "open" if group.is_open else "ended",
        "severity": change.severity,
        "rule": change.rule,
        "subject": subjects[0] if len(subjects) == 1 else change.subject,
        "subjects": subjects,
        "summary": change.summary,
        "excerpt": list(change.excerpt),
        "caveat": change.caveat,
        "hosts": list(by_host),
        "first_seen": format_utc(min(one.first for one in sightings)),
        "last_seen": format_utc(max(one.last for one in sightings)),
        "advice": advice,
        "can_accept": group.is_open and can_accept(change.rule),
    }


def _order_finding(row: Mapping[str, Any]) -> tuple[int, int, str, str]:
    return -SEVERITIES.index(row["severity"]), len(row["hosts"]), row["rule"], row["subject"]


def _describe_acceptance(accepted: Accepted, times: Mapping[str, float]) -> dict[str, Any]:
    first, last = format_utc(min(times.values())), format_utc(max(times.values()))
    return {**accepted._asdict(), "from": first, "to": last, "hosts": list(times)}
