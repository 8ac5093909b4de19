# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Maintain the drill record from start to finish, including the lock, the journal and the open findings.

The journal is saved to disk after each change, so that the next drill can write the record of a killed drill.
Format of a record: docs/reference/schemas/drill-record.schema.json.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Mapping, Sequence
from datetime import datetime, timezone
from pathlib import Path
from typing import Any, Final, Optional

from ...base.disk.directories import open_directory
from ...base.disk.files import damaged_file_error, explain, parse_json, read_at_most, write_json
from ...base.disk.paths import remove_file
from ...base.disk.service_paths import make_work_directory
from ...base.errors import DrillError, FileError
from ...base.host import textfile
from ...base.playbooks import playbook_lock
from ...base.times import format_exact_time, parse_timestamp
from ...base.untrusted import MAX_BYTES
from ..part import is_interrupted, list_obstacles
from ..parts.data_loss import MISSED, judge_loss
from ..procedure import PREPARATIONS
from . import chain, earlier
from .coverage import PART_LABELS, History
from .fields import KILLED, SKIP_NOTE, Backups, DrillRecord, Objective, Part
from .findings import Assignment, add_finding, add_prevented_parts, carry_over_findings
from .versions import SCHEMA_VERSION, check_version

JOURNAL = "open.json"
"""Journal of the drill that is running, or of a drill that was killed."""
PENDING_RESULT_KEY: Final = "pending_result"
"""Key in the journal for the result of the running drill part."""
LOCK = "drill"

PASSED, FAILED, SKIPPED, ABORTED = "passed", "failed", "skipped", "aborted"
METRIC_RETENTION_DAYS = 200
"""The metric of a drill part is dropped if no drill or rehearsal has included that part for this many days."""

Json = dict[str, Any]


class Drill:
    """The records directory and the drill in progress.

    Args:
        directory: created with mode 0700 if it does not exist. It is refused if another user can write to it.
        check_mode: if True, no files are written.
    """

    def __init__(self, directory: Path, check_mode: bool = False) -> None:
        self.directory = directory
        self.check_mode = check_mode

    def start(self, details: Mapping[str, Any], closed: Sequence[Mapping[str, Any]], now: datetime) -> Json:
        """Take the lock and create the journal. If the previous drill was killed after it began, write its record.

        Args:
            details: mode, scope, operator, reason, versions, environment, window, approver, participants, and
                not_drilled, which lists the needs of each other part. The list is empty if no host has that system.
            closed: findings to close, each with id, by and text.

        Returns:
            A dict. ``drill`` is the journal. ``killed_record`` is the file name of the record that this call wrote for
            a killed drill, and ``killed_record_sha256`` is its hash. Both are None if no record was written.

        Raises:
            FileError: another drill is running, or the directory cannot be used.
            DrillError: a record cannot be read, the chain of records is broken, or a finding to close does not exist.
        """
        killed_record = killed_sha256 = None
        make_work_directory(self.directory, check_mode=self.check_mode)
        if not self.check_mode:
            playbook_lock.acquire(self.directory, playbook_lock.current_holder(), LOCK)
            killed_drill = self._read_journal()
            if killed_drill is not None and self._record_file(killed_drill).exists():
                # The drill was killed after it wrote the record. This run cannot vouch for that record.
                remove_file(self.directory / JOURNAL)
            elif killed_drill is not None and not _has_begun(killed_drill):
                remove_file(self.directory / JOURNAL)
            elif killed_drill is not None:
                add_prevented_parts(killed_drill, KILLED, Assignment(), now)
                killed_sha256 = self._write_record(killed_drill, ABORTED, KILLED, now)["sha256"]
                killed_record = self._record_file(killed_drill).name
        records = chain.read_records(self.directory)
        problems = chain.find_problems(records)
        if problems:
            raise DrillError(
                f"Cannot start a drill: the records in {self.directory} were tampered with. {' '.join(problems)} "
                "Keep the directory as evidence, find the cause, and use an empty directory for new drills."
            )
        findings = carry_over_findings(
            [(name, earlier.upgrade_record(record)) for name, record in records], closed, now
        )
        if records and f"drill-{now.astimezone(timezone.utc):%Y%m%dT%H%M%SZ}.json" <= records[-1][0]:
            raise DrillError(
                f"Cannot start a drill: this machine's clock reads {format_exact_time(now)}, but the newest record, "
                f"{records[-1][0]}, is dated at or after that time. Correct the clock."
            )
        drill: DrillRecord = {
            "schema_version": SCHEMA_VERSION,
            "id": f"{now.astimezone(timezone.utc):%Y%m%dT%H%M%SZ}",
            "mode": details["mode"],
            "scope": list(details["scope"]),
            "operator": details["operator"],
            "approver": details.get("approver") or "",
            "participants": list(details.get("participants") or []),
            "not_drilled": dict(details.get("not_drilled") or {}),
            "reason": details.get("reason") or "",
            "versions": dict(details.get("versions") or {}),
            "environment": details.get("environment") or "",
            "window": details.get("window") or "",
            "started_at": format_exact_time(now),
            "parts": [],
            "findings": findings,
        }
        self._save_journal(drill)
        return {"changed": True, "drill": drill, "killed_record": killed_record, "killed_record_sha256": killed_sha256}

    def add_backups(self, backups: Backups) -> None:
        """Add the state of the snapshot stores to the journal. Raises FileError, DrillError."""
        self._save_journal({**self._current_drill(), "backups": backups})

    def start_part(self, name: str, title: str, objective: Objective, now: datetime) -> Json:
        """Add a drill part to the journal, so that it is recorded even if the drill is killed.

        Raises FileError, DrillError.
        """
        drill = self._current_drill()
        drill["parts"].append(
            {
                "name": name,
                "title": title,
                "objective": {**objective},
                "started_at": format_exact_time(now),
                "finished_at": None,
                "measured": None,
                "measurements": {},
                "verdict": ABORTED,
                "fault": None,
                "evidence": [],
                "deviations": [],
            }
        )
        self._save_journal(drill)
        return {"changed": True, "drill": drill}

    def read_part(self) -> tuple[str, Json]:
        """Return the ID of the drill, and the running drill part's result. Raises FileError, DrillError."""
        drill = self._current_drill()
        # In check mode, a journal belongs to another drill.
        return drill["id"], {} if self.check_mode else drill.get(PENDING_RESULT_KEY, {})

    def update_part(self, change: Callable[[Json], Json]) -> Json:
        """Apply `change` to the running drill part's result. Return the new result. Raises FileError, DrillError."""
        drill = self._current_drill()
        result = drill[PENDING_RESULT_KEY] = change(drill.get(PENDING_RESULT_KEY, {}))
        self._save_journal(drill)
        return result

    def finish_part(self, name: str, result: Mapping[str, Any], now: datetime) -> Json:
        """Add the result of a drill part to the journal.

        Args:
            result: measured, measurements, fault, evidence, deviations, findings, failure_reason, skip_reason, and
                owner and due_days for the findings.

        Raises:
            FileError: the journal cannot be read or written.
            DrillError: the part was not started.
        """
        drill = self._current_drill()
        part = next((entry for entry in drill["parts"] if entry["name"] == name and entry["finished_at"] is None), None)
        if part is None:
            raise DrillError(f"Cannot finish the part {name}: it was not started in {self.directory / JOURNAL}.")
        drill.pop(PENDING_RESULT_KEY, None)
        part["finished_at"] = format_exact_time(now)
        part["measured"] = result.get("measured")
        part["measurements"] = dict(result.get("measurements") or {})
        part["fault"] = result.get("fault") or None
        part["evidence"] = list(result.get("evidence") or [])
        part["deviations"] = list(result.get("deviations") or [])
        failure = _get_failure_reason(part, result, drill["mode"])
        part["verdict"] = SKIPPED if result.get("skip_reason") else FAILED if failure else PASSED
        if result.get("skip_reason"):
            part["deviations"].append(f"{SKIP_NOTE}{result['skip_reason']}")
        assignment = Assignment(result.get("owner"), result.get("due_days"))
        for text in [failure, describe_missed_rpo(drill) if name == "vault" else "", *(result.get("findings") or [])]:
            if text:
                add_finding(drill, name, text, assignment, now)
        self._save_journal(drill)
        return {"changed": True, "drill": drill, "part": part}

    def is_canceled(self) -> bool:
        """Return whether the operator has interrupted a prompt before the drill began. Raises FileError, DrillError."""
        drill = self._current_drill()
        return not self.check_mode and is_interrupted(drill.get(PENDING_RESULT_KEY, {})) and not _has_begun(drill)

    def discard(self) -> None:
        """End the drill without a record, and release the lock. Raises FileError."""
        remove_file(self.directory / JOURNAL)
        playbook_lock.release(self.directory, playbook_lock.current_holder(), LOCK)

    def finish(self, abort_reason: Optional[str], now: datetime, assignment: Optional[Assignment] = None) -> Json:
        """Write the record and release the lock.

        Args:
            abort_reason: None if the drill completed.
            assignment: for the findings about parts that could not run.

        Raises FileError, DrillError.
        """
        drill = self._current_drill()
        record: Mapping[str, object] = drill
        if not self.check_mode:
            add_prevented_parts(drill, abort_reason, assignment or Assignment(), now)
            record = self._write_record(drill, ABORTED if abort_reason else "completed", abort_reason, now)
            playbook_lock.release(self.directory, playbook_lock.current_holder(), LOCK)
        return {"changed": True, "record": record, "record_file": str(self._record_file(drill))}

    def _record_file(self, drill: DrillRecord) -> Path:
        return self.directory / f"drill-{drill['id']}.json"

    def _write_record(self, drill: DrillRecord, outcome: str, abort_reason: Optional[str], now: datetime) -> Json:
        """Write the record, and return it from memory: the file may be replaced before it is signed."""
        file = self._record_file(drill)
        # The journal never has a hash. A file with a hash is a record that was renamed.
        if file.exists() or "sha256" in drill:
            raise DrillError(
                f"Cannot write {file}: a record of this drill already exists, under that name or as {JOURNAL}. Keep "
                "the directory as evidence, find the cause, and use an empty directory for new drills."
            )
        parts = [{**part, "finished_at": part["finished_at"] or format_exact_time(now)} for part in drill["parts"]]
        all_parts_ran = {part["name"] for part in parts} == set(drill["scope"])
        all_parts_passed = all(part["verdict"] == PASSED and not list_obstacles(part) for part in parts)
        passed = outcome == "completed" and all_parts_ran and all_parts_passed
        record = {
            **{name: value for name, value in drill.items() if name != PENDING_RESULT_KEY},
            "parts": parts,
            "finished_at": format_exact_time(now),
            "outcome": outcome,
            "abort_reason": abort_reason,
            "verdict": PASSED if passed else FAILED,
        }
        records = chain.read_records(self.directory)
        record = {**chain.link(record, records[-1] if records else None), "signature": None}
        write_json(file, record)
        remove_file(self.directory / JOURNAL)
        return record

    def _read_journal(self) -> Optional[DrillRecord]:
        path = self.directory / JOURNAL
        try:
            with open_directory(self.directory) as directory:
                if directory.is_shared():
                    raise FileError(
                        f"Cannot use {self.directory}: another user can write to it, and could forge the result of "
                        "the drill. Use a directory that belongs to this user and has mode 0700."
                    )
                with os.fdopen(directory.open_file(JOURNAL, os.O_RDONLY, own=True), "rb") as file:
                    drill = parse_json(read_at_most(file, MAX_BYTES), path)
        except FileNotFoundError:
            return None
        except OSError as error:
            raise FileError(f"Cannot read {path}: {explain(error)}.") from error
        check_version(drill, path)
        # The ID becomes a part of a file name.
        if not re.fullmatch("[0-9]{8}T[0-9]{6}Z", str(drill.get("id"))):
            raise damaged_file_error(path, "it has no valid drill ID")
        return earlier.upgrade_record(drill)

    def _current_drill(self) -> DrillRecord:
        drill = self._read_journal()
        if drill is None and self.check_mode:
            return {"id": "check", "mode": "rehearsal", "operator": "", "scope": [], "parts": [], "findings": []}
        if drill is None:
            raise DrillError(f"No drill was started in {self.directory}.")
        return drill

    def _save_journal(self, drill: DrillRecord) -> None:
        if not self.check_mode:
            write_json(self.directory / JOURNAL, drill)


def _has_begun(drill: DrillRecord) -> bool:
    """Return whether the drill has tested or changed anything. The first step of each part does neither."""
    result = drill.get(PENDING_RESULT_KEY, {})
    if len(drill["parts"]) != 1 or "progress" not in result:
        return bool(drill["parts"])
    has_failed = bool(result.get("failure_reason")) and not is_interrupted(result)
    steps = result["progress"]["done"].keys() - {code.name for code in PREPARATIONS}
    return bool(steps or has_failed or result.get("skip_reason") or result.get("is_restoring"))


def _get_failure_reason(part: Part, result: Mapping[str, Any], mode: str) -> Optional[str]:
    if result.get("failure_reason"):
        return str(result["failure_reason"])
    if result.get("skip_reason") or mode == "rehearsal":
        return None
    objective, measured = part["objective"], part["measured"]
    if measured is None:
        return f"Nothing was measured for the objective: {objective['description']}."
    if measured > objective["maximum"]:
        # Omit the measured value, which the part already records. Otherwise, every drill would create a new finding.
        return f"Objective missed: {objective['description']}, at most {objective['maximum']:g} {objective['unit']}."
    return None


def describe_missed_rpo(drill: DrillRecord) -> str:
    """Return the finding about a loss of data that is above its objective, or ""."""
    loss = judge_loss(drill)
    if loss and loss.verdict == MISSED:
        return f"Objective missed: loss of data (vault_rpo), at most {loss.objective:g} s."
    return ""


def render_metrics(records: Sequence[tuple[str, Mapping[str, Any]]]) -> str:
    """Return the metrics of all drills in the Prometheus text format.

    Only real drills update the last-passed timestamp. A drill part that has only been rehearsed reports 0.
    """
    upgraded = [earlier.upgrade_record(record) for _name, record in records]
    by_time = [(parse_timestamp(record["finished_at"]), record) for record in upgraded]
    drills = [(finished_at, record) for finished_at, record in by_time if record["mode"] == "drill"]
    newest = max((finished_at for finished_at, _record in by_time), default=0.0)
    parts = {
        name
        for finished_at, record in by_time
        if finished_at > newest - METRIC_RETENTION_DAYS * 86400
        for name in record["scope"]
    }
    last_passed = dict.fromkeys(sorted(parts), 0.0)
    for finished_at, record in drills:
        for part in record["parts"]:
            if part["verdict"] == PASSED and part["name"] in last_passed:
                last_passed[part["name"]] = max(last_passed[part["name"]], finished_at)
    findings = [finding for finding in (drills[-1][1]["findings"] if drills else []) if finding["status"] == "open"]
    not_drilled = History(upgraded).find_last_quarter().not_drilled if upgraded else [*PART_LABELS]
    families: list[textfile.Family] = [
        (
            "last_passed_timestamp_seconds",
            "Unix time of the last drill that passed this part.",
            [({"part": name}, finished_at) for name, finished_at in last_passed.items()] or [({}, 0)],
        ),
        (
            "last_run_timestamp_seconds",
            "End of the last drill.",
            [({}, max((finished_at for finished_at, _record in drills), default=0))],
        ),
        ("open_findings", "Number of open findings of the last drill.", [({}, len(findings))]),
        (
            "parts_not_drilled",
            "Number of parts that the quarter of the last drill lacks.",
            [({}, len(not_drilled))],
        ),
    ]
    return textfile.render_gauges("custodes_drill_", families)
