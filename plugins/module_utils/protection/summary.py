# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Say what a run of protect_vault has achieved."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any, NamedTuple

from ..report.model import Fix, Level, Notice, Report, Section, Verdict

Results = Mapping[str, Mapping[str, Any]]


class Summary(NamedTuple):
    """The lines for the user, and those of them for which the run fails."""

    lines: list[str]
    failures: list[str]


class TakeoverSummary(NamedTuple):
    """The name of the new snapshot, and why an agent or the kit is not up to date. Each may be ""."""

    snapshot: str
    problem: str
    notes: list[str]


def summarize(controller: Mapping[str, Any], installed: Results, verified: Results) -> Summary:
    """Return the verdicts.

    Args:
        controller: the verdict of `proof.prove`, which counts unless a host has run the restore test.
        installed, verified: the results of these steps, by host.
    """
    proofs = [result["proof"] for result in verified.values() if result.get("proof", {}).get("text")]
    escrows = [result["escrow"] for result in verified.values() if "escrow" in result]
    verdicts = [*(proofs or [controller]), *_list_log_proofs(verified), *escrows]
    lines = [verdict["text"] for verdict in verdicts]
    lines += _describe_obstacles(installed)
    return Summary(lines, [verdict["text"] for verdict in verdicts if verdict["has_failed"]])


def extend_report(assessment: Report, summary: Summary, kit: str, advice: Sequence[str]) -> Report:
    """Return the report of the final assessment, with the results of this run. `advice` is about the kit's copies."""
    headline = Verdict(f"The backups are set up. {assessment.headline.text}", assessment.headline.level)
    if summary.failures:
        headline = Verdict("The backups are set up, but a test of them has failed", Level.BAD)
    results = [line for line in summary.lines if line and line not in summary.failures]
    of_run = Section("This run", notices=[*map(Notice, results), Notice(f"The recovery kit is in {kit}.")])
    return replace(
        assessment, headline=headline, sections=[of_run, *assessment.sections], next_steps=[*map(Fix, advice)]
    )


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
    unsaved = [f"The kit lacks the server of {host}. {reason}" for host, reason in servers.get("unsaved", {}).items()]
    return TakeoverSummary(snapshot, problem, [*prepared.get("notes", ()), *unsaved, *_describe_obstacles(installed)])


def _describe_obstacles(installed: Results) -> list[str]:
    hosts: dict[str, list[str]] = {}
    for host, result in installed.items():
        if obstacle := result.get("sandbox_obstacle"):
            hosts.setdefault(obstacle, []).append(host)
    return [
        f"Neither a restore test nor an escrow snapshot is possible on {', '.join(names)}: {obstacle}."
        for obstacle, names in hosts.items()
    ]
