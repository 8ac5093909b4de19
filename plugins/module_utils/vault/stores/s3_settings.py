# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare the settings of an S3 bucket with the recommended ones."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Any

from ...base.errors import S3Error
from .s3_client import Bucket, quote_safely
from .s3_encryption import DEFAULT, KEY_ADVICE
from .versions import VersionedStore

Response = Mapping[str, Any]


def list_weaknesses(store: VersionedStore, bucket: Bucket) -> list[str]:
    """See `Store`. Also name each setting that the credentials cannot read."""
    weaknesses = []
    for operation, (setting, missing_code, check) in _CHECKS.items():
        response: Response
        try:
            response = bucket.send(operation, f"check {setting}")
        except S3Error as error:
            if error.code == "NoSuchBucket" or (error.status >= 500 and error.status != 501):
                raise
            if error.code != missing_code:
                code = quote_safely(store.options, error.code)
                weaknesses.append(f"{store.label}: cannot check {setting}: {error.status} {code}.")
                continue
            response = {}
        weaknesses += [f"{store.label}: {weakness}" for weakness in check(response, store.options)]
    return weaknesses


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


def _check_encryption(response: Response, options: Mapping[str, Any]) -> Iterator[str]:
    rules = response.get("ServerSideEncryptionConfiguration", {}).get("Rules")
    if not rules:
        yield (
            "default encryption is not enabled, so objects are encrypted only if the upload requests it. Enable it, "
            "preferably with a KMS key."
        )
        return
    encryption, key = options.get("server_side_encryption") or DEFAULT, options.get("kms_key_id") or ""
    # These values are the choice of a user who has no KMS key for the bucket.
    if encryption == "AES256" or (encryption == "none" and options.get("endpoint_url")):
        return
    default = rules[0].get("ApplyServerSideEncryptionByDefault", {})
    default_key = default.get("KMSMasterKeyID") or ""
    default_names = (default_key, default_key.rpartition("/")[2])
    if not default.get("SSEAlgorithm", "").startswith("aws:kms"):
        yield "default encryption uses no KMS key. Set one, or set server_side_encryption to AES256."
    elif encryption != "none" and default_key and not key.startswith("arn:") and key not in default_names:
        yield (
            f"the backup uses the key {key or 'aws/s3'} in the account of its credentials, not the bucket's default "
            f"key {quote_safely(options, default_key)}. {KEY_ADVICE}"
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
