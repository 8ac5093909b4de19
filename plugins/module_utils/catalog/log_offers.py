# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the archived Raft logs that reach beyond a chosen snapshot, and the snapshots that they continue."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from itertools import islice
from typing import NamedTuple

from ..base.errors import FileError
from ..raft_log.archive import Archive, open_archive
from ..raft_log.reading import Reading
from ..snapshot.manifest import Manifest
from ..stores.base import Store
from .clusters import is_same_line
from .copies import Copy, isolate_store
from .fetch import FetchResult

_MAX_BASES = 3
_SNAPSHOT_SECONDS = 10
"""A snapshot is dated at its request, so it can contain writes that are a few seconds later."""


class Offer(NamedTuple):
    """A snapshot with its log, which was read once. `last_index` is that of the last usable entry."""

    base: Copy
    sha256: str
    archive: Archive
    reading: Reading
    last_index: int

    @property
    def store(self) -> str:
        return self.archive.segments.store.label


def list_offers(
    found: FetchResult, stores: Sequence[Store], until: float | None, warn: Callable[[str], None]
) -> list[Offer]:
    """Return the offers, the one that reaches furthest first. The caller must refuse unauthenticated ones."""
    unreachable = {one["store"] for one in found.unreachable}
    offers = []
    for store in stores:
        archive = open_archive(store, accept_unauthenticated=True)
        if store.label in unreachable or not _is_in_use(archive):
            continue
        try:
            with isolate_store(store):
                own = list(_Search(found, archive, until).run())
        except FileError as error:
            warn(f"Skipped the archived log in {store.label}, which may have later writes. {error}")
            continue
        if not own and archive.is_authenticated:
            warn(f"No archived log in {store.label} continues {found.copy.entry.name}.")
        offers += own
    return sorted(offers, key=lambda one: (one.reading.complete_until, one.archive.is_authenticated), reverse=True)


def _is_in_use(archive: Archive) -> bool:
    """A store without a key and without a log costs one request, and may refuse it."""
    with suppress(FileError), isolate_store(archive.segments.store):
        return archive.is_authenticated or bool(archive.segments.list_notes())
    return False


class _Search:
    """The search in one archive."""

    def __init__(self, found: FetchResult, archive: Archive, until: float | None) -> None:
        self._found, self._archive, self._until = found, archive, until
        self._manifest = found.manifest or Manifest()
        if found.info:
            self._manifest = {**self._manifest, "sha256": found.info.sha256, "index": found.info.index}
        self._index = self._manifest.get("index") or 0
        self._taken_at = found.copy.entry.taken_at.timestamp()

    def run(self) -> Iterator[Offer]:
        """Yield the offers. Of two with the same end, the first is the better one."""
        own = self._read(self._found.copy, self._manifest)
        may_be_too_new = self._until is not None and self._until - self._taken_at < _SNAPSHOT_SECONDS
        if own is None or may_be_too_new:
            yield from islice(self._iter_older(), 1)
        if own:
            yield own
        yield from islice(self._iter_flagged(), 1)

    def _iter_older(self) -> Iterator[Offer]:
        """The log of an older snapshot will do if it passes the chosen one. That of an abandoned history does not."""
        older = [copy for copy in self._found.alternatives if copy.entry.taken_at.timestamp() < self._taken_at]
        for copy, manifest in islice(self._iter_own(older), _MAX_BASES):
            if not manifest.get("flagged") and (offer := self._read(copy, manifest)):
                end = offer.reading.complete_until
                is_ancestor = (manifest.get("index") or 0) <= self._index
                has_passed = end >= self._taken_at and offer.last_index >= self._index
                if is_ancestor and (has_passed or end == self._until):
                    yield offer

    def _iter_flagged(self) -> Iterator[Offer]:
        """A lower Raft index shows a newer history. After a loss of keys, only a request by time follows the log."""
        store, listing = self._found.copy.store, self._found.copy.listing
        rejected = {one["name"] for one in self._found.rejected}
        newer = [Copy(store, entry) for entry in listing if entry.name in rejected]
        for copy, manifest in self._iter_own(newer):
            is_wanted = self._until is not None or (manifest.get("index") or 0) < self._index
            if manifest.get("flagged") and is_wanted and (offer := self._read(copy, manifest)):
                yield offer

    def _iter_own(self, copies: Sequence[Copy]) -> Iterator[tuple[Copy, Manifest]]:
        for copy in copies:
            with suppress(FileError):
                manifest = copy.manifest()
                has_same_seal = self._found.seal_type in (None, (manifest or {}).get("seal_type"))
                if manifest and has_same_seal and is_same_line(self._manifest, manifest):
                    yield copy, manifest

    def _read(self, copy: Copy, manifest: Manifest) -> Offer | None:
        sha256 = manifest.get("sha256") or ""
        reading = self._archive.read_after(sha256, self._until)
        if reading is None:
            return None
        last_index = max((entry.index for entry in reading), default=manifest.get("index") or 0)
        return Offer(copy, sha256, self._archive, reading, last_index)
