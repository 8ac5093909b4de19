# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The report of all drills in a folder, for managers and auditors, as one self-contained HTML page or as Markdown.

The newest drill comes first. Rehearsals measure nothing, so the report lists them separately and without trends.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Optional

from ..report import charts
from ..report.charts import Bar, duration
from ..report.page import Page, drawing
from .times import seconds

PARTS = {
    "vault": "Vault",
    "logs": "Logs",
    "certificates": "Certificates",
    "alerting": "Alerting",
    "host_detection": "Host detection",
    "monitoring": "Monitoring",
}
TRENDS = {"rto_seconds": "Recovery time of Vault (RTO)", "rpo_seconds": "Age of the Vault snapshot (RPO)"}

Record = Mapping[str, Any]
Records = Sequence[tuple[str, Record]]


def html(records: Records, problems: Sequence[str], today: str) -> str:
    """Return the report as an HTML page.

    Args:
        records: file name and content of each record, oldest first.
        problems: signs of tampering, from `chain.problems`.
        today: date such as 2026-11-27. Findings that were due before it are overdue.
    """
    drills = [record for _name, record in records if record["mode"] == "drill"]
    drill = drills[-1] if drills else None
    return PAGE.render(
        f"Disaster recovery drills, {today}",
        count=len(records),
        drill=drill,
        drills=drills,
        newest=records[-1][1] if records else None,
        newest_name=records[-1][0] if records else None,
        open_findings=_open(drill),
        problems=problems,
        rehearsals=[record for _name, record in records if record["mode"] != "drill"],
        timeline=drawing(timeline(drill)) if drill else None,
        today=today,
        took=seconds(drill["finished_at"]) - seconds(drill["started_at"]) if drill else None,
        trends=[(title, drawing(chart)) for title, chart in _trends(drills)],
    )


def timeline(record: Record) -> str:
    """Draw each part of a drill as a bar, with the time during which its fault was in effect."""
    started = seconds(record["started_at"])
    bars = []
    for part in record["parts"]:
        begin, end = seconds(part["started_at"]) - started, seconds(part["finished_at"]) - started
        label = _part(part["name"])
        tip = f"{label}: {duration(end - begin)}, {part['verdict']}"
        bars.append(Bar(label, begin, end, part["verdict"], tip, _in_force(part, started)))
    whole = seconds(record["finished_at"]) - started
    return charts.timeline(bars, whole, f"Timeline of {len(bars)} parts over {duration(whole)}")


def _in_force(part: Record, started: float) -> Optional[tuple[float, float, str]]:
    fault = part.get("fault")
    if not fault or not fault.get("injected_at"):
        return None
    begin, end = seconds(fault["injected_at"]), seconds(fault["rolled_back_at"] or part["finished_at"])
    return begin - started, end - started, f"{fault['description']}: active for {duration(end - begin)}"


def markdown(records: Records, problems: Sequence[str], today: str) -> str:
    """Return the report as Markdown, without the charts. Takes the same arguments as `html`."""
    drills = [record for _name, record in records if record["mode"] == "drill"]
    lines = ["# Disaster recovery drills", ""]
    lines += [f"**The records were tampered with.** {_plain(problem)}" for problem in problems]
    if drills:
        lines += _newest(drills[-1], today)
    lines += [
        "## All drills and rehearsals",
        "",
        "| start | mode | outcome | verdict | parts that did not pass |",
        "| --- | --- | --- | --- | --- |",
    ]
    lines += [
        f"| {_when(one)} | {one['mode']} | {one['outcome']} | {one['verdict']} | {_plain(_not_passed(one))} |"
        for _name, one in reversed(records)
    ]
    if records:
        lines += ["", f"Newest hash: `{records[-1][1].get('sha256')}`"]
    return "\n".join(lines) + "\n"


def _newest(drill: Record, today: str) -> list[str]:
    lines = [
        f"{_when(drill)} by {_plain(drill['operator'])}: **{drill['outcome']}, {drill['verdict']}**. "
        f"{_plain(drill['abort_reason'] or '')}".strip(),
        "",
        "| part | measured | objective | verdict |",
        "| --- | ---: | ---: | --- |",
    ]
    for part in drill["parts"]:
        unit = part["objective"]["unit"]
        measured, maximum = _value(part["measured"], unit), _value(part["objective"]["maximum"], unit)
        lines.append(f"| {_plain(part['title'])} | {measured} | {maximum} | {part['verdict']} |")
    lines += ["", "## Open findings", ""]
    for one in _open(drill):
        due = f"due {one['due']}{', OVERDUE' if one['due'] < today else ''}"
        lines.append(f"- {one['id']} ({one['part']}): {_plain(one['text'])} {_plain(one['owner'])}, {due}")
    return [*lines, *([] if _open(drill) else ["None."]), ""]


def _trends(drills: Sequence[Record]) -> list[tuple[str, str]]:
    trends = []
    for name, title in TRENDS.items():
        parts = [
            (drill["started_at"][:10], one) for drill in drills for one in drill["parts"] if one["name"] == "vault"
        ]
        points = [(day, one["measurements"].get(name), one["verdict"] == "passed") for day, one in parts]
        # A drill has no objective for the age of the snapshot.
        objective = parts[-1][1]["objective"]["maximum"] if parts and name == "rto_seconds" else None
        if any(value is not None for _day, value, _passed in points):
            trends.append((title, charts.trend(points, objective, title)))
    return trends


def _open(drill: Optional[Record]) -> list[Record]:
    return [one for one in drill["findings"] if one["status"] == "open"] if drill else []


def _part(name: str) -> str:
    return PARTS.get(name, name)


def _when(record: Record) -> str:
    return str(record["started_at"])[:16].replace("T", " ") + " UTC"


def _value(value: Optional[float], unit: str) -> str:
    if value is None:
        return "-"
    return duration(value) if unit == "s" else f"{value:g} {unit}"


def _not_passed(record: Record) -> str:
    names = [f"{one['name']} ({one['verdict']})" for one in record["parts"] if one["verdict"] != "passed"]
    return ", ".join(names) or "none"


def _evidence(part: Record) -> list[str]:
    lines = [*part["evidence"], *(f"Deviation: {text}" for text in part["deviations"])]
    fault, measured = part["fault"], sorted(part["measurements"].items())
    if fault:
        confirmed = f"confirmed {fault['confirmed_at']}" if fault["confirmed_at"] else "not confirmed"
        rollback = (
            f"rolled back {fault['rolled_back_at']} ({fault['rolled_back_by']})"
            if fault["rolled_back_at"]
            else "not rolled back by the drill"
        )
        lines.append(f"Fault: {fault['description']}, injected {fault['injected_at']}, {confirmed}, {rollback}")
    return lines + [f"{name}: {value if isinstance(value, str) else round(value, 1)}" for name, value in measured]


def _plain(text: str) -> str:
    """Return the text on one line, with Markdown and HTML special characters escaped."""
    flat = " ".join(str(text).split())
    for sign in "\\`*_[]<>|#":
        flat = flat.replace(sign, f"\\{sign}")
    return flat


PAGE = Page(
    Path(__file__).with_name("report.html.j2"),
    duration=duration,
    evidence=_evidence,
    not_passed=_not_passed,
    part=_part,
    value=_value,
    when=_when,
)
