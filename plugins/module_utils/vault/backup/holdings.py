# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Remember what a store holds besides the snapshots, so that a backup notices a loss and can repair it.

Each manifest carries the memory on, in its field ``stores``. A new leader, a replaced node and a pod therefore have it
too. It also has the options that decide the store's future, which an assessment could otherwise only guess.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from dataclasses import asdict, dataclass, field
from datetime import datetime
from typing import Any

from ...base.errors import FileError, RefusedError, StoreError
from ...base.untrusted import sanitize
from ..catalog.copies import affects_one_item, get_time
from ..catalog.escrows import Escrow, list_escrows, locate_escrow
from ..catalog.kit_record import KitRecord, parse_kit_record, read_kit_record
from ..snapshot.manifest import Manifest
from ..snapshot.names import UNKNOWN_TIME
from ..stores import open_store
from ..stores.base import Store, StoredSnapshot, limit_size
from ..stores.spec import AGE_OPTIONS
from ..streams import hash_chunks
from .servers.server_files import read_start
from .settings import Destination

_OPTIONS = ("interval_hours", "tags", "object_lock_mode", "object_lock_days")
_MAX_VERIFIED_BYTES = 256 * 2**20
"""A larger download would not end within the time that a check may add to a backup."""


@dataclass
class Holdings:
    """What a store has, or has had.

    Attributes:
        kit: the last record of the recovery kit that was seen.
        escrow: the name of the cluster's last escrow snapshot that was seen, or "".
        verified: the name and the modification time of the last escrow snapshot whose checksum was right, or "".
        lacks_escrow: whether this run found that the store no longer lists an escrow snapshot of the cluster.
        escrows: the cluster's escrow snapshots, newest first, or None if this run could not list them.
        flaws: why a recovery cannot use one of those, by its location.
    """

    kit: KitRecord | None = None
    escrow: str = ""
    verified: str = ""
    lacks_escrow: bool = False
    escrows: list[Escrow] | None = None
    flaws: dict[str, str] = field(default_factory=dict)

    @classmethod
    def recall(cls, label: str, manifests: Iterable[Manifest]) -> Holdings:
        """Return the memory of a store from the newest of these manifests that has one."""
        newest = max((one for one in manifests if get_entry(one, label)), key=get_time, default=Manifest())
        entry = get_entry(newest, label)
        kit = parse_kit_record(entry["kit"]) if entry.get("kit") else None
        return cls(kit, sanitize(entry.get("escrow"), str), sanitize(entry.get("verified"), str))

    def observe(self, destination: Destination, cluster_id: str, now: datetime) -> None:
        """Add what the store has now. What is unreadable stays in the memory, and the later checks report it."""
        with suppress(FileError):
            self.kit = read_kit_record(destination.store) or self.kit
        with suppress(FileError):
            escrows = list_escrows(destination.escrow_store, now) if destination.escrow_store else []
            own = [escrow for escrow in escrows if escrow.manifest.get("cluster_id") == cluster_id]
            self.lacks_escrow = bool(self.escrow) and not own
            if own:
                self.escrow = own[0].copy.entry.name
                folder = _open_escrow_folder(destination)
                self.flaws = {one.location: flaw for one in own if (flaw := self._find_flaw(folder, one.copy.entry))}
            self.escrows = own

    def _find_flaw(self, folder: Store, entry: StoredSnapshot) -> str:
        """The newest one is downloaded again only if the store shows a new modification time. Raises FileError."""
        try:
            if read_start(folder, entry) is None:
                return "is in an archive storage class."
            if entry.name != self.escrow or entry.size > _MAX_VERIFIED_BYTES:
                return ""
            # With age, only the stored form of the manifest describes the encrypted bytes.
            manifest = folder.read_manifest(entry.name) or Manifest()
            if entry.size != _get_size(manifest):
                return "has a wrong size."
            version = f"{entry.name} {folder.look_up(entry.name).stored_at}"
            if version != self.verified and not _is_intact(folder, entry.name, manifest):
                return "has a wrong checksum."
        except FileError as error:
            if not (isinstance(error, RefusedError) or affects_one_item(error)):
                raise
            return f"is unreadable. {error}"
        self.verified = version
        return ""

    def list_trusted(self) -> list[Escrow]:
        """Return the escrow snapshots that are authentic and have no flaw."""
        return [escrow for escrow in self.escrows or () if escrow.is_authentic and escrow.location not in self.flaws]

    def describe(self, destination: Destination) -> dict[str, Any]:
        """Return the store's entry for the field ``stores`` of a manifest."""
        options = {name: destination.options[name] for name in _OPTIONS if destination.options.get(name)}
        options["retention"] = {**asdict(destination.retention), "keep_before": None} if destination.retention else None
        kit = self.kit._asdict() if self.kit else None
        memory = {"kit": kit, "escrow": self.escrow, "verified": self.verified}
        return {**memory, "options": options, "log_days": destination.log_days}


def get_entry(manifest: Manifest, label: str) -> Mapping[str, Any]:
    """Return what `Holdings.describe` has recorded in a manifest. It is untrusted, and may be empty."""
    entries = manifest.get("stores")
    entry = entries.get(label) if isinstance(entries, dict) else None
    return entry if isinstance(entry, dict) else {}


def _open_escrow_folder(destination: Destination) -> Store:
    """A node has no private age key, so it handles the encrypted bytes."""
    return open_store(locate_escrow(destination.options).without((*AGE_OPTIONS, "storage_class")))


def _get_size(manifest: Manifest) -> int:
    return manifest.get("stored_size") or manifest.get("size") or 0


def _is_intact(folder: Store, name: str, manifest: Manifest, write: Callable[[bytes], object] | None = None) -> bool:
    """Return whether the stored bytes have the manifest's checksum. They are also passed to `write`."""
    with folder.reader(name) as chunks:
        sha256 = hash_chunks(limit_size(chunks, name, _get_size(manifest)), write)
    return sha256 == (manifest.get("stored_sha256") or manifest.get("sha256"))


def restore_escrow(destination: Destination, name: str) -> None:
    """Upload a deleted escrow snapshot again from its earlier version. Raises FileError."""
    folder = _open_escrow_folder(destination)
    _copy(folder.open_earlier(UNKNOWN_TIME, ""), folder, name)


def copy_escrow(source: Destination, target: Destination, name: str) -> None:
    """Copy an escrow snapshot to another store with the same age keys. Raises FileError."""
    _copy([_open_escrow_folder(source)], _open_escrow_folder(target), name)


def _copy(sources: Iterable[Store], folder: Store, name: str) -> None:
    for source in sources:
        if manifest := source.read_manifest(name):
            break
    else:
        raise StoreError("The store has no earlier version of it.")
    if name not in {entry.name for entry in folder.list_snapshots()}:
        with folder.writer(name) as writer:
            if not _is_intact(source, name, manifest, writer.write):
                raise StoreError("The copy that was read has a wrong checksum.")
    folder.write_manifest(name, manifest)
