# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The sections of a recovery's report. They list what the record has, and judge nothing."""

from __future__ import annotations

from collections.abc import Iterator

from ....base.times import parse_timestamp
from ....report.charts import duration
from ....report.model import Cell, Level, Notice, Section, Span, Table, Timeline, Verdict
from ...node.check_results import FAILED, PASSED
from .record import RECOVERED, CanaryRead, RecoveryRecord, Step

_LEVELS = {PASSED: Level.GOOD, FAILED: Level.BAD}
_EARLIER_DETAILS = {"index": "raft_index", "kept": "backup", "not_used": "skipped_snapshots"}
"""A stored record can have a detail of a step under both its earlier and its current key."""


def get_start(record: RecoveryRecord) -> float:
    """Return the start of the first run as a Unix time."""
    return parse_timestamp(record["started_at"])


def get_readable_seconds(record: RecoveryRecord) -> float | None:
    """Return the time until the nodes served the secrets. A record of format 1 has no other time."""
    return record.get("readable_seconds", record["rto_seconds"])


def describe_run(record: RecoveryRecord) -> list[str]:
    """Return who has run the recovery, on which nodes, and with which programs."""
    runs = f" in {record['runs']} runs" if record["runs"] > 1 else ""
    seconds = _get_offset(record, record["finished_at"])
    versions = ", ".join(f"{name} {version}" for name, version in sorted(record["versions"].items()))
    return [
        f"Run by {record['operator']}, for {duration(seconds)}{runs}. Nodes: {', '.join(record['nodes'])}.",
        f"Versions: {versions or 'unknown'}. The complete record is the JSON file with the same name.",
    ]


def list_sections(record: RecoveryRecord) -> list[Section]:
    """Return the sections."""
    steps = [_describe_step(record, step) for step in record["steps"]]
    canaries = list(map(_describe_read, record["secrets"]))
    snapshot = [(name, str(value)) for name, value in _iter_snapshot_fields(record) if value is not None]
    return [
        Section(
            "Steps",
            table=Table(("Step", "Started after", "Took", "Detail"), steps, screen_rows=len(steps)),
            timeline=_draw_steps(record) if steps else None,
        ),
        Section(
            "Canaries",
            notices=list(map(Notice, _iter_missing_canaries(record))),
            table=Table(("Secret", "Node", "Result", "Detail"), canaries),
        ),
        Section("Snapshot", table=Table((), snapshot, screen_rows=len(snapshot))),
        Section("Plan", notices=list(map(Notice, record.get("plan", ())))),
        Section("Preflight checks", table=Table(("Check", "Result", "Detail"), list(_iter_checks(record)))),
    ]


def _name_step(record: RecoveryRecord, step: Step) -> str:
    return step["name"] if record["runs"] == 1 else f"{step['name']} (run {step['run']})"


def _describe_step(record: RecoveryRecord, step: Step) -> list[Cell]:
    detail = step["detail"]
    names = [name for name, value in detail.items() if value and _EARLIER_DETAILS.get(name) not in detail]
    text = ", ".join(f"{name.replace('_', ' ')}: {_format_value(detail[name])}" for name in names)
    return [
        _name_step(record, step),
        duration(_get_offset(record, step["started_at"])),
        duration(step["seconds"]),
        text,
    ]


def _format_value(value: object) -> str:
    if isinstance(value, list):
        return " ".join(map(str, value))
    return duration(value) if isinstance(value, float) else str(value)


def _draw_steps(record: RecoveryRecord) -> Timeline:
    spans, end, run = list[Span](), 0.0, 1
    for step in record["steps"]:
        begin = _get_offset(record, step["started_at"])
        if step["run"] != run:
            spans.append(Span("Between two runs", end, begin, Level.NEUTRAL))
        run, end = step["run"], begin + step["seconds"]
        level = Level.DOUBTFUL if step["detail"].get("problem") or step["detail"].get("failure") else Level.GOOD
        spans.append(Span(_name_step(record, step), begin, end, level))
    seconds = _get_offset(record, record["finished_at"])
    if record["status"] != RECOVERED:
        spans.append(Span(record.get("failed_task") or "Stopped", end, seconds, Level.BAD))
    readable = get_readable_seconds(record)
    return Timeline(spans, seconds, None if readable is None else (readable, f"readable after {duration(readable)}"))


def _get_offset(record: RecoveryRecord, timestamp: str) -> float:
    return parse_timestamp(timestamp) - get_start(record)


def _describe_read(read: CanaryRead) -> list[Cell]:
    if not read["readable"]:
        return [read["path"], read["node"], Verdict("NOT READABLE", Level.BAD), read["problem"] or ""]
    details = [read.get("kind"), f"fields: {', '.join(read['fields'])}" if read["fields"] else ""]
    return [read["path"], read["node"], Verdict("readable", Level.GOOD), ", ".join(filter(None, details))]


def _iter_missing_canaries(record: RecoveryRecord) -> Iterator[str]:
    if not record["secrets"]:
        yield "No canary was read."
    read = {one["path"] for one in record["secrets"]}
    if missing := [path for path in record["dynamic_canaries"] if path.strip("/") not in read]:
        yield f"The dynamic canaries were not issued: {', '.join(missing)}."
    # The playbook records the dynamic canaries only after it has issued them, so a failed run may have lacked time.
    elif not record["dynamic_canaries"] and record["status"] == RECOVERED:
        yield "No dynamic canary was issued (vault_recovery_dynamic_canaries)."


def _iter_snapshot_fields(record: RecoveryRecord) -> Iterator[tuple[str, object]]:
    snapshot = record["snapshot"]
    manifest = snapshot["manifest"] or {}
    yield "Restored file", snapshot["path"]
    yield "Store", snapshot.get("store")
    yield "Taken at", snapshot["taken_at"]
    if isinstance(taken_by := manifest.get("taken_by"), dict):
        yield "Taken by", f"{taken_by.get('user')} on {taken_by.get('host')}"
    yield "Server version", manifest.get("vault_version")
    yield "Seal", manifest.get("seal_type")
    yield "Raft index", snapshot["index"]
    yield "Size in bytes", snapshot["size"]
    yield "Verified SHA-256", snapshot["sha256"]


def _iter_checks(record: RecoveryRecord) -> Iterator[list[Cell]]:
    for check in record["checks"]:
        yield [check["name"], Verdict(check["result"], _LEVELS.get(check["result"], Level.NEUTRAL)), check["detail"]]
    for risk in record["risks"]:
        yield [risk["kind"], Verdict("risk", Level.NEUTRAL), risk["message"]]
