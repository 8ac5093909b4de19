# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Apply the retention rules to a store. One invalid or undeletable snapshot does not affect the other snapshots."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import suppress
from datetime import datetime, timedelta
from functools import lru_cache
from itertools import islice
from types import SimpleNamespace
from typing import cast

from ...base.errors import FileError, NewerFormatError
from ..catalog.copies import MAX_UNREADABLE_MANIFESTS, Copy, affects_one_item, get_time, may_affect_one_item
from ..catalog.generations import read_generations
from ..catalog.lineage import Line, Relation, identify
from ..snapshot.authentication import Keyring
from ..snapshot.manifest import Manifest
from ..snapshot.names import UNKNOWN_TIME, cluster_in_name
from ..stores.base import MAX_NAME_BYTES, Store, StoredSnapshot, get_restore_test_name
from .retention import Retention, select_for_deletion

MAX_FAILED_DELETIONS = 3
"""This many consecutive failures, other than refusals, indicate a problem with the store itself."""

MAX_DELETED = 500
"""Maximum number of snapshots that one run deletes. Each costs a request for its manifest."""

MAX_UNCOUNTED = 100
"""The search for valid snapshots ends after this many others. A snapshot that a rule might then need is kept."""

MAX_UNDELETABLE = 50
"""The search for snapshots to delete ends after this many that must stay, such as those of another cluster."""


def select_expired(
    store: Store,
    entries: Sequence[StoredSnapshot],
    now: datetime,
    rule: Retention,
    line: Line,
    own_names: Collection[str],
    on_skip: Callable[[Copy, str], None],
    newest: Collection[str] = (),
) -> list[StoredSnapshot]:
    """Return the snapshots to delete, oldest first.

    Only a snapshot of this cluster's line counts or is deleted. If a manifest is lost, damaged or has no ID, the
    snapshot is deleted only if this host remembers that it took it.

    Anyone who can write to the store can add files that look like valid snapshots. The rules are therefore applied
    twice: first counting all valid snapshots, then counting only those that this host took. A snapshot is deleted only
    if both passes select it. A host may know none of the snapshots, so an authentic one also stays for as long as the
    rules count a newer one that is not authentic.

    The number of requests depends on the rules and on the limits above. What a run does not examine stays.

    Args:
        entries: all snapshots in the store, newest first.
        own_names: names of the valid snapshots that this host took, including the new one.
        on_skip: function that receives each copy with an unreadable manifest, and the reason.
        newest: name of this host's newest snapshot of each key generation, from its state. Manifests may be forged.

    Raises:
        FileError: the store cannot be read.
    """
    keyring = Keyring.of([store])
    # A snapshot is compared with its predecessors, which would be read many times.
    store = cast("Store", SimpleNamespace(label=store.label, read_manifest=lru_cache(64)(store.read_manifest)))
    entries = [entry for entry in entries if not line.is_named_like_copy(entry.name)]
    protected = {entry for entry in entries if rule.keep_key_generations and entry.name in newest}
    failures: set[StoredSnapshot] = set()
    uncounted: list[StoredSnapshot] = []
    unauthentic_times: list[datetime] = []
    own_clusters = {None, *map(cluster_in_name, own_names)}
    other_clusters: set[str | None] = set()

    def is_own(entry: StoredSnapshot, manifest: Manifest | None) -> bool:
        source = identify(manifest or {})
        if not source.cluster_id:
            return entry.name in own_names
        return bool(line.own.cluster_id) and line.relate(source).is_one_line

    def skip(copy: Copy, error: FileError) -> None:
        if not may_affect_one_item(error):
            failures.add(copy.entry)
        if len(failures) >= MAX_UNREADABLE_MANIFESTS:
            raise error
        protected.add(copy.entry)
        on_skip(copy, str(error))

    def is_valid(entry: StoredSnapshot) -> bool:
        # A cluster with another name that shares the store must not use up the limit.
        cluster = cluster_in_name(entry.name)
        if len(uncounted) >= MAX_UNCOUNTED or cluster in other_clusters:
            protected.add(entry)
            return False
        copy = Copy(store, entry, entries)
        try:
            manifest = copy.compared_manifest(keyring)
        except FileError as error:
            skip(copy, error)
        else:
            failures.clear()
            if manifest is not None and not manifest.get("flagged") and is_own(entry, manifest):
                if not keyring.authenticates(manifest):
                    unauthentic_times.append(entry.taken_at)
                return True
            if cluster not in own_clusters and line.relate(identify(manifest or {})) is Relation.OTHER:
                other_clusters.add(cluster)
        uncounted.append(entry)
        return False

    def may_delete(entry: StoredSnapshot) -> bool:
        copy = Copy(store, entry)
        try:
            manifest = copy.manifest() if entry.has_manifest else None
        except FileError as error:
            if affects_one_item(error) and entry.name in own_names and not isinstance(error, NewerFormatError):
                return True
            skip(copy, error)
            return False
        failures.clear()
        may_be_displaced = any(time >= entry.taken_at for time in unauthentic_times)
        if may_be_displaced and keyring.authenticates(manifest):
            return False
        # A name that an operator chose may claim an earlier time than the manifest.
        return is_own(entry, manifest) and (now - get_time(manifest)) / timedelta(days=1) > rule.max_age_days

    dated = [entry for entry in entries if entry.taken_at != UNKNOWN_TIME]
    expired = select_for_deletion(dated, now, rule, is_valid)
    confirmed = set(select_for_deletion(dated, now, rule, lambda entry: entry.name in own_names))
    protected.update(entry for entry in expired if other_clusters and cluster_in_name(entry.name) in other_clusters)
    candidates = [entry for entry in expired if entry in confirmed and entry not in protected]
    deletable = _examine(candidates, own_names, now, may_delete)
    if rule.keep_key_generations and deletable:
        deletable -= _find_last_of_generations(store, entries, deletable, own_names, line, keyring)
    return [entry for entry in candidates if entry in deletable]


def _examine(
    candidates: list[StoredSnapshot],
    own_names: Collection[str],
    now: datetime,
    may_delete: Callable[[StoredSnapshot], bool],
) -> set[StoredSnapshot]:
    """Return the candidates that pass `may_delete`, within MAX_DELETED and MAX_UNDELETABLE."""
    # The newest have just expired. The others get a new order in each run, so that those that stay block none for long.
    recent = set(candidates[-MAX_UNDELETABLE // 2 :])
    ordered = sorted(candidates, key=lambda one: (one not in recent, one.name not in own_names, hash((one.name, now))))
    deletable: set[StoredSnapshot] = set()
    for number, entry in enumerate(ordered):
        if len(deletable) >= MAX_DELETED or number - len(deletable) >= MAX_UNDELETABLE:
            break
        if may_delete(entry):
            deletable.add(entry)
    return deletable


def _find_last_of_generations(
    store: Store,
    entries: Sequence[StoredSnapshot],
    deletable: set[StoredSnapshot],
    own_names: Collection[str],
    line: Line,
    keyring: Keyring,
) -> set[StoredSnapshot]:
    """Return the snapshots for which no newer one of the same key generation is found, in the store or of this host.

    Only the snapshots to delete, their successors and the newest are read. Reading fewer can only keep more.
    """
    sample = {*deletable, *entries[:1]}
    for listing in (entries, [entry for entry in entries if entry.name in own_names]):
        sample.update(newer for newer, entry in zip(listing, listing[1:]) if entry in deletable)
    copies = [Copy(store, entry) for entry in entries if entry in sample]
    generations = read_generations(copies, line)
    protected = set(generations.pop(None, ()))
    for snapshots in generations.values():
        protected.update([snapshots[0], *[entry for entry in snapshots if entry.name in own_names][:1]])
        authentic = (entry for entry in snapshots if _is_authentic(Copy(store, entry), keyring))
        protected.update(islice(authentic, 1))
    # A forged manifest can cause a healthy snapshot of this host to be flagged.
    flagged = sample.difference(*generations.values())
    own_flagged = (copy for copy in copies if copy.entry in flagged and copy.entry.name in own_names)
    return protected | {snapshots[0] for snapshots in read_generations(own_flagged, with_flagged=True).values()}


def _is_authentic(copy: Copy, keyring: Keyring) -> bool:
    with suppress(FileError):
        return bool(keyring.keys) and keyring.authenticates(copy.manifest())
    return False


def delete_snapshots(store: Store, entries: Sequence[StoredSnapshot]) -> Iterator[str]:
    """Delete the snapshots, and yield the name of each deleted one. Raises the first FileError at the end."""
    errors: list[FileError] = []
    failure_count = 0
    for entry in entries:
        try:
            store.delete(entry.name)
        except FileError as error:
            errors.append(error)
            is_refused = may_affect_one_item(error) or isinstance(error.__cause__, (IsADirectoryError, PermissionError))
            failure_count += not is_refused and len(entry.name.encode()) <= MAX_NAME_BYTES
            if failure_count >= MAX_FAILED_DELETIONS:
                break
        else:
            failure_count = 0
            if entry.has_restore_test:
                with suppress(FileError):
                    store.delete(get_restore_test_name(entry.name))
            yield entry.name
    if errors:
        raise errors[0]
