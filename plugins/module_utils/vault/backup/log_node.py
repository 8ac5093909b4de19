# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Connect the service that archives the Raft log with the server and the backup job of its host."""

from __future__ import annotations

import math
import os
import shutil
import time
from collections.abc import Collection, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from ...base.disk.files import new_file
from ...base.disk.job_state import JobState
from ...base.errors import BusyError, ConfigError, FileError, SnapshotError
from ...base.times import parse_exact_time, parse_time
from ...base.untrusted import sanitize
from ...vault_api.client import VaultClient
from ...vault_api.login import auth
from ..node.lock import RECOVERY_LOCK
from ..raft_log.archive import Archive, name_owner
from ..raft_log.chain import Member
from ..raft_log.files import NodeLog
from ..raft_log.proof import MAX_SPOOL_BYTES
from ..raft_log.service import Leader, Options
from ..raft_log.shipper import OwnSnapshot
from ..raft_log.status import Mailbox
from ..snapshot.archive import SnapshotInfo
from . import job, restore_note, state
from .defaults import LOG_KEEP_DAYS
from .download import Source
from .log_retention import prune_log
from .settings import Settings
from .sites.own_site import OwnSite, read_own_record


class OwnNode:
    """See `service.Node`. Raises CustodesError if the configuration is invalid."""

    def __init__(self, config: Mapping[str, Any], environ: Mapping[str, str]) -> None:
        self._config, self._environ = config, environ
        self._settings = Settings.from_config(config, environ)
        self.options = _read_options(config.get("raft_log"), self._settings)
        self._client = VaultClient(self._settings.connection.for_polling(timeout=5, connect_timeout=2))
        self._state_time: int | None = None
        self._snapshot: OwnSnapshot | None = None
        self._manifest: Mapping[str, Any] = {}
        self._leader: Leader | None = None
        self._flagged: tuple[object, object] | None = None

    def open_log(self) -> NodeLog:
        return NodeLog(self._config["raft_log"]["data_directory"])

    def observe(self) -> Leader | None:
        if OwnSite(self._config).get_skip_reason():
            return None
        status, health = self._client.status("sys/health")
        if status != 200 or health.get("standby"):
            return None
        note = None
        # The backup job reports a damaged note.
        with suppress(FileError):
            note = restore_note.read_note(health.get("cluster_id"))
        record = read_own_record(self._config)
        # A listener may redact the version.
        version = health.get("version") or self._manifest.get("vault_version") or ""
        owner = name_owner(health.get("cluster_name"))
        self._leader = Leader(str(version), record["site"] if record else "", (health.get("cluster_id"), note), owner)
        return self._leader

    def read_server_index(self) -> int:
        return int(self._client.status("sys/leader")[1].get("raft_applied_index") or 0)

    def prune(self, archive: Archive, since: float, now: float) -> None:
        former_names = sanitize(self._manifest.get("former_names"), [str])
        if self._leader:
            prune_log(archive, {self._leader.owner, *map(name_owner, former_names)}, since, now)

    def read_snapshot(self) -> OwnSnapshot | None:
        path = JobState(self._settings.state_directory).path
        changed_at = _read_change_time(path)
        if changed_at == self._state_time:
            return self._snapshot
        known = state.load(self._settings.state_directory)
        manifest: Mapping[str, Any] = known.last_good or {}
        if manifest and manifest != self._manifest and not manifest.get("flagged"):
            member = Member(manifest["name"], manifest["sha256"], manifest["index"], parse_time(manifest["taken_at"]))
            labels = [label for label, names in known.own_snapshots.items() if member.name in names]
            is_from_before_start = self._state_time is None
            # A backup that is still running, or that has failed after the upload, has recorded no success.
            recorded_at = max(known.last_success or 0, parse_exact_time(manifest.get("answered_at")))
            stored_by = recorded_at if is_from_before_start else time.time()
            self._snapshot = OwnSnapshot(member, manifest["term"], stored_by, labels)
        self._manifest, self._state_time = manifest, changed_at
        return self._snapshot

    def back_up(self, labels: Collection[str]) -> None:
        # Until a recovery has left its note, the data is not final, and the job would flag the restore as a loss.
        is_recovering = _read_change_time(RECOVERY_LOCK) > _read_change_time(restore_note.NOTE_FILE)
        if is_recovering and not Mailbox(self._settings.state_directory).get_open_request():
            raise BusyError(f"A recovery holds {RECOVERY_LOCK}.")
        situation = self._leader, self._snapshot
        if situation == self._flagged:
            raise SnapshotError(
                "The last snapshot was flagged. The next valid snapshot of the backup begins the chain."
            )
        destinations = [
            one.options.without(["interval_hours"]) if one.store.label in labels else one.options
            for one in self._settings.destinations
        ]
        config = {**self._config, "destinations": destinations, "min_interval": 0, "only_on_leader": True}
        report = job.run_job(config, self._environ, site=OwnSite(self._config))
        if report.result == "flagged":
            self._flagged = situation
        if report.error_type == BusyError.__name__:
            raise BusyError(str(report.problem))
        if failure := report.outcome.failure:
            raise SnapshotError(failure)

    def download(self, path: Path) -> SnapshotInfo:
        # The server may use the same file system. The comparison needs room too.
        reserve = 2 * MAX_SPOOL_BYTES
        with (
            auth.session(self._settings.connection, self._settings.vault) as client,
            new_file(path, sync=False) as file,
        ):
            limit = (shutil.disk_usage(path.parent).free - reserve) // 3

            def write(chunk: bytes) -> None:
                if file.tell() + len(chunk) > limit:
                    raise FileError(f"{path.parent} needs free space for four snapshots and {reserve >> 20} MiB.")
                file.write(chunk)

            with Source(client).download(self._settings.first_byte_timeout) as download:
                return download.verify(write)


def _read_change_time(path: str | Path) -> int:
    try:
        return os.stat(path).st_mtime_ns
    except FileNotFoundError:
        return 0


def _read_options(section: object, settings: Settings) -> Options:
    if not isinstance(section, dict) or not isinstance(section.get("data_directory"), str):
        raise ConfigError("raft_log.data_directory is not set. Run protect_vault with a vault_rpo below two minutes.")
    numbers = {"rpo": section.get("rpo", 0), "keep_days": section.get("keep_days", LOG_KEEP_DAYS)}
    for name, value in numbers.items():
        if isinstance(value, bool) or not isinstance(value, (int, float)) or not 0 < value < math.inf:
            raise ConfigError(f"raft_log.{name} is {value!r}, but must be a positive number.")
    keyed = [destination for destination in settings.destinations if getattr(destination.store, "log_key", None)]
    if not keyed:
        raise ConfigError("No destination has a log_key, which the archive needs. Run protect_vault again.")
    return Options(
        stores=[destination.store for destination in keyed],
        required=[destination.store.label for destination in keyed if destination.required],
        metrics_file=settings.metrics_file,
        name=settings.name,
        **numbers,
    )
