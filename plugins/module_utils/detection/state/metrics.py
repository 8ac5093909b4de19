# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Prometheus metrics for a run's status and finding counts. The findings themselves are in the log."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping
from typing import Any

from ...base.host.textfile import Family, render_gauges
from ...base.times import parse_timestamp
from ..limits import floods
from ..rules import SEVERITIES

PREFIX = "host_detection_"

_DELIVERY = {
    "waiting": "Number of events that are due for a webhook, and that it has not accepted yet.",
    "rejected": "Number of events that a webhook refused in the last run.",
    "dropped": "Number of due events that the last run dropped because the queue was full.",
}


def render(report: Mapping[str, Any], ended: float, paged: Collection[str] = ()) -> str:
    """Return the metrics as text for textfile.write.

    Args:
        report: the run report. Metrics without a value are omitted, for example after an early failure.
        ended: end of the run in seconds since the epoch.
        paged: the fingerprints of the findings that a pager has accepted.
    """
    baseline, delivery = report.get("baseline") or {}, dict(report.get("delivery") or {})
    # No webhook was called for a held event, so it says nothing about the webhooks.
    for name, held in (("waiting", "held"), ("dropped", "dropped_held")):
        if held in delivery:
            delivery[name] -= delivery[held]
    store = report.get("log_store")
    families: list[Family] = [
        ("last_run_timestamp_seconds", "End of the last run, successful or not.", [({}, ended)]),
        ("last_run_duration_seconds", "Duration of the last run.", [({}, report.get("duration"))]),
        ("last_run_success", "1 if the last run succeeded, else 0.", [({}, _get_success_value(report))]),
        ("findings", "Number of open findings.", _count_findings(report)),
        ("findings_paged", "Number of open findings that a pager has accepted.", _count_paged(report, paged)),
        (
            "blind_spots",
            "Number of locations that the last run could not scan.",
            [({}, _count_items(report.get("blind_spots")))],
        ),
        (
            "baseline_timestamp_seconds",
            "Time at which the baseline was written.",
            [({}, parse_timestamp(baseline["written"]) if baseline.get("written") else None)],
        ),
        (
            "log_store_ready",
            "1 if the log store is ready, 0 if not; absent if none is configured or it could not be checked.",
            [({}, int(store == "ready") if store in ("ready", "unready", "unreachable") else None)],
        ),
        *((f"delivery_{name}", text, [({}, delivery.get(name))]) for name, text in _DELIVERY.items()),
        ("agent_info", "Version of the agent.", [({"version": str(report.get("version"))}, 1)]),
    ]
    return render_gauges(PREFIX, families)


def _count_findings(report: Mapping[str, Any]) -> list[tuple[Mapping[str, str], Any]]:
    """Count findings by severity and rule. Add a zero-valued series per severity so that sums are never absent."""
    findings = report.get("findings")
    if findings is None:
        return []
    counts = {(severity, ""): 0 for severity in SEVERITIES}
    for finding in findings:
        key = finding["severity"], finding["rule"]
        counts[key] = counts.get(key, 0) + 1
    return [({"severity": severity, "rule": rule}, count) for (severity, rule), count in sorted(counts.items())]


def _count_paged(report: Mapping[str, Any], paged: Collection[str]) -> list[tuple[Mapping[str, str], Any]]:
    """The page for a flood stands for each finding of its rule."""
    findings = report.get("findings") or ()
    sent = (one for one in findings if one["rule"] == floods.RULE and one["fingerprint"] in paged)
    flooded = {(one["severity"], one["subject"]) for one in sent}
    counts = Counter(
        (one["severity"], one["rule"])
        for one in findings
        if (one["severity"], one["rule"]) in flooded or one["fingerprint"] in paged
    )
    return [({"severity": severity, "rule": rule}, count) for (severity, rule), count in sorted(counts.items())]


def _get_success_value(report: Mapping[str, Any]) -> int:
    return 0 if report.get("problem") else 1


def _count_items(value: Any) -> Any:
    return None if value is None else len(value)
