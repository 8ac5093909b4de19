# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The fields of the recovery record, and a reader for the records of all releases."""

from __future__ import annotations

from pathlib import Path
from typing import Any, TypedDict, cast

from ...base.files import damaged_file_error, read_json
from ...base.formats import check_format
from ...base.untrusted import DataError, check_types
from ...snapshot.chosen import DroppedLeases, PassedOver, Replay, RestoreTest
from ...snapshot.manifest import Manifest
from ..engine.facts import Backups, PostcheckResult

RECORD_FORMAT = 1

# Names of the steps that the reports look for.
CHOICE_STEP = "Choose the snapshot"
SAFETY_STEP = "Safety snapshot"
CANARY_STEP = "Read the canaries on every node"
REDUNDANCY_STEP = "Tolerates the loss of a node"
CERTIFICATE_STEP = "Install certificates of the cluster's own PKI"
COMMAND_STEP = "Move the clients"


class _Changes(TypedDict, total=False):
    replay: Replay
    log_notes: list[str]
    passed_over: list[PassedOver]
    dropped_leases: DroppedLeases


class RecordedSnapshot(_Changes):
    """The snapshot of a recovery. Every field is None if no snapshot was chosen."""

    path: str | None
    store: str | None
    taken_at: str | None
    index: int | None
    sha256: str | None
    size: int | None
    manifest: Manifest | None
    restore_test: RestoreTest | None


class Step(TypedDict):
    """A finished step of a recovery. Each step has its own fields in ``detail``."""

    name: str
    started_at: str
    run: int
    seconds: float
    detail: dict[str, Any]


class CanaryRead(TypedDict, total=False):
    """The result of reading one canary on one node."""

    path: str
    node: str
    kind: str
    readable: bool
    fields: list[str]
    problem: str | None


class RecoveryRecord(TypedDict, total=False):
    """The record of a recovery. A record of an earlier release can lack fields."""

    format: int
    runs: int
    status: str
    product: str
    started_at: str
    finished_at: str
    operator: str
    problem: str | None
    failed_task: str | None
    cluster_id: str | None
    safety_snapshot: str | None
    restore: str | None
    nodes: list[str]
    required_actions: list[str]
    dynamic_canaries: list[str]
    versions: dict[str, object]
    snapshot: RecordedSnapshot
    rejected_snapshots: list[dict[str, str]]
    newer_command: str
    kit_warnings: list[str]
    variable_warnings: list[str]
    moved_to: list[str]
    plan: list[str]
    checks: list[dict[str, str]]
    risks: list[dict[str, str]]
    rpo_seconds: float | None
    rpo_objective_seconds: float | None
    rto_seconds: float | None
    rto_objective_seconds: float
    rpo_met: bool | None
    rto_met: bool | None
    redundant: bool | None
    backups: Backups
    postcheck: PostcheckResult
    secrets: list[CanaryRead]
    steps: list[Step]
    failover: dict[str, Any]


_EARLIER_RESTORE_STEPS = {"Begin the restore": "begun", "Wait for the Raft peers, restore": "done"}


def read_record(path: Path) -> RecoveryRecord:
    """Return a record that has ``restore`` and ``cluster_id``. Raises FileNotFoundError and FileError."""
    record = read_json(path)
    check_format(record, path, RECORD_FORMAT)
    if "restore" not in record:
        try:
            check_types(record, {"steps": [{"name": str}], "snapshot": {"manifest": dict}})
        except DataError as error:
            raise damaged_file_error(path, str(error)) from error
        states = [_EARLIER_RESTORE_STEPS.get(step.get("name")) for step in record.get("steps") or ()]
        record["restore"] = next(filter(None, reversed(states)), None)
        record.setdefault("cluster_id", ((record.get("snapshot") or {}).get("manifest") or {}).get("cluster_id"))
    return cast("RecoveryRecord", record)


RECOVERED, FAILED = "recovered", "failed"
