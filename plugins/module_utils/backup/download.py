# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Download a snapshot from the leader to a file, and verify it during the download."""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import dataclass, replace
from datetime import datetime, timedelta, timezone
from pathlib import Path

from ..base.errors import FileError, SnapshotCorruptError, SnapshotError, VaultConfigError
from ..base.files import explain, new_file
from ..base.paths import make_directory
from ..snapshot.archive import SnapshotInfo, SnapshotReader
from ..snapshot.manifest import Manifest, Origin, remove_stale_manifest, write_manifest
from ..vault.audit import read_declared_devices
from ..vault.client import VaultClient
from ..vault.cluster_name import read_cluster_name
from ..vault.health import read_health
from ..vault.products import detect_product, has_declarative_audit
from ..vault.survey import Survey
from .dependencies import read_dependencies
from .fetch import find

SNAPSHOT_API = "sys/storage/raft/snapshot"


@dataclass(frozen=True)
class SnapshotFile:
    """A verified snapshot in a file.

    Attributes:
        path: path of the file.
        info: metadata of the snapshot.
        manifest: manifest of the snapshot.
        taken_at: time of the request to the leader, UTC.
        duration: seconds from the request until the file was synced to disk, or 0 for an existing snapshot.
        reused: True for an existing snapshot that is recent enough.
    """

    path: Path
    info: SnapshotInfo
    manifest: Manifest
    taken_at: datetime
    duration: float
    reused: bool


def read_origin(leader: VaultClient) -> Origin:
    """Return the metadata of the cluster, from its leader. Raises VaultConfigError for a replication secondary."""
    health = read_health(leader)
    if health.replication_problem:
        raise VaultConfigError(f"Cannot take a snapshot: {health.replication_problem}")
    autopilot = health.autopilot or {}
    # The listener may redact the version, but autopilot reports it.
    versions = [server["version"] for server in autopilot.get("servers", []) if server["id"] == autopilot["leader"]]
    version = health.version or next(iter(versions), None)
    seal_type = (health.seal or {}).get("type")
    product = health.product or detect_product(version, {})
    audit_devices = read_declared_devices(leader) if has_declarative_audit(product, version) else None
    return Origin(
        read_cluster_name(leader, health),
        health.cluster_id,
        version,
        seal_type,
        leader.connection.url,
        product=product,
        audit_stanzas=audit_devices,
    )


def file_name(origin: Origin, taken_at: datetime) -> str:
    """Return the snapshot's file name: the cluster name and a timestamp, so that names sort by time."""
    cluster = "".join(c if c.isalnum() or c in "-_" else "-" for c in origin.cluster_name or "vault")
    return f"{cluster}-{taken_at.astimezone(timezone.utc):%Y%m%dT%H%M%SZ}.snap"


def find_recent(dest: Path, max_age: timedelta, now: datetime) -> SnapshotFile | None:
    """Return the verified snapshot at `dest`, or the newest one in that directory, if it is not older than max_age."""
    if not dest.exists():
        return None
    try:
        snapshot = find(dest, 1, now)
    except (SnapshotError, FileError):
        return None
    taken_at = snapshot.copy.entry.taken_at
    if now - taken_at > max_age or snapshot.info is None:
        return None
    return SnapshotFile(snapshot.path, snapshot.info, snapshot.manifest or {}, taken_at, 0.0, True)


def prepare_dest(dest: str, check: bool) -> Path:
    """Return the option `dest` as a path. If it ends with a slash, create the directory. Raises FileError."""
    if dest.endswith("/") and not check:
        try:
            make_directory(dest)
        except OSError as error:
            raise FileError(f"Cannot use the directory {dest}: {explain(error)}. Create it manually.") from error
    return Path(dest)


def take_snapshot(
    client: VaultClient,
    dest: Path,
    first_byte_timeout: float,
    now: Callable[[], datetime] = lambda: datetime.now(timezone.utc),
    monotonic: Callable[[], float] = time.monotonic,
) -> SnapshotFile:
    """Download a snapshot from the leader to `dest`. The file is moved into place only after verification.

    Args:
        client: a client for any node of the cluster, with a token.
        dest: file to replace, or a directory for a new file.
        first_byte_timeout: seconds to wait for the first byte. The server reads its whole database first.

    Raises:
        VaultError: there is no leader, or the download failed.
        SnapshotCorruptError: the snapshot is incomplete or invalid.
        FileError: the file cannot be written.
    """
    leader = client.for_leader()
    origin = read_origin(leader)
    started, taken_at = monotonic(), now()
    path = dest / file_name(origin, taken_at) if dest.is_dir() else dest
    reader = SnapshotReader()
    try:
        with leader.download(SNAPSHOT_API, first_byte_timeout) as chunks, new_file(path) as file:
            for chunk in chunks:
                file.write(chunk)
                reader.feed(chunk)
            info = reader.finish()
            remove_stale_manifest(path, file)
    except SnapshotCorruptError as error:
        raise SnapshotCorruptError(
            f"The snapshot from {leader.connection.url} is incomplete or damaged: {error}. It was deleted. Existing "
            "snapshots are unchanged. Check the leader's log around this time, then run this again."
        ) from error
    origin = replace(origin, dependencies=read_dependencies(Survey(leader), info.passport))
    try:
        manifest = write_manifest(path, info, origin, taken_at)
    except FileError as error:
        raise FileError(f"{path} was written and verified, but its manifest could not be written: {error}") from error
    return SnapshotFile(path, info, manifest, taken_at, monotonic() - started, False)
