# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare the requested properties of an object with the properties that the service reports.

Some services accept the headers for encryption and object lock, and then ignore them.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from datetime import timedelta
from typing import Any

from ..base.errors import RefusedError, StoreError
from .s3_client import Bucket, S3Error

_ROUNDING = timedelta(seconds=1)


def check_object(bucket: Bucket, name: str, requested: Mapping[str, Any]) -> list[str]:
    """Return a warning for each property that the object lacks, or that the credentials cannot read.

    Args:
        bucket: The bucket, with the options of the destination.
        name: Name of the object, without the prefix.
        requested: Attributes of the upload, with their names in the S3 API.

    Raises:
        StoreError: A request failed, or a protection is missing and on_missing_protection is ``fail``.
    """
    if not {"ServerSideEncryption", "ObjectLockMode", "StorageClass"} & set(requested):
        return []
    subject, options = f"{bucket.label}/{name}", bucket.options
    head = bucket.send("head_object", f"check the protection of {name}", Key=bucket.prefix + name)
    missing, warnings = list(_compare_encryption(requested, head)), []
    if "ObjectLockMode" in requested:
        try:
            missing += _compare_lock(requested, _read_lock(bucket, name, head))
        except RefusedError as error:
            warnings.append(f"{error} Without s3:GetObjectRetention, the backup cannot confirm the object lock.")
        except StoreError as error:
            missing.append(f"the object lock is not confirmed ({error})")
    storage_class = head.get("StorageClass") or "STANDARD"
    if requested.get("StorageClass", storage_class) != storage_class:
        warnings.append(f"{subject} has the storage class {storage_class}, not {requested['StorageClass']}.")
    if not missing:
        return warnings
    problem = f"{subject} was stored without the requested protection: {'; '.join(missing)}."
    is_explicit = any(options.get(option) for option in ("server_side_encryption", "kms_key_id", "object_lock_mode"))
    if (options.get("on_missing_protection") or ("fail" if is_explicit else "warn")) == "warn":
        return [problem, *warnings]
    raise StoreError(
        f"{problem} The object stays in the bucket without a manifest. Enable the feature in the service, stop "
        "requesting it, or set on_missing_protection to warn."
    )


def _compare_encryption(requested: Mapping[str, Any], head: Mapping[str, Any]) -> Iterator[str]:
    wanted, reported = requested.get("ServerSideEncryption"), head.get("ServerSideEncryption") or "none"
    key, reported_key = requested.get("SSEKMSKeyId", ""), head.get("SSEKMSKeyId") or "none"
    key_id = key.rpartition("/")[2]
    if wanted and reported != wanted and not reported.startswith("aws:kms"):
        yield f"server_side_encryption is {wanted}, but the service reports {reported}"
    # An alias cannot be compared, because the service reports the key's ARN, which contains only the key ID.
    elif key and "alias/" not in key and not f":{reported_key}".endswith((f":{key_id}", f"/{key_id}")):
        yield f"kms_key_id is {key}, but the service reports {reported_key}"


def _read_lock(bucket: Bucket, name: str, head: Mapping[str, Any]) -> Mapping[str, Any]:
    if head.get("ObjectLockMode"):
        return {"Mode": head["ObjectLockMode"], "RetainUntilDate": head.get("ObjectLockRetainUntilDate")}
    # HEAD omits the lock if there is none, or if the credentials may not read it. This request shows which is the case.
    try:
        response = bucket.send("get_object_retention", f"check the object lock of {name}", Key=bucket.prefix + name)
    except S3Error as error:
        if error.status in (400, 404, 405, 501):
            return {}
        raise
    return response.get("Retention") or {}


def _compare_lock(requested: Mapping[str, Any], lock: Mapping[str, Any]) -> Iterator[str]:
    wanted, until = requested["ObjectLockRetainUntilDate"], lock.get("RetainUntilDate")
    if lock.get("Mode") not in (requested["ObjectLockMode"], "COMPLIANCE"):
        yield f"object_lock_mode is {requested['ObjectLockMode']}, but the service reports {lock.get('Mode') or 'none'}"
    elif until is None or until.timestamp() < (wanted - _ROUNDING).timestamp():
        yield f"the object lock must last until {wanted:%Y-%m-%d %H:%M}Z, but the service reports {until or 'no date'}"
