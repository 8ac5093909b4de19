# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Complete the options of a store, check its access, and describe it for the nodes and for IAM."""

from __future__ import annotations

import hashlib
import json
import os
import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any, Optional

from ..base.errors import ProtectionError, S3Error, StoreError
from ..stores import open_store
from ..stores.options import BACKUP_OPTIONS
from ..stores.s3_client import Bucket, format_label

Options = dict[str, Any]

QUESTIONS = {"s3": ("access_key", "secret_key"), "gcs": ("service_account_key",), "azure": ("sas_token",)}
"""The credentials to ask for, by type of store."""
CREDENTIALS = (
    *(name for names in QUESTIONS.values() for name in names),
    "session_token",
    "access_token",
    "account_key",
)

_PART = {"Body": b"check", "ContentMD5": "C6RDnumkbZ2fFMYPiPRfhw=="}
"""A bucket with a default object lock refuses a part without a checksum."""
_HIDDEN_FROM_SERVICE = r"/(home|root|tmp|var/tmp|run/user)(/|$)"
_RECOVERY_IGNORES = {*BACKUP_OPTIONS, "max_mib_per_second", "object_lock_mode", "object_lock_days", "age_identity"}


def get_label(store: Mapping[str, Any]) -> str:
    """Return the place of a store, without its server."""
    if store["type"] == "filesystem":
        return os.path.normpath(str(store["path"]))
    scheme = {"gcs": "gs", "azure": "az"}.get(store["type"], "s3")
    return scheme + format_label({**store, "bucket": store.get("bucket") or store.get("container")})[2:]


def find_same(store: Mapping[str, Any], others: Sequence[Options]) -> Optional[Options]:
    """Return the first of the others that is this store. Credentials never go to another server than their own."""
    for other in others:
        endpoint = other.get("endpoint_url")
        if get_label(other) == get_label(store) and store.get("endpoint_url", endpoint) == endpoint:
            return other
    return None


def has_credentials(store: Mapping[str, Any]) -> bool:
    """Return whether the options have credentials, so that the controller acts as the nodes do."""
    return any(map(store.get, CREDENTIALS))


def merge(known: Mapping[str, Any], given: Mapping[str, Any]) -> Options:
    """Return the given options over the known ones. New credentials replace all known credentials."""
    replaced = CREDENTIALS if has_credentials(given) else ()
    return {**{name: value for name, value in known.items() if name not in replaced}, **given}


def check_directory(store: Mapping[str, Any]) -> None:
    """Raise ProtectionError unless the agent can use this path."""
    if not os.path.isabs(store["path"]) or re.match(_HIDDEN_FROM_SERVICE, store["path"]):
        raise ProtectionError(
            f"Cannot use {store['path']} as a store: it is a directory on the nodes, and must be an absolute path "
            "outside of /home, /root, /tmp and /var/tmp, which the agent cannot see. Use a path such as /mnt/backups."
        )


def complete_bucket(store: Options, seal_key: str, *, is_new: bool) -> Options:
    """Return the options of an S3 store with its region and encryption, after a test upload that stores nothing.

    Args:
        seal_key: the AWS KMS key of Vault's seal, "?" if it is unknown, or "" for another type of seal.
        is_new: False if an agent already writes to this store, whose options then stay.

    Raises:
        ProtectionError: the store would be encrypted with the seal key.
        StoreError: the store refuses its credentials. Without credentials, the controller's own are only tried.
    """
    if not is_new:
        return store
    open_store(store)
    if seal_key and _get_key_id(str(store.get("kms_key_id"))) == _get_key_id(seal_key):
        raise ProtectionError(
            f"The kms_key_id of {get_label(store)} is Vault's seal key, so a loss of that key would also destroy the "
            "escrow snapshots. Set another key."
        )
    store, default_key = dict(store), ""
    with suppress(StoreError):
        bucket = _open_bucket(store)
        head = bucket.send("head_bucket", "read the region")
        if region := head.get("BucketRegion") or head["ResponseMetadata"]["HTTPHeaders"].get("x-amz-bucket-region"):
            store.setdefault("region", region)
        response = bucket.send("get_bucket_encryption", "read the default encryption")
        for rule in response.get("ServerSideEncryptionConfiguration", {}).get("Rules", ()):
            default_key = rule.get("ApplyServerSideEncryptionByDefault", {}).get("KMSMasterKeyID") or ""
    choices = (
        [{}] if {"server_side_encryption", "kms_key_id"} & set(store) else _list_choices(store, default_key, seal_key)
    )
    if not has_credentials(store):
        return {**store, **choices[-1 if store.get("endpoint_url") and not default_key else 0]}
    for choice in choices[:-1]:
        with suppress(S3Error):
            if _try_upload({**store, **choice}):
                return {**store, **choice}
    _try_upload({**store, **choices[-1]})
    return {**store, **choices[-1]}


def _open_bucket(store: Options) -> Bucket:
    # A service without a KMS refuses encryption with HTTP 500, which a retry would only repeat.
    return Bucket({**store, "retries": 0, "timeout": 10})


def _get_key_id(key: str) -> str:
    return key.rpartition(":")[2].removeprefix("key/")


def _list_choices(store: Options, default_key: str, seal_key: str) -> list[Options]:
    """Return the kinds of encryption to try, best first. Without a request for one, the bucket's default applies."""
    ids = [_get_key_id(key) for key in (default_key, seal_key)]
    # An alias can stand for any key.
    may_be_seal_key = all(ids) and (ids[0] == ids[1] or any(key.startswith(("alias/", "?")) for key in ids))
    choices: list[Options] = [{"server_side_encryption": "AES256"}]
    if default_key and not may_be_seal_key:
        choices.insert(0, {"server_side_encryption": "aws:kms", "kms_key_id": default_key})
    if store.get("endpoint_url") and not may_be_seal_key:
        choices.append({"server_side_encryption": "none"})
    return choices


def _try_upload(store: Options) -> bool:
    """Start and abort an upload. Return whether the service confirms the encryption, which some services ignore."""
    bucket, encryption = _open_bucket(store), store.get("server_side_encryption", "aws:kms")
    key, action = f"{store.get('prefix', '').strip('/')}/custodes-access-check".lstrip("/"), "test an upload"
    request = {"ServerSideEncryption": encryption, "SSEKMSKeyId": store.get("kms_key_id")}
    arguments = {name: value for name, value in request.items() if value not in (None, "none")}
    upload = bucket.send("create_multipart_upload", action, Key=key, **arguments)
    try:
        part = bucket.send("upload_part", action, Key=key, UploadId=upload["UploadId"], PartNumber=1, **_PART)
    finally:
        with suppress(StoreError):
            bucket.send("abort_multipart_upload", action, Key=key, UploadId=upload["UploadId"])
    return encryption in (upload.get("ServerSideEncryption"), part.get("ServerSideEncryption"))


def for_agent(store: Mapping[str, Any], credentials: dict[str, str]) -> Options:
    """Return the options for an agent's configuration, and add their secrets to `credentials`."""
    # A profile is one of the controller, and the private key must not be where the snapshots are made.
    options = {name: value for name, value in store.items() if name not in ("profile", "age_identity")}
    for option in (name for name in CREDENTIALS if options.get(name)):
        name = f"{get_short_name(store)}-{option.replace('_', '-')}"
        options[f"{option}_credential"], credentials[name] = name, options.pop(option)
    return options


def get_short_name(store: Mapping[str, Any]) -> str:
    """Return a stable name for the files of a store on a host."""
    return f"store-{hashlib.sha256(get_label(store).encode()).hexdigest()[:8]}"


def for_controller(store: Mapping[str, Any]) -> Options:
    """Return a host's destination without the options that refer to files of that host."""
    skipped = ("profile", *(() if os.path.exists(store.get("ca_cert") or "") else ("ca_cert",)))
    return {name: value for name, value in store.items() if name not in skipped and not name.endswith("_credential")}


def for_recovery(store: Mapping[str, Any]) -> Options:
    """Return the options with which a recovery reads a store."""
    return {name: value for name, value in store.items() if name == "type" or name not in _RECOVERY_IGNORES}


def format_iam_policy(store: Mapping[str, Any]) -> str:
    """Return the IAM policy that the agent needs for a bucket on AWS."""
    region, key = str(store.get("region") or "*"), str(store.get("kms_key_id") or "")
    partition = "aws-cn" if region.startswith("cn-") else "aws-us-gov" if region.startswith("us-gov-") else "aws"
    bucket = f"arn:{partition}:s3:::{store['bucket']}"
    settings = (
        "BucketVersioning",
        "BucketObjectLockConfiguration",
        "EncryptionConfiguration",
        "BucketPublicAccessBlock",
    )
    objects = ["GetObject", "PutObject", "AbortMultipartUpload", "DeleteObject"]
    objects += ["PutObjectTagging"] if store.get("tags") else []
    objects += ["GetObjectRetention", "PutObjectRetention"] if store.get("object_lock_mode") else []
    actions = {
        bucket: ["ListBucket", "ListBucketMultipartUploads", *(f"Get{name}" for name in settings)],
        f"{bucket}/{store.get('prefix', '').strip('/')}".rstrip("/") + "/*": objects,
    }
    statements: list[dict[str, Any]] = [
        {"Effect": "Allow", "Resource": resource, "Action": [f"s3:{name}" for name in names]}
        for resource, names in actions.items()
    ]
    if key:
        is_alias, keys = _get_key_id(key).startswith("alias/"), f"arn:{partition}:kms:{region}:*:key/"
        # IAM grants a key by its alias only through a condition.
        condition = {"Condition": {"ForAnyValue:StringEquals": {"kms:ResourceAliases": _get_key_id(key)}}}
        resource = f"{keys}*" if is_alias else key if key.startswith("arn:") else keys + key
        statement = {"Effect": "Allow", "Resource": resource, "Action": ["kms:GenerateDataKey", "kms:Decrypt"]}
        statements.append({**statement, **(condition if is_alias else {})})
    return json.dumps({"Version": "2012-10-17", "Statement": statements}, indent=2)
