# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run an unattended backup.

Only one backup runs at a time. Each run records its result for the next run and for Prometheus.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, field, replace
from datetime import datetime, timedelta, timezone
from functools import partial
from pathlib import Path
from typing import Any, Protocol

from ...base.disk.job_state import JobState
from ...base.errors import (
    BusyError,
    ConfigError,
    CustodesError,
    FileError,
    NewerFormatError,
    SnapshotError,
    StoreError,
    VaultConfigError,
)
from ...base.host import textfile
from ...base.times import parse_exact_time
from ...base.untrusted import MAX_ITEMS, sanitize
from ...report.model import Note, OpenPoint, Remark
from ...report.outcome import REMARKS, Outcome
from ...vault_api.client import BALANCER_TRIES, VaultClient
from ...vault_api.connection import Connection
from ...vault_api.login import auth
from ...vault_api.login.refusals import explaining_denials
from ...vault_api.products import replication_problem
from ...vault_api.survey import Survey
from ..catalog.abandoned import KEPT_SECONDS, iter_abandoned, list_recorded, record_kept
from ..catalog.clusters import advise
from ..catalog.copies import MAX_CLOCK_SKEW, MAX_COMPARED
from ..catalog.lineage import Identity, Line, Relation, identify, identify_cluster, list_replaced_names, relate
from ..node.server.surroundings import list_companions
from ..snapshot.archive import SnapshotInfo
from ..snapshot.manifest import Manifest, Origin, build_manifest
from . import audit_loss, metrics, pki_metrics, readiness, take
from .capacity import read_free_bytes
from .dependencies import read_dependencies
from .download import Source
from .key_loss import KeyComparison
from .restore_note import RestoreNote, read_note
from .schedule import describe_load, read_rpo
from .settings import Settings
from .state import State, load, save
from .take import Upload
from .upkeep import Upkeep


class Site(Protocol):
    """The site of this host, if its cluster may have two. Both methods raise CustodesError."""

    def get_skip_reason(self) -> str | None:
        """Return why this host takes no snapshots, or None."""

    def claim(self, uploads: Sequence[Upload], cluster_id: object) -> tuple[str | None, int | None]:
        """Return ``site`` and ``site_generation`` for the manifest. Fail if the other site has taken over."""


def get_flag_reason(
    info: SnapshotInfo, origin: Origin, last_manifest: Manifest | None, keys: KeyComparison
) -> str | None:
    """Compare a snapshot with the last valid one. Return the reason to flag the new snapshot, or None.

    Args:
        last_manifest: manifest of the last valid snapshot.
    """
    if last_manifest is None:
        return None
    reasons = []
    index = last_manifest.get("index")
    # A failover leaves the last entries of the old site behind.
    has_switched = (origin.site_generation or 0) > (last_manifest.get("site_generation") or 0)
    if has_switched and last_manifest.get("cluster_id") == origin.cluster_id:
        index = None
    if isinstance(index, int) and info.index < index:
        reasons.append(f"its Raft index is lower than before ({info.index}, was {index})")
    if loss := keys.describe_loss(info, last_manifest):
        reasons.append(f"it has {loss}")
    if not reasons:
        return None
    if last_manifest.get("cluster_id") != origin.cluster_id:
        reasons.append(
            f"it is from another cluster ({origin.cluster_id}, was {last_manifest.get('cluster_id')}), so "
            "either Vault was initialized again, or two clusters share this destination and each needs its own prefix"
        )
    return f"compared with {last_manifest.get('name')}, {', and '.join(reasons)}"


@dataclass
class Report:
    """Result of a run.

    Attributes:
        result: one of metrics.RESULTS.
        problem: reason for the failure and the next step, or None if the run succeeded or was skipped.
        remarks: the open points and the notes.
        started_at: start time, UTC, ISO 8601.
        duration: duration in seconds.
        snapshot: manifest of the snapshot, None if the download failed. `destinations` lists the stores that hold it.
        destinations: results of Upload.to_dict.
        skipped: reason why the run took no snapshot, otherwise None. A standby that is not ready has also failed.
        error_type: name of the exception that failed the run, or SnapshotError if none was raised.
        escrow_outdated: see `EscrowCheck`.
        kit_outdated: see `check_kit`.
        bucket_at_risk: whether the `Forecast` of a store has a problem or is unknown. None if none was checked.
    """

    result: str
    started_at: str
    problem: str | None = None
    remarks: list[Remark] = field(default_factory=list)
    duration: float = 0.0
    snapshot: Manifest | None = None
    destinations: list[dict[str, Any]] = field(default_factory=list)
    skipped: str | None = None
    error_type: str = SnapshotError.__name__
    escrow_outdated: bool | None = None
    kit_outdated: bool | None = None
    bucket_at_risk: bool | None = None

    def fail(self, error: Exception) -> None:
        """Record the error as the reason for the failure."""
        self.result, self.problem, self.error_type = "failed", str(error), type(error).__name__

    @property
    def outcome(self) -> Outcome:
        """The end of the run. A run with the result ``success`` can still have open points."""
        is_done = self.result in ("success", "skipped")
        return Outcome(self.remarks, "" if is_done else self.problem or self.result)

    def to_dict(self) -> dict[str, Any]:
        """Return the report as JSON-compatible values."""
        remarks = [remark.to_dict() for remark in self.remarks]
        return {"ok": self.outcome.is_success, **asdict(self), REMARKS: remarks}


def run_job(
    config: Mapping[str, Any],
    environ: Mapping[str, str],
    check: bool = False,
    now: Callable[[], datetime] = lambda: datetime.now(timezone.utc),
    monotonic: Callable[[], float] = time.monotonic,
    client: Callable[[Connection], VaultClient] = VaultClient,
    site: Site | None = None,
) -> Report:
    """Run a backup. Return operational errors in the report instead of raising them.

    Args:
        config: configuration, documented in docs/reference/backup-rules.md.
        environ: environment variables, such as VAULT_ADDR, for options that are not in config.
        check: only check Vault and every destination, and change nothing.
    """
    started, start_time = now(), monotonic()
    report = Report("failed", started.isoformat(timespec="seconds"))
    try:
        settings = Settings.from_config(config, environ)
    except CustodesError as error:
        report.fail(error)
        path = Settings.metrics_path(config)
        if path and not check:
            name = str(config.get("name") or "")
            _write_metrics(report, _load_previous_state(config), [], path, now(), name, _read_valid_rpo(config))
        return report
    run = _Run(settings, environ, started, report, client, now, monotonic, site)
    if check:
        run.attempt(check=True)
        report.duration = round(monotonic() - start_time, 3)
        return report
    try:
        with run.disk.lock("snapshot run"):
            try:
                run.load_state()
                run.attempt()
            except BaseException as error:
                report.result, report.problem = "failed", f"The run was aborted by {type(error).__name__}: {error}"
                raise
            finally:
                report.duration = round(monotonic() - start_time, 3)
                run.record(now())
    except BusyError as error:
        # The run that holds the lock writes the state and the metrics, so this one must not.
        report.fail(error)
    return report


class _Run:
    def __init__(
        self,
        settings: Settings,
        environ: Mapping[str, str],
        started: datetime,
        report: Report,
        client: Callable[[Connection], VaultClient],
        now: Callable[[], datetime],
        monotonic: Callable[[], float],
        site: Site | None,
    ) -> None:
        self.site = site
        self.claim: tuple[str | None, int | None] = (None, None)
        self.settings = settings
        self.environ = environ
        self.started = started
        self.report = report
        self.client = client
        self.now, self.monotonic = now, monotonic
        self.download_start = 0.0
        self.disk = JobState(settings.state_directory)
        self.state = State()
        self.state_error: NewerFormatError | None = None
        self.healthy_manifest: Manifest | None = None
        self.line = Line(Identity())
        self.restore: RestoreNote | None = None
        self.pki_text: str | None = None
        """The PKI metrics. None keeps those of the previous run."""
        self.uploads = [Upload(destination) for destination in settings.destinations]
        self.upkeep = Upkeep(settings, self.uploads, started, report.remarks)
        self.keys = KeyComparison(self.uploads, settings.max_key_loss_percent)

    def load_state(self) -> None:
        try:
            self.state = load(self.settings.state_directory)
        except NewerFormatError as error:
            self.state_error = error
        except FileError as error:
            self.report.remarks.append(Note(f"{error} The state was reset."))
        self.uploads = [
            one for one in self.uploads if self.state.is_due(one.label, one.destination.interval, self.started)
        ]

    def attempt(self, check: bool = False) -> None:
        """Run the backup and record its result in the report."""
        if self.state_error:
            self.report.fail(self.state_error)
            return
        try:
            self._run_backup(check)
        except CustodesError as error:
            self.report.fail(error)
        self.report.remarks += [remark for upload in self.uploads for remark in upload.remarks]
        self.report.destinations = [upload.to_dict() for upload in self.uploads]

    def _run_backup(self, check: bool) -> None:
        if self.site and (standby_reason := self.site.get_skip_reason()):
            self._stand_by(standby_reason, logs_in=False)
            return
        client, health = self._connect()
        # Check this before the login, because a disaster recovery secondary refuses a login without a useful reason.
        if problem := replication_problem(client.connection.url, health):
            raise VaultConfigError(f"Cannot take a snapshot: {problem}")
        if self.settings.only_on_leader:
            leader = client.leader_address()
            if leader != self.settings.connection.url:
                self._stand_by(f"{self.settings.connection.url} is not the leader: {leader} is", logs_in=True)
                return
        take.scan_destinations(self.uploads, self.started, clean=not check)
        if self.site:
            self.claim = self.site.claim(self.uploads, health.get("cluster_id"))
        self._read_restore(health.get("cluster_id"))
        self.line = self._trace(self._expect_identity(health))
        self.upkeep.uploads = self.uploads
        self.upkeep.observe(self.line, self.state.last_snapshot)
        skip_reason = self._get_skip_reason()
        if skip_reason:
            self._skip(skip_reason)
            last_valid = self._find_last_valid_manifest()
            is_own_snapshot = (last_valid or {}).get("name") == (self.state.last_snapshot or {}).get("name")
            if is_own_snapshot:
                self.pki_text = None
                self.upkeep.inspect_programs()
            # A store with age returns only the public fields of a manifest.
            last_valid = self.state.last_snapshot if is_own_snapshot else last_valid
            self._check_stores(last_valid or {}, None, checks_kit=is_own_snapshot)
            return
        previous = self._find_last_valid_manifest()
        auth.authenticate(client, self.settings.vault, self.environ)
        try:
            source = Source(client.for_leader(), self.settings.seal_key_id)
            if check:
                self._set_result(None)
                return
            # A slow store or login can delay the request, and the snapshot has the writes until then.
            requested_at = take.wait_for_unused_second(self.uploads, self.now())
            self.download_start = self.monotonic() if self.settings.rpo else 0.0
            with explaining_denials(client):
                snapshot = take.store_snapshot(
                    source,
                    self.uploads,
                    requested_at,
                    self.settings.first_byte_timeout,
                    partial(self._build_manifest, source),
                    self.state.read_back_is_due(self.settings.read_back_every),
                )
            self._read_pki(source.leader, snapshot.manifest)
        finally:
            self._remember()
            client.logout()
        self.report.snapshot = snapshot.manifest
        self._set_result(snapshot)
        for upload in self.uploads:
            if upload.verified:
                newest = set(self.state.own_generations.get(upload.label, {}).values())
                if self.report.result == "success":
                    own_names = set(self.state.own_snapshots[upload.label])
                    forget = partial(self._forget, upload.label)
                    upload.maintain(partial(upload.prune, requested_at, self.line, own_names, forget, newest))
                upload.maintain(partial(upload.report_generations, self.line, newest))
                self.upkeep.repair(upload, self.state)
        self._check_stores(snapshot.manifest, previous)

    def _connect(self) -> tuple[VaultClient, Mapping[str, Any]]:
        """Return a client and its node's health. A chart's Service also leads new connections to sealed pods."""
        for _attempt in range(1 if self.settings.only_on_leader else BALANCER_TRIES):
            client = self.client(self.settings.connection)
            health = client.status("sys/health")[1]
            if not health.get("sealed"):
                break
        return client, health

    def _read_restore(self, cluster_id: object) -> None:
        try:
            self.restore = read_note(cluster_id)
        except FileError as error:
            self.report.remarks.append(Note(f"This run ignores the note of the last recovery. {error}"))

    def _expect_identity(self, health: Mapping[str, Any]) -> Identity:
        """Only a snapshot shows the nodes. Before the download, assume those of this host's last snapshot."""
        reported = sanitize(health, {"cluster_id": str, "cluster_name": str})
        cluster = identify_cluster(reported["cluster_id"], reported["cluster_name"])
        return replace(cluster, nodes=identify(self.state.last_good or {}).nodes, taken_at=self.started)

    def _list_seen(self) -> list[Identity]:
        stored = [one.identity for upload in self.uploads for one in upload.sample]
        return [*stored, identify(self.state.last_good)] if self.state.last_good else stored

    def _trace(self, own: Identity) -> Line:
        """Return the cluster's line, with the former names that its earlier snapshots record."""
        seen = self._list_seen()
        names: list[str] = []
        if self.restore:
            own = replace(own, restored_at=self.restore.restored_at)
            names += list_replaced_names(self.restore.names, self.restore.restored_at, seen)
        for one in seen:
            relation = relate(own, one)
            if relation.is_one_line:
                names += one.former_names
            if relation is Relation.COPY and self.settings.accept_flagged:
                names += [one.name, *one.former_names]
        former_names = sorted(set(names) - {own.name, ""})
        return Line(replace(own, former_names=tuple(former_names[:MAX_COMPARED])), seen)

    def _record_line(self, manifest: Manifest) -> None:
        """Add to the manifest the facts that a sample of the store may not show later, and report each copy."""
        line = self.line
        if line.own.restored_at:
            manifest["restored_at"] = line.own.restored_at
        if line.own.former_names:
            manifest["former_names"] = list(line.own.former_names)
        stored = {entry.name for upload in self.uploads for entry in upload.entries}
        newest = [line.list_snapshots_of(copy)[-1] for copy in line.copies]
        copies = {copy.snapshot: copy for copy in newest if copy.snapshot in stored}
        if copies:
            manifest["since"] = line.began_at
        # Any other copy shows in every comparison, and an operator may still confirm it as the predecessor.
        lookalikes = [name for name, copy in copies.items() if relate(line.own, copy) is Relation.CHANGED]
        if lookalikes:
            manifest["copies"] = lookalikes[:MAX_COMPARED]
        for name, copy in copies.items():
            text = (
                f"{name} has this cluster's ID, but is from a cluster with another name or other nodes. A recovery of "
                f"the latest snapshot may refuse to choose between the two. {advise(line.own, copy)}"
            )
            self.report.remarks.append(Note(text))

    def _record_abandoned(self, manifest: Manifest, now: datetime) -> None:
        """Add to the manifest the snapshots that the retention must spare. See vault/catalog/abandoned.py."""
        abandoned = list_recorded(self.state.last_snapshot or {})
        for upload in self.uploads:
            sample = [one.manifest for one in upload.sample]
            if upload.last_good:
                sample.append(upload.last_good)
            abandoned += iter_abandoned(manifest, self.line, sample, upload.entries)
        doubt = max((upload.find_doubt(now, KEPT_SECONDS) for upload in self.uploads), default=0)
        record_kept(manifest, abandoned, now.timestamp(), doubt)

    def _record_audit_devices(self, manifest: Manifest) -> None:
        """Add to the manifest the audit devices that are disabled. They neither flag the snapshot nor fail the run."""
        record = audit_loss.continue_record(manifest, self._find_last_audit_record(manifest.get("cluster_id")))
        if record.disabled:
            text = audit_loss.describe_disabled(record)
            if self.settings.accept_flagged:
                self.report.remarks.append(Note(f"{text} Accepted because the accept_flagged option is set."))
                record = audit_loss.start_record(manifest)
            else:
                self.report.remarks.append(Note(f"{text} See docs/runbooks/alerts/vault-audit-device-disabled.md."))
        manifest["audit_record"] = asdict(record)

    def _find_last_audit_record(self, cluster_id: str | None) -> Manifest:
        """Return this cluster's newest manifest with a record of the audit devices, or an empty manifest."""
        stored = [one for upload in self.uploads for one in upload.sample]
        candidates = [one.manifest for one in stored if self.line.relate(one.identity) is not Relation.COPY]
        past = [one for one in candidates if _parse_taken_at(one) <= self.started + MAX_CLOCK_SKEW]
        own = [one for one in (self.state.last_snapshot or {}, *past) if one.get("cluster_id") == cluster_id]
        return max(filter(audit_loss.read_record, own), key=_parse_taken_at, default=Manifest())

    def _read_pki(self, leader: VaultClient, manifest: Manifest) -> None:
        if not self.settings.metrics_file:
            return
        # The snapshot shows this, so that a cluster without namespaces needs no permission to list them.
        has_namespaces = "namespaces" in (manifest.get("key_counts") or {})
        now = self.started.timestamp()
        self.pki_text, notes = pki_metrics.read(leader, now, self.settings.name, has_namespaces=has_namespaces)
        self.report.remarks += notes

    def _check_stores(self, newest: Manifest, previous: Manifest | None, *, checks_kit: bool = True) -> None:
        report, upkeep = self.report, self.upkeep
        report.escrow_outdated = upkeep.check_escrow(newest, previous)
        report.kit_outdated = upkeep.check_kit(newest) if checks_kit else None
        report.bucket_at_risk = upkeep.check_buckets(newest)

    def _remember(self) -> None:
        """Add the verified copies of a healthy snapshot to this host's state."""
        verified = [upload for upload in self.uploads if upload.verified]
        if self.healthy_manifest is None or not verified:
            return
        self.state.last_good = self.healthy_manifest
        for upload in verified:
            self.state.remember(upload.label, self.healthy_manifest)
        # A store can stall the pruning until the process is killed. If this fails, `record` reports it.
        save(self.disk, self.state)

    def _forget(self, label: str, names: set[str]) -> None:
        """Forget snapshots before they are deleted. Afterwards, any writer of the store can reuse their names."""
        if names:
            self.state.own_snapshots[label] = [name for name in self.state.own_snapshots[label] if name not in names]
            save(self.disk, self.state)

    def _build_manifest(self, source: Source, name: str, info: SnapshotInfo, taken_at: datetime) -> Manifest:
        if self.settings.rpo:
            times = [entry.taken_at for entry in max((upload.entries for upload in self.uploads), key=len)]
            if high_load := describe_load(self.monotonic() - self.download_start, self.settings.rpo, times):
                self.report.remarks.append(Note(high_load))
        # Send these requests after the download, so that they cannot use up its token or its rate limit quota.
        origin = source.complete_origin()
        dependencies = read_dependencies(Survey(source.leader), info, self.settings.recovery_role)
        # Do not report unreadable mounts, because a recovery can list them itself. Do not report unreadable
        # audit devices if the snapshot has no audit salt, because the cluster then has no audit devices.
        unneeded = {"mounts"} if "audit" in info.key_counts else {"mounts", "audit_devices"}
        self.report.remarks += [
            Note(
                f"The snapshot is complete, but its manifest lacks '{section}', which a recovery uses for its checks. "
                f"{reason} For the required permissions, see docs/reference/snapshot-manifest.md."
            )
            for section, reason in dependencies["unreadable"].items()
            if section not in unneeded
        ]
        origin = replace(origin, dependencies=dependencies, site=self.claim[0], site_generation=self.claim[1])
        manifest = build_manifest(name, info, origin, taken_at)
        manifest["state_size"] = info.state_size
        manifest["max_key_loss_percent"] = self.settings.max_key_loss_percent
        manifest["archives_log"] = any(destination.log_days for destination in self.settings.destinations)
        manifest["stores"] = self.upkeep.describe()
        if self.settings.only_on_leader and (companions := list_companions()):
            manifest["companions"] = companions
        self.line = self._trace(identify(manifest))
        self._record_line(manifest)
        manifest["flagged"] = self._get_flag_reason(info, origin)
        self._record_abandoned(manifest, taken_at)
        self._record_audit_devices(manifest)
        misdated = {entry.name for upload in self.uploads for entry in upload.entries if entry.taken_at > taken_at}
        if misdated and not manifest["flagged"]:
            manifest["follows"] = sorted(misdated)[-MAX_ITEMS:]
        if self.settings.rpo:
            manifest["rpo_seconds"] = round(self.settings.rpo)
        # A forged manifest in a store can cause a healthy snapshot to be flagged. If the snapshot is healthy compared
        # with this host's last one, or there is none, remember it anyway, so that the retention rules protect it.
        if not manifest["flagged"] or not (self._is_uncompared() or self._compare(info, origin, self.state.last_good)):
            self.healthy_manifest = manifest
        return manifest

    def _skip(self, reason: str) -> None:
        self.report.result, self.report.skipped = "skipped", reason
        # The host that takes the snapshots has newer values.
        self.pki_text = ""

    def _stand_by(self, reason: str, *, logs_in: bool) -> None:
        """Skip the snapshot. Fail if the backups would end when this node becomes the leader."""
        self._skip(reason)
        if problems := " ".join(readiness.iter_problems(self.settings, logs_in=logs_in)):
            self.report.fail(SnapshotError(f"This standby could not take a snapshot as the leader. {problems}"))

    def _get_skip_reason(self) -> str | None:
        """Return the reason to skip the run, if all required destinations have a recent snapshot."""
        ages = [self._get_age(upload) for upload in self.uploads if upload.destination.required]
        limit = timedelta(seconds=self.settings.min_interval)
        recent_ages = [age for age in ages if age is not None and timedelta(0) <= age < limit]
        if not ages or len(recent_ages) < len(ages):
            return None
        return (
            f"every required destination has a valid snapshot that is at most {max(recent_ages).total_seconds():.0f} s "
            "old"
        )

    def _get_age(self, upload: Upload) -> timedelta | None:
        """Return the age of this cluster's newest valid snapshot in a destination, if it is known."""
        last = upload.find_last_good(self.line)
        if upload.problem or not last or self.line.relate(identify(last)) is not Relation.SAME:
            return None
        if self.restore and self.restore.supersedes(last):
            return None
        return self.started - _parse_taken_at(last)

    def _get_flag_reason(self, info: SnapshotInfo, origin: Origin) -> str | None:
        last_manifest = self._find_last_valid_manifest()
        reason = self._compare(info, origin, last_manifest)
        # The newest manifest may be forged to hide a loss of data. Also compare with the other reliable sources.
        required = [upload.find_last_good(self.line) for upload in self.uploads if upload.destination.required]
        past = [one for one in required if _parse_taken_at(one) <= self.started + MAX_CLOCK_SKEW]
        for other in (self.state.last_good, *past):
            reason = reason or self._compare(info, origin, other)
        if self._is_uncompared():
            reason = reason or "it cannot be compared with the previous snapshots, whose manifests are unreadable"
        if reason is None and last_manifest is not None and last_manifest.get("cluster_id") != origin.cluster_id:
            text = (
                f"The last valid snapshot, {last_manifest.get('name')}, is from the cluster "
                f"{last_manifest.get('cluster_id')}, but this one is from {origin.cluster_id}. If two clusters share "
                "a destination, each needs its own prefix."
            )
            self.report.remarks.append(Note(text))
        if reason is not None and self.settings.accept_flagged:
            self.report.remarks.append(Note(f"Accepted because the accept_flagged option is set: {reason}."))
            return None
        return reason

    def _is_uncompared(self) -> bool:
        lost = (upload.has_lost_manifests for upload in self.uploads if upload.destination.required)
        return self.state.last_good is None and any(lost)

    def _compare(self, info: SnapshotInfo, origin: Origin, earlier: Manifest | None) -> str | None:
        """Return the reason to flag a snapshot, compared with an earlier one, or with the restore since then."""
        if earlier and self.restore and self.restore.supersedes(earlier):
            earlier = self.restore.make_baseline()
        return get_flag_reason(info, origin, earlier, self.keys)

    def _find_last_valid_manifest(self) -> Manifest | None:
        """Return the newest valid manifest found in any destination or in the local state file."""
        candidates = (*(upload.find_last_good(self.line) for upload in self.uploads), self.state.last_good)
        # If this host's snapshot is flagged, the store may be right. The next snapshot must then be flagged too.
        manifests = [manifest for manifest in candidates if manifest and not manifest.get("flagged")]
        past_manifests = [
            manifest for manifest in manifests if _parse_taken_at(manifest) <= self.started + MAX_CLOCK_SKEW
        ]
        return max(past_manifests or manifests, key=_parse_taken_at, default=None)

    def _set_result(self, snapshot: take.VerifiedSnapshot | None) -> None:
        """Set the report's result and problem. If `snapshot` is None (check mode), only the destinations count."""
        succeeded = [upload for upload in self.uploads if (upload.verified if snapshot else upload.problem is None)]
        failed = [upload for upload in self.uploads if upload not in succeeded and upload.destination.required]
        problems: list[str] = []
        if snapshot is not None and snapshot.flagged and succeeded:
            problems.append(
                f"{snapshot.manifest['name']} was stored, but flagged: {snapshot.flagged}. A recovery does not use it "
                "as the latest snapshot, and no old snapshot was deleted. Find out what happened to Vault. If the "
                "change was intended, run the backup once with the accept_flagged option (agent: --accept-flagged)."
            )
        if failed or not succeeded:
            self.report.error_type = StoreError.__name__
            labels = ", ".join(upload.label for upload in succeeded) or "none"
            qualifier = "with a verified copy of the new snapshot" if snapshot else "that responded"
            problems.append(
                f"The run failed because {len(failed) or len(self.uploads)} of {len(self.uploads)} destinations "
                f"failed: {take.format_problems(failed or self.uploads)} No old snapshot was deleted. Destinations "
                f"{qualifier}: {labels}."
            )
        self.report.problem = " ".join(problems) or None
        flagged = snapshot is not None and snapshot.flagged and succeeded
        self.report.result = "flagged" if flagged else "failed" if problems else "success"
        self.report.remarks += [
            Note(f"The optional destination {upload.label} failed: {upload.problem}")
            for upload in self.uploads
            if upload not in (*succeeded, *failed)
        ]

    def record(self, ended: datetime) -> None:
        """Record the run for the next run and for Prometheus. A failure is an open point."""
        report, state = self.report, self.state
        state.last_run = ended.timestamp()
        if report.snapshot is not None:
            state.last_snapshot = report.snapshot
        if report.result == "success":
            state.last_success = ended.timestamp()
            due = state.read_back_is_due(self.settings.read_back_every)
            state.runs_since_read_back = 0 if due else state.runs_since_read_back + 1
        if not self.state_error:
            save(self.disk, state)
        if self.disk.problem:
            report.remarks.append(OpenPoint(self.disk.problem))
        if path := self.settings.metrics_file:
            free = read_free_bytes(self.settings.data_directory)
            disks = {"data_free_bytes": free, "state_unwritable": bool(self.disk.problem)}
            _write_metrics(
                report, state, self.uploads, path, ended, self.settings.name, self.settings.rpo, self.pki_text, disks
            )


def _read_valid_rpo(config: Mapping[str, Any]) -> float | None:
    """Return the objective even if other options are invalid, because that is when snapshots become stale."""
    with suppress(ConfigError):
        return read_rpo(config.get("rpo"), "rpo")
    return None


def _load_previous_state(config: Mapping[str, Any]) -> State:
    """Return the state of previous runs, even if the configuration is invalid."""
    with suppress(FileError, KeyError, TypeError):
        return load(Path(config["state_directory"]))
    return State()


def _write_metrics(
    report: Report,
    state: State,
    uploads: list[Upload],
    path: Path,
    ended: datetime,
    name: str,
    rpo: float | None,
    pki_text: str | None = None,
    disks: Mapping[str, int | None] | None = None,
) -> None:
    if pki_text is None:
        pki_text = pki_metrics.read_previous(path)
    try:
        values = {
            "duration_seconds": report.duration,
            "rpo_seconds": rpo,
            **(disks or {}),
            "escrow_outdated": report.escrow_outdated,
            "kit_outdated": report.kit_outdated,
            "bucket_at_risk": report.bucket_at_risk,
        }
        textfile.write(path, metrics.describe_run(report.result, values, state, uploads, ended, name) + pki_text)
    except FileError as error:
        report.remarks.append(OpenPoint(f"Cannot write the metrics of this run: {error}"))


def _parse_taken_at(manifest: Manifest | None) -> datetime:
    return datetime.fromtimestamp(parse_exact_time((manifest or {}).get("taken_at")), timezone.utc)
