# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find out whether the key of a node, or that of a kit, can destroy the backups. No test destroys anything."""

from __future__ import annotations

import secrets
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any, cast

from ....base.errors import S3Error, StoreError
from ....report.model import Fix, Note
from ....report.risks import Risk
from ....settings.declaration import Options
from ...stores import open_store
from ...stores.credentials import is_refusal
from ...stores.lock_probe import is_allowed, probe_lock, read_probe
from ...stores.objects import ObjectStore
from ...stores.s3_encryption import open_for_tests, try_upload
from ...stores.s3_lock import read_lock_settings
from ...stores.sdk import SdkStore
from ...stores.spec import StoreSpec
from ..for_kit.saved_agent import KIT_KEY

UNLOCKED_STORE, WRITING_KIT_KEY = "unlocked_store", "writing_kit_key"
ACCEPTED = "vault_protect_accepted_risks"
"""The kit's variable. It has an item from `describe_acceptance` for each of these risks that the estate has."""


def describe_acceptance(name: str, stores: Sequence[StoreSpec]) -> str:
    """Return the kit's record of an accepted risk, which does not count for other stores."""
    return f"{name} in {', '.join(sorted(store.label for store in stores))}"


def lacks_first_lock(store: StoreSpec) -> bool:
    """Return whether a bucket can lock, but no probe has seen a lock yet. Its newest snapshot then has none."""
    with suppress(StoreError):
        if store["type"] == "s3" and read_lock_settings(open_for_tests(store)):
            probe = read_probe(open_store(store))
            return not (probe and probe.is_locked)
    return False


def iter_store_risks(stores: Sequence[StoreSpec], report: Callable[[Note], None], *, may_write: bool) -> Iterator[Risk]:
    """Yield a risk unless one of the stores keeps its snapshots from an intruder on a node."""
    weaknesses = [_find_weakness(store, report, may_write=may_write) for store in stores]
    if all(weaknesses):
        text = f"An intruder on a node may be able to destroy the cluster and its backups. {' '.join(weaknesses)}"
        advice = "Use an S3 bucket with Object Lock, and give the agents a key with only the printed policy."
        if any(store["type"] in ("gcs", "azure") for store in stores):
            advice = "Set a locked retention policy, or add object_lock_mode=COMPLIANCE and object_lock_days."
        yield Risk(UNLOCKED_STORE, text, Fix(advice))


def _find_weakness(store: StoreSpec, report: Callable[[Note], None], *, may_write: bool) -> str:
    if store.is_directory:
        return f"{store.label} is a directory, which has neither a lock nor versions."
    if store.get("object_lock_mode") == "COMPLIANCE" and store.get("on_missing_protection") != "warn":
        # A backup fails without this lock.
        return ""
    try:
        if store["type"] == "s3":
            return _test_bucket(store, report, may_write=may_write)
        # The wrappers of a store pass these members on.
        objects: SdkStore = cast("Any", open_store({**store, "retries": 0, "timeout": 10}))
        with objects.explain("read the settings"):
            # On these services, the permission to delete an object also deletes its versions.
            return "" if objects.is_protected() else f"{store.label} has no retention policy that binds the agents."
    except StoreError as error:
        return f"The protection of {store.label} is not known. {error}"


def _test_bucket(store: StoreSpec, report: Callable[[Note], None], *, may_write: bool) -> str:
    bucket = open_for_tests(store)
    can_lock = bool(read_lock_settings(bucket))
    is_testable = store.has_credentials and may_write
    try:
        if not can_lock and bucket.send("get_bucket_versioning", "read the versioning").get("Status") != "Enabled":
            return f"{store.label} has neither Object Lock nor versioning."
    except S3Error:
        if not is_testable:
            raise
    # Only the agents can test the role of their nodes.
    probe = probe_lock(open_store(store)) if is_testable else read_probe(open_store(store))
    if probe and probe.can_destroy:
        return f"The agents' key has destroyed a test object in {store.label}, or has lifted its lock."
    if probe and not probe.is_locked:
        cause = (
            "Allow s3:PutObjectRetention for the agents" if can_lock else "Enable Object Lock, with the printed policy"
        )
        report(Note(f"The snapshots in {store.label} have versions, but no lock. {cause}."))
    return ""


def iter_kit_risks(stores: Sequence[StoreSpec], kit_key: Options) -> Iterator[Risk]:
    """Yield a risk if a copy of the kit can change a store. `kit_key` replaces the key of the first one."""
    writable = [store.label for store in stores[1 if kit_key else 0 :] if store.has_credentials]
    sentences = [f"The kit has the agents' key for {', '.join(writable)}."] if writable else []
    if kit_key:
        try:
            if ability := _find_ability(stores[0].merge(kit_key)):
                sentences.append(f"The kit's key for {stores[0].label} can {ability}.")
        except StoreError as error:
            sentences.append(f"It is not known whether the kit's key only reads. {error}")
    if sentences:
        text = f"A thief with the kit and its password may be able to delete snapshots. {' '.join(sentences)}"
        advice = f"Create a key that only reads the first store, and add -e {KIT_KEY}=ask."
        yield Risk(WRITING_KIT_KEY, text, Fix(advice if stores[0].has_credentials or kit_key else ""))


def _find_ability(store: Mapping[str, Any]) -> str:
    """Return the change that the key may make, or "". The requests name an object that does not exist."""
    objects: ObjectStore = cast("Any", open_store(store))
    name = f"custodes-access-check-{secrets.token_hex(8)}"
    if store["type"] == "s3":
        bucket = open_for_tests(store)
        if _succeeds(lambda: try_upload(bucket, {**store, "object_lock_mode": None})):
            return "write"
        if is_allowed(bucket, "delete_object", Key=objects.prefix + name, VersionId="null"):
            return "delete versions"
    return "delete" if _succeeds(lambda: objects.delete_file(name)) else ""


def _succeeds(request: Callable[[], object]) -> bool:
    try:
        request()
    except StoreError as error:
        if is_refusal(error):
            return False
        raise
    return True
