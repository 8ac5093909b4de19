# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the facts of an assessment from a snapshot store. Every request only reads."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import datetime, timezone
from typing import Any, cast

from ..backup.catalog import MAX_COMPARED, Copy, get_time, isolate_store, sort_newest_first
from ..backup.inventory import take_inventory
from ..backup.restore_tests import PASSED, describe_damage, read_restore_test
from ..base.errors import (
    CustodesError,
    FileError,
    ManifestError,
    RefusedError,
    S3Error,
    SnapshotCorruptError,
    VaultError,
)
from ..base.times import parse_time
from ..snapshot.archive import SnapshotInfo, SnapshotReader
from ..snapshot.compression import unwrap
from ..snapshot.manifest import Manifest, known_dependencies
from ..snapshot.passport import Passport, get_passport
from ..stores import open_store
from ..stores.base import limit_size
from ..stores.encrypted import FIELD
from ..stores.options import parse_store
from ..stores.s3_client import Bucket
from ..stores.sdk import LOCK_MODES, SdkStore
from ..vault.client import decode_chunks
from .assessment_facts import Backups, Cluster, Lock, Login, Snapshot, Unknown

MAX_DOWNLOAD = 256 * 2**20
"""Bytes of snapshots to verify in each store. The limit keeps an assessment within seconds."""
ESCROW_FOLDER = "escrow"
KEY_ARN = re.compile(r"arn:[\w-]+:kms:(?P<region>[a-z0-9-]+):(?P<account>[0-9]{12}):key/(?P<key>[\w-]+)")

_SHOWN_OPTIONS = (
    *("type", "path", "bucket", "container", "prefix", "endpoint_url", "region", "vault_region", "addressing_style"),
    *("ca_cert", "profile", "server_side_encryption", "kms_key_id", "object_lock_mode", "object_lock_days"),
)


class _RejectedError(Exception):
    """A snapshot is of no use to this cluster."""


def observe_stores(stores: Sequence[Mapping[str, Any] | str], cluster: Cluster, now: float) -> list[Backups]:
    """Return the facts of each store, and of its folder for escrow snapshots. Raises StoreError for invalid options."""
    found = []
    for store in stores:
        options = {name: value for name, value in parse_store(store).items() if value is not None}
        found.append(_observe(options, cluster, now))
        if cluster.seal != "shamir" and not isinstance(found[-1].snapshot, Unknown):
            escrow = _observe(locate_escrow(options), cluster, now)
            found += [escrow] if isinstance(escrow.snapshot, Snapshot) and escrow.snapshot.is_escrow else []
    return list({one.label: one for one in found}.values())


def locate_escrow(options: Mapping[str, Any]) -> dict[str, Any]:
    """Return the options of the folder in a store in which an assessment finds escrow snapshots."""
    if options["type"] == "filesystem":
        return {**options, "path": os.path.join(options["path"], ESCROW_FOLDER)}
    return {**options, "prefix": f"{options.get('prefix', '').strip('/')}/{ESCROW_FOLDER}".lstrip("/")}


def _observe(options: Mapping[str, Any], cluster: Cluster, now: float) -> Backups:
    store = open_store(options)
    rejected: list[str] = []
    backups = Backups(store.label, {name: options[name] for name in _SHOWN_OPTIONS if name in options}, None)
    if options["type"] == "filesystem" and not os.path.isdir(options["path"]):
        return replace(backups, snapshot=Unknown(f"{store.label} is not a directory on this machine."))
    permission = "s3:ListBucket"
    try:
        inventory = take_inventory([store])
        permission = "s3:GetObject"
        snapshot = _find_snapshot(inventory.copies, cluster, now, rejected)
    except FileError as error:
        # The inventory reports all failures of a listing as one error, so ask the store for the cause.
        is_refused = options["type"] == "s3" and (isinstance(error, RefusedError) or _refuses_listing(options))
        return replace(backups, snapshot=Unknown(str(error), permission if is_refused else ""))
    if snapshot is None and inventory.notes:
        snapshot = Unknown(" ".join([f"No usable snapshot was found in {store.label}.", *inventory.notes]))
    backups = replace(backups, snapshot=snapshot, rejected=rejected)
    if not isinstance(snapshot, Snapshot) or options["type"] == "filesystem":
        return backups
    # The wrappers of a store pass these members on.
    objects: SdkStore = cast("Any", store)
    key = objects.prefix + snapshot.name
    try:
        with isolate_store(store):
            if options["type"] == "s3":
                return _observe_bucket(backups, Bucket(options), key, snapshot.key_id)
            with objects.explain(f"read the properties of {snapshot.name}"):
                found = objects.describe(key)
    except FileError as error:
        return replace(backups, lock=Unknown(str(error)))
    mode = next((name for name, theirs in LOCK_MODES.items() if theirs.lower() == str(found.lock_mode).lower()), "")
    until = found.locked_until.timestamp() if found.locked_until else 0
    # These services can also keep a deleted object through soft delete, or through a policy of the bucket.
    return replace(backups, lock=Lock(mode, until, is_versioned=True, is_available=True))


def _refuses_listing(options: Mapping[str, Any]) -> bool:
    try:
        Bucket(options).without_retries().send("list_objects_v2", "list", Prefix=options.get("prefix", ""), MaxKeys=1)
    except FileError as error:
        return isinstance(error, S3Error) and error.code == "AccessDenied"
    return False


def _find_snapshot(
    copies: Sequence[Copy], cluster: Cluster, now: float, rejected: list[str]
) -> Snapshot | Unknown | None:
    """Return the newest certain snapshot, otherwise the newest doubtful one. Raises FileError."""
    candidates = sort_newest_first(copies, datetime.fromtimestamp(now, timezone.utc), verified_only=False)
    budget = MAX_DOWNLOAD
    doubtful: Snapshot | Unknown | None = None
    for copy in candidates[:MAX_COMPARED]:
        try:
            snapshot = _examine(copy, cluster, may_read=copy.entry.size <= budget)
        except (_RejectedError, SnapshotCorruptError) as error:
            rejected.append(f"{copy.entry.name}: {str(error).rstrip('.')}.")
            budget -= copy.entry.size if isinstance(error, SnapshotCorruptError) else 0
            continue
        except ManifestError as error:
            rejected.append(str(error))
            doubtful = doubtful or Unknown(str(error))
            continue
        # The newest file of another tool must not hide a snapshot with a manifest.
        if snapshot.doubt and not copy.entry.has_manifest and any(one.entry.has_manifest for one in candidates):
            doubtful, budget = doubtful or snapshot, budget - copy.entry.size * snapshot.was_read
            continue
        return _add_restore_test(snapshot, candidates[candidates.index(copy) :], cluster)
    if doubtful or len(candidates) <= MAX_COMPARED:
        return doubtful
    return Unknown(f"None of the newest {MAX_COMPARED} snapshots in {copies[0].store.label} is usable: {rejected[0]}")


def _examine(copy: Copy, cluster: Cluster, may_read: bool) -> Snapshot:
    """Raises _RejectedError, SnapshotCorruptError and FileError."""
    manifest: Manifest = (copy.compared_manifest() if copy.entry.has_manifest else None) or {}
    source = manifest.get("cluster_id")
    if source and cluster.id and source != cluster.id:
        raise _RejectedError("it is from another cluster")
    if reason := manifest.get("flagged") or describe_damage(read_restore_test(copy.store, copy.entry, manifest)):
        raise _RejectedError(reason)
    if manifest and copy.entry.size not in (manifest.get("size"), manifest.get("stored_size")):
        raise _RejectedError("its size differs from its manifest")
    passport, taken_at = get_passport(manifest), get_time(manifest).timestamp()
    doubt: Unknown | None = None
    is_identified, was_read = bool(source and cluster.id), may_read and FIELD not in manifest
    if was_read:
        uuids = [] if is_identified or isinstance(cluster.mounts, Unknown) else [one.uuid for one in cluster.mounts]
        info, has_uuid = _read(copy, list(filter(None, uuids)))
        if manifest and manifest.get("sha256") != info.sha256:
            raise _RejectedError("its checksum differs from its manifest")
        if any(uuids) and not has_uuid:
            raise _RejectedError("it is from another cluster")
        passport, is_identified = info.passport, is_identified or has_uuid
        taken_at = get_time(manifest, info.written_at).timestamp()
    if not manifest and not was_read:
        taken_at = copy.entry.taken_at.timestamp()
        doubt = Unknown(f"It has no manifest, and the assessment verifies at most {MAX_DOWNLOAD >> 20} MiB.")
    elif not is_identified:
        cause = cluster.mounts if isinstance(cluster.mounts, Unknown) else Unknown("")
        doubt = replace(cause, reason=f"It may be from another cluster. {cause.reason}".strip())
    elif not manifest.get("escrow_of") and _has_other_seal(passport, cluster):
        doubt = Unknown("The seal or the key shares have changed since, so it needs the previous keys.")
    login = Login(**known_dependencies(manifest)["recovery_login"])
    return Snapshot(
        copy.entry.name,
        taken_at,
        doubt,
        was_read,
        is_escrow=bool(manifest.get("escrow_of")),
        key_id=passport["key_id"],
        login=login if login.role else None,
    )


def _has_other_seal(passport: Passport, cluster: Cluster) -> bool:
    pairs = (
        (passport["seal_type"], cluster.seal if isinstance(cluster.seal, str) and cluster.seal != "auto" else ""),
        (passport["threshold"], cluster.threshold),
        (passport["shares"], cluster.shares),
    )
    return any(then and today and then != today for then, today in pairs)


def _read(copy: Copy, uuids: Sequence[str]) -> tuple[SnapshotInfo, bool]:
    """Verify a snapshot, and return whether it has an entry of one of these mounts. Only values are encrypted."""

    def verify(chunks: Iterator[bytes]) -> Iterator[bytes]:
        for chunk in unwrap(limit_size(chunks, copy.entry.name, copy.entry.size)):
            reader.feed(chunk)
            yield chunk

    reader, has_uuid, tail = SnapshotReader(), False, b""
    pattern = re.compile(b"/(?:" + b"|".join(re.escape(uuid.encode()) for uuid in uuids) + b")/")
    with isolate_store(copy.store), copy.store.reader(copy.entry.name) as chunks:
        verified = verify(chunks)
        # The reader reports the damage of an archive more exactly.
        with suppress(VaultError):
            for data in decode_chunks(verified, "gzip", "") if uuids else ():
                if has_uuid := bool(pattern.search(tail + data)):
                    break
                tail = (tail + data)[-64:]
        for _chunk in verified:
            pass
    return reader.finish(), has_uuid


def _add_restore_test(snapshot: Snapshot, copies: Sequence[Copy], cluster: Cluster) -> Snapshot:
    """Add the result of the newest restore test of this cluster, which may be for an older snapshot."""
    for copy in [one for one in copies if one.entry.has_restore_test][:MAX_COMPARED]:
        with suppress(CustodesError):
            manifest = copy.manifest() or {}
            result = read_restore_test(copy.store, copy.entry, manifest)
            if not result or manifest.get("cluster_id") != cluster.id:
                continue
            if result["result"] == PASSED:
                return replace(snapshot, restored_at=parse_time(result["tested_at"]))
            doubt = Unknown(f"The last restore test, of {copy.entry.name}, did not pass: {result['problem']}")
            return replace(snapshot, doubt=snapshot.doubt or doubt)
    return snapshot


def _observe_bucket(backups: Backups, bucket: Bucket, key: str, key_id: str) -> Backups:
    def read(operation: str, permission: str, **arguments: str) -> Mapping[str, Any] | Unknown:
        try:
            return bucket.send(operation, "read the protection of the snapshot", **arguments)
        except S3Error as error:
            if error.status == 403:
                return Unknown(f"{backups.label} denies access.", permission)
            # The setting does not exist, or the service does not have the feature.
            return {} if error.status in (400, 404, 405, 501) else Unknown(str(error))

    head = read("head_bucket", "s3:ListBucket")
    if not isinstance(head, Unknown):
        region = head.get("ResponseMetadata", {}).get("HTTPHeaders", {}).get("x-amz-bucket-region")
        backups = replace(backups, region=head.get("BucketRegion") or region or "")
        # AWS refuses the request if another account owns the bucket. Other services ignore the header.
        if (arn := KEY_ARN.fullmatch(key_id)) and is_aws(backups.options):
            owned = read("head_bucket", "", ExpectedBucketOwner=arn["account"])
            backups = replace(backups, shares_account=bool(owned) and not isinstance(owned, Unknown))
    retention = read("get_object_retention", "s3:GetObjectRetention", Key=key)
    versioning = read("get_bucket_versioning", "s3:GetBucketVersioning")
    settings = read("get_object_lock_configuration", "s3:GetBucketObjectLockConfiguration")
    is_versioned = isinstance(versioning, Unknown) or versioning.get("Status") == "Enabled"
    if isinstance(retention, Unknown):
        # Only a versioned bucket can have locks.
        return replace(backups, lock=retention if is_versioned else Lock())
    mode, until = (retention.get("Retention", {}).get(name) for name in ("Mode", "RetainUntilDate"))
    if isinstance(versioning, Unknown) and not mode:
        return replace(backups, lock=versioning)
    is_available = not isinstance(settings, Unknown) and settings.get("ObjectLockConfiguration", {})
    return replace(backups, lock=Lock(mode or "", until.timestamp() if until else 0, is_versioned, bool(is_available)))


def is_aws(options: Mapping[str, Any]) -> bool:
    """Return whether a store is in Amazon's own S3."""
    endpoint = options.get("endpoint_url") or "https://s3.amazonaws.com"
    return options["type"] == "s3" and bool(re.search(r"\.amazonaws\.com(\.cn)?(:\d+)?/?$", endpoint))
