# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the lifecycle rules of an S3 bucket, and format those that we recommend.

Source: the Amazon S3 API reference for PutBucketLifecycleConfiguration.
"""

from __future__ import annotations

import json
import math
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from ...base.errors import S3Error, StoreError
from .lifecycle import Action, Lifecycle, Rule
from .s3_client import Bucket
from .s3_lock import BucketRule, read_lock_settings

NONCURRENT_DAYS = 3
"""After a deletion on a Friday, the earlier versions are still there on Monday, even if their lock has ended."""
_ARCHIVE_CLASSES = ("GLACIER", "DEEP_ARCHIVE")
"""An object in these storage classes is unreadable until someone restores it, which takes hours."""
_MIN_TRANSITION_BYTES = 128 * 1024


def read_lifecycle(bucket: Bucket) -> Lifecycle:
    """See `Store`."""

    def read(operation: str, action: str) -> Mapping[str, Any]:
        try:
            return bucket.send(operation, action)
        except S3Error as error:
            # The setting does not exist, or the service does not have the feature.
            if error.status in (404, 405, 501) and error.code != "NoSuchBucket":
                return {}
            raise

    rules = read("get_bucket_lifecycle_configuration", "read the lifecycle rules (s3:GetLifecycleConfiguration)")
    versioning = read("get_bucket_versioning", "read the versioning (s3:GetBucketVersioning)")
    settings = read_lock_settings(bucket)
    if settings is None and versioning.get("Status") == "Enabled":
        raise StoreError(
            f"Cannot read the Object Lock settings of {bucket.label}, without which the agents add no default lock. "
            "Allow s3:GetBucketObjectLockConfiguration."
        )
    lock = BucketRule.from_settings(settings or {})
    return parse_s3_lifecycle(rules, versioning.get("Status"), lock.days)


def parse_s3_lifecycle(configuration: Mapping[str, Any], versioning: str | None, lock_days: float = 0) -> Lifecycle:
    """Return the settings from the response to GetBucketLifecycleConfiguration, and the status of the versioning."""
    skips_small = configuration.get("TransitionDefaultMinimumObjectSize") != "varies_by_storage_class"
    enabled = [rule for rule in configuration.get("Rules", ()) if rule.get("Status") == "Enabled"]
    rules = [action for rule in enabled for action in _iter_actions(rule, skips_small=skips_small)]
    return Lifecycle(rules, versioning == "Enabled", versioning in ("Enabled", "Suspended"), lock_days)


def _iter_actions(rule: Mapping[str, Any], *, skips_small: bool) -> Iterator[Rule]:
    conditions = rule.get("Filter") or rule
    conditions = conditions.get("And") or conditions
    tags = [conditions["Tag"]] if conditions.get("Tag") else conditions.get("Tags", ())
    min_bytes = conditions.get("ObjectSizeGreaterThan", -1) + 1
    max_bytes = (conditions.get("ObjectSizeLessThan") or math.inf) - 1
    # A filter by size replaces the default minimum of a transition.
    has_default_minimum = skips_small and not min_bytes and max_bytes == math.inf

    def describe(action: Action, timing: Mapping[str, Any]) -> Rule:
        is_transition = action in (Action.ARCHIVE, Action.ARCHIVE_VERSIONS)
        return Rule(
            name=rule.get("ID", ""),
            action=action,
            days=timing.get("Days") or timing.get("NoncurrentDays") or 0,
            prefix=conditions.get("Prefix", ""),
            tags={tag.get("Key"): tag.get("Value", "") for tag in tags},
            min_bytes=_MIN_TRANSITION_BYTES if is_transition and has_default_minimum else min_bytes,
            max_bytes=max_bytes,
            starts_at=timing["Date"].timestamp() if timing.get("Date") else 0,
            # A backup writes each name once, and NewerNoncurrentVersions keeps that one version.
            is_partial=bool(timing.get("Date") or timing.get("NewerNoncurrentVersions")),
        )

    expiration = rule.get("Expiration", {})
    if expiration.get("Days") or expiration.get("Date"):
        yield describe(Action.EXPIRE, expiration)
    # An expiration by age also removes the markers that no longer hide a version.
    if expiration.get("Days") or expiration.get("ExpiredObjectDeleteMarker"):
        yield describe(Action.REMOVE_MARKERS, expiration)
    if timing := rule.get("NoncurrentVersionExpiration"):
        yield describe(Action.EXPIRE_VERSIONS, timing)
    for name, action in (("Transitions", Action.ARCHIVE), ("NoncurrentVersionTransitions", Action.ARCHIVE_VERSIONS)):
        yield from (describe(action, one) for one in rule.get(name, ()) if one.get("StorageClass") in _ARCHIVE_CLASSES)


def recommend_rules(prefixes: Iterable[str]) -> dict[str, Any]:
    """Return the S3 lifecycle configuration for the stores with these prefixes. It acts on no current object."""
    folders = sorted({f"{prefix.strip('/')}/".lstrip("/") for prefix in prefixes})
    actions = {
        "NoncurrentVersionExpiration": {"NoncurrentDays": NONCURRENT_DAYS},
        "Expiration": {"ExpiredObjectDeleteMarker": True},
        "AbortIncompleteMultipartUpload": {"DaysAfterInitiation": NONCURRENT_DAYS},
    }
    rules = [
        {"ID": f"custodes {folder}".strip(), "Status": "Enabled", "Filter": {"Prefix": folder}, **actions}
        for folder in folders
    ]
    return {"Rules": rules}


def format_lifecycle_rules(prefixes: Iterable[str]) -> str:
    """Return `recommend_rules` as the file for ``aws s3api put-bucket-lifecycle-configuration``."""
    return json.dumps(recommend_rules(prefixes), indent=2) + "\n"
