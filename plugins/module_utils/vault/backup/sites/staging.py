# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep a verified copy of the newest snapshot on a stopped standby, so that a failover needs no store."""

from __future__ import annotations

import hashlib
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from datetime import datetime
from itertools import chain, islice
from pathlib import Path

from ....base.disk.files import new_file
from ....base.errors import FileError, SnapshotError
from ....report.model import Note, Remark
from ...catalog.clusters import Neighbors, Seen, advise, describe_rivals
from ...catalog.copies import Copy, isolate_store, iter_valid_copies, list_store, sort_newest_first
from ...catalog.fetch import fetch
from ...catalog.lineage import Identity, Relation, identify, relate
from ...catalog.request import Request
from ...catalog.trials.restore_tests import describe_damage, read_restore_test
from ...snapshot.authentication import Keyring
from ...snapshot.manifest import Manifest, remove_stale_manifest
from ...stores import open_store
from ...stores.base import Store, limit_size
from ...stores.encrypted import FIELD
from ...stores.filesystem import FilesystemStore
from ...stores.spec import AGE_OPTIONS, StoreSpec
from ..take import ABANDONED_AGE

KEPT, CANDIDATES = 2, 3
_AGE_HEADER = b"age-encryption.org/v1\n"


def open_sources(destinations: Sequence[StoreSpec]) -> list[tuple[Store, bool]]:
    """Return each destination of a backup without its encryption, and whether it is required. Raises StoreError."""
    return [(open_store(store.without(AGE_OPTIONS)), store.get("required") is not False) for store in destinations]


def list_staged(directory: str, now: datetime) -> list[Copy]:
    """Return the complete copies in the directory, newest first. Raises FileError."""
    staged = []
    for copy in sort_newest_first(list_store(FilesystemStore(directory)), now):
        with suppress(FileError):
            manifest = copy.manifest() or {}
            if copy.entry.size == manifest.get("stored_size" if FIELD in manifest else "size"):
                staged.append(copy)
    return staged


def stage_newest(
    sources: Sequence[tuple[Store, bool]], directory: str, now: datetime
) -> tuple[list[str], list[Remark]]:
    """Copy the newest valid snapshot into the directory, unless that has a newer one. Return problems and notes.

    Without a new snapshot, this costs one listing of each store. Raises FileError if the directory is unusable.
    """
    problems: list[str] = []
    notes: list[Remark] = []
    stage = FilesystemStore(directory)
    stage.clean(ABANDONED_AGE)
    # A staged copy sorts before the stored copies of the same snapshot, and ends the search.
    staged = list_staged(directory, now)
    copies = list(staged)
    for store, is_required in sources:
        try:
            copies += list_store(store)
        except FileError as error:
            if is_required:
                problems.append(str(error))
            else:
                notes.append(Note(str(error)))

    def note_skipped(copy: Copy, reason: object) -> None:
        notes.append(Note(f"Skipped {copy.entry.name} in {copy.store.label}: {reason}"))

    # An escrow snapshot has another seal than the standby.
    valid = (Seen.of(*one) for one in iter_valid_copies(copies, now, note_skipped) if not one[1].get("escrow_of"))
    stored = sort_newest_first(copies[len(staged) :], now)
    own = _iter_own(valid, stored, staged, problems.append)
    failures: list[str] = []
    failed_name = None
    for copy, manifest, identity in islice(own, CANDIDATES * len(sources)):
        if copy not in staged:
            try:
                _download(copy, manifest, stage, now)
            except (FileError, SnapshotError) as error:
                failures.append(f"Cannot stage {copy.entry.name} from {copy.store.label}: {error}")
                failed_name = failed_name or copy.entry.name
                continue
        _prune(stage, [copy, *_list_same(list_staged(directory, now), identity)])
        # Another store has made up for a damaged copy only if it had the same snapshot.
        if failed_name == copy.entry.name:
            notes.extend(map(Note, failures))
        else:
            problems.extend(failures)
        return problems, notes
    labels = ", ".join(store.label for store, _is_required in sources)
    advice = f"There is no valid snapshot in {labels}. Both sites need a common destination, such as a bucket."
    return [*problems, *failures] or [advice], notes


def _iter_own(
    valid: Iterator[Seen], copies: Sequence[Copy], staged: Sequence[Copy], report: Callable[[str], None]
) -> Iterator[Seen]:
    """Yield the valid snapshots. If two clusters share the stores, report that, and yield only the standby's own."""
    newest = next(valid, None)
    if newest is None:
        return
    snapshots = chain([newest], valid)
    rival = None if newest.copy in staged else Neighbors(newest, copies, CANDIDATES).find_rival()
    if rival is None:
        yield from snapshots
        return
    report(f"{describe_rivals(newest, rival)} {advise(newest.identity, rival.identity)}")
    # Only a cluster with a standby records a site. Otherwise, stay with the cluster that was staged before.
    anchors = [one.identity for one in (newest, rival) if one.identity.site]
    if len(anchors) != 1:
        anchors = [identify(copy.manifest() or {}) for copy in staged[:1]]
    for anchor in anchors:
        yield from (one for one in snapshots if relate(anchor, one.identity) is Relation.SAME)


def _download(copy: Copy, manifest: Manifest, stage: FilesystemStore, now: datetime) -> None:
    name = copy.entry.name
    if damage := describe_damage(read_restore_test(copy.store, copy.entry, manifest, Keyring.of([copy.store]))):
        raise SnapshotError(f"{damage}.")
    if FIELD not in manifest:
        fetch([copy.store], Request.named(name), Path(stage.label, name), 1, now)
        return
    digest, size, start = hashlib.sha256(), 0, b""
    with new_file(Path(stage.label, name)) as file:
        for chunk in _read(copy):
            digest.update(chunk)
            size += len(chunk)
            start += chunk[: len(_AGE_HEADER) - len(start)]
            file.write(chunk)
        # Agents before 1.1.0 do not record the checksum of the encrypted file.
        has_checksum = manifest.get("stored_sha256") in (None, digest.hexdigest())
        if start != _AGE_HEADER or size != manifest.get("stored_size") or not has_checksum:
            raise SnapshotError("it is not the encrypted file that its manifest describes.")
        remove_stale_manifest(Path(stage.label, name), file)
    stage.write_manifest(name, manifest)


def _read(copy: Copy) -> Iterable[bytes]:
    with isolate_store(copy.store), copy.store.reader(copy.entry.name) as chunks:
        yield from limit_size(chunks, copy.entry.name, copy.entry.size)


def _list_same(staged: Sequence[Copy], own: Identity) -> list[Copy]:
    """A failover chooses among the staged snapshots, so they must have one source."""
    return [copy for copy in staged if relate(own, identify(copy.manifest() or {})) is Relation.SAME]


def _prune(stage: FilesystemStore, best_first: Sequence[Copy]) -> None:
    kept = list(dict.fromkeys(copy.entry.name for copy in best_first))[:KEPT]
    for entry in stage.list_snapshots():
        if entry.name not in kept:
            stage.delete(entry.name)
