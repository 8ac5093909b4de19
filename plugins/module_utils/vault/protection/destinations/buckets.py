# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Complete the options of a bucket, test them before an agent gets them, and describe them for IAM.

Only the write access to S3 is tested, also in check mode. For Google, Azure and a node's own role, the first snapshot
is the test.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from typing import Any, cast

from ....base.errors import ProtectionError, RefusedError, S3Error, StoreError
from ....report.model import Note
from ....settings.declaration import Options
from ...stores import open_store
from ...stores.credentials import has_credentials
from ...stores.identity import identify
from ...stores.regions import is_aws
from ...stores.s3_encryption import is_chosen, list_choices, open_for_tests, read_default_key, try_upload
from ...stores.sdk import SdkStore

_OF_THE_CONTROLLER = ("profile", "ca_cert", "age_identity", "log_key")
_READ_ACTIONS = (
    *("s3:ListBucket", "s3:ListBucketVersions", "s3:GetObject", "s3:GetObjectVersion", "kms:Decrypt"),
    # The assessment in a kit reads the lock and the lifecycle rules.
    *("s3:GetObjectRetention", "s3:GetBucketVersioning", "s3:GetBucketObjectLockConfiguration"),
    "s3:GetLifecycleConfiguration",
)
_PARTITIONS = {"cn-": "aws-cn", "us-gov-": "aws-us-gov", "eusc-": "aws-eusc"}
_OTHER_ACCOUNT = (
    "If the bucket is in another account, also add the S3 statements to its bucket policy, and allow the KMS actions "
    "in the key policy. Name the agent's user or role as their Principal."
)


def prepare_bucket(
    store: Options,
    seal_key: str,
    installed: Sequence[Options],
    say: Callable[[str], None],
    report: Callable[[Note], None],
) -> Options:
    """Return the options of an S3 store with its region and encryption, after a test upload that stores nothing.

    Args:
        seal_key: the AWS KMS key of Vault's seal, "?" if it is unknown, or "" for another type of seal.
        installed: the options with which agents already write to this store. Only changed options are tested.
        say: shows the IAM policy for the bucket.
        report: takes a note on a choice that the user would not expect.

    Raises:
        ProtectionError: the store would be encrypted with the seal key.
        StoreError: the store refuses its credentials. Without credentials, the controller's own are only tried.
    """
    if installed and not any(_differs(store, one) for one in installed):
        _show_policy(store, "", say)
        return store
    open_store(store)
    if seal_key and _get_key_id(str(store.get("kms_key_id"))) == _get_key_id(seal_key):
        raise ProtectionError(
            f"The kms_key_id of {identify(store).label} is Vault's seal key, so a loss of that key would also destroy "
            "the escrow snapshots. Set another key."
        )
    region, default_key = _read_settings(store)
    if region and not installed and _needs_region(store, region):
        store = {"region": region, **store}
    may_be_seal_key = _may_be_same_key(default_key or "", seal_key)
    # This comes before the test, because the policy may be the remedy for a refusal.
    _show_policy(store, "" if may_be_seal_key else default_key or "", say)
    if installed or is_chosen(store):
        if has_credentials(store):
            _try_upload(store)
        return store
    chosen = _choose_encryption(store, list_choices(store, default_key or "", may_be_seal_key))
    if fallback := _describe_fallback(chosen, default_key, may_be_seal_key):
        report(Note(fallback))
    return chosen


def check_lock(store: Options) -> None:
    """Raise ProtectionError if a store of Google or Azure asks for a lock that it cannot have."""
    if not store.get("object_lock_mode") or store.get("on_missing_protection") == "warn" or not has_credentials(store):
        return
    # The wrappers of a store pass these members on.
    objects: SdkStore = cast("Any", open_store(store))
    # Credentials for the objects may not read the settings. The first snapshot then shows whether the lock works.
    with suppress(RefusedError), objects.explain("read the settings"):
        if not objects.accepts_lock():
            raise ProtectionError(
                f"{objects.label} cannot lock a snapshot. Enable object retention (Google) or version-level "
                "immutability (Azure), or remove object_lock_mode and object_lock_days."
            )


def _differs(store: Options, installed: Options) -> bool:
    return any(installed.get(name) != value for name, value in store.items() if name not in _OF_THE_CONTROLLER)


def _needs_region(store: Options, reported: str) -> bool:
    """Outside of AWS, the option is the user's name for a site. Add it only if the controller signs with it."""
    return is_aws(store) or reported == open_for_tests(store).signing_region


def _read_settings(store: Options) -> tuple[str, str | None]:
    """Return the region, and the KMS key of the default encryption. The key is None if it cannot be read."""
    try:
        bucket = open_for_tests(store)
        head = bucket.send("head_bucket", "read the region")
        region = head.get("BucketRegion") or head["ResponseMetadata"]["HTTPHeaders"].get("x-amz-bucket-region") or ""
    except StoreError:
        return _ask_region(store), None
    return region, read_default_key(bucket)


def _ask_region(store: Options) -> str:
    """If only the nodes have a role, the controller cannot read the bucket."""
    with suppress(StoreError):
        if is_aws(store) and not store.get("region"):
            return open_for_tests(store).ask_region()
    return ""


def _get_key_id(key: str) -> str:
    return key.rpartition(":")[2].removeprefix("key/")


def _may_be_same_key(default_key: str, seal_key: str) -> bool:
    ids = [_get_key_id(key) for key in (default_key, seal_key)]
    # An alias can stand for any key.
    return all(ids) and (ids[0] == ids[1] or any(key.startswith(("alias/", "?")) for key in ids))


def _choose_encryption(store: Options, choices: list[Options]) -> Options:
    if not has_credentials(store):
        return {**store, **choices[0 if "kms_key_id" in choices[0] else -1]}
    for choice in choices[:-1]:
        with suppress(S3Error):
            if _try_upload({**store, **choice}):
                return {**store, **choice}
    _try_upload({**store, **choices[-1]})
    return {**store, **choices[-1]}


def _describe_fallback(store: Options, default_key: str | None, may_be_seal_key: bool) -> str:
    """Return why the snapshots do not use the default key of their bucket, or ""."""
    if store["server_side_encryption"] != "AES256" or default_key == "":
        return ""
    start = f"The snapshots in {identify(store).label} are encrypted with AES256"
    advice = "add server_side_encryption=aws:kms and kms_key_id to vault_store"
    if default_key is None:
        return f"{start}, because the bucket's default encryption cannot be read. To use a KMS key, {advice}."
    if may_be_seal_key:
        return f"{start}, because the bucket's default key may be Vault's seal key. To use another key, {advice}."
    return (
        f"{start}, because a test upload with the bucket's default key {default_key} has failed. To use that key, "
        f"allow kms:GenerateDataKey and kms:Decrypt on it, and {advice}."
    )


def _try_upload(store: Options) -> bool:
    return try_upload(open_for_tests(store), store)


def _show_policy(store: Options, default_key: str, say: Callable[[str], None]) -> None:
    uses_default = store.get("server_side_encryption", "none") == "none"
    options = {"kms_key_id": default_key, **store} if uses_default else store
    advice = "" if store.get("endpoint_url") else f"\n{_OTHER_ACCOUNT}"
    writing = format_iam_policy(options)
    say(f"The agent needs this IAM policy for {identify(store).label}, and no more:\n{writing}{advice}")
    reading = format_iam_policy(options, only_reads=True)
    say(f"A key for the kit (vault_kit_store_credentials) needs only this:\n{reading}")


def format_iam_policy(store: Mapping[str, Any], *, only_reads: bool = False) -> str:
    """Return the IAM policy that the agent and the assessment need for a bucket, or that of a recovery."""
    region, key = str(store.get("region") or "*"), str(store.get("kms_key_id") or "")
    partition = next((name for start, name in _PARTITIONS.items() if region.startswith(start)), "aws")
    bucket = f"arn:{partition}:s3:::{store['bucket']}"
    settings = (
        "BucketVersioning",
        "BucketObjectLockConfiguration",
        "EncryptionConfiguration",
        "BucketPublicAccessBlock",
        "LifecycleConfiguration",
    )
    objects = ["GetObject", "GetObjectVersion", "PutObject", "AbortMultipartUpload", "DeleteObject"]
    objects += ["GetObjectRetention", "PutObjectRetention"]
    objects += ["PutObjectTagging"] if store.get("tags") else []
    actions = {
        bucket: [
            "ListBucket",
            "ListBucketVersions",
            "ListBucketMultipartUploads",
            *(f"Get{name}" for name in settings),
        ],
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
    for one in statements if only_reads else ():
        one["Action"] = [action for action in one["Action"] if action in _READ_ACTIONS]
    lines = ",\n".join(f"  {json.dumps(one)}" for one in statements)
    return f'{{"Version": "2012-10-17", "Statement": [\n{lines}\n]}}'
