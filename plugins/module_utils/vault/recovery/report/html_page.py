# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The recovery record as one HTML page, for the incident review."""

from __future__ import annotations

import os
import textwrap
from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from itertools import groupby
from pathlib import Path
from typing import Any

from ....base.times import format_time, to_unix_time
from ....report import charts
from ....report.charts import Bar, duration
from ....report.frame import Page, svg_markup
from ...snapshot.manifest import Manifest
from .record import RECOVERED, REDUNDANCY_STEP, CanaryRead, RecoveryRecord, Step
from .summary import (
    advise,
    describe_backups,
    describe_dropped,
    describe_left_behind,
    describe_loss,
    get_kind,
    get_objective,
    is_lossless,
    list_other_rejections,
    list_other_safety_snapshots,
    name_data,
    name_rpo,
    step_detail,
    verdict,
)

MAX_ROWS = 200
"""Maximum number of table rows and of node columns. The JSON record is not truncated."""
_LABEL_WIDTH, _MAX_LABEL_LENGTH, _MAX_LABEL_LINES = 290, 38, 3
"""Width of the timeline's labels, and their maximum length in characters."""


def html(record: RecoveryRecord, directory: str) -> str:
    """Return the page.

    Args:
        record: the record, as returned by `report.build_record`.
        directory: directory of the recovery. The next run needs it.
    """
    manifest = record["snapshot"]["manifest"] or {}
    dynamic = [secret for secret in record["secrets"] if _is_dynamic(record, secret)]
    cluster = manifest.get("cluster_name") or "an unnamed cluster"
    title = f"{record['product']} {get_kind(record)}{'' if 'failover' in record else f' of {cluster}'}"
    warnings = _collect_warnings(record, manifest)
    failed = record["status"] != RECOVERED
    return PAGE.render(
        f"{title}, {_format_time(record['started_at'])}",
        advice=advise(record),
        heading=title,
        has_lost_window=not is_lossless(record),
        directory=directory,
        dynamic=dynamic[:MAX_ROWS],
        dynamic_truncated=len(dynamic) > MAX_ROWS,
        failed=failed,
        skipped_checks=_list_skipped_checks(record, dynamic),
        objectives=_build_objective_rows(record),
        record=record,
        snapshot=_build_snapshot_rows(record, manifest),
        static=_build_canary_matrix([secret for secret in record["secrets"] if secret not in dynamic]),
        steps=_build_step_rows(record),
        stopped_after=record["steps"][-1]["name"] if record["steps"] else None,
        timeline=svg_markup(_draw_timeline(record)) if record["steps"] else None,
        has_step_warnings=any(_find_step_problems(record)),
        total_seconds=_get_offset(record, record["finished_at"]),
        age=_describe_age(record),
        verdict="failed" if failed else "aborted" if warnings else "passed",
        warnings=warnings,
    )


def _build_objective_rows(record: RecoveryRecord) -> list[dict[str, Any]]:
    data = name_data(record["snapshot"])
    rows = [
        (
            "Recovery time (RTO)",
            "from the start of the first run until every node could read every canary",
            "rto",
        ),
        (
            name_rpo(record),
            f"from the {data} to the start of the recovery (changes made in this period are lost)",
            "rpo",
        ),
    ]
    table = [
        {
            "name": name,
            "description": description,
            "measured": measured,
            "limit": limit,
            "verdict": {True: "passed", False: "failed", None: "skipped"}[met],
            "text": verdict(record, key),
        }
        for name, description, key in rows
        if key == "rto" or record["snapshot"]["path"] or record["status"] != RECOVERED
        for measured, limit, met in [get_objective(record, key)]
    ]
    end_times = [_get_end_offset(record, step) for step in record["steps"] if step["name"] == REDUNDANCY_STEP]
    verdicts = {True: ("passed", "yes"), False: ("aborted", "not yet"), None: ("skipped", "not known")}
    kind, text = verdicts[record["redundant"]]
    measured = end_times[-1] if end_times and record["redundant"] else None
    description = "from the start of the first run until autopilot reported fault tolerance"
    row = {
        "name": REDUNDANCY_STEP,
        "description": description,
        "measured": measured,
        "limit": None,
        "verdict": kind,
        "text": text,
    }
    return [*table, row]


def _describe_age(record: RecoveryRecord) -> str:
    if "failover" in record and (is_lossless(record) or record["failover"]["follows"]):
        return f"Lost writes: {describe_loss(record)}."
    data = name_data(record["snapshot"])
    if record["rpo_seconds"] is not None:
        return f"The {data} was {duration(record['rpo_seconds'])} old."
    rpo_verdict = verdict(record, "rpo")
    return f"The age of the {data} is {rpo_verdict if rpo_verdict.startswith('not known') else 'not known'}."


def _collect_warnings(record: RecoveryRecord, manifest: Manifest) -> list[str]:
    messages = [*describe_left_behind(record), *record["required_actions"]]
    if "backups" in record and not record["backups"]["running"]:
        messages.append(f"Backups: {describe_backups(record['backups'])}")
    if record["rto_met"] is False:
        messages.append("The recovery time objective was missed.")
    if record["rpo_met"] is False:
        source = "the archived log" if "replay" in record["snapshot"] else "the job that takes snapshots"
        messages.append(f"The {name_data(record['snapshot'])} was older than the RPO allows. Check {source}.")
    if record["redundant"] is False:
        messages.append("The cluster does not tolerate the loss of a node yet.")
    if record["status"] == RECOVERED and not record["secrets"]:
        messages.append("No secret was read. Write a canary secret and list its path in vault_recovery_canaries.")
    messages += [f"Step '{step['name']}': {problem}" for step, problem in _find_step_problems(record)]
    if manifest.get("flagged"):
        messages.append(f"The snapshot was flagged when it was taken: {manifest['flagged']}")
    messages += [
        f"A newer snapshot could not be used: {_format_rejection(rejection)}"
        for rejection in list_other_rejections(record)
    ]
    messages += [
        f"The lease of the credentials issued by {secret['path']} was not revoked. Revoke it."
        for secret in record["secrets"]
        if secret.get("lease_revoked") is False
    ]
    return _limit_messages(messages)


def _list_skipped_checks(record: RecoveryRecord, dynamic: Sequence[CanaryRead]) -> list[str]:
    unchecked = [check for check in record["checks"] if check["result"] == "not checked"]
    messages = [f"Not checked: {check['name']} ({check['detail']})" for check in unchecked]
    messages += [f"Not checked: {subject}" for subject in record["postcheck"]["unchecked"]]
    messages += [risk["message"] for risk in record["risks"] if risk["message"].startswith("Not checked")]
    if not dynamic:
        messages.append(_explain_no_dynamic_canaries(record))
    if record["redundant"] is None:
        messages.append("The playbook did not check whether the cluster tolerates the loss of a node.")
    return _limit_messages(messages)


def _limit_messages(messages: list[str]) -> list[str]:
    omitted = len(messages) - MAX_ROWS
    return [*messages[:MAX_ROWS], f"And {omitted} more. See the JSON record."] if omitted > 0 else messages


def _explain_no_dynamic_canaries(record: RecoveryRecord) -> str:
    if record["dynamic_canaries"]:
        return f"The dynamic canaries were not issued: {', '.join(map(str, record['dynamic_canaries']))}."
    if record["status"] == RECOVERED:
        return "No dynamic canary was issued (vault_recovery_dynamic_canaries)."
    # The playbook records the dynamic canaries only after it has issued them.
    return "The playbook failed before it issued any dynamic canary (vault_recovery_dynamic_canaries)."


def _is_dynamic(record: RecoveryRecord, secret: CanaryRead) -> bool:
    # The result of a failed read has no kind, so also look for the path in the list of dynamic canaries.
    return secret.get("kind") == "dynamic" or secret["path"] in [path.strip("/") for path in record["dynamic_canaries"]]


def _find_step_problems(record: RecoveryRecord) -> Iterable[tuple[Step, str]]:
    return ((step, step["detail"]["problem"]) for step in record["steps"] if step["detail"].get("problem"))


def _format_rejection(rejected: Mapping[str, str]) -> str:
    return f"{rejected['path']}: {rejected['problem']}"


def _build_snapshot_rows(record: RecoveryRecord, manifest: Manifest) -> list[tuple[str, str]]:
    snapshot = record["snapshot"]
    if not snapshot["path"]:
        return []
    taken_by = manifest.get("taken_by")
    rows = [
        ("Name", os.path.basename(snapshot["path"])),
        ("Store", snapshot["store"]),
        ("Taken at", _format_time(snapshot["taken_at"]) if snapshot["taken_at"] else None),
        ("Recovered to", _format_time(snapshot["replay"]["recovered_to"]) if "replay" in snapshot else None),
        *(("Archived log", note) for note in snapshot.get("log_notes", ())),
        *describe_dropped(snapshot),
        ("Taken by", f"{taken_by.get('user')} on {taken_by.get('host')}" if isinstance(taken_by, dict) else None),
        ("Cluster", manifest.get("cluster_name")),
        ("Server version", manifest.get("vault_version")),
        ("Seal", manifest.get("seal_type")),
        ("Raft index", snapshot["index"]),
        ("Size", f"{snapshot['size']} bytes" if snapshot["size"] else None),
        ("Verified SHA-256", snapshot["sha256"]),
        ("File on the controller", snapshot["path"]),
        ("Safety snapshot of the cluster that was replaced", record["safety_snapshot"]),
        *(("Safety snapshot of another run", path) for path in list_other_safety_snapshots(record)),
    ]
    return [(name, str(value)) for name, value in rows if value is not None]


def _build_canary_matrix(secrets: Sequence[CanaryRead]) -> dict[str, Any]:
    """Return the static canaries as rows, with a cell for each node."""
    nodes = list(dict.fromkeys(secret["node"] for secret in secrets))
    by_path = {path: list(group) for path, group in groupby(sorted(secrets, key=_get_path), key=_get_path)}
    rows = []
    for path, group in list(by_path.items())[:MAX_ROWS]:
        by_node = {secret["node"]: secret for secret in group}
        details = [group[0].get("kind"), "fields: " + ", ".join(group[0]["fields"]) if group[0]["fields"] else None]
        rows.append(
            {
                "path": path,
                "details": ", ".join(str(text) for text in details if text),
                "cells": [by_node.get(node) for node in nodes[:MAX_ROWS]],
            }
        )
    return {"nodes": nodes[:MAX_ROWS], "rows": rows, "truncated": max(len(by_path), len(nodes)) > MAX_ROWS}


def _get_path(secret: CanaryRead) -> str:
    return str(secret["path"])


def _build_step_rows(record: RecoveryRecord) -> list[dict[str, Any]]:
    return [
        {
            "name": step["name"],
            "run": step["run"],
            "start_offset": _get_offset(record, step["started_at"]),
            "seconds": step["seconds"],
            "detail": step_detail(step),
        }
        for step in record["steps"][:MAX_ROWS]
    ]


def _draw_timeline(record: RecoveryRecord) -> str:
    bars, end, run = list[Bar](), 0.0, 1
    for step in record["steps"][:MAX_ROWS]:
        begin = _get_offset(record, step["started_at"])
        if step["run"] != run:
            bars.append(_make_bar("Between two runs", end, begin, "skipped"))
        run, end = step["run"], begin + step["seconds"]
        name = step["name"] if record["runs"] == 1 else f"{run}: {step['name']}"
        bars.append(_make_bar(name, begin, end, "aborted" if step["detail"].get("problem") else "passed"))
    total_seconds = _get_offset(record, record["finished_at"])
    if record["status"] != RECOVERED:
        bars.append(_make_bar(record["failed_task"] or "Stopped", end, total_seconds, "failed"))
    readable = record["rto_seconds"]
    mark = None if readable is None else (readable, f"readable after {duration(readable)}")
    return charts.timeline(
        bars,
        total_seconds,
        f"Timeline of {len(bars)} rows over {duration(total_seconds)}",
        label_width=_LABEL_WIDTH,
        mark=mark,
    )


def _make_bar(name: str, begin: float, end: float, kind: str) -> Bar:
    lines = textwrap.wrap(name, _MAX_LABEL_LENGTH, max_lines=_MAX_LABEL_LINES, placeholder="\N{HORIZONTAL ELLIPSIS}")
    label = "\n".join(lines)
    return Bar(label, begin, end, kind, f"{name}: {duration(end - begin)}")


def _get_offset(record: RecoveryRecord, timestamp: str) -> float:
    """Return the seconds from the start of the first run to a timestamp in the record."""
    return (datetime.fromisoformat(timestamp) - datetime.fromisoformat(record["started_at"])).total_seconds()


def _get_end_offset(record: RecoveryRecord, step: Step) -> float:
    return _get_offset(record, step["started_at"]) + float(step["seconds"])


def _format_time(timestamp: str) -> str:
    return format_time(to_unix_time(timestamp))


PAGE = Page(Path(__file__).with_name("recovery.html.j2"), duration=duration, time=_format_time)
