# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find out whether the key of a node, or that of a kit, can destroy the backups. No test destroys anything."""

from __future__ import annotations

import secrets
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from itertools import zip_longest
from typing import Any, cast

from ....base.errors import StoreError
from ....report.model import Fix, Note
from ....report.risks import Risk
from ....settings.declaration import Options
from ...backup.weakness import UNLOCKED_STORE, describe_exposure, find_weakness
from ...kit.former_stores import list_with_keys
from ...stores import open_store
from ...stores.credentials import CREDENTIALS, TEMPORARY_CREDENTIALS, is_refusal
from ...stores.lock_probe import is_allowed, read_probe
from ...stores.objects import ObjectStore
from ...stores.s3_encryption import check_upload, open_for_tests, try_upload
from ...stores.s3_lock import read_lock_settings
from ...stores.spec import StoreSpec
from ..for_kit.saved_agent import KIT_KEY
from .bucket_setup import HOW_TO_GET

WRITING_KIT_KEY, EXPIRING_KEY = "writing_kit_key", "expiring_key"
NO_ACCESS = "because neither the controller nor the kit has access to it"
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


def iter_store_risks(
    stores: Sequence[StoreSpec], report: Callable[[Note], None], *, may_write: bool, kit_keys: Sequence[Options] = ()
) -> Iterator[Risk]:
    """Yield a risk unless one of the stores keeps its snapshots from an intruder on a node.

    Where the agents use a role, the store's item of `kit_keys` reads its settings.
    """
    weaknesses = []
    for store, kit_key in zip_longest(stores, kit_keys):
        reader = store if store.has_credentials else store.merge(kit_key or {})
        weaknesses.append(_find_weakness(reader, report, may_write=may_write and store.has_credentials))
    if text := describe_exposure(weaknesses):
        advice = f"Use an S3 bucket with Object Lock, and give the agents only the policy that {HOW_TO_GET}."
        if any(NO_ACCESS in weakness for weakness in weaknesses):
            advice = f"Give the kit a key that only reads, with -e {KIT_KEY}=ask. That key also reads the settings."
        elif any(store["type"] in ("gcs", "azure") for store in stores):
            advice = "Set a locked retention policy, or add object_lock_mode=COMPLIANCE and object_lock_days."
        yield Risk(UNLOCKED_STORE, text, Fix(advice))


def _find_weakness(store: StoreSpec, report: Callable[[Note], None], *, may_write: bool) -> str:
    try:
        return find_weakness(store, report, may_write=may_write)
    except StoreError as error:
        cause = "" if store.has_credentials else f", {NO_ACCESS}"
        return f"The protection of {store.label} is not known{cause}. {error}"


def iter_expiry_risks(stores: Sequence[StoreSpec]) -> Iterator[Risk]:
    """Yield a risk if one of these stores, with the key of the agents or of the kit, has a key that lasts for hours."""
    labels = dict.fromkeys(store.label for store in stores if any(map(store.get, TEMPORARY_CREDENTIALS)))
    if labels:
        text = f"A key for {', '.join(labels)} is a temporary token. When it expires, the backups or a recovery fail."
        yield Risk(EXPIRING_KEY, text)


def iter_kit_risks(
    stores: Sequence[StoreSpec], kit_keys: Sequence[Options], others: Sequence[StoreSpec] = ()
) -> Iterator[Risk]:
    """Yield a risk if a copy of the kit can change a store.

    Args:
        kit_keys: for each store, the key that replaces the agents' one in the kit, or {}.
        others: the kit's escrow stores.
    """
    writable = [store.label for store, key in zip(stores, kit_keys) if store.has_credentials and not key]
    sentences = [f"The kit has the agents' key for {', '.join(writable)}."] if writable else []
    holders = [*(store.merge(key) for store, key in zip(stores, kit_keys) if key), *others]
    sentences += filter(None, (_test_key(holder, [*stores, *others]) for holder in holders))
    if sentences:
        text = f"A thief with the kit and its password may be able to delete snapshots. {' '.join(sentences)}"
        advice = []
        if writable or any(kit_keys):
            advice.append(f"Create a key that only reads for each store, and add -e {KIT_KEY}=ask.")
        if any(store.has_credentials for store in others):
            advice.append("In vault_escrow_stores, use keys that only read.")
        yield Risk(WRITING_KIT_KEY, text, Fix(" ".join(advice)))


def drop_writing_keys(history: Sequence[StoreSpec], stores: Sequence[StoreSpec], kit_key: Options) -> list[StoreSpec]:
    """Return the former stores with only those keys that are shown to change nothing.

    A recovery also tries the current keys of the same server. A store that is left without any key is forgotten.
    """
    if stores[0].has_credentials and not kit_key:
        # The operator must accept WRITING_KIT_KEY for this kit.
        return list(history)
    kept = []
    for former in history:
        without_key = former.without(CREDENTIALS)
        if not _test_key(former.for_record(), [*stores, *history]):
            kept.append(former)
        elif list_with_keys(without_key, stores):
            kept.append(without_key)
    return kept


def _test_key(holder: StoreSpec, others: Sequence[StoreSpec]) -> str:
    """Return a sentence unless the key of a store only reads, there and in the other stores of its server."""
    places = {holder.identity: holder} | {one.identity: one for one in others if one.identity != holder.identity}
    for place in places.values():
        for store in list_with_keys(place.without(CREDENTIALS), [holder]):
            try:
                if ability := _find_ability(store.for_record()):
                    return f"The kit's key for {holder.label} can {ability} in {store.label}."
            except StoreError as error:
                return f"It is not known whether the kit's key for {holder.label} only reads. {error}"
    return ""


def find_write_refusal(store: StoreSpec) -> str:
    """Return the error if a bucket refuses an upload with its key, or "". Raises StoreError if that is not known."""
    objects: ObjectStore = cast(Any, open_store(store.for_record()))
    try:
        if store["type"] == "s3":
            check_upload(store, objects.prefix)
        else:
            # These services have no upload that can be aborted.
            name = _name_test_object()
            objects.write_file(name, b"")
            with suppress(StoreError):
                objects.delete_file(name)
    except StoreError as error:
        if not is_refusal(error):
            raise
        return str(error)
    return ""


def _name_test_object() -> str:
    return f"custodes-access-check-{secrets.token_hex(8)}"


def _find_ability(store: StoreSpec) -> str:
    """Return the change that the key may make, or "". The requests name an object that does not exist."""
    objects: ObjectStore = cast(Any, open_store(store))
    name = _name_test_object()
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
