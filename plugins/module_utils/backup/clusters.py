# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find out whether the snapshots from which ``latest`` chooses are those of one cluster."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from datetime import timedelta

from ..base.errors import FileError, SnapshotCorruptError
from ..snapshot.keys import Keys
from ..snapshot.manifest import Manifest
from ..snapshot.passport import Passport, get_passport, have_other_nodes
from .catalog import MAX_COMPARED, Copy, isolate_store
from .fetch import FetchResult

RECENT = timedelta(days=2)
"""A job that has stored a snapshot in this time before the chosen one still runs, even if it runs only nightly."""


def describe_other_cluster(found: FetchResult, candidates: int) -> str:
    """Return the reason why the chosen snapshot may not be the one that is meant, or ""."""
    for copy in _list_rivals(found, candidates):
        try:
            is_other = _is_from_other_cluster(found, copy)
        except (FileError, SnapshotCorruptError):
            # A recovery could not use this copy either.
            continue
        if is_other:
            return (
                f"{found.copy.entry.name} in {found.copy.store.label} and {copy.entry.name} in {copy.store.label} are "
                "from different clusters, and nothing says which one is meant. Set vault_recovery_snapshot to the "
                "name or the path of the right snapshot. Then give each cluster its own prefix or directory."
            )
    return ""


def _list_rivals(found: FetchResult, candidates: int) -> list[Copy]:
    """Return the next candidates, and the newest snapshot of each other job. One job may run far more often."""
    chosen = found.copy.entry
    others = [copy for copy in found.alternatives if copy.entry.name != chosen.name]
    recent = [copy for copy in others if copy.entry.taken_at > chosen.taken_at - RECENT]
    rivals = [*others[: candidates - 1], *_list_newest_of_each_job(recent)]
    return list(dict.fromkeys(rivals))[:MAX_COMPARED]


def _list_newest_of_each_job(copies: Sequence[Copy]) -> Iterator[Copy]:
    jobs = set()
    for copy in copies:
        job = _get_job(copy)
        if job not in jobs:
            jobs.add(job)
            yield copy


def _get_job(copy: Copy) -> str:
    """The names of one job differ only in a time, which begins with at least four digits."""
    return re.sub(r"[0-9]{4}[0-9TZ._:/+-]*", "", copy.entry.name)


def _is_from_other_cluster(found: FetchResult, copy: Copy) -> bool:
    manifest: Manifest = (copy.manifest() if copy.entry.has_manifest else None) or {}
    if manifest.get("flagged"):
        return False
    own_id, other_id = (found.manifest or {}).get("cluster_id"), manifest.get("cluster_id")
    if own_id and other_id:
        return own_id != other_id
    own = _complete(get_passport(found.to_dict()), found.copy)
    if not own["cluster_mark"]:
        return False
    other = _complete(get_passport(manifest), copy)
    if other["cluster_mark"] not in ("", own["cluster_mark"]):
        return True
    # If one job has written both, its cluster has moved to new nodes. Otherwise, one cluster is a copy of the other.
    return have_other_nodes(own, other) and _get_job(copy) != _get_job(found.copy)


def _complete(passport: Passport, copy: Copy) -> Passport:
    return passport if passport["cluster_mark"] else read_keys(copy).passport


def read_keys(copy: Copy) -> Keys:
    """Download only the start of a snapshot. Raises SnapshotCorruptError and FileError."""
    with isolate_store(copy.store), copy.store.reader(copy.entry.name) as chunks:
        return Keys.read(chunks)
