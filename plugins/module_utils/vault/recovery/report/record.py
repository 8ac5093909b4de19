# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The fields of the recovery record, and a reader for the records of all releases."""

from __future__ import annotations

from pathlib import Path
from typing import Any, TypedDict, cast

from ....base.disk.files import damaged_file_error, read_json
from ....base.formats import check_format
from ....base.untrusted import DataError, check_types
from ...snapshot.chosen import DroppedLeases, PassedOver, Replay, RestoreTest
from ...snapshot.manifest import Manifest
from ..engine.facts import Backups, PostcheckResult

RECORD_FORMAT = 2
"""In format 1, ``rto_seconds`` always ended at the nodes."""

# Names of the steps that the reports look for.
CHOICE_STEP = "Choose the snapshot"
SAFETY_STEP = "Safety snapshot"
CANARY_STEP = "Read the canaries on every node"
REDUNDANCY_STEP = "Tolerates the loss of a node"
CERTIFICATE_STEP = "Install certificates of the cluster's own PKI"
COMMAND_STEP = "Move the clients"
CLIENTS_STEP = "Read through the clients' address"

RESUME, REPAIR, HANDOVER, ROUTINE = "resume", "repair", "handover", "routine"


class _Changes(TypedDict, total=False):
    replay: Replay
    log_notes: list[str]
    passed_over: list[PassedOver]
    dropped_leases: DroppedLeases
    is_before_rekey: bool
    stored_at: str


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
    vouched_by: str | None


class Step(TypedDict):
    """A finished step of a recovery. Each step has its own fields in ``detail``."""

    name: str
    started_at: str
    run: int
    seconds: float
    detail: dict[str, Any]


class NextStep(TypedDict):
    """A step that remains for the operator. `kind` is RESUME, REPAIR, HANDOVER or ROUTINE."""

    kind: str
    advice: str
    command: str


class CanaryRead(TypedDict, total=False):
    """The result of reading one canary on one node."""

    path: str
    node: str
    kind: str
    readable: bool
    fields: list[str]
    problem: str | None


class Clients(TypedDict):
    """The test of the clients. Without `served_at`, a `problem` is an open point. `url` is "" if it is unknown."""

    url: str
    served_at: str | None
    problem: str


class RecoveryRecord(TypedDict, total=False):
    """The record of a recovery. A record of an earlier release can lack fields."""

    format: int
    """Format version."""
    runs: int
    """Number of runs that the recovery took."""
    status: str
    """``recovered`` if the cluster serves the data, even with open points in ``remarks``. Otherwise ``failed``."""
    product: str
    """Vault or OpenBao."""
    started_at: str
    """Start of the first run. For a restore in a kit on Linux, that is the start of ansible-playbook."""
    finished_at: str
    """End of the last run."""
    operator: str
    """User and host of the controller."""
    problem: str | None
    """Reason for the failure."""
    failed_task: str | None
    """(Internal) The step or the task that has failed."""
    cluster_id: str | None
    """ID of the restored cluster."""
    safety_snapshot: str | None
    """Path of the snapshot of the replaced data."""
    restore: str | None
    """(Internal) How far the restore has come."""
    nodes: list[str]
    """API addresses of the nodes."""
    remarks: list[dict[str, str]]
    """Open points and notes, each with ``kind`` (``open_point`` or ``note``), ``text``, ``advice`` and ``command``. An
    open point fails the run. Missing before 2.0.0. See docs/reference/results.md.
    """
    required_actions: list[str]
    """The steps of the kinds ``repair`` and ``handover`` in ``next_steps``, each as one text."""
    next_steps: list[NextStep]
    """Steps that remain for the operator, each with ``advice``, ``command`` and ``kind``. The kind is ``repair`` for a
    part that does not work, ``handover`` for what only the operator can do, such as pointing the clients, ``routine``
    for the backups and the review of the lost window, and ``resume`` for the run after a failure. Missing before 1.5.0.
    """
    has_temporary_certificates: bool
    """(Internal) Clients reject the nodes."""
    dynamic_canaries: list[str]
    """(Internal) The canaries that issue credentials."""
    versions: dict[str, object]
    """Software versions by name."""
    snapshot: RecordedSnapshot
    """Restored snapshot, with ``path``, ``store``, ``taken_at``, ``sha256``, ``size`` in bytes, and ``vouched_by``.
    See docs/reference/backup-rules.md#authentic-snapshots. With an archived
    log, also ``replay`` (``recovered_to``, ``base_sha256``, ``authenticated``) and ``log_notes``. With
    ``vault_recovery_drop_leases``, also ``dropped_leases`` (``leases`` by path, ``tokens``, ``child_tokens``,
    ``secret_leases``, ``source_sha256``). If the stores have newer states, also ``passed_over``. See
    docs/reference/passed-over.md. If a later snapshot has other keys, also ``is_before_rekey``. If the store got the
    data before its date, the snapshot or its ``replay`` has that time in ``stored_at``, and ``rpo_seconds`` is null.
    """
    rejected_snapshots: list[dict[str, str]]
    """Flagged and unusable snapshots, each with ``path`` and ``problem``, also if the choice has failed."""
    newer_command: str
    """Command that restores the newest usable state in ``passed_over``. Missing if there is none that the request has
    wanted.
    """
    kit_warnings: list[str]
    """Signs that the recovery kit was old. Missing for a current kit."""
    variable_warnings: list[str]
    """Misspelled or conflicting variables, only before 2.0.0. ``remarks`` now has them as accepted risks."""
    moved_to: list[str]
    """Stores to which the backups have moved. Missing for a current kit."""
    plan: list[str]
    """Lines of the plan of the last run, with the details that the screen omits. The wording can change. Missing before
    1.4.0.
    """
    checks: list[dict[str, str]]
    """(Internal) The checks before the restore."""
    risks: list[dict[str, str]]
    """(Internal) The risks that the checks have found."""
    rpo_seconds: float | None
    """Age of the snapshot, or of ``recovered_to``. It is measured at the start of a recovery, at the fence of a
    failover, or at the safety snapshot of a rollback.
    """
    rpo_objective_seconds: float | None
    """Objective for ``rpo_seconds``."""
    readable_seconds: float | None
    """Time until the secrets were readable on the nodes."""
    clients: Clients
    """Only after a takeover: the clients' ``url``, and ``served_at``, the time of the first read there that came from
    the recovered cluster. Until then, that is ``null``, and ``problem`` has the reason.
    """
    wish: list[str]
    """(Internal) The requested snapshot and the confirmed cluster, by which a later run recognizes the same command."""
    urls: dict[str, str]
    """(Internal) The address of each inventory host of a takeover."""
    rto_seconds: float | None
    """Time until ``served_at`` in ``clients``. Without ``clients``, it equals ``readable_seconds``."""
    rto_objective_seconds: float
    """Objective for ``rto_seconds``."""
    rpo_met: bool | None
    """``true`` if ``rpo_seconds`` meets its objective. After an intact log, a longer time is not judged, because it
    includes the outage.
    """
    rto_met: bool | None
    """``true`` if ``rto_seconds`` meets its objective. Never ``true`` while the clients reject the certificates."""
    redundant: bool | None
    """``true`` if the cluster tolerates the loss of a node."""
    backups: Backups
    """``running`` is ``true`` if the nodes take snapshots, or ``null`` if that is not known. ``detail`` has the next
    step. Missing if the run has not checked it. Only a takeover tests the store.
    """
    postcheck: PostcheckResult
    """``unchecked`` lists the checks after the restore that could not run. The other keys can change."""
    secrets: list[CanaryRead]
    """(Internal) The reads of the canaries."""
    steps: list[Step]
    """Finished steps of all runs, each with ``name``, ``run``, ``started_at``, ``seconds`` and ``detail``. The names
    can change.
    """
    failover: dict[str, Any]
    """Only after a failover or a failback: the site ``to``, whether it was ``planned``, and the hosts that were
    ``lost`` or have ``returned``. ``fenced_at`` is the time of the fence. ``set_aside`` lists the data of the returned
    hosts as ``HOST:PATH``. ``missing_entries`` counts the Raft entries that a promoted copy of OpenBao is known to
    lack. See docs/guides/second-site.md.
    """


_EARLIER_RESTORE_STEPS = {"Begin the restore": "begun", "Wait for the Raft peers, restore": "done"}


def read_record(path: Path) -> RecoveryRecord:
    """Return a record with the fields that the first release lacked. Raises FileNotFoundError and FileError."""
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
        unknown = dict.fromkeys(("failed_task", "rpo_objective_seconds", "rpo_met"))
        empty: dict[str, list[Any]] = {"risks": [], "required_actions": [], "dynamic_canaries": []}
        postcheck = PostcheckResult(problems=[], unchecked=[], leases=[])
        record = {"product": "Vault", "postcheck": postcheck, **unknown, **empty, **record}
    return cast("RecoveryRecord", record)


def find_last_restore(directory: Path) -> tuple[Path, RecoveryRecord] | None:
    """Return the file and the record of the last run that has restored a snapshot. Raises as `read_record` does."""
    # The pattern must not match the manifest of a snapshot that is in the same directory.
    for file in sorted(directory.glob("recovery-*Z.json"), reverse=True):
        record = read_record(file)
        if record["restore"]:
            return file, record
    return None


RECOVERED, FAILED = "recovered", "failed"
