# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Complete the options of a bucket, and test them before an agent gets them.

Only the write access to S3 is tested, also in check mode. For Google, Azure and a node's own role, the first snapshot
is the test.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Any, cast

from ....base.errors import ProtectionError, RefusedError, S3Error, StoreError
from ....report.model import Note
from ....settings.declaration import Options
from ...stores import open_store
from ...stores.regions import is_aws
from ...stores.s3_encryption import is_chosen, list_choices, open_for_tests, read_default_key, try_upload
from ...stores.sdk import SdkStore
from ...stores.spec import StoreSpec

_OF_THE_CONTROLLER = ("profile", "ca_cert", "age_identity", "log_key")
_SET_KEY = "add server_side_encryption=aws:kms and kms_key_id to vault_store"


def prepare_bucket(
    store: StoreSpec,
    seal_key: str,
    installed: Sequence[StoreSpec],
    report: Callable[[Note], None],
    kit_key: Options | None = None,
    resolve_seal_key: Callable[[], str] = str,
) -> StoreSpec:
    """Return an S3 store with its region and encryption, after a test upload that stores nothing.

    Args:
        seal_key: the AWS KMS key of Vault's seal, "?" if it is unknown, or "" for another type of seal.
        installed: the options with which agents already write to this store. Only changed options are tested.
        report: takes a note on a choice that the user would not expect.
        kit_key: reads the settings of the bucket if the agents use a role.
        resolve_seal_key: returns the key that a snapshot names, or "". It replaces an alias or an unknown seal key.

    Raises:
        ProtectionError: the store would be encrypted with the seal key.
        StoreError: the store refuses its credentials. Without credentials, the controller's own are only tried.
    """
    if installed and not any(_differs(store, one) for one in installed):
        return store
    open_store(store)
    configured_key = seal_key
    if _is_alias(seal_key):
        seal_key = resolve_seal_key() or seal_key
    if seal_key and _get_key_id(str(store.get("kms_key_id"))) in map(_get_key_id, (configured_key, seal_key)):
        raise ProtectionError(
            f"The kms_key_id of {store.label} is Vault's seal key, so a loss of that key would also destroy "
            "the escrow snapshots. Set another key."
        )
    region, default_key = _read_settings(store if store.has_credentials else store | (kit_key or {}))
    if region and not installed and _needs_region(store, region):
        store = StoreSpec({"region": region}) | store
    if installed or is_chosen(store):
        if store.has_credentials:
            _try_upload(store)
        return store
    may_be_seal_key = _may_be_same_key(default_key or "", seal_key)
    try:
        chosen = _choose_encryption(store, list_choices(store, default_key or "", may_be_seal_key))
    except S3Error as error:
        if not (may_be_seal_key and error.code == "AccessDenied"):
            raise
        raise ProtectionError(
            f"{error} The test has requested AES256, because the bucket's default key {default_key} may be Vault's "
            f"seal key {seal_key}. If the bucket demands a KMS key, choose another one than the seal's, and {_SET_KEY}."
        ) from error
    if fallback := _describe_fallback(chosen, default_key, may_be_seal_key):
        report(Note(fallback))
    return chosen


def check_lock(store: StoreSpec) -> None:
    """Raise ProtectionError if a store of Google or Azure asks for a lock that it cannot have."""
    if not store.get("object_lock_mode") or store.get("on_missing_protection") == "warn" or not store.has_credentials:
        return
    # The wrappers of a store pass these members on.
    objects: SdkStore = cast(Any, open_store(store))
    # Credentials for the objects may not read the settings. The first snapshot then shows whether the lock works.
    with suppress(RefusedError), objects.explain("read the settings"):
        if not objects.accepts_lock():
            raise ProtectionError(
                f"{objects.label} cannot lock a snapshot. Enable object retention (Google) or version-level "
                "immutability (Azure), or remove object_lock_mode and object_lock_days."
            )


def _differs(store: StoreSpec, installed: StoreSpec) -> bool:
    return any(installed.get(name) != value for name, value in store.items() if name not in _OF_THE_CONTROLLER)


def _needs_region(store: StoreSpec, reported: str) -> bool:
    """Outside of AWS, the option is the user's name for a site. Add it only if the controller signs with it."""
    return is_aws(store) or reported == open_for_tests(store).signing_region


def _read_settings(store: StoreSpec) -> tuple[str, str | None]:
    """Return the region, and the KMS key of the default encryption. The key is None if it cannot be read."""
    try:
        bucket = open_for_tests(store)
        head = bucket.send("head_bucket", "read the region")
        region = head.get("BucketRegion") or head["ResponseMetadata"]["HTTPHeaders"].get("x-amz-bucket-region") or ""
    except StoreError:
        return _ask_region(store), None
    return region, read_default_key(bucket)


def _ask_region(store: StoreSpec) -> str:
    """If only the nodes have a role, the controller cannot read the bucket."""
    if is_aws(store) and not store.get("region"):
        return open_for_tests(store).ask_without_key().get("x-amz-bucket-region", "")
    return ""


def _get_key_id(key: str) -> str:
    return key.rpartition(":")[2].removeprefix("key/")


def _may_be_same_key(default_key: str, seal_key: str) -> bool:
    ids = [_get_key_id(key) for key in (default_key, seal_key)]
    return all(ids) and (ids[0] == ids[1] or any(map(_is_alias, ids)))


def _is_alias(key: str) -> bool:
    """An alias can stand for any key, like an unknown one."""
    return _get_key_id(key).startswith(("alias/", "?"))


def _choose_encryption(store: StoreSpec, choices: list[Options]) -> StoreSpec:
    if not store.has_credentials:
        return store | choices[0 if "kms_key_id" in choices[0] else -1]
    for choice in choices[:-1]:
        with suppress(S3Error):
            if _try_upload(store | choice):
                return store | choice
    _try_upload(store | choices[-1])
    return store | choices[-1]


def _describe_fallback(store: StoreSpec, default_key: str | None, may_be_seal_key: bool) -> str:
    """Return why the snapshots do not use the default key of their bucket, or ""."""
    if store["server_side_encryption"] != "AES256" or default_key == "":
        return ""
    start = f"The snapshots in {store.label} are encrypted with AES256"
    if default_key is None:
        return f"{start}, because the bucket's default encryption cannot be read. To use a KMS key, {_SET_KEY}."
    if may_be_seal_key:
        return f"{start}, because the bucket's default key may be Vault's seal key. To use another key, {_SET_KEY}."
    return (
        f"{start}, because a test upload with the bucket's default key {default_key} has failed. To use that key, "
        f"allow kms:GenerateDataKey and kms:Decrypt on it, and {_SET_KEY}."
    )


def _try_upload(store: StoreSpec) -> bool:
    return try_upload(open_for_tests(store), store)
