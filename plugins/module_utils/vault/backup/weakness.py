# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find out whether a store keeps its snapshots from an intruder on a node. The controller and the agent both can."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, cast

from ...base.errors import S3Error, StoreError
from ...report.model import Fix, Note
from ..stores import open_store
from ..stores.lock_probe import probe_lock, read_probe
from ..stores.s3_encryption import open_for_tests
from ..stores.s3_lock import MODE, BucketRule, read_lock_settings
from ..stores.sdk import SdkStore
from ..stores.spec import StoreSpec
from .lock_times import get_longest_days
from .settings import Destination

UNLOCKED_STORE = "unlocked_store"


def describe_exposure(weaknesses: Sequence[str]) -> str:
    """Return the text of the risk UNLOCKED_STORE from the weakness of each store, or "" if one store has none."""
    if not all(weaknesses):
        return ""
    return f"An intruder on a node may be able to destroy the cluster and its backups. {' '.join(weaknesses)}"


def find_own_exposure(destinations: Sequence[Destination]) -> str:
    """Return `describe_exposure` for the agent on this host, after a test with its own key or role."""
    weaknesses = []
    for destination in destinations:
        try:
            weaknesses.append(find_weakness(destination.options, lambda _note: None, may_write=True))
        except StoreError as error:
            weaknesses.append(f"The protection of {destination.store.label} is not known. {error}")
    return describe_exposure(weaknesses)


def find_weakness(store: StoreSpec, report: Callable[[Note], None], *, may_write: bool) -> str:
    """Return why the agents can destroy the snapshots in a store, or "". Raises StoreError if that is not known.

    Args:
        may_write: the caller acts as the agents do, and may store a test object.
    """
    if store.is_directory:
        return (
            f"{store.label} is a directory, which has neither a lock nor versions. Unless it is a mount from another "
            "machine, the snapshots are also lost with the nodes."
        )
    if store.get("object_lock_mode") == "COMPLIANCE" and store.get("on_missing_protection") != "warn":
        # A backup fails without this lock.
        return ""
    if store["type"] == "s3":
        return _test_bucket(store, report, may_write=may_write)
    # The wrappers of a store pass these members on.
    objects: SdkStore = cast(Any, open_store(store | {"retries": 0, "timeout": 10}))
    with objects.explain("read the settings"):
        # On these services, the permission to delete an object also deletes its versions.
        return "" if objects.is_protected() else f"{store.label} has no retention policy that binds the agents."


def _test_bucket(store: StoreSpec, report: Callable[[Note], None], *, may_write: bool) -> str:
    bucket = open_for_tests(store)
    settings = read_lock_settings(bucket) or {}
    can_lock, rule = bool(settings), BucketRule.from_settings(settings)
    if rule.mode != MODE and not store.get("object_lock_mode") and rule.days < get_longest_days(store):
        text = (
            f"The default retention of {store.label} locks the snapshots for only {rule.days:g} day(s). The agents "
            f"do not lengthen it, because no one can lift a lock in the mode {rule.mode}."
        )
        report(Note(text, Fix("For a longer lock, add object_lock_mode and object_lock_days to vault_store.")))
    try:
        if not can_lock and bucket.send("get_bucket_versioning", "read the versioning").get("Status") != "Enabled":
            return f"{store.label} has neither Object Lock nor versioning."
    except S3Error:
        if not may_write:
            raise
    # Only the agents can test the role of their nodes.
    probe = probe_lock(open_store(store)) if may_write else read_probe(open_store(store))
    if probe and probe.can_destroy:
        return f"The agents' key has destroyed a test object in {store.label}, or has lifted its lock."
    if probe and not probe.is_locked:
        cause = "Allow s3:PutObjectRetention for the agents" if can_lock else "Enable Object Lock"
        report(Note(f"The snapshots in {store.label} have versions, but no lock. {cause}."))
    return ""
