# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Stream a snapshot from the leader to every destination, and verify it during the download and in each destination.

Each destination has a thread and a short queue, so memory usage is bounded, and a failed destination does not
affect the others. A destination commits the snapshot only after the complete download is verified, and writes
the manifest only after the stored copy is verified. Only a successful run deletes old snapshots.
"""

from __future__ import annotations

import math
import queue
import threading
import time
from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import datetime, timedelta, timezone
from functools import partial
from time import sleep
from typing import Any

from ...base.errors import FileError, ManifestError, RefusedError, SnapshotError, StoreError
from ...base.times import format_exact_time
from ...net.deadline import MIN_PROGRESS_BYTES, run_within, start_in_thread
from ...report.model import Note, OpenPoint, Remark
from ..catalog.abandoned import list_recorded
from ..catalog.clusters import Seen, read_sample
from ..catalog.copies import Copy, find_future_dated, isolate_store, iter_valid_copies, list_store
from ..catalog.generations import describe_previous, estimate_generations
from ..catalog.lineage import Line, Relation, identify
from ..snapshot.archive import SnapshotInfo, SnapshotReader
from ..snapshot.authentication import Keyring
from ..snapshot.manifest import Manifest
from ..snapshot.names import UNKNOWN_TIME, cluster_in_name
from ..snapshot.passport import get_passport
from ..stores.base import Store, StoredSnapshot
from ..stores.clock import find_clock_doubt
from ..stores.credentials import explain_to_agent
from ..stores.encrypted import EncryptedStore
from .download import Source, file_name
from .pruning import delete_snapshots, select_expired
from .schedule import DAY
from .settings import Destination

MAX_QUEUED_CHUNKS = 8
"""Queue length per destination, in chunks (CHUNK of the client). A full queue (2 MiB) keeps a destination busy."""

CANCEL_SECONDS = 20.0
"""Seconds to wait for a cancelled destination."""

OPTIONAL_SCAN_SECONDS = 300.0
"""Seconds that the listing of an optional destination may delay the snapshot."""

OPTIONAL_WAIT_SECONDS = 1800.0
"""Seconds to wait for each later step of an optional destination. An upload gets one more second for each MiB."""

OPTIONAL_PAUSE_SECONDS = 50.0
"""Seconds that an optional destination may pause a download that a required destination needs.

Many proxies and load balancers close a connection that is idle for 60 seconds.
"""

MAX_SKIP_NOTES = 10
"""Maximum number of notes about invalid snapshots in one destination."""

SAMPLE_DEPTH = 3
"""Number of the newest manifests that show which clusters write to a destination. Uploads can finish out of order."""

ABANDONED_AGE = timedelta(days=1)
"""Incomplete files older than this were left by a killed run."""


def verify_copy(store: Store, name: str, sha256: str, read_back: bool) -> str:
    """Verify the stored copy. Return the method: ``checksum`` or ``read back``.

    Args:
        read_back: download the complete copy, even if the store reports its checksum.

    Raises:
        FileError: the copy is different, or the store cannot be read.
    """
    if isinstance(store, EncryptedStore) and store.has_written(name):
        if method := store.verify_ciphertext(name, read_back=read_back):
            return method
        matches: bool | None = False
    else:
        matches = None if read_back else store.checksum_matches(name, sha256)
    if matches:
        return "checksum"
    problem = "its checksum is different"
    if matches is None:
        reader = SnapshotReader()
        try:
            with store.reader(name) as chunks:
                for chunk in chunks:
                    reader.feed(chunk)
            if reader.finish().sha256 == sha256:
                return "read back"
        except SnapshotError as error:
            problem = str(error)
    raise StoreError(
        f"The copy {name} in {store.label} is different from the data that was sent: {problem}. Without a "
        "manifest, this copy is used for a recovery only if you request it by name. Check the disk and the network, "
        "then run this again."
    )


def verify_new_copy(store: Store, name: str, sha256: str, read_back: bool, report: Callable[[Remark], None]) -> str:
    """Verify the content and the protection of a copy that was just written. See `verify_copy`."""
    try:
        method = verify_copy(store, name, sha256, read_back)
    except RefusedError as error:
        # If the store refuses the download, use the checksum instead of failing. After a failed run, the next run tries
        # the download again, so every later run would fail in the same way.
        if not read_back or not store.checksum_matches(name, sha256):
            raise
        report(Note(f"The copy in {store.label} was verified only by its checksum. {error}"))
        method = "checksum"
    for remark in store.check_protection(name):
        report(remark)
    return method


class _DiscardedError(Exception):
    """Raised to make a store's writer discard its data when the snapshot is invalid."""


_REPORTED_FIELDS = ("verified", "verification_method", "problem", "kept", "pruned", "prune_problem")


class Upload:
    """The upload of a snapshot to one destination.

    Attributes:
        problem: reason why there is no verified copy, or None if there is no problem.
        remarks: the open points and the notes. See `report`.
        verified: whether the destination has a verified copy with its manifest.
        verification_method: ``checksum`` or ``read back``.
        kept: number of snapshots in the destination, or None if unknown.
        pruned: names of the snapshots that this run deleted.
        prune_problem: reason why old snapshots could not be deleted.
        sample: see `read_sample`.
        previous_generations: retained snapshots that need different keys than the newest snapshot, by generation.
    """

    def __init__(self, destination: Destination) -> None:
        self.destination = destination
        self.store = destination.store
        self.label = destination.store.label
        self.problem: str | None = None
        self.remarks: list[Remark] = []
        self.verified = False
        self.verification_method: str | None = None
        self.kept: int | None = None
        self.pruned: list[str] = []
        self.prune_problem: str | None = None
        self.previous_generations: list[list[StoredSnapshot]] = []
        self.entries: list[StoredSnapshot] = []
        self.last_good: Manifest | None = None
        self.sample: list[Seen] = []
        self.has_lost_manifests = False
        self.unexpected_error: Exception | None = None
        self._queue: queue.Queue[bytes | None] = queue.Queue(MAX_QUEUED_CHUNKS)
        self._manifest: Manifest = {}
        self._read_back = False
        self._cancelled = False
        self._wait_seconds = OPTIONAL_WAIT_SECONDS
        self._queued_at = 0.0
        self._thread: threading.Thread | None = None

    def to_dict(self) -> dict[str, Any]:
        """Return the result for the report."""
        return {
            "label": self.label,
            "required": self.destination.required,
            "upload_checksum": getattr(self.store, "upload_checksum", None),
            **{name: getattr(self, name) for name in _REPORTED_FIELDS},
        }

    def report(self, remark: Remark) -> None:
        """Add a remark. An optional destination never fails a run, so it has only notes."""
        self.remarks.append(remark if self.destination.required else Note(remark.text, remark.fix))

    def scan(self, now: datetime, clean: bool) -> None:
        """List the snapshots, and remove incomplete files left by killed runs.

        If the destination does not respond, mark the upload as failed.
        """
        seconds = None if self.destination.required else OPTIONAL_SCAN_SECONDS
        if reason := run_within(partial(self._scan, now, clean), seconds):
            self.problem = f"Cannot list the snapshots in {self.label}: {reason}."

    def _scan(self, now: datetime, clean: bool) -> None:
        try:
            copies = list_store(self.store)
            self.entries = [copy.entry for copy in copies]
            valid_copies = iter_valid_copies(copies, now, self._note_skipped)
            self.last_good = next((manifest for _copy, manifest in valid_copies), None)
            self.has_lost_manifests &= self.last_good is None
            self.sample = read_sample([copy for copy in copies if copy.entry.has_manifest], SAMPLE_DEPTH)
        except FileError as error:
            # If only the manifests fail, the upload shows whether the store works.
            if not (self.entries and hasattr(error, "status")):
                self.problem = explain_to_agent(error)
                return
            self.has_lost_manifests = True
            self.report(Note(f"Cannot compare the new snapshot with the snapshots in {self.label}: {error}"))
        try:
            if clean:
                with isolate_store(self.store):
                    self.store.clean(ABANDONED_AGE)
        except FileError as error:
            self.report(Note(f"Cannot remove incomplete files left by killed runs from {self.label}: {error}"))
        self.kept = len(self.entries)
        future = find_future_dated(self.entries, now)
        if future:
            text = (
                f"{len(future)} snapshots in {self.label} are dated in the future, such as {future[0].name}. Either "
                f"this host's clock ({now:%Y-%m-%dT%H:%M:%SZ}) is wrong, or the clock was wrong on the host that took "
                "them. These snapshots are never deleted automatically. Correct the clock, and delete the misdated "
                "snapshots manually."
            )
            self.report(Note(text))

    def find_last_good(self, line: Line) -> Manifest | None:
        """Return the newest valid manifest that is not from a copy of the cluster."""
        if self.last_good is None:
            return None
        valid = [self.last_good, *(one.manifest for one in self.sample if not one.manifest.get("flagged"))]
        return next((one for one in valid if line.relate(identify(one)) is not Relation.COPY), None)

    def start(self, name: str, read_back: bool) -> None:
        """Start the thread that stores the snapshot."""
        self._read_back = read_back
        self._thread = threading.Thread(target=self._run, args=(name,), name=f"store {self.label}", daemon=True)
        self._thread.start()

    @property
    def alive(self) -> bool:
        """Whether the thread is still running and was not cancelled."""
        return self._thread is not None and self._thread.is_alive() and not self._cancelled

    def put(self, chunk: bytes | None, limit_pause: bool = False) -> None:
        """Add the next bytes to the queue, and wait if it is full. Ignored if the destination has failed.

        With `limit_pause`, cancel an optional destination that has accepted no data for OPTIONAL_PAUSE_SECONDS.
        """
        while self.alive and (self.destination.required or self._wait_seconds > 0):
            with suppress(queue.Full):
                self._queue.put(chunk, timeout=0.2)
                self._queued_at = time.monotonic()
                self._wait_seconds += len(chunk or b"") / MIN_PROGRESS_BYTES
                return
            self._wait_seconds -= 0.2
            # The pause counts from the last chunk, so the pauses of several stalled destinations do not add up.
            if limit_pause and time.monotonic() - self._queued_at > OPTIONAL_PAUSE_SECONDS:
                self._wait_seconds = 0
        self.finish()

    def finish(self) -> None:
        """Wait for the thread. Cancel an optional destination that has used up its waiting time."""
        self.join(None if self.destination.required else max(self._wait_seconds, 0))
        if self.alive:
            self.problem = f"Cannot store the snapshot: {self.label} is too slow. Check the store and the network."
            self.cancel()

    def commit(self, manifest: Manifest) -> None:
        """Finish a valid snapshot: the thread commits it, verifies the copy, and writes this manifest."""
        self._manifest = manifest
        self.put(None)

    def cancel(self) -> None:
        """Discard the snapshot."""
        self._cancelled = True
        with suppress(queue.Empty):
            while True:
                self._queue.get_nowait()
        # The queue is now empty and no other thread adds to it, so this call cannot fail.
        self._queue.put_nowait(None)

    def join(self, timeout: float | None = None) -> None:
        """Wait for the thread to finish, for at most `timeout` seconds."""
        if self._thread is not None:
            self._thread.join(timeout)

    def maintain(self, step: Callable[[], None]) -> None:
        """Run `prune` or `report_generations`, with a time limit if the destination is optional."""
        if reason := run_within(step, None if self.destination.required else OPTIONAL_WAIT_SECONDS):
            self.prune_problem = reason
            self.report(OpenPoint(f"Cannot check the old snapshots in {self.label}: {reason}."))

    def prune(
        self,
        now: datetime,
        line: Line,
        own_names: Collection[str],
        forget: Callable[..., None] | None = None,
        newest: Collection[str] = (),
    ) -> None:
        """Pass the names from `select_expired` to `forget`, then delete these snapshots. A failure is reported."""
        try:
            with isolate_store(self.store):
                self.entries = [copy.entry for copy in list_store(self.store)]
                self.kept = len(self.entries)
                if self._manifest and self._manifest["name"] not in {entry.name for entry in self.entries}:
                    raise StoreError("its listing lacks the new snapshot, so a recovery cannot find it either.")
                if rule := self.destination.retention:
                    rule = replace(rule, max_age_days=self._confirm_days(now, rule.max_age_days))
                    expired = select_expired(
                        self.store, self.entries, now, rule, line, own_names, self._note_skipped, newest
                    )
                    expired = self._spare_abandoned(expired)
                    expired = self._spare_bases(expired, now)
                    self._note_orphans(now, rule.max_age_days, expired)
                    if forget:
                        forget({entry.name for entry in expired})
                    for name in delete_snapshots(self.store, expired):
                        self.pruned.append(name)
                        self.kept -= 1
        except FileError as error:
            self.prune_problem = str(error)
            self.report(OpenPoint(f"Cannot delete old snapshots from {self.label}: {error}"))

    def find_doubt(self, now: datetime, span: float) -> float:
        """Return `find_clock_doubt` for the last listing."""
        earlier = [entry.taken_at.timestamp() for entry in self.entries if UNKNOWN_TIME < entry.taken_at < now]
        return find_clock_doubt(self.store, [now.timestamp(), *earlier], span)

    def _confirm_days(self, now: datetime, days: float) -> float:
        """Return the age, by this host's clock, at which an object is certainly that many days old."""
        return days + self.find_doubt(now, days * DAY) / DAY

    def _spare_abandoned(self, expired: list[StoredSnapshot]) -> list[StoredSnapshot]:
        if self.has_lost_manifests:
            # This run has not seen which snapshots are abandoned.
            return []
        kept = {one.name for one in list_recorded(self._manifest)}
        return [entry for entry in expired if entry.name not in kept]

    def _spare_bases(self, expired: list[StoredSnapshot], now: datetime) -> list[StoredSnapshot]:
        if not expired or not self.destination.log_days:
            return expired
        from .log_retention import list_needed_snapshots  # noqa: PLC0415 - only a host with a log archive needs it

        since = now - timedelta(days=self._confirm_days(now, self.destination.log_days))
        stored = {entry.name for entry in self.entries if entry.has_manifest}
        needed = list_needed_snapshots(self.store, stored, since.timestamp(), now.timestamp())
        return [entry for entry in expired if entry.name not in needed]

    def report_generations(self, line: Line, newest: Collection[str] = ()) -> None:
        """Report retained snapshots that need previous keys. For `newest`, see `select_expired`."""
        current = get_passport(self._manifest)["key_generation"]
        generations = estimate_generations(self._list_copies() if current else (), line, newest)
        self.previous_generations = [entries for name, entries in generations.items() if name not in (None, current)]
        self.remarks += [Note(describe_previous(entries, self.label)) for entries in self.previous_generations]
        if unknown := generations.get(None):
            text = f"Cannot read {len(unknown)} manifests in {self.label}, such as {unknown[0].name}.json."
            self.report(Note(text))

    def _note_orphans(self, now: datetime, max_age_days: float, expired: Collection[StoredSnapshot]) -> None:
        """Report the old files that a failed backup may have left. Another program can use the same names."""
        cluster = cluster_in_name(self._manifest.get("name") or "")
        orphans = [
            entry.name
            for entry in self.entries
            if cluster and cluster_in_name(entry.name) == cluster and not entry.has_manifest and entry not in expired
            if (now - entry.taken_at) / timedelta(days=1) > max_age_days
        ]
        if orphans:
            text = (
                f"{len(orphans)} old snapshots in {self.label} have no manifest, such as {orphans[0]}. Retention keeps "
                "them, because their source is unknown. Delete them manually if you do not need them."
            )
            self.report(Note(text))

    def _list_copies(self) -> list[Copy]:
        pruned = set(self.pruned)
        return [Copy(self.store, entry) for entry in self.entries if entry.name not in pruned]

    def _note_skipped(self, copy: Copy, reason: object) -> None:
        # A refusal does not count, because credentials that can only write are refused in every run.
        self.has_lost_manifests |= isinstance(reason, FileError) and not isinstance(
            reason, (ManifestError, RefusedError)
        )
        note = Note(f"{copy.entry.name} in {self.label} does not count as a valid snapshot. {reason}")
        if note not in self.remarks and len(self.remarks) < MAX_SKIP_NOTES:
            self.report(note)

    def _run(self, name: str) -> None:
        try:
            with self.store.writer(name) as writer:
                for chunk in iter(self._next_chunk, None):
                    writer.write(chunk)
            self.verification_method = verify_new_copy(
                self.store, name, str(self._manifest["sha256"]), self._read_back, self.report
            )
            self.store.write_manifest(name, self._manifest)
            if self.has_lost_manifests:
                self.store.read_manifest(name)
            self.verified = self.problem is None
        except _DiscardedError:
            pass
        except FileError as error:
            self.problem = explain_to_agent(error)
        except Exception as error:  # noqa: BLE001 - `store_snapshot` raises it later if the store is required
            self.problem, self.unexpected_error = f"{self.label}: {type(error).__name__}: {error}", error

    def _next_chunk(self) -> bytes | None:
        chunk = self._queue.get()
        if self._cancelled:
            raise _DiscardedError
        return chunk


def scan_destinations(uploads: Sequence[Upload], now: datetime, clean: bool = True) -> None:
    """List the snapshots in all destinations simultaneously, and remove incomplete files."""
    # With daemon threads, SIGTERM can end the run and record it while a store stalls.
    for scan in [start_in_thread(upload.scan, now, clean) for upload in uploads]:
        scan.result()


def wait_for_unused_second(uploads: Sequence[Upload], now: datetime) -> datetime:
    """Return the time for a new snapshot, which makes its name unique. This waits for up to five seconds.

    A recovery promises all writes until that time, so the snapshot must not be requested earlier.
    """
    used_times = {entry.taken_at for upload in uploads for entry in upload.entries}
    taken_at = now.astimezone(timezone.utc).replace(microsecond=0)
    # Files in one destination must not move the snapshot to another day in the other destinations.
    limit = taken_at + timedelta(seconds=5)
    while taken_at < limit and taken_at in used_times:
        taken_at += timedelta(seconds=1)
    if taken_at > now:
        sleep((taken_at - now).total_seconds())
    return taken_at


@dataclass(frozen=True)
class VerifiedSnapshot:
    """A snapshot that was verified during the download. Each Upload holds the result for one destination."""

    info: SnapshotInfo
    manifest: Manifest

    @property
    def flagged(self) -> str | None:
        """Reason why the snapshot is flagged, or None if it is not."""
        return self.manifest["flagged"]


def store_snapshot(
    source: Source,
    uploads: Sequence[Upload],
    taken_at: datetime,
    first_byte_timeout: float,
    describe: Callable[[str, SnapshotInfo, datetime], Manifest],
    read_back: bool,
) -> VerifiedSnapshot:
    """Store a snapshot in every destination that has not failed yet.

    Args:
        taken_at: time of the snapshot, from `wait_for_unused_second`.
        first_byte_timeout: seconds to wait for the first byte. The server reads its whole database first.
        describe: function that returns the manifest for the name, the metadata and the time of the snapshot.
        read_back: see `verify_copy`.

    Raises:
        VaultError: the leader cannot be reached, or the download failed.
        SnapshotCorruptError: the snapshot is invalid.
        FileError: all destinations have failed.
        In each case, no destination keeps the snapshot.
    """
    running = [upload for upload in uploads if upload.problem is None]
    if not running:
        raise StoreError(f"Cannot take a snapshot: all destinations have failed. {format_problems(uploads)}")
    try:
        with source.download(first_byte_timeout) as download:
            answered_at = math.ceil(time.time() * 1000) / 1000
            name = file_name(source.origin, taken_at)
            for upload in running:
                upload.start(name, read_back)
            info = download.verify(partial(_distribute, running))
        manifest = describe(name, info, taken_at)
        manifest["answered_at"] = format_exact_time(answered_at)
        stores = [upload.store for upload in uploads]
        for upload in running:
            # A destination without a key of its own, such as a directory of the nodes, gets an authentic copy too.
            upload.commit(Keyring.of([upload.store, *stores]).authenticate(manifest))
        for upload in running:
            upload.finish()
    except BaseException:
        for upload in running:
            upload.cancel()
        for upload in running:
            # A destination that hangs must not prevent the run from being recorded.
            upload.join(CANCEL_SECONDS)
        raise
    for upload in running:
        if upload.unexpected_error is not None and upload.destination.required:
            raise upload.unexpected_error
    return VerifiedSnapshot(info, manifest)


def _distribute(uploads: Sequence[Upload], chunk: bytes) -> None:
    limit_pause = any(upload.destination.required and upload.alive for upload in uploads)
    for upload in uploads:
        upload.put(chunk, limit_pause)
    if not any(upload.alive for upload in uploads):
        raise StoreError(f"Cannot store the snapshot: all destinations have failed. {format_problems(uploads)}")


def format_problems(uploads: Sequence[Upload]) -> str:
    """Return the problem of each destination."""
    return " ".join(f"[{upload.label}] {upload.problem}" for upload in uploads if upload.problem)
