# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""List the snapshots in one or more stores."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any

from ..host.files import FileError
from ..text import escape_line
from .errors import RefusedError, StoreError
from .stores.base import Store, StoredSnapshot

MAX_CLOCK_SKEW = timedelta(days=1)
"""A snapshot dated further in the future than this indicates an incorrect clock."""

MAX_UNREADABLE_MANIFESTS = 3
"""This many consecutive unreadable manifests indicate a problem with the store itself."""


@dataclass(frozen=True)
class Copy:
    """A snapshot in one of the stores."""

    store: Store
    entry: StoredSnapshot

    def manifest(self) -> dict[str, Any] | None:
        """Return the manifest of the snapshot. Raises FileError."""
        return self.store.read_manifest(self.entry.name)


def list_copies(stores: Sequence[Store], name: str | None = None) -> tuple[list[Copy], list[dict[str, str]]]:
    """Return all copies in all stores, and the stores that could not be read.

    If a store refuses the listing and `name` is set, only that snapshot is looked up in the store.
    Raises FileError if no store could be read.
    """
    copies: list[Copy] = []
    unreachable = []
    for store in stores:
        try:
            copies += [Copy(store, entry) for entry in _list_or_look_up(store, name)]
        except FileError as error:
            unreachable.append({"store": store.label, "problem": str(error)})
    if len(unreachable) == len(stores):
        reasons = " ".join(f"[{failure['store']}] {failure['problem']}" for failure in unreachable)
        raise StoreError(f"Cannot read any store: {reasons or 'the list of stores is empty'}")
    return copies, unreachable


def _list_or_look_up(store: Store, name: str | None) -> list[StoredSnapshot]:
    try:
        return store.list_snapshots()
    except RefusedError as refusal:
        if name is None:
            raise
        try:
            return [store.look_up(name)]
        except FileError as error:
            raise StoreError(f"{refusal} {error}") from error


def find_future_dated(entries: Iterable[StoredSnapshot], now: datetime) -> list[StoredSnapshot]:
    """Return the snapshots whose name contains a future timestamp."""
    return [entry for entry in entries if entry.taken_at > now + MAX_CLOCK_SKEW]


def sort_newest_first(copies: Iterable[Copy], now: datetime, *, verified_only: bool = True) -> list[Copy]:
    """Sort copies, newest first. Copies of the same snapshot keep their order.

    Args:
        verified_only: leave out copies without a manifest, which were never verified in their store.

    If a snapshot is dated in the future, the clock is wrong on this host or on the host that took the snapshot. The
    Raft index decides the order in that case, because it only increases. A future-dated snapshot sorts first if its
    index is higher than the index of the newest snapshot with a plausible date. Otherwise, it sorts last.
    """
    sorted_copies = [copy for copy in copies if copy.entry.has_manifest or not verified_only]
    sorted_copies.sort(key=lambda copy: (copy.entry.taken_at, copy.entry.name), reverse=True)
    future = [copy for copy in sorted_copies if copy.entry.taken_at > now + MAX_CLOCK_SKEW]
    past = sorted_copies[len(future) :]
    if not future or not past:
        return sorted_copies
    index = next((value for value in map(_read_index, past) if value is not None), -1)
    newer_by_index = [copy for copy in future if (_read_index(copy) or 0) > index]
    return [*newer_by_index, *past, *(copy for copy in future if copy not in newer_by_index)]


def iter_valid_copies(copies: Iterable[Copy], now: datetime) -> Iterator[tuple[Copy, dict[str, Any]]]:
    """Yield the valid snapshots (verified and not flagged) with their manifests, newest first. Reads manifests lazily.

    Raises:
        FileError: MAX_UNREADABLE_MANIFESTS manifests in a row cannot be read.
    """
    failure_count = 0
    for copy in sort_newest_first(copies, now):
        try:
            manifest = copy.manifest()
        except FileError:
            failure_count += 1
            if failure_count >= MAX_UNREADABLE_MANIFESTS:
                raise
            continue
        failure_count = 0
        if manifest is not None and not manifest.get("flagged"):
            yield copy, manifest


def summarize_stores(stores: Sequence[Store], limit: int, now: datetime) -> dict[str, Any]:
    """Return the snapshots and the state of the stores.

    Args:
        limit: maximum number of copies to describe. Each copy requires one request.

    Raises:
        FileError: no store can be read.
    """
    copies, unreachable = list_copies(stores)
    unverified = [copy for copy in copies if not copy.entry.has_manifest]
    unverified.sort(key=lambda copy: (copy.entry.taken_at, copy.entry.name), reverse=True)
    descriptions = [_describe(copy) for copy in [*sort_newest_first(copies, now), *unverified][: max(limit, 0)]]
    latest = next((_describe(copy) for copy, _manifest in iter_valid_copies(copies, now)), None)
    problems = {failure["store"]: failure["problem"] for failure in unreachable}
    return {
        "latest": latest,
        "snapshots": sorted(
            descriptions, key=lambda snapshot: (not snapshot["verified"], snapshot["flagged"] is not None)
        ),
        "table": _format_table(descriptions, len(copies), now),
        "stores": [_describe_store(store, copies, problems.get(store.label)) for store in stores],
    }


def _format_table(descriptions: Sequence[dict[str, Any]], total: int, now: datetime) -> list[str]:
    """Return one line for each copy, newest first. The name of a snapshot contains its cluster and its time."""
    rows = [["SNAPSHOT", "AGE", "SIZE", "SEAL", "STATUS", "STORE"]]
    for snapshot in sorted(descriptions, key=lambda snapshot: snapshot["taken_at"], reverse=True):
        days, minutes = divmod((now - datetime.fromisoformat(snapshot["taken_at"])) // timedelta(minutes=1), 24 * 60)
        age = "future" if days < 0 else f"{days}d {minutes // 60}h" if days else f"{minutes // 60}h {minutes % 60}m"
        size = (
            f"{snapshot['size'] / 2**20:.1f} MiB"
            if snapshot["size"] >= 2**20
            else f"{snapshot['size'] / 2**10:.0f} KiB"
        )
        manifest = snapshot["manifest"] or {}
        status = "escrow" if manifest.get("escrow_of") else "verified" if snapshot["verified"] else "no manifest"
        if snapshot["verified"] and manifest.get("size") != snapshot["size"]:
            status = "wrong size"
        status = "unreadable manifest" if snapshot["problem"] else "flagged" if snapshot["flagged"] else status
        rows.append([snapshot["name"], age, size, manifest.get("seal_type") or "unknown", status, snapshot["store"]])
    if len({snapshot["store"] for snapshot in descriptions}) < 2:
        rows = [row[:-1] for row in rows]
    rows = [[escape_line(cell) for cell in row] for row in rows]
    widths = [max(map(len, column)) for column in zip(*rows)]
    lines = ["  ".join(cell.ljust(width) for cell, width in zip(row, widths)).rstrip() for row in rows]
    return [*lines, f"{len(descriptions)} of {total} snapshots. Each status was recorded at backup time."]


def _describe_store(store: Store, copies: list[Copy], problem: str | None) -> dict[str, Any]:
    entries = [copy.entry for copy in copies if copy.store is store]
    warnings = []
    if problem is None:
        try:
            warnings = store.warnings()
        except FileError as error:
            warnings = [f"The store's protection settings could not be checked: {error}"]
    return {
        "store": store.label,
        "problem": problem,
        "count": len(entries),
        "unverified": sum(not entry.has_manifest for entry in entries),
        "size": sum(entry.size for entry in entries),
        "warnings": warnings,
    }


def _describe(copy: Copy) -> dict[str, Any]:
    problem, manifest = None, None
    try:
        manifest = copy.manifest() if copy.entry.has_manifest else None
    except FileError as error:
        problem = str(error)
    return {
        "name": copy.entry.name,
        "store": copy.store.label,
        "taken_at": copy.entry.taken_at.isoformat(timespec="seconds"),
        "size": copy.entry.size,
        "verified": manifest is not None,
        "flagged": (manifest or {}).get("flagged"),
        "problem": problem,
        "manifest": manifest,
    }


def _read_index(copy: Copy) -> int | None:
    try:
        index = (copy.manifest() or {}).get("index")
    except FileError:
        return None
    return index if isinstance(index, int) else None
