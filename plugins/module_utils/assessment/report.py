# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Show an assessment as a table for the terminal, and write it as a page and as JSON."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from ..base.page import Page, write_report
from ..base.text import escape_line, wrap_line
from .estate import FAILS, SOME, SURVIVES, UNKNOWN, VERDICTS, format_age
from .fixes import PLACEHOLDER
from .kit import NEEDS_BINARY, NO
from .pki import CRL, ISSUER

NAME = "vault-assessment"
STYLES = {SURVIVES: "passed", UNKNOWN: "aborted", FAILS: "failed"}


def describe_risk(disaster: Mapping[str, Any]) -> str:
    """Return the data at risk as text."""
    risk = disaster["data_at_risk"]
    if entries := disaster.get("entries_at_risk"):
        return f"{entries} {'entry' if entries == 1 else 'entries'}"
    return f"last {format_age(disaster['seconds_at_risk'])}" if risk == SOME else str(risk)


def describe_evidence(disaster: Mapping[str, Any]) -> str:
    """Return the keys that the way out needs, and whether a real restore has proven it. Empty if there is no way."""
    needs = disaster.get("needs")
    if not needs and disaster["verdict"] != SURVIVES:
        return ""
    keys = f"Needs {'; '.join(needs)}." if needs else "Needs no key."
    proven_at = disaster.get("proven_at")
    return f"{keys} Proven by a restore at {proven_at}." if proven_at else f"{keys} Not proven by a restore."


def describe_cluster(assessment: Mapping[str, Any]) -> str:
    """Return the name, the address and the known properties of the cluster."""
    cluster = assessment["cluster"]
    details = [f"{cluster['product']} {cluster['version']}".strip()]
    details += [f"{cluster[name]} {name}" for name in ("storage", "seal") if cluster[name]]
    return ", ".join(filter(None, [cluster["name"], cluster["url"], *details]))


def summarize(assessment: Mapping[str, Any]) -> str:
    """Return the number of disasters with each verdict."""
    verdicts = [disaster["verdict"] for disaster in assessment["disasters"]]
    return ", ".join(f"{verdict}: {verdicts.count(verdict)}" for verdict in VERDICTS)


def number_fixes(assessment: Mapping[str, Any]) -> dict[str, int]:
    """Return a number for each command. One command often fixes several rows."""
    commands = dict.fromkeys(one["fix"] for one in (*assessment["disasters"], *assessment["findings"]) if one["fix"])
    return {command: number for number, command in enumerate(commands, 1)}


def describe_placeholders(assessment: Mapping[str, Any]) -> str:
    """Return the sentence that names the words to replace in the commands, or ""."""
    words = dict.fromkeys(PLACEHOLDER.findall(" ".join(number_fixes(assessment))))
    return f"Replace {', '.join(words)} with your own." if words else ""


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


def format_table(assessment: Mapping[str, Any], *, is_brief: bool = False) -> Iterator[tuple[str, str]]:
    """Yield each line with its verdict, or with "". A command is never wrapped, so that it can be pasted.

    A brief table explains only the rows that need attention, and leaves the evidence to the page.
    """

    def wrap(text: str, first: str = "    ") -> Iterator[tuple[str, str]]:
        return ((line, "") for line in wrap_line(text, first))

    def row(*cells: str) -> str:
        return "{:<37} {:<9} {:<13} {}".format(*cells).rstrip()

    fixes = {command: f"[{number}]" for command, number in number_fixes(assessment).items()}
    yield from wrap(describe_cluster(assessment), "")
    yield from wrap(assessment["cluster"]["problem"], "")
    yield f"\n{row('DISASTER', 'VERDICT', 'DATA AT RISK', 'FIX')}", ""
    for one in assessment["disasters"]:
        yield row(one["title"], one["verdict"], describe_risk(one), fixes.get(one["fix"], "")), one["verdict"]
        lacks_machines = one["id"] == "cluster_lost" and assessment.get("kit_rebuilds") in (NEEDS_BINARY, NO)
        if not is_brief or one["verdict"] != "survives" or one["fix"] or lacks_machines:
            yield from wrap(one["why"])
        if not is_brief:
            yield from wrap(describe_evidence(one))
    findings, hidden = select_findings(assessment, is_brief=is_brief)
    if findings:
        yield "\nFINDINGS", ""
    for one in findings:
        yield from wrap(
            f"{'' if one['checked'] else 'Not checked: '}{one['message']} {fixes.get(one['fix'], '')}", "  - "
        )
    if hidden:
        yield f"  - {NAME}.html has {hidden} more about the PKI.", ""
    if fixes:
        yield "\nFIXES", ""
        yield from wrap(describe_placeholders(assessment), "")
    shown = {one["fix"] for one in (*assessment["disasters"], *findings)}
    for command, number in fixes.items():
        if command in shown:
            yield f"{number} {escape_line(command)}", ""
    yield f"\n{summarize(assessment)}", ""


def render_page(assessment: Mapping[str, Any]) -> str:
    """Return the page."""
    page = Page(
        Path(__file__).with_name("assessment.html.j2"), risk=describe_risk, age=format_age, evidence=describe_evidence
    )
    return page.render(
        f"What would {assessment['cluster']['name'] or 'this cluster'} survive?",
        assessment=assessment,
        cluster=describe_cluster(assessment),
        summary=summarize(assessment),
        findings=select_findings(assessment)[0],
        fixes=number_fixes(assessment),
        placeholders=describe_placeholders(assessment),
        styles=STYLES,
        worst=max((one["verdict"] for one in assessment["disasters"]), key=VERDICTS.index),
    )


def write_files(assessment: Mapping[str, Any], directory: Path) -> list[Path]:
    """Write the page and the JSON, and return their paths. Raises FileError."""
    return write_report(directory, NAME, render_page(assessment), assessment)


def find_failure(assessment: Mapping[str, Any], fail_on: str) -> str:
    """Return the reason to fail a run in CI, or "". `fail_on` is ``never``, or the best verdict that fails it."""
    if fail_on not in VERDICTS:
        return ""
    # Otherwise, a wrong address would pass: it makes every verdict unknown.
    if problem := assessment["cluster"]["problem"]:
        return f"Cannot assess the cluster: {problem}"
    refused = VERDICTS[VERDICTS.index(fail_on) :]
    rows = [f"{one['title']}: {one['verdict']}." for one in assessment["disasters"] if one["verdict"] in refused]
    return " ".join(["The assessment did not pass.", *rows]) if rows else ""
