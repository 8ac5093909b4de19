# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Turn the JSON of a fleet's assessment into a report. Hosts with the same reason or note share a row."""

from __future__ import annotations

import re
import shlex
from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from ...base.playbooks.patterns import format_limit, name_exactly
from ...base.text import join_names
from ...report.model import Evidence, Fix, Level, Notice, Report, Row, Scale, Section, Verdict
from .rollout import CANNOT_NOTIFY, name_hosts
from .view import BLIND, CLEAN, FINDINGS

NAME = "host-assessment"
SCALE = Scale({CLEAN: Level.GOOD, FINDINGS: Level.BAD, BLIND: Level.BAD})
MAX_TABLE_ROWS, MAX_PAGE_ROWS = 40, 1000
"""Maximum number of rows in each section. The JSON has all of them."""

_ROWS_PER_HOST = 5
_GAPS_PER_HOST = 10
_NAMES_PER_ROW = 10
_SUBJECTS_PER_ROW = 3
_SEVERITIES = {"critical": Level.BAD, "high": Level.BAD, "medium": Level.DOUBTFUL}
_INCOMPLETE = Verdict("This report is incomplete, so some hosts may not be scanned", Level.BAD)
_WEBHOOK_FIX = Fix(
    "Repair the webhook. Each scan retries the delivery. For the details, run on the host:", "custodes detect --last"
)
_EVIDENCE_FIRST = "Before you change a host, save the evidence, as in docs/runbooks/alerts/host-detection-finding.md."

Record = Mapping[str, Any]


def build_report(
    assessment: Record,
    deploy: str,
    limit: int = MAX_TABLE_ROWS,
    inventory: Sequence[str] = (),
) -> Report:
    """Return the report. `deploy` is the command that runs deploy_host_detection on the assessed hosts."""
    hosts = assessment["hosts"]
    verdicts = [host["verdict"] for host in hosts]
    worst = max(verdicts, key=SCALE.rank, default=BLIND)
    gaps = [_build_gaps(host) for host in hosts if host["gaps"]]
    summary = SCALE.summarize(verdicts)
    if gaps:
        summary += f"; not scanned for a part of the period: {len(gaps)}"
    incomplete = assessment["incomplete"]
    sections = {
        "Blind hosts, on which an intruder could go unnoticed": _list_blind(hosts, deploy, inventory),
        "Nobody was notified": [_build_undelivered(host) for host in hosts if host["undelivered"]],
        "Findings": [_build_finding(finding, deploy) for finding in assessment["findings"]],
        "Times without a complete scan": gaps,
        "Accepted in the period": list(map(_build_acceptance, assessment["accepted"])),
        "Clean": _list_clean(hosts),
    }
    coverage = Section("Coverage", (), _list_selection_notices(assessment, inventory) + _list_notices(hosts, deploy))
    return Report(
        title="Are the hosts clean?",
        headline=_INCOMPLETE if incomplete else _choose_headline(worst, has_gaps=bool(gaps)),
        summary=summary,
        scope=[_describe_scope(assessment)],
        sections=[coverage, *(_build_section(title, rows, limit) for title, rows in sections.items())],
        next_steps=[Fix(_EVIDENCE_FIRST)] if FINDINGS in verdicts else [],
        scale=SCALE,
        outcome=BLIND if gaps or incomplete else worst,
        obstacle=" ".join(incomplete),
    )


def _choose_headline(worst: str, *, has_gaps: bool) -> Verdict:
    if worst == BLIND:
        return Verdict("Not every host is known to be scanned", Level.BAD)
    if worst == FINDINGS:
        return Verdict("The scans have found possible signs of an intruder", Level.BAD)
    if has_gaps:
        return Verdict("Some hosts were not scanned for a part of the period", Level.DOUBTFUL)
    return Verdict("Every host is clean", Level.GOOD)


def _build_section(title: str, rows: Sequence[Row], limit: int) -> Section:
    """Keep the first rows. After its share, each host gets one row in turn, so that none pushes the others out."""
    used: Counter[str] = Counter()
    turns = []
    for row in rows:
        used.update(row.members)
        place = min(used[host] for host in row.members)
        turns.append(max(place, _ROWS_PER_HOST))
    in_turn = sorted(range(len(rows)), key=lambda number: turns[number])
    chosen = [rows[number] for number in sorted(in_turn[:limit])]
    # The text of a row already names a few hosts.
    shown = [row if len(row.members) > _NAMES_PER_ROW else replace(row, members=()) for row in chosen]
    hidden = len(rows) - len(shown)
    return Section(title, shown, [Notice(f"{NAME}.json has {hidden} more.")] if hidden else [])


def _build_fix(advice: str, deploy: str) -> Fix:
    """The JSON has a fix as one text, which ends with its command or names the playbook."""
    if parts := re.fullmatch(r"(.* (?:run|with):) (.+)", advice):
        return Fix(parts[1], parts[2])
    return Fix(advice, deploy if "run deploy_host_detection" in advice else "")


def _list_options(inventory: Sequence[str]) -> list[str]:
    return [word for source in inventory for word in ("-i", source)]


def _list_selection_notices(assessment: Record, inventory: Sequence[str]) -> list[Notice]:
    notices = []
    if assessment["incomplete"]:
        command = shlex.join(["ansible-inventory", *_list_options(inventory), "--graph"])
        fix = Fix("Correct that, and assess again. To see the groups and their hosts, run:", command)
        notices.append(Notice(" ".join([*assessment["incomplete"], "Missing hosts count as blind."]), fix))
    for names in assessment["same_machine"][:_NAMES_PER_ROW]:
        fix = Fix("If they should be different machines, only one is scanned. Check ansible_host and DNS.")
        notices.append(Notice(f"These names reach the same machine: {name_hosts(names)}.", fix))
    return notices


def _list_notices(hosts: Sequence[Record], deploy: str) -> list[Notice]:
    notices = []
    without_way = [host["name"] for host in hosts if host["cannot_notify"] and not host["webhook_problems"]]
    if without_way:
        notices.append(Notice(f"{name_hosts(without_way)}: {CANNOT_NOTIFY}", Fix(command=deploy)))
    # A host with waiting findings has a row with its webhooks' problems.
    if failing := [host for host in hosts if host["webhook_problems"] and not host["undelivered"]]:
        names, problem = name_hosts([host["name"] for host in failing]), failing[0]["webhook_problems"][0]
        notices.append(Notice(f"{names}: The last request to a webhook has failed. {problem}", _WEBHOOK_FIX))
    if names := name_hosts([host["name"] for host in hosts if host["omitted_findings"]]):
        fix = Fix("On the host, run:", "custodes detect --json")
        notices.append(Notice(f"{names}: The host has more findings than this report can show.", fix))
    return notices


def _list_blind(hosts: Sequence[Record], deploy: str, inventory: Sequence[str]) -> list[Row]:
    blind: dict[tuple[str, str, str], list[str]] = defaultdict(list)
    for host in hosts:
        if reasons := host["reasons"]:
            kinds = ", ".join(dict.fromkeys(reason["kind"] for reason in reasons))
            details = " ".join(reason["message"] for reason in reasons)
            blind[kinds, details, reasons[0]["fix"]].append(host["name"])
    rows = []
    for (kinds, details, advice), names in blind.items():
        ansible = shlex.join(["ansible", *_list_options(inventory), name_exactly(names[0])])
        # An installation trusts its hosts, so it must reach no others. The last --limit counts.
        limited = f"{deploy} --limit {shlex.quote(format_limit(names))}"
        fix = _build_fix(advice.replace("ansible HOST", ansible), limited)
        rows.append(Row(name_hosts(names), SCALE.get(BLIND), Evidence(details), fix, kinds, members=names))
    # One changed scanner matters more than a site that is switched off.
    frequency = Counter(row.aside for row in rows)
    return sorted(rows, key=lambda row: frequency[row.aside])


def _build_finding(finding: Record, deploy: str) -> Row:
    hosts, severity = finding["hosts"], finding["severity"]
    fix = _build_fix(finding["advice"], deploy)
    if finding["can_accept"]:
        accept = f"{deploy} -e host_detection_accept={finding['id']}"
        fix = Fix(f"{finding['advice']} If the change is legitimate, accept it:", accept)
    details = [f"On {name_hosts(hosts)}, {_describe_times(finding)}.", finding["summary"]]
    if len(finding["subjects"]) > 1:
        details.append(f"Seen as: {name_hosts(finding['subjects'], _SUBJECTS_PER_ROW)}")
    if finding["caveat"]:
        details.append(finding["caveat"])
    return Row(
        finding["id"],
        Verdict(severity, _SEVERITIES.get(severity, Level.NEUTRAL)),
        Evidence(finding["subject"]),
        fix,
        aside=f"{finding['state']}, {len(hosts)} host{'s' * (len(hosts) > 1)}, {finding['rule']:.40}",
        details=details,
        excerpt=finding["excerpt"],
        members=hosts,
    )


def _build_undelivered(host: Record) -> Row:
    seen = Evidence(
        " ".join(
            [
                "No webhook has accepted these findings. They may no longer be present on the host.",
                *host["webhook_problems"],
            ]
        )
    )
    return Row(
        host["name"],
        Verdict("unsent", Level.BAD),
        seen,
        _WEBHOOK_FIX,
        excerpt=host["undelivered"],
        members=[host["name"]],
    )


def _build_gaps(host: Record) -> Row:
    verdict, times = Verdict("unknown", Level.DOUBTFUL), Evidence(_describe_gaps(host["gaps"]))
    return Row(host["name"], verdict, times, aside=f"now: {host['verdict']}", members=[host["name"]])


def _build_acceptance(accepted: Record) -> Row:
    hosts, change = accepted["hosts"], Evidence(_describe_acceptance(accepted))
    return Row(name_hosts(hosts), Verdict("accepted", Level.NEUTRAL), change, members=hosts)


def _list_clean(hosts: Sequence[Record]) -> list[Row]:
    clean = [host for host in hosts if host["verdict"] == CLEAN and not host["gaps"]]
    if not clean:
        return []
    names = [host["name"] for host in clean]
    oldest = min(host["scanned_at"] for host in clean)
    seen = (
        "The last scan of each host succeeded, could read every location, and found nothing above the severity low. "
        f"The oldest scan is from {oldest}."
    )
    covers = f"{len(clean)} of {len(hosts)} selected hosts"
    if skipped := sorted({directory for host in clean for directory in host["skipped_directories"]}):
        count = sum(bool(host["skipped_directories"]) for host in clean)
        covers += f". On {count} of them, skip_directories excludes {name_hosts(skipped)}"
    return [Row(name_hosts(names), SCALE.get(CLEAN), Evidence(seen, covers), members=names)]


def _describe_gaps(gaps: Sequence[Record]) -> str:
    return join_names([f"{gap['from']} to {gap['to']}" for gap in gaps], _GAPS_PER_HOST)


def _describe_acceptance(row: Record) -> str:
    who = f" ({row['id']}), by {row['by']}" if row["id"] else ""
    when = f"at {row['to']}" if row["from"] == row["to"] else f"from {row['from']} to {row['to']}"
    return f"{row['subject']}{who}, {when}"


def _describe_times(row: Record) -> str:
    if row["state"] == "open":
        return f"since {row['first_seen']}"
    return f"seen from {row['first_seen']} to {row['last_seen']}"


def _describe_scope(assessment: Record) -> str:
    period = f", for the period since {assessment['since']}" if assessment["since"] else ""
    return f"Hosts: {assessment['selection']}. Assessed at {assessment['assessed_at']}{period}."
