# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Choose a snapshot although someone has deleted or overwritten it, if its store keeps earlier versions.

A lock protects only a version, so a thief with the backup's credentials can still hide it in these two ways.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from datetime import datetime

from ...base.errors import FileError, RefusedError, SnapshotError
from ..snapshot.authentication import Voucher
from ..snapshot.names import SUFFIX, UNKNOWN_TIME, cluster_in_name
from ..stores.base import Store
from .copies import isolate_store
from .fetch import FetchResult

Fetch = Callable[[Sequence[Store]], FetchResult]
"""Chooses a snapshot in these stores. Raises the errors of `fetch.fetch`."""


def fetch_despite_tampering(stores: Sequence[Store], fetch_from: Fetch) -> FetchResult:
    """Return the choice among the snapshots and their earlier versions. An intact current version comes first."""
    try:
        found = fetch_from(stores)
    except SnapshotError as error:
        earlier, refusals = open_earlier(stores, UNKNOWN_TIME, "")
        if not earlier:
            error.args = (" ".join([str(error), *refusals]),)
            raise
    else:
        earlier = _open_newer(stores, found)
        if not earlier:
            return found
    found = fetch_from([*stores, *earlier])
    found.is_earlier_version = found.copy.store in earlier
    if found.is_earlier_version and _may_be_pruned(found, stores):
        name = found.copy.entry.name
        found.doubts.append(f"{name} was deleted, probably by the retention. This run uses an earlier version of it.")
    elif found.is_earlier_version:
        found.tampering = (
            f"The store {found.copy.store.label} was tampered with: {found.copy.entry.name} was deleted or "
            "overwritten, and only an earlier version of it is intact. Find out who did that. Unless it was an "
            "operator, replace the store's credentials."
        )
    return found


def _may_be_pruned(found: FetchResult, stores: Sequence[Store]) -> bool:
    """The retention overwrites nothing, and deletes only a snapshot that has a newer one."""
    if found.request.wants_newest:
        return False
    entry = found.copy.entry
    try:
        current = [one for store in stores if store.label == found.copy.store.label for one in store.list_snapshots()]
    except FileError:
        return False
    return all(one.name != entry.name for one in current) and any(one.taken_at > entry.taken_at for one in current)


def _open_newer(stores: Sequence[Store], found: FetchResult) -> list[Store]:
    """Return the earlier versions that may be newer than the found snapshot. The retention deletes only older ones."""
    unreachable = {one["store"] for one in found.unreachable}
    reachable = [store for store in stores if store.label not in unreachable]
    entry = found.copy.entry
    if found.keyring.keys and found.vouched_by is not Voucher.KEY:
        # The date of a forged snapshot must not hide the authentic ones that its writer has deleted.
        earlier, _refusals = open_earlier(reachable, UNKNOWN_TIME, "")
        return earlier
    # The names of one backup sort by time, so its listing can skip all older snapshots.
    start = entry.name.removesuffix(SUFFIX) if found.manifest and cluster_in_name(entry.name) else ""
    earlier, _refusals = open_earlier(reachable, entry.taken_at, start)
    return earlier


def open_earlier(stores: Sequence[Store], since: datetime, start: str) -> tuple[list[Store], list[str]]:
    """Return the stores with the earlier versions, and a sentence for each store that has refused to list them."""
    earlier: list[Store] = []
    refusals = []
    for store in stores:
        try:
            with isolate_store(store):
                earlier += store.open_earlier(since, start)
        except RefusedError:
            is_s3 = store.label.startswith("s3://")
            access = "s3:ListBucketVersions and s3:GetObjectVersion" if is_s3 else "the permissions to list and read"
            refusals.append(
                f"{store.label} refuses to list earlier versions. If snapshots were deleted or overwritten there, use "
                f"credentials with {access}."
            )
        except FileError:
            # Not every service has versions.
            continue
    return earlier, refusals
