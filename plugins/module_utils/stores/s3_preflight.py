# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check a bucket for the settings that protect snapshots."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Any

from .s3_client import Bucket, S3Error, quote_safely

Response = Mapping[str, Any]


def _check_versioning(response: Response, options: Mapping[str, Any]) -> Iterator[str]:  # noqa: ARG001
    if response.get("Status") != "Enabled":
        yield "versioning is not enabled: anyone with write access can overwrite every snapshot. Enable it."


def _check_object_lock(response: Response, options: Mapping[str, Any]) -> Iterator[str]:
    if response.get("ObjectLockConfiguration", {}).get("ObjectLockEnabled") == "Enabled":
        return
    lock_mode = options.get("object_lock_mode")
    yield "object lock is not enabled: anyone with delete permission can destroy every snapshot." + (
        f" object_lock_mode {lock_mode} will be refused until you enable object lock." if lock_mode else ""
    )


def _check_encryption(response: Response, options: Mapping[str, Any]) -> Iterator[str]:  # noqa: ARG001
    if not response.get("ServerSideEncryptionConfiguration", {}).get("Rules"):
        yield (
            "default encryption is not enabled, so objects are encrypted only if the upload requests it. Enable it, "
            "preferably with a KMS key."
        )


def _check_public_access(response: Response, options: Mapping[str, Any]) -> Iterator[str]:  # noqa: ARG001
    block = response.get("PublicAccessBlockConfiguration", {})
    names = ("BlockPublicAcls", "IgnorePublicAcls", "BlockPublicPolicy", "RestrictPublicBuckets")
    missing = [name for name in names if not block.get(name)]
    if missing:
        yield (
            f"public access is not blocked ({', '.join(missing)} is off): a policy could make the bucket public. Block "
            "public access."
        )


def _check_region(response: Response, options: Mapping[str, Any]) -> Iterator[str]:
    headers = response.get("ResponseMetadata", {}).get("HTTPHeaders", {})
    region = response.get("BucketRegion") or headers.get("x-amz-bucket-region")
    if region is None:
        return
    if options.get("region") and region != options["region"]:
        yield f"the bucket is in {region}, but the region option is {options['region']}. Correct the option."
    if region == options.get("vault_region"):
        yield (
            f"the bucket and Vault are both in {region}: one outage can affect both. Add a destination in another "
            "region."
        )


_CHECKS: dict[str, tuple[str, str, Callable[[Response, Mapping[str, Any]], Iterator[str]]]] = {
    "head_bucket": ("its region", "", _check_region),
    "get_bucket_versioning": ("versioning", "", _check_versioning),
    "get_object_lock_configuration": ("object lock", "ObjectLockConfigurationNotFoundError", _check_object_lock),
    "get_bucket_encryption": (
        "default encryption",
        "ServerSideEncryptionConfigurationNotFoundError",
        _check_encryption,
    ),
    "get_public_access_block": ("public access", "NoSuchPublicAccessBlockConfiguration", _check_public_access),
}
"""For each request: the checked setting, the error code for a missing setting, and the check of the response."""


def check_bucket(bucket: Bucket) -> list[str]:
    """Return a warning for each missing setting, and for each setting that the credentials cannot read.

    Raise StoreError if the bucket does not exist or is unreachable.
    """
    warnings = []
    for operation, (setting, missing_code, check) in _CHECKS.items():
        response: Response
        try:
            response = bucket.send(operation, f"check {setting}")
        except S3Error as error:
            if error.code == "NoSuchBucket" or (error.status >= 500 and error.status != 501):
                raise
            if error.code != missing_code:
                code = quote_safely(bucket.options, error.code)
                warnings.append(f"{bucket.label}: cannot check {setting}: {error.status} {code}.")
                continue
            response = {}
        warnings += [f"{bucket.label}: {warning}" for warning in check(response, bucket.options)]
    return warnings
