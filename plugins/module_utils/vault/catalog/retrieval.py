# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Choose a snapshot as a recovery does: from one cluster, and despite tampering."""

from __future__ import annotations

from collections.abc import Sequence

from ...base.errors import MixedClustersError, SnapshotError
from ...base.times import format_time
from ..stores.base import Store
from .clusters import Neighbors, Seen, add_passport, advise, describe_rivals, is_same_line, read_sample
from .fetch import FetchResult
from .log_offers import check_rival_log
from .passed_over import omit_described
from .tampering import Fetch, fetch_despite_tampering


def choose_in_stores(stores: Sequence[Store], candidates: int, fetch_from: Fetch) -> FetchResult:
    """Return the chosen snapshot. Raises the errors of `fetch_from` and of `require_one_cluster`."""
    return require_one_cluster(fetch_despite_tampering(stores, fetch_from), candidates)


def describe_compared(*snapshots: FetchResult) -> list[str]:
    """Return the lines about the choice of the states in a comparison."""
    lines = [line for one in snapshots for line in one.describe_skipped()]
    lines += [f"Compared {one.title}." for one in snapshots if one.replay]
    lines += [note for one in snapshots for note in omit_described(one.log_notes, one.to_dict())]
    return list(dict.fromkeys(lines))


def require_one_cluster(found: FetchResult, candidates: int) -> FetchResult:
    """Return the snapshot.

    Raises:
        MixedClustersError: only its age sets it apart from one of another cluster.
        SnapshotError: a recovery has replaced its history.
    """
    if not found.alternatives:
        return found
    chosen = Seen.of(found.copy, {**(found.manifest or {}), "passport": found.to_dict()["passport"]})
    if not chosen.identity.cluster_id:
        chosen = add_passport(chosen)
    neighbors = Neighbors(chosen, found.alternatives, candidates, found.rejected_copies)
    if rival := neighbors.find_rival(found.seal_type):
        error = MixedClustersError(
            f"Cannot choose a snapshot: {describe_rivals(chosen, rival)} Request the right one by its name or path "
            f"(in a recovery: vault_recovery_snapshot). {advise(chosen.identity, rival.identity)}"
        )
        raise found.refuse(error)
    _refuse_abandoned(found)
    found.possible_copy = neighbors.describe_possible_copy()
    check_rival_log(found)
    if found.possible_copy:
        found.doubts.append(f"{found.possible_copy} If it is a copy, request the right snapshot by name.")
    found.alternatives = [copy for copy in found.alternatives if not neighbors.line.is_named_like_copy(copy.entry.name)]
    return found


def _refuse_abandoned(found: FetchResult) -> None:
    for newer in read_sample(found.rejected_copies, 1):
        restored_at = newer.identity.restored_at
        is_damaged = not newer.manifest.get("flagged") and newer.copy.entry.name != found.copy.entry.name
        is_own = is_same_line(found.manifest or {}, newer.manifest)
        if is_damaged and is_own and found.moment.timestamp() < restored_at:
            error = SnapshotError(
                f"Cannot choose a snapshot: {newer.copy.entry.name} is not usable, and {found.title} is from before "
                f"the recovery at {format_time(restored_at)}, so it may have writes that the recovery has undone. "
                "The cluster was not changed. Request a snapshot by name, or a time before that recovery."
            )
            raise found.refuse(error)
