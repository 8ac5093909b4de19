# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Download a snapshot from the leader to a file, and verify it during the download."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from datetime import datetime, timedelta, timezone
from pathlib import Path

from ...base import activity
from ...base.disk.files import explain, new_file
from ...base.disk.paths import make_directory
from ...base.errors import Code, FileError, SnapshotCorruptError, SnapshotError, VaultConfigError, VaultError
from ...vault_api.client import VaultClient
from ...vault_api.failures import check_raft
from ...vault_api.mounts.audit import read_declared_devices
from ...vault_api.nodes.cluster_name import read_cluster_name
from ...vault_api.nodes.health import read_autopilot, read_health
from ...vault_api.products import detect_product, has_declarative_audit
from ...vault_api.survey import Survey
from ..catalog.fetch import find
from ..snapshot.archive import SnapshotInfo, SnapshotReader
from ..snapshot.authentication import NO_KEYS, Keyring
from ..snapshot.manifest import Manifest, Origin, remove_stale_manifest, write_manifest
from ..snapshot.names import format_cluster
from ..stores.base import is_valid_name
from .dependencies import read_dependencies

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


class Source:
    """The leader that a snapshot is taken from.

    The download is the first request that uses the token, because the token may have only one use.

    Attributes:
        origin: the metadata of the cluster that is known so far.

    Raises:
        VaultConfigError: the cluster is a replication secondary, or does not use Raft.
    """

    def __init__(self, leader: VaultClient, seal_key_id: str | None = None) -> None:
        self.leader, url = leader, leader.connection.url
        self._health = health = read_health(leader, use_token=False)
        if health.replication_problem:
            raise VaultConfigError(f"Cannot take a snapshot: {health.replication_problem}")
        check_raft("take a snapshot", url, health.storage_type)
        self.origin = Origin(
            health.cluster_name,
            health.cluster_id,
            health.version,
            (health.seal or {}).get("type"),
            url,
            product=health.product,
            seal_key_id=seal_key_id,
        )

    @contextmanager
    def download(self, first_byte_timeout: float) -> Iterator[Download]:
        """Start the download, and settle the cluster name in `origin`. Raises VaultError."""
        with self.leader.download(SNAPSHOT_API, first_byte_timeout) as chunks:
            self.origin = replace(self.origin, cluster_name=read_cluster_name(self.leader, self._health))
            yield Download(chunks, self.origin, bool((self._health.seal or {}).get("recovery_seal")))

    def complete_origin(self) -> Origin:
        """Add the metadata that needs the token to `origin`, as far as the token can still read it."""
        version, audit_stanzas = self.origin.vault_version, None
        if not version and (autopilot := read_autopilot(self.leader)):
            # The listener may redact the version, but autopilot reports it.
            version = next((one["version"] for one in autopilot["servers"] if one["id"] == autopilot["leader"]), None)
        product = self.origin.product or detect_product(version, {})
        with suppress(VaultError):
            audit_stanzas = read_declared_devices(self.leader) if has_declarative_audit(product, version) else None
        self.origin = replace(self.origin, vault_version=version, product=product, audit_stanzas=audit_stanzas)
        return self.origin


@dataclass(frozen=True)
class Download:
    """A snapshot that the leader has begun to send."""

    chunks: Iterator[bytes]
    origin: Origin
    auto_unseal: bool

    def verify(self, write: Callable[[bytes], object]) -> SnapshotInfo:
        """Pass each chunk to `write`, and verify the snapshot. Raises SnapshotCorruptError and VaultError."""
        reader, has_ended = SnapshotReader(), False
        try:
            for chunk in activity.count_chunks(self.chunks, 0):
                reader.feed(chunk)
                write(chunk)
            has_ended = True
            return reader.finish()
        except SnapshotCorruptError as error:
            # The seal encrypts the last file of the archive. If it cannot, the server ends its response with HTTP 200
            # and without the buffered data (Vault 1.21.0 and OpenBao 2.7.2). A lost connection is another error.
            is_seal = has_ended and self.auto_unseal and self.origin.seal_type != "static"
            advice = (
                f"The likely cause is the {self.origin.seal_type or 'auto-unseal'} seal: the leader ends a snapshot "
                "early if it cannot use the seal's key. Check the seal's token or credentials, its key, and the "
                "leader's log. Do not restart Vault before the seal works, because the node would stay sealed."
                if is_seal
                else "Check the leader's log around this time, then run this again."
            )
            raise SnapshotCorruptError(
                f"The snapshot from {self.origin.node} is incomplete or damaged: {error}. It was deleted. "
                f"Existing snapshots are unchanged. {advice}"
            ).with_code(Code.SEAL_FAILED if is_seal else None) from error


def file_name(origin: Origin, taken_at: datetime) -> str:
    """Return the snapshot's file name: the cluster name and a timestamp, so that names sort by time."""
    cluster = format_cluster(origin.cluster_name or "vault")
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
    if (
        now - taken_at > max_age
        or snapshot.info is None
        or (dest.is_dir() and not is_valid_name(snapshot.copy.entry.name))
    ):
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
    flag: Callable[[Path, SnapshotInfo, Origin], str | None] = lambda _path, _info, _origin: None,
    keyring: Keyring = NO_KEYS,
) -> SnapshotFile:
    """Download a snapshot from the leader to `dest`. The file is moved into place only after verification.

    Args:
        client: a client for any node of the cluster, with a token.
        dest: file to replace, or a directory for a new file.
        first_byte_timeout: seconds to wait for the first byte. The server reads its whole database first.
        flag: returns the reason to flag the new snapshot, before that replaces a file.
        keyring: authenticates the manifest.

    Raises:
        VaultError: there is no leader, or the download failed.
        SnapshotCorruptError: the snapshot is incomplete or invalid.
        FileError: the file cannot be written.
    """
    source = Source(client.for_leader())
    started, taken_at = monotonic(), now()
    with source.download(first_byte_timeout) as download:
        path = dest / file_name(source.origin, taken_at) if dest.is_dir() else dest
        with new_file(path) as file:
            info = download.verify(file.write)
            flagged = flag(path, info, source.origin)
            remove_stale_manifest(path, file)
    origin = replace(source.complete_origin(), dependencies=read_dependencies(Survey(source.leader), info))
    try:
        manifest = write_manifest(path, info, origin, taken_at, flagged, keyring.authenticate)
    except FileError as error:
        raise FileError(f"{path} was written and verified, but its manifest could not be written: {error}") from error
    return SnapshotFile(path, info, manifest, taken_at, monotonic() - started, False)
