# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Say what a run of protect_vault has achieved."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from enum import Enum
from typing import Any, NamedTuple

from ...report.model import Fix, Level, Note, Notice, OpenPoint, Remark, Report, Section, Verdict, load_remark
from ..assessment.report import build_report

Results = Mapping[str, Mapping[str, Any]]


class Backups(Enum):
    """The state in which a run leaves the backups."""

    SCHEDULED = "The snapshots are scheduled"
    NOT_APPLIED = "The CronJob is written, but this run has not applied it"
    NO_AGENT = "This run has installed no snapshot agent"
    CHECKED = "Check mode has changed nothing"


@dataclass
class Summary:
    """The results of a run.

    Attributes:
        is_proven: whether a restore has proven a snapshot.
        achievements: the work that is done.
    """

    is_proven: bool
    achievements: list[str] = field(default_factory=list)
    remarks: list[Remark] = field(default_factory=list)
    next_steps: list[Fix] = field(default_factory=list)


class TakeoverSummary(NamedTuple):
    """The name of the new snapshot, and why an agent or the kit is not up to date. Each may be ""."""

    snapshot: str
    problem: str
    notes: list[str]


def summarize(controller: Mapping[str, Any], installed: Results, verified: Results, *, expects_proof: bool) -> Summary:
    """Return the verdicts.

    Args:
        controller: the verdict of `proof.prove`, which counts unless a host has run the restore test.
        installed, verified: the results of these steps, by host.
    """
    proofs = [result["proof"] for result in verified.values() if result.get("proof", {}).get("text")]
    escrows = [result["escrow"] for result in verified.values() if "escrow" in result]
    locks = [result["lock_check"] for result in verified.values() if "lock_check" in result]
    verdicts = [*(proofs or [controller]), *_list_log_proofs(verified), *escrows, *locks]
    is_proven = any(not proof["has_failed"] for proof in proofs) if proofs else bool(controller.get("is_proven"))
    summary = Summary(is_proven, remarks=list(map(OpenPoint, _describe_obstacles(installed))))
    for verdict in verdicts:
        summary.remarks += map(load_remark, verdict.get("remarks", ()))
        is_missing = verdict is controller and not is_proven
        if verdict["has_failed"] or (is_missing and expects_proof):
            summary.remarks.append(OpenPoint(verdict["text"]))
        elif is_missing:
            summary.remarks.append(Note(verdict["text"]))
        else:
            summary.achievements.append(verdict["text"])
    return summary


def report_run(backups: Backups, summary: Summary, assessment: Mapping[str, Any] | None) -> Report:
    """Return the final report, without the remarks. `assessment` is None if the run has failed before it had one."""
    if assessment:
        report = build_report(assessment, is_brief=True)
    else:
        report = Report("protect_vault", Verdict("The cluster is not assessed", Level.NEUTRAL))
    proof = "A restore is proven" if summary.is_proven else "This run has proven no restore"
    is_complete = summary.is_proven and backups in (Backups.SCHEDULED, Backups.CHECKED)
    assessed = report.headline
    level = Level.NEUTRAL if assessed.level is Level.GOOD and not is_complete else assessed.level
    headline = Verdict(f"{backups.value}. {proof}. {assessed.text}", level)
    of_run = Section("This run", notices=list(map(Notice, summary.achievements)))
    return replace(report, headline=headline, sections=[of_run, *report.sections], next_steps=summary.next_steps)


def shorten(report: Report) -> Report:
    """Return the report of a run that has changed nothing. The findings and the notes stay on the page."""
    rows = [row for section in report.sections for row in section.rows if row.verdict.level is not Level.GOOD]
    open_points = [remark for remark in report.remarks if isinstance(remark, OpenPoint)]
    notes = len(set(report.remarks) - set(open_points))
    scope = [" ".join(f"{row.title}: {row.verdict.text}." for row in rows)] if rows else []
    scope.append(f"Nothing has changed. Findings on the page: {len(report.findings)}. Notes on the page: {notes}.")
    # A good verdict needs its evidence, which is on the page.
    headline = report.headline._replace(level=Level.NEUTRAL) if report.headline.level is Level.GOOD else report.headline
    return replace(report, headline=headline, scope=scope, findings=[], sections=[], remarks=open_points)


def _list_log_proofs(verified: Results) -> list[Mapping[str, Any]]:
    """Only the node that ships has a verdict."""
    answers = [result["log_proof"] for result in verified.values() if "log_proof" in result]
    verdicts = [answer for answer in answers if answer["text"]]
    if answers and not verdicts:
        return [{"text": "The log archive is not proven: no node has reported that it leads.", "has_failed": True}]
    return verdicts


def summarize_takeover(prepared: Mapping[str, Any], installed: Results, servers: Mapping[str, Any]) -> TakeoverSummary:
    """Return the outcome, from the results of the controller's two tasks and those of the hosts."""
    problems = [task.get("msg" if task.get("failed") else "problem") for task in (prepared, servers)]
    failed = [host for host, result in installed.items() if "snapshot" not in result]
    problems += [f"Cannot set up the agent on {host}: {installed[host].get('msg')}" for host in failed]
    snapshot = max((result.get("snapshot", "") for result in installed.values()), default="")
    if installed and not (snapshot or failed):
        problems.append("The agents are installed, but none has stored a snapshot.")
    # The recovery has changed much, even if the step with this message has not.
    problem = " ".join(filter(None, problems)).replace(" Nothing was changed.", "")
    notes = [*prepared.get("notes", ()), *_describe_obstacles(installed)]
    return TakeoverSummary(snapshot, problem, notes)


def _describe_obstacles(installed: Results) -> list[str]:
    hosts: dict[str, list[str]] = {}
    for host, result in installed.items():
        if obstacle := result.get("sandbox_obstacle"):
            hosts.setdefault(obstacle, []).append(host)
    return [
        f"Neither a restore test nor an escrow snapshot is possible on {', '.join(names)}: {obstacle}."
        for obstacle, names in hosts.items()
    ]
