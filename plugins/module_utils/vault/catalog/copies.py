# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the copies of snapshots in one or more stores, and sort them by age.

The time of a snapshot without a manifest comes from its tar header, never from its modification time.
"""

from __future__ import annotations

import math
import re
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta, timezone
from itertools import islice

from ...base.errors import CustodesError, FileError, InvalidResponseError, ManifestError, RefusedError, StoreError
from ...base.text import escape_line
from ...base.times import CLOCK_TOLERANCE, format_time, parse_timestamp
from ...base.untrusted import DataError, sanitize
from ..snapshot.archive import SnapshotReader
from ..snapshot.authentication import Keyring
from ..snapshot.manifest import Manifest, is_manifest
from ..snapshot.names import UNKNOWN_TIME, is_snapshot_name, time_in_name
from ..stores.base import MAX_NAME_BYTES, Listing, Store, StoredSnapshot, check_name

_UNAUTHENTIC = "the log_key does not authenticate it"
_NO_TIME = datetime.min.replace(tzinfo=timezone.utc)


MAX_CLOCK_SKEW = timedelta(days=1)
"""A snapshot dated further in the future than this indicates an incorrect clock."""

MAX_UNREADABLE_MANIFESTS = 3
"""This many consecutive unreadable manifests indicate a problem with the store itself."""

MAX_NAME_DELAY = timedelta(minutes=5)
"""An operator can choose a snapshot's name. The time in that name may be at most this much later than the snapshot."""

MAX_COMPARED = 20
"""Maximum number of manifests or tar headers to read in each search for an older or a newer snapshot."""

MAX_UNAUTHENTIC = 100
"""Maximum number of manifests to read in the search for an authentic snapshot before one that is not."""

_MAX_REASON_LENGTH = 1000
"""Maximum number of characters to keep from the ``flagged`` field of a manifest."""


def list_ignored(stores: Iterable[Store], after: datetime = _NO_TIME) -> list[dict[str, str]]:
    """Return one rejection (``name``, ``store``, ``problem``) for each store whose last listing ignored a snapshot.

    Args:
        after: leave out the names that contain this time or an earlier one.
    """
    rejected = []
    for store in stores:
        times = {name: time_in_name(name) for name in getattr(store, "ignored_names", ())}
        names = [name for name, time in times.items() if time is None or time > after]
        if names:
            newest = max(names, key=lambda name: (times[name] or _NO_TIME, name))
            # The name is invalid because it is not safe in a shell or in a variable, so do not show it unchanged.
            shown = re.sub(r"[^A-Za-z0-9._:+-]", "?", newest)[:MAX_NAME_BYTES]
            problem = (
                f"it is ignored because its name is not valid (such files: {len(names)}; ? replaces special "
                "characters). To use it, rename it and its manifest as described in docs/reference/backup-rules.md"
            )
            rejected.append({"name": shown, "store": store.label, "problem": problem})
    return rejected


def describe_ignored(stores: Iterable[Store]) -> list[str]:
    """Return one sentence for each store whose last listing ignored a snapshot."""
    return [f"{entry['name']} in {entry['store']}: {entry['problem']}." for entry in list_ignored(stores)]


@dataclass(frozen=True)
class Copy:
    """A snapshot in one of the stores.

    Attributes:
        listing: all snapshots in that store, newest first.
        neighbors: the manifests that the copies of this listing have read for their comparisons, by name.
    """

    store: Store
    entry: StoredSnapshot
    listing: Sequence[StoredSnapshot] = field(default=(), compare=False, repr=False)
    neighbors: dict[str, Manifest | None] = field(default_factory=dict, compare=False, repr=False)

    def manifest(self) -> Manifest | None:
        """Return the manifest of the snapshot. Set ``flagged`` if the snapshot is older than the time in its name.

        Raises FileError.
        """
        try:
            check_name(self.entry.name, reading=True)
        except StoreError as error:
            raise ManifestError(str(error)) from error
        with isolate_store(self.store):
            return flag_if_misdated(self.entry, self.store.read_manifest(self.entry.name))

    def compared_manifest(self, keyring: Keyring | None = None) -> Manifest | None:
        """Return the result of `manifest`, and also flag this snapshot if it duplicates an outdated one.

        The original is outdated if a snapshot dated between the two has a higher Raft index. This check needs extra
        requests, but it detects a duplicate even if its manifest was edited to match the new name. An authentic
        manifest was not edited, and forged neighbors must not get it flagged. Raises FileError.
        """
        manifest = self.neighbors.pop(self.entry.name, None) or self.manifest()
        keyring = keyring or Keyring.of([self.store])
        if manifest is None or manifest.get("flagged") or keyring.authenticates(manifest):
            return manifest
        reason = self.describe_repetition(manifest.get("sha256"), manifest.get("index") or 0)
        return {**manifest, "flagged": reason} if reason else manifest

    def describe_repetition(self, sha256: str | None, index: int) -> str | None:
        """Return the reason to flag the snapshot if its checksum and index show that it is an outdated copy, or None.

        The other fields of the manifest are ignored, because the writer of a copy can edit them.
        """
        same_size = [entry for entry in self.listing if sha256 and entry.size == self.entry.size]
        if not any(entry.taken_at < self.entry.taken_at for entry in same_size):
            return None
        # Start with the predecessors, which neighbors share. Those of the same size are spread over the whole store.
        higher = next((one for one, other in self._read_older(self.listing) if (other.get("index") or 0) > index), None)
        if higher is None:
            return None
        originals = [entry for entry, other in self._read_older(same_size) if other.get("sha256") == sha256]
        if not originals or higher.taken_at <= originals[-1].taken_at:
            return None
        return f"it is a copy of the older snapshot {originals[-1].name}, and {higher.name} has a higher Raft index"

    def find_higher_index(self, index: int) -> str | None:
        """Return the name of a snapshot taken shortly before this one, with a Raft index above `index`, or None."""
        for entry, other in self._read_older(self.listing):
            # Ignore escrow snapshots. The seal migration increases their index, so a higher index is normal.
            if not other.get("escrow_of") and (other.get("index") or 0) > index:
                return entry.name
        return None

    def _read_older(self, entries: Iterable[StoredSnapshot]) -> Iterator[tuple[StoredSnapshot, Manifest]]:
        older = (
            entry for entry in entries if entry.has_manifest and UNKNOWN_TIME < entry.taken_at < self.entry.taken_at
        )
        for entry in islice(older, MAX_COMPARED):
            try:
                manifest = self.neighbors.get(entry.name) or Copy(self.store, entry).manifest()
            except FileError as error:
                if affects_one_item(error):
                    continue
                return
            self.neighbors[entry.name] = manifest
            if manifest is not None and not manifest.get("flagged"):
                yield entry, manifest


class Authenticity:
    """Tells a snapshot that may be forged from one that was taken before the agents had the key.

    A writer of the store can make any manifest look like that of an earlier release. So the other snapshots and the
    kit decide whether a snapshot must be authentic, and never its own manifest.

    Args:
        copies: all copies, newest first.
    """

    def __init__(self, copies: Sequence[Copy], keyring: Keyring) -> None:
        self.keyring = keyring
        self._copies = [copy for copy in copies if copy.entry.has_manifest]
        self._is_authentic: dict[Copy, bool] = {}

    def find_objection(self, copy: Copy, manifest: Manifest | None, wanted_time: float = 0) -> str:
        """Return why a snapshot must not be trusted, or "". `wanted_time` is the Unix time that it would stand for."""
        if wanted_time > (expiry := self.keyring.find_expiry(manifest)):
            return f"only the log_key that was replaced at {format_time(expiry)} authenticates it"
        if not self.keyring.keys or self.keyring.authenticates(manifest):
            return ""
        self._is_authentic[copy] = False
        since, taken_at = self.keyring.since, copy.entry.taken_at
        if since < math.inf and max(taken_at.timestamp(), wanted_time) >= since:
            return f"{_UNAUTHENTIC}, although the backup has used that key since {format_time(since)}"
        older = (other for other in self._copies if other.entry.taken_at <= taken_at or taken_at == UNKNOWN_TIME)
        if authentic := self._find_authentic(islice(older, MAX_UNAUTHENTIC)):
            return f"{_UNAUTHENTIC}, unlike the earlier {authentic.entry.name}"
        return ""

    def was_key_in_use(self, time: float) -> bool:
        """Return whether the agents already had the key at a Unix time."""
        older = (copy for copy in self._copies if copy.entry.taken_at.timestamp() <= time)
        return time >= self.keyring.since or bool(self._find_authentic(islice(older, MAX_UNAUTHENTIC)))

    def find_objection_by_name(self, copy: Copy, manifest: Manifest | None) -> str:
        """The operator may name any snapshot, but means its authentic copy if there is one."""
        if not self.keyring.keys or self.keyring.authenticates(manifest):
            return ""
        namesakes = (other for other in self._copies if other.entry.name == copy.entry.name and other != copy)
        authentic = self._find_authentic(namesakes)
        return f"{_UNAUTHENTIC}, unlike its copy in {authentic.store.label}" if authentic else ""

    def _find_authentic(self, copies: Iterable[Copy]) -> Copy | None:
        failures: Counter[str] = Counter()
        for copy in copies:
            if copy not in self._is_authentic:
                self._is_authentic[copy] = False
                try:
                    if failures[copy.store.label] < MAX_UNREADABLE_MANIFESTS:
                        self._is_authentic[copy] = self.keyring.authenticates(copy.manifest())
                except FileError as error:
                    failures[copy.store.label] += not affects_one_item(error)
            if self._is_authentic[copy]:
                return copy
        return None


def flag_if_misdated(entry: StoredSnapshot, manifest: Manifest | None) -> Manifest | None:
    """Return the manifest. Set ``flagged`` if the manifest shows that the snapshot is older than `entry` claims."""
    if manifest is None or not is_manifest(manifest):
        return None
    if flagged := manifest.get("flagged"):
        # Escape and shorten the reason: messages quote it, and anyone who can write to the store can set it.
        return {**manifest, "flagged": escape_line(flagged[:_MAX_REASON_LENGTH])}
    original_name = manifest.get("name") or entry.name
    tolerance = MAX_NAME_DELAY if original_name == entry.name else timedelta(0)
    recorded = get_recorded_time(manifest)
    if recorded is None or entry.taken_at - recorded <= tolerance:
        return manifest
    reason = (
        f"it is dated {entry.taken_at:%Y-%m-%dT%H:%M:%SZ}, but its manifest describes the older snapshot "
        f"{original_name}, taken at {recorded:%Y-%m-%dT%H:%M:%SZ}"
    )
    return {**manifest, "flagged": reason}


def get_recorded_time(manifest: Manifest) -> datetime | None:
    try:
        return datetime.fromtimestamp(int(parse_timestamp(manifest.get("taken_at"))), timezone.utc)
    except DataError:
        return time_in_name(manifest.get("name") or "")


def get_time(manifest: Manifest | None, written_at: int = 0) -> datetime:
    """Return the time of a snapshot from its manifest, otherwise from its tar header, otherwise UNKNOWN_TIME."""
    return get_recorded_time(manifest or {}) or datetime.fromtimestamp(written_at, timezone.utc)


def date_by_header(store: Store, entry: StoredSnapshot) -> StoredSnapshot:
    """Return the entry with the time and the Raft index from the start of its archive. Raises FileError."""
    with isolate_store(store), store.reader(entry.name) as chunks:
        written_at, index = SnapshotReader().read_start(chunks)
    return replace(entry, taken_at=get_time(None, written_at), index=index)


def _date_by_manifest(store: Store, entry: StoredSnapshot) -> StoredSnapshot:
    """Return the entry with the time and the Raft index from its manifest, otherwise from its archive."""
    with suppress(FileError):
        manifest = store.read_manifest(entry.name) or {}
        if not is_manifest(manifest):
            return replace(entry, has_manifest=False)
        if recorded := get_recorded_time(manifest):
            return replace(entry, taken_at=recorded, index=manifest.get("index") or 0)
    with suppress(FileError):
        return date_by_header(store, entry)
    return entry


def order(copy: Copy) -> tuple[datetime, int, str]:
    """Return the key that sorts copies by age, oldest first."""
    return copy.entry.taken_at, copy.entry.index, copy.entry.name


def affects_one_item(error: FileError) -> bool:
    """Return whether the store works, and only one snapshot or manifest is damaged or inaccessible."""
    return isinstance(error, ManifestError) or getattr(error, "status", None) in (400, 403, 404, 405, 409)


def may_affect_one_item(error: FileError) -> bool:
    """Return whether other objects may work. After the loss of a disk, a store answers 500 for old objects only."""
    return affects_one_item(error) or getattr(error, "status", None) in (410, 412, 416, 423, 424, 451, 500)


@contextmanager
def isolate_store(store: Store) -> Iterator[None]:
    """Convert unexpected exceptions to StoreError, so that a malformed response does not hide the other stores."""
    try:
        yield
    except CustodesError:
        raise
    except Exception as error:
        # botocore raises many types for malformed XML, numbers and dates, and omits the fields that are missing.
        raise StoreError(f"Cannot process a response of {store.label}: {error!r:.200}.") from error


def list_store(store: Store, name: str | None = None, listings: dict[str, Listing] | None = None) -> list[Copy]:
    """Return the copies in one store, newest first. For the arguments, see `list_copies`. Raises FileError.

    The timestamp in a name saves the request for the manifest, and `flag_if_misdated` checks it when the manifest is
    read. Nothing checks the name of a copy without a manifest, so use `inventory.take_inventory` for its time.
    """
    with isolate_store(store):
        entries = [
            _date_by_manifest(store, entry) if entry.has_manifest and not time_in_name(entry.name) else entry
            for entry in _list_or_look_up(store, name, listings)
        ]
    entries.sort(key=lambda entry: (entry.taken_at, entry.index, entry.name), reverse=True)
    neighbors: dict[str, Manifest | None] = {}
    return [Copy(store, entry, entries, neighbors) for entry in entries]


def list_copies(
    stores: Sequence[Store], name: str | None = None, listings: dict[str, Listing] | None = None
) -> tuple[list[Copy], list[dict[str, str]]]:
    """Return all copies in all stores, and the stores that could not be read.

    If a store refuses to list its snapshots or has too many, and `name` is set, look up only that snapshot.
    Also look it up if the listing lacks it. With `listings`, include the names that only other tools use, and add the
    listing of each store under its label.
    Raises FileError if no store could be read.
    """
    copies: list[Copy] = []
    unreachable = []
    for store in stores:
        try:
            copies += list_store(store, name, listings)
        except FileError as error:
            unreachable.append({"store": store.label, "problem": str(error)})
    if len(unreachable) == len(stores):
        reasons = " ".join(f"[{failure['store']}] {failure['problem']}" for failure in unreachable)
        raise StoreError(f"Cannot read any store: {reasons or 'the list of stores is empty'}")
    return copies, unreachable


def _list_or_look_up(store: Store, name: str | None, listings: dict[str, Listing] | None) -> list[StoredSnapshot]:
    # Any other word may be a mistyped keyword or time, so only a listing can show that it is a name.
    requested, name = name, name if name and (is_snapshot_name(name) or "/" in name) else None
    try:
        if listings is not None and hasattr(store, "list_files"):
            listings[store.label] = store.list_files()
            entries = listings[store.label].get_snapshots(requested)
        else:
            entries = store.list_snapshots()
    except StoreError as refusal:
        # One key that the service cannot list must not block a request by name.
        has_responded = isinstance(refusal, (RefusedError, InvalidResponseError)) or hasattr(refusal, "status")
        if name is None or not has_responded:
            raise
        try:
            return [store.look_up(name)]
        except FileError as error:
            raise StoreError(f"{refusal} {error}") from error
    # A listing can omit an object. In a versioned bucket, SeaweedFS omits NAME if the key NAME/x exists.
    if name is not None and all(entry.name != name for entry in entries):
        with suppress(FileError):
            return [*entries, store.look_up(name)]
    return entries


def find_future_dated(entries: Iterable[StoredSnapshot], now: datetime) -> list[StoredSnapshot]:
    """Return the snapshots whose name contains a future timestamp."""
    return [entry for entry in entries if entry.taken_at > now + MAX_CLOCK_SKEW]


def sort_newest_first(copies: Iterable[Copy], now: datetime, *, verified_only: bool = True) -> list[Copy]:
    """Sort copies, newest first. Copies of the same snapshot keep their order. Copies of unknown age come last.

    Args:
        verified_only: leave out copies without a manifest, which were never verified in their store.

    If a snapshot is dated in the future, the clock is wrong on this host or on the host that took the snapshot. The
    Raft index decides the order in that case, because it only increases. A future-dated snapshot sorts first if its
    index is higher than the index of the newest snapshot with a plausible date. Otherwise, it sorts last. It also
    does if the backup of that snapshot has seen it, because a restore in between can have lowered the index.
    """
    sorted_copies = [copy for copy in copies if copy.entry.has_manifest or not verified_only]
    sorted_copies.sort(key=order, reverse=True)
    future = [copy for copy in sorted_copies if copy.entry.taken_at > now + timedelta(seconds=CLOCK_TOLERANCE)]
    past = [copy for copy in sorted_copies[len(future) :] if copy.entry.taken_at != UNKNOWN_TIME]
    if not future or not past:
        return sorted_copies
    index = next((value for value in map(_read_index, past) if value is not None), -1)
    newer: list[Copy] = []
    older: list[Copy] = []
    seen = _read_followed(past[0])
    for copy in future:
        own_index = _read_index(copy)
        # An idle cluster keeps its index, so a date that is not far off decides then.
        wins_by_date = own_index in (None, index) and copy.entry.taken_at <= now + MAX_CLOCK_SKEW
        is_newer = copy.entry.name not in seen and (wins_by_date or (own_index or 0) > index)
        (newer if is_newer else older).append(copy)
    return [*newer, *past, *older, *sorted_copies[len(future) + len(past) :]]


def iter_valid_copies(
    copies: Iterable[Copy],
    now: datetime,
    on_skip: Callable[[Copy, object], None] = lambda _copy, _reason: None,
    keyring: Keyring | None = None,
) -> Iterator[tuple[Copy, Manifest]]:
    """Yield the valid snapshots with their manifests, newest first. Reads manifests lazily.

    A valid snapshot is verified, is not flagged, and meets no objection of `Authenticity`.

    Args:
        on_skip: function that receives each other copy, and the reason or the error.
        keyring: the keys, in place of those of the copies' stores.

    Raises:
        FileError: the store fails for MAX_UNREADABLE_MANIFESTS manifests in a row. Damaged manifests do not count.
    """
    failure_count = 0
    ordered = sort_newest_first(copies, now)
    authenticity = Authenticity(ordered, keyring or Keyring.of({copy.store for copy in ordered}))
    for copy in ordered:
        try:
            manifest = copy.compared_manifest(authenticity.keyring)
        except FileError as error:
            failure_count += not affects_one_item(error)
            if failure_count >= MAX_UNREADABLE_MANIFESTS:
                raise
            on_skip(copy, error)
            continue
        failure_count = 0
        if manifest is not None and manifest.get("flagged"):
            on_skip(copy, f"It is flagged: {manifest['flagged']}.")
        elif manifest is not None and (objection := authenticity.find_objection(copy, manifest)):
            on_skip(copy, f"It may be forged: {objection}.")
        elif manifest is not None:
            yield copy, manifest


def _read_followed(copy: Copy) -> list[str]:
    with suppress(FileError):
        return list(sanitize((copy.manifest() or {}).get("follows"), [str]))
    return []


def _read_index(copy: Copy) -> int | None:
    if copy.entry.index:
        return copy.entry.index
    try:
        index = (copy.manifest() or {}).get("index")
    except FileError:
        return None
    return index if isinstance(index, int) else None
