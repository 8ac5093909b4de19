# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find out whether the key that writes to an S3 store can destroy what it has written.

No request shows the permissions of a key. The probe therefore writes one small object like a snapshot, and tries to
lift its lock and to delete its version. It touches no other object. The result replaces that object, because the
assessment only reads, and may have another key. protect_vault and the first backup of each day run the probe.
"""

from __future__ import annotations

import json
from contextlib import suppress
from datetime import datetime, timezone
from typing import Any, NamedTuple, cast

from ...base.errors import S3Error, StoreError
from ...base.untrusted import load_json
from .base import Store
from .objects import ObjectStore
from .s3_client import Bucket
from .s3_lock import PROBE

FORMAT = 1
_MAX_BYTES = 4096
_ACTION = f"test the protection of {PROBE}"


class Probe(NamedTuple):
    """The result, with its Unix time."""

    is_locked: bool
    can_destroy: bool
    time: float


def probe_lock(store: Store) -> Probe:
    """Test the key of an S3 store, and save the result there. Raises StoreError."""
    # The wrappers of a store pass these members on.
    objects: ObjectStore = cast("Any", store)
    bucket, key, now = Bucket(objects.options), objects.prefix + PROBE, datetime.now(timezone.utc)
    store.write_file(PROBE, b"{}\n")
    head = bucket.send("head_object", _ACTION, Key=key)
    version = {"Key": key, "VersionId": head.get("VersionId") or "null"}
    mode = head.get("ObjectLockMode")
    attempts = [("delete_object", version), ("delete_object", {**version, "BypassGovernanceRetention": True})]
    if mode and (until := head.get("ObjectLockRetainUntilDate")):
        # After a shortened lock, a lifecycle rule of the bucket deletes the version.
        shorter = {"Mode": mode, "RetainUntilDate": now + (until - now) / 2}
        attempts.append(("put_object_retention", {**version, "Retention": shorter, "BypassGovernanceRetention": True}))
    # Without versions or a lock, an upload destroys the object.
    is_replaceable = version["VersionId"] == "null" and not mode
    can_destroy = is_replaceable or any(is_allowed(bucket, operation, **request) for operation, request in attempts)
    probe = Probe(bool(mode), can_destroy, now.timestamp())
    # A service that locks without versions refuses this.
    with suppress(S3Error):
        store.write_file(PROBE, json.dumps({"format": FORMAT, **probe._asdict()}).encode() + b"\n")
    return probe


def is_allowed(bucket: Bucket, operation: str, **request: Any) -> bool:
    """Send a request, and return whether the service has accepted it. Raises StoreError for other than a refusal."""
    try:
        bucket.send(operation, "test the permissions of the key", **request)
    except S3Error as error:
        if error.status in (400, 401, 403, 405, 409, 501):
            return False
        raise
    return True


def read_probe(store: Store) -> Probe | None:
    """Return the last result, or None if the store has no readable one."""
    with suppress(StoreError, ValueError, LookupError, TypeError):
        record = load_json(store.read_file(PROBE, _MAX_BYTES))
        if record["format"] == FORMAT:
            return Probe(record["is_locked"] is True, record["can_destroy"] is not False, float(record["time"]))
    return None
