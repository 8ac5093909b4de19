# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Remember what a store holds besides the snapshots, so that a backup notices a loss and can repair it.

Each manifest carries the memory on, in its field ``stores``. A new leader, a replaced node and a pod therefore have it
too. It also has the options that decide the store's future, which an assessment could otherwise only guess.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import asdict, dataclass, field
from datetime import datetime
from typing import Any

from ...base.errors import FileError, StoreError
from ...base.untrusted import sanitize
from ..catalog.copies import get_time
from ..catalog.escrows import list_escrows, locate_escrow
from ..catalog.kit_record import KitRecord, parse_kit_record, read_kit_record
from ..snapshot.manifest import Manifest
from ..snapshot.names import UNKNOWN_TIME
from ..stores import open_store
from ..stores.base import Store, limit_size
from ..streams import hash_chunks
from .servers.server_files import read_start
from .settings import Destination

_OPTIONS = ("interval_hours", "tags", "object_lock_mode", "object_lock_days")


@dataclass
class Holdings:
    """What a store has, or has had.

    Attributes:
        kit: the last record of the recovery kit that was seen.
        escrow: the name of the cluster's last escrow snapshot that was seen, or "".
        lacks_escrow: whether this run found that the store no longer lists an escrow snapshot of the cluster.
        archived: the locations of the escrow snapshots that this run found in an archive storage class.
    """

    kit: KitRecord | None = None
    escrow: str = ""
    lacks_escrow: bool = False
    archived: list[str] = field(default_factory=list)

    @classmethod
    def recall(cls, label: str, manifests: Iterable[Manifest]) -> Holdings:
        """Return the memory of a store from the newest of these manifests that has one."""
        newest = max((one for one in manifests if get_entry(one, label)), key=get_time, default=Manifest())
        entry = get_entry(newest, label)
        return cls(parse_kit_record(entry["kit"]) if entry.get("kit") else None, sanitize(entry.get("escrow"), str))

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
                self.archived = [one.location for one in own if read_start(folder, one.copy.entry) is None]

    def describe(self, destination: Destination) -> dict[str, Any]:
        """Return the store's entry for the field ``stores`` of a manifest."""
        options = {name: destination.options[name] for name in _OPTIONS if destination.options.get(name)}
        options["retention"] = {**asdict(destination.retention), "keep_before": None} if destination.retention else None
        kit = self.kit._asdict() if self.kit else None
        return {"kit": kit, "escrow": self.escrow, "options": options, "log_days": destination.log_days}


def get_entry(manifest: Manifest, label: str) -> Mapping[str, Any]:
    """Return what `Holdings.describe` has recorded in a manifest. It is untrusted, and may be empty."""
    entries = manifest.get("stores")
    entry = entries.get(label) if isinstance(entries, dict) else None
    return entry if isinstance(entry, dict) else {}


def _open_escrow_folder(destination: Destination) -> Store:
    """A node has no private age key, so it handles the encrypted bytes."""
    unset = dict.fromkeys(("age_recipients", "age_identity", "storage_class"))
    return open_store({**locate_escrow(destination.options), **unset})


def restore_escrow(destination: Destination, name: str) -> None:
    """Upload a deleted escrow snapshot again from its earlier version. Raises FileError."""
    folder = _open_escrow_folder(destination)
    for earlier in folder.open_earlier(UNKNOWN_TIME, ""):
        if manifest := earlier.read_manifest(name):
            break
    else:
        raise StoreError("The store has no earlier version of it.")
    if name not in {entry.name for entry in folder.list_snapshots()}:
        size = manifest.get("stored_size") or manifest.get("size") or 0
        with earlier.reader(name) as chunks, folder.writer(name) as writer:
            sha256 = hash_chunks(limit_size(chunks, name, size), writer.write)
            if sha256 != (manifest.get("stored_sha256") or manifest.get("sha256")):
                raise StoreError("Its earlier version has a wrong checksum.")
    folder.write_manifest(name, manifest)
