# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Describe the snapshots and the state of the stores for the operator, as data and as a table."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from datetime import datetime, timedelta
from typing import Any

from ...base.errors import FileError, SnapshotError
from ...base.text import escape_line
from ...base.times import parse_datetime
from ...report.charts import duration
from ..snapshot.authentication import Keyring
from ..snapshot.manifest import Manifest
from ..snapshot.names import UNKNOWN_TIME, format_taken_at
from ..stores.base import Store
from .choice import CANDIDATES
from .copies import (
    MAX_COMPARED,
    Authenticity,
    Copy,
    describe_ignored,
    get_recorded_time,
    isolate_store,
    iter_valid_copies,
    sort_newest_first,
)
from .fetch import preview
from .inventory import Inventory, take_inventory
from .log_listing import LogListing, parse_span
from .trials.restore_tests import read_restore_test

Check = Callable[[Store], list[str]]


def summarize_stores(
    stores: Sequence[Store], limit: int, now: datetime, events: str | None = None, check: Check = lambda _store: []
) -> dict[str, Any]:
    """Return the snapshots and the state of the stores.

    Args:
        limit: maximum number of copies to describe. Each copy requires one request.
        events: START or START/END, to list the notable changes in the archived log.
        check: returns further warnings about a store.

    Raises:
        FileError: no store can be read.
        ConfigError: `events` is invalid.
    """
    inventory = take_inventory(stores, limit=max(limit, MAX_COMPARED))
    copies, unreachable = inventory.copies, inventory.unreachable
    # Newer snapshots of other tools may take up to half of a full list.
    shown = sort_newest_first(copies, now)[: max(limit, 0)]
    oldest = shown[-1].entry.taken_at if shown and len(shown) == limit else None
    newer = [copy for copy in inventory.foreign if oldest and copy.entry.taken_at > oldest][: limit // 2]
    shown = [*shown[: len(shown) - len(newer)], *inventory.foreign][: max(limit, 0)]
    authenticity = Authenticity(sort_newest_first(copies, now), Keyring.of(stores))
    descriptions = [_describe(copy, authenticity) for copy in shown]
    problems = {failure["store"]: failure["problem"] for failure in unreachable}
    for store in stores:
        try:
            # This finds a store that lists its snapshots, but cannot return their manifests.
            next(iter_valid_copies((copy for copy in copies if copy.store is store), now), None)
        except FileError as error:
            problems[store.label] = str(error)
            if len(problems) == len(stores):
                raise
    latest, skipped = _predict_choice([store for store in stores if store.label not in problems], authenticity, now)
    periods, changes, log_lines = _list_logs(stores, inventory, events, now)
    return {
        "periods": periods,
        "events": changes,
        "latest": latest,
        "snapshots": sorted(
            descriptions,
            key=lambda snapshot: (
                not snapshot["verified"],
                snapshot["authentic"] is False,
                snapshot["flagged"] is not None,
            ),
        ),
        "table": [
            *_format_table(descriptions, len(copies), now),
            *skipped,
            *log_lines,
            *(f"The store {label} was not listed completely. {escape_line(text)}" for label, text in problems.items()),
            *describe_missing(stores),
            *inventory.notes,
            *describe_ignored(stores),
        ],
        "stores": [
            {
                **_describe_store(store, copies, problems.get(store.label), check),
                "ignored": inventory.ignored[store.label],
            }
            for store in stores
        ],
    }


def _predict_choice(
    stores: Sequence[Store], authenticity: Authenticity, now: datetime
) -> tuple[dict[str, Any] | None, list[str]]:
    """Return the snapshot that ``latest`` means, and the lines about newer ones. No snapshot is downloaded."""
    try:
        found = preview(stores, CANDIDATES, now, max_bytes=0)
    except (SnapshotError, FileError):
        return None, []
    if found.manifest is None and found.copy.entry.taken_at == UNKNOWN_TIME:
        return None, []
    skipped = [*found.describe_skipped(), *filter(None, [found.unauthentic])]
    return _describe(found.copy, authenticity), [f"'latest' means {found.title}.", *skipped] if skipped else []


def describe_missing(stores: Sequence[Store]) -> list[str]:
    """Return one sentence for each store whose last listing found no directory. The first backup creates it."""
    return [
        f"The store {store.label} does not exist on this host. Check its path and its mount."
        for store in stores
        if getattr(store, "lacks_directory", False)
    ]


def _format_table(descriptions: Sequence[dict[str, Any]], total: int, now: datetime) -> list[str]:
    """Return one line for each copy, newest first. The name of a snapshot contains its cluster and its time."""
    rows = [["SNAPSHOT", "AGE", "SIZE", "SEAL", "STATUS", "STORE"]]
    for snapshot in sorted(descriptions, key=lambda snapshot: snapshot["taken_at"] or "", reverse=True):
        age = _format_age(now - parse_datetime(snapshot["taken_at"])) if snapshot["taken_at"] else "unknown"
        size = (
            f"{snapshot['size'] / 2**20:.1f} MiB"
            if snapshot["size"] >= 2**20
            else f"{snapshot['size'] / 2**10:.0f} KiB"
        )
        manifest = snapshot["manifest"] or {}
        status = "escrow" if manifest.get("escrow_of") else "verified" if snapshot["verified"] else "no manifest"
        if snapshot["verified"] and snapshot["size"] not in (manifest.get("size"), manifest.get("stored_size")):
            status = "wrong size"
        status = status if snapshot["size"] or snapshot["verified"] else "empty"
        status = "unreadable manifest" if snapshot["problem"] else "flagged" if snapshot["flagged"] else status
        status += {True: ", authentic", False: ", NOT AUTHENTIC", None: ""}[snapshot["authentic"]]
        status += f", restore test {snapshot['restore_test']['result']}" if snapshot["restore_test"] else ""
        rows.append([snapshot["name"], age, size, manifest.get("seal_type") or "unknown", status, snapshot["store"]])
    if len({snapshot["store"] for snapshot in descriptions}) < 2:
        rows = [row[:-1] for row in rows]
    rows = [[escape_line(cell) for cell in row] for row in rows]
    widths = [max(map(len, column)) for column in zip(*rows)]
    lines = ["  ".join(cell.ljust(width) for cell, width in zip(row, widths)).rstrip() for row in rows]
    return [*lines, f"{len(descriptions)} of {total} snapshots. Each status was recorded at backup time."]


def _format_age(age: timedelta) -> str:
    return "future" if age < timedelta(0) else duration(age.total_seconds())


def _describe_store(store: Store, copies: list[Copy], problem: str | None, check: Check) -> dict[str, Any]:
    entries = [copy.entry for copy in copies if copy.store is store]
    weaknesses = []
    if problem is None:
        try:
            with isolate_store(store):
                weaknesses = store.list_weaknesses() + check(store)
        except FileError as error:
            weaknesses = [f"The store's protection settings could not be checked: {error}"]
    return {
        "store": store.label,
        "problem": problem,
        "count": len(entries),
        "unverified": sum(not entry.has_manifest for entry in entries),
        "size": sum(entry.size for entry in entries),
        "warnings": weaknesses + describe_missing([store]) + describe_ignored([store]),
    }


def _judge_authenticity(copy: Copy, manifest: Manifest | None, authenticity: Authenticity) -> bool | None:
    """Return None if the run has no key, or nothing shows that the snapshot should be authentic."""
    if authenticity.keyring.authenticates(manifest):
        return True
    return False if manifest is not None and authenticity.find_objection(copy, manifest) else None


def _describe(copy: Copy, authenticity: Authenticity) -> dict[str, Any]:
    problem, manifest = None, None
    try:
        manifest = copy.compared_manifest(authenticity.keyring) if copy.entry.has_manifest else None
    except FileError as error:
        problem = str(error)
    return {
        "name": copy.entry.name,
        "store": copy.store.label,
        "taken_at": format_taken_at(get_recorded_time(manifest or {}) or copy.entry.taken_at),
        "size": copy.entry.size,
        "verified": manifest is not None,
        "authentic": _judge_authenticity(copy, manifest, authenticity),
        "flagged": (manifest or {}).get("flagged"),
        "problem": problem,
        "manifest": manifest,
        "restore_test": read_restore_test(copy.store, copy.entry, manifest, authenticity.keyring),
    }


def _list_logs(
    stores: Sequence[Store], inventory: Inventory, events: str | None, now: datetime
) -> tuple[list[Any], list[Any], list[str]]:
    """Return the periods, the events, and the lines for the table."""
    log = LogListing(parse_span(events) if events else None)
    for store in (store for store in stores if store.label in inventory.with_log):
        try:
            with isolate_store(store):
                log.add(store, {copy.entry.name for copy in inventory.own if copy.store is store}, now.timestamp())
        except FileError as error:
            log.lines.append(f"The archived log was not listed completely. {error}")
    return log.periods, log.events, [*log.format()]
