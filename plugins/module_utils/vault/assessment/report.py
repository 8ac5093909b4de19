# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Turn the JSON of an assessment, which may be from an earlier release, into a report."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ...report.charts import duration
from ...report.model import Evidence, Fix, Level, Notice, Report, Row, Scale, Section, Verdict
from ...report.repeats import share_causes
from .estate import FAILS, SOME, SURVIVES, UNKNOWN
from .facts import UNREAD_CLUSTER
from .fixes import PLACEHOLDER
from .pki import CRL, ISSUER

NAME = "vault-assessment"
SCALE = Scale({SURVIVES: Level.GOOD, UNKNOWN: Level.DOUBTFUL, FAILS: Level.BAD})
_HEADLINES = {
    SURVIVES: "The cluster survives every disaster",
    UNKNOWN: "Not every disaster could be assessed",
    FAILS: "The cluster does not survive every disaster",
}
_UNRECORDED = "a part of the cluster that this assessment has not recorded"


def build_report(assessment: Mapping[str, Any], *, is_brief: bool = False) -> Report:
    """Return the report. A brief one leaves the needed keys, and most findings about the PKI, to the page."""
    verdicts = [disaster["verdict"] for disaster in assessment["disasters"]]
    outcome = max(verdicts, key=SCALE.rank)
    headline = Verdict(_HEADLINES[outcome], SCALE.levels[outcome])
    notices = []
    if problem := assessment["cluster"]["problem"]:
        # Otherwise, a wrong address would pass fail_on=fails: it makes every verdict unknown.
        outcome, headline = FAILS, Verdict("Cannot assess the cluster", Level.BAD)
        fixes = [disaster["fix"] for disaster in assessment["disasters"] if UNREAD_CLUSTER in disaster["why"]]
        notices.append(Notice(UNREAD_CLUSTER, Fix(problem, fixes[0] if fixes else "")))
    findings, hidden = select_findings(assessment, is_brief=is_brief)
    notices += [Notice(one["message"], _build_fix(one["fix"])) for one in findings if one["checked"]]
    if hidden:
        notices.append(Notice(f"{NAME}.html has {hidden} more findings about the PKI."))
    unchecked = [Notice(one["message"], _build_fix(one["fix"])) for one in findings if not one["checked"]]
    manual = list(map(Notice, assessment.get("manual_steps", ())))
    rows = [_build_row(disaster, is_brief=is_brief) for disaster in assessment["disasters"]]
    stores, objective = ", ".join(assessment["stores"]) or "none given", duration(assessment["objective_seconds"])
    report = Report(
        title=f"What would {assessment['cluster']['name'] or 'this cluster'} survive?",
        headline=headline,
        summary=SCALE.summarize(verdicts),
        scope=[
            describe_cluster(assessment),
            f"Stores: {stores}. Accepted loss of data: {objective}. Assessed at {assessment['assessed_at']}.",
        ],
        findings=notices,
        sections=[
            Section("Disasters", SCALE.sort(rows)),
            Section("Left to a person in a takeover", notices=manual),
            Section("Not checked", notices=unchecked),
        ],
        scale=SCALE,
        outcome=outcome,
        obstacle=problem,
    )
    return share_causes(report)


def _build_row(disaster: Mapping[str, Any], *, is_brief: bool) -> Row:
    survives, risk = disaster["verdict"] == SURVIVES, describe_risk(disaster)
    return Row(
        disaster["title"],
        SCALE.get(disaster["verdict"]),
        Evidence(disaster["why"], disaster.get("covers", _UNRECORDED) if survives else ""),
        _build_fix(disaster["fix"]),
        aside="" if risk == UNKNOWN else f"Data at risk: {risk}.",
        details=[describe_evidence(disaster)] if survives and not is_brief else [],
    )


def _build_fix(command: str) -> Fix:
    placeholders = ", ".join(dict.fromkeys(PLACEHOLDER.findall(command)))
    return Fix(f"Replace {placeholders} with your own, and run:" if placeholders else "", command)


def describe_risk(disaster: Mapping[str, Any]) -> str:
    """Return the data at risk as text."""
    risk = disaster["data_at_risk"]
    if entries := disaster.get("entries_at_risk"):
        return f"{entries} Raft {'entry' if entries == 1 else 'entries'}"
    return f"last {duration(disaster['seconds_at_risk'])}" if risk == SOME else str(risk)


def describe_evidence(disaster: Mapping[str, Any]) -> str:
    """Return the keys that the way out needs, and whether a real restore has proven it."""
    needs = disaster.get("needs")
    keys = f"Needs {'; '.join(needs)}." if needs else "Needs no key."
    proven_at = disaster.get("proven_at")
    return f"{keys} Proven by a restore at {proven_at}." if proven_at else f"{keys} Not proven by a restore."


def describe_cluster(assessment: Mapping[str, Any]) -> str:
    """Return the name, the address and the known properties of the cluster."""
    cluster = assessment["cluster"]
    details = [f"{cluster['product']} {cluster['version']}".strip()]
    details += [f"{cluster[name]} {name}" for name in ("storage", "seal") if cluster[name]]
    return ", ".join(filter(None, [cluster["name"], cluster["url"], *details]))


def select_findings(assessment: Mapping[str, Any], *, is_brief: bool = False) -> tuple[list[Mapping[str, Any]], int]:
    """Return the findings to show, and the number of those that a brief table leaves to the page.

    Two findings can have the same message. A cluster can have many PKI mounts, of which the most urgent comes first.
    """
    findings = list({one["message"]: one for one in assessment["findings"]}.values())
    if not is_brief:
        return findings, 0
    hidden = []
    for name in (ISSUER, CRL):
        hidden += [one for one in findings if one["id"] == name and one["checked"]][1:]
    return [one for one in findings if one not in hidden], len(hidden)
