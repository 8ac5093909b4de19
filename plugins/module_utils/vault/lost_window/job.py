# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Review the lost window of a recovery, and withdraw access again after the operator's confirmation.

The plan is a file, because Ansible would mask and escape parts of a module's result.
"""

from __future__ import annotations

import json
import os
import sqlite3
import time
from collections.abc import Callable, Mapping
from contextlib import closing, suppress
from pathlib import Path
from typing import Any, Optional, cast

from ...base.disk.files import append_line, new_file, read_own_json, write_json
from ...base.errors import AuditError, CustodesError, FileError, NewerFormatError
from ...base.formats import check_format
from ...base.text import escape_line
from ...base.times import format_exact_time, parse_exact_time
from ...base.untrusted import DataError, check_types
from ...report.model import Note
from ...vault_api.client import VaultClient
from ..recovery.report.record import read_record
from ..recovery.report.summary import BEGIN_RESTORE
from ..snapshot.chosen import get_moment
from ..snapshot.manifest import Manifest, known_dependencies, taken_by
from . import access, summary
from .changes import Timeline, Trust, write_changes
from .cluster import REFUSED, RestoredCluster
from .record import ReviewRecord, Withdrawal
from .revivals import Revivals
from .scan import Scan, Window, describe_coverage
from .sources import DAY, build_sources
from .spool import Spool
from .withdrawals import OPEN, PLANNED, Withdrawals

RECORD, CHANGES, PROGRESS, REPAIRS = "lost-window.json", "changes.jsonl", "progress.txt", "repairs.jsonl"
WITHDRAWN, FAILED = "withdrawn again", "failed"
FORMAT = 2
MAX_DAYS = 400
JOB_SPEC: dict[str, dict[str, Any]] = {
    "directory": {"type": "path", "required": True},
    "max_requests_per_second": {"type": "float", "default": 500.0},
}

_SNAPSHOT = {"taken_at": str, "stored_at": str, "manifest": dict, "replay": {"recovered_to": str, "stored_at": str}}
_STEP = {"name": str, "started_at": str, "seconds": float}
_RECOVERY = {"started_at": str, "cluster_id": str, "snapshot": _SNAPSHOT, "failover": dict, "steps": [_STEP]}


def _read_recovery(*places: Optional[str]) -> dict[str, Any]:
    """Return the newest record of a completed restore that lost writes, among these files and directories."""
    if not (paths := [Path(place) for place in places if place]):
        return {}
    files = [file for path in paths for file in (path.glob("recovery-*.json") if os.path.isdir(path) else [path])]
    for file in sorted(files, key=lambda file: file.name, reverse=True):
        try:
            check_types(record := read_record(file), _RECOVERY)
        except NewerFormatError:
            # An older record would give the window of another recovery.
            raise
        except (FileNotFoundError, FileError, DataError):
            continue
        failover: Any = dict(record).get("failover") or {}
        # A planned failover loses nothing, and non-voters take over without a snapshot.
        if failover.get("planned") or failover.get("follows"):
            continue
        if record["restore"] == "done" or record.get("status") == "recovered":
            return {**record, "file": str(file)}
    raise AuditError(
        "Cannot review the lost window: there is no record of a recovery or an unplanned failover that restored a "
        f"snapshot in {' or '.join(map(str, paths))}. Nothing was changed. Run this in the directory in which you ran "
        "that playbook, or set vault_lost_window_recovery to a file recovery-TIME.json. Without a record, set "
        "vault_lost_window_start and vault_lost_window_end."
    )


def _parse_option(name: str, value: object) -> float:
    if (result := parse_exact_time(value)) < 1:
        raise AuditError(
            f"Cannot review the lost window: the option {name} is {value!r:.40}. Nothing was changed. Give a date, a "
            "time, and a time zone, such as 2026-11-24T14:00:00Z."
        )
    return result


def _find_last_write(recovery: Mapping[str, Any]) -> Optional[str]:
    """Return the time until which the lost data may have accepted writes.

    Only a fence ends them earlier than the restore. A cluster that is rolled back serves its clients between the runs
    of its recovery, and during the upload.
    """
    if fenced_at := (recovery.get("failover") or {}).get("fenced_at"):
        return str(fenced_at)
    steps = recovery.get("steps") or []
    # The step after the beginning is the restore. After a kill, it is the first step of the next run.
    restores = [step for earlier, step in zip(steps, steps[1:]) if earlier.get("name") == BEGIN_RESTORE]
    if not restores:
        return recovery.get("finished_at")
    last = restores[-1]
    return format_exact_time(_parse_option("end", last.get("started_at")) + (last.get("seconds") or 0))


def _build_window(options: Mapping[str, Any], recovery: Mapping[str, Any]) -> Window:
    start = _parse_option("start", options["start"] or get_moment(recovery.get("snapshot") or {}))
    end = _parse_option("end", options["end"] or _find_last_write(recovery))
    if not 0 <= end - start <= MAX_DAYS * DAY or not 0 <= options["overlap"] <= DAY:
        raise AuditError(
            f"Cannot review {format_exact_time(start)} to {format_exact_time(end)}: the end must be up to {MAX_DAYS} "
            "days after the start, and the overlap up to one day. Nothing was changed. Set the start and the end of "
            "the window."
        )
    follows_replay = not options["start"] and "replay" in recovery["snapshot"]
    return Window(start, end, options["overlap"], follows_replay)


def review(client: VaultClient, options: Mapping[str, Any]) -> dict[str, Any]:
    """Write RECORD and CHANGES, and return the task's result. Raises CustodesError."""
    directory, sources = Path(options["directory"]), build_sources(options["sources"])
    recovery = _read_recovery(options["recovery"], options.get("failover"))
    window = _build_window(options, recovery)
    until = window.end if options["until"] == "end" else options["until"] and _parse_option("until", options["until"])
    if any(text.startswith(("[", "{")) for text in options["exclude_actors"]):
        raise AuditError(
            "The excluded actors are text instead of a list. Nothing was changed. Separate them by commas."
        )
    trust = Trust(until or None, options["exclude_actors"])
    cluster = RestoredCluster(client, max(options["max_requests_per_second"], 0))
    if (expected := recovery.get("cluster_id")) and (cluster.identity["id"] or expected) != expected:
        raise AuditError(
            f"{recovery['file']} is the record of the cluster {expected}, but {client.connection.url} is the cluster "
            f"{cluster.identity['id']}. Nothing was changed. Check the address and the record."
        )
    manifest: Manifest = (recovery.get("snapshot") or {}).get("manifest") or Manifest()
    dependencies = known_dependencies(manifest)
    cluster.load({device["path"]: device["marker_hash"] for device in dependencies["audit_devices"]})
    protected = [*options["protect"], *filter(None, dependencies["recovery_login"]["role"].split("/")[-1:])]

    def report(text: str) -> None:
        append_line(directory / PROGRESS, f"{format_exact_time(time.time())} {escape_line(text)}")

    report(f"Reviewing {format_exact_time(window.start)} to {format_exact_time(window.end)}.")
    try:
        with closing(Spool()) as spool, new_file(directory / CHANGES) as file:
            scan = Scan(cluster, window, spool, report)
            for source in sources:
                scan.read(source)
            spool.finish()
            report("Sorting the changes.")
            timeline = Timeline(scan)
            changes = write_changes(scan, timeline, trust, file)
            withdrawals = Withdrawals(scan, timeline, trust, protected).find(options["look_back_days"])
            report("Comparing the deleted and written objects.")
            withdrawals["withdrawals"] += Revivals(scan, timeline, trust, options["checked"]).find()
    except (sqlite3.Error, OSError) as error:
        raise AuditError(
            f"Cannot store the changes: {error}. Nothing was changed. Check the free space in {directory} and "
            "in /var/tmp. The variable SQLITE_TMPDIR replaces /var/tmp."
        ) from error
    unmatched = [text for text in trust.excluded if text not in trust.matched]
    problems = [*(Note(f"THE EXCLUDED ACTOR {text} MATCHES NO CHANGE.") for text in unmatched), *cluster.problems]
    record: ReviewRecord = {
        "format": FORMAT,
        "review_id": os.urandom(8).hex(),
        "reviewed_at": format_exact_time(time.time()),
        "operator": {**taken_by(), "display_name": cluster.own_token.get("display_name")},
        "cluster": cluster.identity,
        "recovery": recovery.get("file"),
        "window": {
            "start": format_exact_time(window.start),
            "end": format_exact_time(window.end),
            "seconds": round(window.end - window.start, 3),
            "minutes": len(window.minutes),
        },
        "until": format_exact_time(trust.until) if trust.until else None,
        "exclude_actors": list(trust.excluded),
        "coverage": describe_coverage(window, {minute for one in scan.coverage for minute in one.minutes}),
        "has_entries": any(one.last_time >= window.start for one in scan.coverage),
        "sources": [one.describe(window) for one in scan.coverage],
        "devices": cluster.devices,
        "foreign_changes": timeline.foreign,
        "problems": list(map(str, problems)),
        "typed_problems": [problem.to_dict() for problem in problems],
        "unmatched_actors": unmatched,
        "changes": changes,
        **withdrawals,
        "limits": [],
    }
    record["limits"] = list(map(str, summary.list_limits(record)))
    write_json(directory / RECORD, record)
    report("The review is complete.")
    counts = summary.count_withdrawals(record)
    return {"changed": False, "record": record, "counts": counts, "summary": summary.list_lines({"record": record})}


def repair(client: VaultClient, options: Mapping[str, Any], *, check_mode: bool) -> dict[str, Any]:
    """Withdraw the planned access of a review, and return the task's result.

    Raises:
        CustodesError: nothing was changed. If single objects fail, the result has ``failed`` instead.
    """
    directory = Path(options["directory"])
    cluster = RestoredCluster(client, max(options["max_requests_per_second"], 0))
    record, rows = _load_plan(directory / RECORD, options, cluster)
    if check_mode:
        return {"changed": bool(rows), "record": record, "counts": summary.count_withdrawals(record), "summary": []}
    changed: set[access.Target] = set()
    expired: set[access.Target] = set()
    rebuilt: set[str] = set()

    def log(step: str, target: access.Target) -> None:
        facts = {"time": format_exact_time(time.time()), "review_id": record["review_id"], **taken_by(), "step": step}
        append_line(directory / REPAIRS, json.dumps({**facts, **target._asdict()}))

    def withdraw(target: access.Target) -> None:
        if access.read_labels(cluster, target) is not None:
            log("withdrawing", target)
            changed.add(target)
            if not cluster.write(*target.request) and target.type == access.CERTIFICATE:
                expired.add(target)

    def verify(target: access.Target) -> None:
        if target.type == access.CERTIFICATE and target in changed and target.scope not in rebuilt:
            access.rebuild_crl(cluster, target.scope)
            rebuilt.add(target.scope)
        if target not in expired and access.read_labels(cluster, target) is not None:
            reason = "it is not on the CRL. Check whether the CRL is disabled"
            raise AuditError(reason if target.type == access.CERTIFICATE else "it is still valid")
        log("refused" if target in expired else WITHDRAWN, target)

    for row in rows:
        row.update({"status": PLANNED, "reason": ""})
    if _apply(withdraw, rows, PLANNED):
        _apply(verify, rows, WITHDRAWN)
    for row in rows:
        if row["status"] == FAILED:
            log(FAILED, access.Target(row["type"], row["scope"], row["name"]))
        if (row["type"], row["scope"], row["name"]) in expired:
            row["status"] = OPEN
            row["reason"] = "the CA refuses to revoke it, which it does for an expired certificate"
    write_json(directory / RECORD, record)
    counts = summary.count_withdrawals(record)
    result = {"changed": bool(changed), "record": record, "counts": counts, "rebuilt_crls": sorted(rebuilt)}
    result["summary"] = summary.list_lines(result)
    if failed := [f"{row['type']} {row['name']}: {row['reason']}" for row in rows if row["status"] == FAILED]:
        totals = summary.format_totals(record)
        message = f"Cannot withdraw all access. {totals}. {'; '.join(failed[:10])}. Fix the cause, and run this again."
        result.update(failed=True, msg=message, error_type=AuditError.__name__)
    return result


def _apply(step: Callable[[access.Target], None], rows: list[Withdrawal], status: str) -> bool:
    """Run a step for each row that has not failed. Return False if an error concerns more than one row."""
    for row in (row for row in rows if row["status"] != FAILED):
        try:
            step(access.Target(row["type"], row["scope"], row["name"]))
            row["status"] = status
        except CustodesError as error:
            row.update({"status": FAILED, "reason": str(error).rstrip(".")})
            if not isinstance(error, (AuditError, *REFUSED)):
                return False
    return True


def _load_plan(
    path: Path, options: Mapping[str, Any], cluster: RestoredCluster
) -> tuple[ReviewRecord, list[Withdrawal]]:
    stored = {}
    with suppress(FileNotFoundError):
        stored = read_own_json(path)
    check_format(stored, path, FORMAT)
    record = cast("ReviewRecord", stored)
    if record.get("review_id") != options["review_id"]:
        raise AuditError(f"{path} is missing, or another review has replaced it. Nothing was changed. Review again.")
    if record["cluster"] != cluster.identity:
        raise AuditError(f"The review is for {record['cluster']}, not for {cluster.identity}. Nothing was changed.")
    if not record["until"]:
        raise AuditError("Cannot repair: the review has no time in until. Nothing was changed. Review again with one.")
    rows = [row for row in record["withdrawals"] if row["status"] in (PLANNED, WITHDRAWN, FAILED)]
    if " ".join(options["confirm"].split()) != (expected := f"{len(rows)} {cluster.identity['name']}"):
        raise AuditError(f"The confirmation is not '{expected}'. Nothing was changed.")
    if any(row["name"] in (cluster.own_token.get("accessor"), cluster.own_token.get("entity_id")) for row in rows):
        raise AuditError("The plan withdraws this run's own login. Nothing was changed. Review again with this login.")
    return record, rows
