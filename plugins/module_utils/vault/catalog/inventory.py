# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Answer which snapshots some stores have, from this collection and from other tools, and what was not searched."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta

from ...base.errors import FileError, RefusedError
from ...base.text import escape_line, join_names
from ..snapshot.manifest import is_manifest
from ..snapshot.names import (
    ESCROW_FOLDER,
    KIT_FOLDER,
    LOG_FOLDER,
    SERVER_FILES_FOLDER,
    UNKNOWN_TIME,
    cluster_in_name,
    estimate_time,
    is_snapshot_name,
)
from ..stores.base import MAX_NAME_BYTES, Listing, Store, is_readable_name
from .copies import MAX_COMPARED, Copy, date_by_header, isolate_store, list_copies, may_affect_one_item, order

MAX_HEADERS = 1000
"""Maximum number of tar headers to read in a store, among the names with a time and among those without."""

_MAX_ZONE_OFFSET = timedelta(hours=14)
_MAX_NAMED = 10
_SIDECAR = re.compile(r"(?i).*(\.(json|md5|sha[0-9]*|sig)|(md5|sha[0-9]*)sums?|\.snap\.[0-9a-f]{16}\.partial)")


@dataclass
class Inventory:
    """The content of some stores.

    Attributes:
        own: copies with a manifest, in the order of the stores. A manifest may still be flagged or damaged.
        foreign: copies without a manifest, newest first, with the time in their tar header or UNKNOWN_TIME.
        unread: the other copies without a manifest. Their time is an estimate from the name, or UNKNOWN_TIME.
        ignored: sentences, by the label of the store, that name the folders and files that were not considered.
        unreachable: stores that could not be read, with ``store`` and ``problem``.
        with_log: labels of the stores that have an archive of the Raft log.
    """

    own: list[Copy]
    unreachable: list[dict[str, str]]
    foreign: list[Copy] = field(default_factory=list)
    unread: list[Copy] = field(default_factory=list)
    ignored: dict[str, list[str]] = field(default_factory=dict)
    with_log: list[str] = field(default_factory=list)

    @property
    def copies(self) -> list[Copy]:
        """All copies."""
        return [*self.own, *self.foreign, *self.unread]

    @property
    def notes(self) -> list[str]:
        """The sentences of `ignored` for all stores."""
        return [note for notes in self.ignored.values() for note in notes]


def take_inventory(
    stores: Sequence[Store], *, name: str | None = None, limit: int = MAX_COMPARED, before: datetime | None = None
) -> Inventory:
    """List the stores and their date folders, and read the time of the newest snapshots of other tools.

    The time in a foreign name has no reliable zone, so it only selects the tar headers to read. If no snapshot has a
    manifest, the headers of all names without a time are read, because any of them may be the newest.

    Args:
        name: also include the file with this name, whatever its extension or folder.
        limit: number of foreign snapshots to date in each store. Each requires one request.
        before: date the newest foreign snapshots up to this time.

    Raises:
        FileError: no store can be read.
    """
    listings: dict[str, Listing] = {}
    copies, unreachable = list_copies(stores, name, listings)
    copies = [copy for store in stores for copy in _ignore_sidecars([one for one in copies if one.store is store])]
    inventory = Inventory([copy for copy in copies if copy.entry.has_manifest], unreachable)
    for store in stores:
        estimated = [
            replace(copy, entry=replace(copy.entry, taken_at=estimate_time(copy.entry.name)))
            for copy in copies
            if copy.store is store and not copy.entry.has_manifest
        ]
        estimated.sort(key=order, reverse=True)
        timeless = [copy for copy in estimated if copy.entry.taken_at == UNKNOWN_TIME]
        timed = [
            copy
            for copy in estimated[: len(estimated) - len(timeless)]
            if before is None or copy.entry.taken_at - _MAX_ZONE_OFFSET <= before
        ]
        dated = [
            *_read_headers(timed, limit, before),
            *_read_headers(timeless, MAX_HEADERS if limit and not inventory.own else limit, before),
        ]
        names = {copy.entry.name for copy in dated}
        inventory.foreign += dated
        inventory.unread += [copy for copy in estimated if copy.entry.name not in names]
        unknown = [copy.entry.name for copy in timeless if limit and copy.entry.name not in names]
        inventory.ignored[store.label] = list(_describe(store, listings.get(store.label, Listing()), unknown))
        if store.label in listings:
            inventory.ignored[store.label] += _describe_prefix(store, listings[store.label])
    inventory.foreign.sort(key=order, reverse=True)
    inventory.unread.sort(key=order, reverse=True)
    inventory.with_log = [label for label, listing in listings.items() if f"{LOG_FOLDER}/" in listing.folders]
    return inventory


def _ignore_sidecars(copies: list[Copy]) -> list[Copy]:
    """Correct ``has_manifest`` from the newest copy to the first real manifest. Other tools write ``.json`` too."""
    for number, copy in enumerate(copies):
        if not copy.entry.has_manifest:
            continue
        try:
            with isolate_store(copy.store):
                # This collection writes its manifests beside the names that it generates.
                content = None if cluster_in_name(copy.entry.name) else copy.store.read_manifest(copy.entry.name)
        except FileError:
            break
        if is_manifest(content or {}):
            break
        copies[number] = replace(copy, entry=replace(copy.entry, has_manifest=False))
    return copies


def get_likely_time(copy: Copy) -> datetime:
    """Return the time of a copy. If its header has none, as in an empty file, estimate the time from its name."""
    return estimate_time(copy.entry.name) if copy.entry.taken_at == UNKNOWN_TIME else copy.entry.taken_at


def _read_headers(copies: Sequence[Copy], wanted: int, before: datetime | None) -> Iterator[Copy]:
    """Yield the copies with the times in their headers, until `wanted` of them have a time up to `before`."""
    has_failed = False
    for copy in copies[:MAX_HEADERS]:
        if wanted <= 0:
            return
        entry = replace(copy.entry, taken_at=UNKNOWN_TIME)
        try:
            entry = entry if has_failed else date_by_header(copy.store, entry)
        except FileError as error:
            # Do not wait for the timeout of a failed service once for each copy.
            has_failed = not (isinstance(error, RefusedError) or may_affect_one_item(error))
            wanted -= 1
        else:
            # A cron job with an expired token leaves an empty file in every run. Such files must not hide the others.
            wanted -= entry.taken_at != UNKNOWN_TIME and (before is None or entry.taken_at <= before)
        yield replace(copy, entry=entry)


def _describe_prefix(store: Store, listing: Listing) -> list[str]:
    describe = getattr(store, "describe_prefix", None)
    advice = describe(is_empty=not listing.sizes) if describe else None
    return [f"Check the store {escape_line(store.label)}. {advice}"] if advice else []


def _describe(store: Store, listing: Listing, unknown: Sequence[str]) -> Iterator[str]:
    yield from listing.problems[:_MAX_NAMED]
    reported = set(getattr(store, "ignored_names", ()))
    files = [
        name
        for name in listing.sizes
        if not (is_snapshot_name(name) and is_readable_name(name)) and not _SIDECAR.fullmatch(name)
        if name not in reported
    ]
    # The escrow snapshots matter only if there is no other snapshot.
    expected = [f"{ESCROW_FOLDER}/"] if listing.sizes else []
    expected += [f"{folder}/" for folder in (KIT_FOLDER, LOG_FOLDER, SERVER_FILES_FOLDER)]
    folders = [name for name in listing.folders if name not in expected]
    for names, reason in (
        (folders, "folders that are not named by a date, and may belong to another cluster"),
        (files, "files that are not named like a snapshot (.snap or .snapshot, with or without .gz)"),
        (listing.links, "links and special files"),
        (unknown, "snapshots without a manifest or a time in their name, because there are too many to read"),
    ):
        if names:
            newest = sorted(names, key=lambda name: (estimate_time(name), ".snap" in name.lower(), name), reverse=True)
            # An operator may paste a name into a shell, and anyone who can write to the store can choose it.
            shown = [re.sub(r"[^\w./:+ -]", "?", name)[:MAX_NAME_BYTES] for name in newest]
            yield f"Skipped in {store.label}: {reason}: {join_names(shown, _MAX_NAMED)}."
