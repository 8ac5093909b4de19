# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read from a bucket where it is, and how it protects a snapshot. Every request only reads."""

from __future__ import annotations

import time
from collections.abc import Mapping
from dataclasses import replace
from typing import Any, cast

from ...base.errors import FileError, S3Error
from ..catalog.copies import isolate_store
from ..stores.base import Store
from ..stores.lock_probe import read_probe
from ..stores.regions import is_aws
from ..stores.s3_client import Bucket
from ..stores.sdk import LOCK_MODES, SdkStore
from .facts import Backups, Lock, Snapshot, Unknown
from .places import KEY_ARN

Response = Mapping[str, Any]


def observe_lock(backups: Backups, store: Store, options: Mapping[str, Any]) -> Backups:
    """Return the facts of a store with those of its bucket."""
    snapshot = backups.snapshot
    if options["type"] == "filesystem" or not isinstance(snapshot, Snapshot):
        return backups
    # The wrappers of a store pass these members on.
    objects: SdkStore = cast("Any", store)
    key = objects.prefix + snapshot.name
    try:
        with isolate_store(store):
            if options["type"] == "s3":
                backups = observe_bucket(backups, Bucket(options), key, snapshot.passport["key_id"])
                if isinstance(backups.lock, Unknown) or not backups.lock.is_versioned:
                    return backups
                return replace(backups, lock=backups.lock._replace(probe=read_probe(store)))
            with objects.explain(f"read the protection of {snapshot.name}"):
                return replace(backups, lock=_read_retention(objects, key), region=objects.read_location())
    except FileError as error:
        return replace(backups, lock=Unknown(str(error)))


def _read_retention(objects: SdkStore, key: str) -> Lock:
    found = objects.describe(key)
    modes = {theirs.lower(): ours for ours, theirs in LOCK_MODES.items()}
    lock = Lock(
        mode=modes.get(str(found.lock_mode).lower(), ""),
        until=found.locked_until.timestamp() if found.locked_until else 0,
        # These services can also keep a deleted object through soft delete.
        is_versioned=True,
        is_available=objects.accepts_lock(),
        is_protected=objects.is_protected(),
    )
    if lock.mode == "COMPLIANCE" and lock.until > time.time():
        return lock._replace(versions=_try_original(objects, key))
    return lock._replace(versions=Unknown("The length of that policy was not checked, nor who can remove it."))


def _try_original(objects: SdkStore, key: str) -> Unknown | None:
    """Find the first version as a recovery does, and read its start."""
    try:
        version = objects.list_originals(key, "").get(key)
        if version is None:
            return Unknown("The service lists no version of it.")
        with objects.explain("read a version by its ID"), objects.download_version(key, version) as chunks:
            next(chunks, b"")
    except FileError as error:
        return Unknown(str(error))
    return None


def observe_bucket(backups: Backups, bucket: Bucket, key: str, key_id: str) -> Backups:
    """Return the facts of an S3 store. `key_id` is that of the seal key."""
    head = _read(bucket, "head_bucket", "s3:ListBucket")
    if not isinstance(head, Unknown):
        region = head.get("ResponseMetadata", {}).get("HTTPHeaders", {}).get("x-amz-bucket-region")
        backups = replace(backups, region=head.get("BucketRegion") or region or "")
        # AWS refuses the request if another account owns the bucket. Other services ignore the header.
        if (arn := KEY_ARN.fullmatch(key_id)) and is_aws(backups.options):
            owned = _read(bucket, "head_bucket", "", ExpectedBucketOwner=arn["account"])
            backups = replace(backups, shares_account=bool(owned) and not isinstance(owned, Unknown))
    return replace(backups, lock=_read_lock(bucket, key))


def _read_lock(bucket: Bucket, key: str) -> Lock | Unknown:
    retention = _read_object_lock(bucket, key)
    versioning = _read(bucket, "get_bucket_versioning", "s3:GetBucketVersioning")
    settings = _read(bucket, "get_object_lock_configuration", "s3:GetBucketObjectLockConfiguration")
    is_versioned = isinstance(versioning, Unknown) or versioning.get("Status") == "Enabled"
    if isinstance(retention, Unknown):
        # Only a versioned bucket can have locks.
        return retention if is_versioned else Lock()
    mode = retention.get("Retention", {}).get("Mode") or ""
    until = retention.get("Retention", {}).get("RetainUntilDate")
    if isinstance(versioning, Unknown) and not mode:
        return versioning
    is_available = not isinstance(settings, Unknown) and bool(settings.get("ObjectLockConfiguration"))
    lock = Lock(mode, until.timestamp() if until else 0, is_versioned, is_available)
    # A service that locks without versions refuses to overwrite the object.
    return lock._replace(versions=_try_versions(bucket, key)) if mode and is_versioned else lock


def _read_object_lock(bucket: Bucket, key: str) -> Response | Unknown:
    head = _read(bucket, "head_object", "s3:GetObject", Key=key)
    if not isinstance(head, Unknown) and head.get("ObjectLockMode"):
        return {"Retention": {"Mode": head["ObjectLockMode"], "RetainUntilDate": head.get("ObjectLockRetainUntilDate")}}
    # HEAD omits the lock if there is none, or if the credentials may not read it. This request shows which.
    return _read(bucket, "get_object_retention", "s3:GetObjectRetention", Key=key)


def _try_versions(bucket: Bucket, key: str) -> Unknown | None:
    """Send the requests with which a recovery finds and reads an earlier version."""
    listing = _read(bucket, "list_object_versions", "s3:ListBucketVersions", Prefix=key)
    if isinstance(listing, Unknown):
        return listing
    versions = [one["VersionId"] for one in listing.get("Versions", ()) if one["Key"] == key]
    if not versions:
        return Unknown("The service lists no version of it.")
    head = _read(bucket, "head_object", "s3:GetObjectVersion", Key=key, VersionId=versions[-1])
    if isinstance(head, Unknown):
        return head
    return None if head else Unknown("The service does not return a version by its ID.")


def _read(bucket: Bucket, operation: str, permission: str, **arguments: str) -> Response | Unknown:
    try:
        return bucket.send(operation, "read the protection of the snapshot", **arguments)
    except S3Error as error:
        if error.status == 403:
            return Unknown(f"{bucket.label} denies access.", permission)
        # The setting does not exist, or the service does not have the feature.
        return {} if error.status in (400, 404, 405, 501) else Unknown(str(error))
