# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keep what a recovery needs besides the newest snapshot: the escrow, the kit's record, the programs and the locks."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import datetime
from functools import partial

from ...base.errors import CustodesError, FileError
from ...net.deadline import run_within
from ...report.model import Note, OpenPoint, Remark
from ..catalog import kit_content
from ..catalog.kit_record import KitRecord, check_kit, find_newest, read_kit_record, write_kit_record
from ..catalog.lineage import Line
from ..snapshot.manifest import Manifest
from . import kit_upkeep, locks
from .bucket_check import check_stores
from .escrow_check import check_escrow
from .holdings import Holdings, copy_escrow, restore_escrow
from .lock_times import find_fixed_days
from .servers import server_files
from .settings import Destination, Settings
from .state import State
from .take import Upload

_CHECK_SECONDS = 60.0
"""The time that a check of one store may add to a backup."""


@dataclass
class Upkeep:
    """The upkeep of one run. Call `observe` before the snapshot, then `repair`, and then the checks.

    Attributes:
        uploads: those of the destinations that are due.
        remarks: the list that receives the notes of the checks.
        holdings: by the label of each destination, also of those that are not due.
        has_lost_file: whether a saved program or the kit's content is unusable after `repair`, or could not be checked.
    """

    settings: Settings
    uploads: Sequence[Upload]
    started: datetime
    remarks: list[Remark]
    holdings: dict[str, Holdings] = field(default_factory=dict)
    has_lost_file: bool = False

    def _list_reachable(self) -> list[Destination]:
        failed = [upload.destination for upload in self.uploads if upload.problem]
        return [destination for destination in self.settings.destinations if destination not in failed]

    def observe(self, line: Line, last_snapshot: Manifest | None) -> None:
        """Recall what each store has had, and add what it has now. `last_snapshot` is that of this host."""
        cluster_id = line.own.cluster_id
        for destination in self.settings.destinations:
            label = destination.store.label
            # The same path can be another directory on each host, so only its own manifests describe it.
            is_shared = not destination.options.is_directory
            stored = [upload.find_last_good(line) for upload in self.uploads if is_shared or upload.label == label]
            own = [one for one in (last_snapshot, *stored) if one and one.get("cluster_id") == cluster_id]
            self.holdings[label] = Holdings.recall(label, () if self.settings.accept_flagged else own)
        for destination in self._list_reachable():
            observe = self.holdings[destination.store.label].observe
            run_within(partial(observe, destination, cluster_id, self.started), _CHECK_SECONDS)

    def describe(self) -> dict[str, object]:
        """Return the field ``stores`` of the new manifest."""
        return {one.store.label: self.holdings[one.store.label].describe(one) for one in self.settings.destinations}

    def check_escrow(self, newest: Manifest, previous: Manifest | None) -> bool | None:
        """Return `EscrowCheck.is_outdated`."""
        reachable = self._list_reachable()
        stores = [destination.escrow_store for destination in reachable if destination.escrow_store]
        evidence = [destination.store for destination in reachable]
        holdings = [self.holdings[store.label] for store in evidence]
        found = check_escrow(stores, newest, previous, self.started, evidence, holdings)
        self.remarks += found.remarks
        return found.is_outdated

    def check_kit(self, newest: Manifest) -> bool | None:
        """Return whether the kit is outdated or has lost a part, or None if no store has ever had its record."""
        stores = [upload.destination.store for upload in self.uploads if not upload.problem]
        is_outdated, notes = check_kit(stores, newest)
        records = [self.holdings[store.label].kit for store in stores]
        if is_outdated is None and find_newest(records, newest.get("cluster_id")):
            is_outdated = True
            notes.append(Note("No store has a readable record of the recovery kit any longer. Run protect_vault."))
        self.remarks += notes
        return self.has_lost_file or is_outdated

    def check_buckets(self, newest: Manifest) -> bool:
        """Return whether a forecast has a problem or is unknown, or a store has refused a lock."""
        warnings = check_stores([one.store for one in self._list_reachable()], newest, _CHECK_SECONDS)
        self.remarks += map(Note, warnings)
        # `check_protection` has reported such a refusal.
        default_locks = [getattr(upload.store, "default_lock", None) for upload in self.uploads]
        return bool(warnings) or any(lock and lock.refusal for lock in default_locks)

    def repair(self, upload: Upload, state: State) -> None:
        """Store again what a destination has lost, and extend its locks."""
        is_first_of_day = state.is_first_of_day(upload.label)
        upload.maintain(partial(self._keep_server_files, upload, is_first_of_day))
        upload.maintain(partial(self._keep_escrow, upload))
        upload.maintain(partial(self._share_escrow, upload))
        upload.maintain(partial(self._keep_locked, upload, state))

    def inspect_programs(self) -> None:
        """Set `has_lost_file` in a run that repairs nothing."""
        for destination in self._list_reachable():
            if record := self.holdings[destination.store.label].kit:
                with suppress(CustodesError):
                    self.has_lost_file |= bool(server_files.list_damaged(destination.options, record.files))
                    self.has_lost_file |= not kit_content.is_stored(destination.store, record.revision)

    def _keep_escrow(self, upload: Upload) -> None:
        holdings = self.holdings[upload.label]
        if not holdings.lacks_escrow:
            return
        subject = f"The escrow snapshot {holdings.escrow} is missing from {upload.label}."
        try:
            restore_escrow(upload.destination, holdings.escrow)
        except FileError as error:
            upload.report(Note(f"{subject} {error}"))
        else:
            upload.report(Note(f"{subject} It was uploaded again from its earlier version. Check the lifecycle rules."))

    def _share_escrow(self, upload: Upload) -> None:
        """One disaster can take the seal key and the first store, so each bucket gets the newest escrow snapshot."""
        target, listed = upload.destination, self.holdings[upload.label].escrows
        if listed is None or target.options.get("type") == "filesystem":
            return
        offers = [
            (escrow.copy.entry, source)
            for source in self.settings.destinations
            if source.options.get("age_recipients") == target.options.get("age_recipients")
            for escrow in self.holdings[source.store.label].list_trusted()
        ]
        if not offers:
            return
        newest, source = max(offers, key=lambda offer: offer[0].taken_at)
        if any(escrow.copy.entry.taken_at >= newest.taken_at for escrow in listed):
            return
        try:
            copy_escrow(source, target, newest.name)
        except FileError as error:
            upload.report(Note(f"Cannot copy the escrow snapshot {newest.name} to {upload.label}. {error}"))

    def _keep_kit_record(self, upload: Upload) -> KitRecord | None:
        """Return the store's record, or else the remembered one, which is then stored again."""
        # `check_kit` reports an unreadable record.
        with suppress(FileError):
            if stored := read_kit_record(upload.store):
                return stored
        record = self.holdings[upload.label].kit
        with suppress(FileError):
            if record and write_kit_record(upload.store, record._replace(written_at=0), record.written_at):
                upload.report(Note(f"The kit's record was lost from {upload.label}, and is stored again."))
        return record

    def _keep_server_files(self, upload: Upload, is_first_of_day: bool) -> None:
        """The programs are stored only once, so a lifecycle rule can delete them, and their lock would end."""
        destination, record = upload.destination, self._keep_kit_record(upload)
        if record is None:
            return
        is_due = is_first_of_day or find_fixed_days(destination.store)
        try:
            checksums = record.files if is_due else server_files.list_damaged(destination.options, record.files)
            for sha256 in checksums:
                if not server_files.keep(destination.options, sha256, self.settings.program, upload.report):
                    self.has_lost_file = True
            if not kit_content.is_stored(upload.store, record.revision):
                self.has_lost_file = True
                upload.report(Note(f"{upload.label} has lost the kit's content. Run protect_vault."))
            elif is_due and kit_content.Revision.parse(record.revision):
                kit_upkeep.extend_lock(destination.options, record.revision)
        except (CustodesError, OSError) as error:
            self.has_lost_file = True
            text = f"Cannot check the saved programs and the kit's content: {error}"
            # Without a lock to extend, the backup only reads them.
            upload.report(OpenPoint(text) if destination.lock_days else Note(text))

    def _keep_locked(self, upload: Upload, state: State) -> None:
        own_names = state.own_snapshots.get(upload.label, ())
        try:
            locks.keep_escrow_locked(upload.destination, self.started)
            if state.is_first_of_day(upload.label):
                locks.keep_locked(upload.destination, upload.entries, own_names, self.started)
        except FileError as error:
            text = f"Cannot maintain the locks in {upload.label}: {error}"
            # A lock that the user has not asked for must not page.
            upload.report(OpenPoint(text) if upload.destination.lock_days else Note(text))
